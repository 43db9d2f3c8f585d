//! The metrics and evidence of `clock-sync`. Errors and skews leave out the time servers.

use super::accuracy::{ErrorCurve, errors_at, mean_error, skew_at};
use super::actor::Node;
use super::bound;
use super::message::Fact;
use crate::ns::Ns;
use quorate::measurements::mean;
use quorate::prelude::*;

/// The mean skew uses this many equidistant instants. A prime number rarely keeps step with the polls.
const INSTANT_COUNT: u64 = 251;
/// The number of clocks that the evidence lists.
const LISTED_CLOCKS_MAX: usize = 20;

pub(super) fn report(run: &RunView<'_, Node>, report: &mut Report) {
    report.judge_first([(bound::ERROR_BOUNDED, bound::check(run, &report.outcome))]);
    let (curves, end) = (ErrorCurve::all_of(run), report.outcome.ended);
    report.metrics = measure(run, &curves, end);
    report.evidence = run.details_if_requested(|| {
        let clocks = curves.iter().filter_map(|curve| {
            let (first, last) = (curve.points.first()?.1, curve.error_at(end)?);
            Some(json!({ "node": curve.node.0, "first_error_s": first.seconds(), "last_error_s": last.seconds() }))
        });
        json!({ "clocks": clocks.take(LISTED_CLOCKS_MAX).collect::<Vec<_>>() })
    });
}

#[metrics(pub(super) METRICS)]
fn measure(run: &RunView<'_, Node>, curves: &[ErrorCurve], end: Time) -> Measurements {
    let from = Time(run.options.warm_up);
    let step = end.since(from) / INSTANT_COUNT;
    let instants = (0..INSTANT_COUNT).map(|index| from + step * index + step / 2).filter(|at| *at < end);
    let readings = curves.iter().flat_map(|curve| &curve.points).filter(|(at, _)| *at >= from);
    /// The distance of a synchronised clock from the true time: mean over nodes and time
    seconds!("clock.error", mean_error(curves, from, end));
    /// The largest distance of a synchronised clock from the true time
    seconds!("clock.error_max", readings.map(|(_, error)| error.abs()).max().map(Ns::seconds));
    /// The largest distance from the true time among the last readings of the synchronised clocks
    #[total]
    seconds!("clock.error_final", errors_at(curves, end).map(Ns::abs).max().map(Ns::seconds));
    /// The difference between the fastest and the slowest synchronised clock: mean over time
    seconds!("clock.skew", mean(instants.filter_map(|at| skew_at(curves, at)).map(Ns::seconds)));
    /// The difference between the fastest and the slowest synchronised clock, at their last readings
    #[total]
    seconds!("clock.skew_final", skew_at(curves, end).map(Ns::seconds));

    let claims = || bound::claims(run).filter(|claim| claim.at >= from);
    let estimates = || claims().filter(|claim| claim.is_estimate);
    /// The mean error bound of the time that a poll finds
    #[total]
    seconds!("clock.bound", mean(estimates().map(|claim| claim.bound.seconds())));
    /// The largest error bound that a node states for its clock, with drift and unfinished slewing
    seconds!("clock.bound_max", claims().map(|claim| claim.bound).max().map(Ns::seconds));
    /// The largest quotient of the true error of a poll and its bound
    number!("clock.bound_used", estimates().map(|claim| claim.error.seconds() / claim.bound.seconds()).reduce(f64::max));
    /// Adjustments that set a clock instead of slewing it
    count!("clock.steps", run.facts.iter().filter(|(_, _, fact)| matches!(fact, Fact::Stepped { .. })).count());
    /// Clocks that polls left out as outliers, summed over the polls
    count!("clock.discarded", run.facts.iter().filter(|(_, _, fact)| matches!(fact, Fact::Discarded { .. })).count());
    /// Pairs of nodes between which a message was sent
    count!("clock.links", run.monitor.links.len());
    /// Nodes that run at the end, are no time servers, and have not adjusted their clocks since their last start
    #[harm]
    count!("clock.unsynchronised", count_unsynchronised(run));
}

fn count_unsynchronised(run: &RunView<'_, Node>) -> usize {
    run.live().filter(|(node, actor)| !run.options.is_server(NodeId(*node)) && !actor.clock.is_adjusted()).count()
}
