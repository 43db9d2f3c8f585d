//! The options and planted mistakes of `policy-rollout`.

use super::checks::{CHANGES_AGREED, PERMISSIONS_ENFORCED, ROLLBACK_BOUNDED, STAGES_RESPECTED};
use crate::group_size;
use quorate::options::OptionValue;
use quorate::options::conditions::{Condition, above, custom};
use quorate::prelude::*;
use quorate::settings::check_first_leader;
use quorate_consensus::raft::host_options::LogOptions;
use quorate_consensus::raft::{self};
use quorate_engine::random::{Probability, StreamKey};
use quorate_engine::workload::LoadModel;

#[derive(Clone, Debug, Options)]
#[options(finalize = complete)]
pub(crate) struct Settings {
    /// The first nodes, which agree on changes with Raft. 0 means three, or all if there are fewer.
    #[option(default = 0, range = 0..=99)]
    pub(super) voters: u32,
    /// How long a node uses a policy, counted from its request for it. With 0, every operation asks the leader.
    #[option(default = "300s", range = "0ns"..="8760h")]
    pub(super) cache_ttl: Nanos,
    /// Whether the leader also sends each new policy to the nodes. Only the current stage gets it more than once.
    #[option(default = true)]
    pub(super) push: bool,
    /// The share of the nodes in the first stage, rounded to at least one. Stages begin with the last node.
    #[option(default = 0.1, range = 0.0..=1.0, when = custom("several nodes", |scope| scope.job.setup.nodes > 1))]
    first_stage: f64,
    /// Each stage reaches this many times as many nodes as the one before.
    #[option(default = 3, range = 2..=1_000_000, when = small_first_stage())]
    stage_growth: u32,
    /// The shortest duration of a stage.
    #[option(default = "2s", range = "0ns"..="8760h")]
    pub(super) bake_time: Nanos,
    /// The leader neither continues nor halts a rollout before it has heard of this many operations under the new rules.
    #[option(default = 10, range = 0..=1_000_000_000)]
    pub(super) min_samples: u64,
    /// The leader halts a rollout if more than this share of those operations failed.
    #[option(default = 0.05, range = 0.0..=1.0, when = errors())]
    pub(super) error_threshold: f64,
    /// Who decides to roll a halted change back.
    #[option(default = Rollback::Automatic, when = errors().and(below("error-threshold", 1)))]
    pub(super) rollback: Rollback,
    /// Time until an operator approves a rollback. A new leader asks again.
    #[option(default = "300s", when = errors().and(below("error-threshold", 1)))]
    pub(super) operator_delay: RandomDuration,
    /// Whether revocations wait their turn and go through the stages. Otherwise they are emergency overrides.
    #[option(default = false, when = revocations())]
    pub(super) staged_revocations: bool,
    /// The probability that the rules of an update are bad.
    #[option(default = 0.0, range = 0.0..=1.0)]
    bad_updates: f64,
    /// The probability that bad rules make an operation fail.
    #[option(default = 1.0, range = 0.0..=1.0, when = above("bad-updates", 0))]
    pub(super) harm_rate: f64,
    /// The probability that an operation fails for other reasons. The monitoring cannot tell the two apart.
    #[option(default = 0.0, range = 0.0..=1.0)]
    pub(super) background_errors: f64,
    /// Time between the leader's polls during a rollout, and between repetitions of a request to the leader.
    #[option(default = "200ms", range = "1ms"..="24h", tunes = Period)]
    pub(super) interval: Nanos,
    /// After this time without an answer from the leader, a node refuses an operation, or stops forwarding a change.
    #[option(default = "5s", range = "1ms"..="24h", tunes = Timeout)]
    pub(super) request_timeout: Nanos,
    #[option(group)]
    pub(super) raft: RaftOptions,
    #[option(computed)]
    nodes: u32,
    #[option(computed)]
    seed: u64,
    #[option(mistake)]
    mistake: Option<Mistake>,
}

/// Only errors halt a rollout.
fn errors() -> Condition {
    above("bad-updates", 0).and(above("harm-rate", 0)).or(above("background-errors", 0))
}

/// Otherwise every growth takes the second stage to all nodes.
fn small_first_stage() -> Condition {
    custom("a first stage of less than half of the nodes", |scope| {
        let nodes = scope.job.setup.nodes;
        2 * first_stage_size(scope.number("first-stage"), nodes) < nodes
    })
}

