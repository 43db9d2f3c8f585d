//! `quorate diff`: compares two results, metric by metric, over the seeds that both contain. [`quorate_lab_core::compare`] does the
//! statistics.

use crate::built_in::library;
use crate::flags::DiffFlags;
use crate::loading::Loader;
use crate::sweeps::comparisons::{NewViolation, PairedRuns};
use crate::sweeps::stored_result::{Row, StoredResult};
use crate::terminal::{CliError, PathText, Status, print_as, shell_quoted, warn_once};
use quorate_engine::collections::ChunkSet;
use quorate_lab_core::compare::doubt::Doubt;
use quorate_lab_core::compare::measured_runs::MeasuredRuns;
use quorate_lab_core::compare::sides::Sides;
use quorate_lab_core::compare::{ComparisonRules, Finding, LEVEL, MetricComparison, tests_per_metric};
use quorate_run::estimate::may_be_derived;
use quorate_run::value::Unanswered;
use quorate_scenario::arithmetic::list::split_list;
use quorate_scenario::escape::one_line;
use quorate_scenario::metrics::headlines::FAILOVER_LEADER;
use serde_json::{Value, json};
use std::path::PathBuf;

/// The name of a synthetic metric that is 1 for a failed run and 0 otherwise.
const FAILED: &str = "failed";

/// These parts of `messages.total` and `rest.time` are compared only on request, because each further metric widens all intervals.
const ON_REQUEST: [&str; 6] =
    ["messages.own", "messages.idle", "messages.after_loss", "messages.needless", "messages.vs_formula", "rest.last_progress"];

/// The comparison at one point of a sweep, that is, one combination of parameter values. Plain runs count as a single point.
struct PointComparison {
    /// The parameter values, such as `nodes=3 network.loss=0.1`. Empty for plain runs.
    settings: String,
    /// Number of seeds that occur in both results.
    pairs: u64,
    /// If a metric differs, but the pairs are too few to show any change: the least number that could.
    pairs_min: Option<u64>,
    /// Number of pairs whose two runs have the same digest.
    identical: u64,
    /// The runs whose seed the other result lacks.
    unpaired: usize,
    /// The first seed that passed in the old result and failed in the new one.
    first_regressed_seed: Option<u64>,
    /// Each with the command that replays its first seed.
    new_violations: Vec<(NewViolation, String)>,
    metrics: Vec<MetricComparison>,
    /// The metrics that count rounds of different lengths.
    unequal_rounds: Vec<String>,
    /// For each of `metrics`, the number of paired runs without a value, in the old and in the new result.
    missing: Vec<[usize; 2]>,
    /// For each of `metrics`, its estimates, unless its unit is unknown.
    estimates: Vec<Option<Sides>>,
    /// The operations that the compared latencies omit, in the old and in the new result.
    unanswered: [Option<Unanswered>; 2],
}

impl PointComparison {
    fn estimates_of(&self, metric: &MetricComparison) -> Option<&Sides> {
        self.estimates[self.metrics.iter().position(|known| known.name == metric.name)?].as_ref()
    }
}

