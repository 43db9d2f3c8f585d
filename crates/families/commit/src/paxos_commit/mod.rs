//! Paxos Commit (Gray and Lamport, "Consensus on transaction commit", TODS 31(1), 2006): Paxos decides each participant's vote,
//! so the decision does not depend on one coordinator. No node blocks as long as F + 1 of the 2F + 1 acceptors are up and
//! connected. With F = 0 this is two-phase commit.
//!
//! **Roles.** Nodes `0..participants` store the keys. If at least 2F + 1 further nodes exist, they run the acceptors. Otherwise
//! the acceptors share the first nodes with the participants, and local messages cost nothing. A client may contact any
//! participant. An acceptor leads the first ballot, preferably the acceptor on the contacted node.
//!
//! **The first ballot** (ballot 0) skips phase 1: a prepared participant sends its vote, as phase 2a, to F + 1 of the acceptors.
//! The contacted node piggybacks the start of the transaction on its vote. An acceptor waits for all votes, then writes one
//! record and sends one phase 2b. A participant that votes no tells only the leader, which aborts. This is safe because no other
//! node may propose for that participant in ballot 0, so later ballots find no accepted vote and abort too.
//!
//! **Later ballots** start when the leader times out waiting for votes, or a participant times out waiting for the decision. The
//! new leader queries all acceptors. For each participant, it proposes the accepted vote, or an abort if there is none. Read
//! results are not logged: if all acceptors have lost them, the transaction commits but the client gets no response.
//!
//! | literature | here |
//! |---|---|
//! | resource manager (Gray and Lamport 2006, §2) | participant |
//! | BeginCommit, Prepare, Prepared as phase 2a, phase 2b, Commit (ibid., §4.2) | [`message::Message::Begin`], [`message::Message::Prepare`], [`message::Message::Vote`], [`message::Message::Accepted`], [`message::Message::Decision`] |
//! | phases 1a to 2b of ballots above 0 (ibid., §4.1) | [`message::Message::Phase1a`] to [`message::Message::Phase2b`] |
//! | Faster Paxos Commit (ibid., §4.3) | `faster` |
//! | co-located acceptors (ibid., §5) | the first nodes are the acceptors |

mod acceptor;
mod actions;
mod costs;
mod leader;
mod lemmas;
pub mod message;
pub mod node;
pub mod options;
mod participant;

use super::{BuiltIn, CommitDeclaration, CommitProtocol, promises};
use crate::no_votes::NoVotes;
use node::Node;
use options::Options;
use quorate::prelude::*;
use quorate::retransmission::reordering::TOLERATE_REORDERING;
use serde_json::{Value, json};

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<CommitDeclaration<Node>>();

impl BuiltIn for Node {
    type OnDisk = actions::OnDisk;
    type Lemmas = quorate::invariants::PerNode<lemmas::Lemmas>;

    const LEFTOVERS: CountLeftovers<Self> = Self::leftovers;

    fn no_votes(options: &Options) -> &NoVotes {
        &options.no_votes
    }

    fn deciders(options: &Options) -> (&'static str, NodeSet) {
        ("acceptor", options.acceptors().collect())
    }
}

impl CommitProtocol for Node {
    const NAME: &'static str = "paxos-commit";
    const SUMMARY: &'static str = "acceptors replicate every participant's vote, so no single node's failure blocks the decision";
    const SOURCE: &'static str = "Gray and Lamport 2006";
    const SCENARIOS: &'static [&'static str] = &[
        "commit/paxos-commit.toml",
        "commit/paxos-commit-cost.toml",
        "commit/paxos-commit-swarm.toml",
        "commit/paxos-commit-cost-swarm.toml",
        "commit/paxos-commit-recovery-cost-swarm.toml",
        "course/committee.toml",
        "commit/paxos-commit-stress-swarm.toml",
        "commit/paxos-commit-initial-swarm.toml",
        "commit/paxos-commit-loss-swarm.toml",
        "commit/paxos-veto-swarm.toml",
    ];

    fn declare_promises(rules: &mut OptionRules) {
        rules.tunes(TOLERATE_REORDERING.name, Tuning::Patience);
        promises::declare_recovery(rules);
    }

    /// The paper's formulas (§5, table II) for N participants and F tolerated acceptor failures. Where they do not apply, the key
    /// `why_none` gives the reason. The active acceptors are the F + 1 that receive the votes of ballot 0.
    fn closed_form(options: &Options) -> Value {
        let (n, f) = (u64::from(options.common.participant_count), u64::from(options.max_failures));
        let has_separate_acceptors = options.first_acceptor > 0;
        if !has_separate_acceptors && n <= f {
            return json!({ "why_none": "there are fewer participants than active acceptors, so some acceptors are not co-located with a participant" });
        }
        let messages = match (options.faster, has_separate_acceptors) {
            (false, true) => (n + 1) * (f + 3) - 4,
            (false, false) => n * (f + 3) - 3,
            (true, true) => n * (2 * f + 3) - 1,
            (true, false) => (n - 1) * (2 * f + 3),
        };
        let delays = if options.faster { 4 } else { 5 };
        json!({ "messages": messages, "delays": if has_separate_acceptors { json!(delays) } else { Value::Null }, "forced_writes": n + f + 1 })
    }
}
