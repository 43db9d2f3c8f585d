//! Options of the unique-id protocol, and its planted mistakes. Strings in attributes are the names that scenarios use.

use super::monitor::ISSUED_ONCE;
use super::snowflake::WORKERS_MAX;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::validate_node_count)]
pub struct Options {
    /// How ids are generated.
    #[option(default = Scheme::CounterService)]
    pub scheme: Scheme,
    /// For `counter-service`: number of ids that node 0 reserves with one forced write. A crash loses the unused ids.
    #[option(name = "reserve", default = 100, range = 1..=1_000_000, when = is("scheme", "counter-service"))]
    pub reservation_size: u64,
    /// For `blocks`: number of ids that a node receives at once. A crash loses the unused ids.
    #[option(name = "block", default = 100, range = 1..=1_000_000, when = is("scheme", "blocks"))]
    pub block_size: u64,
    /// For `snowflake`: how far ahead of its clock a node reserves timestamps on disk. After a crash, the node waits until its
    /// clock has passed the reserved time.
    #[option(name = "ahead", default = "1s", range = "2ms"..="1h", when = is("scheme", "snowflake"))]
    pub reserve_ahead: Nanos,
    /// How long a node waits for the allocator before it retries. The wait doubles with each retry, up to 16 times this value.
    #[option(name = "resend", default = "100ms", when = is_not("scheme", "snowflake"))]
    pub resend_interval: Nanos,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Scheme {
    /// Node 0 keeps a counter, and the other nodes request every id from it.
    CounterService,
    /// Node 0 assigns blocks of ids, and each node issues ids from its block.
    Blocks,
    /// Each node combines its wall clock, its worker number (the node id), and a counter within the millisecond.
    Snowflake,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The allocator issues ids that are not reserved on disk yet, and issues them again after a crash.
    #[variant("counter-not-forced", caught_by = ISSUED_ONCE)]
    IssuesBeforeDurable,
    /// A restarted node numbers its block requests from 1 again, so the allocator sees a retry and grants the same block again.
    #[variant("block-reused", caught_by = ISSUED_ONCE)]
    #[exempt(worlds = "by default, ids come from a counter", search = "by default, ids come from a counter")]
    ReusesRequestNumbers,
    /// A node keeps issuing ids from its clock after the clock has jumped back.
    #[variant("snowflake-steps-back", caught_by = ISSUED_ONCE)]
    #[exempt(worlds = "by default, ids come from a counter", search = "by default, ids come from a counter")]
    IgnoresBackwardClockStep,
    /// Two nodes have the same worker number.
    #[variant("worker-reused", caught_by = ISSUED_ONCE)]
    #[exempt(worlds = "by default, ids come from a counter", search = "by default, ids come from a counter")]
    SharedWorkerNumber,
    /// The allocator reserves only the ids that it needs now, so nearly every id takes a forced write.
    #[variant(caught_by = Cost::Syncs.name())]
    ReservesTooFew,
}

impl Options {
    fn validate_node_count(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        if self.scheme == Scheme::Snowflake && job.setup.nodes > WORKERS_MAX {
            let message = format!("snowflake supports at most {WORKERS_MAX} nodes, but there are {}", job.setup.nodes);
            return Err(OptionError { field: "scheme", message });
        }
        Ok(())
    }
}
