//! Plots availability over time, with the fault periods below. Availability in a time slice is the fraction of pending operations
//! that succeed in that slice. An operation is pending until its response arrives, so an outage is visible even if every retry
//! eventually succeeds.

use super::group::{captioned_curve, panels};
use super::run_data::{RunData, RunGroup};
use super::{Chart, band_of_runs, fault_lane, format_seed_count};
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::{Nanos, Time, seconds};
use quorate_figure::{Axis, Mark, Plot, Point, Scale, Unit};
use quorate_scenario::numbers::format_nanos;
use quorate_scenario::plan::Plan;
use quorate_scenario::statistics::sorted;

/// Draws a line for each group of runs, with the fault periods below if they are the same in all runs.
pub(super) fn draw(plan: &Plan, groups: &[RunGroup]) -> Result<Chart, String> {
    let all_runs = || groups.iter().flat_map(|group| &group.runs);
    let Some(slice_length) = all_runs().map(|run| run.availability.slice_length).filter(|length| *length > 0).max() else {
        return Err("clients sent no operations, so availability is undefined; try --kind convergence".to_string());
    };
    let curve = |(group, style): (&RunGroup, usize)| {
        captioned_curve(&group.place.line, "all operations", style, Mark::Steps, availability_points(&group.runs, slice_length))
    };
    let end = all_runs().map(|run| run.ended.seconds()).fold(0.0, f64::max);
    let x = Axis::new("time since the start", Unit::Seconds, Scale::Linear).with_tight_ends().including([0.0, end]);
    let y = Axis::new("pending operations that succeed", Unit::Share, Scale::Linear).including([0.0, 1.0]);
    let (mut plots, mut are_faults_equal) = (Vec::new(), true);
    for (caption, groups) in panels(groups) {
        let mut plot = Plot::new(x.clone(), y.clone(), groups.iter().zip(0..).map(curve).collect());
        let faults = &groups[0].runs[0].faults;
        match groups.iter().flat_map(|group| &group.runs).all(|run| run.faults == *faults) {
            true => plot.lanes = faults.iter().map(fault_lane).collect(),
            false => are_faults_equal = false,
        }
        plots.push(plot.in_panel(caption, 0));
    }
    let runs_per_group = all_runs().count() / groups.len();
    let mut note = format!("Scenario {}, {}.", plan.name, format_seed_count(runs_per_group as u64));
    if !all_runs().all(|run| run.availability.is_complete()) {
        note += &format!(
            " An operation counts in each {} in which it waits, so slow answers lower the curve too.",
            format_nanos(slice_length)
        );
    }
    if !are_faults_equal {
        note += " Faults are not shown: they differ between seeds.";
    }
    if runs_per_group > 1 {
        note += " Band: 90 % of the runs.";
    }
    let title =
        if plots.iter().all(|plot| plot.lanes.is_empty()) { "Availability over time" } else { "Availability during faults" };
    Ok(Chart::new(title, note, plots))
}

/// The minimum average number of operations per slice. With fewer, the fraction would be mostly noise.
const OPERATIONS_PER_SLICE_MIN: u64 = 12;
/// The allowed numbers of slices per run. Each doubles the previous, so finer slices can be merged to match a coarser run.
const SLICE_COUNTS: [u64; 4] = [25, 50, 100, 200];

/// The operation counts of one run, in time slices of equal length.
#[derive(Clone, PartialEq, Default, Debug)]
pub(super) struct Availability {
    /// 0 if there were no operations.
    slice_length: Nanos,
    slices: Vec<SliceCounts>,
}

/// How many operations were pending during a slice, and how many succeeded in it.
#[derive(Clone, Copy, PartialEq, Default, Debug)]
struct SliceCounts {
    pending: u64,
    succeeded: u64,
}

impl SliceCounts {
    fn sum(slices: &[SliceCounts]) -> SliceCounts {
        let sum = |count: fn(&SliceCounts) -> u64| slices.iter().map(count).sum();
        SliceCounts { pending: sum(|slice| slice.pending), succeeded: sum(|slice| slice.succeeded) }
    }

    fn success_share(&self) -> f64 {
        self.succeeded as f64 / self.pending as f64
    }
}

