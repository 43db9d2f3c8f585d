//! The agreed log and the clients' answers in true time. The checks use this, and not the voters' `Plan`.

use super::Node;
use super::messages::{Decision, Fact, Request, Response};
use super::plan::{Change, Command, Step};
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;

/// The life of one change. Each time is that at which the first voter applied the command.
pub(super) struct Rollout {
    pub(super) change: Change,
    pub(super) agreed: Time,
    pub(super) steps: Vec<(Time, Step)>,
    pub(super) is_emergency: bool,
}

impl Rollout {
    pub(super) fn time_of(&self, wanted: Step) -> Option<Time> {
        self.steps.iter().find(|(_, step)| *step == wanted).map(|(at, _)| *at)
    }

    /// Since when the change is final for all nodes.
    pub(super) fn in_force(&self) -> Option<Time> {
        if self.is_emergency { Some(self.agreed) } else { self.time_of(Step::Complete) }
    }

    /// The size of the largest stage that had begun by `time`.
    pub(super) fn reach(&self, time: Time) -> u32 {
        let sizes = self.steps.iter().filter_map(|&(at, step)| match step {
            Step::Expose(size) if at <= time => Some(size),
            _ => None,
        });
        sizes.max().unwrap_or(0)
    }
}

/// An operation whose client got an answer.
pub(super) struct Access {
    pub(super) invoked: Time,
    pub(super) completed: Time,
    pub(super) user: u32,
    pub(super) decision: Decision,
    pub(super) rules: u32,
    pub(super) node: NodeId,
}

#[derive(Default)]
pub(super) struct Timeline {
    pub(super) rollouts: ChunkMap<u32, Rollout>,
    versions_by_user: ChunkMap<u32, Vec<u32>>,
    pub(super) accesses: Vec<Access>,
    pub(super) disagreement: Option<Finding>,
}

impl Timeline {
    pub(super) fn of(run: &RunView<'_, Node>, outcome: &Outcome) -> Timeline {
        let (mut timeline, mut log) = (Timeline::default(), ChunkMap::new());
        for &(at, node, fact) in run.facts {
            let Fact::Applied { revision, command } = fact else { continue };
            match log.insert(revision, command) {
                None => timeline.add(at, command, run.options.staged_revocations),
                Some(earlier) if earlier == command => {}
                Some(_) => {
                    let evidence = format!("at {at}, {node} applied another revision {revision}");
                    timeline.disagreement.get_or_insert(Finding::violated(evidence).on(node).at(at));
                }
            }
        }
        for (call, operation) in run.client_calls.iter().zip(&outcome.operations) {
            if let (Request::Access(user), Some(Response::Evaluated { decision, rules, node })) = *call
                && let Some((invoked, completed)) = operation.invoked().zip(operation.completed())
            {
                timeline.accesses.push(Access { invoked, completed, user, decision, rules, node });
            }
        }
        timeline
    }

    fn add(&mut self, at: Time, command: Command, are_revocations_staged: bool) {
        match command {
            Command::Submit(change) => {
                let (version, is_emergency) = (self.rollouts.len() as u32 + 1, change.is_revocation && !are_revocations_staged);
                self.rollouts.insert(version, Rollout { change, agreed: at, steps: Vec::new(), is_emergency });
                self.versions_by_user.entry(change.user).or_default().push(version);
            }
            Command::Decide { version, step } => {
                _ = self.rollouts.entry(version).and_modify(|rollout| rollout.steps.push((at, step)))
            }
            Command::Barrier { .. } => {}
        }
    }

    /// The user's changes that were agreed when the access ended, the latest first.
    pub(super) fn changes_before(&self, access: &Access) -> impl Iterator<Item = &Rollout> {
        let versions = self.versions_by_user.get(&access.user).map_or(&[][..], Vec::as_slice);
        let count = versions.partition_point(|version| self.rollouts[version].agreed <= access.completed);
        versions[..count].iter().rev().map(|version| &self.rollouts[version])
    }

    /// For an allowed access: how long before it the user was revoked, if no update for that user has followed.
    pub(super) fn time_since_revocation(&self, access: &Access) -> Option<Nanos> {
        if access.decision != Decision::Allowed {
            return None;
        }
        let revocation = self.changes_before(access).take_while(|rollout| rollout.change.is_revocation).last()?;
        (access.invoked > revocation.agreed).then(|| access.invoked.since(revocation.agreed))
    }
}
