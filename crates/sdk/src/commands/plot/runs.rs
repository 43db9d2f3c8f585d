//! Draws figures of runs. A stored result lacks some of the data that figures need, so its runs are repeated and verified against
//! the stored digest.

use super::{Drawn, NAMED_BOUND, caveats_of_runs, reject_flags};
use crate::flags::{PlotFlags, PlotKind};
use crate::loading::{Loader, RunResult, ScenarioInput, scenario_file};
use crate::running::repetition::warn_unless_repeating;
use crate::running::seeds::{RunError, extract_from_seeds};
use crate::sweeps::request::SweepRequest;
use crate::terminal::{CliError, PathText};
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::{
    Chart, DistributionFigure, FigureKind, MetricsFigure, RunData, combined_digest, describe_point, draw, name_point,
};
use quorate_lab_core::sweep::settings;
use quorate_playground::pictures::default_chart;
use quorate_run::measure::notes::RunNotes;
use quorate_run::run::RunReport;
use quorate_scenario::expect::RunResults;
use quorate_scenario::plan::Plan;
use std::path::Path;

/// Maximum number of lines in a figure.
const LINES_MAX: u64 = 6;

/// Runs a scenario for each value of the varied keys, and draws the runs.
pub(super) fn draw_scenario(loader: &Loader, flags: &PlotFlags, request: &SweepRequest) -> Result<Drawn, CliError> {
    let path = &request.file;
    reject_sweep_flags(flags, "no key is varied (--vary KEY=A,B,C)")?;
    let axes = request.grid(&scenario_file::overrides(&flags.set)?)?;
    let points: u64 = axes.iter().map(|axis| axis.values.len() as u64).fold(1, u64::saturating_mul);
    if points > LINES_MAX {
        return Err(CliError::Input(format!(
            "the figure would have {points} lines, but the maximum is {LINES_MAX}; vary fewer values"
        )));
    }
    let mut groups = Vec::new();
    for point in 0..points {
        let varied: Vec<String> = settings(&axes, point).iter().map(|(key, value)| format!("{key}={value}")).collect();
        let sets = [&flags.set[..], &varied].concat();
        let plan = ScenarioInput::new(loader, path, &sets).with_texts(&request.texts).load()?;
        groups.push(Group {
            name: name_point(&axes, point),
            label: describe_point(&axes, point),
            first_seed: flags.seed.unwrap_or(plan.seed),
            seeds: flags.seeds.map(u64::from),
            notes: Vec::new(),
            plan,
            run_error: Box::new(move |seed, failure| ScenarioInput::new(loader, path, &sets).run_error(seed, failure)),
        });
    }
    draw_groups(flags, &mut groups)
}

/// Repeats the runs of a result and draws them.
pub(super) fn draw_result(loader: &Loader, flags: &PlotFlags, path: &Path) -> Result<Drawn, CliError> {
    reject_flags(flags, "this is a stored result", &["--seeds", "--seed", "--set", "--vary"])?;
    reject_sweep_flags(flags, "this is a stored result")?;
    let result = RunResult::read(loader, path)?;
    if flags.kind == Some(PlotKind::Cdf) && result.seeds.is_none() {
        return Err(no_figure(flags, "this is the result of one run, and a distribution needs many; run it with --seeds"));
    }
    let group = Group {
        name: String::new(),
        label: String::new(),
        plan: result.plan.clone(),
        first_seed: result.first_seed,
        seeds: result.seeds,
        notes: Vec::new(),
        run_error: Box::new(|seed, failure| result.run_error(seed, failure)),
    };
    let drawn = draw_groups(flags, &mut [group])?;
    result.check_digest(drawn.digest)?;
    Ok(drawn)
}

fn reject_sweep_flags(flags: &PlotFlags, reason: &str) -> Result<(), CliError> {
    match flags.kind {
        Some(PlotKind::Metrics) => {
            reject_flags(flags, "the figure shows metrics over time", &["--x", "--by", "--at", "--fit", NAMED_BOUND])
        }
        Some(PlotKind::Cdf) => {
            reject_flags(flags, "the figure shows a distribution", &["--x", "--by", "--at", "--fit", NAMED_BOUND])
        }
        Some(_) if !flags.y.is_empty() => reject_flags(flags, "only --kind cdf, metrics and sweep draw any metric", &["--y"]),
        _ => reject_flags(flags, reason, &["--x", "--y", "--by", "--at", "--fit", NAMED_BOUND]),
    }
}

/// The runs of one labelled line.
struct Group<'a> {
    /// Its text in the data.
    name: String,
    /// Its text in the figure.
    label: String,
    plan: Plan,
    first_seed: u64,
    /// `None` for a single run.
    seeds: Option<u64>,
    run_error: Box<RunError<'a>>,
    /// Those of each run, once it has run.
    notes: Vec<RunNotes>,
}

impl Group<'_> {
    fn run<T: Send>(
        &mut self,
        flags: &PlotFlags,
        extract: impl Fn(&RunReport<'_>) -> T + Sync,
    ) -> Result<(String, Vec<T>), CliError> {
        warn_unless_repeating(self.seeds.map(|_| &self.plan));
        let extract =
            |report: &RunReport<'_>| (extract(report), RunNotes { caveats: report.run_caveats(), ..RunNotes::default() });
        let runs =
            extract_from_seeds(&self.plan, self.first_seed, self.seeds.unwrap_or(1), flags.threads, &self.run_error, extract)?;
        let (runs, notes) = runs.into_iter().unzip();
        self.notes = notes;
        Ok((self.label.clone(), runs))
    }
}

