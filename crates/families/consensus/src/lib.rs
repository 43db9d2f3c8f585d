//! Majority-based consensus protocols. A decision is never undone, even if nodes crash or the network partitions.
//!
//! The check `durable-promises` covers votes and requests for votes, acknowledgements of entries and of whole snapshots,
//! ballots, promises, acceptances, and the lease that a Multi-Paxos follower grants. Raft's `state-machine-safety` reads each
//! snapshot that reaches a disk: its last index and term, its members, its state, and the responses that keep a retried command
//! from being applied twice.
//!
//! `leader-actions` fails if a leader answers a read that began after its successor was elected, even if the value was still
//! current. Reads that go through the log are exempt. With `reads = "read-index"`, enough servers must also have sent the leader
//! a message since the read began. In Multi-Paxos, they and the leader must form a quorum of phase 2. In Raft, they must be a
//! majority of `voters-min`. With single-server changes, the check uses half of `voters-min`, because Raft removes servers with
//! lost disks before it adds their replacements.
//!
//! A leader repeats entries after one or two heartbeats. With `adaptive-resend`, it also waits until the answer is overdue, as
//! does a Paxos acceptor before it asks for a decision with a ballot of its own. With `tolerate-reordering`, a Multi-Paxos
//! follower waits before it asks for chosen values.
//!
//! With `candidate-backoff`, a Paxos node without a client leaves a key to an active proposer.
//!
//! A Multi-Paxos candidate never gives up for a lower ballot. It restarts an acceptor's election timer only once; with
//! `candidate-backoff`, once more after each failed campaign of that acceptor.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

pub mod assumptions;
mod ballot;
pub mod ballot_lemmas;
mod costs;
mod election_timer;
#[cfg_attr(test, allow(dead_code, reason = "the unit tests list no protocols"))]
mod epaxos;
mod family;
mod first_election;
mod lease_lemmas;
mod log_tail;
pub mod paxos;
pub mod raft;
mod read_rounds;
mod reads;
mod round_trips;
mod tuning;

pub use family::FAMILY;
use quorate::judge::{CheckName, require};
use quorate_engine::PropertyViolation;

/// The check and the metric that fail if a protocol makes no progress.
const PROGRESS: &[&str] = &[quorate::run::CONVERGES.name, quorate::liveness::UNANSWERED_OPERATIONS.name];

type CheckResult = Result<(), PropertyViolation>;

/// Returns a violation of `check` if `holds` is false. `evidence` builds the violation's message.
fn ensure(check: impl CheckName, holds: bool, evidence: impl FnOnce() -> String) -> CheckResult {
    require(holds, check, evidence)
}