/// Compares two results. The command fails if a check newly fails, or a metric became worse by more than the margin. It is undecided if
/// the seeds are so few that no metric could have failed it.
pub(crate) fn compare_results(loader: &Loader, flags: &DiffFlags) -> Result<Status, CliError> {
    refuse_scenarios(loader, flags)?;
    let [chosen, less, more] = [&flags.metric, &flags.less, &flags.more].map(|lists| items(lists));
    let (before, after) = (StoredResult::open(loader, &flags.before)?, StoredResult::open(loader, &flags.after)?);
    let mut common: Vec<String> =
        before.columns().into_iter().filter(|name| after.columns().contains(name)).chain([FAILED.to_string()]).collect();
    common.retain(|name| !ON_REQUEST.contains(&name.as_str()));
    let mut names: Vec<String> = common.iter().filter(|name| chosen.is_empty() || chosen.contains(name)).cloned().collect();
    let asked = Vec::from_iter(chosen.iter().chain(&less).chain(&more).cloned());
    for text in &asked {
        if !common.contains(text) && !names.contains(text) {
            names.push(text.clone());
        }
    }
    let later_points = ChunkSet::from_iter(after.points());
    let settings: Vec<String> = before.points().into_iter().filter(|point| later_points.contains(point)).collect();
    if settings.is_empty() {
        return Err(CliError::Input("the two sweeps have no parameter combination in common".to_string()));
    }
    let first = PairedRuns::new(loader, [&before, &after].map(|side| (side, settings[0].clone())))?;
    drop_redefined(&first, &mut names, &asked)?;
    let lower_is_better = less.into_iter().chain([FAILED.to_string()]).collect();
    // The confidence level applies to all intervals jointly, so the correction for multiple comparisons needs their total number.
    let mut test_count = 0;
    for name in &names {
        let meaning = first.declaration(name).meaning;
        // A wait that no run has is never tested.
        let lacks_values =
            |side: &StoredResult, point: &str| side.column(point, name).is_ok_and(|values| values.iter().all(Option::is_none));
        let is_absent = |point: &&String| meaning.is_wait && lacks_values(&before, point) && lacks_values(&after, point);
        test_count += tests_per_metric(meaning) * (settings.len() - settings.iter().filter(is_absent).count()) as u64;
    }
    drop(first);
    let rules = ComparisonRules { margin: flags.margin, lower_is_better, higher_is_better: more, test_count };
    let points = settings
        .iter()
        .map(|point| compare_point(loader, flags, [&before, &after], point, &names, &rules))
        .collect::<Result<Vec<_>, _>>()?;
    let unmatched = Unmatched::of(&before, &after, &points);
    print_as(flags.format, || text(flags, &points, &unmatched), || json(flags, &points, &unmatched))?;
    let regressed = points.iter().flat_map(|point| &point.metrics).any(|metric| metric.finding == Finding::Regression);
    if regressed || points.iter().any(|point| !point.new_violations.is_empty()) {
        return Ok(Status::Failed);
    }
    Ok(if seeds_min(&points).is_some() { Status::Undecided } else { Status::Held })
}

/// The seeds without which some point that differs cannot be judged.
fn seeds_min(points: &[PointComparison]) -> Option<u64> {
    points.iter().find_map(|point| point.pairs_min)
}

/// Leaves out the measures that the releases of the two results define differently. To ask for one is an error.
fn drop_redefined(paired: &PairedRuns<'_>, names: &mut Vec<String>, asked: &[String]) -> Result<(), CliError> {
    const REASON: &str = "an earlier release stored one of the results, and measured in another way; store it again";
    let redefined = Vec::from_iter(names.extract_if(.., |name| paired.is_redefined(name)));
    if let Some(name) = redefined.iter().find(|name| asked.contains(name)) {
        return Err(CliError::Input(format!("cannot compare {name}: {REASON}")));
    }
    if !redefined.is_empty() {
        warn_once(&[format!("warning: not compared: {}: {REASON}", redefined.join(", "))]);
    }
    Ok(())
}

fn refuse_scenarios(loader: &Loader, flags: &DiffFlags) -> Result<(), CliError> {
    let is_scenario = |path: &&PathBuf| {
        path.extension().is_some_and(|extension| extension == "toml") || library::is_built_in(&library::resolve(path.into()))
    };
    let Some(scenario) = [&flags.after, &flags.before].into_iter().find(is_scenario) else { return Ok(()) };
    let other = if *scenario == flags.after { &flags.before } else { &flags.after };
    Err(CliError::Input(format!(
        "{} is a scenario, and diff reads stored results; to run and compare it: {} --against {}",
        scenario.to_text(),
        loader.command_start("check", scenario).join(" "),
        shell_quoted(&other.to_text())
    )))
}

fn items(lists: &[String]) -> Vec<String> {
    lists.iter().flat_map(|list| split_list(list)).map(str::to_string).collect()
}

