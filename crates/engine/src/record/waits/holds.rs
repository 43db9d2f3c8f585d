//! The waits that only a protocol can name, such as that for a lock. Noting them does not change a run.

use super::{Awaited, Step, StepId, WaitRecorder};
use crate::base::id::{NodeId, OpId};
use crate::base::time::Time;
use crate::protocol::actor::Actor;
use crate::protocol::context::Context;
use crate::protocol::wait_causes::{Delay, HoldNote};

/// Notes that the operation waits at this node from now on, unless it already does.
#[inline]
pub fn begin_wait<A: Actor>(ctx: &mut Context<'_, A>, operation: OpId, reason: Delay) {
    ctx.observations.holds.iter_mut().for_each(|notes| notes.push(HoldNote::Begin(operation, reason)));
}

/// Ends the operation's wait at this node, if it has one.
#[inline]
pub fn end_wait<A: Actor>(ctx: &mut Context<'_, A>, operation: OpId) {
    ctx.observations.holds.iter_mut().for_each(|notes| notes.push(HoldNote::End(operation)));
}

/// Notes that a timeout of [`name_timeout`] runs from now on. Otherwise it counts from the operation's last step at this node.
#[inline]
pub fn start_timeout<A: Actor>(ctx: &mut Context<'_, A>, operation: OpId, name: &'static str) {
    ctx.observations.holds.iter_mut().for_each(|notes| notes.push(HoldNote::StartTimeout(operation, name)));
}

/// For timeouts that share one timer: gives the operation and the name of one that is due, or `None` if it has no operation.
#[inline]
pub fn name_timeout<A: Actor>(ctx: &mut Context<'_, A>, timeout: impl FnOnce() -> Option<(OpId, &'static str)>) {
    if let Some(notes) = &mut ctx.observations.holds {
        notes.push(HoldNote::Timeout(timeout()));
    }
}

impl WaitRecorder {
    /// Takes the notes of the running handler, before its effects.
    pub(crate) fn take_holds(&mut self, at: Time, node: NodeId, notes: &mut Option<Vec<HoldNote>>) {
        let notes = notes.iter_mut().flat_map(|notes| notes.drain(..));
        let mut resumed: Vec<OpId> = notes.filter_map(|note| self.add_note(at, node, note)).collect();
        if resumed.is_empty() {
            return;
        }
        // Any effect of the handler may be for a resumed operation, or for one of its own.
        let handler = self.node(node).handler;
        let step = Step { awaited: Awaited::Nothing, ..self.after(handler, at, node, Delay::None) };
        if !step.owners.are_uncertain {
            resumed.extend(self.graph.operations(step.owners).iter().filter(|own| self.clients.contains_key(*own)));
        }
        let owners = self.graph.add_owners(resumed);
        self.node(node).cause = self.push(Step { owners, ..step });
    }

    fn push_begin(&mut self, at: Time, node: NodeId, operation: OpId) -> StepId {
        let (handler, owners) = (self.node(node).handler, self.graph.add_owners(vec![operation]));
        self.push(Step { owners, awaited: Awaited::Nothing, ..self.after(handler, at, node, Delay::None) })
    }

    /// Returns the operation whose wait has ended.
    fn add_note(&mut self, at: Time, node: NodeId, note: HoldNote) -> Option<OpId> {
        let handler = self.node(node).handler;
        match note {
            HoldNote::Begin(operation, reason) => {
                let begin = self.push_begin(at, node, operation);
                self.node(node).holds.entry(operation).or_insert((begin, reason));
                None
            }
            HoldNote::StartTimeout(operation, name) => {
                let begin = self.push_begin(at, node, operation);
                self.node(node).timeouts.insert((operation, name), begin);
                None
            }
            HoldNote::End(operation) => {
                let (begin, reason) = self.node(node).holds.remove(&operation)?;
                self.push(Step { is_handler: true, ..self.after(begin, at, node, reason) });
                Some(operation)
            }
            // A pause has delayed the timer, and must stay an item.
            HoldNote::Timeout(_) if self.graph.step(handler).delay != Delay::Timer => None,
            HoldNote::Timeout(timeout) => {
                // The operation that last set the shared timer has nothing to do with this timeout.
                let inherited = std::mem::take(&mut self.graph.steps[handler as usize].owners);
                for operation in Vec::from(self.graph.operations(inherited)) {
                    self.forget_visit(operation, node, handler);
                }
                let (operation, name) = timeout?;
                let last_visit = *self.graph.visits.get(&(operation, node))?.last()?;
                let since = self.node(node).timeouts.remove(&(operation, name)).unwrap_or(last_visit);
                let awaited = Awaited::Timeout(self.graph.timeout_names.len() as u32);
                self.graph.timeout_names.push(name);
                let owners = self.graph.add_owners(vec![operation]);
                self.push(Step { owners, awaited, is_handler: true, ..self.after(since, at, node, Delay::Timer) });
                Some(operation)
            }
        }
    }
}
