//! Three-phase commit (Skeen, "Nonblocking commit protocols", SIGMOD 1981): before a transaction is committed, all participants
//! learn that everyone voted yes, so that the survivors can finish it without the coordinator. This is the central form. Nodes
//! never forget transactions, so commits are not acknowledged.
//!
//! **Normal case.** The coordinator asks all participants to prepare. When all have voted yes, it asks them to precommit; when
//! all have precommitted, it commits. With N participants and a separate coordinator, this takes 5N messages and five message
//! delays. Nodes `0..participants` store the keys. Any further nodes act as coordinators, and participants redirect clients to
//! them. Without such nodes, the contacted node coordinates.
//!
//! **Termination.** A participant that voted yes and times out starts an *attempt*: it collects the states of all others and
//! decides by the rule that the option `termination` selects. Attempts are numbered, and nodes follow only the newest
//! ([`message::Epoch`]). A node that is asked before it has voted votes no. A coordinator that is asked before it has decided
//! steps down.
//! - `quorum` (Skeen, "A quorum-based commit protocol", 1982) commits once a commit quorum has precommitted on disk, and aborts
//!   once an abort quorum has preaborted on disk. Any commit quorum intersects any abort quorum, and no participant switches
//!   between the two states. So this is correct under all failures, and blocks without a quorum. The coordinator needs only a
//!   commit quorum too.
//! - `skeen` (Skeen 1981; rules TR1 to TR4 of Bernstein, Hadzilacos and Goodman 1987, §7.5) decides by the states of all nodes
//!   that answer. This is correct if nodes crash and messages are never late; under a partition the two sides may decide
//!   differently. A participant that has crashed since its vote does not count (the same, §7.5: recovery), unless all have
//!   crashed: then all must be back.
//! - `none` waits for the coordinator. After a restart, the coordinator asks all participants and applies the same rules once all
//!   have answered.
//!
//! Not implemented: the decentralised form, and an election of the new coordinator. Any participant may lead an attempt, and
//! waiting participants start one after the other.
//!
//! | literature | here |
//! |---|---|
//! | q, w, p, a, c: the states of a participant (Skeen 1981, §3) | [`participant::Stage`]: waiting or preparing, ready, precommitted; and [`super::ResourceManager::outcomes`] |
//! | prepare to commit, prepare to abort (Skeen 1982, §4) | [`message::Message::Move`], states precommitted and preaborted |
//! | commit quorum, abort quorum (the same, §3) | `commit-quorum`, [`options::Options::quorum`] |
//! | CAN-COMMIT, PRE-COMMIT, ACK, COMMIT (Bernstein et al. 1987, §7.5) | [`message::Message::Prepare`], [`message::Message::Precommit`], [`message::Message::Acknowledge`], [`message::Message::Decision`] |
//! | STATE-REQ, state report (the same, §7.5) | [`message::Message::Ask`], [`message::Message::State`] |
//! | termination rules TR1 to TR4 (the same, §7.5) | [`rules::next_step_by_states`] |
//! | total failure (the same, §7.5) | [`termination`] |

mod coordinator;
pub mod message;
pub mod node;
pub mod options;
pub mod participant;
pub mod rules;
pub mod termination;

use super::{CommitDeclaration, CommitProtocol};
use node::Node;
use options::Options;
use quorate::prelude::*;
use serde_json::{Value, json};

pub const PROTOCOL: Protocol = Protocol::erased::<CommitDeclaration<Node>>();

impl CommitProtocol for Node {
    const NAME: &'static str = "three-phase-commit";
    const SUMMARY: &'static str =
        "a precommit phase tells all participants that everyone voted yes, so that the survivors can finish a transaction";
    const SOURCE: &'static str = "Skeen 1981 and 1982; Bernstein, Hadzilacos and Goodman 1987";
    const SCENARIOS: &'static [&'static str] = &[
        "commit/three-phase.toml",
        "commit/three-phase-cost.toml",
        "commit/three-phase-crashes.toml",
        "commit/three-phase-split.toml",
        "commit/three-phase-swarm.toml",
        "museum/3pc-partition.toml",
    ];

    /// Assumes a separate coordinator. Each participant exchanges five messages and forces two records; the coordinator forces
    /// one.
    fn closed_form(options: &Options) -> Value {
        let n = u64::from(options.common.participant_count);
        json!({ "messages": 5 * n, "delays": 5, "forced_writes": 2 * n + 1, "asked": "a coordinator" })
    }
}
