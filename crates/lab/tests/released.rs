//! Tests backward compatibility: a program that uses the API names of version 0.1 must still compile and work.
//! This file and `released_actor.rs` also compile against version 0.1, so do not rename anything that they import or read.

use quorate_check::Verdict;
use quorate_check::history::{History, Names, Plain};
use quorate_engine::convergence::{Converged, Coverage};
use quorate_engine::fault::Timed;
use quorate_engine::histogram::Waits;
use quorate_engine::ledger::{Cause, Tally};
use quorate_engine::outcome::{ClockBound, INSTANTS_KEPT_MAX, Mismatch, OperationStatus, Stop, Strike};
use quorate_engine::setup::{Clocks, Disks, Hosts, Network, Ties, Until};
use quorate_engine::time::{MILLISECOND, SECOND, show};
use quorate_engine::{Kind, NodeId, Role, Time};
use quorate_lab::arithmetic::Measure;
use quorate_lab::expect::{Judged, Of, Reading, Slice, Standing};
use quorate_lab::plan::{AskEntry, ClientsEntry, Plan, TraceEntry};
use quorate_lab::run::{Keep, RunReport, Verify, run_briefly, run_seed, run_seed_keeping};
use quorate_lab::text::{Base, Files, Needed, Origin, Override, Source, files_needed, parse};
use quorate_protocols::registry::{Ask, Asked, protocols};

const SCENARIO: &str = "schema = 1\nname = \"x\"\nduration = \"5s\"\nnodes = 9\nprotocol = \"gossip\"\n\
    [network.topology.edge-list]\nfile = \"line.txt\"\n[workload.updates]\nat = \"1s\"\nfrom = 0\n";

#[test]
fn a_scenario_with_a_file_and_an_override_runs() {
    let source = Source { name: "x.toml".to_string(), bytes: SCENARIO.as_bytes() };
    let overrides = [Override::of("nodes=3").unwrap()];
    let mut files = Files::default();
    let needed: Vec<Needed> = files_needed(&source, &overrides).unwrap();
    for file in needed {
        assert_eq!((file.path.as_str(), file.base), ("line.txt", Base::Scenario));
        files.add(file, "line.txt", Ok(b"0 1\n1 2\n".to_vec()));
    }
    let plan = parse(&source, &overrides, &files).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)));
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert_eq!((plan.nodes, report.verdict), (3, Standing::Held));
    assert_eq!(run_briefly(&plan, 1).unwrap().digest, report.outcome.digest);
    assert!(run_seed_keeping(&plan, 1, Verify::IfExpected, Keep::History).unwrap().history.is_some());
}

/// One update, a clock that exceeds its error bound from the start, and a node that is down for a second.
const FAULTY_SCENARIO: &str = r#"
schema = 1
name = "x"
duration = "5s"
nodes = 3
protocol = "or-set"
clocks = [{ nodes = [0], offset = "20ms", bound = "10ms" }]
faults = [{ at = "2s", crash = [2], for = "1s" }]
workload.updates = { at = "1s", from = 0 }
expect.sends = "messages(role = protocol) > 0"
"#;

fn faulty_source() -> Source<'static> {
    Source { name: "x.toml".to_string(), bytes: FAULTY_SCENARIO.as_bytes() }
}

fn faulty_plan() -> Plan {
    parse(&faulty_source(), &[], &Files::default()).unwrap()
}

#[test]
fn a_plan_has_its_released_fields_and_methods() {
    let plan = faulty_plan();
    assert_eq!((plan.until, plan.ties), (Until::Duration, Ties::Permuted));
    assert_eq!((plan.drawn.len(), plan.ways(), plan.round(1)), (0, 1, SECOND));
    assert_eq!(plan.options_by(0), plan.options);
    let network: &Network = &plan.links;
    assert_eq!(*network, plan.setup(1).network);

    let (hosts, disks, clocks): (&[Hosts], &[Disks], &[Clocks]) = (&plan.hosts, &plan.disks, &plan.clocks);
    let (parameters, populations): (&[(String, Measure)], &[ClientsEntry]) = (&plan.parameters, &plan.populations);
    let trace: &Option<TraceEntry> = &plan.trace;
    assert!(hosts.is_empty() && disks.is_empty() && parameters.is_empty() && populations.is_empty() && trace.is_none());
    assert_eq!(clocks.len(), 1);
    assert!(matches!(plan.asks[..], [AskEntry { ask: Ask::Update { .. }, count: 1, .. }]));
    assert!(matches!(plan.workload[..], [Asked { at: Time(SECOND), .. }]));
    assert!(matches!(plan.slices[..], [Reading { of: Of::Messages(Slice { role: Some(Role::Protocol), .. }), .. }]));
}

