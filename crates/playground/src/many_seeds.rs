//! Runs consecutive seeds, as `quorate run --seeds` does.

use crate::histogram::histogram;
use crate::one_seed::{figures, metric_summary, overview_json};
use crate::scenario::{Problems, Scenario};
use quorate_lab_core::figures::RunData;
use quorate_run::report::text::{KeyMetric, Style, format_value};
use quorate_run::run::diagnosis::DiagnosisTally;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{PhaseProbe, ReportDetail, RunReport, RunSummary, Verify, run_seed_with_detail};
use quorate_scenario::expect::{RunResults, StoppingRule, VerdictStatus};
use serde_json::{Value, json};

/// A run fails only what it alone refutes, so that no run has failed in a set that holds. Rates and pooled latencies belong to the set.
fn verdict_among_many(report: &RunReport<'_>) -> VerdictStatus {
    let claims = report.plan.expectations.iter().map(|expectation| &expectation.claim);
    let extremes = claims.filter(|claim| !claim.is_over_seeds() && !claim.pools_latencies() && claim.event_rate().is_none());
    extremes.map(|claim| claim.judge_run(report)).fold(report.verdict_without_statistics(), Ord::max)
}

// Not inlined, so that `scripts/web-split.py` can keep it out of the first download.
#[inline(never)]
pub(crate) fn run(scenario: &Scenario<'_>, first_seed: u64, count: u64, emit: &mut dyn FnMut(Value)) -> Result<(), Problems> {
    let plan = &scenario.plan;
    let last_seed = first_seed.checked_add(count - 1).ok_or_else(|| {
        Problems::unlocated(format!("{count} seeds that start with {first_seed} go beyond the last seed, {}", u64::MAX))
    })?;
    let (mut results, mut figure_data, mut operation_count) = (Vec::new(), Vec::new(), 0);
    let mut diagnoses = DiagnosisTally::default();
    for seed in first_seed..=last_seed {
        let probe = PhaseProbe::new(plan, seed - first_seed, count);
        let drawn = probe.plan_for(seed);
        let report = run_seed_with_detail(&drawn, seed, Verify::IfExpected, ReportDetail::Metrics, &WantedMetrics::All);
        let report = report.map_err(|failure| scenario.locate(seed, &failure))?;
        emit(json!({ "kind": "seed", "seed": seed.to_string(), "verdict": verdict_among_many(&report).name() }));
        results.push(probe.row(&report));
        diagnoses.add(DiagnosisTally::of(&report));
        figure_data.push(RunData::of(&report));
        operation_count += report.outcome.operations.len();
    }
    let mut summary = RunSummary::of(plan, &results, StoppingRule::FixedSample);
    let mut overview = summary.overview();
    overview.facts.extend(diagnoses.notable_facts(count, &summary.caveats));
    summary.diagnoses = diagnoses;
    let distribution = |metric: &KeyMetric| {
        let values: Vec<(u64, f64)> = results.iter().filter_map(|run| Some((run.seed, run.metric(&metric.name)?))).collect();
        json!({
            "name": metric.name,
            "summary": metric_summary(plan, &metric.name),
            "value": format_value(metric.value, metric.unit),
            "histogram": histogram(values, metric.unit),
        })
    };
    emit(json!({
        "kind": "seeds",
        "verdict": summary.verdict.name(),
        "digest": summary.digest.to_string(),
        "overview": overview_json(&overview),
        "metrics": overview.metrics.iter().map(distribution).collect::<Vec<_>>(),
        "figures": figures(plan, figure_data, operation_count),
        "report": summary.to_text(Style::Plain, &|seed| scenario.command("run", seed)),
        "command": format!("{} --seeds {count}", scenario.command("run", first_seed)),
    }));
    Ok(())
}
