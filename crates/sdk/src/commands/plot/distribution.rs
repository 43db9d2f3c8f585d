//! Draws distributions: of runs, or from the stored rows of a sweep.

use super::run_groups::RunGroups;
use super::{Drawn, caveat_lines, no_figure};
use crate::flags::{PlotFlags, PlotIndividuals, PlotKind};
use crate::resources::spill;
use crate::sweeps::measures::read_point;
use crate::sweeps::read::Results;
use crate::terminal::CliError;
use quorate_lab_core::figures::distribution::{
    DistributionFigure, Meters, Reading, RunReadings, Samples, Shape, Variable, measure_variables, split_measures,
};
use quorate_lab_core::figures::sweep::distribution::stored_variable;
use quorate_lab_core::figures::{Chart, Group, Place, SweepMeasure, SweepSource};
use quorate_lab_core::sweep::point_measures::PointMeasures;
use quorate_run::judge::RunSet;
use quorate_run::run::RunReport;
use quorate_run::value::{Caveats, RunRow};
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::distribution::Individuals;

/// What the flags may mean, in order of preference. `None` stands for runs.
fn candidates(flags: &PlotFlags) -> Vec<Option<Individuals>> {
    match (flags.over, flags.kind) {
        (Some(PlotIndividuals::Runs), _) => vec![None],
        (Some(PlotIndividuals::Operations), _) => vec![Some(Individuals::Operations)],
        (Some(PlotIndividuals::Messages), _) => vec![Some(Individuals::Messages)],
        (Some(PlotIndividuals::Nodes), _) => vec![Some(Individuals::Nodes)],
        (Some(PlotIndividuals::Receivers), _) => vec![Some(Individuals::Receivers)],
        (Some(PlotIndividuals::Events), _) | (None, Some(PlotKind::Latency)) => vec![Some(Individuals::Events)],
        (None, Some(PlotKind::Percentiles)) => vec![Some(Individuals::Events), None],
        (None, _) => vec![None],
    }
}

fn measure_texts(flags: &PlotFlags, over: Option<Individuals>) -> Result<Vec<&str>, String> {
    match (split_measures(&flags.y)?, over) {
        (texts, _) if !texts.is_empty() => Ok(texts),
        (_, Some(individuals)) => Ok(vec![individuals.default_measure()]),
        (_, None) => Err("a distribution over runs needs a metric, such as --y convergence.time; for one within runs, add \
                          --over operations, messages or nodes"
            .to_string()),
    }
}

fn figure_of(flags: &PlotFlags, scenario: &str, variables: Vec<Variable>) -> DistributionFigure {
    DistributionFigure {
        shape: if flags.kind == Some(PlotKind::Percentiles) { Shape::Percentiles } else { Shape::Cumulative },
        scenario: scenario.to_string(),
        variables,
        has_panel_for_each_measure: flags.options().has_panel_for_each_measure(),
    }
}

/// A figure whose plans measure what it shows.
pub(super) struct PlannedDistribution {
    figure: DistributionFigure,
    /// Those of each plan.
    meters: Vec<Meters>,
    is_over_runs: bool,
}

impl PlannedDistribution {
    pub(super) fn new(flags: &PlotFlags, plans: &mut Vec<Plan>) -> Result<PlannedDistribution, CliError> {
        let mut first_error = None;
        for over in candidates(flags) {
            let mut measuring = plans.clone();
            match measure_texts(flags, over).and_then(|texts| measure_variables(&mut measuring, &texts, over)) {
                Ok((variables, meters)) => {
                    *plans = measuring;
                    let figure = figure_of(flags, &plans[0].name, variables);
                    return Ok(PlannedDistribution { figure, meters, is_over_runs: over.is_none() });
                }
                Err(error) => _ = first_error.get_or_insert(error),
            }
        }
        Err(CliError::Input(first_error.expect("the flags have at least one meaning")))
    }

    /// `None` for a distribution over runs.
    pub(super) fn meters_within_runs(self) -> Option<Vec<Meters>> {
        if self.is_over_runs { None } else { Some(self.meters) }
    }
}

