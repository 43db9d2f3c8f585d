//! The declaration of `global-coordinator`, and the metrics and evidence of a finished run.

use super::Node;
use super::checks::{self, Round};
use super::market::Share;
use super::messages::Fact;
use super::options::Settings;
use super::proofs::Scheme;
use super::welfare::{self, Holder};
use crate::judging::slowest_latency;
use quorate::measurements::mean_of;
use quorate::options::OptionRules;
use quorate::options::conditions::{custom, is_zero};
use quorate::prelude::*;

/// The number of participants whose shares the evidence lists.
const HOLDERS_SHOWN_MAX: usize = 20;

impl Declaration for Node {
    type Actor = Node;
    type Object = objects::Register;

    const NAME: &'static str = "global-coordinator";
    const FAMILY: &'static str = "trust";
    const SUMMARY: &'static str =
        "a market allocates resources; a certificate in a Raft log proves that the hidden shares add up";
    const SOURCE: &'static str = "Barman, Krishnamurthy and Vaish 2018; Chung, Han, Ju, Kim and Seo, Bulletproofs+, 2020";
    const CHECKS: &'static [CheckInfo] = &[
        checks::AGREEMENT,
        checks::WITHIN_SUPPLY,
        checks::EQUILIBRIUM,
        checks::PARETO_EFFICIENT,
        checks::ENVY_BOUNDED,
        checks::SHARES_HIDDEN,
        checks::TERMINATION,
        quorate::run::DIGESTS_MATCH_STATES,
    ];
    const CASES: &'static [CasesOfChecks] = &[
        (
            Cases::Facts(&["sealed"]),
            &["agreement", "within-supply", "equilibrium", "pareto-efficient", "envy-bounded", "shares-hidden"],
        ),
        (Cases::Requests, &["termination"]),
        (Cases::Facts(&["accepted", "composed"]), &["rounds-certified"]),
        (Cases::Facts(&["elected"]), &["leader-actions"]),
    ];
    const METRICS: &'static [MetricInfo] = METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "trust/coordinator.toml",
        "trust/coordinator-cheat.toml",
        "trust/coordinator-envy.toml",
        "trust/coordinator-partition.toml",
        "trust/coordinator-scale.toml",
        "trust/coordinator-swarm.toml",
        "trust/coordinator-real-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        rules.promise(&[checks::WITHIN_SUPPLY.name], is_zero("soundness-error"));
        let is_enumerable = custom("at most 20,000 ways to split the CPUs among at most 64 nodes", |scope| {
            welfare::is_enumerable(scope.job.setup.nodes as usize, Share { cpus: scope.number("cpus") as i64, memory: 0 })
        });
        rules.promise(&[checks::PARETO_EFFICIENT.name], is_enumerable);
        let breaks_ties =
            custom("election-max above election-min", |scope| scope.number("election-max") > scope.number("election-min"));
        let has_time = custom("a run longer than 20 times resend, 5 elections and 100 latencies", |scope| {
            let needed = 20.0 * scope.number("resend") + 5.0 * scope.number("election-max") + 100.0 * slowest_latency(scope.job);
            scope.job.setup.duration as f64 > needed
        });
        rules.promise(&[checks::TERMINATION.name], breaks_ties.and(has_time));
    }

    fn report(run: &RunView<'_, Node>, report: &mut Report) {
        let (rounds, supply) = (checks::sealed_rounds(run), run.options.supply());
        checks::add_checks(run, &rounds, report);

        report.metrics.extend(measure(run, &rounds, supply));
        report.evidence = run.details_if_requested(|| {
            let mut evidence = rounds.last().map_or_else(|| json!({}), |round| describe(round, supply));
            evidence["proofs"] =
                json!(if run.options.proofs == Scheme::Real { "Bulletproofs+ on Ristretto255" } else { "ideal" });
            evidence
        });
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Node>, rounds: &[Round<'_>], supply: Share) -> Measurements {
    let feasible: Vec<&Round<'_>> = rounds.iter().filter(|round| round.supply_violation(supply).is_none()).collect();
    let facts = || run.facts.iter().map(|(_, _, fact)| fact);
    /// Rounds whose certificate is in the log
    count!("certificates.sealed", rounds.len());
    /// How often a leader rejected a certificate
    count!("certificates.rejected", facts().filter(|fact| matches!(fact, Fact::Rejected { .. })).count());
    /// Sealed rounds whose shares are negative or do not add up
    #[harm]
    count!("certificates.false", rounds.len() - feasible.len());
    /// Mean size of a sealed certificate, with its commitments and signatures
    bytes!("certificates.bytes", mean_of(feasible.iter().map(|round| round.certificate.wire_len())));
    /// Mean size of the range proof of a sealed certificate
    bytes!("proofs.bytes", mean_of(feasible.iter().map(|round| round.certificate.evidence.proof.byte_count())));
    let multiplications = |fact: &Fact| if let Fact::Verified { multiplications } = fact { Some(*multiplications) } else { None };
    /// Mean number of products of a scalar and a curve point in verifying the sums and the range proof of a certificate
    number!("proofs.multiplications", mean_of(facts().filter_map(multiplications)));
    let holders = || feasible.iter().map(|round| &round.holders);
    /// Mean share of the nodes in a sealed round
    share!("allocations.participation", mean_of(holders().map(|holders| holders.len() as f64 / run.replicas.len() as f64)));
    /// Share of the sealed rounds in which nobody prefers another's share
    share!("allocations.envy_free", mean_of(holders().map(|holders| welfare::find_envy(holders, false).is_none())));
    let utilities = || holders().map(|holders| welfare::relative_utilities(holders, supply).collect::<Vec<f64>>());
    /// Mean utility of a participant, relative to that of an exactly equal part
    number!("allocations.utility", mean_of(utilities().filter_map(mean_of)));
    /// Mean ratio of the lowest relative utility of a round to the highest
    share!("allocations.equity", mean_of(utilities().map(|values| lowest_to_highest(&values))));
}

fn lowest_to_highest(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::INFINITY, f64::min) / values.iter().copied().fold(0.0, f64::max)
}

/// The certificate of a round, and the secrets that it hides.
fn describe(round: &Round<'_>, supply: Share) -> serde_json::Value {
    let evidence = &round.certificate.evidence;
    let holder = |(Holder { node, values, share }, utility): (&Holder, f64)| {
        let (Share { cpus, memory }, rate) = (share, format!("{}:{}", values.cpu, values.memory));
        (node.to_string(), format!("values {rate}, {cpus} CPUs, {memory} GB, utility {utility:.2}").into())
    };
    let holders = round.holders.iter().zip(welfare::relative_utilities(&round.holders, supply)).take(HOLDERS_SHOWN_MAX);
    json!({
        "last_certificate": {
            "state": format!("pool {} has {} CPUs and {} GB", evidence.pool, supply.cpus, supply.memory),
            "consensus": format!("round {} of the log, organised by {}", evidence.deal.round, evidence.deal.organiser),
            "equilibrium": format!("signed by each participant, at the price {}:{}", evidence.price.cpu, evidence.price.memory),
            "efficiency": format!("the shares add up, and a proof of {} bytes bounds them", evidence.proof.byte_count()),
            "fairness": format!("the organiser states: no envy{}", if evidence.is_envy_free { "" } else { " beyond one unit" }),
            "availability": format!("{} nodes took part", evidence.acceptances.len()),
            "liveness": format!("finished in attempt {}", evidence.attempts),
        },
        "last_root": round.certificate.root.to_hex(),
        "secrets": holders.map(holder).collect::<serde_json::Map<_, _>>(),
    })
}
