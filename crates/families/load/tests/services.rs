//! Tests each mechanism of `services` on a case whose result is known.

use quorate_harness::judge::verdict_of;
use quorate_harness::registry::Registry;
use quorate_run::describe::plan_to_toml;
use quorate_run::run::{Verify, check_with_protocol, run_seed};
use quorate_scenario::expect::RunResults;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{parse_with, risky_options, with_defaults};
use quorate_scenario::text::{Files, Override, Source};
use quorate_testkit::{effort, sample};
use std::ops::RangeInclusive;

/// Twelve requests, 10 ms apart, for a server that takes no time. A round trip takes 2 ms.
const PAIR: &str = "schema = 1\nname = \"pair\"\nduration = \"100s\"\nnodes = \"auto\"\n\
    [protocol.services.service.client.call.server]\n[protocol.services.service.server]\n\
    [workload.reads]\nat = \"10ms\"\nfrom = 0\ncount = 12\nevery = \"10ms\"\n";

fn scenario(suffix: &str) -> String {
    std::fs::read_to_string(format!("{}/../../../scenarios/load/services{suffix}.toml", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// `changes` are as for `--set`, between spaces. `@` stands for the table of services, and `>` for the client's call.
fn overrides(changes: &str) -> Vec<Override> {
    let changes = changes.replace('>', "@client.call.server.").replace('@', "protocol.services.service.");
    changes.split_whitespace().map(|change| Override::parse(change).unwrap()).collect()
}

fn load(text: &str, changes: &str) -> Result<Plan, String> {
    let (source, files) = (Source { name: "test".to_string(), bytes: text.as_bytes() }, Files::default());
    let registry = Registry::new().and_family(&quorate_load::FAMILY);
    let plan = parse_with(&registry, &source, &overrides(changes), &files).map_err(|errors| errors.plain(&source, &files))?;
    check_with_protocol(&plan).map_err(|failure| failure.to_string())?;
    Ok(plan)
}

#[track_caller]
fn check_range(text: &str, changes: &str, metric: &str, expected: RangeInclusive<f64>) {
    let plan = load(text, changes).unwrap();
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert!(report.outcome.violations.is_empty(), "{changes}: {:?}", report.outcome.violations);
    let value = report.metric(metric);
    assert!(value.is_some_and(|value| expected.contains(&value)), "{changes}: {metric} is {value:?}, not in {expected:?}");
}

#[track_caller]
fn check(text: &str, common: &str, cases: &[(&str, &str, f64)]) {
    for (changes, metric, expected) in cases {
        check_range(text, &format!("{common} {changes}"), metric, expected - 1e-9..=expected + 1e-9);
    }
}

#[test]
fn retries_multiply() {
    let metric = "service.amplification(db)";
    check(&scenario("-amplification"), "", &[("", metric, 27.0), ("parameters.attempts=2", metric, 8.0)]);
}

#[test]
fn policies_limit_the_attempts_on_a_failing_server() {
    let cases = [
        (">attempts=3 >idempotent=false", "service.requests", 36.0),
        (">attempts=3 >deadline=3ms", "service.requests", 24.0),
        (">attempts=3 >budget=ratio >max-tokens=1 >budget-percent=25", "service.requests", 15.0),
        (">attempts=4 >backoff=100ms >max-backoff=300ms", "op.latency", 0.608),
        (">preset=grpc", "service.requests", 16.0),
        (">preset=grpc >attempts=1", "service.requests", 12.0),
        (">preset=envoy >backoff=250ms >jitter=none", "service.requests", 15.0),
        (">preset=resilience4j", "op.latency", 1.006),
        (">breaker=true >minimum-calls=5", "service.requests", 5.0),
        (">optional=true", "ops.ok", 12.0),
        (">fanout=3", "service.requests", 36.0),
        (">probability=0", "service.requests", 0.0),
    ];
    check(PAIR, "@server.failure-rate=1", &cases);
}

#[test]
fn the_replies_of_a_byzantine_server_raise_no_false_alarm() {
    check(PAIR, "faults=[{at='1ms',byzantine={nodes=1,behaviour={replaying=0.5}}}]", &[("", "ops.ok", 12.0)]);
}

#[test]
fn jitter_has_its_mean() {
    let count = effort(200, 1_000);
    let tolerance = 0.1 * (1_000.0 / f64::from(count)).sqrt();
    for (jitter, mean) in [("full", 0.5), ("equal", 0.75), ("proportional", 1.0), ("decorrelated", 2.0)] {
        let changes = format!("@server.failure-rate=1 workload.reads.count={count} >attempts=2 >backoff=1s >jitter={jitter}");
        check_range(PAIR, &changes, "op.latency", (1.0 - tolerance) * mean..=(1.0 + tolerance) * mean);
    }
}

#[test]
fn queues_and_limits_shed_what_a_slow_server_cannot_serve() {
    let cases = [
        ("", "service.queue_max", 10.0),
        ("@server.workers=2 @server.queue-limit=3", "ops.ok", 5.0),
        ("@server.queue-limit=1", "op.latency_max", 1.992),
        ("@server.queue-limit=1 @server.queue=lifo", "op.latency_max", 1.892),
        ("@server.enforce-deadlines=true >timeout=3500ms", "service.shed", 0.75),
        (">max-requests=4", "ops.ok", 4.0),
        (">timeout=100ms >attempts=2 >idempotent=false", "service.requests", 12.0),
        ("@client.blocking=true", "service.waited", 0.0),
    ];
    check(PAIR, "@server.service-time=1s", &cases);
}

#[test]
fn calls_run_in_sequence_or_in_parallel_and_inherit_deadlines() {
    let cases = [
        ("@client.call.db={}", "op.latency", 1.004),
        ("@client.call.db={} @client.calls=parallel", "op.latency", 1.002),
        ("@server.call.db={} >timeout=100ms", "service.timeouts", 0.0),
        ("@server.call.db={} >timeout=100ms @server.enforce-deadlines=true", "service.timeouts", 12.0),
    ];
    check(PAIR, "@db.service-time=1s @db.workers=12", &cases);
}

#[test]
fn balancers_spread_requests() {
    let cases = [
        ("", "service.imbalance", 1.0),
        (">balancer=least-connections", "service.imbalance", 1.0),
        (">balancer=weighted @server.group.big.weight=4", "service.imbalance", 2.0),
        (">balancer=consistent-hash", "service.imbalance", 1.25),
        (">balancer=consistent-hash >balance-factor=100", "service.imbalance", 3.0),
        ("@server.group.bad.failure-rate=1 >eject-after=2", "ops.refused", 2.0),
        ("@server.group.bad.failure-rate=1 >balancer=random >attempts=2", "ops.refused", 0.0),
        ("@server.group.bad.slowdown=9 >hedging-delay=2s >attempts=2", "op.latency_max", 3.002),
    ];
    check(PAIR, "@server.replicas=3 @server.workers=12 @server.service-time=1s", &cases);
}

#[test]
fn learning_balancers_avoid_a_slow_replica() {
    let unequal = "@server.replicas=2 @server.service-time=100us @server.group.bad.slowdown=60 workload.reads.count=1000";
    for balancer in ["least-response-time", "adaptive", "predictive"] {
        check_range(PAIR, &format!("{unequal} >balancer={balancer}"), "op.latency", 0.002..=0.004);
    }
}

#[test]
fn presets_follow_the_options_that_their_systems_derive_from() {
    let cases = [
        // The waits are 0.5, 1, 2, 4 and 5 s.
        (">preset=envoy >attempts=6 >backoff=500ms", "op.latency", 12.512),
        (">preset=envoy >attempts=6 >backoff=10ms", "op.latency", 0.262),
        (">preset=envoy >attempts=3 >backoff=1s >max-backoff=1s", "op.latency", 2.006),
        (">preset=grpc >attempts=3 >backoff=2s", "op.latency", 4.006),
        (">preset=grpc >attempts=3 >max-backoff=50ms", "op.latency", 0.106),
        // A call that has just failed is no active request, so even 100 % allow no retry (envoyproxy/envoy#30205).
        (">preset=envoy >budget-percent=100 >concurrent-retries=0", "service.requests", 1.0),
        (">preset=envoy >budget-percent=100 >concurrent-retries=0 >budget-base=calls", "service.requests", 2.0),
    ];
    check(PAIR, "@server.failure-rate=1 workload.reads.count=1 >jitter=none", &cases);
}

#[test]
fn a_failure_sends_the_next_hedge_at_once() {
    let cases = [
        ("@server.failure-rate=1", "op.latency", 0.006),
        ("@server.failure-rate=1 >hedge-on-failure=false >jitter=none", "op.latency", 0.306),
        ("@server.failure-rate=1 >max-tokens=2 >deadline=15s", "op.latency", 0.002),
        ("@server.failure-rate=1 >retry-on=connect-failure", "op.latency", 0.002),
        // The first attempt is slow, the hedge after 1 s is refused, and the third attempt takes 100 ms.
        (
            "@server.replicas=3 @server.service-time=100ms @server.group.slow.slowdown=50 @server.group.bad.failure-rate=1",
            "op.latency",
            1.104,
        ),
    ];
    check(PAIR, ">preset=grpc >attempts=3 >hedging-delay=1s workload.reads.count=1", &cases);
}

#[test]
fn retries_avoid_the_chosen_replicas_and_follow_the_chosen_failures() {
    let count = effort(400, 2_000);
    let tolerance = 0.05 * (2_000.0 / f64::from(count)).sqrt();
    let common = ">balancer=random @server.replicas=3 @server.group.bad={replicas=2,failure-rate=1}";
    for (avoids, expected) in [("none", 19.0 / 27.0), ("previous", 5.0 / 6.0), ("tried", 1.0)] {
        let changes = format!("workload.reads.count={count} {common} >attempts=3 >retry-avoids={avoids}");
        check_range(PAIR, &changes, "availability", expected - tolerance..=expected + tolerance);
    }
    let cases = [
        ("@server.service-time=1s", "service.requests", 24.0),
        ("@server.service-time=1s >retry-on=error", "service.requests", 12.0),
        ("@server.failure-rate=1 >retry-on=error", "service.requests", 24.0),
        ("@server.failure-rate=1 >retry-on=connect-failure", "service.requests", 12.0),
    ];
    check(PAIR, ">attempts=2 >timeout=100ms", &cases);
}

#[test]
fn ejections_keep_their_limits() {
    let cases = [
        ("", "service.ejections", 1.0),
        (">always-eject-one=false", "service.ejections", 0.0),
        (">always-eject-one=false >max-ejection-percent=34", "service.ejections", 1.0),
        (">max-ejection-percent=100", "service.ejections", 2.0),
        (">max-ejection-percent=100 >eject-last=true", "service.requests", 3.0),
        (">max-ejection-percent=100 >eject-last=true >panic-threshold=50", "service.requests", 12.0),
        // Envoy ejects its only host, and still sends it every request (envoyproxy/envoy#2671).
        ("@server.replicas=1 >eject-last=true >panic-threshold=50", "service.ejections", 1.0),
        ("@server.replicas=1 >eject-last=true >panic-threshold=50", "service.requests", 12.0),
    ];
    check(PAIR, "@server={replicas=3,failure-rate=1} >eject-after=1", &cases);
}

#[test]
fn ejections_grow_up_to_their_longest() {
    // A request comes every second, so the next ejection follows within a second of the end of the last.
    let common = "duration=1000s workload.reads.count=990 workload.reads.every=1s @server.failure-rate=1 >eject-after=1 \
        >eject-last=true >attempts=1";
    let cases = [
        (">base-ejection-time=150s", "service.ejections", 4.0),
        (">base-ejection-time=150s >max-ejection-time=150s", "service.ejections", 7.0),
        (">base-ejection-time=150s >max-ejection-time=150s >ejection-interval=200s", "service.ejections", 5.0),
        (">preset=envoy >base-ejection-time=250s", "service.ejections", 4.0),
        (">base-ejection-time=250s", "service.ejections", 3.0),
    ];
    check(PAIR, common, &cases);
}

#[test]
fn sweeps_eject_by_success_rate_and_failure_percentage() {
    // One failing replica of five is two standard deviations below the mean. Each gets 200 requests before the sweep.
    let common =
        ">preset=grpc >attempts=1 workload.reads.count=1500 duration=16s @server.replicas=5 @server.group.bad.failure-rate=1";
    let cases = [
        (">success-rate-stdev-factor=1.9", "service.ejections", 1.0),
        (">success-rate-stdev-factor=2.1", "service.ejections", 0.0),
        (">success-rate-stdev-factor=1.9 >success-rate-request-volume=300", "service.ejections", 0.0),
        (">failure-percentage-threshold=85", "ops.refused", 200.0),
        (">failure-percentage-threshold=85 >minimum-hosts=6", "ops.refused", 300.0),
    ];
    check(PAIR, common, &sample(2, cases));
}

#[test]
fn a_crashed_process_refuses_and_a_dead_machine_is_silent() {
    let cases = [
        ("faults=[{at='1ms',crash=1}]", "op.latency_max", 0.004),
        ("faults=[{at='1ms',crash=1}] >idempotent=false >retry-on=connect-failure", "ops.ok", 12.0),
        ("faults=[{at='1ms',crash=1}] >skip-disconnected=true", "op.latency_max", 0.002),
        ("faults=[{at='1ms',crash=1}] @server.connections=false", "op.latency_max", 1.002),
        ("faults=[{at='1ms',leave=1}]", "op.latency_max", 1.002),
        ("faults=[{at='1ms',crash=1},{at='1ms',partition={isolate=1}}]", "op.latency_max", 1.002),
        // The first call meets the crashed process, then the dead machine, then the third replica.
        ("faults=[{at='1ms',crash=1},{at='1ms',leave=2}] workload.reads.count=1", "op.latency", 1.004),
        // The crash comes 40 ms after the first call, and the reset takes 1 ms.
        ("faults=[{at='50ms',crash=1}] @server.service-time=500ms workload.reads.count=1", "op.latency", 0.543),
        ("faults=[{at='50ms',crash=1}] @server.service-time=500ms workload.reads.count=1 >idempotent=false", "ops.refused", 1.0),
    ];
    check(PAIR, "@server={replicas=3,connections=true} >attempts=3 >timeout=1s", &cases);
}

#[test]
fn a_draining_replica_finishes_its_calls_and_takes_no_others() {
    let cases = [
        ("@server.drain-at=5ms", "service.imbalance", 2.0),
        // The first request is on its way when the replica begins to drain.
        ("@server.drain-at=10500us", "op.latency_max", 0.104),
        ("@server.drain-at=10500us @server.drain-replicas=0", "ops.ok", 0.0),
        ("@server.drain-at=15ms faults=[{when='drained',crash='there'}]", "ops.ok", 12.0),
        ("@server.drain-at=5ms faults=[{at='6ms',for='1ms',crash=1}] >reconnect-every=1ms", "service.imbalance", 1.0),
    ];
    let common = "@server={replicas=2,workers=12,service-time='100ms',connections=true,drain-replicas=1}";
    check(PAIR, common, &cases);
    // The small size ends after the first of four restarts.
    let (load, share) = effort(("workload.clients[0].at=3s workload.clients[0].until=8s", 0.25), ("", 1.0));
    check_range(&scenario("-rolling"), load, "availability", 1.0..=1.0);
    check_range(&scenario("-rolling"), &format!("{load} parameters.drain=0s"), "ops.refused", 10.0 * share..=35.0 * share);
}

#[test]
fn a_breaker_stops_a_cascade_and_scaling_ends_shedding() {
    check_range(&scenario("-cascade"), "", "availability", 0.95..=1.0);
    check_range(&scenario("-cascade"), "@web.call.recommender.breaker=false", "availability", 0.0..=0.5);
    check_range(&scenario("-scaling"), "", "service.shed", 0.05..=0.25);
    check_range(&scenario("-scaling"), "@server.max-replicas=0", "service.shed", 0.4..=0.6);
}

#[test]
fn recovery_is_judged() {
    let cases = [
        ("", "violation"),
        ("@server.queue=lifo", "ok"),
        ("@server.queue=lifo @server.failure-rate=0.5", "ok"),
        ("@server.queue=codel", "ok"),
        ("@server.enforce-deadlines=true", "ok"),
        (">budget=tokens", "ok"),
        (">budget=tokens variant=unbudgeted-retries", "violation"),
        (">budget=tokens protocol.services.recovery-time=1s", "violation"),
        ("protocol.services.recovery-time=1h", "not-judged"),
        ("faults=[]", "not-judged"),
        ("faults=[{at='5s',pause=1}]", "not-judged"),
        ("faults=[{at='5s',partition={groups=[0,1]}}]", "not-judged"),
        ("faults=[] @server.group.slow={slowdown=9,at='2s',until='9s'}", "violation"),
        ("faults=[] workload.clients=[{rate='load/1s'},{rate='99/s',at='3s',until='9s'}]", "violation"),
    ];
    for (changes, expected) in effort(&cases[..2], &cases) {
        let text = scenario("-overload").replace("\"10s + outage", "\"20s + outage");
        let plan = load(&text, &format!("parameters.capacity=60 parameters.load=36 {changes}")).unwrap();
        let checks = run_seed(&plan, 1, Verify::IfExpected).unwrap().checks;
        let verdict = verdict_of(checks.of("recovers").unwrap());
        assert_eq!(verdict.name(), *expected, "{changes}: {}", verdict.evidence());
    }
}

#[test]
fn copies_of_a_scenario_keep_its_tables() {
    for suffix in sample(1, ["", "-backoff", "-swarm"]) {
        let plan = load(&scenario(suffix), "").unwrap();
        let text = scenario(suffix);
        let shown = with_defaults(&plan, &Source { name: "test".to_string(), bytes: text.as_bytes() }, &[]).unwrap();
        for copy in [plan.to_json().to_string(), plan_to_toml(&plan), shown] {
            let copy = load(&copy, "").unwrap();
            assert_eq!(copy.settings.contacts, plan.settings.contacts);
            assert_eq!((&copy.options, &copy.drawn, copy.nodes), (&plan.options, &plan.drawn, plan.nodes));
        }
    }
}

#[test]
fn denied_retries_are_counted_for_the_called_service() {
    let denied = "service.retries_denied(server)";
    let cases = [
        (">attempts=3", denied, 0.0),
        (">attempts=3 >deadline=3ms", denied, 0.0),
        // The budget pays for one retry of every fourth call, and no call gets its second.
        (">attempts=3 >budget=ratio >max-tokens=1 >budget-percent=25", denied, 12.0),
        (">attempts=3 >budget=ratio >max-tokens=1 >budget-percent=25", "service.retries_denied(client)", 0.0),
        (">budget=ratio >max-tokens=1 >budget-percent=25 >attempts=2", denied, 9.0),
        // Each call but the last wants to retry while the next one waits for its reply.
        (">max-requests=1 >backoff=9ms >attempts=2", denied, 11.0),
        // The limit denies the hedge, and the retry after the failure goes through.
        (">hedging-delay=1ms >attempts=2 >max-requests=1", denied, 12.0),
    ];
    check(PAIR, "@server.failure-rate=1", &cases);
}

#[test]
fn events_that_never_happen_get_a_warning() {
    let source = Source { name: "test".to_string(), bytes: PAIR.as_bytes() };
    for (changes, expected) in [
        ("@server.drain-at=100s", Some("service.server.drain-at: the run ends at")),
        ("@server.drain-at=99s", None),
        ("@server.group.bad={failure-rate=1,at='2m'}", Some("service.server.group.bad.at: the run ends at")),
        (">attempts=2 >retry-on=connect-failure", Some("service.client.call.server.retry-on: server never refuses")),
        (">attempts=2 >retry-on=connect-failure @server.connections=true", None),
        (">attempts=2 >retry-on=connect-failure @server.drain-at=1s", None),
        (">attempts=2 >retry-on=error", None),
    ] {
        let warnings = risky_options(&load(PAIR, changes).unwrap(), &source, &overrides(changes)).concat();
        assert!(expected.map_or(warnings.is_empty(), |text| warnings.contains(text)), "{changes}: {warnings}");
    }
}

#[test]
fn errors_name_their_key() {
    for (changes, expected) in [
        (">atempts=2", "did you mean \"attempts\""),
        (">attempts=0", "service.client.call.server.attempts"),
        (">hedging-delay=1s", "service.client.call.server.hedging-delay"),
        (">preset=grpc >attempts=6", "at most 5"),
        (">max-ejection-time=1s", "shorter than base-ejection-time"),
        (">failure-percentage-threshold=85", "needs sweeps"),
        ("@server.drain-replicas=2", "service.server.drain-replicas"),
        ("@client.call.db={}", "there is no service \"db\""),
        ("@server.call.client={}", "leads back to server"),
        ("@server.call=3", "expected named tables"),
        ("@Db={}", "invalid name"),
        ("@server.group.slow.replicas=2", "service.server.replicas"),
        ("@server.replicas={any=[1,2]}", "without `any`"),
        ("@client.max-replicas=2", "clients do not follow scaling"),
        ("nodes=3", "describe 2 nodes"),
        ("roles.other=0", "remove [roles]"),
        ("expect.few='service.requests(sever)<3'", "did you mean \"server\""),
    ] {
        let error = load(PAIR, changes).unwrap_err();
        assert!(error.contains(expected), "{changes}: {error}");
    }
}

/// A service in the middle of the graph may replay a request to its own caller.
#[test]
fn messages_against_the_graph_are_ignored() {
    let changes = r#"@store.call.payments.attempts=1 faults=[{at="0s",byzantine={nodes="all",behaviour={replaying=0.25}}}]"#;
    let plan = load(&scenario("-swarm"), &format!("draw=false {changes}")).unwrap();
    assert!(run_seed(&plan, 1, Verify::IfExpected).unwrap().outcome.violations.is_empty());
}
