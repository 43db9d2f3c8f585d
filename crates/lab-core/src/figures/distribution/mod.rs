//! Plots the distributions of measures: over runs, or pooled over the operations, messages or nodes of runs.

mod drawing;
mod sample;
mod variable;

use super::{Chart, Group, OVERLOADED_METRIC};
use quorate_run::estimate::{Estimate, Measure};
use quorate_run::run::RunReport;
use quorate_run::value::RunRow;
use quorate_scenario::arithmetic::list::split_list;
use quorate_scenario::expect::RunResults;
use quorate_scenario::plan::Plan;
use quorate_scenario::plan::distribution::Individuals;
use sample::Sample;
use variable::Meter;
pub(super) use variable::NO_STATISTIC;
pub use variable::{Reading, Variable};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Shape {
    /// The share of the individuals up to each value.
    Cumulative,
    /// The value of each percentile, on an axis that magnifies the tail.
    Percentiles,
}

/// A figure of distributions, before the runs.
#[derive(Clone, PartialEq, Debug)]
pub struct DistributionFigure {
    pub shape: Shape,
    pub scenario: String,
    /// Not empty.
    pub variables: Vec<Variable>,
    pub has_panel_for_each_measure: bool,
}

/// Reads all variables of a figure from the runs of one plan.
#[derive(Clone, Default, Debug)]
pub struct Meters(Vec<Meter>);

/// What one run adds to a figure.
pub struct RunReadings {
    /// One for each variable.
    pub readings: Vec<Reading>,
    pub is_overloaded: bool,
}

/// What the runs of one group add to a figure.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Samples {
    /// One for each variable.
    samples: Vec<Sample>,
    run_count: u64,
    overloaded_count: u64,
}

/// Splits the lists of `--y` into measures.
///
/// # Errors
/// Fails if a measure is empty or repeated, or if they are too many to tell apart.
pub fn split_measures(lists: &[String]) -> Result<Vec<&str>, String> {
    let texts = Vec::from_iter(lists.iter().flat_map(|list| split_list(list)));
    if let Some(index) = (0..texts.len()).find(|index| texts[*index].is_empty() || texts[..*index].contains(&texts[*index])) {
        return Err(format!("--y {}: measure {} is empty, or appears twice", lists.join(","), index + 1));
    }
    super::check_measure_count(texts.len()).map(|()| texts)
}

/// Makes the runs of all plans measure `texts`, for each of the individuals or else for each run. Returns the meters of each plan.
///
/// # Errors
/// Fails if a measure suits none of the plans. Their protocols may differ, so it need not suit all.
pub fn measure_variables(
    plans: &mut [Plan],
    texts: &[&str],
    over: Option<Individuals>,
) -> Result<(Vec<Variable>, Vec<Meters>), String> {
    assert!(!plans.is_empty(), "a figure has at least one group");
    let (mut variables, mut meters) = (Vec::new(), vec![Meters::default(); plans.len()]);
    for text in texts {
        let results = Vec::from_iter(plans.iter_mut().map(|plan| Variable::measure(plan, text, over)));
        let chosen = results.iter().find(|result| result.is_ok()).unwrap_or(&results[0]);
        variables.push(chosen.as_ref().map_err(|reason| format!("--y {text}: {reason}"))?.0.clone());
        for (Meters(meters), result) in meters.iter_mut().zip(results) {
            meters.push(result.map_or(Meter::Absent, |(_, meter)| meter));
        }
    }
    Ok((variables, meters))
}

impl Meters {
    /// The mean of each variable that is over runs, with the index of that variable.
    pub fn means(&self) -> impl Iterator<Item = (usize, &Measure)> {
        self.0
            .iter()
            .enumerate()
            .filter_map(|(index, meter)| if let Meter::OfRun(mean) = meter { Some((index, &**mean)) } else { None })
    }

    /// A figure over runs needs the `row` of the report.
    ///
    /// # Errors
    /// Fails if the run cannot tell the values of a variable.
    pub fn read(&self, report: &RunReport<'_>, row: Option<&RunRow>) -> Result<RunReadings, String> {
        let readings = self.0.iter().map(|meter| meter.read(report, row)).collect::<Result<_, _>>()?;
        Ok(RunReadings { readings, is_overloaded: report.metric(OVERLOADED_METRIC) == Some(1.0) })
    }
}

impl DistributionFigure {
    /// Memory grows with the runs only for a distribution over them, and for the intervals of percentiles.
    pub fn add_run(&self, samples: &mut Samples, run: RunReadings) {
        assert_eq!(run.readings.len(), self.variables.len(), "a run has a reading for each variable");
        samples.samples.resize_with(self.variables.len(), Sample::default);
        for (sample, reading) in samples.samples.iter_mut().zip(run.readings) {
            sample.add(reading, self.shape == Shape::Percentiles);
        }
        samples.run_count += 1;
        samples.overloaded_count += u64::from(run.is_overloaded);
    }

    /// The caveats on the variables that the fixed time of a fault biases. `means` has those of all groups, for each variable.
    pub fn caveats_on_phase(&self, means: &[Vec<Estimate>]) -> Vec<String> {
        let caveat = |(variable, means): (&Variable, &Vec<Estimate>)| {
            Some(format!("the mean of {}: {}", variable.text, Estimate::pooled_note_on_phase(means)?))
        };
        self.variables.iter().zip(means).filter_map(caveat).collect()
    }

    /// Draws a curve for each group and variable. Each group has at least one run.
    ///
    /// # Errors
    /// Fails if a variable has no value in any group.
    pub fn draw(&self, groups: &[Group<Samples>]) -> Result<Chart, String> {
        drawing::draw(self, groups)
    }
}
