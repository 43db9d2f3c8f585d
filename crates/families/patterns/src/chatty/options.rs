//! Options of the chatty protocol: the number of items in a client's job, and how a coordinator sends them to the worker.

use super::monitor::{FINISHED_IMPLIES_PROCESSED, PROCESSED_ONCE};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// How items are sent to the worker.
    #[option(default = Mode::Batch)]
    pub mode: Mode,
    /// Number of items in each job (client request).
    #[option(name = "items", default = 4, range = 1..=100_000)]
    pub items_per_job: u32,
    /// Maximum number of a job's items that are in progress at once. Applies only with mode = "pipelined".
    #[option(name = "window", default = 100, range = 1..=100_000, when = is("mode", "pipelined").and(above("items", 1)))]
    pub pipeline_depth: u32,
    /// Interval between retransmissions of unanswered messages. One timer serves all messages, so the first retransmission comes
    /// after one to two intervals.
    #[option(name = "resend", default = "200ms", tunes = ResendInterval)]
    pub resend_interval: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Mode {
    /// Eight messages per item; items are processed one after the other.
    Chatty,
    /// Eight messages per item, with several items of a job in progress at once (see window).
    Pipelined,
    /// One message with all items of a job, and one reply.
    Batch,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The worker does not deduplicate, and processes a retransmitted item again.
    #[variant("process-again", caught_by = PROCESSED_ONCE)]
    NoDeduplication,
    /// The coordinator counts items as processed if the worker does not answer in time.
    #[variant("lost-is-done", caught_by = FINISHED_IMPLIES_PROCESSED)]
    TreatsTimeoutAsDone,
    /// The worker reports an item as processed before forcing the item to disk.
    #[variant("answer-before-force", caught_by = FINISHED_IMPLIES_PROCESSED)]
    RepliesBeforeSync,
}
