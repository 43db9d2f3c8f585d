//! The declaration of `ant-routing`, with its checks and metrics.

use super::options::Settings;
use super::routes::{FinalNetwork, Route};
use super::{Fact, Message, Router};
use crate::verdicts::NO_LEADER;
use quorate::judge::byzantine_node;
use quorate::liveness::{TOLERATED_LOSS, lossy_links};
use quorate::measurements::mean_of;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, custom};
use quorate::prelude::*;
use quorate_engine::fault::timeline::Impairment;

pub(super) const LOOP_FREE: CheckInfo = CheckInfo::new("loop-free", "no ant or packet visits a node twice on its way out");
pub(super) const ROUTES_FOUND: CheckInfo = CheckInfo::new(
    "routes-found",
    "at the end, the strongest trails lead from each running node to each destination that it can reach over working links",
);

const ROUTES_SHOWN_MAX: usize = 10;

#[derive(Clone, Copy, Debug, Metric)]
pub(super) enum Measure {
    /// Hops of a client's packet that reached its destination.
    #[metric("packet.hops")]
    PacketHops,
    /// Hops of an ant that reached its destination.
    #[metric("ant.hops")]
    AntHops,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct TripMonitor {
    first_loop: Option<(Time, NodeId, String)>,
    change_count: u64,
}

impl Monitor<Router> for TripMonitor {
    const PROPERTIES: &'static [&'static str] = &[];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, _: &Settings, _: NodeId, _: &Fact) -> Result<(), PropertyViolation> {
        self.change_count += 1;
        Ok(())
    }

    fn message_sent(&mut self, at: Time, from: NodeId, to: NodeId, message: &Message) {
        let (Message::Ant(trip) | Message::Packet(trip)) = message else { return };
        if self.first_loop.is_none() && trip.path.iter().any(|hop| hop.node == to) {
            let traveller = if trip.operation.is_some() { "a packet" } else { "an ant" };
            let evidence = format!("at {at} on {from}: {traveller} goes to {to}, which it has visited before");
            self.first_loop = Some((at, from, evidence));
        }
    }
}

impl Declaration for Router {
    type Actor = Router;
    type Object = objects::Jobs;

    const NAME: &'static str = "ant-routing";
    const FAMILY: &'static str = "voting";
    const SUMMARY: &'static str = "ants mark fast paths with pheromone that evaporates, and packets follow the strongest trail";
    const CHECKS: &'static [CheckInfo] = &[LOOP_FREE, ROUTES_FOUND];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Messages(&["ant", "packet"]), &["loop-free", "trips-retraced"])];
    const METRICS: &'static [MetricInfo] = METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS];
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] = &["voting/ants.toml", "voting/ants-failure.toml", "voting/ants-swarm.toml"];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        let fits = custom("a hop-limit that allows a path through all nodes", |scope| {
            scope.number("hop-limit") + 1.0 >= f64::from(scope.job.setup.nodes)
        });
        rules.promise(&[ROUTES_FOUND.name], above("evaporation", 0).and(above("exploration", 0)).and(fits));
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Router>, report: &mut Report) {
        // No hop repeats an ant, so the losses of all hops add up.
        let hops_max = run.options.hop_limit.min(run.replicas.len());
        let network = FinalNetwork::new(run, report.outcome.faults(), report.outcome.ended);
        let routes: Vec<Route> = (0..run.options.destinations).flat_map(|node| network.routes_to(NodeId(node))).collect();
        let first_loop = run.monitor.first_loop.clone();
        report.judge(LOOP_FREE, first_loop.map(|(at, node, evidence)| Finding::violated(evidence).on(node).at(at)));
        report.judge(
            ROUTES_FOUND,
            routes.iter().find(|route| !route.arrives()).map(describe_failure).into_finding().with_cases(routes.len()),
        );
        let cannot_adapt = run.options.evaporation == 0.0 || run.options.exploration == 0.0;
        report.excuse(&[ROUTES_FOUND], cannot_adapt.then(|| "trails need evaporation and exploration to adapt".to_string()));
        // The check allows for partitions and for nodes that are down, but not for the other obstacles.
        let faults = report.outcome.faults();
        let has_total_loss = run.job.setup.network.links.iter().any(|link| link.loss.is_always())
            || faults.lasting(&[Impairment::Degraded]).any(|episode| !faults.is_hindrance(episode));
        let pause = faults.obstacle_among(&[Impairment::Paused]);
        let hindrance = faults.hindrance().map(|hindrance| format!("{hindrance}; end it with \"for\""));
        report.excuse(&[ROUTES_FOUND], pause);
        report.excuse(
            &[ROUTES_FOUND],
            has_total_loss.then_some("some links lose every message").or(byzantine_node(&report.outcome)),
        );
        let lossy = lossy_links(run.job.setup, TOLERATED_LOSS / hops_max as f64);
        report.revise(ROUTES_FOUND, |finding| finding.unless_in_doubt(hindrance).unless_in_doubt(lossy));

        report.metrics.extend(measure(run, &routes));
        let paths = routes.iter().filter(|route| route.arrives()).take(ROUTES_SHOWN_MAX).map(Route::format_path);
        report.evidence = run.details_if_requested(|| json!({ "first_routes": paths.collect::<Vec<_>>() }));
    }
}

#[metrics(METRICS)]
fn measure(run: &RunView<'_, Router>, routes: &[Route]) -> Measurements {
    let arriving = || routes.iter().filter(|route| route.arrives());
    /// Share of the connected pairs of node and destination whose trails arrive at the end
    share!("routes.found", mean_of(routes.iter().map(Route::arrives)));
    /// Mean number of hops of the routes that arrive at the end
    number!("routes.hops", mean_of(arriving().map(Route::hops)));
    /// Mean ratio of a final route's hops to the fewest hops over working links
    number!("routes.stretch", mean_of(arriving().map(|route| route.hops() as f64 / route.fewest_hops as f64)));
    /// Times that another link of a node got the strongest trail
    count!("routes.changes", run.monitor.change_count);
}

fn describe_failure(route: &Route) -> String {
    let (source, destination) = (route.path[0], route.destination);
    format!("{source} can reach {destination}, but the strongest trails end after {}", route.format_path())
}
