//! The one transaction of a scenario's `[initial]`. It writes one key at every participant.

use crate::transaction::{Action, ObjectType};
use crate::{Access, CommonOptions, TxId, Work};
use quorate_engine::NodeId;
use quorate_engine::state::{Datum, InitialError, State, past_operation};

/// A participant that is `working` has not voted, and so has logged nothing.
pub(crate) const STAGES: [&str; 6] = ["working", "prepared", "committed", "aborted", "precommitted", "preaborted"];

pub(crate) struct Given<'a> {
    common: &'a CommonOptions,
    pub(crate) tx: TxId,
    stages: Vec<&'static str>,
}

/// The coordinator is the first node without keys, or else n0.
pub(crate) fn transaction(common: &CommonOptions) -> TxId {
    TxId { operation: past_operation(0), origin: NodeId(common.participant_count % common.node_count), attempt: 0 }
}

impl<'a> Given<'a> {
    pub(crate) fn read(common: &'a CommonOptions, states: &[State], has_third_phase: bool) -> Result<Given<'a>, InitialError> {
        let known = &STAGES[..if has_third_phase { 6 } else { 4 }];
        let read = |stage: &Datum| {
            known
                .iter()
                .copied()
                .find(|name| *stage == (*name).into())
                .ok_or_else(|| format!("expected one of {}, found {stage}", known.join(", ")))
        };
        let stages = (0..).zip(states).map(|(node, state)| Ok(state.read(NodeId(node), "stage", read)?.unwrap_or("working")));
        let given = Given { common, tx: transaction(common), stages: stages.collect::<Result<_, _>>()? };
        if let (Some(committed), Some(aborted)) = (given.first_in("committed"), given.first_in("aborted")) {
            return Err(InitialError::new(
                aborted,
                "stage",
                format!("all nodes reach the same decision, but {committed} has committed"),
            ));
        }
        let without_vote = given.first_in("working").filter(|node| common.stores_keys(*node));
        if let (Some(node), Some(other)) = (given.first_in("committed").or(given.first_in("precommitted")), without_vote) {
            return Err(InitialError::new(
                node,
                "stage",
                format!("a commit needs every participant's yes vote, but {other} is not prepared"),
            ));
        }
        Ok(given)
    }

    pub(crate) fn first_in(&self, stage: &str) -> Option<NodeId> {
        self.stages.iter().position(|given| *given == stage).map(|node| NodeId(node as u32))
    }

    pub(crate) fn participants(&self) -> Vec<NodeId> {
        (0..self.common.participant_count).map(NodeId).collect()
    }

    /// What the coordinator has logged. A commit anywhere implies its decision.
    pub(crate) fn decision(&self) -> Option<bool> {
        self.first_in("committed").map(|_| true).or((self.stages[self.tx.origin.index()] == "aborted").then_some(false))
    }

    pub(crate) fn has_majority_in(&self, stages: &[&str]) -> bool {
        let of_participants = &self.stages[..self.common.participant_count as usize];
        2 * of_participants.iter().filter(|stage| stages.contains(stage)).count() > of_participants.len()
    }

    /// The records of the participants: the yes vote, and the record of any `later` stage.
    pub(crate) fn disks<R>(&self, prepared: impl Fn(TxId, Box<Work>) -> R, later: impl Fn(&str) -> R) -> Vec<Vec<R>> {
        let records = |(node, stage): (u32, &&str)| match *stage {
            _ if !self.common.stores_keys(NodeId(node)) => Vec::new(),
            "working" => Vec::new(),
            "aborted" => vec![later(stage)],
            "prepared" => vec![prepared(self.tx, self.work(node))],
            _ => vec![prepared(self.tx, self.work(node)), later(stage)],
        };
        (0..).zip(&self.stages).map(records).collect()
    }

    fn work(&self, key: u32) -> Box<Work> {
        let amount = if key == 0 { 1 - i64::from(self.common.participant_count) } else { 1 };
        let action = if self.common.object == ObjectType::Bank { Action::Add(amount) } else { Action::Write(0) };
        Box::new(Work::new(vec![Access { key, action }], self.participants()))
    }
}