fn revocations() -> Condition {
    custom("removes in the workload, which revoke permissions", |scope| {
        let is_remove = |operation: &ClientOperation| matches!(operation, ClientOperation::Remove { .. });
        scope.job.workload.iter().any(|planned| is_remove(&planned.ask))
            || scope.job.setup.populations.iter().any(|clients| match &clients.load_model {
                LoadModel::Listed { operations } => operations.iter().any(|listed| is_remove(&listed.operation)),
                _ => clients.mix.removes > 0,
            })
    })
}

fn first_stage_size(share: f64, nodes: u32) -> u32 {
    (libm::round(share * f64::from(nodes)) as u32).max(1)
}

fn voter_count(job: &Job<'_>) -> Result<u32, OptionError> {
    group_size::resolve("voters", job.options.integer("voters") as u32, 0, job)
}

fn complete(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    (settings.voters, settings.nodes, settings.seed) = (voter_count(job)?, job.setup.nodes, job.setup.seed);
    check_first_leader(job, settings.voters, "voters")
}

impl Settings {
    /// The size of the stage after one of `size` nodes, or `None` after the last stage.
    pub(super) fn next_stage(&self, size: u32) -> Option<u32> {
        let first = first_stage_size(self.first_stage, self.nodes);
        (size < self.nodes).then(|| size.saturating_mul(self.stage_growth).clamp(first, self.nodes))
    }

    /// The nodes of a stage of this size.
    pub(super) fn stage(&self, size: u32) -> std::ops::Range<u32> {
        self.nodes - size..self.nodes
    }

    /// Whether the rules of this version are bad. Only their evaluation and the checks may ask.
    pub(super) fn is_bad(&self, version: u32) -> bool {
        let draw = StreamKey::new(self.seed, "bad-updates".wire_digest()).draw(0, version);
        version > 0 && Probability::from_f64(self.bad_updates).is_ok_and(|probability| probability.happens(draw))
    }

    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }
}

#[derive(Clone, Debug)]
pub(super) struct RaftOptions(pub(super) raft::options::Options);

impl Options for RaftOptions {
    const FIELDS: &'static [Field] = LogOptions::WITHOUT_SNAPSHOTS.fields;

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        // The state is the list of all commands, so a snapshot would save nothing.
        let fixed = [
            ("object", OptionValue::Choice("list-append")),
            ("snapshots", OptionValue::Flag(false)),
            ("members", OptionValue::Integer(voter_count(job)?.into())),
        ];
        LogOptions::WITHOUT_SNAPSHOTS.read(job, &fixed).map(RaftOptions)
    }

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        LogOptions::WITHOUT_SNAPSHOTS.declare_rules(rules);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Rollback {
    /// The leader, at once.
    Automatic,
    /// An operator, after operator-delay.
    Approved,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A change reaches all nodes at once, whatever its stage.
    #[variant(caught_by = STAGES_RESPECTED.name)]
    #[exempt(search = "shows only at the end of a run")]
    GlobalPush,
    /// The leader takes a stage that reports no operations for healthy.
    #[variant(caught_by = STAGES_RESPECTED.name)]
    #[exempt(worlds = "needs a bad update", search = "needs a bad update")]
    SilenceIsHealth,
    /// Each use of a cached policy extends its life.
    #[variant(caught_by = PERMISSIONS_ENFORCED.name)]
    #[exempt(worlds = "needs a revocation", search = "needs a revocation")]
    SlidingExpiry,
    /// A leader hands out its policy without confirming that it still leads.
    #[variant(caught_by = PERMISSIONS_ENFORCED.name)]
    #[exempt(worlds = "needs a revocation", search = "needs a revocation")]
    UnconfirmedFetch,
    /// A node never goes back to an earlier version of the rules, and so ignores a rollback.
    #[variant(caught_by = ROLLBACK_BOUNDED.name)]
    #[exempt(worlds = "needs a bad update", search = "needs a bad update")]
    HighestVersionWins,
    /// The leader acknowledges a change before Raft has committed it.
    #[variant(caught_by = CHANGES_AGREED.name)]
    #[exempt(search = "shows only at the end of a run")]
    AgreedBeforeCommit,
}