/// Draws the runs under the labels of their groups, and for the data under their names. `text` is the value that the chart shows,
/// if the user wrote one.
fn draw_with_data<T>(
    groups: &[Group<'_>],
    mut runs: Vec<(String, Vec<T>)>,
    text: &str,
    digest: Digest,
    draw: impl Fn(&[(String, Vec<T>)]) -> Result<Chart, String>,
) -> Result<Drawn, String> {
    let draw_with_caveats = |runs: &[(String, Vec<T>)]| {
        let mut chart = draw(runs)?;
        chart.add_caveats(caveats_of_runs(groups.iter().flat_map(|group| &group.notes), text));
        Ok::<Chart, String>(chart)
    };
    let chart = draw_with_caveats(&runs)?;
    runs.iter_mut().zip(groups).for_each(|((name, _), group)| name.clone_from(&group.name));
    let has_labels = groups.iter().any(|group| group.label != group.name);
    let data = has_labels.then(|| draw_with_caveats(&runs)).transpose()?;
    Ok(Drawn { chart, data, digest })
}

/// Computes the digest as `quorate run` prints it: combined for `--seeds` or several runs, and otherwise that of the single run.
fn result_digest<T>(groups: &[(String, Vec<T>)], digest_of: fn(&T) -> Digest, is_combined: bool) -> Digest {
    let digests: Vec<Digest> = groups.iter().flat_map(|(_, runs)| runs).map(digest_of).collect();
    if is_combined || digests.len() > 1 { combined_digest(&digests) } else { digests[0] }
}

/// Runs the groups, and draws the kind of figure that `--kind` selects, or else the default for these runs.
fn draw_groups(flags: &PlotFlags, groups: &mut [Group<'_>]) -> Result<Drawn, CliError> {
    let kind = match flags.kind {
        None if groups[0].plan.settings.monitoring.is_none() => None,
        None | Some(PlotKind::Metrics) => return draw_metrics(flags, groups, &flags.y),
        Some(PlotKind::Cdf) => return draw_distribution(flags, groups),
        Some(PlotKind::Convergence) => Some(FigureKind::Convergence),
        Some(PlotKind::Latency) => Some(FigureKind::Latency),
        Some(PlotKind::Percentiles) => Some(FigureKind::Percentiles),
        Some(PlotKind::Availability) => Some(FigureKind::Availability),
        Some(PlotKind::Sweep) => {
            return Err(CliError::Input("--kind sweep: no key is varied; add --vary KEY=A,B,C".to_string()));
        }
        Some(PlotKind::Claims | PlotKind::Costs) => {
            return Err(CliError::Input("--kind: only tables have claims and costs; see quorate list tables".to_string()));
        }
    };
    let runs = groups.iter_mut().map(|group| group.run(flags, RunData::of)).collect::<Result<Vec<_>, _>>()?;
    let (plan, digest) = (&groups[0].plan, result_digest(&runs, |run| run.digest, groups[0].seeds.is_some()));
    match kind {
        Some(kind) => {
            draw_with_data(groups, runs, "", digest, |runs| draw(kind, plan, runs)).map_err(|reason| no_figure(flags, &reason))
        }
        // Runs without operations or updates, such as elections, still have messages to show.
        None => draw_with_data(groups, runs, "", digest, |runs| default_chart(plan, runs))
            .or_else(|_| draw_metrics(flags, groups, &["rate(messages.total)".to_string()])),
    }
}

fn draw_distribution(flags: &PlotFlags, groups: &mut [Group<'_>]) -> Result<Drawn, CliError> {
    let text = super::distributed_metric(flags)?;
    let figures: Vec<_> = groups.iter_mut().map(|group| DistributionFigure::new(&mut group.plan, text)).collect();
    let figure = figures[0].as_ref().map_err(|reason| CliError::Input(format!("--y {text}: {reason}")))?;
    groups.iter_mut().for_each(|group| _ = group.seeds.get_or_insert(super::SEEDS_DEFAULT));
    let runs = groups.iter_mut().zip(&figures).map(|(group, own)| {
        // Another protocol may lack the metric.
        group.run(flags, |report| (report.outcome.digest, own.as_ref().ok().and_then(|own| report.metric(own.metric()))))
    });
    let runs = runs.collect::<Result<Vec<_>, _>>()?;
    let values: Vec<_> = runs.iter().map(|(name, runs)| (name.clone(), runs.iter().map(|(_, value)| *value).collect())).collect();
    let digest = result_digest(&runs, |(digest, _)| *digest, true);
    let drawn = draw_with_data(groups, values, text, digest, |values| figure.draw(&groups[0].plan.name, values));
    drawn.map_err(|reason| no_figure(flags, &reason))
}

fn draw_metrics(flags: &PlotFlags, groups: &mut [Group<'_>], chosen: &[String]) -> Result<Drawn, CliError> {
    let figures = groups.iter_mut().map(|group| MetricsFigure::new(&mut group.plan, chosen));
    let figures = figures.collect::<Result<Vec<_>, _>>().map_err(|reason| CliError::Input(format!("--y: {reason}")))?;
    if !figures.iter().all(|figure| figure.has_same_panels(&figures[0])) {
        return Err(no_figure(flags, "--vary changes the metrics or the alerts; choose common ones with --y"));
    }
    let runs = groups.iter_mut().zip(&figures).map(|(group, figure)| group.run(flags, |report| figure.measure(report)));
    let runs = runs.collect::<Result<Vec<_>, _>>()?;
    let digest = result_digest(&runs, |run| run.digest, groups[0].seeds.is_some());
    draw_with_data(groups, runs, "", digest, |runs| figures[0].draw(runs)).map_err(|reason| no_figure(flags, &reason))
}

fn no_figure(flags: &PlotFlags, reason: &str) -> CliError {
    CliError::Input(format!("{}: {reason}", flags.input.to_text()))
}
