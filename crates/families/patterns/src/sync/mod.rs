//! Two anti-patterns for keeping n replicas of a set of registers in sync, and their remedies. The option `on-update` selects
//! what nodes send after an update. The option `versions` selects to whom they periodically announce their *version*: a digest
//! (hash) of all registers.
//!
//! | pattern | `on-update` | `versions` |
//! |---|---|---|
//! | paranoid sync: every node announces its version to all other nodes, every 100 ms | `nothing` | `all`, `interval = "100ms"` |
//! | remedy: send changes, and announce versions rarely | `delta` | `one`, `interval = "10s"` |
//! | remedy: announce to one node at a time | `nothing` | `one`, `interval = "100ms"` |
//! | accidental n²: on any update, every node sends its full state to every other | `full-state` | any |
//! | remedy: the contacted node sends only the change | `delta` | any |
//! | remedy: forward the change along a tree, so that no node sends to all | `tree` | any |
//!
//! A node that receives a version different from its own starts anti-entropy (Demers et al. 1987, §1.3): the two nodes compare
//! registers one by one and exchange the newer values. The higher Lamport time wins, and the write's id breaks ties.
//!
//! See also `rumor-mongering`, which stops by itself, and `coordination-pattern`, which confirms that all nodes have an update.

pub mod message;
pub mod monitor;
pub mod node;
pub mod options;
mod report;

use node::Node;
use options::{AnnounceTo, Options};
use quorate::group_commit::declare_group_commit;
use quorate::objects::register::Register;
use quorate::options::OptionRules;
use quorate::options::conditions::is_not;
use quorate::prelude::*;
use quorate_epidemic::newest::{NEWEST_WINS, NO_FORGETTING};

pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<StateSync>();

struct StateSync;

impl Declaration for StateSync {
    type Actor = Node;
    type Object = Register;

    const NAME: &'static str = "state-sync";
    const FAMILY: &'static str = "patterns";
    const SUMMARY: &'static str =
        "replicated registers, kept in sync by pushing full states or deltas on each update and by periodic anti-entropy";
    // Replicas are only eventually consistent, so none of the standard consistency checks for registers applies.
    const GUARANTEES: &'static [&'static str] = &[];
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = &[
        CheckInfo::new(NEWEST_WINS, "a node never replaces a value with an older one"),
        CheckInfo::new(NO_FORGETTING, "a restarted node still has its earlier value, or a newer one"),
    ];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["has"]), &["newest-wins", "no-forgetting"])];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] =
        &["patterns/paranoid-sync.toml", "patterns/accidental-n2.toml", "patterns/sync-swarm.toml"];

    /// Without version announcements there is no anti-entropy, so a lost message is never repaired.
    fn converges(options: &Options) -> bool {
        options.announce_to != AnnounceTo::Nobody
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        declare_group_commit(rules);
        rules.promise(&["converges"], is_not("versions", "nothing"));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }

    fn counts_values(_: &Options) -> bool {
        true
    }
}
