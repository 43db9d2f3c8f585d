//! Options of single-decree Paxos. Users see the doc comments as help texts.

use crate::paxos::initial::Instances;
use crate::paxos::options::{Mistake, check_min_max};
use crate::paxos::quorums::Quorums;
use quorate::candidate_backoff::CANDIDATE_BACKOFF;
use quorate::job::Job;
use quorate::options::OptionError;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_derive::Options;
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::resolve_and_validate)]
pub struct Options {
    /// Shortest time that a proposer waits for a majority before it retries. Each wait is drawn uniformly between retry-min and
    /// retry-max.
    #[option(default = "100ms")]
    pub retry_min: Nanos,
    /// Longest time that a proposer waits for a majority before it retries.
    #[option(default = "200ms")]
    pub retry_max: Nanos,
    /// Shortest time that a proposer waits after being preempted by a higher ballot. Each wait is drawn uniformly between
    /// backoff-min and backoff-max.
    #[option(default = "5ms")]
    pub backoff_min: Nanos,
    /// Longest time that a proposer waits after being preempted by a higher ballot.
    #[option(default = "100ms")]
    pub backoff_max: Nanos,
    /// Longest interval between a node's requests for chosen values that it has missed. Each interval is drawn between 50% and
    /// 100% of this value.
    #[option(name = "catch-up", default = "500ms")]
    pub catch_up_interval_max: Nanos,
    /// If true, all records that are appended during one forced write (fsync) share the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    #[option(group)]
    pub(in crate::paxos) quorums: Quorums,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(field = CANDIDATE_BACKOFF)]
    pub candidate_backoff: bool,
    /// The number of acceptors.
    #[option(computed)]
    pub nodes: u32,
    /// The planted mistake that the scenario enables, if any.
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

impl Options {
    /// Fills in `nodes`, and rejects options that contradict each other.
    fn resolve_and_validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.nodes = job.setup.nodes;
        self.quorums.check_sizes(job, Instances::Keys)?;
        check_min_max::<Options>(job, "retry-min", "retry-max")?;
        check_min_max::<Options>(job, "backoff-min", "backoff-max")
    }
}