#[test]
#[allow(clippy::unnecessary_min_or_max, reason = "the limit was finite in version 0.1")]
fn a_report_has_its_released_fields_and_methods() {
    let plan = faulty_plan();
    let RunReport { expectations, checks, outcome, history, .. } =
        run_seed_keeping(&plan, 1, Verify::Always, Keep::History).unwrap();
    assert!(matches!(expectations[..], [Judged { standing: Standing::Held, failed: 0, .. }]));
    assert!(checks.iter().all(|check| check.verdict == Verdict::Ok));
    assert_eq!((outcome.stopped, show(outcome.ended.0).as_str()), (Stop::Duration, "5s"));
    let mismatches: &[Mismatch] = &outcome.mismatches;
    assert!(outcome.faulty.is_empty() && outcome.violations.is_empty() && mismatches.is_empty());

    let Converged { live, states, updates, .. } = &outcome.convergence;
    assert_eq!((*live, *states), (3, 1));
    assert!(matches!(updates[..], [Coverage { acknowledged: true, owed: true, holders: 3, .. }]));

    let between_replicas: Tally = outcome.ledger.between_replicas();
    assert_eq!(between_replicas.lost(), between_replicas.dropped[Cause::Down as usize]);
    assert!(outcome.ledger.by_kind().any(|(Kind { role, .. }, tally)| role == Role::Protocol && tally.sent > 0));
    let Waits { spread, longest, .. } = &outcome.link_waits;
    assert_eq!((spread.count(), *longest), (0, 0));

    let operation = &outcome.operations[0];
    let (invocation, response) = operation.places();
    assert!(operation.status == OperationStatus::Ok && invocation < response);

    let ClockBound { node, most_ns, broken, .. } = outcome.clock_bounds[0];
    assert_eq!((node, most_ns, broken), (NodeId(0), 20 * MILLISECOND, Some(Time::ZERO)));

    let crash = &outcome.strikes[0];
    let Strike { planned: Timed { at, fault, .. }, times, first, instants, touched, .. } = crash;
    assert_eq!((*at, fault.last_node()), (Time(2 * SECOND), Some(NodeId(2))));
    assert_eq!((crash.struck(), *times, *first, *touched), (true, 1, Some(*at), 1));
    assert_eq!(instants.len(), INSTANTS_KEPT_MAX.min(*times as usize));

    let History { operations, mut names, .. } = history.unwrap();
    let names: &mut Names = &mut names;
    let seven = names.number(Plain::Int(7));
    assert_eq!(names.tell(seven), "7");
    assert!(operations[0].is_ok());
}

#[test]
fn an_error_names_the_flag_that_caused_it() {
    let errors = parse(&faulty_source(), &[Override::of("nodes=0").unwrap()], &Files::default()).unwrap_err();
    assert!(matches!(&errors.problems[0].origin, Origin::Flag(flag) if flag == "nodes=0"));
}

#[test]
fn the_registry_describes_protocols() {
    let raft = protocols().iter().find(|protocol| protocol.name == "raft").unwrap();
    assert!(raft.options.iter().any(|option| option.name == "election-max" && !option.doc.is_empty()));
    assert!(raft.variants.iter().any(|variant| raft.checks.iter().any(|check| check.name == variant.caught_by)));
    assert!(raft.metrics.iter().all(|metric| !metric.summary.is_empty()));
    assert!(raft.kinds.iter().any(|kind| kind.role == Role::Protocol));
}
