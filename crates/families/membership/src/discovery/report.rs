//! Judges the answers that clients got against the instances that were really up. The checks read no state of a node.

use super::{DiscoveryNode, Mechanism, Options, metrics};
use crate::conditions::{Conditions, Period, answered};
use crate::detection::drift_max;
use crate::timing::round_trip;
use quorate::options::Options as _;
use quorate::options::conditions::Scope;
use quorate::prelude::*;
use quorate_engine::outcome::Outcome;
use quorate_engine::time::format_duration;

pub(super) const DEAD_EXPIRE: CheckInfo = CheckInfo::new(
    "dead-instances-expire",
    "a lookup lists only instances of its service that were up within the time to live, plus the delays of the announcement",
);
pub(super) const LIVE_LISTED: CheckInfo = CheckInfo::new(
    "live-instances-listed",
    "once announcements have had time to spread after a fault, a lookup lists every live instance; not promised if messages are lost",
);

/// Gossip may take this many exchanges beyond log2 n to reach all nodes.
const SPARE_EXCHANGES: u32 = 12;
/// A lookup in the DHT may take this many timeouts.
const DHT_TIMEOUTS_MAX: u64 = 8;

/// An answer beside the truth.
pub(super) struct Listing {
    pub(super) node: NodeId,
    pub(super) service: u32,
    pub(super) period: Period,
    /// The number of instances that were up throughout the lookup.
    pub(super) live_count: usize,
    pub(super) missing: Vec<NodeId>,
    /// Listed instances that were down throughout, each with the time of its crash.
    pub(super) dead: Vec<(NodeId, Time)>,
    /// A listed node that does not run the service.
    foreign: Option<NodeId>,
}

pub(super) fn report(run: &RunView<'_, DiscoveryNode>, report: &mut Report) {
    let conditions = Conditions::new(run.job.setup, &report.outcome);
    let listings = compare_answers(run, &report.outcome, &conditions);
    let drift = drift_max(run.job.setup, &report.outcome);
    let judge = Judge { options: run.options, conditions: &conditions, node_count: run.job.setup.nodes, drift };
    conditions.add_to(report, [(DEAD_EXPIRE, judge.check_dead(&listings)), (LIVE_LISTED, judge.check_live(&listings))]);
    report.add_metrics(metrics::measure(run.options, &conditions, &listings, report));
    report.evidence = run.details_if_requested(|| metrics::evidence(run, report));
}

fn compare_answers(run: &RunView<'_, DiscoveryNode>, outcome: &Outcome, conditions: &Conditions) -> Vec<Listing> {
    let (options, faults) = (run.options, &conditions.faults);
    let mut providers: ChunkMap<Option<u32>, Vec<NodeId>> = ChunkMap::new();
    options.providers.iter().for_each(|node| providers.entry(options.service_of(node)).or_default().push(node));
    let listings = answered(run, outcome).into_iter().map(|answer| {
        let (service, period, listed) = (answer.request.key % options.services, answer.period, &answer.response.0);
        let live =
            providers.get(&Some(service)).into_iter().flatten().copied().filter(|node| faults.is_up_throughout(*node, period));
        Listing {
            node: answer.node,
            service,
            period,
            live_count: live.clone().count(),
            missing: live.filter(|node| listed.binary_search(node).is_err()).collect(),
            dead: listed.iter().filter_map(|node| Some((*node, faults.down_since(*node, period)?))).collect(),
            foreign: listed.iter().copied().find(|node| options.service_of(*node) != Some(service)),
        }
    });
    listings.collect()
}

/// The longest time in which an announcement reaches all that hold it, without its last hop.
fn spread_time(options: &Options, node_count: u32, live_count: impl FnOnce() -> usize, delay: Nanos) -> Nanos {
    match options.mechanism {
        Mechanism::Broadcast | Mechanism::Multicast | Mechanism::Registry => 0,
        Mechanism::Dht => DHT_TIMEOUTS_MAX * options.query_timeout,
        Mechanism::Gossip => {
            // Exchanges with dead peers are wasted.
            let exchange_count =
                u64::from(node_count.ilog2() + SPARE_EXCHANGES) * u64::from(node_count) / live_count().max(1) as u64;
            exchange_count * options.exchange_interval + u64::from(node_count.ilog2()) * delay
        }
    }
}

