//! Two-phase commit (Gray, "Notes on data base operating systems", 1978, §5.8.3.3): all participants vote and a coordinator
//! decides. A participant that voted yes is blocked until it learns the decision.
//!
//! **Roles.** Nodes `0..participants` store the keys, and any further nodes act as coordinators. A client may contact a
//! coordinator or a participant. A contacted participant prepares first and then hands the transaction to a coordinator. Without
//! separate coordinators, the contacted node coordinates, and needs no messages for its own keys.
//!
//! **Locks.** By default, one message asks a participant both to execute its reads and writes and to vote. The participant takes
//! all its locks at once and holds them until the decision. This rules out deadlocks within a node; the option `concurrency`
//! selects how deadlocks across nodes are handled.
//!
//! **Recovery** relies on forced writes (`fsync`): a participant forces its yes vote before sending it, and the coordinator
//! forces a commit before announcing it. The option `presumption` sets the outcome of transactions without a log record.
//! Transaction ids are unique: they consist of the operation, the starting node, that node's restart count, and a counter.
//!
//! | literature | here |
//! |---|---|
//! | transaction manager, resource manager (Gray and Lamport, "Consensus on transaction commit", TODS 31(1), 2006, §2) | coordinator, participant |
//! | BeginCommit, Prepare, Prepared, Commit (ibid., §3) | [`message::Message::Begin`], [`message::Message::Prepare`], [`message::Message::Vote`], [`message::Message::Decision`] |
//! | presumed nothing, abort, commit; collecting, prepared, commit, abort and end records (Mohan, Lindsay and Obermarck, "Transaction management in the R* distributed database management system", TODS 11(4), 1986, §2 and §3) | [`options::Presumption`], [`message::Record`] |
//! | read-only optimisation (ibid., §3.1) | `read-only` |
//! | heuristic decision (ibid., §2.3) | `heuristic`; the metric `commit.damaged` counts the wrong decisions |
//! | cooperative termination protocol (Bernstein, Hadzilacos and Goodman 1987, §7.4) | `cooperative`, [`message::Message::Inquire`] |
//! | linear, decentralised two-phase commit (ibid., §7.4) | `form` |

mod actions;
mod coordinator;
mod costs;
mod finished;
mod forms;
mod in_doubt;
mod lemmas;
mod marks;
pub mod message;
pub mod node;
pub mod options;
mod participant;

use super::{BuiltIn, CommitDeclaration, CommitProtocol, promises};
use crate::no_votes::NoVotes;
use node::Node;
use options::{Options, Presumption, Topology};
use quorate::prelude::*;
use serde_json::{Value, json};

pub const PROTOCOL: Protocol = Protocol::fast::<CommitDeclaration<Node>>();

impl BuiltIn for Node {
    type OnDisk = actions::OnDisk;
    type Lemmas = quorate::invariants::PerNode<lemmas::Lemmas>;

    const LEFTOVERS: CountLeftovers<Self> = Self::leftovers;

    fn no_votes(options: &Options) -> &NoVotes {
        &options.no_votes
    }
}

impl CommitProtocol for Node {
    const NAME: &'static str = "two-phase-commit";
    const SUMMARY: &'static str =
        "all participants vote and a coordinator decides; a participant that voted yes must wait for the decision";
    const SOURCE: &'static str = "Gray 1978; Mohan, Lindsay and Obermarck 1986; Gray and Lamport 2006";
    const MARKS: &'static [&'static str] = marks::ALL;
    const SCENARIOS: &'static [&'static str] = &[
        "commit/bench.toml",
        "commit/conflict.toml",
        "commit/contended-swarm.toml",
        "commit/coordinator-crash.toml",
        "commit/coordinator-steps.toml",
        "commit/cost-swarm.toml",
        "commit/cost.toml",
        "commit/distant.toml",
        "commit/forms-cost-swarm.toml",
        "commit/forms-recovery-cost-swarm.toml",
        "commit/forms-swarm.toml",
        "commit/healthy-swarm.toml",
        "commit/heuristic-swarm.toml",
        "commit/heuristic.toml",
        "commit/late-begin.toml",
        "commit/late-swarm.toml",
        "commit/links-swarm.toml",
        "commit/lost-decision.toml",
        "commit/optimistic-swarm.toml",
        "commit/participant-crash.toml",
        "commit/partition.toml",
        "commit/recovery-cost-swarm.toml",
        "commit/restart-swarm.toml",
        "commit/right-guess-swarm.toml",
        "commit/side-by-side.toml",
        "commit/slow-participant.toml",
        "commit/swarm.toml",
        "commit/tcp-swarm.toml",
        "commit/two-phase.toml",
        "commit/wound-first.toml",
        "museum/2pc-coord-forgets.toml",
        "museum/2pc-prepared-amnesia.toml",
        "museum/2pc-unilateral-abort.toml",
        "course/bill.toml",
        "course/transfer.toml",
        "course/one-transfer.toml",
        "commit/stress-swarm.toml",
        "commit/initial-swarm.toml",
        "commit/loss-swarm.toml",
        "commit/by-hand.toml",
        "commit/two-phase-veto-swarm.toml",
    ];

    fn declare_promises(rules: &mut OptionRules) {
        promises::declare_two_phase(rules);
    }

    /// The formulas for `n` participants. The key `asked` says which kind of node the client must contact for them to hold.
    fn closed_form(options: &Options) -> Value {
        let n = u64::from(options.common.participant_count);
        let has_separate_coordinators = options.common.node_count > options.common.participant_count;
        match (options.topology, options.presumption) {
            (Topology::Linear, _) => json!({ "messages": 2 * n, "delays": 2 * n }),
            (Topology::Decentralised, _) => json!({ "messages": n * n + n, "delays": 2 }),
            (Topology::Centralised, Presumption::Remember) if has_separate_coordinators => {
                json!({ "messages": (3 * n).saturating_sub(1), "delays": 4, "forced_writes": n + 1, "asked": "a participant" })
            }
            (Topology::Centralised, Presumption::Remember) => {
                json!({ "messages": (3 * n).saturating_sub(3), "delays": 3, "forced_writes": n + 1 })
            }
            (Topology::Centralised, Presumption::Commit) => {
                json!({ "messages": 3 * n, "forced_writes": n + 2, "asked": "a coordinator" })
            }
            (Topology::Centralised, _) => json!({ "messages": 4 * n, "forced_writes": 2 * n + 1, "asked": "a coordinator" }),
        }
    }
}