/// `can_add_seeds` is false for a stored result.
pub(super) fn draw_runs(flags: &PlotFlags, groups: &mut RunGroups<'_>, can_add_seeds: bool) -> Result<Drawn, CliError> {
    let PlannedDistribution { figure, meters, is_over_runs } = PlannedDistribution::new(flags, &mut groups.plans)?;
    if is_over_runs && !can_add_seeds {
        return Err(no_figure(flags, "this is the result of one run, and a distribution needs many; run it with --seeds"));
    }
    if is_over_runs {
        groups.prepare_for_statistics();
    }
    let start = |index: usize| {
        let mut runs = spill::run_set();
        meters[index].means().for_each(|(_, mean)| runs.add_measure(mean.clone()));
        (Samples::default(), runs)
    };
    let extract = |index: usize, report: &RunReport<'_>, row: Option<RunRow>| (meters[index].read(report, row.as_ref()), row);
    let add = |(samples, runs): &mut (Samples, RunSet<'_>), (readings, row): (Result<RunReadings, String>, Option<RunRow>)| {
        figure.add_run(samples, readings.map_err(|reason| no_figure(flags, &reason))?);
        row.iter().try_for_each(|row| runs.add_run(row)).map_err(spill::error)
    };
    let without_row = |(readings, digest, caveats)| ((readings, None), digest, caveats);
    let known = std::mem::take(&mut groups.known_readings).into_iter();
    let known = known.map(|runs| runs.map(|runs| Vec::from_iter(runs.into_iter().map(without_row))));
    let (mut samples, mut means) = (Vec::new(), vec![Vec::new(); figure.variables.len()]);
    for (Group { place, runs: (own_samples, runs) }, meters) in
        groups.fold(flags.threads, known, start, extract, add)?.into_iter().zip(&meters)
    {
        samples.push(Group { place, runs: own_samples });
        for (index, (variable, _)) in meters.means().enumerate() {
            means[variable].push(runs.estimate(index).map_err(spill::error)?);
        }
    }
    let chart = figure.draw(&samples).map_err(|reason| no_figure(flags, &reason))?;
    Ok(groups.finish(chart, &flags.y, figure.caveats_on_phase(&means)))
}

/// The variables with their measures, if the figure is over runs and the rows of the sweep have all of them.
pub(super) fn stored_variables(flags: &PlotFlags, source: SweepSource<'_>) -> Option<Vec<(Variable, SweepMeasure)>> {
    let texts = measure_texts(flags, None).ok().filter(|_| candidates(flags) == [None] && flags.seeds.is_none())?;
    texts.iter().map(|text| stored_variable(source, text).ok()).collect()
}

/// Unlike the other figures of a sweep, this keeps a value of each run in memory.
pub(super) fn draw_rows(
    flags: &PlotFlags,
    results: &Results,
    variables: Vec<(Variable, SweepMeasure)>,
    places: Vec<(u64, Place)>,
) -> Result<Chart, CliError> {
    let (variables, measures): (Vec<_>, Vec<_>) = variables.into_iter().unzip();
    let figure = figure_of(flags, &results.manifest.scenario, variables);
    let measures = Vec::from_iter(&measures);
    let all_measures = places.iter().map(|(point, _)| PointMeasures::of(&measures, *point));
    let mut reader = results.reader(PointMeasures::columns(&results.manifest, all_measures));
    let (mut groups, mut means, mut caveats) = (Vec::new(), vec![Vec::new(); measures.len()], Caveats::default());
    for (point, place) in places {
        let (of_point, mut samples) = (PointMeasures::of(&measures, point), Samples::default());
        let own_means = of_point.measures.clone();
        let estimator = read_point(results, &mut reader, of_point, |run| {
            let readings = own_means.iter().map(|mean| Reading::OfRun(mean.read(run).and_then(|value| value.listed))).collect();
            figure.add_run(&mut samples, RunReadings { readings, is_overloaded: false });
            caveats.add_run(0, &run.notes.notes);
        })?;
        means.iter_mut().zip(estimator.values().map_err(spill::error)?).for_each(|(means, mean)| means.push(mean));
        groups.push(Group { place, runs: samples });
    }
    let mut chart = figure.draw(&groups).map_err(CliError::Input)?;
    chart.add_caveats([figure.caveats_on_phase(&means), caveat_lines(&caveats, &flags.y)].concat());
    Ok(chart)
}
