//! Records what the messages of each operation carried, and when they left, for the checks and metrics after the run.

use super::actor::Node;
use super::message::{Cause, Fact, Message};
use super::options::Settings;
use quorate::prelude::*;
use std::hash::{Hash, Hasher};

#[derive(Clone, Default, Debug)]
pub(super) struct Traffic {
    by_operation: Vec<OperationTraffic>,
}

#[derive(Clone, Default, Debug)]
pub(super) struct OperationTraffic {
    /// The timestamp of a plain write.
    pub timestamp: Option<i64>,
    /// With version vectors: the writes that replicas showed to this operation's coordinator.
    pub shown: ChunkSet<OpId>,
    /// When each replica acknowledged the write.
    pub acks: Vec<(NodeId, Time)>,
    pub reads: Vec<ReplicaRead>,
    /// When a coordinator last sent a proposal of Paxos.
    pub proposed_at: Option<Time>,
}

/// A replica's answer to a read.
#[derive(Clone, Debug)]
pub(super) struct ReplicaRead {
    pub replica: NodeId,
    pub at: Time,
    /// Whether the answer was among the first R.
    pub is_counted: bool,
}

impl Traffic {
    pub(super) fn of(&self, operation: OpId) -> Option<&OperationTraffic> {
        self.by_operation.get(operation.index())
    }

    fn entry(&mut self, operation: OpId) -> &mut OperationTraffic {
        if self.by_operation.len() <= operation.index() {
            self.by_operation.resize_with(operation.index() + 1, OperationTraffic::default);
        }
        &mut self.by_operation[operation.index()]
    }
}

impl Monitor<Node> for Traffic {
    const PROPERTIES: &'static [&'static str] = &[];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Settings, _: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        if let Fact::Counted { operation, replica } = *fact
            && let Some(read) = self.entry(operation).reads.iter_mut().rfind(|read| read.replica == replica)
        {
            read.is_counted = true;
        }
        Ok(())
    }

    fn message_sent(&mut self, at: Time, from: NodeId, _: NodeId, message: &Message) {
        match message {
            Message::Write { value, round, cause: Cause::Write, .. } => self.entry(round.operation).timestamp = value.timestamp(),
            Message::Propose { round, .. } => self.entry(round.operation).proposed_at = Some(at),
            Message::Ack { round, .. } => self.entry(round.operation).acks.push((from, at)),
            Message::Data { value, round, .. } => {
                let traffic = self.entry(round.operation);
                traffic.reads.push(ReplicaRead { replica: from, at, is_counted: false });
                if !value.vector.is_empty() {
                    traffic.shown.extend(value.versions.iter().map(|version| version.operation));
                }
            }
            _ => {}
        }
    }
}

// The record influences no step of a run, so an exhaustive search must not tell states apart by it.
impl PartialEq for Traffic {
    fn eq(&self, _: &Traffic) -> bool {
        true
    }
}

impl Eq for Traffic {}

impl Hash for Traffic {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
