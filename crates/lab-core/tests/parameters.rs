//! Tests `[parameters]`, and expressions in every type of value.

use crate::common::{Case, TYPICAL, assert_round_trips, check_error_cases, check_errors, parse_scenario, parse_valid};
use quorate_engine::fault::{Fault, Partition, UnsyncedTail};
use quorate_engine::id::NodeSet;
use quorate_engine::latency::Distribution;
use quorate_engine::spread::Spread;
use quorate_engine::time::{MILLISECOND, SECOND, Time};
use quorate_scenario::expect::Claim;
use quorate_scenario::plan::FaultAction;

const PARAMETERS: &str = include_str!("data/parameters.toml");

#[test]
fn every_type_of_value_can_be_an_expression() {
    let plan = parse_valid(PARAMETERS);
    assert_eq!((plan.duration, plan.nodes, plan.seed), (61 * SECOND, 7, 42));
    assert_eq!((plan.options.integer("fanout"), plan.round_length(plan.seed)), (2, 500 * MILLISECOND));
    let link = &plan.network.link;
    assert_eq!(link.latency, Distribution::Uniform { low_ns: 5 * MILLISECOND, high_ns: 25 * MILLISECOND });
    assert_eq!((link.loss.to_f64(), link.duplication.to_f64()), (0.05, 1.0 / 3.0));
    let bandwidth = link.bandwidth.as_ref().unwrap();
    assert_eq!((bandwidth.bytes_per_second, bandwidth.queue_bytes), (5_000_000, Some(64_000)));
    assert_eq!(link.reordering.as_ref().unwrap().extra, Distribution::Exponential { mean_ns: 50 * MILLISECOND }.into());
    assert_eq!(plan.clocks[0].offset_ns, Spread::Uniform(-50_000_000, 50_000_000));
    assert_eq!(plan.clocks[0].drift_ppb, Spread::Normal(0.0, 2_000.0));
    assert_eq!(plan.faults[0].duration, Some(10 * SECOND + 100_000));
    let halves = Partition::Groups(vec![NodeSet::range(0, 2), NodeSet::range(2, 7)]);
    assert_eq!(plan.faults[0].action, FaultAction::Single(Fault::Partition(0, halves)));
    assert_eq!(plan.faults[1].action, FaultAction::Single(Fault::Crash(NodeSet::range(2, 4), UnsyncedTail::Lost)));
    let operation = &plan.asks[0];
    assert_eq!((operation.at, operation.count, operation.every), (Time(6 * SECOND), 1, Some(50 * MILLISECOND)));
    let bounds = plan.expectations.iter().filter_map(|expectation| match &expectation.claim {
        Claim::Compare(comparison) => Some(comparison.bound),
        Claim::Check(_) => None,
    });
    assert_eq!(bounds.collect::<Vec<_>>(), [1_400_000.0, 25.5]);
}

#[test]
fn the_serialised_plan_contains_evaluated_parameters() {
    let plan = parse_valid(PARAMETERS);
    let resolved = plan.to_json();
    let expected = r#"{"f":2,"rtt":"50ms","p":0.1,"third":"1/3","size":"1KB","pace":"2/min","line-speed":"10MB/s"}"#;
    assert_eq!(resolved["parameters"].to_string(), expected);
    assert_eq!(resolved["expect"]["cheap"], "messages.total <= 100000*f*nodes");
    assert_eq!((&resolved["nodes"], &resolved["faults"][1]["crash"]), (&7.into(), &"2..4".into()));
    assert_round_trips(&plan);
}

