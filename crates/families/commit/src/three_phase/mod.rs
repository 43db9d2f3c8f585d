//! Three-phase commit (Skeen, "Nonblocking commit protocols", SIGMOD 1981): before a transaction is committed, all participants
//! learn that everyone voted yes, so that the survivors can finish it without the coordinator. This is the centralised form.
//! Nodes never forget transactions, so participants need not acknowledge the decision.
//!
//! **Normal case.** The coordinator asks all participants to prepare. When all have voted yes, it asks them to precommit; when
//! all have precommitted, it commits. With N participants and a separate coordinator, this takes 5N messages and five message
//! delays. Nodes `0..participants` store the keys. Any further nodes act as coordinators, and a participant redirects clients to
//! a coordinator. Without such nodes, the node that the client contacted coordinates.
//!
//! **Termination.** A participant that voted yes and times out leads a *termination attempt*: it collects the states of all other
//! nodes and applies a termination rule. Each attempt has an [`message::Epoch`], and nodes follow only the highest epoch. A
//! request for its state makes a participant vote no if it has not voted yet, and makes an undecided coordinator step down. The
//! option `termination` selects the rule:
//! - `quorum` (Skeen, "A quorum-based commit protocol", 1982) commits once a commit quorum has precommitted on disk, and aborts
//!   once an abort quorum has preaborted (promised never to precommit). The two quorums intersect, and no participant switches
//!   between the two states. This rule is therefore safe under all failures, but blocks without a quorum. The coordinator, too,
//!   commits as soon as a commit quorum has precommitted.
//! - `skeen` (Skeen 1981; rules TR1 to TR4 of Bernstein, Hadzilacos and Goodman 1987, §7.5) decides by the states of all nodes
//!   that respond. This rule is safe only if nodes fail by crashing and messages are never late; under a partition the two sides
//!   may decide differently. Participants that have crashed since they voted are ignored (ibid., §7.5: recovery). If all have
//!   crashed, the decision waits until all have recovered.
//! - `none` waits for the coordinator. After a restart, the coordinator collects the states of all participants and then applies
//!   TR1 to TR4.
//!
//! Not implemented: the decentralised form, and the election of a new coordinator. Instead, any participant may lead an attempt,
//! and the participants' timeouts are staggered.
//!
//! | literature | here |
//! |---|---|
//! | q, w, p, a, c: the states of a participant (Skeen 1981, §3) | [`participant::Stage`]: waiting or preparing, ready, precommitted; and [`super::ResourceManager::outcomes`] |
//! | prepare to commit, prepare to abort (Skeen 1982, §4) | [`message::Message::Predecide`], states precommitted and preaborted |
//! | commit quorum, abort quorum (ibid., §3) | `commit-quorum`, [`options::Options::quorum_size`] |
//! | CAN-COMMIT, PRE-COMMIT, ACK, COMMIT (Bernstein et al. 1987, §7.5) | [`message::Message::Prepare`], [`message::Message::Precommit`], [`message::Message::Acknowledge`], [`message::Message::Decision`] |
//! | STATE-REQ, state report (ibid., §7.5) | [`message::Message::StateRequest`], [`message::Message::State`] |
//! | termination rules TR1 to TR4 (ibid., §7.5) | [`rules::next_step_without_quorum`] |
//! | total failure (ibid., §7.5) | [`termination`] |

mod actions;
mod coordinator;
mod costs;
mod lemmas;
pub mod message;
pub mod node;
pub mod options;
pub mod participant;
pub mod rules;
pub mod termination;

use super::{BuiltIn, CommitDeclaration, CommitProtocol, promises};
use crate::no_votes::NoVotes;
use node::Node;
use options::Options;
use quorate::prelude::*;
use serde_json::{Value, json};

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<CommitDeclaration<Node>>();

impl BuiltIn for Node {
    type OnDisk = actions::OnDisk;
    type Lemmas = quorate::invariants::PerNode<lemmas::Lemmas>;

    const LEFTOVERS: CountLeftovers<Self> = Self::leftovers;

    fn no_votes(options: &Options) -> &NoVotes {
        &options.no_votes
    }
}

impl CommitProtocol for Node {
    const NAME: &'static str = "three-phase-commit";
    const SUMMARY: &'static str =
        "a precommit phase tells all participants that everyone voted yes, so the survivors can finish without the coordinator";
    const SOURCE: &'static str = "Skeen 1981 and 1982; Bernstein, Hadzilacos and Goodman 1987";
    const SCENARIOS: &'static [&'static str] = &[
        "commit/three-phase.toml",
        "commit/three-phase-cost.toml",
        "commit/three-phase-crashes.toml",
        "commit/three-phase-split.toml",
        "commit/three-phase-swarm.toml",
        "commit/three-phase-cost-swarm.toml",
        "commit/three-phase-recovery-cost-swarm.toml",
        "museum/3pc-partition.toml",
        "commit/three-phase-stress-swarm.toml",
        "commit/three-phase-initial-swarm.toml",
        "commit/three-phase-loss-swarm.toml",
        "commit/three-phase-veto-swarm.toml",
    ];

    fn declare_promises(rules: &mut OptionRules) {
        promises::declare_three_phase(rules);
    }

    /// Each participant exchanges five messages and forces two records; the coordinator forces one. The key `asked` says which
    /// node the client must contact for the formula to hold: a coordinator that stores no keys.
    /// Skeen's rule takes a silent node for a crashed one.
    fn fault_model(options: &Self::Options) -> FaultModel {
        match options.termination {
            options::Termination::Skeen => FaultModel::CRASH_RECOVERY.without(FaultClass::Loss).without(FaultClass::Delays),
            _ => FaultModel::CRASH_RECOVERY,
        }
    }

    fn closed_form(options: &Options) -> Value {
        let n = u64::from(options.common.participant_count);
        json!({ "messages": 5 * n, "delays": 5, "forced_writes": 2 * n + 1, "asked": "a coordinator" })
    }
}
