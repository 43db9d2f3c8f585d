//! The waits that only a protocol can name, such as that for a lock. Noting them does not change a run.

use super::{Awaited, Delay, Step, WaitRecorder};
use crate::actor::Actor;
use crate::context::Context;
use crate::id::{NodeId, OpId};
use crate::time::Time;

/// An operation begins to wait for this reason, or with `None` stops waiting.
pub(crate) type HoldNote = (OpId, Option<Delay>);

/// Notes that the operation waits at this node from now on, unless it already does.
#[inline]
pub fn begin_wait<A: Actor>(ctx: &mut Context<'_, A>, operation: OpId, reason: Delay) {
    if let Some(notes) = &mut ctx.observations.holds {
        notes.push((operation, Some(reason)));
    }
}

/// Ends the operation's wait at this node, if it has one.
#[inline]
pub fn end_wait<A: Actor>(ctx: &mut Context<'_, A>, operation: OpId) {
    if let Some(notes) = &mut ctx.observations.holds {
        notes.push((operation, None));
    }
}

impl WaitRecorder {
    /// Takes the notes of the running handler, before its effects.
    pub(crate) fn take_holds(&mut self, at: Time, node: NodeId, notes: &mut Option<Vec<HoldNote>>) {
        let mut resumed = Vec::new();
        for (operation, reason) in notes.iter_mut().flat_map(|notes| notes.drain(..)) {
            if let Some(reason) = reason {
                let handler = self.node(node).handler;
                let owners = self.graph.add_owners(vec![operation]);
                let begin = self.push(Step { owners, awaited: Awaited::Nothing, ..self.after(handler, at, node, Delay::None) });
                self.node(node).holds.entry(operation).or_insert((begin, reason));
            } else if let Some((begin, reason)) = self.node(node).holds.remove(&operation) {
                self.push(Step { is_handler: true, ..self.after(begin, at, node, reason) });
                resumed.push(operation);
            }
        }
        if !resumed.is_empty() {
            // Any effect of the handler may be for a resumed operation, or for one of its own.
            let handler = self.node(node).handler;
            let step = Step { awaited: Awaited::Nothing, ..self.after(handler, at, node, Delay::None) };
            resumed.extend(
                self.graph
                    .operations(step.owners)
                    .iter()
                    .filter(|own| !step.owners.are_uncertain && self.clients.contains_key(*own)),
            );
            let owners = self.graph.add_owners(resumed);
            self.node(node).cause = self.push(Step { owners, ..step });
        }
    }
}
