//! The registry entries of SWIM, and the promises by which it is judged.

use super::Member;
use super::checks::{INCARNATION_ORDER, SUSPICION_FIRST, check_suspicion_first};
use super::messages::{Fact, Measure, Status};
use super::options::{Settings, WAN_FIELDS};
use crate::detection::{self, ACCURACY, COMPLETENESS, Contract, Detector, Event, Members, Name, VIEWS_CONVERGE};
use crate::timing::round_trip;
use quorate::options::OptionRules;
use quorate::options::conditions::{above, custom};
use quorate::prelude::*;

/// SWIM with memberlist's defaults for a local network.
pub const SWIM: Protocol = Protocol::on_shared_engine::<Member>();

/// SWIM with memberlist's defaults for a wide-area network. A preset is an entry of its own, so that help texts and bounds see its
/// values.
pub const SWIM_WAN: Protocol = Protocol {
    name: "swim-wan",
    summary: "swim with memberlist's defaults for a wide-area network",
    options: &WAN_FIELDS,
    variants: &[],
    scenarios: &["membership/swim-wan.toml"],
    ..SWIM
};

/// Partners are random, so a repair has no strict bound. It must succeed within this many rounds of exchanges.
const REPAIR_ROUNDS: u64 = 12;

impl Detector for Member {
    fn contract(run: &RunView<'_, Member>) -> Contract {
        let (options, node_count) = (run.options, run.job.setup.nodes);
        let probe_duration_max = u64::from(options.awareness_max_multiplier) * options.probe_interval;
        // A list can hold several names for one address, and each takes a probe.
        let renamings = run.facts.iter().filter(|(_, _, fact)| matches!(fact, Fact::Started { name } if name.generation > 0));
        let name_count = node_count + renamings.count() as u32;
        let two_passes = probe_duration_max.saturating_mul(2 * u64::from(name_count));
        let round = options.scaled_push_pull_interval(node_count).max(options.reconnect_interval);
        let repair_limit = if options.push_pull_interval == 0 || options.reconnect_interval == 0 {
            Err("push-pull-interval or reconnect-interval is 0")
        } else if run.replicas[..options.seed_nodes as usize].iter().all(Option::is_none) {
            Err("all seed nodes are down")
        } else {
            Ok(REPAIR_ROUNDS * round)
        };
        Contract {
            initial_list: options.founders.clone(),
            restores_list: false,
            // A round trip must fit into a period, with a margin for drift.
            latency_limit: options.probe_interval * 9 / 20,
            fault_memory: 2 * probe_duration_max,
            unnoticed_pause_max: Nanos::MAX,
            detection_limit: two_passes.saturating_add(options.suspicion_timeout(name_count, 0)),
            repair_limit,
        }
    }

    fn event(fact: &Fact) -> Option<Event> {
        match *fact {
            Fact::Started { name } => Some(Event::Start(name)),
            Fact::ProbeFailed { member } => Some(Event::Suspect(member)),
            Fact::Convicted { member, incarnation } => Some(Event::Convict(member, incarnation)),
            Fact::Listed { member, .. } => Some(Event::List(member)),
            Fact::Suspected { .. } | Fact::Refuted { .. } => None,
        }
    }

    fn view(&self) -> impl Iterator<Item = (Name, bool)> {
        self.list.changes().map(|(member, status)| (member, status != Status::Dead))
    }
}

impl Declaration for Member {
    type Actor = Member;
    type Object = Members;

    const NAME: &'static str = "swim";
    const FAMILY: &'static str = "membership";
    const SUMMARY: &'static str =
        "membership by random probes, suspicion and gossip, with memberlist's defaults for a local network";
    const SOURCE: &'static str = "Das, Gupta and Motivala, \"SWIM: Scalable Weakly-consistent Infection-style Process Group \
        Membership Protocol\", 2002; Dadgar, Phillips and Currey, \"Lifeguard\", 2018; github.com/hashicorp/memberlist";
    const CHECKS: &'static [CheckInfo] = &[INCARNATION_ORDER, SUSPICION_FIRST, COMPLETENESS, ACCURACY, VIEWS_CONVERGE];
    const TIMED_CHECKS: &'static [&'static str] = &["accuracy", "suspicion-first"];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["suspected", "convicted", "listed", "refuted"]), &["incarnation-order"]),
        (Cases::Facts(&["convicted"]), &["suspicion-first"]),
        (Cases::Facts(&["suspected", "convicted", "listed", "refuted"]), &["claims-current"]),
        (Cases::Messages(&["ping"]), &["acks-earned"]),
    ];
    const METRICS: &'static [MetricInfo] = detection::METRICS;
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[Measure::METRICS];
    const SCENARIOS: &'static [&'static str] = &[
        "membership/swim-crash.toml",
        "membership/swim-indirect.toml",
        "membership/swim-refute.toml",
        "membership/swim-return.toml",
        "membership/swim-slow-member.toml",
        "membership/swim-flapping.toml",
        "membership/swim-mass-restart.toml",
        "membership/swim-partition.toml",
        "membership/swim-objective.toml",
        "membership/swim-periods.toml",
        "membership/swim-lan.toml",
        "membership/ten-thousand.toml",
        "membership/swim-swarm.toml",
        "museum/swim-no-suspicion.toml",
        "museum/swim-ping-wrong-node.toml",
        "museum/memberlist-no-rejoin.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        let has_time =
            custom("a round trip below 90 % of probe-interval", |scope| round_trip(scope) < 0.9 * scope.number("probe-interval"));
        rules.promise(&[ACCURACY.name, VIEWS_CONVERGE.name], has_time);
        rules.promise(&[VIEWS_CONVERGE.name], above("push-pull-interval", 0).and(above("reconnect-interval", 0)));
    }

    fn report(run: &RunView<'_, Member>, report: &mut Report) {
        report.judge(SUSPICION_FIRST, check_suspicion_first(run, &report.outcome));
        detection::report(run, report);
    }
}
