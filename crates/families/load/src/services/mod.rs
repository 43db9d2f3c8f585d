//! A graph of services that call each other. Every node is a replica of one service.
//!
//! A *request* waits in the replica's queue, occupies a worker for its service time, and then makes the service's *calls*. A call
//! consists of *attempts*: the first, retries and hedges. A balancer sends each attempt to a replica of the called service, where
//! it is a request again. A replica keeps nothing on disk, and does not learn that a caller has given up.

mod agenda;
mod caller;
mod checks;
mod messages;
mod metrics;
mod options;
mod queue;
mod replica;
mod scaling;
mod server;
mod shutdown;

use messages::{Event, Msg};
pub(crate) use options::{Mistake, layout};
use replica::Replica;

use quorate::options::OptionRules;
use quorate::prelude::*;
use quorate_engine::{FactKind, MessageKind};

/// The protocol `services`.
pub const PROTOCOL: Protocol = Protocol::on_shared_engine::<Replica>();

type Ctx<'a> = Context<'a, Replica>;

impl Declaration for Replica {
    type Actor = Replica;
    type Object = objects::Jobs;

    const NAME: &'static str = "services";
    const FAMILY: &'static str = "load";
    const SUMMARY: &'static str = "a graph of services with queues, balancers, retries, circuit breakers and load shedding";
    const SOURCE: &'static str = "Mitzenmacher, How Useful Is Old Information?, 2000; Dean and Barroso, The Tail at Scale, 2013; \
        Bronson et al., Metastable Failures in Distributed Systems, 2021";
    const UNTARGETED_EVENTS: &'static [&'static str] =
        &["reset", "connection-refused", "draining", "declined", "resend", "connect", "connected", "drained", "retry-denied"];
    const CHECKS: &'static [CheckInfo] = checks::CHECKS;
    const TIMED_CHECKS: &'static [&'static str] = &[
        "recovers",
        "retries-bounded",
        "breaker-holds",
        "durations-not-negative",
        "hedges-at-once",
        "attempts-justified",
        "ejections-hold",
    ];
    const CASES: &'static [CasesOfChecks] = &[
        (
            Cases::Messages(&["request", "read", "write", "retry"]),
            &[
                "effect-at-most-once",
                "success-was-served",
                "retries-bounded",
                "prefers-less-loaded",
                "no-herd",
                "durations-not-negative",
                "answers-earned",
                "attempts-justified",
            ],
        ),
        (Cases::Facts(&["breaker-opened"]), &["breaker-holds"]),
        (Cases::Facts(&["ejected"]), &["ejections-hold"]),
    ];
    const METRICS: &'static [MetricInfo] = metrics::METRICS;
    const PARTS: &'static [PartTable] = &[metrics::SERVICES];
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[metrics::Measure::METRICS];
    const USES_RECORDED_SERVICE_TIMES: bool = true;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = Some("it has no leader");
    const SCENARIOS: &'static [&'static str] = &[
        "load/services.toml",
        "load/services-amplification.toml",
        "load/services-backoff.toml",
        "load/services-balancers.toml",
        "load/services-breaker.toml",
        "load/services-cascade.toml",
        "load/services-hedging.toml",
        "load/services-overload.toml",
        "load/services-queue.toml",
        "load/services-rolling.toml",
        "load/services-scaling.toml",
        "load/services-throttling.toml",
        "load/services-swarm.toml",
        "load/services-connections-swarm.toml",
        "course/checkout.toml",
        "course/layers.toml",
        "course/rush.toml",
        "museum/breaker-flap.toml",
        "museum/hedge-hangs.toml",
        "museum/hedge-waits.toml",
        "museum/lb-retry-unsafe.toml",
        "museum/lb-same-host-twice.toml",
        "museum/lb-sinkhole.toml",
        "museum/lb-stale-herd.toml",
        "museum/negative-latency.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<options::Settings>();
        options::cautions::ALL.into_iter().for_each(|caution| rules.add_caution(caution));
        options::promises::declare(rules);
    }

    fn nemesis_events(settings: &options::Settings) -> (&'static [FactKind], &'static [MessageKind]) {
        let has_shutdowns = settings.services.iter().any(|service| service.options.connections || service.options.drains());
        let left_out = if has_shutdowns { &["retry-denied"] } else { Self::UNTARGETED_EVENTS };
        quorate_harness::declaration::targeted_events(Event::KINDS, Msg::KINDS, left_out)
    }

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        metrics::report(run, report);
        checks::report(run, report);
    }
}
