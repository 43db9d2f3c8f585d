//! Compares the measures of events with calculations from traces, and tests their errors and missing values.

use crate::common::{check_errors, parse_scenario};
use quorate_effort::effort;
use quorate_engine::fault::Fault;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::time::{MILLISECOND, Time};
use quorate_engine::trace::{Trace, TraceEvent, TraceEventKind as Kind, TraceSelection};
use quorate_run::run::{Verify, run_seed, trace_seed};
use quorate_scenario::expect::{RunResults, VerdictStatus};
use quorate_scenario::plan::Plan;

const RAFT: &str = r#"
duration = "4s"
protocol.raft = { heartbeat = "50ms", election-min = "200ms", election-max = "400ms" }
regions = { "us-1/a" = "0..1", "us-1/b" = "1..2", eu = "2..5" }
disks.sync = { uniform = ["1ms", "4ms"] }
faults = [
  { at = "1s", for = "700ms", crash = "leader" },
  { at = "2s", for = "300ms", partition = { groups = ["0..2", "2..5"] } },
  { at = "2.8s", for = "600ms", crash = "leader" },
]
workload.clients = [{ count = 3, until = "3.5s", rate = "10/s", timeout = "400ms", mix = { reads = 1, updates = 1 } }]
"#;

/// Node 0 makes all updates, so every replica passes through some of its states, in the same order.
const ONE_WRITER: &str = r#"
duration = "8s"
faults = [
  { at = "1s", for = "1s", partition = { groups = ["0..2", "2..5"] } },
  { at = "2.5s", for = "1s", crash = "3..5" },
  { at = "3s", for = "1s", pause = 1 },
]
workload.updates = { at = "11ms", from = 0, count = 90, every = "50ms" }
"#;

/// The fast path; a slow and lossy network with queues; relayed messages.
const NETWORKS: [&str; 3] = [
    r#"network = { latency = { uniform = ["1ms", "5ms"] } }"#,
    r#"network = { latency = { uniform = ["10ms", "50ms"] }, loss = 0.05, duplication = 0.1, bandwidth = "20KB/s" }"#,
    r#"network = { latency = "3ms", topology = "ring", routing = "fewest-hops" }"#,
];

fn parse(lines: &str, expectations: &[impl AsRef<str>]) -> Result<Plan, String> {
    let expectations = expectations.iter().enumerate().map(|(index, text)| format!("expect.e{index:02} = \"{}\"", text.as_ref()));
    parse_scenario(format!("schema = 1\nname = \"x\"\nnodes = 5\n{lines}\n{}", expectations.collect::<Vec<_>>().join("\n")), &[])
}

