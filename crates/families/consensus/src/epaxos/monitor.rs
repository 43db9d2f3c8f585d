//! The facts that replicas report, and the monitor that checks the invariants of EPaxos on them.

use super::conflicts::{KeyIndex, key_uses};
use super::message::{Id, Value};
use super::options::Settings;
use super::replica::Replica;
use super::report::COMMITS;
use super::state::to_datum;
use crate::{CheckResult, ensure};
use quorate::dense_map::DenseMap;
use quorate::machine::Command;
use quorate::prelude::*;

#[derive(Clone, Copy, Checks)]
#[checks(of = Replica)]
pub(super) enum Rule {
    /// All replicas commit the same command and dependencies in an instance.
    #[check(monitor, cases = Facts(COMMITS))]
    Agreement,
    /// An instance commits its coordinator's command or a no-op.
    #[check(monitor, cases = Facts(COMMITS))]
    Validity,
    /// Of two committed commands that conflict, at least one depends on the other.
    #[check(monitor, cases = Facts(COMMITS))]
    DependencyVisibility,
    /// All replicas execute conflicting commands in the same order.
    #[check(monitor, cases = Facts(COMMITS))]
    ExecutionOrder,
    #[check(durable_state = super::durable::OnDisk)]
    DurablePromises,
    /// Each vote, proposal and commit follows from what the replica has received and stored.
    #[check(invariant = super::lemmas::ByReplica, cases = Facts(COMMITS))]
    Lemmas,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
pub(super) enum Fact {
    /// A coordinator committed its command after one round trip.
    #[story("committed {id} on the fast path")]
    FastCommit { id: Id },
    /// A coordinator committed its command after two round trips.
    #[story("committed {id} on the slow path")]
    SlowCommit { id: Id },
    /// A replica began to recover an instance with a new ballot.
    #[story("began to recover {id}")]
    Recovering { id: Id },
    /// A recovery committed the command of an instance.
    #[story("recovered {id}")]
    Recovered { id: Id },
    /// A recovery committed a no-op. A coordinator whose client still waits proposes the command again.
    #[story("replaced {id} with a no-op")]
    Aborted { id: Id },
    /// A replica restarted after losing all or part of its disk, and no longer participates.
    #[fact("damaged")]
    DiskLost,
    #[fact(monitor_only)]
    #[story(skip)]
    Proposed { id: Id, command: Command },
    #[fact(monitor_only)]
    #[story(skip)]
    Learned { id: Id, value: Value },
    #[fact(monitor_only)]
    #[story("executed {id}")]
    Executed { id: Id },
    #[fact(monitor_only)]
    #[story(skip)]
    Restarted,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Invariants {
    proposed: ChunkMap<Id, Command>,
    committed: DenseMap<Id, Value>,
    index: KeyIndex,
    /// By replica and key, the write that was executed last.
    last_writes: ChunkMap<NodeId, ChunkMap<u32, Id>>,
    /// By instance and key, the write that preceded the first execution.
    preceding_writes: DenseMap<Id, ChunkMap<u32, Option<Id>>>,
}

impl Monitor<Replica> for Invariants {
    fn fact(&mut self, _: &Settings, node: NodeId, fact: &Fact) -> CheckResult {
        match fact {
            Fact::Proposed { id, command } => _ = self.proposed.insert(*id, command.clone()),
            Fact::Learned { id, value } => self.check_commit(node, *id, value)?,
            Fact::Executed { id } => self.check_execution(node, *id)?,
            Fact::Restarted => _ = self.last_writes.remove(&node),
            _ => {}
        }
        Ok(())
    }
}

impl Invariants {
    fn check_commit(&mut self, node: NodeId, id: Id, value: &Value) -> CheckResult {
        if let Some(first) = self.committed.get(&id) {
            return ensure(Rule::Agreement, first == value, || {
                format!("{node} commits {} in {id}, where {} was committed before", to_datum(value), to_datum(first))
            });
        }
        let rival = self.index.missed_by(value).find(|other| !self.committed[other].depends_on(id));
        self.committed.insert(id, value.clone());
        self.index.insert(id, value);
        let proposed = self.proposed.remove(&id);
        ensure(Rule::Validity, value.command.is_none() || value.command == proposed, || {
            format!("{node} commits {} in {id}, which its coordinator did not propose", to_datum(value))
        })?;
        let Some(rival) = rival else { return Ok(()) };
        ensure(Rule::DependencyVisibility, false, || {
            format!("{node} commits {id}, which conflicts with {rival}, but neither depends on the other")
        })
    }

    fn check_execution(&mut self, node: NodeId, id: Id) -> CheckResult {
        let Some(value) = self.committed.get(&id) else {
            return ensure(Rule::ExecutionOrder, false, || format!("{node} executes {id}, which is not committed"));
        };
        let last_writes = self.last_writes.entry(node).or_default();
        let position =
            |write: Option<Id>| write.map_or("before any write".to_string(), |write| format!("after the write {write}"));
        for key in key_uses(value).map(|key_use| key_use.key) {
            let here = last_writes.get(&key).copied();
            let first = *self.preceding_writes.get_or_insert_default(id).entry(key).or_insert(here);
            ensure(Rule::ExecutionOrder, here == first, || {
                format!("on key {key}, {node} executes {id} {}, but it was first executed {}", position(here), position(first))
            })?;
        }
        for write in key_uses(value).filter(|key_use| key_use.is_write) {
            last_writes.insert(write.key, id);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate::machine::Request;
    use quorate::prelude::OpId;

    #[test]
    fn an_instance_commits_only_its_own_command_or_a_no_op() {
        let id = Id { origin: NodeId(0), number: 1 };
        let read = |key| Command { operation: OpId(0), request: Request::Read(key) };
        for (command, expected) in [(None, None), (Some(read(1)), None), (Some(read(2)), Some(Rule::Validity.name()))] {
            let mut monitor = Invariants { proposed: ChunkMap::from([(id, read(1))]), ..Invariants::default() };
            let result = monitor.check_commit(NodeId(1), id, &Value { command, ..Value::default() });
            assert_eq!(result.err().map(|violation| violation.property), expected);
        }
    }
}
