//! Rumor mongering (Demers et al., "Epidemic algorithms for replicated database maintenance", PODC 1987, and Xerox PARC report
//! CSL-89-1, §1.4): a node that hears a rumor spreads it, and stops when enough of the nodes that it contacts know the rumor
//! already. Rumor mongering costs far less than anti-entropy and ends by itself, but some nodes may never hear a rumor.
//!
//! **Cycles.** In each cycle a node contacts one random peer. With `start = "together"` and latencies far below the cycle length,
//! cycles are synchronous, as in the paper. A client's write starts a new rumor at the contacted node. A node syncs a rumor to
//! disk before it accepts and spreads the rumor. Only the newest rumor of each key is spread.
//!
//! **Termination.** In push mode, a node goes quiet when it has nothing to spread, so the run ends by itself. With pull, nodes
//! keep polling until the end of the run. Pull requests are small and do not count as traffic in the paper's sense.
//!
//! **Ambiguities.** A node counts its *unnecessary* contacts, whose recipient already knew the rumor. The paper leaves two
//! choices open: when to test whether the recipient knew the rumor (option `judged`), and whether a necessary contact resets the
//! count (option `reset`). The defaults reproduce the paper's tables.
//!
//! | literature | here |
//! |---|---|
//! | susceptible, infective, removed (§1.4) | a [`node::Node`] that lacks the rumor, spreads it, or has stopped spreading it |
//! | blind or feedback, counter or coin, push or pull, k (§1.4) | [`options::Options`] |
//! | minimization: only the smaller of two counters grows (§1.4) | [`options::Mode::PushPull`] |
//! | several requests in one cycle (§1.4, the note of table 3) | `evaluate_contacts` of [`node::Node`] |
//! | residue s, traffic m, delay t_ave and t_last (§1.4) | `rumor.residue`, `rumor.traffic`, `rumor.t_ave`, `rumor.t_last` |
//!
//! Not implemented: connection limit and hunting (§1.4), backup by anti-entropy (§1.5), death certificates (§2), spatial
//! distributions (§3).

mod actions;
mod costs;
pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;

use super::newest::{NEWEST_WINS, NO_FORGETTING};
use node::Node;
use quorate::fingerprint::run_with_fingerprints;
use quorate::group_commit::declare_group_commit;
use quorate::objects::register::Register;
use quorate::prelude::*;
use quorate::run::DIGESTS_MATCH_STATES;

pub const PROTOCOL: Protocol = Protocol { run: &|job| run_with_fingerprints(job, WITH_DIGESTS.run), ..WITH_DIGESTS };

const WITH_DIGESTS: Protocol = Protocol::fast::<RumorMongering>();

const NO_FABRICATION: &str = "no-invention";

struct RumorMongering;

impl Declaration for RumorMongering {
    type Actor = Node;
    type Object = Register;

    const NAME: &'static str = "rumor-mongering";
    const FAMILY: &'static str = "epidemic";
    const SUMMARY: &'static str =
        "a node spreads a new rumor until enough of its contacts already know it; cheap, but some nodes may never hear it";
    const SOURCE: &'static str = "Demers et al. 1987, §1.4";
    // Some nodes may never hear a write, so none of the standard consistency checks for registers applies.
    const GUARANTEES: &'static [&'static str] = &[];
    const CHECKS: &'static [CheckInfo] = &[
        DIGESTS_MATCH_STATES,
        CheckInfo::new(NEWEST_WINS, "a rumor is never replaced by an older rumor for the same key"),
        CheckInfo::new(NO_FORGETTING, "a node keeps each rumor until a newer one replaces it, even across restarts"),
        CheckInfo::new(NO_FABRICATION, "every rumor that a node holds was written by a client under that key"),
    ];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["heard"]), &["newest-wins", "no-forgetting", "no-invention"])];
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "gossip/rumor.toml",
        "gossip/rumor-table.toml",
        "gossip/rumor-swarm.toml",
        "gossip/rumor-cost-swarm.toml",
        "gossip/rumor-stress-swarm.toml",
        "gossip/rumor-initial-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Options>();
        declare_group_commit(rules);
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &options::Options) -> bool {
        true
    }
}
