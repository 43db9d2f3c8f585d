//! The options and planted mistakes of `speculation`.

use super::report::SERIAL_COMMITS;
use quorate::liveness::LONGEST_GAP;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

#[derive(Clone, Debug, Options)]
pub(crate) struct Settings {
    /// How a worker predicts whether a transaction will conflict.
    #[option(default = Prediction::History)]
    pub predictor: Prediction,
    /// For the predictor "classifier": the keys below this number are hot.
    #[option(default = 1, range = 0..=1_000_000_000, when = is("predictor", "classifier"))]
    pub hot_keys: u32,
    /// For the predictor "classifier": the assumed probability that it tells correctly whether a key is hot.
    #[option(default = 0.9, range = 0.0..=1.0, when = is("predictor", "classifier"))]
    pub accuracy: f64,
    /// The time that a transaction takes to compute its result.
    #[option(default = "10ms")]
    pub work: RandomDuration,
    /// The time that it takes to undo that work.
    #[option(default = "5ms", range = "0s"..="1h", tunes = NoTimer)]
    pub rollback: Nanos,
    /// The time after which the store passes a lock on, if its holder has not committed.
    #[option(default = "500ms", tunes = Timeout)]
    pub lock_timeout: Nanos,
    /// How long a worker waits for the store before it asks again.
    #[option(default = "400ms", tunes = ResendInterval)]
    pub resend: Nanos,
    /// How often that wait doubles while a message stays unanswered.
    #[option(default = 3, range = 0..=20)]
    pub resend_doublings: u32,
    #[option(field = ADAPTIVE_RESEND)]
    pub adaptive_resend: bool,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Prediction {
    /// Learns from the worker's own transactions, with a saturating counter of two bits for each key.
    History,
    /// Expects conflicts on hot keys, which it recognises with the given accuracy.
    Classifier,
    /// Never expects a conflict, so every transaction runs ahead.
    Optimistic,
    /// Always expects a conflict, so every transaction locks first.
    Pessimistic,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// The store does not validate the version of a transaction that ran ahead.
    #[variant(caught_by = SERIAL_COMMITS.name)]
    #[exempt(search = "the check needs a complete run")]
    TrustsPrediction,
    /// The store does not validate the version of a transaction that got a lock, although the lock may have expired.
    #[variant(caught_by = SERIAL_COMMITS.name)]
    #[exempt(search = "the check needs a complete run")]
    TrustsLock,
    /// A rollback takes the new version number, but keeps the value of the failed attempt.
    #[variant(caught_by = SERIAL_COMMITS.name)]
    #[exempt(search = "the check needs a complete run")]
    PartialRollback,
    /// A worker answers its client before the store has validated the transaction.
    #[variant(caught_by = "linearizable")]
    #[exempt(search = "needs reads")]
    AnswersSpeculatively,
    /// The store confirms a commit that is not on its disk yet.
    #[variant(caught_by = "durable-promises")]
    ConfirmsBeforeSync,
    /// A restarted worker keeps the locks of the transactions that it has lost, so each of them blocks its key for lock-timeout.
    #[variant(caught_by = LONGEST_GAP)]
    KeepsLostLocks,
}
