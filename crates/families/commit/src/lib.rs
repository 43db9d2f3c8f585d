//! Atomic commitment: a transaction that spans several nodes takes effect on all of them or on none. The protocols differ in
//! their cost and in the failures that block them.
//!
//! All protocols share the [`transaction`] types, the [`store`] with its locks, the correctness conditions ([`monitor`]) and most
//! of the report. Each protocol has its own folder with its actor, messages and options.
//!
//! The check `durable-promises` covers votes, precommits, state reports, acknowledgements and the responses of acceptors. In
//! two- and three-phase commit, it also covers a node's own decision and the reply to the client. `commit-when-calm` rules out a
//! protocol that always aborts.
//!
//! With `candidate-backoff`, a node that takes over a transaction doubles its timeout even beyond the limit of `retries`. With
//! `tolerate-reordering`, the leader of Paxos Commit keeps an acceptance that overtakes the start of its transaction. An
//! overdraft is never retried.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod actor;
mod client_table;
mod costs;
mod durable;
mod family;
mod initial;
mod lemmas;
pub mod monitor;
mod no_votes;
mod options;
pub mod paxos_commit;
mod promises;
mod propagation;
mod report;
mod resource;
mod state;
pub mod store;
pub mod three_phase;
mod timers;
pub mod transaction;
pub mod two_phase;
mod wait_queue;

pub use actor::CommitActor;
use actor::{resend_or_handle, summarize};
pub use client_table::ClientTable;
use costs::CostRules;
pub use family::FAMILY;
use monitor::Rule;
pub use monitor::{CommitMonitor, Fact};
use no_votes::NoVotes;
pub use options::{CommonOptions, RetryOptions};
pub use resource::ResourceManager;
pub use store::{LockOutcome, LockPolicy, Store, WaitPolicy};
use timers::Awaited;
pub use timers::{Timer, TimerId, TimerQueue};
pub use transaction::{
    AbortReason, Access, Action, Committed, Decision, ObjectType, Reads, Transaction, TxId, Value, Work, participant_of,
};

use quorate::history::{intern_key, intern_optional_value, intern_value};
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;
use quorate_check::history::{self, ReadResult};

/// The protocol-specific part of a commit protocol's declaration.
pub trait CommitProtocol: CommitActor + Actor<Options: Options> {
    /// `NAME`, `SUMMARY`, `SOURCE` (the citation) and `SCENARIOS` have the same meaning as in [`Declaration`].
    const NAME: &'static str;
    const SUMMARY: &'static str;
    const SOURCE: &'static str;
    const SCENARIOS: &'static [&'static str];
    /// See [`Declaration::MARKS`].
    const MARKS: &'static [&'static str] = &[];

    /// Returns the published cost (messages, message delays, forced writes) of a commit that writes on every participant.
    fn closed_form(options: &Self::Options) -> serde_json::Value;

    /// Declares what the guarantees need, with [`OptionRules::promise`].
    fn declare_promises(_rules: &mut OptionRules) {}

    /// See [`Declaration::fault_model`].
    fn fault_model(_options: &Self::Options) -> FaultModel {
        FaultModel::CRASH_RECOVERY
    }
}

/// What the declaration needs beyond [`CommitProtocol`].
trait BuiltIn: CommitProtocol + CostRules {
    type OnDisk: DurableState<Self>;
    type Lemmas: Invariant<Self> + Default;

    const LEFTOVERS: CountLeftovers<Self>;

    fn no_votes(options: &Self::Options) -> &NoVotes;

    /// The role and the nodes that decide transactions, if some nodes store no keys.
    fn deciders(options: &Self::Options) -> (&'static str, NodeSet) {
        let common = Self::common(options);
        ("coordinator", (common.participant_count..common.node_count).map(NodeId).collect())
    }
}

/// Implements [`Declaration`] for the three protocols.
struct CommitDeclaration<A>(A);

