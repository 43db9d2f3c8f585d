//! A hostile scheduler. It loses and changes no vote, and crashes no process: it only chooses the order of arrival. That suffices,
//! because a process acts on the first n - f votes.
//!
//! Against local coins it hides every majority, so that all processes flip until nearly all coins agree. Against other coins that
//! would unite the processes at once. So it lets one process propose the majority's value, and shows that proposal to a bare
//! majority. The others take the coin. If the coin has the other value, the next round begins as this one did.

use super::Ctx;
use super::options::{Coin, Settings};
use super::votes::{Message, Step, Vote, most_frequent};
use quorate::prelude::*;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Scheduler {
    held: ChunkMap<(u32, Step), ChunkMap<NodeId, Vote>>,
}

impl Scheduler {
    /// Holds a vote back until all processes have voted in its step.
    pub(super) fn hold(&mut self, ctx: &mut Ctx<'_>, from: NodeId, instance: u32, step: Step, vote: Vote) {
        let settings = ctx.options();
        let held = self.held.entry((instance, step)).or_default();
        held.insert(from, vote);
        if held.len() < settings.process_count as usize {
            return;
        }
        for to in settings.processes() {
            let votes = order_senders(settings, step, held, to).into_iter().map(|sender| (sender, held[&sender])).collect();
            ctx.send(to, Message::Deliver { votes, step, instance });
        }
        self.held.remove(&(instance, step));
    }
}

fn order_senders(settings: &Settings, step: Step, votes: &ChunkMap<NodeId, Vote>, to: NodeId) -> Vec<NodeId> {
    let leading_vote = Some(most_frequent(votes).0);
    let (supporters, others): (Vec<NodeId>, Vec<NodeId>) = votes.keys().partition(|sender| votes[*sender] == leading_vote);
    // This many supporters of the leading value come first, and the remaining ones last.
    let early_count = match step.is_report() {
        true if to == NodeId(0) && settings.coin != Coin::Local => supporters.len(),
        true => 0,
        false => usize::from(to.index() < settings.majority()).min(supporters.len()),
    };
    [&supporters[..early_count], &others, &supporters[early_count..]].concat()
}
