//! Raft's options and planted mistakes (deliberate bugs that a check must catch). Section numbers refer to the Raft paper, and
//! "thesis" is Ongaro's. Users see the doc comments on fields and variants as help texts.

use super::config::Configuration;
use super::monitor::Rule;
use crate::election_timer::ElectionTimeouts;
use crate::log_tail::SNAPSHOT_TAIL;
use crate::reads::lease_duration_ns;
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::costs::Cost;
use quorate::job::{ClientOperation, Job};
use quorate::judge::LINEARIZABLE;
use quorate::liveness::LONGEST_GAP;
use quorate::machine::Object;
use quorate::options::conditions::{Condition, Scope, custom};
use quorate::options::{Field, OptionError, Options as _};
use quorate::reclaim_space::RECLAIM_SPACE;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::retransmission::reordering::TOLERATE_REORDERING;
use quorate_derive::{Choice, Options, Variant};
use quorate_engine::NodeId;
use quorate_engine::time::Nanos;
use quorate_engine::workload::AdminCommand;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::resolve_and_validate)]
pub struct Options {
    /// Shortest election timeout. Each timeout is drawn uniformly between election-min and election-max.
    #[option(default = "150ms")]
    pub election_min: Nanos, // §5.2
    /// Longest election timeout.
    #[option(default = "300ms")]
    pub election_max: Nanos,
    /// Interval between a leader's heartbeats. At a heartbeat, the leader also retransmits entries that seem to be lost.
    #[option(name = "heartbeat", default = "50ms")]
    pub heartbeat_interval: Nanos,
    /// If true, a server asks whether it could win an election before it starts a new term.
    #[option(default = true)]
    pub pre_vote: bool, // thesis §9.6
    /// If true, a leader that hears from no majority for election-max steps down, and voters ignore candidates while they hear
    /// from a leader.
    #[option(default = true)]
    pub check_quorum: bool, // thesis §6.2, §4.2.3
    /// If true, a new leader appends a no-op entry, which commits the entries of earlier terms. If false, the leader appends a
    /// no-op only when a request needs one, or after twice election-max without any entry.
    #[option(name = "noop", default = true)]
    pub leader_noop: bool, // §8
    /// How a leader answers reads.
    #[option(name = "reads", default = ReadMode::ReadIndex)]
    pub read_mode: ReadMode,
    /// Maximum drift of any clock from real time, in parts per million. Leases are shortened by twice this fraction.
    #[option(default = 1_000, range = 0..=500_000, when = is("reads", "lease"))]
    pub drift_ppm: u64,
    /// Maximum number of entries in one message.
    #[option(name = "batch", default = 64, range = 1..=1_000_000, tunes = InFlightLimit)]
    pub batch_max: usize,
    /// Maximum number of unacknowledged append messages that a leader has in flight to one follower.
    #[option(name = "pipeline", default = 8, range = 1..=10_000, tunes = InFlightLimit)]
    pub pipeline_max: usize,
    /// If true, all commands that arrive during one forced write (fsync) share the next forced write. If false, each command gets
    /// its own forced write. Entries are sent to followers immediately in both cases.
    #[option(default = true)]
    pub group_commit: bool,
    /// If true, servers compact their logs into snapshots.
    #[option(name = "snapshots", default = true)]
    pub takes_snapshots: bool,
    /// Number of applied entries after which a server compacts its log into a snapshot.
    #[option(default = 1_000, range = 1..=1_000_000_000, when = is_on("snapshots"))]
    pub snapshot_every: u64,
    /// Maximum number of snapshot bytes in one message.
    #[option(name = "snapshot-chunk", default = 65_536, range = 16..=1_073_741_824, when = is_on("snapshots"))]
    pub chunk_bytes: u64,
    /// Number of initial voters, counted from node 0. 0 means all nodes except the learners. Other nodes can be added later.
    #[option(name = "members", default = 0, range = 0..=u32::MAX)]
    pub voter_count: u64,
    /// Number of initial learners, which receive the log but do not vote. Their node numbers follow those of the voters.
    #[option(name = "learners", default = 0, range = 0..=u32::MAX)]
    pub learner_count: u64,
    /// How the cluster changes its membership.
    #[option(default = Membership::Joint)]
    pub membership: Membership,
    /// Minimum number of voters. A membership change that would reduce the voters below this number is refused.
    #[option(default = 1, range = 1..=u32::MAX, when = depends_on_fewest_voters())]
    pub voters_min: usize,
    /// The data type that each key stores.
    #[option(default = Object::Kv)]
    pub object: Object,
    #[option(field = SNAPSHOT_TAIL)]
    pub snapshot_tail: u64,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = TOLERATE_REORDERING)]
    pub tolerate_reordering: bool,
    #[option(field = CANDIDATE_BACKOFF)]
    pub candidate_backoff: bool,
    #[option(field = RECLAIM_SPACE)]
    pub reclaim_space: bool,
    /// How long a server keeps its doubled election timeouts after it has found a leader. That protects a new leader on slow or
    /// lossy links, but the server notices a failure later during this time.
    #[option(default = "0s", range = "0s"..="1h")]
    pub keep_backoff: Nanos,
    /// The configuration that `voter_count` and `learner_count` determine.
    #[option(computed)]
    pub initial_members: Configuration,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The check `leader-actions` derives from `voters-min` how many followers must confirm a read, and only the mistake has fewer.