#[rustfmt::skip]
const ROUND_TRIP_VALUES: &[&str] = &[
    "0", "-7", "0.1", "1e-9", "123456789.987654321", "\"1/3\"", "\"-22/7\"", "\"9223372036854775808*1\"", "\"1/9223372036854775808\"",
    "\"0s\"", "\"-5ms\"", "\"1ns/3\"", "\"-1ns/7\"", "\"600*365*24h\"",
    "\"0B\"", "\"1KiB\"", "\"-3MB\"", "\"1KB/7\"", "\"10%\"",
    "\"0/s\"", "\"500/s\"", "\"2/min\"", "\"1/7ns\"", "\"5/h\"", "\"-2/s\"",
    "\"1Gbit/s\"", "\"1bit/s\"", "\"7KiB/min\"",
    "\"floor(22/7)\"", "\"ceil(-22ns/7)\"", "\"floor(10/7s)\"",
];

#[test]
fn parameter_values_round_trip_exactly() {
    for value in ROUND_TRIP_VALUES {
        assert_round_trips(&parse_valid(format!("{TYPICAL}[parameters]\nx = {value}\n")));
    }
}

#[test]
fn overrides_can_set_parameters_and_expressions() {
    let plan = parse_scenario(PARAMETERS, &["parameters.f=4", "network.loss=p/4"]).unwrap();
    assert_eq!((plan.nodes, plan.seed, plan.network.link.loss.to_f64()), (13, 84, 0.025));
    let groups = "faults[0].partition.groups=[\"0..g\", \"g..11\"]";
    let plan = parse_scenario(PARAMETERS, &["parameters.g=2*f+1", "nodes=2*g+1", groups]).unwrap();
    assert_eq!((plan.nodes, plan.parameters.len()), (11, 8));
    let plan = parse_scenario(TYPICAL, &["parameters.f=33", "nodes=3*f+1"]).unwrap();
    assert_eq!(plan.nodes, 100);
    // A parameter that occurs only in an expectation is not reported as unused.
    assert!(parse_scenario(TYPICAL, &["parameters.f=33", "expect.x=messages.total <= f*nodes*400"]).is_ok());
    let cases = [
        &["parameters.F=3"],
        &["parameters.rtts=1ms"],
        &["nodes=3*f"],
        &["nodes=3*g"],
        &["parameters.f=rtt"],
        &["parameters.f=1ms"],
    ];
    check_errors("parameter-overrides", cases.map(|flags| (flags.join(" "), parse_scenario(PARAMETERS, flags))));
}

const DURATION: &str = "duration = \"20*rtt + 60s\"";
const NODES: &str = "nodes = \"3*f+1\"";
const LOSS: &str = "loss = \"p/2\"";
const RATE: &str = "rate = \"line-speed/2\"";
const GROUPS: &str = "[\"0..f\", \"f..3*f+1\"]";
const PARAMETER_F: &str = "f = 2\n";
const BOUND: &str = "<= 100000*f*nodes";

