//! Completes the outcome of a run with what reads and probes have shown of the nodes' states.

use super::Run;
use crate::events::NodeFact;
use quorate_engine::convergence::ConvergenceOutcome;
use quorate_engine::convergence::arrivals::HeadlineWaits;
use quorate_engine::events::EventValues;
use quorate_engine::headlines::OutsideView;
use quorate_engine::notes::Note;
use quorate_engine::outcome::Outcome;
use quorate_engine::{Nanos, NodeId, Time};

pub(crate) struct Observation {
    convergence: Option<ConvergenceOutcome>,
    /// The nodes may have agreed this much earlier than was seen.
    resolution: Nanos,
    propagation: EventValues,
    catch_up: EventValues,
    view: OutsideView,
}

impl Observation {
    /// `probed` is what the probes show. Both it and the reads count only if the run is complete.
    pub(crate) fn of(run: &Run<'_>, probed: Option<ConvergenceOutcome>, facts: &[(Time, NodeId, NodeFact)]) -> Observation {
        let (options, is_complete) = (run.options, run.outcome.violations.is_empty());
        let read = is_complete.then(|| run.convergence()).flatten();
        let (convergence, resolution) = if run.has_probes() {
            // Only the reads of clients show that an acknowledged update is missing.
            let missing = read.map_or(0, |read| read.missing);
            (probed.map(|probed| ConvergenceOutcome { missing, ..probed }), options.probe_interval)
        } else {
            let uncertain = read.as_ref().and_then(|read| read.since).zip(run.last_known_difference());
            (read, uncertain.map_or(0, |(since, differed)| since.0.saturating_sub(differed.0)))
        };
        let arrivals = (is_complete && run.has_probes()).then(|| run.arrivals(facts));
        let view = OutsideView {
            probe_interval: run.has_probes().then_some(options.probe_interval),
            leader_interval: options.leader_interval,
            omits_overlapped: arrivals.as_ref().is_some_and(|arrivals| arrivals.omits_overlapped),
            sees_forced_writes: options.has_disks(),
        };
        let (propagation, catch_up) = arrivals.map(|arrivals| (arrivals.propagation, arrivals.catch_up)).unwrap_or_default();
        Observation { convergence, resolution, propagation, catch_up, view }
    }

    pub(crate) fn add_to(self, outcome: &mut Outcome) {
        outcome.convergence.replicated = false;
        outcome.messages_to_convergence = None;
        if let Some(convergence) = self.convergence {
            let times = [("convergence.time", convergence.time), ("convergence.after_heal", convergence.after_heal)];
            let bounds = times.into_iter().filter_map(|(name, time)| Some((name, time?.min(self.resolution))));
            let notes = bounds.filter(|(_, excess)| *excess > 0).map(|(name, excess)| (name, Note::upper_bound(excess)));
            outcome.notes.extend(notes);
            outcome.convergence = convergence;
        }
        if let Some(headlines) = &mut outcome.headlines {
            let (propagation, catch_up) = (self.propagation, self.catch_up);
            headlines.waits = Some(HeadlineWaits { propagation, catch_up, ..HeadlineWaits::default() });
            headlines.outside_view = Some(self.view);
        }
    }
}
