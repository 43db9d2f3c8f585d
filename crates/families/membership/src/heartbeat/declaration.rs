//! The registry entry of the heartbeat detector, and the promises by which it is judged.

use super::invariants::VIEWS_JUSTIFIED;
use super::options::{Options, Rule};
use super::{Fact, Observer};
use crate::detection::{self, ACCURACY, COMPLETENESS, Contract, Detector, Event, Members, Name, VIEWS_CONVERGE};
use crate::timing::{excuse_drift, round_trip};
use quorate::options::conditions::custom;
use quorate::options::{OptionRules, Options as _};
use quorate::prelude::*;

/// All-to-all failure detection by timeouts, phi accrual or health checks.
pub const HEARTBEAT_DETECTOR: Protocol = Protocol::on_shared_engine::<Observer>();

/// After a fault, it takes an interval each to send the next message, to deliver it, and to judge it.
const REACTION_INTERVALS: u64 = 3;

fn drift_margin(time: Nanos) -> Nanos {
    time / 20
}

/// See [`Contract::latency_limit`].
fn latency_limit(options: &Options) -> Nanos {
    let less_drift = |time: Nanos| time - drift_margin(time);
    match options.detector {
        Rule::ErrorRate => less_drift(options.interval / 2),
        Rule::Slowness => less_drift(options.slow_threshold / 2),
        _ => less_drift(options.tolerated_silence(0.0, 0.0)).saturating_sub(options.interval).min(options.interval),
    }
}

impl Detector for Observer {
    fn contract(run: &RunView<'_, Observer>) -> Contract {
        let (options, interval) = (run.options, run.options.interval);
        let gap_max = (options.max_gap_intervals * interval) as f64;
        let reaction = REACTION_INTERVALS * interval;
        let limit = options.tolerated_silence(gap_max, gap_max) + options.max_local_pause + reaction;
        let pause_max = interval + options.max_local_pause;
        Contract {
            initial_list: NodeSet::range(0, run.job.setup.nodes),
            restores_list: true,
            latency_limit: latency_limit(options),
            fault_memory: reaction,
            unnoticed_pause_max: pause_max + drift_margin(pause_max),
            detection_limit: limit,
            // A single heartbeat repairs a view, but the network may lose several in a row.
            repair_limit: Ok(if options.uses_health_checks() { 2 * limit } else { REACTION_INTERVALS * reaction }),
        }
    }

    fn event(fact: &Fact) -> Option<Event> {
        Some(match *fact {
            Fact::Started { name } => Event::Start(name),
            Fact::Convicted { member } => Event::SuspectAndConvict(member),
            Fact::Listed { member } => Event::List(member),
        })
    }

    fn view(&self) -> impl Iterator<Item = (Name, bool)> {
        self.peers.iter().zip(0..).map(|(peer, node)| (Name::first_at(NodeId(node)), !peer.is_convicted))
    }
}

impl Declaration for Observer {
    type Actor = Observer;
    type Object = Members;

    const NAME: &'static str = "heartbeat-detector";
    const FAMILY: &'static str = "membership";
    const SUMMARY: &'static str = "every member watches every other: by a timeout, by phi accrual, or by health checks";
    const SOURCE: &'static str = "Chandra and Toueg, \"Unreliable Failure Detectors for Reliable Distributed Systems\", 1996; \
        Hayashibara et al., \"The Phi Accrual Failure Detector\", 2004";
    const CHECKS: &'static [CheckInfo] = &[COMPLETENESS, ACCURACY, VIEWS_CONVERGE];
    const TIMED_CHECKS: &'static [&'static str] = &["accuracy", VIEWS_JUSTIFIED];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Messages(&["heartbeat", "health-check"]), &[VIEWS_JUSTIFIED])];
    const METRICS: &'static [MetricInfo] = detection::METRICS;
    const SCENARIOS: &'static [&'static str] = &[
        "membership/heartbeat-timeout.toml",
        "membership/heartbeat-phi.toml",
        "membership/heartbeat-error-rate.toml",
        "membership/heartbeat-slowness.toml",
        "membership/heartbeat-swarm.toml",
        "museum/phi-own-pause.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        let is_patient = custom("a rule that waits longer than the next heartbeat or answer can take", |scope| {
            Options::from_job(scope.job).is_ok_and(|options| 2.0 * latency_limit(&options) as f64 > round_trip(scope))
        });
        rules.promise(&[ACCURACY.name, VIEWS_CONVERGE.name], is_patient);
    }

    fn report(run: &RunView<'_, Observer>, report: &mut Report) {
        detection::report(run, report);
        excuse_drift(VIEWS_JUSTIFIED, run.job, report);
    }
}
