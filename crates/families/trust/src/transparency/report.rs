//! The declaration of `transparency-log`, and the checks and metrics of a finished run.

use super::auditor::Auditor;
use super::monitor::{ACCUSATIONS_TRUE, APPEND_ONLY, ENTRIES_INCLUDED, SPOT_CHECKS_ANSWERED, describe};
use super::options::Settings;
use super::{Fact, LOG, Node};
use crate::judging::{NO_LEADER, dishonesty};
use crate::requests::Requests;
use quorate::measurements::mean_of;
use quorate::options::OptionRules;
use quorate::options::conditions::is_on;
use quorate::prelude::*;
use quorate_engine::time::seconds;

pub(super) const SPLIT_EXPOSED: CheckInfo =
    CheckInfo::new("split-exposed", "in the end, the running auditors trust prefixes of one list, or all have exposed the log");

impl Declaration for Node {
    type Actor = Node;
    type Object = Requests;

    const NAME: &'static str = "transparency-log";
    const FAMILY: &'static str = "trust";
    const SUMMARY: &'static str =
        "an append-only log signs its heads and proves inclusion and consistency; auditors gossip to expose a split view";
    const SOURCE: &'static str = "Laurie, Langley and Kasper, RFC 6962, \"Certificate Transparency\", 2013";
    const UNTARGETED_EVENTS: &'static [&'static str] = &["spot-checked", "ignored"];
    const CHECKS: &'static [CheckInfo] = &[APPEND_ONLY, ENTRIES_INCLUDED, ACCUSATIONS_TRUE, SPLIT_EXPOSED, SPOT_CHECKS_ANSWERED];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["trusted"]), &["append-only", "split-exposed"]),
        (Cases::Facts(&["appended"]), &["entries-included"]),
        (Cases::Facts(&["trusted", "exposed"]), &["accusations-true"]),
        (Cases::Facts(&["spot-checked"]), &["spot-checks-answered"]),
        (Cases::Messages(&["proofs"]), &["proofs-verified"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] = &[
        "trust/log.toml",
        "trust/log-split-view.toml",
        "trust/log-spot-checks.toml",
        "trust/log-swarm.toml",
        "trust/log-cover-up-swarm.toml",
        "trust/log-liars-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.assume(is_on("verify-proofs"));
        rules.promise(&[SPLIT_EXPOSED.name], is_on("gossip"));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let auditors: Vec<(NodeId, &Auditor)> = run.live().filter_map(as_auditor).collect();
        report.judge(SPLIT_EXPOSED, Finding::stalled_if(find_split(run, &auditors)));
        report.excuse(Self::CHECKS, dishonesty(&report.outcome));
        report.excuse(Self::CHECKS, (!run.options.verify_proofs).then_some("verify-proofs is off"));
        report.excuse(&[SPLIT_EXPOSED], (!run.options.gossip).then_some("gossip is off"));
        report.excuse(&[SPLIT_EXPOSED], run.replicas[LOG.index()].is_none().then_some("the log is down"));

        report.metrics.extend(measure(run, &auditors));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Node>, auditors: &[(NodeId, &Auditor)]) -> Measurements {
    let exposed = || auditors.iter().map(|(_, auditor)| auditor.evidence.is_some());
    /// Share of the running auditors that have evidence against the log in the end
    share!("transparency.exposed", mean_of(exposed()));
    let start = run.facts.iter().find(|(.., fact)| *fact == Fact::Attacked).map(|(at, ..)| *at);
    let exposures = || run.facts.iter().filter(|(at, _, fact)| matches!(fact, Fact::Exposed { .. }) && Some(*at) >= start);
    let delay = |(at, ..): &(Time, NodeId, Fact)| Some(seconds(at.since(start?)));
    /// Time from the start of the log's attack until an auditor has evidence
    seconds!("transparency.detection_time", exposures().next().and_then(delay));
    /// Time from the start of the log's attack until all running auditors have stopped using it
    seconds!("transparency.response_time", exposures().next_back().filter(|_| exposed().all(|has| has)).and_then(delay));
    /// Rewritten heads, confirmations of missing entries and incomplete answers to spot checks that auditors accepted
    #[harm]
    count!("transparency.deceptions", run.monitor.deception_count);
    /// Answers that auditors ignored because they lacked the open spot checks: denials, and late answers to older queries
    count!("transparency.ignored", run.facts.iter().filter(|(.., fact)| *fact == Fact::Ignored).count());
}

fn as_auditor((node, replica): (u32, &Node)) -> Option<(NodeId, &Auditor)> {
    if let Node::Auditor(auditor) = replica { Some((NodeId(node), auditor)) } else { None }
}

fn find_split(run: &RunView<'_, Node>, auditors: &[(NodeId, &Auditor)]) -> Option<String> {
    let (trusting, _) = auditors.iter().find(|(_, auditor)| auditor.evidence.is_none())?;
    if let Some((accuser, _)) = auditors.iter().find(|(_, auditor)| auditor.evidence.is_some()) {
        return Some(format!("{accuser} has evidence against the log, but {trusting} still uses it"));
    }
    let heads = || auditors.iter().filter_map(|(node, auditor)| Some((node, **auditor.trusted.as_ref()?)));
    let (first, longest) = heads().max_by_key(|(_, head)| head.size)?;
    let (second, other) = heads().find(|(_, head)| !run.monitor.extends(longest, *head))?;
    Some(format!("{first} trusts {}, which does not extend {} of {second}", describe(longest), describe(other)))
}
