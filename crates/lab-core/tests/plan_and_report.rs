//! Tests what the plan and the report of a small scenario hold.

use crate::common::parse;
use quorate_engine::convergence::{ConvergenceOutcome, UpdateCoverage};
use quorate_engine::fault::ScheduledFault;
use quorate_engine::link::DropCause;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::{ClockBound, FaultRecord, StopReason};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::{MessagePurpose, NodeId, Time};
use quorate_harness::job::{ClientOperation, ScheduledOperation};
use quorate_protocols::registry::protocols;
use quorate_run::run::wanted::WantedMetrics;
use quorate_run::run::{ReportDetail, RunReport, Verify, run_seed, run_seed_row, run_seed_with_detail};
use quorate_scenario::expect::{ExpectationVerdict, MessageFilter, MetricRef, MetricSource, VerdictStatus};
use quorate_scenario::plan::{OperationEntry, Plan};
use quorate_scenario::text::{Files, Origin, Override, PathBase, Source, required_files};

const SCENARIO: &str = "schema = 1\nname = \"x\"\nduration = \"5s\"\nnodes = 9\nprotocol = \"gossip\"\n\
    [network.topology.edge-list]\nfile = \"line.txt\"\n[workload.updates]\nat = \"1s\"\nfrom = 0\n";

#[test]
fn a_scenario_with_a_file_and_an_override_runs() {
    let source = Source { name: "x.toml".to_string(), bytes: SCENARIO.as_bytes() };
    let overrides = [Override::parse("nodes=3").unwrap()];
    let mut files = Files::default();
    for file in required_files(&source, &overrides).unwrap() {
        assert_eq!((file.path.as_str(), file.base), ("line.txt", PathBase::Scenario));
        files.add(file, "line.txt", Ok(b"0 1\n1 2\n".to_vec()));
    }
    let plan = parse(&source, &overrides, &files).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)));
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert_eq!((plan.nodes, report.verdict), (3, VerdictStatus::Held));
    assert_eq!(run_seed_row(&plan, 1).unwrap().digest, report.outcome.digest);
    assert!(
        run_seed_with_detail(&plan, 1, Verify::IfExpected, ReportDetail::History, &WantedMetrics::All).unwrap().history.is_some()
    );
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
fn the_plan_holds_what_the_scenario_says() {
    let plan = faulty_plan();
    assert_eq!((plan.drawn.len(), plan.option_combinations(), plan.round_length(1)), (0, 1, SECOND));
    assert_eq!(plan.options_of_combination(0), plan.options);
    assert_eq!((&plan.links, plan.clocks.len()), (&plan.setup(1).network, 1));
    assert!(matches!(plan.asks[..], [OperationEntry { ask: ClientOperation::Update { .. }, count: 1, .. }]));
    assert!(matches!(plan.workload[..], [ScheduledOperation { at: Time(SECOND), .. }]));
    assert!(matches!(
        plan.slices[..],
        [MetricRef { of: MetricSource::Messages(MessageFilter { role: Some(MessagePurpose::Protocol), .. }), .. }]
    ));
}

#[test]
fn the_report_holds_what_happened() {
    let plan = faulty_plan();
    let RunReport { expectations, checks, outcome, history, .. } =
        run_seed_with_detail(&plan, 1, Verify::Always, ReportDetail::History, &WantedMetrics::All).unwrap();
    assert!(matches!(expectations[..], [ExpectationVerdict { standing: VerdictStatus::Held, failed: 0, .. }]));
    assert!(checks.iter().all(|check| check.status == quorate_harness::judge::Status::Held));
    assert_eq!((outcome.stopped, outcome.ended), (StopReason::Duration, Time(5 * SECOND)));
    assert!(outcome.faulty.is_empty() && outcome.violations.is_empty() && outcome.mismatches.is_empty());

    let ConvergenceOutcome { live, states, updates, .. } = &outcome.convergence;
    assert_eq!((*live, *states), (3, 1));
    assert!(matches!(updates[..], [UpdateCoverage { acknowledged: true, owed: true, holders: 3, .. }]));

    let between_replicas = outcome.ledger.between_replicas();
    assert_eq!(between_replicas.lost(), between_replicas.dropped[DropCause::Down as usize]);
    assert!(outcome.ledger.by_kind().any(|(kind, tally)| kind.role == MessagePurpose::Protocol && tally.sent > 0));
    assert_eq!((outcome.link_waits.spread.count(), outcome.link_waits.longest), (0, 0));

    let operation = &outcome.operations[0];
    let (invocation, response) = operation.client_event_numbers();
    assert!(operation.status == OperationStatus::Ok && invocation < response);

    let ClockBound { node, most_ns, broken, .. } = outcome.clock_bounds[0];
    assert_eq!((node, most_ns, broken), (NodeId(0), 20 * MILLISECOND, Some(Time::ZERO)));

    let crash = &outcome.strikes[0];
    let FaultRecord { planned: ScheduledFault { at, fault, .. }, times, first, instants, touched, .. } = crash;
    assert_eq!((*at, fault.highest_node()), (Time(2 * SECOND), Some(NodeId(2))));
    assert_eq!((crash.was_applied(), *times, *first, *touched), (true, 1, Some(*at), 1));
    assert_eq!(instants.len(), 1);

    assert!(history.unwrap().operations[0].is_ok());
}

#[test]
fn an_error_names_the_flag_that_caused_it() {
    let errors = parse(&faulty_source(), &[Override::parse("nodes=0").unwrap()], &Files::default()).unwrap_err();
    assert!(matches!(&errors.problems[0].origin, Origin::Flag(flag) if flag == "nodes=0"));
}

#[test]
fn the_registry_describes_protocols() {
    let raft = protocols().iter().find(|protocol| protocol.name == "raft").unwrap();
    assert!(raft.options.iter().any(|option| option.name == "election-max" && !option.doc.is_empty()));
    assert!(raft.variants.iter().any(|variant| raft.checks.iter().any(|check| check.name == variant.caught_by)));
    assert!(raft.metrics.iter().all(|metric| !metric.summary.is_empty()));
    assert!(raft.kinds.iter().any(|kind| kind.role == MessagePurpose::Protocol));
}