fn depends_on_fewest_voters() -> Condition {
    let mistake = custom("the mistake local-read", |scope| scope.job.variant == "local-read");
    custom("a membership change that can remove a voter", may_remove_voter).or(mistake)
}

pub(super) fn may_remove_voter(scope: &Scope<'_>) -> bool {
    use AdminCommand::{AddLearners, RemoveMembers, SetMembers};
    let mut operations = scope.job.workload.iter().map(|scheduled| &scheduled.ask);
    operations
        .any(|operation| matches!(operation, ClientOperation::Administer(RemoveMembers(_) | SetMembers(_) | AddLearners(_))))
        || scope.job.setup.populations.iter().any(|population| population.mix.leaves > 0)
}

/// How a leader answers reads (§8; thesis §6.4, §6.4.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum ReadMode {
    /// Reads go through the log, like writes.
    Log,
    /// The leader answers after a majority has confirmed its leadership in a round of heartbeats.
    ReadIndex,
    /// The leader answers immediately while it holds a lease from a majority. Requires check-quorum and bounded clock drift.
    Lease,
}

/// How a cluster changes its membership (§6; thesis §4.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Membership {
    /// Joint consensus: any set of voters can replace any other. During the change, decisions need a majority of both sets.
    Joint,
    /// Add or remove one server at a time, so that the old and new majorities always overlap.
    SingleServer,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// An entry of an earlier term counts as committed once a majority stores it (figure 8 of the paper).
    #[variant(caught_by = Rule::LeaderCompleteness)]
    #[exempt(worlds = "needs frequent changes of leader", search = "needs more than an election and one entry")]
    CommitEarlierTerm,
    /// A server does not persist its vote, so it may vote again in the same term after a restart.
    #[variant(caught_by = Rule::ElectionSafety)]
    #[exempt(worlds = "needs frequent changes of leader", search = "needs more than an election and one entry")]
    VoteAmnesia,
    /// A server acknowledges an entry before writing the entry to disk.
    #[variant(caught_by = Rule::LeaderCompleteness)]
    AckBeforeSync,
    /// A follower truncates its log after every append, not only at conflicts.
    #[variant(caught_by = Rule::LeaderCompleteness)]
    #[exempt(search = "needs more than an election and one entry")]
    TruncateAlways,
    /// A follower adopts the leader's commit index beyond the entries that are known to match the leader's log.
    #[variant(caught_by = Rule::StateMachineSafety)]
    #[exempt(search = "needs more than an election and one entry")]
    CommitPastMatch,
    /// A server compares logs only by length when it votes, and ignores the terms of their entries.
    #[variant(caught_by = Rule::LeaderCompleteness)]
    #[exempt(search = "needs more than an election and one entry")]
    VoteByLength,
    /// A leader treats any append response as an acknowledgement of all entries sent so far.
    #[variant(caught_by = Rule::LeaderCompleteness)]
    #[exempt(search = "needs more than an election and one entry")]
    MatchFromNext,
    /// A leader answers reads from its own state without checking that it still leads.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(search = "needs more than an election and one entry")]
    LocalRead,
    /// A lease lasts a full election timeout on the leader's clock, with no margin for clock drift.
    #[variant("lease-without-bound", caught_by = LINEARIZABLE.name)]
    #[exempt(worlds = "needs lease reads", search = "needs more than an election and one entry")]
    LeaseIgnoresDrift,
    /// A new leader serves reads before it has committed an entry of its own term.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(search = "needs more than an election and one entry")]
    ReadBeforeOwnTerm,
    /// A deposed leader appends the commands in its queue under the new term.
    #[variant("relabel-queue", caught_by = Rule::LogMatching)]
    #[exempt(worlds = "needs frequent changes of leader", search = "needs more than an election and one entry")]
    AppendAfterStepDown,
    /// A new leader changes the membership before it has committed an entry of its own term.
    #[variant(caught_by = Rule::StateMachineSafety)]
    #[exempt(worlds = "needs membership changes", search = "needs more than an election and one entry")]
    ChangeBeforeOwnTerm,
    /// A server applies a new configuration only when its entry is committed, not when the entry is appended.
    #[variant(caught_by = Rule::StateMachineSafety)]
    #[exempt(worlds = "needs membership changes", search = "needs more than an election and one entry")]
    ConfigOnCommit,
    /// A server that lost its disk rejoins under its old identity.
    #[variant("wiped-returns", caught_by = Rule::TermAndVote)]
    #[exempt(worlds = "no disk is lost", search = "needs more than an election and one entry")]
    RejoinAfterDiskLoss,
    /// A lease starts when the leader sees the responses of a majority, instead of when the heartbeats were sent.
    #[variant("lease-from-answer", caught_by = LINEARIZABLE.name)]
    #[exempt(worlds = "needs lease reads", search = "needs more than an election and one entry")]
    LeaseStartsAtResponse,
    /// A leader sends entries to followers only after writing them to its own disk, and stays leader if that disk hangs.
    #[variant(caught_by = LONGEST_GAP)]
    StoreBeforeSend,
    /// A server treats a pre-vote request from its former leader as a heartbeat, and therefore rejects the request.
    #[variant("pre-vote-is-contact", caught_by = LONGEST_GAP)]
    PreVoteCountsAsHeartbeat,
    /// A leadership transfer never times out, and the leader appends no commands until it ends.
    #[variant(caught_by = LONGEST_GAP)]
    EndlessTransfer,
    /// A leader sends waiting entries one by one, whatever `batch` allows.
    #[variant(caught_by = Cost::Messages.name())]
    OneEntryPerAppend,
    /// A snapshot discards the whole log, so a follower that lags slightly needs the snapshot.
    #[variant(caught_by = Cost::Bytes.name())]
    CompactWithoutTail,
    /// A leader sends heartbeats at twice the configured rate.
    #[variant(caught_by = Cost::Idle.name())]
    DoubleHeartbeats,
    /// A follower keeps its doubled election timeouts although it hears from a leader.
    #[variant(caught_by = Cost::Waits.name())]
    EndlessBackoff,
    /// A learner that hears from no leader never asks whether it was removed, and so keeps a stale state for ever.
    #[variant(caught_by = "converges")]
    #[exempt(worlds = "needs a learner", search = "needs a learner")]
    LearnerNeverAsks,
}

