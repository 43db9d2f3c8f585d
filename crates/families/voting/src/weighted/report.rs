//! The declaration of `weighted-voting`, and the checks and metrics of a finished run.

use super::monitor::QUORUM_VOTED;
use super::options::Settings;
use super::weights::{TOTAL, Weights, format_percent, to_share};
use super::{Fact, Motion, Voter};
use crate::clients::{Decisions, Request, Response};
use crate::verdicts::{NO_LEADER, holds_for, is_planned_liar};
use quorate::judge::{lost_disk, overdue};
use quorate::measurements::mean_of;
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom};
use quorate::prelude::*;
use quorate::retransmission::ADAPTIVE_RESEND;

const AGREEMENT: CheckInfo = CheckInfo::new("agreement", "no two honest nodes pass different values in one motion");
const VALIDITY: CheckInfo = CheckInfo::new("validity", "a motion of an honest node passes only with its client's value");
const TERMINATION: CheckInfo =
    CheckInfo::new("termination", "an honest proposer that stays up sees its motion pass, if an honest quorum is reachable");

/// The number of nodes whose weight the evidence lists.
const WEIGHTS_SHOWN_MAX: u32 = 20;

impl Declaration for Voter {
    type Actor = Voter;
    type Object = Decisions;

    const NAME: &'static str = "weighted-voting";
    const FAMILY: &'static str = "voting";
    const SUMMARY: &'static str =
        "motions pass with a quorum of heads, reputation, stake or work, against an attacker's identities";
    const CHECKS: &'static [CheckInfo] = &[AGREEMENT, VALIDITY, QUORUM_VOTED, TERMINATION];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["passed"]), &["agreement", "validity", "quorum-voted"]),
        (Cases::Facts(&["proposed"]), &["termination", "votes-counted"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] = &[
        "voting/weighted.toml",
        "voting/weighted-attack.toml",
        "voting/weighted-availability.toml",
        "voting/weighted-fork.toml",
        "voting/weighted-swarm.toml",
    ];

    fn fault_model(settings: &Settings, _: u32) -> FaultModel {
        let weights = &settings.weights;
        let tolerated = (weights.overlap() - 1).min(TOTAL - weights.quorum);
        let spare = tolerated.saturating_sub(weights.sum(|node| settings.is_attacker(node)));
        FaultModel::CRASH_RECOVERY.with_byzantine(weights.heaviest_within(settings.honest_count, spare))
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.tunes(ADAPTIVE_RESEND.name, Tuning::AdaptiveResend);
        let no_fork =
            custom("an attacker with less weight than 2 quorum - 1", |scope| attacker_is_below(scope, Weights::overlap));
        let no_quorum = custom("an attacker without a quorum", |scope| attacker_is_below(scope, |weights| weights.quorum));
        let no_veto = custom("a quorum without the attacker", |scope| attacker_is_below(scope, |weights| TOTAL - weights.quorum));
        rules.promise(&[AGREEMENT.name, "motions.forked"], no_fork);
        rules.promise(&[VALIDITY.name, "motions.falsified"], no_quorum);
        rules.promise(&[TERMINATION.name], no_veto);
    }

    fn report(run: &RunView<'_, Voter>, report: &mut Report) {
        let (weights, nodes) = (&run.options.weights, run.job.setup.nodes);
        let results = collect_results(run, report);
        let honest_results = || results.iter().filter(|(motion, _)| !is_liar(run, motion.proposer));
        report.judge(AGREEMENT, results.iter().find_map(find_fork));
        report.judge(VALIDITY, honest_results().find_map(|result| find_false_value(run, result)));
        report.judge(
            TERMINATION,
            find_open_motion(run).map(|flaw| overdue(flaw, Time::ZERO, run.options.resend, report.outcome.ended)),
        );
        let liars_weight = weights.sum(|node| is_liar(run, node));
        excuse_broken_assumptions(run, report, liars_weight);

        report.metrics.extend(measure(run, &results, liars_weight));
        let shares = (0..nodes.min(WEIGHTS_SHOWN_MAX)).map(|node| to_share(weights.of(NodeId(node))));
        report.evidence = run.details_if_requested(|| json!({ "first_weights": shares.collect::<Vec<_>>() }));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Voter>, results: &ChunkMap<Motion, PassedValues>, liars_weight: u64) -> Measurements {
    /// Share of the motions that passed at an honest node
    share!("motions.passed", mean_of(results.values().map(|values| !values.is_empty())));
    /// Share of the motions in which honest nodes passed two values
    #[harm]
    share!("motions.forked", mean_of(results.values().map(|values| values.len() > 1)));
    let honest_results = results.iter().filter(|(motion, _)| !is_liar(run, motion.proposer));
    /// Share of the honest nodes' motions that passed with a value that was not proposed
    #[harm]
    share!("motions.falsified", mean_of(honest_results.map(|result| find_false_value(run, result).is_some())));
    /// Share of the weight that the attacker's identities and the byzantine nodes hold
    share!("weight.liars", to_share(liars_weight));
    let weights = &run.options.weights;
    /// The fewest nodes without whose votes no motion passes
    number!("weight.nodes_to_block", weights.heaviest_within(run.job.setup.nodes, TOTAL - weights.quorum) + 1);
}

fn attacker_is_below(scope: &Scope<'_>, limit: fn(&Weights) -> u64) -> bool {
    holds_for(scope, |settings: &Settings| {
        settings.weights.sum(|node| settings.is_attacker(node) || is_planned_liar(scope, node)) < limit(&settings.weights)
    })
}

fn is_liar(run: &RunView<'_, Voter>, node: NodeId) -> bool {
    run.monitor.is_liar(run.options, node)
}

/// The values that passed in one motion, each with the first honest node that announced it or told it to a client.
type PassedValues = ChunkMap<i64, NodeId>;

fn collect_results(run: &RunView<'_, Voter>, report: &Report) -> ChunkMap<Motion, PassedValues> {
    let mut results: ChunkMap<Motion, PassedValues> = ChunkMap::new();
    for (_, node, fact) in run.facts {
        match *fact {
            Fact::Proposed { motion, .. } => _ = results.entry(motion).or_default(),
            Fact::Passed { motion, value, .. } if !is_liar(run, *node) => {
                results.entry(motion).or_default().entry(value).or_insert(*node);
            }
            _ => {}
        }
    }
    for (motion, values) in results.iter_mut().filter(|(motion, _)| !is_liar(run, motion.proposer)) {
        // After a retry, the response may come from another proposer.
        if let Some(Response::Value(value)) = run.client_calls[motion.operation.index()].1
            && report.outcome.operations[motion.operation.index()].attempts == 1
        {
            values.entry(value).or_insert(motion.proposer);
        }
    }
    results
}

fn find_fork((motion, values): (&Motion, &PassedValues)) -> Option<String> {
    let ((value, node), (other_value, other_node)) = values.iter().zip(values.iter().skip(1)).next()?;
    Some(format!("in motion {motion:?}, {node} passed {value} and {other_node} passed {other_value}"))
}

fn find_false_value(run: &RunView<'_, Voter>, (motion, values): (&Motion, &PassedValues)) -> Option<String> {
    let request = run.client_calls[motion.operation.index()].0;
    let (value, node) = values.iter().find(|(value, _)| request != Request::Propose(**value))?;
    Some(format!("{node} passed {value} in motion {motion:?}, but the client's request was {request:?}"))
}

fn find_open_motion(run: &RunView<'_, Voter>) -> Option<String> {
    let mut open: Vec<ChunkMap<Motion, Time>> = vec![ChunkMap::new(); run.replicas.len()];
    for (at, node, fact) in run.facts {
        let own = &mut open[node.index()];
        match fact {
            Fact::Proposed { motion, .. } => _ = own.insert(*motion, *at),
            Fact::Passed { motion, .. } => _ = own.remove(motion),
            Fact::Restarted => own.clear(),
        }
    }
    let (motion, at) = open.iter().flatten().find(|(motion, _)| is_honest_and_up(run, motion.proposer))?;
    Some(format!("{} proposed motion {motion:?} at {at}, and has not seen it pass", motion.proposer))
}

fn is_honest_and_up(run: &RunView<'_, Voter>, node: NodeId) -> bool {
    run.replicas[node.index()].is_some() && !is_liar(run, node)
}

fn excuse_broken_assumptions(run: &RunView<'_, Voter>, report: &mut Report, liars_weight: u64) {
    let weights = &run.options.weights;
    let liars_reach =
        |limit| (liars_weight >= limit).then(|| format!("liars hold {} of the weight", format_percent(liars_weight)));
    report.excuse(&[AGREEMENT], liars_reach(weights.overlap()));
    report.excuse(&[AGREEMENT], lost_disk(&report.outcome));
    report.excuse(&[VALIDITY], liars_reach(weights.quorum));
    let available = weights.sum(|node| is_honest_and_up(run, node));
    let obstacle = (available < weights.quorum)
        .then(|| format!("the running honest nodes hold only {} of the weight", format_percent(available)));
    report.excuse(&[TERMINATION], obstacle);
}
