//! Draws distributions: of runs, or from the stored rows of a sweep.

use super::run_groups::RunGroups;
use super::{Drawn, SEEDS_DEFAULT, caveat_lines, no_figure};
use crate::flags::{PlotFlags, PlotIndividuals, PlotKind};
use crate::sweeps::read::Results;
use crate::terminal::CliError;
use quorate_lab_core::figures::distribution::{
    DistributionFigure, Meters, Reading, RunReadings, Samples, Shape, Variable, measure_variables, split_measures,
};
use quorate_lab_core::figures::sweep::distribution::stored_variable;
use quorate_lab_core::figures::{Chart, Group, Place, SweepMeasure, SweepSource};
use quorate_run::measure::Caveats;
use quorate_scenario::events::Individuals;
use quorate_scenario::plan::Plan;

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
}

/// `can_add_seeds` is false for a stored result.
pub(super) fn draw_runs(flags: &PlotFlags, groups: &mut RunGroups<'_>, can_add_seeds: bool) -> Result<Drawn, CliError> {
    let PlannedDistribution { figure, meters, is_over_runs } = PlannedDistribution::new(flags, &mut groups.plans)?;
    if is_over_runs && !can_add_seeds {
        return Err(no_figure(flags, "this is the result of one run, and a distribution needs many; run it with --seeds"));
    }
    if is_over_runs {
        groups.set_default_seeds(SEEDS_DEFAULT);
    }
    let add = |samples: &mut Samples, run: Result<RunReadings, String>| {
        figure.add_run(samples, run.map_err(|reason| no_figure(flags, &reason))?);
        Ok(())
    };
    let samples = groups.fold(flags.threads, |index, report| meters[index].read(report), add)?;
    Ok(groups.finish(figure.draw(&samples).map_err(|reason| no_figure(flags, &reason))?, &flags.y))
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
    let mut readers = Vec::from_iter(measures.iter().map(|measure| results.reader(measure.source_columns())));
    let (mut groups, mut caveats) = (Vec::new(), Caveats::default());
    for (point, place) in places {
        let rows = results.manifest.rows_of(point);
        let mut columns = vec![Vec::new(); measures.len()];
        for (index, (measure, reader)) in measures.iter().zip(&mut readers).enumerate() {
            reader.seek(rows.start);
            while let Some(block) = reader.next(rows.end)? {
                if index == 0 {
                    reader.notes(&block)?.iter().for_each(|notes| caveats.add_run(0, &notes.caveats));
                }
                columns[index].extend(measure.evaluate(point, block).values.into_iter().flatten());
            }
        }
        let mut samples = Samples::default();
        for run in 0..results.manifest.seeds as usize {
            let readings = columns.iter().map(|values| Reading::OfRun(values[run])).collect();
            figure.add_run(&mut samples, RunReadings { readings, is_overloaded: false });
        }
        groups.push(Group { place, runs: samples });
    }
    let mut chart = figure.draw(&groups).map_err(CliError::Input)?;
    chart.add_caveats(caveat_lines(&caveats, &flags.y));
    Ok(chart)
}