/// Compares the runs of one point whose seeds occur in both results.
fn compare_point(
    loader: &Loader,
    flags: &DiffFlags,
    [before, after]: [&StoredResult; 2],
    settings: &str,
    names: &[String],
    rules: &ComparisonRules,
) -> Result<PointComparison, CliError> {
    let paired = PairedRuns::new(loader, [before, after].map(|side| (side, settings.to_string())))?;
    let PairedRuns { rows: [old_rows, new_rows], pairs, .. } = &paired;
    if pairs.is_empty() {
        let point_text = if settings.is_empty() { String::new() } else { format!(" at {settings}") };
        return Err(CliError::Input(format!("the results have no common seed{point_text}, so no runs can be compared")));
    }
    let indices: Vec<[usize; 2]> = pairs.iter().map(|(_, indices)| *indices).collect();
    let (sides, paths) = ([before, after], [&flags.before, &flags.after]);
    let (mut metrics, mut missing, mut estimates) = (Vec::new(), Vec::new(), Vec::new());
    let estimate = |runs: [&MeasuredRuns; 2]| MeasuredRuns::sides(runs, indices.iter().copied());
    for name in names {
        let is_stored = name == FAILED || sides.iter().all(|side| side.column_names().any(|column| column == name));
        let is_derived = || paired.plans().iter().all(|plan| plan.as_ref().is_some_and(|plan| plan.defines_metric(name)));
        if is_stored && name != FAILOVER_LEADER && !(may_be_derived(name) && is_derived()) {
            let columns = match name.as_str() {
                FAILED => [failure_indicators(old_rows), failure_indicators(new_rows)],
                name => [before.column(settings, name)?, after.column(settings, name)?],
            };
            let values = [0, 1].map(|side| indices.iter().map(|pair| columns[side][pair[side]]).collect::<Vec<_>>());
            metrics.push(rules.compare(&paired.declaration(name), &values[0], &values[1]));
            missing.push(values.map(|values| values.iter().filter(|value| value.is_none()).count()));
            estimates
                .push(paired.measure(0, name).ok().zip(paired.measure(1, name).ok()).map(|(old, new)| estimate([&old, &new])));
            continue;
        }
        let measure = |side: usize| {
            paired.measure(side, name).map_err(|error| match error {
                CliError::Input(_) if !is_stored && sides[1 - side].columns().contains(name) => CliError::Input(format!(
                    "{name} is not a metric of both results: the runs of {} did not measure it",
                    paths[side].to_text()
                )),
                CliError::Input(reason) => CliError::Input(format!("{}: {name}: {reason}", paths[side].to_text())),
                error => error,
            })
        };
        let mut runs = [measure(0)?, measure(1)?];
        paired.count_kept_leaders(&mut runs);
        metrics.push(MeasuredRuns::compare(runs.each_ref(), &indices, name, rules).map_err(CliError::Input)?);
        missing.push([0, 1].map(|side| indices.iter().filter(|pair| runs[side].lacks_value(pair[side])).count()));
        estimates.push(Some(estimate(runs.each_ref())));
    }
    for (metric, sides) in metrics.iter_mut().zip(&estimates) {
        sides.iter().for_each(|sides| sides.withhold_win(metric, rules));
    }
    let mut unequal_rounds = Vec::new();
    let is_directed = |name: &String| rules.lower_is_better.contains(name) || rules.higher_is_better.contains(name);
    for metric in metrics.iter_mut().filter(|metric| metric.finding > Finding::NotSignificant && !is_directed(&metric.name)) {
        if paired.counts_unequal_rounds(&metric.name) {
            metric.finding = Finding::Changed;
            unequal_rounds.push(metric.name.clone());
        }
    }
    let with_replay = |violation: NewViolation| {
        let replay = after.replay(loader, settings, violation.seeds[0]);
        (violation, replay)
    };
    let row_pairs = || indices.iter().map(|[old_index, new_index]| (&old_rows[*old_index], &new_rows[*new_index]));
    let has_passed = |row: &Row| !row.has_failed();
    let mut unanswered = [None, None];
    if names.iter().any(|name| paired.declaration(name).meaning.kind.omits_unanswered()) {
        unanswered = [paired.unanswered(0)?, paired.unanswered(1)?];
    }
    let differs = metrics.iter().any(|metric| metric.finding != Finding::Identical);
    Ok(PointComparison {
        pairs_min: Some(rules.pairs_min()).filter(|least| differs && *least > pairs.len() as u64),
        unanswered,
        unequal_rounds,
        new_violations: paired.new_violations().into_iter().map(with_replay).collect(),
        settings: settings.to_string(),
        pairs: pairs.len() as u64,
        unpaired: old_rows.len() + new_rows.len() - 2 * pairs.len(),
        identical: row_pairs().filter(|(old, new)| old.digest == new.digest).count() as u64,
        first_regressed_seed: row_pairs().find(|(old, new)| has_passed(old) && !has_passed(new)).map(|(old, _)| old.seed),
        metrics,
        missing,
        estimates,
    })
}