/// Each case is a measure in its canonical spelling, and its value, with times in ns.
type Cases = Vec<(&'static str, Option<u64>)>;

/// Traces the scenario without measures, and runs it with measures but without a trace.
fn compare(lines: &str, calculate: fn(&Trace) -> Cases) {
    for seed in 1..=effort(1, 30) {
        let plain = parse(lines, &[""; 0]).unwrap_or_else(|errors| panic!("{errors}"));
        let (traced, trace) = trace_seed(&plain, seed, TraceSelection::default()).unwrap();
        assert_eq!(trace.omitted_events, 0);
        let mut cases = calculate(&trace);
        let totals = [("messages()", "messages.total"), ("bytes()", "bytes.total"), ("forced_writes()", "disk.forced_writes")];
        cases.extend(totals.map(|(measure, metric)| (measure, traced.metric(metric).map(|value| value as u64))));
        let expectations: Vec<_> = cases.iter().map(|(measure, _)| format!("{measure} <= 2 * {measure}")).collect();
        let plan = parse(lines, &expectations).unwrap_or_else(|errors| panic!("{errors}"));
        let run = run_seed(&plan, seed, Verify::IfExpected).unwrap();
        assert_eq!(run.outcome.digest, traced.outcome.digest);
        for (measure, expected) in cases {
            assert!(seed > 1 || expected > Some(0), "the scenario does not exercise {measure}:\n{lines}");
            let slice = plan.slices.iter().find(|slice| *slice.name == *measure).expect(measure);
            let scale = if slice.unit == quorate_scenario::metrics::Unit::Seconds { 1e9 } else { 1.0 };
            assert_eq!(run.metric(measure), expected.map(|value| value as f64 / scale), "{measure}, seed {seed}:\n{lines}");
        }
    }
}

fn is_during(at: Time, from_ms: u64, until_ms: u64) -> bool {
    (from_ms * MILLISECOND..until_ms * MILLISECOND).contains(&at.0)
}

/// The quantile as the manual defines it.
fn quantile(values: impl Iterator<Item = u64>, percent: usize) -> Option<u64> {
    let mut values: Vec<u64> = values.collect();
    values.sort_unstable();
    let exact = values[(values.len() * percent).div_ceil(100).checked_sub(1)?];
    let shift = (64 - exact.leading_zeros()).saturating_sub(9);
    values.into_iter().rfind(|value| value >> shift == exact >> shift)
}

fn count<T>(items: impl Iterator<Item = T>) -> Option<u64> {
    items.count().try_into().ok()
}

fn states(trace: &Trace, event: &TraceEvent, fact: &str) -> bool {
    matches!(event.kind, Kind::Fact(_)) && trace.text(event).starts_with(fact)
}

struct Sent {
    at: Time,
    kind: &'static str,
    from: u32,
    to: u32,
    is_from_leader: bool,
    latency: Option<u64>,
}

fn messages_of_raft(trace: &Trace) -> Cases {
    let (mut sent, mut leader) = (Vec::new(), None);
    for event @ &TraceEvent { at, node, .. } in &trace.events {
        if states(trace, event, "Elected") {
            leader = Some(node);
        } else if leader == Some(node) && (event.kind == Kind::Crash || states(trace, event, "Deposed")) {
            leader = None;
        } else if let Kind::Send { to, kind, fate, .. } = event.kind
            && to != node
            && to.max(node).0 < trace.nodes
        {
            let (kind, latency) = (trace.kinds[usize::from(kind)].name, fate.ok().map(|arrival| arrival.since(at)));
            sent.push(Sent { at, kind, from: node.0, to: to.0, is_from_leader: leader == Some(node), latency });
        }
    }
    let such = |is_selected: fn(&&Sent) -> bool| sent.iter().filter(is_selected);
    vec![
        ("messages(during = 1s..2.3s)", count(such(|sent| is_during(sent.at, 1_000, 2_300)))),
        ("messages(kind = append or vote)", count(such(|sent| ["append", "vote"].contains(&sent.kind)))),
        ("messages(node = 1 or 3)", count(such(|sent| sent.from % 2 == 1 || sent.to % 2 == 1))),
        ("messages(from = region(us-1), to = 2..5)", count(such(|sent| sent.from < 2 && sent.to >= 2))),
        ("messages(to = region(us-1/b))", count(such(|sent| sent.to == 1))),
        ("messages(from = leader)", count(such(|sent| sent.is_from_leader))),
        ("latency(messages(), statistic = p90)", quantile(sent.iter().filter_map(|sent| sent.latency), 90)),
        ("latency(messages(), statistic = sum)", Some(sent.iter().filter_map(|sent| sent.latency).sum())),
        ("first(messages(kind = heartbeat))", such(|sent| sent.kind == "heartbeat").map(|sent| sent.at.0).min()),
        ("last(messages(kind = vote))", such(|sent| sent.kind == "vote").map(|sent| sent.at.0).max()),
    ]
}

fn other_events_of_raft(trace: &Trace) -> Cases {
    let events = || trace.events.iter();
    let facts = |fact: &'static str| events().filter(move |event| states(trace, event, fact));
    let syncs = |node| events().filter(move |event| event.node.0 == node && matches!(event.kind, Kind::Sync(_)));
    let crashes: Vec<Time> = events().filter(|event| event.kind == Kind::Crash).map(|event| event.at).collect();
    let to_candidate = crashes.iter().map(|crash| Some(facts("Candidate").find(|fact| fact.at >= *crash)?.at.since(*crash)));
    let to_last_vote = crashes.iter().enumerate().filter_map(|(index, crash)| {
        let period = *crash..crashes.get(index + 1).copied().unwrap_or(Time::NEVER);
        Some(facts("Voted").rfind(|fact| period.contains(&fact.at))?.at.since(*crash))
    });
    let operations = || trace.operations.iter();
    let reads = || operations().filter(|operation| operation.request.starts_with("read"));
    let ends = operations().filter_map(|operation| trace.end_of(operation));
    let read_times = reads().filter_map(|read| Some(read.completed?.since(read.invoked)));
    vec![
        ("facts(kind = voted, node = 0..3)", count(facts("Voted").filter(|fact| fact.node.0 < 3))),
        ("forced_writes(node = 2, during = 1s..)", count(syncs(2).filter(|sync| is_during(sync.at, 1_000, 4_000)))),
        ("latency(forced_writes(), statistic = sum)", Some(total_sync_time(trace))),
        ("faults(kind = crash or heal)", Some(crashes.len() as u64 + 1)),
        ("faults(kind = heal or partition, during = 2s..2.3s)", Some(1)),
        ("first(facts(kind = candidate), since = faults(kind = crash))", longest(to_candidate)),
        ("last(facts(kind = voted), since = faults(kind = crash), statistic = sum)", Some(to_last_vote.sum())),
        ("operations(status = started)", count(operations())),
        ("operations(during = 1s..2s)", count(ends.filter(|end| is_during(*end, 1_000, 2_000)))),
        ("operations(kind = read, status = ok)", count(reads().filter(|read| read.status == OperationStatus::Ok))),
        ("latency(operations(kind = read), statistic = p90)", quantile(read_times, 90)),
    ]
}

/// A disk completes its forced writes in order, and a crash ends those that are pending.
fn total_sync_time(trace: &Trace) -> u64 {
    let (mut pending, mut total) = (vec![Vec::new(); trace.nodes as usize], 0);
    for event in &trace.events {
        match event.kind {
            Kind::Sync(_) => pending[event.node.index()].push(event.at),
            Kind::Synced(_) => total += event.at.since(pending[event.node.index()].remove(0)),
            Kind::Crash => pending[event.node.index()].clear(),
            _ => {}
        }
    }
    total
}

fn longest(waits: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    waits.collect::<Option<Vec<_>>>()?.into_iter().max()
}

/// Uses only the published digests, and none of the replicas' reports of updates.
fn arrivals_from_one_writer(trace: &Trace) -> Cases {
    // The writer's states; and after each instant, the number of updates at each live replica.
    let (mut versions, mut held, mut history) = (Vec::<(u64, Time)>::new(), [Some(0); 5], Vec::new());
    for instant in trace.events.chunk_by(|one, next| one.at == next.at) {
        for event in instant {
            match event.kind {
                Kind::Crash => held[event.node.index()] = None,
                Kind::Publish(digest) => {
                    if versions.iter().all(|(known, _)| *known != digest) {
                        versions.push((digest, event.at));
                    }
                    held[event.node.index()] = versions.iter().position(|(known, _)| *known == digest);
                }
                _ => {}
            }
        }
        history.push((instant[0].at, held));
    }
    assert_eq!(versions.len(), trace.operations.len() + 1);
    let wait = |start: Time, version: usize, nodes: usize, percent: usize| {
        let current = history.partition_point(|(at, _)| *at <= start) - 1;
        let (end, _) = history[current..].iter().find(|(_, held)| {
            let live = || held[..nodes].iter().flatten();
            live().filter(|held| **held >= version).count() * 100 >= live().count() * percent
        })?;
        Some(end.0.saturating_sub(start.0))
    };
    let updates = || versions.iter().map(|(_, at)| *at).enumerate().skip(1);
    let spreads = |nodes, percent| updates().map(move |(version, start)| wait(start, version, nodes, percent));
    let late =
        updates().filter(|(_, start)| is_during(*start, 4_000, 5_000)).map(|(version, start)| wait(start, version, 5, 100));
    let repairs = trace.faults.iter().filter(|(_, fault)| matches!(fault, Fault::Heal(_) | Fault::Restart(_) | Fault::Resume(_)));
    let acknowledged = |at: Time| trace.operations.iter().filter(|update| update.completed.is_some_and(|end| end < at)).count();
    let catch_ups = |nodes| repairs.clone().map(move |(at, _)| wait(*at, acknowledged(*at), nodes, 100));
    vec![
        ("spread()", longest(spreads(5, 100))),
        ("spread(statistic = sum)", spreads(5, 100).sum()),
        ("spread(statistic = p50)", quantile(spreads(5, 100).flatten(), 50)),
        ("spread(share = 50%, statistic = sum)", spreads(5, 50).sum()),
        ("spread(node = 0..2, statistic = sum)", spreads(2, 100).sum()),
        ("spread(during = 4s..5s)", longest(late)),
        ("catch_up()", longest(catch_ups(5))),
        ("catch_up(statistic = count)", Some(3)),
        ("catch_up(statistic = sum)", catch_ups(5).sum()),
        ("catch_up(node = 0..3, statistic = sum)", catch_ups(3).sum()),
        ("catch_up(since = faults(kind = heal))", catch_ups(5).next().flatten()),
    ]
}

#[test]
fn messages_agree_with_the_trace() {
    NETWORKS.iter().for_each(|network| compare(&format!("{RAFT}{network}"), messages_of_raft));
}

#[test]
fn facts_faults_forced_writes_and_operations_agree_with_the_trace() {
    NETWORKS.iter().for_each(|network| compare(&format!("{RAFT}{network}"), other_events_of_raft));
}

#[test]
fn arrivals_of_updates_that_overwrite_each_other_agree_with_the_trace() {
    for network in NETWORKS {
        compare(
            &format!("{ONE_WRITER}{network}\nprotocol.gossip = {{ fanout = 1, interval = \"200ms\" }}"),
            arrivals_from_one_writer,
        );
    }
}

#[test]
fn arrivals_of_updates_that_add_up_agree_with_the_trace() {
    for network in NETWORKS {
        compare(
            &format!("{ONE_WRITER}{network}\nprotocol.g-counter = {{ fanout = 1, interval = \"200ms\" }}"),
            arrivals_from_one_writer,
        );
    }
}

#[test]
fn the_questions_of_the_manual_are_answered() {
    let rows = include_str!("../../../docs/event-measures.md").lines().filter(|line| line.contains("? | `"));
    let questions: Vec<&str> = rows.filter_map(|row| row.split('`').nth(1)).collect();
    let plan = parse(&format!("{RAFT}parameters.interval = \"1s\""), &questions).unwrap_or_else(|errors| panic!("{errors}"));
    let verdicts = run_seed(&plan, 1, Verify::IfExpected).unwrap().expectations;
    assert_eq!(verdicts.iter().filter(|verdict| verdict.value.is_some_and(f64::is_finite)).count(), 5, "{verdicts:?}");
}

#[test]
fn a_missing_value_fails_with_its_reason() {
    let cases = [
        ("messages(during = 7s..9s) <= 9", "the run ended at 8s"),
        ("spread() / 1s <= 9", "90 of 90 updates had not spread when the run ended; the earliest began at 11ms"),
        ("spread(during = 7s..) <= 9s", "no acknowledged update"),
        ("catch_up() <= 9s", "never all held what was acknowledged before 2s"),
        ("catch_up(during = 5s..) <= 9s", "no event occurred from which to count"),
        ("first(faults(kind = wipe)) <= 9s", "no event matches"),
        ("first(faults(kind = heal), since = faults(kind = crash)) <= 9s", "no matching event followed the one at 2.5s"),
    ];
    let plan = parse(&format!("{ONE_WRITER}protocol.gossip = {{}}\nnetwork.loss = 1"), &cases.map(|(text, _)| text)).unwrap();
    for (verdict, (text, reason)) in run_seed(&plan, 1, Verify::IfExpected).unwrap().expectations.iter().zip(cases) {
        assert!(verdict.standing == VerdictStatus::Failed && verdict.observed.contains(reason), "{text}: {verdict:?}");
    }
}

#[test]
fn the_short_report_shows_the_spread_and_the_limits_of_after_heal() {
    let plan = parse(&format!("{ONE_WRITER}protocol.gossip = {{}}"), &["propagation.max <= 9s", "convergence.after_heal <= 9s"])
        .unwrap();
    let run = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    let fact = |label| run.overview().facts.into_iter().find(|(other, _)| *other == label).expect(label).1;
    assert!(fact("Propagation").contains(&format!("longest {} ", run.expectations[0].observed)), "{}", fact("Propagation"));
    assert!(fact("Note").contains("at 4s, and updates went on until 4.46"), "{}", fact("Note"));
}

#[test]
fn mistakes_are_explained() {
    let measures = [
        "messages(from = 3s, until = 4s)",
        "messages(durng = 3s..4s)",
        "messages(during = 3s)",
        "messages(during = 3..4)",
        "messages(during = 4s..3s)",
        "messages(kind = apend or vote)",
        "messages(kind = vote, role = recovery, to = 1)",
        "messages(to = 1, to = 2)",
        "messages(to = 1, per_op)",
        "messages(to = 5)",
        "messages(to = 2..2)",
        "messages(to = eu)",
        "messages(to = region(asia))",
        "rate(messages(during = ..1s))",
        "facts(kind = candidat)",
        "faults(kind = heal, node = 1)",
        "forced_writes(status = refused)",
        "latency(facts())",
        "latency(operations(status = unknown))",
        "first(crash)",
        "last(facts(), statistic = unfinished)",
        "spread(share = 99)",
        "spread(node = leader)",
        "spread(statistic = stddev)",
        "catch_up(since = messages())",
        "catch_up(since = faults(), during = 1s..)",
    ];
    check_errors("event-measures", measures.map(|measure| (measure.to_string(), parse(RAFT, &[format!("{measure} <= 1")]))));
}

#[test]
fn a_kind_for_retries_may_have_first_transmissions() {
    let expectation = "messages(kind = append-again, role = protocol, to = 1) <= 9";
    assert_eq!(parse("duration = '1s'\nprotocol = 'raft'", &[expectation]).err(), None);
}
