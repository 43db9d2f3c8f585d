//! The rules of a round, judged by the votes that a process has received. It may have acted on any n - f of them.

use super::Process;
use super::votes::{Bit, Message, Record, Step as Phase, Vote};
use crate::clients::{Request, Response};
use crate::verdicts::ensure;
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const VOTES_JUSTIFIED: ActionCheck<Process> = ActionCheck::invariant::<Votes>(
    "votes-justified",
    "each vote follows by the rules from n - f votes of the step before, and each decision from f + 1 proposals or another decision",
);

#[derive(Default)]
pub(super) struct Votes {
    instances: ChunkMap<(NodeId, u32), Received>,
    /// The processes that have lost records, and so repeat their steps.
    damaged: ChunkSet<NodeId>,
}

#[derive(Default)]
struct Received {
    /// The latest step in which the process has sent a vote. Earlier steps are forgotten.
    judged: u32,
    /// The senders of 0, of 1 and of no value.
    senders: ChunkMap<Phase, [ChunkSet<NodeId>; 3]>,
    /// Indexed by bit.
    may_decide: [bool; 2],
}

impl Votes {
    /// `None` where the protocol promises nothing.
    fn of(&mut self, step: &Step<'_, Process>, instance: u32) -> Option<&mut Received> {
        let is_judged = step.byzantine.is_empty() && !self.damaged.contains(&step.node) && !step.options.is_scheduler(step.node);
        is_judged.then(|| self.instances.entry((step.node, instance)).or_default())
    }

    fn add(&mut self, step: &Step<'_, Process>, from: NodeId, (instance, phase, vote): (u32, Phase, Vote)) {
        let Some(received) = self.of(step, instance).filter(|received| received.judged <= phase.0) else { return };
        let senders = &mut received.senders.entry(phase).or_default()[vote.map_or(2, usize::from)];
        senders.insert(from);
        if let Some(value) = vote.filter(|_| !phase.is_report()) {
            received.may_decide[usize::from(value)] |= senders.len() + step.options.quorum > step.options.process_count as usize;
        }
    }

    fn check_vote(&mut self, step: &Step<'_, Process>, (instance, phase, vote): (u32, Phase, Vote)) -> Result<(), String> {
        let Some(received) = self.of(step, instance).filter(|received| received.judged < phase.0) else { return Ok(()) };
        let counts = received.senders.get(&Phase(phase.0 - 1)).map_or([0; 3], |senders| senders.each_ref().map(ChunkSet::len));
        received.judged = phase.0;
        received.senders.retain(|other, _| *other >= phase);
        let (quorum, half) = (step.options.quorum, step.options.process_count as usize / 2);
        let follows = match vote.map(usize::from) {
            Some(value) if phase.is_report() => counts[value] > 0 || counts[2] >= quorum,
            Some(value) => counts[value] > half,
            None => counts[0].min(half) + counts[1].min(half) >= quorum,
        };
        let [zeros, ones, empty] = counts;
        ensure(
            follows && zeros + ones + empty >= quorum,
            format_args!("in the step before, it received {zeros} votes for 0, {ones} for 1 and {empty} for neither"),
        )
    }

    fn check_decision(&mut self, step: &Step<'_, Process>, instance: u32, value: Bit) -> Result<(), String> {
        let may_decide = self.of(step, instance).is_none_or(|received| received.may_decide[usize::from(value)]);
        ensure(may_decide, "it has received neither f + 1 such proposals in a round, nor that decision")
    }
}

impl Invariant<Process> for Votes {
    fn note(&mut self, step: &Step<'_, Process>, input: &Input<'_, Process>) {
        match *input {
            _ if !step.byzantine.is_empty() => {}
            Input::Message(_, &Message::Deliver { step: phase, instance, ref votes }) => {
                votes.iter().for_each(|&(sender, vote)| self.add(step, sender, (instance, phase, vote)));
            }
            Input::Message(_, &Message::Decided { value, instance }) => {
                self.of(step, instance).into_iter().for_each(|received| received.may_decide[usize::from(value)] = true);
            }
            Input::Message(from, message) => message.to_vote().into_iter().for_each(|vote| self.add(step, from, vote)),
            Input::Durable(&Record::Decided { instance, .. }) => {
                if let Some(received) = self.of(step, instance) {
                    (received.judged, received.senders) = (u32::MAX, ChunkMap::new());
                }
            }
            Input::Restart { has_lost_records: true } => _ = self.damaged.insert(step.node),
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Process>, _: NodeId, message: &Message) -> Result<(), String> {
        match *message {
            Message::Decided { value, instance } => self.check_decision(step, instance, value),
            _ => message.to_vote().map_or(Ok(()), |vote| self.check_vote(step, vote)),
        }
    }

    fn check_reply(&mut self, step: &Step<'_, Process>, reply: &Reply<'_, Process>) -> Result<(), String> {
        let (Request::Agree, Response::Value(value)) = (*reply.request, *reply.response) else { return Ok(()) };
        self.check_decision(step, reply.operation.0, value as Bit)
    }
}