fn failure_indicators(rows: &[Row]) -> Vec<Option<f64>> {
    rows.iter().map(|row| Some(f64::from(row.has_failed()))).collect()
}

/// Metrics and points that only one result contains.
struct Unmatched {
    columns: Vec<String>,
    points: Vec<String>,
}

impl Unmatched {
    fn of(before: &StoredResult, after: &StoredResult, points: &[PointComparison]) -> Unmatched {
        let (old_columns, new_columns) = (before.columns(), after.columns());
        let is_unmatched = |name: &&String| !(old_columns.contains(name) && new_columns.contains(name));
        let compared = ChunkSet::from_iter(points.iter().map(|point| &point.settings));
        Unmatched {
            columns: old_columns.iter().chain(&new_columns).filter(is_unmatched).cloned().collect(),
            points: before.points().into_iter().chain(after.points()).filter(|settings| !compared.contains(settings)).collect(),
        }
    }
}

/// The order of findings in reports: regressions first.
const FINDINGS_BY_SEVERITY: [Finding; 6] =
    [Finding::Regression, Finding::Worse, Finding::Changed, Finding::Better, Finding::NotSignificant, Finding::Identical];

/// Formats the comparison as text, starting with the number of metrics per finding.
fn text(flags: &DiffFlags, points: &[PointComparison], unmatched: &Unmatched) -> String {
    let all_metrics = || points.iter().flat_map(|point| &point.metrics);
    let doubt = |metric: &MetricComparison| Doubt::about(metric, flags.margin);
    let is_undecided = |metric: &&MetricComparison| metric.finding == Finding::NotSignificant && doubt(metric).is_some();
    let count = |finding: Finding| {
        let violations = points.iter().flat_map(|point| &point.new_violations).filter(|_| finding == Finding::Regression);
        all_metrics().filter(|metric| metric.finding == finding && !is_undecided(metric)).count() + violations.count()
    };
    let mut counts_by_finding = FINDINGS_BY_SEVERITY.map(|finding| format!("{} {}", count(finding), finding.name())).join(", ");
    if let undecided @ 1.. = all_metrics().filter(is_undecided).count() {
        counts_by_finding += &format!(", {undecided} undecided");
    }
    let describe = |point: &PointComparison, metric: &MetricComparison| {
        let values = point.estimates_of(metric).map_or_else(|| metric.describe(), |sides| sides.describe(metric));
        let mut text = format!("{}: {values}", metric.name);
        if let Some(Doubt { seeds_needed }) = doubt(metric) {
            text += if metric.finding == Finding::Worse { "; undecided whether it exceeds the margin" } else { "" };
            text.extend(seeds_needed.map(|seeds| format!("; about {seeds} seeds would decide")));
        }
        text
    };
    let mut text = format!("{} against {}: {counts_by_finding}\n", flags.after.to_text(), flags.before.to_text());
    text += &format!(
        "margin {} %, {} % joint confidence over all {} comparisons\n",
        flags.margin * 100.0,
        LEVEL * 100.0,
        all_metrics().count()
    );
    if let Some(seeds) = seeds_min(points) {
        text += &format!("too few seeds: no change can show in under {seeds}; add seeds, or compare less with --metric\n");
    }
    for point in points {
        let name =
            if point.settings.is_empty() { "pairs of runs".to_string() } else { format!("{}: pairs of runs", point.settings) };
        text += &format!("\n{name}: {}, of which {} are identical\n", point.pairs, point.identical);
        if point.unpaired > 0 {
            text += &format!("  runs left out, since the other result lacks their seed: {}\n", point.unpaired);
        }
        if let Some(seed) = point.first_regressed_seed {
            text += &format!("  seed {seed} is the first that passed before and fails now\n");
        }
        for (side, unanswered) in ["before", "now"].into_iter().zip(point.unanswered) {
            text.extend(unanswered.map(|unanswered| format!("  each latency {side} {unanswered}\n")));
        }
        for (NewViolation { check, seeds }, replay) in &point.new_violations {
            text += &format!("  REGRESSION {check} is violated in {} of {} runs, and was in none\n", seeds.len(), point.pairs);
            text += &format!("             first seed {}, replay: {replay}\n", seeds[0]);
        }
        let is_listed = |finding: &Finding| !matches!(finding, Finding::NotSignificant | Finding::Identical);
        for finding in FINDINGS_BY_SEVERITY.into_iter().filter(is_listed) {
            for metric in point.metrics.iter().filter(|metric| metric.finding == finding) {
                text += &format!("  {:<10} {}\n", finding.name().to_uppercase(), describe(point, metric));
            }
        }
        text.extend(
            point.metrics.iter().filter(is_undecided).map(|metric| format!("  undecided  {}\n", describe(point, metric))),
        );
        for finding in [Finding::NotSignificant, Finding::Identical] {
            let names: Vec<&str> = point
                .metrics
                .iter()
                .filter(|metric| metric.finding == finding && !is_undecided(metric))
                .map(|metric| metric.name.as_str())
                .collect();
            // Most metrics are usually identical, so only their number is shown.
            let listed = if finding == Finding::Identical { format!("{} metrics", names.len()) } else { names.join(", ") };
            if !names.is_empty() {
                text += &format!("  {:<10} {listed}\n", finding.name());
            }
        }
        let chosen = items(&flags.metric);
        for (metric, [before, after]) in point.metrics.iter().zip(&point.missing) {
            let is_chosen = chosen.contains(&metric.name);
            if is_chosen && metric.finding == Finding::NotSignificant && !is_undecided(&metric) {
                text += &format!("  {}\n", describe(point, metric));
            }
            if point.unequal_rounds.contains(&metric.name) {
                text += &format!("  {}: the rounds differ in length, so neither side is better\n", metric.name);
            } else if is_chosen && metric.finding == Finding::Changed {
                text += &format!("  {}: say with --less or --more which direction is better\n", metric.name);
            }
            if is_chosen || metric.finding != Finding::Identical {
                let remarks = point.estimates_of(metric).map(Sides::remarks).unwrap_or_default();
                text.extend(remarks.iter().map(|remark| format!("  {remark} ({})\n", metric.name)));
                if before + after > 0 && remarks.is_empty() {
                    text += &format!("  {}: runs without a value: {before} before, {after} now\n", metric.name);
                }
            }
        }
        let caveats: ChunkSet<String> = point.estimates.iter().flatten().flat_map(Sides::caveats).collect();
        text.extend(caveats.iter().map(|line| format!("  {}\n", one_line(line))));
    }
    for (kind, names) in [("metrics", &unmatched.columns), ("points", &unmatched.points)] {
        if !names.is_empty() {
            text += &format!("\n{kind} in only one of the results: {}\n", names.join("; "));
        }
    }
    text
}

