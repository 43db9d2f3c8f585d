//! The replicated state: the commands in Raft's log, and the policies that follow from them.

use super::options::{Mistake, Settings};
use quorate::prelude::*;
use std::collections::VecDeque;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Wire)]
pub(super) struct Change {
    pub(super) operation: OpId,
    pub(super) user: u32,
    /// Otherwise the change replaces the rules, and permits the user.
    pub(super) is_revocation: bool,
}

/// A decision about the oldest open change.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Step {
    /// Starts a stage of this many nodes.
    Expose(u32),
    Complete,
    Halt,
    RollBack,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Command {
    Submit(Change),
    Decide {
        version: u32,
        step: Step,
    },
    /// Changes nothing, but proves that the leader of this term still led after proposing it.
    Barrier {
        term: u64,
    },
}

/// Raft's state machine holds lists of integers, so a command is stored as its kind and two arguments.
pub(super) const COMMAND_WORDS: usize = 3;

impl Command {
    pub(super) fn encode(self) -> [u64; COMMAND_WORDS] {
        match self {
            Command::Submit(change) => [change.is_revocation.into(), change.operation.0.into(), change.user.into()],
            Command::Decide { version, step: Step::Expose(size) } => [2, version.into(), size.into()],
            Command::Decide { version, step: Step::Complete } => [3, version.into(), 0],
            Command::Decide { version, step: Step::Halt } => [4, version.into(), 0],
            Command::Decide { version, step: Step::RollBack } => [5, version.into(), 0],
            Command::Barrier { term } => [6, term, 0],
        }
    }

    pub(super) fn decode([kind, first, second]: [u64; COMMAND_WORDS]) -> Command {
        let decide = |step| Command::Decide { version: first as u32, step };
        match kind {
            0 | 1 => Command::Submit(Change { operation: OpId(first as u32), user: second as u32, is_revocation: kind == 1 }),
            2 => decide(Step::Expose(second as u32)),
            3 => decide(Step::Complete),
            4 => decide(Step::Halt),
            5 => decide(Step::RollBack),
            _ => Command::Barrier { term: first },
        }
    }
}

/// What one node is to enforce.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(super) struct Policy {
    /// The version of the change that brought the rules. A rollback lowers it.
    pub(super) rules: u32,
    pub(super) denied: ChunkSet<u32>,
    /// See [`Plan::revision`].
    pub(super) revision: u32,
}

/// The effect of the changes that apply to a node.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Effects {
    rules: u32,
    /// The version that revoked each denied user.
    revoked: ChunkMap<u32, u32>,
}

impl Effects {
    fn add(&mut self, version: u32, change: Change) {
        if change.is_revocation {
            self.revoked.insert(change.user, version);
            return;
        }
        self.rules = version;
        // An emergency revocation may have overtaken this change.
        if self.revoked.get(&change.user).is_some_and(|revocation| *revocation < version) {
            self.revoked.remove(&change.user);
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Plan {
    completed: Effects,
    /// The open changes with their versions, which count from 1. Only the first is being rolled out.
    pub(super) queue: VecDeque<(u32, Change)>,
    pub(super) stage_size: u32,
    pub(super) is_halted: bool,
    pub(super) change_count: u32,
    pub(super) step_count: u32,
    pub(super) barrier_count: u32,
}

impl Plan {
    /// Orders the policies of a node.
    pub(super) fn revision(&self) -> u32 {
        self.change_count + self.step_count
    }

    /// Returns whether the policy of a node may have changed.
    pub(super) fn apply(&mut self, settings: &Settings, command: Command) -> bool {
        match command {
            Command::Submit(change) => {
                self.change_count += 1;
                let is_emergency = change.is_revocation && !settings.staged_revocations;
                if is_emergency {
                    self.completed.add(self.change_count, change)
                } else {
                    self.queue.push_back((self.change_count, change))
                }
                is_emergency
            }
            Command::Decide { step, .. } => {
                self.take(step);
                matches!(step, Step::Expose(_) | Step::RollBack)
            }
            Command::Barrier { .. } => {
                self.barrier_count += 1;
                false
            }
        }
    }

    fn take(&mut self, step: Step) {
        self.step_count += 1;
        match step {
            Step::Expose(size) => self.stage_size = size,
            Step::Halt => self.is_halted = true,
            Step::Complete | Step::RollBack => {
                (self.stage_size, self.is_halted) = (0, false);
                if let (Some((version, change)), Step::Complete) = (self.queue.pop_front(), step) {
                    self.completed.add(version, change);
                }
            }
        }
    }

    pub(super) fn policy_for(&self, settings: &Settings, node: NodeId) -> Policy {
        let mut effects = self.completed.clone();
        let is_exposed = settings.stage(self.stage_size).contains(&node.0) || settings.has(Mistake::GlobalPush);
        if let Some(&(version, change)) = self.queue.front().filter(|_| is_exposed) {
            effects.add(version, change);
        }
        Policy { rules: effects.rules, denied: effects.revoked.into_keys().collect(), revision: self.revision() }
    }
}
