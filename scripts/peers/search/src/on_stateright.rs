//! A model as an actor of Stateright.

use crate::model::{Config, Node, Output, disagrees};
use stateright::actor::{Actor, ActorModel, Id, Network, Out, model_timeout};
use stateright::{Checker, Expectation, Model};
use std::borrow::Cow;
use std::marker::PhantomData;

#[derive(Clone)]
struct Wrapped<N> {
    config: Config,
    node: PhantomData<N>,
}

impl<N: Node> Wrapped<N> {
    fn handle(&self, id: u8, state: &mut Cow<N>, o: &mut Out<Self>, handler: impl FnOnce(&mut N, &mut Output<N::Message>)) {
        let (mut next, mut out) = (N::clone(state), Output::new());
        handler(&mut next, &mut out);
        // Stateright leaves a message in flight if its handler does nothing. An owned state turns that reduction off.
        *state = Cow::Owned(next);
        for (to, message) in out.sends {
            o.send(Id::from(usize::from(to)), message);
        }
        if out.arms_timer {
            o.set_timer(id, model_timeout());
        }
    }
}

impl<N: Node> Actor for Wrapped<N> {
    type Msg = N::Message;
    /// The node id. With equal timers on all nodes, Stateright 0.31 gives "only node 0 armed" and "only node 1 armed" one hash.
    type Timer = u8;
    type State = N;
    type Storage = ();
    type Random = ();

    fn on_start(&self, id: Id, _: &Option<()>, o: &mut Out<Self>) -> N {
        let id = usize::from(id) as u8;
        if N::starts_armed(id, &self.config) {
            o.set_timer(id, model_timeout());
        }
        N::new(id)
    }

    fn on_msg(&self, id: Id, state: &mut Cow<N>, from: Id, message: N::Message, o: &mut Out<Self>) {
        let (id, from) = (usize::from(id) as u8, usize::from(from) as u8);
        self.handle(id, state, o, |node, out| node.message(id, from, message, out));
    }

    fn on_timeout(&self, _: Id, state: &mut Cow<N>, &id: &u8, o: &mut Out<Self>) {
        self.handle(id, state, o, |node, out| node.timer(id, &self.config, out));
    }
}

/// Returns the number of states.
pub fn search<N: Node>(config: Config) -> u64 {
    let checker = ActorModel::new((), ())
        .actors((0..N::NODES).map(|_| Wrapped::<N> { config, node: PhantomData }))
        .init_network(Network::new_unordered_nonduplicating([]))
        .property(Expectation::Always, "agreement", |_, state| {
            !disagrees(state.actor_states.iter().fold(0, |all, node| all | node.decided()))
        })
        .checker()
        .threads(1)
        .spawn_bfs()
        .join();
    checker.assert_properties();
    checker.unique_state_count() as u64
}