impl Options {
    pub fn has_mistake(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn election_timeouts(&self) -> ElectionTimeouts {
        ElectionTimeouts { max: self.election_max, has_backoff: self.candidate_backoff, keeping_time: self.keep_backoff }
    }

    /// The duration of a lease on the leader's clock, counted from when the acknowledged heartbeats were sent.
    pub fn lease_duration(&self) -> Nanos {
        let drift_ppm = if self.has_mistake(Mistake::LeaseIgnoresDrift) { 0 } else { self.drift_ppm };
        lease_duration_ns(self.election_min, drift_ppm)
    }

    /// Computes the initial configuration, and rejects options that contradict each other.
    fn resolve_and_validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let option_error = |field, message| Err(OptionError { field, message });
        let (nodes, learners) = (u64::from(job.setup.nodes), self.learner_count);
        let voters = if self.voter_count == 0 { nodes.saturating_sub(learners) } else { self.voter_count };
        if voters > nodes {
            let message = format!("{voters} voters exceed the node count of {nodes}; reduce members, or increase nodes");
            return option_error("members", message);
        }
        if voters == 0 || learners > nodes - voters {
            let message = format!("{voters} voters and {learners} learners need more than {nodes} nodes; reduce learners");
            return option_error("learners", message);
        }
        quorate::settings::check_first_leader(job, voters as u32, "voters")?;
        let node_range = |low: u64, high: u64| (low..high).map(|node| NodeId(node as u32));
        self.initial_members = Configuration::new(node_range(0, voters), node_range(voters, voters + learners));
        job.options.range(&ELECTION_MIN, &ELECTION_MAX)?;
        if self.heartbeat_interval >= self.election_min {
            let message = "must be shorter than election-min, or followers start elections while the leader is healthy";
            return option_error(HEARTBEAT.name, message.into());
        }
        if self.read_mode == ReadMode::Lease && !self.check_quorum {
            let message = "lease reads are only safe with check-quorum; set check-quorum to true, or reads to `read-index`";
            return option_error("reads", message.into());
        }
        Ok(())
    }
}

// Exported for protocols that embed a Raft cluster. The indices follow the order of the fields of `Options`.
pub(crate) const FIELDS: &[Field] = Options::FIELDS;
pub(crate) const ELECTION_MIN: Field = FIELDS[0];
pub(crate) const ELECTION_MAX: Field = FIELDS[1];
pub(crate) const HEARTBEAT: Field = FIELDS[2];

/// Parses and validates the options that `job` sets.
pub(crate) fn options(job: &Job<'_>) -> Result<Options, OptionError> {
    Options::from_job(job)
}