fn json(flags: &DiffFlags, points: &[PointComparison], unmatched: &Unmatched) -> Value {
    let metric = |((metric, [before, after]), estimates): ((&MetricComparison, &[usize; 2]), &Option<Sides>)| {
        let mut fields = metric.to_json();
        let doubt = Doubt::about(metric, flags.margin);
        fields["verdict"] = json!(doubt.map_or(metric.finding.name(), |_| "undecided"));
        fields["seeds_needed"] = json!(doubt.and_then(|doubt| doubt.seeds_needed));
        fields["missing_before"] = json!(before);
        fields["missing_after"] = json!(after);
        estimates.iter().for_each(|sides| sides.add_to_json(&mut fields));
        fields
    };
    let violation = |(NewViolation { check, seeds }, replay): &(NewViolation, String)| json!({ "check": check, "runs": seeds.len(), "first_seed": seeds[0], "replay": replay });
    let point = |point: &PointComparison| {
        json!({
            "point": point.settings,
            "pairs": point.pairs,
            "identical": point.identical,
            "first_broken_seed": point.first_regressed_seed,
            "new_violations": point.new_violations.iter().map(violation).collect::<Value>(),
            "unanswered_before": point.unanswered[0].map(Unanswered::share),
            "unanswered_after": point.unanswered[1].map(Unanswered::share),
            "metrics": point.metrics.iter().zip(&point.missing).zip(&point.estimates).map(metric).collect::<Vec<_>>(),
        })
    };
    json!({
        "before": flags.before.to_text(),
        "after": flags.after.to_text(),
        "margin": flags.margin,
        "level": LEVEL,
        "seeds_min": seeds_min(points),
        "points": points.iter().map(point).collect::<Vec<_>>(),
        "metrics_of_one": unmatched.columns,
        "points_of_one": unmatched.points,
    })
}
