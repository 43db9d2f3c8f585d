//! The options and planted mistakes of `adaptive-store`.

use crate::conditions::{has_operation, several_nodes};
use crate::resending::Resending;
use quorate::machine::Request;
use quorate::options::OptionValue;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use quorate_consensus::raft::host_options::LogOptions;
use quorate_consensus::raft::{self};

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub(crate) struct Settings {
    /// The keys below this number are linearizable: Raft also orders their deposits and reads.
    #[option(default = 0, range = 0..=1_000_000_000)]
    pub(super) strong_keys: u32,
    /// How often a node sends its version vector to all others, which also shows them that it is reachable.
    #[option(default = "500ms", range = "1ms"..="3600s")]
    pub(super) interval: Nanos,
    /// A peer counts as unreachable after a silence of this length, rounded up to whole intervals.
    #[option(default = "1500ms", range = "1ms"..="86400s", when = several_nodes())]
    pub(super) unreachable_after: Nanos,
    #[option(group, when = above("strong-keys", 0).or(has_withdrawals()))]
    pub(super) resending: Resending,
    #[option(group)]
    pub(super) raft: RaftOptions,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

fn has_withdrawals() -> Condition {
    use ClientOperation::{Remove, Update};
    custom("withdrawals (removes) in the workload", |scope| {
        has_operation(scope, |operation| matches!(operation, Remove { .. } | Update { amount: ..0, .. }), |mix| mix.removes)
    })
}

fn validate(settings: &mut Settings, _: &Job<'_>) -> Result<(), OptionError> {
    if settings.unreachable_after < settings.interval {
        let message = format!("healthy peers are silent for a whole interval; write at least \"{}\"", Time(settings.interval));
        return Err(OptionError { field: "unreachable-after", message });
    }
    Ok(())
}

impl Settings {
    pub(super) fn is_coordinated(&self, request: &Request) -> bool {
        let (key, amount) = key_and_amount(request);
        key < self.strong_keys || amount < 0
    }
}

/// A read has the amount 0, and a withdrawal a negative one.
pub(super) fn key_and_amount(request: &Request) -> (u32, i64) {
    match *request {
        Request::Read(key) => (key, 0),
        Request::Add(key, amount) => (key, amount),
        _ => unreachable!("the declaration admits no {request:?}"),
    }
}

#[derive(Clone, Debug)]
pub(super) struct RaftOptions(pub(super) raft::options::Options);

impl Options for RaftOptions {
    const FIELDS: &'static [Field] = LogOptions::ALL.fields;

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        LogOptions::ALL.read(job, &[("object", OptionValue::Choice("list-append"))]).map(RaftOptions)
    }

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        LogOptions::ALL.declare_rules(rules);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A node that catches up merges its state and also replays its buffered deposits as new ones, so they count twice.
    #[variant(caught_by = "counted-once")]
    #[exempt(search = "only the final states show it")]
    MergeAndReplay,
    /// A degraded node keeps its buffered deposits only in memory.
    #[variant(caught_by = "durable-promises")]
    #[exempt(search = "needs many intervals of silence")]
    BufferInMemory,
    /// A degraded node grants a withdrawal from its own balance, so both sides of a partition spend the same money.
    #[variant(caught_by = "never-overdrawn")]
    #[exempt(search = "needs withdrawals", worlds = "needs withdrawals")]
    WithdrawWhenDegraded,
    /// A degraded node answers reads of strong keys from its own state.
    #[variant(caught_by = "strong-keys-linearizable")]
    #[exempt(search = "only the history shows it")]
    StrongReadWhenDegraded,
}
