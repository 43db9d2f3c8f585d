//! Options: the number of items per job, and how they are sent.

use super::monitor::{FINISHED_IS_PROCESSED, PROCESSED_ONCE};
use quorate_derive::{Choice, Options, Variant};
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// How items are sent to the worker.
    #[option(default = Mode::Batch)]
    pub mode: Mode,
    /// Items per job.
    #[option(name = "items", default = 4, range = 1..=100_000)]
    pub items_per_job: u32,
    /// For `pipelined`: number of items of a job that are processed concurrently.
    #[option(name = "window", default = 100, range = 1..=100_000)]
    pub pipeline_depth: u32,
    /// Time between retries of unanswered messages. One timer serves all messages, so the first retry comes after one to two
    /// intervals.
    #[option(name = "resend", default = "200ms")]
    pub resend_interval: Nanos,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Mode {
    /// Eight messages per item; items are processed one after the other.
    Chatty,
    /// The same eight messages, for `window` items of a job at a time.
    Pipelined,
    /// All items in one message, one answer.
    Batch,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The worker ignores ids and processes an item again when a message is repeated.
    #[variant("process-again", caught_by = PROCESSED_ONCE)]
    ProcessesAgain,
    /// The coordinator counts items as processed if the worker does not answer in time.
    #[variant("lost-is-done", caught_by = FINISHED_IS_PROCESSED)]
    TreatsTimeoutAsDone,
    /// The worker reports an item as processed before the result is on disk.
    #[variant("answer-before-force", caught_by = FINISHED_IS_PROCESSED)]
    AnswersBeforeSync,
}