impl<A: BuiltIn> Declaration for CommitDeclaration<A> {
    type Actor = A;
    type Object = Transactions;

    const NAME: &'static str = A::NAME;
    const FAMILY: &'static str = "commit";
    const SUMMARY: &'static str = A::SUMMARY;
    const SOURCE: &'static str = A::SOURCE;
    const IS_QUIESCENT: bool = true;
    const UNDECIDED_METRIC: Option<&'static str> = Some("commit.undecided");
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(A::LEFTOVERS);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const MARKS: &'static [&'static str] = A::MARKS;
    const SCENARIOS: &'static [&'static str] = A::SCENARIOS;

    fn options(job: &Job<'_>) -> Result<A::Options, OptionError> {
        let options = A::Options::from_job(job)?;
        A::no_votes(&options).validate(job, A::common(&options))?;
        Ok(options)
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<A::Options>();
        quorate_harness::options::reach::declare_narrower_updates(rules, options::narrower_updates);
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.tunes("prepare-timeout", Tuning::Timeout);
        rules.tunes("lock-timeout", Tuning::Timeout);
        rules.tunes("commit-timeout", Tuning::Period);
        rules.tunes("group-commit", Tuning::GroupCommit);
        A::declare_promises(rules);
    }

    fn request(options: &A::Options, number: u64, operation: &ClientOperation) -> Result<Transaction, String> {
        A::common(options).object.request(number, operation)
    }

    fn fault_model(options: &A::Options, _nodes: u32) -> FaultModel {
        A::fault_model(options)
    }

    fn counts_values(options: &A::Options) -> bool {
        A::common(options).object != ObjectType::Bank
    }

    fn history(options: &A::Options) -> HistoryAdapter<A> {
        let adapter = HistoryAdapter::of::<Transactions>();
        match A::common(options).object {
            ObjectType::Kv => adapter,
            ObjectType::ListAppend => HistoryAdapter { model: Model::ListAppend, ..adapter },
            // No history checker models accounts, so the history is empty. `money-conserved` checks the bank.
            ObjectType::Bank => HistoryAdapter { is_in_history: |_| false, ..adapter },
        }
    }

    fn report(run: &RunView<'_, A>, report: &mut Report) {
        report::report(run, report);
    }

    fn needs_past(check: &str) -> bool {
        ![Rule::AtomicAgreement.name(), Rule::DecisionsKept.name()].contains(&check)
    }
}

/// The history model for transactions over registers. `CommitDeclaration::history` adapts it to the other workloads.
pub struct Transactions;

impl objects::Object for Transactions {
    type Request = Transaction;
    type Response = Committed;

    const MODEL: Model = Model::MultiRegister;
    /// Empty, because the applicable checks depend on the option `object`. `report::report` selects and runs them.
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(number: u64, operation: &ClientOperation) -> Result<Transaction, String> {
        ObjectType::Kv.request(number, operation)
    }

    fn to_history_call(transaction: &Transaction, names: &mut ValueTable) -> (history::Value, Call) {
        let to_history_access = |access: &Access| history::Access {
            key: intern_key(access.key, names),
            act: match access.action {
                Action::Write(value) => history::Act::Write(intern_value(value, names)),
                // Only the bank workload uses `Add`, and that workload records no history.
                Action::Read | Action::Add(_) => history::Act::Read,
            },
        };
        (history::Value::NULL, Call::Transaction(transaction.0.iter().map(to_history_access).collect()))
    }

    fn to_history_answer(response: &Committed, names: &mut ValueTable) -> Option<Answer> {
        let read_result = |value: &Value| match value {
            Value::Register(content) => ReadResult::Value(intern_optional_value(*content, names)),
            Value::List(values) => ReadResult::List(values.iter().map(|value| intern_value(*value, names)).collect()),
            Value::Balance(balance) => ReadResult::Value(names.int(*balance)),
        };
        Some(Answer::Found(response.0.iter().map(read_result).collect()))
    }
}
