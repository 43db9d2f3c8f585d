//! Applies the effects of a node's [twin](crate::world::twins). Its messages and replies leave as the node's own. Its timers and
//! records stay apart from the original's, and monitors and checks get none of its reports.

use crate::base::chain::Chain;
use crate::base::collections::ChunkSet;
use crate::base::id::{NodeId, OpId};
use crate::base::random::Draw;
use crate::base::time::Nanos;
use crate::base::timers::Timer;
use crate::config::script::NodeDraw;
use crate::measure::ledger::Observer;
use crate::protocol::actor::Actor;
use crate::protocol::context::Effect;
use crate::protocol::reply::ReplyBody;
use crate::world::World;
use crate::world::schedule::Schedule;
use crate::world::twins::Side;

impl<A: Actor, O: Observer, S: Schedule<A::Message>> World<A, O, S> {
    pub(in crate::world) fn apply_twin_effects(&mut self, id: NodeId, mut chain: Chain, effects: Vec<Effect<A>>) {
        let incarnation = self.nodes[id.index()].incarnation;
        let mut recipients = ChunkSet::new();
        for effect in effects {
            // A send may have triggered a fault that crashed the node or ended its behaviour.
            let has_crashed = self.nodes[id.index()].incarnation != incarnation;
            let Some(twin) = self.running_twin(id).filter(|_| !has_crashed) else { return self.retries.end_scope() };
            match effect {
                Effect::Send(to, message) => self.send_as_twin(id, to, chain.extended(), message),
                Effect::Broadcast(message) => self.multicast_as_twin(id, (0..self.run.nodes).map(NodeId), chain, &message),
                Effect::StandAside | Effect::HandOver(_) | Effect::Maintenance => {}
                Effect::CancelSend(to, message) => self.cancel_send(id, to, &message),
                Effect::BeginRepeats => self.retries.nest(1),
                Effect::EndRepeats => self.retries.nest(-1),
                Effect::AddRecipient(to) => _ = recipients.insert(to),
                Effect::Multicast(message) => self.multicast_as_twin(id, std::mem::take(&mut recipients), chain, &message),
                Effect::SetTimer(timer, low, high) => self.set_twin_timer(id, timer, low, high),
                Effect::CancelTimer(timer) => _ = twin.timers.remove(&timer.index()),
                Effect::Append(record) => twin.records.push(record),
                Effect::Sync => self.sync_twin(id, chain),
                Effect::Reply(operation, response) => self.reply_as_twin(id, operation, chain, ReplyBody::Response(response)),
                Effect::Refuse(operation) => self.reply_as_twin(id, operation, chain, ReplyBody::Refusal),
                Effect::Redirect(operation, to) => self.reply_as_twin(id, operation, chain, ReplyBody::Redirect(to)),
                Effect::AddCause(operation) => chain = chain.at_least(self.operations.outcomes[operation.index()].depth),
                Effect::Fact(fact) => self.recorder.record(|trace| trace.add_fact(self.now, id, &fact)),
                Effect::Halt => twin.actor = None,
                Effect::Publish(_) | Effect::Withdraw | Effect::Accept(..) | Effect::Holds(..) | Effect::Supersede(..) => {}
            }
        }
    }

    fn multicast_as_twin(&mut self, id: NodeId, to: impl IntoIterator<Item = NodeId>, chain: Chain, message: &A::Message) {
        for to in to.into_iter().filter(|to| *to != id) {
            self.send_as_twin(id, to, chain.extended(), message.clone());
        }
    }

    fn reply_as_twin(&mut self, id: NodeId, operation: OpId, chain: Chain, body: ReplyBody<A::Response>) {
        if !self.has_no_client(operation) && self.admit_twin_reply(id, Side::Twin, operation) {
            self.reply_after_signing(id, operation, chain, body);
        }
    }

    fn set_twin_timer(&mut self, id: NodeId, timer: A::Timer, low: Nanos, high: Nanos) {
        let delay = if low == high {
            low
        } else {
            let drawn = low + Draw(self.byzantine.draw(id)).below((high - low).saturating_add(1));
            self.resolve_draw(NodeDraw::Timer, id, drawn, low..=high)
        };
        let deadline = self.clocks.get(id.index()).map_or(self.now + delay, |clock| clock.deadline_after(self.now, delay));
        self.arm_twin_timer(id, timer.index(), deadline);
    }
}