#[rustfmt::skip]
const INVALID: &[Case] = &[
    Case(NODES, "nodes = \"3*g+1\""),
    Case(NODES, "nodes = \"3f+1\""),
    Case(NODES, "nodes = \"3*f/4\""),
    Case(NODES, "nodes = \"f/0\""),
    Case(NODES, "nodes = \"1 + f/(f-2)\""),
    Case(NODES, "nodes = \"f+rtt\""),
    Case(NODES, "nodes = \"rtt\""),
    Case(NODES, "nodes = \"(f\""),
    Case(NODES, "nodes = \"f)\""),
    Case(NODES, "nodes = \"f f\""),
    Case(NODES, "nodes = \"f*\""),
    Case(NODES, "nodes = \"flor(f)\""),
    Case(NODES, "nodes = \"floor(f, 2)\""),
    Case(NODES, "nodes = \"max(f, rtt)\""),
    Case(NODES, "nodes = \"-f\""),
    Case(NODES, "nodes = \"f^rtt\""),
    Case(NODES, "nodes = \"10000000000*10000000000*10000000000*10000000000\""),
    Case(NODES, "nodes = \"f*100000000000000000000000000000000000000000\""),
    Case(NODES, "nodes = \"f*10000000000\""),
    Case(NODES, "nodes = \"nodes-1\""),
    Case(NODES, "nodes = \"rt\""),
    Case(NODES, "nodes = \"seven\""),
    Case(NODES, "nodes = \"7\""),
    Case(NODES, "nodes = \"\""),
    Case(NODES, "nodes = \"\\u0033*g\""),
    Case(NODES, "nodes = \"1e400*f\""),
    Case(DURATION, "duration = \"20*rtt + 60\""),
    Case(DURATION, "duration = \"f\""),
    Case(DURATION, "duration = \"rtt*rtt\""),
    Case(DURATION, "duration = \"rtt - 2*rtt\""),
    Case(DURATION, "duration = \"rtt-rtt\""),
    Case(DURATION, "duration = \"rtt/3\""),
    Case(DURATION, "duration = \"99999999999999999999*rtt\""),
    Case(DURATION, "duration = \"rrt\""),
    Case(DURATION, "duration = \"-60s\""),
    Case(LOSS, "loss = \"p*20\""),
    Case(LOSS, "loss = \"q/2\""),
    Case(LOSS, "loss = \"101%\""),
    Case(RATE, "rate = \"size\""),
    Case(RATE, "rate = \"10MB/sec\""),
    Case(RATE, "rate = \"size/(3*rtt)\""),
    Case(RATE, "rate = 10"),
    Case(GROUPS, "[\"0..g\", \"f..3*f+1\"]"),
    Case(GROUPS, "[\"0..f\", \"f..3*f+2\"]"),
    Case(GROUPS, "[\"0..f\", \"f..f\"]"),
    Case(GROUPS, "[\"0..f\", \"f..3*f/4\"]"),
    Case(GROUPS, "[\"-f..f\", \"f..7\"]"),
    Case(GROUPS, "[\"0-2\", \"f..7\"]"),
    Case(GROUPS, "[\"3*f+1\", \"0..f\"]"),
    Case(PARAMETER_F, "f = \"2\"\n"),
    Case(PARAMETER_F, "f = 2\nf = 3\n"),
    Case(PARAMETER_F, "f = 2\nP = 2\n"),
    Case(PARAMETER_F, "f = 2\nRtt = 2\n"),
    Case(PARAMETER_F, "f = 2\nnodes-f = 2\n"),
    Case(PARAMETER_F, "f = 2\nf-fanout = 2\n"),
    Case(PARAMETER_F, "F = 2\n"),
    Case(PARAMETER_F, "f = true\n"),
    Case(PARAMETER_F, "f = [2]\n"),
    Case(PARAMETER_F, "f = 1e300\n"),
    Case(PARAMETER_F, "f = 1e-300\n"),
    Case(PARAMETER_F, "f = inf\n"),
    Case(PARAMETER_F, "f = \"2*f\"\n"),
    Case(PARAMETER_F, "f = \"2*p\"\n"),
    Case(PARAMETER_F, "f = 2\nnodes = 3\n"),
    Case(PARAMETER_F, "f = 2\nfanout = 3\n"),
    Case(PARAMETER_F, "f = 2\nmin = 3\n"),
    Case(PARAMETER_F, "f = 2\navailability = 3\n"),
    Case(PARAMETER_F, "f = 2\nconverges = 3\n"),
    Case(PARAMETER_F, "f = 2\ns = 3\n"),
    Case(PARAMETER_F, "f = 2\nf-p = 3\n"),
    Case(PARAMETER_F, "f = 2\na-1 = 3\n"),
    Case(PARAMETER_F, "f = 2\n\"\" = 3\n"),
    Case(PARAMETER_F, "f = 2\nx = \"(rtt\"\ny = \"x+1\"\nz = \"q\"\n"),
    Case(PARAMETER_F, "f = 2\nx = \"five\"\n"),
    Case(PARAMETER_F, "f = 2\nx = \"\"\n"),
    Case(BOUND, "<= 100000*g*nodes"),
    Case(BOUND, "<= 100000*rtt*nodes"),
    Case(BOUND, "<= max(f, nodes"),
];

#[test]
fn invalid_parameters_and_expressions_are_reported() {
    check_error_cases("parameters", PARAMETERS, INVALID);
}
