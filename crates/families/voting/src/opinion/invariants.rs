//! Follows the opinion that each honest node states in its queries and answers.

use super::{Message, Opinion, Peer, Preference};
use crate::verdicts::ensure;
use quorate::invariants::{Input, Step};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Peer>] = &[ActionCheck::invariant::<Opinions>(
    "opinions-polled",
    "a node changes its opinion only to an answer of its current poll, and neither polls nor changes once a decision is on its disk",
)];

/// Indexed by node.
#[derive(Default)]
struct Opinions(Vec<Statements>);

#[derive(Clone, Default)]
struct Statements {
    poll: u64,
    stated: Option<Opinion>,
    /// The opinions among the answers to `poll`.
    heard: [bool; 2],
    durable: Option<Preference>,
}

impl Opinions {
    fn of(&mut self, step: &Step<'_, Peer>) -> Option<&mut Statements> {
        self.0.resize(step.options.honest_count as usize, Statements::default());
        self.0.get_mut(step.node.index())
    }
}

impl Invariant<Peer> for Opinions {
    fn note(&mut self, step: &Step<'_, Peer>, input: &Input<'_, Peer>) {
        let Some(node) = self.of(step) else { return };
        match *input {
            Input::Message(_, &Message::Answer { opinion, poll }) if poll == node.poll => {
                node.heard[usize::from(opinion > 0)] = true
            }
            Input::Durable(preference) => node.durable = Some(*preference),
            Input::Restart { has_lost_records } => {
                node.durable.take_if(|_| has_lost_records);
                (node.stated, node.heard) = (node.durable.map(|preference| preference.opinion), [false; 2]);
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Peer>, _: NodeId, message: &Message) -> Result<(), String> {
        let Some(node) = self.of(step) else { return Ok(()) };
        let (Message::Query { opinion, poll } | Message::Answer { opinion, poll }) = *message;
        let decision = node.durable.filter(|preference| preference.is_final).map(|preference| preference.opinion);
        let is_kept = node.stated.replace(opinion).is_none_or(|stated| stated == opinion);
        ensure(decision.is_none_or(|decided| decided == opinion), "the other opinion is its decision")?;
        ensure(is_kept || node.heard[usize::from(opinion > 0)], "it had the other opinion, and no answer has changed that")?;
        if matches!(message, Message::Query { .. }) {
            ensure(decision.is_none(), "its decision is on its disk")?;
            ensure(poll >= node.poll, format_args!("it has already begun poll {}", node.poll))?;
            (node.poll, node.heard) = (poll, [false; 2]);
        }
        Ok(())
    }
}
