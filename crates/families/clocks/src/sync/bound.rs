//! Compares the error bounds that nodes state with their true errors.

use super::actor::Node;
use super::message::{Fact, Reading};
use super::options::{Algorithm, COORDINATOR, Settings};
use crate::assumptions::{drift_within_bound, excess_drift, may_exceed_bound};
use crate::estimate::Interval;
use crate::ns::Ns;
use quorate::options::OptionRules;
use quorate::options::conditions::custom;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;
use quorate_engine::trace::list_briefly;

pub(super) const ERROR_BOUNDED: CheckInfo = CheckInfo::new(
    "error-bounded",
    "a synchronised clock is within the bound that its node states: of the true time or, with Berkeley, of the mean that it follows",
);

/// This quantile of a link's latency stands for its minimum.
const LEAST_QUANTILE: f64 = 1e-12;

/// A node's statement that a time is right within `bound`, and the true `error` of that time.
pub(super) struct Claim {
    pub at: Time,
    node: NodeId,
    pub error: Ns,
    pub bound: Ns,
    /// Whether the time comes from a round trip. Otherwise it comes from the node's own clock.
    pub is_estimate: bool,
}

pub(super) fn claims<'a>(run: &RunView<'a, Node>) -> impl Iterator<Item = Claim> + 'a {
    // The offsets from the true time of each mean of Berkeley, and of the mean that each node follows.
    let (mut means, mut followed) = (ChunkMap::new(), vec![Ns::ZERO; run.replicas.len()]);
    run.facts.iter().filter_map(move |&(at, node, ref fact)| {
        let (Interval { time, error: bound }, is_estimate) = match *fact {
            Fact::Averaged { time, round } => {
                means.insert(round, time.error_at(at));
                return None;
            }
            Fact::Estimated { interval, round } => {
                followed[node.index()] = round.and_then(|round| means.get(&round).copied()).unwrap_or_default();
                // Berkeley's coordinator knows the mean without a round trip.
                (interval, node != COORDINATOR)
            }
            Fact::Read(Reading { time, bound, .. }) => (Interval { time, error: bound? }, false),
            _ => return None,
        };
        Some(Claim { at, node, error: (time.error_at(at) - followed[node.index()]).abs(), bound, is_estimate })
    })
}

pub(super) fn check(run: &RunView<'_, Node>, outcome: &Outcome) -> Finding {
    if run.options.algorithm == Algorithm::AllPairs {
        Finding::not_judged("nodes that average over all pairs state no bound")
    } else if claims(run).next().is_none() {
        if run.facts.iter().any(|(.., fact)| matches!(fact, Fact::Stepped { .. } | Fact::Slewing { .. })) {
            return Finding::not_judged("a client that reaches fewer than half of its servers follows them, but states no bound");
        }
        Finding::undecided("no poll succeeded: the run ended first, answers were lost or late, or too few servers agreed")
    } else if let Some(Claim { at, node, error, bound, .. }) = claims(run).find(|claim| claim.error > claim.bound) {
        let evidence = format!("at {at} on {node}: {node} states an error of at most {bound:?}, but is off by {error:?}");
        Finding::violated(evidence).at(at).on(node).unless(broken_assumption(run, outcome, at))
    } else {
        Finding::default().with_cases(claims(run).count())
    }
}

fn broken_assumption(run: &RunView<'_, Node>, outcome: &Outcome, until: Time) -> Option<String> {
    let (settings, setup) = (run.options, run.job.setup);
    let earlier = run.facts.iter().take_while(|(at, ..)| *at <= until);
    let false_answers = earlier.filter(|(at, _, fact)| matches!(fact, Fact::Served(clock) if !clock.contains(Ns::of(at.0))));
    let falsetickers: ChunkSet<NodeId> = false_answers.map(|(_, node, _)| *node).collect();
    if falsetickers.len() > settings.falsetickers_max() {
        return Some(format!("too many servers exceeded their own bound ({})", list_briefly(falsetickers)));
    }
    if has_faster_link(setup, settings.min_delay as f64) {
        return Some("a link can be faster than min-delay".to_string());
    }
    if !run.byzantine_nodes.is_empty() {
        return Some("a node was byzantine".to_string());
    }
    excess_drift(setup, outcome, settings.drift_ppm, until)
}

fn has_faster_link(setup: &Setup, delay_ns: f64) -> bool {
    setup.network.links.iter().any(|link| link.latency.quantile(LEAST_QUANTILE) < delay_ns)
}

pub(super) fn declare_promises(rules: &mut OptionRules) {
    let mut promise = |needs| rules.promise(&[ERROR_BOUNDED.name], needs);
    promise(drift_within_bound());
    promise(custom("no link that is faster than min-delay", |scope| {
        !has_faster_link(scope.job.setup, scope.number("min-delay"))
    }));
    promise(custom("servers that keep their own bounds; with NTP, a majority of them", |scope| {
        Settings::from_job(scope.job)
            .is_ok_and(|settings| count_bad_servers(&settings, scope.job.setup) <= settings.falsetickers_max())
    }));
    promise(custom("a timeout above the round trip", |scope| {
        scope.job.setup.network.links.iter().all(|link| 2.0 * link.latency.quantile(0.99) < scope.number("timeout"))
    }));
    promise(custom("at least 2 nodes", |scope| scope.job.setup.nodes >= 2));
    let has_sources = custom("no more minsources than servers that keep their bounds", |scope| {
        Settings::from_job(scope.job).is_ok_and(|settings| {
            let good_count = settings.servers as usize - count_bad_servers(&settings, scope.job.setup);
            settings.algorithm != Algorithm::Ntp || settings.minsources as usize <= good_count
        })
    });
    rules.promise(&[ERROR_BOUNDED.name, "clock.unsynchronised", "clock.error_final"], has_sources);
}

fn count_bad_servers(settings: &Settings, setup: &Setup) -> usize {
    let servers = (0..settings.servers).map(NodeId).filter(|node| settings.is_server(*node));
    servers.filter(|node| may_exceed_bound(setup, *node, settings.server_error)).count()
}
