//! Five coordination patterns for one task: a client sends an update to one node, all nodes must receive it, and the contacted
//! node must learn that they have. Nodes acknowledge only durable updates. An acknowledgement lists the nodes that hold the
//! update, so duplicate acknowledgements are harmless.
//!
//! | pattern | value of the option `pattern` |
//! |---|---|
//! | no coordination | `none` |
//! | master and slaves | `master`: node 0 is the master; a tree of depth 1 |
//! | peer-to-peer mesh | `mesh`: every node sends to every other |
//! | hierarchy | `tree`: [`tree::Tree`]; a node acknowledges when its whole subtree has the update |
//! | epidemic | `gossip`: messages carry the set of nodes that have the update, so the contacted node learns when that set is complete |
//!
//! In a tree, the contacted node acts as the root, and the update is forwarded outwards. Updates are not routed around a
//! failed node; the metrics `pattern.reached` and `pattern.unacknowledged` measure the consequences.
//!
//! Updates add to counters, so their order does not matter. For agreement on an order see `raft` and `two-phase-commit`.

pub mod message;
pub mod monitor;
pub mod node;
pub mod node_bit_set;
pub mod options;
mod report;
pub mod tree;
mod update_state;

use super::sums::Sums;
use monitor::NO_FALSE_ACKNOWLEDGEMENT;
use node::Node;
use options::Options;
use quorate::options::OptionRules;
use quorate::options::conditions::{is, is_any, is_on};
use quorate::prelude::*;

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<CoordinationPattern>();

struct CoordinationPattern;

impl Declaration for CoordinationPattern {
    type Actor = Node;
    /// The response to an update is the number of nodes known to have it, including the contacted node.
    type Object = Sums<u32>;

    const NAME: &'static str = "coordination-pattern";
    const FAMILY: &'static str = "patterns";
    const SUMMARY: &'static str =
        "spreads an update to all nodes and confirms it, using a master, a mesh, a tree, gossip, or no coordination";
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] =
        &[CheckInfo::new(NO_FALSE_ACKNOWLEDGEMENT, "every node that is reported to have an update has that update on disk")];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["has", "knows-all", "answered"]), &["no-false-acknowledgement"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "patterns/coordination.toml",
        "patterns/coordination-crash.toml",
        "patterns/coordination-swarm.toml",
        "patterns/lossy.toml",
        "course/dinner.toml",
    ];

    fn converges(options: &Options) -> bool {
        options.non_convergence_reason().is_none()
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        let resends = is_any("pattern", &["master", "mesh", "tree"]).and(is_on("again"));
        rules.promise(&["converges"], is("pattern", "gossip").or(resends));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}
