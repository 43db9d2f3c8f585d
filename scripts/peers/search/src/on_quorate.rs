//! A model as an actor of quorate.

use crate::model::{Config, Node, Output, disagrees};
use quorate_engine::exploration::{Exploration, SearchBounds};
use quorate_engine::explore::explore;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Settings, Setup};
use quorate_engine::*;
use std::hash::{Hash, Hasher};

#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Wrapped<N>(N);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Body<M>(M);

impl<M: Hash> Wire for Body<M> {
    fn encode(&self, sink: &mut impl Sink) {
        let mut hasher = random::Hasher64::new();
        self.0.hash(&mut hasher);
        sink.u64(hasher.finish());
    }
}

impl<M: Clone + Eq + Hash + std::fmt::Debug + 'static> Message for Body<M> {
    const KINDS: &'static [MessageKind] = &[MessageKind::protocol("any")];

    fn kind(&self) -> usize {
        0
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Decided(u64);

impl Fact for Decided {
    fn is_kept(&self) -> bool {
        false
    }
}

impl<N: Node> Monitor<Wrapped<N>> for Decided {
    const PROPERTIES: &'static [&'static str] = &["agreement"];

    fn fact(&mut self, _: &Config, _: NodeId, fact: &Decided) -> Result<(), PropertyViolation> {
        self.0 |= fact.0;
        if disagrees(self.0) { Err(PropertyViolation { property: "agreement", evidence: String::new() }) } else { Ok(()) }
    }
}

impl<N: Node> Wrapped<N> {
    fn handle(&mut self, ctx: &mut Context<'_, Self>, handler: impl FnOnce(&mut N, u8, &Config, &mut Output<N::Message>)) {
        let (mut out, decided) = (Output::new(), self.0.decided());
        handler(&mut self.0, ctx.node().0 as u8, ctx.options(), &mut out);
        for (to, message) in out.sends {
            ctx.send(NodeId(to.into()), Body(message));
        }
        if out.arms_timer {
            ctx.set_timer_within(SingleTimer, 1_000_000, 9_000_000);
        }
        if self.0.decided() != decided {
            ctx.fact(Decided(self.0.decided()));
        }
    }
}

impl<N: Node> Actor for Wrapped<N> {
    type Options = Config;
    type Message = Body<N::Message>;
    type Timer = SingleTimer;
    type Record = ();
    type Fact = Decided;
    type Request = ();
    type Response = ();
    type Monitor = Decided;

    fn new(node: NodeId, _: u32, _: &Config) -> Self {
        Wrapped(N::new(node.0 as u8))
    }

    fn recover(&mut self, ctx: &mut Context<'_, Self>, _: &[()]) {
        self.handle(ctx, |_, id, config, out| out.arms_timer = N::starts_armed(id, config));
    }

    fn message(&mut self, ctx: &mut Context<'_, Self>, from: NodeId, message: Self::Message) {
        self.handle(ctx, |node, id, _, out| node.message(id, from.0 as u8, message.0, out));
    }

    fn timer(&mut self, ctx: &mut Context<'_, Self>, _: SingleTimer) {
        self.handle(ctx, |node, id, config, out| node.timer(id, config, out));
    }

    fn request(&mut self, _: &mut Context<'_, Self>, _: OpId, _: ()) {}

    fn is_obsolete(&self, _: &Config, _: NodeId, message: &Self::Message) -> bool {
        self.0.ignores_forever(&message.0)
    }
}

/// Returns the number of states.
pub fn search<N: Node>(config: Config, has_reductions: bool) -> u64 {
    let settings = Settings { exploration: has_reductions.then(Exploration::default), ..Settings::default() };
    let setup = Setup { settings, ..Setup::plain(1, N::NODES.into(), 1_000_000_000, Distribution::Constant { ns: 1_000_000 }) };
    let bounds = SearchBounds { depth: u32::MAX, states: u64::MAX, losses: 0, duplications: 0, crashes: 0 };
    let result = explore::<Wrapped<N>>(&setup, &config, Vec::new(), &bounds);
    assert!(result.complete, "{result:?}");
    result.states
}