impl Availability {
    pub(super) fn of(outcome: &Outcome, duration: Nanos) -> Availability {
        let request_count = outcome.operations.iter().filter(|operation| operation.invoked().is_some()).count() as u64;
        if request_count == 0 {
            return Availability::default();
        }
        let has_enough = |slice_count: &u64| request_count >= slice_count * OPERATIONS_PER_SLICE_MIN;
        let slice_count = SLICE_COUNTS.into_iter().rev().find(has_enough).unwrap_or(SLICE_COUNTS[0]);
        let slice_length = (duration / slice_count).max(1);
        let mut slices = vec![SliceCounts::default(); (outcome.ended.0 / slice_length + 1) as usize];
        let last = slices.len() - 1;
        let slice_at = |at: Time| ((at.0 / slice_length) as usize).min(last);
        for operation in &outcome.operations {
            let Some(invoked) = operation.invoked() else { continue };
            let (mut from, to) = (slice_at(invoked), slice_at(operation.ended().unwrap_or(outcome.ended)));
            // If an operation began in the second half of a slice, do not count it as pending in that slice: its response may
            // simply be in flight.
            if from < to && (from as u64 + 1) * slice_length - invoked.0 <= slice_length / 2 {
                from += 1;
            }
            slices[from..=to].iter_mut().for_each(|slice| slice.pending += 1);
            slices[to].succeeded += u64::from(operation.status == OperationStatus::Ok);
        }
        // The instant at which the run ends does not count as a slice of its own.
        if outcome.ended.0.is_multiple_of(slice_length) && last > 0 {
            let last_two = slices.split_off(last - 1);
            slices.push(SliceCounts::sum(&last_two));
        }
        Availability { slice_length, slices }
    }

    /// Whether there were operations, and at least 99 % of those pending in each slice succeeded in it.
    pub(super) fn is_complete(&self) -> bool {
        self.slice_length > 0 && self.slices.iter().all(|slice| slice.succeeded * 100 >= slice.pending * 99)
    }

    /// Merges adjacent slices into slices of the given length.
    fn merged_slices(&self, slice_length: Nanos) -> Vec<SliceCounts> {
        self.slices.chunks((slice_length / self.slice_length).max(1) as usize).map(SliceCounts::sum).collect()
    }
}

/// Returns the success fraction of each nonempty slice, pooled over the runs, with a band that shows the variation between runs.
fn availability_points(runs: &[RunData], slice_length: Nanos) -> Vec<Point> {
    let runs_with_operations = runs.iter().map(|run| &run.availability).filter(|availability| availability.slice_length > 0);
    let slices_by_run: Vec<_> = runs_with_operations.map(|availability| availability.merged_slices(slice_length)).collect();
    let slice_count = slices_by_run.iter().map(Vec::len).max().unwrap_or(0);
    let mut points: Vec<Point> = Vec::new();
    for index in 0..slice_count {
        let counts = slices_by_run.iter().filter_map(|slices| slices.get(index).copied());
        let counts: Vec<SliceCounts> = counts.filter(|counts| counts.pending > 0).collect();
        if counts.is_empty() {
            continue;
        }
        let shares = sorted(&counts.iter().map(SliceCounts::success_share).collect::<Vec<_>>());
        let interval = (runs.len() > 1).then(|| band_of_runs(&shares));
        points.push(
            Point::new(seconds(slice_length * index as u64), SliceCounts::sum(&counts).success_share()).with_interval(interval),
        );
    }
    // A step curve needs one more point to close the last slice.
    points.extend(points.last().map(|last| Point { x: last.x + seconds(slice_length), ..*last }));
    points
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::figures::RunData;
    use quorate_run::run::{Verify, run_seed};
    use quorate_scenario::scenario::parse_with;
    use quorate_scenario::text::{Files, Source};

    /// The leader is down for 3 of 10 seconds, and clients send an operation every 20 ms.
    #[test]
    fn outages_are_visible_even_if_every_operation_finally_succeeds() {
        let text = "schema = 1\nname = \"x\"\nduration = \"10s\"\nnodes = 3\n[protocol.raft]\n[[faults]]\nat = \"4s\"\nfor = \"3s\"\n\
            crash = [0, 1]\n[[workload.clients]]\nat = \"2s\"\nrate = \"50/s\"\ntimeout = \"8s\"\n\
            [workload.clients.retries]\nattempts = 100\npatience = \"100ms\"\nelsewhere = true\n";
        let plan = parse_with(
            &quorate_protocols::registry::builtin(),
            &Source { name: "x.toml".to_string(), bytes: text.as_bytes() },
            &[],
            &Files::default(),
        )
        .unwrap();
        let run = RunData::of(&run_seed(&plan, 1, Verify::IfExpected).unwrap());
        assert_eq!(run.faults, [("crash", vec![(Time(4_000_000_000), Time(7_000_000_000))])]);
        let points = availability_points(std::slice::from_ref(&run), run.availability.slice_length);
        let share = |at: f64| points.iter().rfind(|point| point.x <= at).unwrap().y;
        assert_eq!((share(3.0), share(5.5), share(9.5)), (1.0, 0.0, 1.0), "{points:?}");
    }
}
