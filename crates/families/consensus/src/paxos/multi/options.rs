//! Options of Multi-Paxos. Options shared with Raft have the same names. Users see the doc comments as help texts.

use crate::election_timer::ElectionTimeouts;
use crate::log_tail::SNAPSHOT_TAIL;
use crate::paxos::initial::Instances;
use crate::paxos::options::{Mistake, check_min_max};
use crate::paxos::quorums::Quorums;
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::job::Job;
use quorate::machine::Object;
use quorate::options::OptionError;
use quorate::reclaim_space::RECLAIM_SPACE;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate::retransmission::reordering::TOLERATE_REORDERING;
use quorate_derive::{Choice, Options};
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::resolve_and_validate)]
pub struct Options {
    /// Shortest election timeout. Each timeout is drawn uniformly between election-min and election-max.
    #[option(default = "150ms")]
    pub election_min: Nanos,
    /// Longest election timeout.
    #[option(default = "300ms")]
    pub election_max: Nanos,
    /// Interval between a leader's heartbeats. At a heartbeat, the leader also retransmits proposals that seem to be lost.
    #[option(name = "heartbeat", default = "50ms")]
    pub heartbeat_interval: Nanos,
    /// If true, acceptors ignore other candidates while they hear from a leader, and a leader steps down if no majority responds
    /// for election-max. Always enabled with lease reads.
    #[option(default = false, when = is_not("reads", "lease"))]
    pub check_quorum: bool,
    /// How a leader answers reads.
    #[option(name = "reads", default = ReadMode::ReadIndex)]
    pub read_mode: ReadMode,
    /// Maximum drift of any clock from real time, in parts per million. Leases are shortened by twice this fraction.
    #[option(default = 1_000, range = 0..=500_000, when = is("reads", "lease"))]
    pub drift_ppm: u64,
    /// Maximum number of commands in one message.
    #[option(name = "batch", default = 64, range = 1..=1_000_000, tunes = InFlightLimit)]
    pub batch_max: usize,
    /// Maximum number of batches in flight: proposed by the leader but not yet chosen.
    #[option(name = "pipeline", default = 8, range = 1..=10_000, tunes = InFlightLimit)]
    pub pipeline_max: usize,
    /// If true, all records that are appended during one forced write (fsync) share the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    /// Number of chosen slots after which a server compacts its log into a snapshot; 0 means never.
    #[option(default = 1_000, range = 0..=1_000_000_000)]
    pub snapshot_every: u64,
    /// The data type that each key stores.
    #[option(default = Object::Kv)]
    pub object: Object,
    #[option(field = SNAPSHOT_TAIL)]
    pub snapshot_tail: u64,
    #[option(group)]
    pub(in crate::paxos) quorums: Quorums,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = TOLERATE_REORDERING)]
    pub tolerate_reordering: bool,
    #[option(field = CANDIDATE_BACKOFF)]
    pub candidate_backoff: bool,
    #[option(field = RECLAIM_SPACE)]
    pub reclaim_space: bool,
    /// The number of acceptors.
    #[option(computed)]
    pub nodes: u32,
    /// The planted mistake that the scenario enables, if any.
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum ReadMode {
    /// Reads go through the log, like writes.
    Log,
    /// The leader answers after a majority has confirmed its leadership in a round of heartbeats.
    ReadIndex,
    /// The leader answers immediately while it holds a lease from a majority. Requires bounded clock drift.
    // "Paxos made live", §5.2.
    Lease,
}

impl Options {
    pub(super) fn election_timeouts(&self) -> ElectionTimeouts {
        ElectionTimeouts { max: self.election_max, has_backoff: self.candidate_backoff, keeping_time: 0 }
    }

    /// Whether each candidate restarts an acceptor's election timer only once, until there is a leader.
    pub(super) fn postpones_once(&self) -> bool {
        self.mistake != Some(Mistake::PostponeEndlessly)
    }

    /// Fills in the derived settings, and rejects options that contradict each other.
    fn resolve_and_validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.nodes = job.setup.nodes;
        self.quorums.check_sizes(job, Instances::Slots)?;
        self.check_quorum |= self.read_mode == ReadMode::Lease;
        check_min_max::<Options>(job, "election-min", "election-max")?;
        if self.heartbeat_interval >= self.election_min {
            let message = "must be shorter than election-min, or followers start elections while the leader is healthy";
            return Err(OptionError { field: "heartbeat", message: message.to_string() });
        }
        Ok(())
    }
}
