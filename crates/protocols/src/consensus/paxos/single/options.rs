//! Options of single-decree Paxos.

use crate::consensus::paxos::options::{Mistake, check_range};
use crate::options::OptionError;
use crate::registry::Job;
use quorate_derive::Options;
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
#[options(complete = Options::complete)]
pub struct Options {
    /// Shortest time that a proposer waits for a majority before it retries. Each wait is drawn uniformly between retry-min and
    /// retry-max.
    #[option(default = "100ms")]
    pub retry_min: Nanos,
    /// Longest time that a proposer waits for a majority before it retries.
    #[option(default = "200ms")]
    pub retry_max: Nanos,
    /// Shortest time that a proposer waits after a higher ballot has preempted it. Each wait is drawn uniformly between
    /// backoff-min and backoff-max.
    #[option(default = "5ms")]
    pub backoff_min: Nanos,
    /// Longest time that a proposer waits after a higher ballot has preempted it.
    #[option(default = "100ms")]
    pub backoff_max: Nanos,
    /// Maximum interval at which a node asks another node for missed values. Each interval is drawn between half of this value
    /// and the full value.
    #[option(default = "500ms")]
    pub catch_up: Nanos,
    /// Combine all records that are appended during one forced write (fsync) into the next forced write.
    #[option(default = true)]
    pub group_commit: bool,
    /// The number of acceptors.
    #[option(computed)]
    pub nodes: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

impl Options {
    fn complete(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.nodes = job.setup.nodes;
        check_range::<Options>(job, "retry-min", "retry-max")?;
        check_range::<Options>(job, "backoff-min", "backoff-max")
    }
}
