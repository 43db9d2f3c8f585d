//! The checks and metrics that failure detectors share. They compare each member's view with the faults that really happened.
//!
//! An observer *suspects* a member that it doubts, and *convicts* one that it declares dead. Its view *lists* the members that it
//! knows and has not convicted. A member is *up* unless it has crashed or left, even while it is paused or cut off.

mod checks;
mod clients;
mod conditions;
mod events;
mod metrics;
mod timeline;

pub(crate) use checks::{ACCURACY, COMPLETENESS, VIEWS_CONVERGE};
pub(crate) use clients::{CountMembers, Members};
pub(crate) use conditions::drift_max;
pub(crate) use events::Event;
pub(crate) use metrics::METRICS;

use quorate::prelude::*;
use quorate_engine::fault::absent_at_start;
use quorate_engine::setup::Setup;
use std::fmt;
use timeline::Timeline;

/// The name of a member. Members that use the same address one after the other have different generations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Wire)]
pub(crate) struct Name {
    pub(crate) address: NodeId,
    pub(crate) generation: u32,
}

impl Name {
    pub(crate) fn first_at(address: NodeId) -> Name {
        Name { address, generation: 0 }
    }

    pub(crate) fn is_first_among(self, addresses: &NodeSet) -> bool {
        self.generation == 0 && addresses.contains(self.address)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.generation {
            0 => write!(f, "{}", self.address),
            generation => write!(f, "{}.{generation}", self.address),
        }
    }
}

/// The promises of a detector with the options of a run.
pub(crate) struct Contract {
    /// The members that each view lists at the start of the run.
    pub(crate) initial_list: NodeSet,
    /// Whether a restarted member lists them again. Otherwise it lists only itself.
    pub(crate) restores_list: bool,
    /// Accuracy is promised only if messages take less than this.
    pub(crate) latency_limit: Nanos,
    /// A fault can cause a suspicion until this long after its end.
    pub(crate) fault_memory: Nanos,
    /// The detector may mistake its own pauses up to this length for a failure of others.
    pub(crate) unnoticed_pause_max: Nanos,
    /// The time without faults in which every view must drop a stopped member.
    pub(crate) detection_limit: Nanos,
    /// The time without faults in which every view must list a running member, or the reason why none is promised.
    pub(crate) repair_limit: Result<Nanos, &'static str>,
}

pub(crate) trait Detector: Actor {
    fn contract(run: &RunView<'_, Self>) -> Contract;

    fn event(fact: &Self::Fact) -> Option<Event>;

    /// Whether the state lists each member. May omit the members of the initial list that have not changed.
    fn view(&self) -> impl Iterator<Item = (Name, bool)>;
}

/// The nodes that are up at the start of the run.
pub(crate) fn founders(setup: &Setup) -> NodeSet {
    NodeSet::range(0, setup.nodes).without(&absent_at_start(&setup.faults))
}

pub(crate) fn report<D: Detector>(run: &RunView<'_, D>, report: &mut Report) {
    let (setup, outcome, contract) = (run.job.setup, &report.outcome, D::contract(run));
    let reported = run.facts.iter().filter_map(|(at, node, fact)| Some((*at, *node, D::event(fact)?)));
    let timeline = Timeline::replay(&contract, setup, &events::merge(reported.collect(), outcome.faults()), outcome.ended);
    let metrics = metrics::measure(&timeline, outcome);
    report.evidence = run.details_if_requested(|| metrics::evidence(&timeline, outcome));
    let judge = checks::Judge::new(&timeline, setup, outcome);
    let convergence = find_unreported_change(run, &timeline).into_finding().or_else(|| judge.convergence());
    let node_count = run.live().count();
    report.judge_all([
        (COMPLETENESS, judge.completeness()),
        (ACCURACY, judge.accuracy()),
        (VIEWS_CONVERGE, convergence.with_cases(node_count)),
    ]);
    report.add_metrics(metrics);
}

/// Compares the final states with the views that the facts describe, because the checks rely on those facts.
fn find_unreported_change<D: Detector>(run: &RunView<'_, D>, timeline: &Timeline<'_>) -> Option<String> {
    run.live().find_map(|(node, detector)| {
        let (member, _) = detector.view().find(|(member, is_listed)| timeline.belief(NodeId(node), *member).0 != *is_listed)?;
        Some(format!("the final state of n{node} contradicts its last report about {member:?}"))
    })
}
