//! Sites that edit the same documents, and strategies for their conflicts.
//!
//! A *document* is a list of items under a key. A client's node, its *gateway*, stamps an edit with its hybrid clock, and routes
//! it to the key's *owner* in the same site. The owner reads the document and works. It then checks for conflicts and writes a new
//! version in one step, and sends the version to the other sites afterwards.
//!
//! | conflict | detection | resolution |
//! |---|---|---|
//! | write-write | version vectors are concurrent | the strategy |
//! | read-write | the document changed during the work | retry with a fresh read |
//! | schema | the edit's schema is older than the document's | migrate or reject |
//! | policy | the key is protected | escalate to the operator on node 0 |
//! | temporal | the edit's timestamp is not above the document's | stamp it again |
//!
//! An owner keeps concurrent versions as *siblings* until a write replaces them. A strategy is a function of the siblings, so sites
//! agree in the end, whatever the order of arrival.

mod answers;
mod checks;
mod clock;
mod document;
mod invariants;
mod losses;
mod message;
mod node;
mod object;
mod options;
mod owner;
mod promises;
mod report;
mod specification;
mod transport;

use crate::assumptions::intact_disks;
use node::Node;
pub(crate) use options::Mistake;
use quorate::assumptions::long_messages;
use quorate::options::OptionRules;
use quorate::options::conditions::is_any;
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

pub(crate) const PROTOCOL: Protocol = Protocol::on_shared_engine::<Node>();

const OPERATOR: NodeId = NodeId(0);

type Ctx<'a> = Context<'a, Node>;

impl Declaration for Node {
    type Actor = Node;
    type Object = object::Documents;

    const NAME: &'static str = "conflict-resolution";
    const FAMILY: &'static str = "workflows";
    const SUMMARY: &'static str = "sites edit the same documents; a conflict is won, merged, rejected or escalated";
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("each key has a fixed owner in each site");
    const CHECKS: &'static [CheckInfo] = checks::CHECKS;
    const CASES: &'static [CasesOfChecks] = &[
        (
            Cases::Facts(&["wrote"]),
            &["strategy-followed", "edits-kept", "sites-agree", "causal-timestamps", "schema-kept", "policy-obeyed"],
        ),
        (Cases::Answers, &["answers-true"]),
        (Cases::Messages(&["route"]), &["clocks-learn", "decisions-caused"]),
    ];
    const METRICS: &'static [MetricInfo] = report::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "workflows/conflict-resolution-cart.toml",
        "workflows/conflict-resolution-kinds.toml",
        "workflows/conflict-resolution-race.toml",
        "workflows/conflict-resolution-sites.toml",
        "workflows/conflict-resolution-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        rules.assume(intact_disks());
        // A document travels as one message.
        rules.promise(&["sites-agree"], long_messages());
        rules.promise(&["edits-kept"], is_any("strategy", &["crdt", "reject", "escalate"]));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        report::report(run, report);
    }
}