/// Whether an announcement outlasts its renewal while all nodes are up.
pub(super) fn is_renewed_in_time(scope: &Scope<'_>) -> bool {
    let (node_count, delay) = (scope.job.setup.nodes, (round_trip(scope) / 2.0) as Nanos);
    Options::from_job(scope.job).is_ok_and(|options| {
        options.interval + spread_time(&options, node_count, || node_count as usize, delay) + delay < options.ttl
    })
}

struct Judge<'a> {
    options: &'a Options,
    conditions: &'a Conditions,
    node_count: u32,
    drift: f64,
}

impl Judge<'_> {
    /// The true length of a duration on the slowest clock.
    fn stretch(&self, duration: Nanos) -> Nanos {
        (duration as f64 / (1.0 - self.drift).max(f64::EPSILON)).min(self.conditions.ended.0.max(duration) as f64) as Nanos
    }

    fn check_dead(&self, listings: &[Listing]) -> Finding {
        let Conditions { faults, stalls, delay_max, .. } = self.conditions;
        // An announcement does not age in transit. Gossip can pass it through each node once, and again after each restart.
        let (ttl, hop_count) = match self.options.mechanism {
            Mechanism::Broadcast => (0, 0),
            Mechanism::Gossip => (self.options.ttl, u64::from(self.node_count) + faults.outages().count() as u64),
            _ => (self.options.ttl, 1),
        };
        let age_max = self.stretch(ttl).saturating_add(delay_max.saturating_mul(hop_count));
        for Listing { node, service, period: Period { from: at, .. }, dead, foreign, .. } in listings {
            let violated = |evidence: String| Finding::violated(evidence).on(*node).at(*at);
            if let Some(instance) = foreign {
                return violated(format!("at {at} {node} listed {instance}, which does not run service {service}"));
            }
            let age = |crashed: Time| at.since(crashed) - stalls.overlap(Period { from: crashed, until: *at });
            if let Some((instance, crashed)) = dead.iter().find(|(_, crashed)| age(*crashed) > age_max) {
                let ttl = format_duration(ttl);
                return violated(format!(
                    "at {at} {node} listed {instance}, which has been down since {crashed}; the time to live is {ttl}"
                ));
            }
        }
        Finding::default()
    }

    /// The longest time between the creation of one announcement and the arrival of the next.
    fn renewal_time(&self, at: Time) -> Nanos {
        let Conditions { faults, delay_max, .. } = self.conditions;
        if self.options.mechanism == Mechanism::Broadcast {
            return 0;
        }
        let live_count =
            || (0..self.node_count).filter(|node| faults.is_up_throughout(NodeId(*node), Period::instant(at))).count();
        self.stretch(self.options.interval + spread_time(self.options, self.node_count, live_count, *delay_max)) + delay_max
    }

    fn is_settled(&self, listing: &Listing) -> bool {
        let fault_end = self.conditions.disturbances.last_end(listing.period.until);
        let needs_repair = self.options.mechanism == Mechanism::Dht && fault_end.is_some();
        let repair_time = if needs_repair { self.options.dht.repair_time() } else { 0 };
        listing.period.from.since(fault_end.unwrap_or(Time::ZERO)) > repair_time + self.renewal_time(listing.period.from)
    }

    fn check_live(&self, listings: &[Listing]) -> Finding {
        let is_incomplete = |listing: &&Listing| !listing.missing.is_empty();
        let stalled = |Listing { node, service, period, missing, .. }: &Listing| {
            let evidence =
                format!("at {} {node} did not list {}, a live instance of service {service}", period.until, missing[0]);
            Finding::stalled(evidence).on(*node).at(period.until)
        };
        if let Some(listing) = listings.iter().filter(is_incomplete).find(|listing| self.is_settled(listing)) {
            return stalled(listing).unless(self.broken_assumption(listing.period.from));
        }
        match listings.last().filter(is_incomplete) {
            Some(last) => stalled(last).unless(Some("no lookup came late enough after the last fault or start")),
            None => Finding::default(),
        }
    }

    fn broken_assumption(&self, at: Time) -> Option<String> {
        let is_local = matches!(self.options.mechanism, Mechanism::Multicast | Mechanism::Gossip);
        let renewal_time = self.stretch(self.renewal_time(at));
        self.conditions.unreliability(if is_local { Nanos::MAX } else { self.options.query_timeout }).or_else(|| {
            (renewal_time >= self.options.ttl)
                .then(|| format!("a renewal can take {}, which exceeds the time to live", format_duration(renewal_time)))
        })
    }
}
