//! Tests that a schedule (a scenario that lists every random decision of a run) reproduces that run, whatever the seed.

use crate::common::{Case, assert_round_trips, check_error_cases, load_plan, parse_valid, scenario_paths, scenarios_folder};
use quorate_effort::{effort, sample};
use quorate_engine::fault::timeline::Impairment;
use quorate_engine::outcome::Outcome;
use quorate_engine::{NodeId, NodeSet};
use quorate_run::run::{check_with_protocol, simulate};
use quorate_run::schedule::{ScheduleScope, write_out};
use quorate_scenario::plan::Plan;

const SCHEDULE: &str = include_str!("data/schedule.toml");

/// Loads the swarm scenarios. These draw faults and options at random, so they cover the most faults and clients.
fn swarm_plans() -> Vec<Plan> {
    let suffix = effort("logical-swarm.toml", "swarm.toml");
    let paths = scenario_paths(&scenarios_folder()).into_iter().filter(|path| path.to_string_lossy().ends_with(suffix));
    let plans: Vec<Plan> = paths.map(|path| load_plan(&path, &[])).collect();
    assert!(!plans.is_empty());
    plans
}

#[test]
fn a_schedule_reproduces_the_recorded_run() {
    for plan in swarm_plans() {
        for seed in 1..effort(2, 3) {
            let digest = simulate(&plan, seed).unwrap().digest;
            for scope in [ScheduleScope::Plan, ScheduleScope::Run] {
                let schedule = write_out(&plan, seed, scope).unwrap();
                assert_eq!(simulate(&schedule, seed).unwrap().digest, digest, "{}, seed {seed}, {scope:?}", plan.name);
            }
        }
    }
}

/// In these seeds, the preset aims at the leader of a protocol that has none, and at a node that has left for a while.
#[test]
fn faults_of_the_preset_without_a_victim_can_be_written_out() {
    for (file, seed) in sample(1, [("locks/lease-swarm.toml", 12), ("load/services-connections-swarm.toml", 15)]) {
        let plan = load_plan(&scenarios_folder().join(file), &[]);
        let schedule = write_out(&plan, seed, ScheduleScope::Run).unwrap();
        assert_eq!(simulate(&schedule, seed).unwrap().digest, simulate(&plan, seed).unwrap().digest);
    }
}

/// In these seeds, the preset arms a crash before node 6 joins, and it strikes afterwards: on all nodes, and on some.
#[test]
fn a_triggered_crash_of_a_node_that_joins_later_can_be_written_out() {
    let plan = load_plan(&scenarios_folder().join("membership/chord-swarm.toml"), &[]);
    for seed in [12, 37] {
        let schedule = write_out(&plan, seed, ScheduleScope::Run).unwrap();
        assert_eq!(simulate(&schedule, seed).unwrap().digest, simulate(&plan, seed).unwrap().digest, "seed {seed}");
    }
}

#[test]
fn a_triggered_crash_reaches_a_node_that_has_joined_since_it_was_armed() {
    for (nodes, expected) in [("'all'", vec![0, 1, 2, 3]), ("'2..4'", vec![2, 3])] {
        let plan = parse_valid(format!(
            "schema = 1\nname = 'late'\nduration = '5s'\nnodes = 4\nprotocol = 'raft'\nworkload.updates = {{ at = '3s', from = 0 }}
            faults = [{{ at = '2s', join = 3 }}, {{ when = {{ fact = 'elected', after = '3s' }}, crash = {nodes} }}]"
        ));
        let outcome = simulate(&plan, 1).unwrap();
        assert_eq!(*outcome.faults().absent_at_start(), NodeSet::one(NodeId(3)));
        let down = outcome.faults().lasting(Impairment::DOWN).filter_map(|episode| episode.node);
        assert_eq!(NodeSet::from_iter(down), NodeSet::from_iter(expected.into_iter().map(NodeId)));
    }
}

/// Writing out such a run once panicked, and with it `shrink` and `--record`.
#[test]
fn random_faults_of_absent_nodes_can_be_written_out() {
    let changes = [
        r#"faults=[{ at = "9s", join = 5 }, { at = "3s", leave = 4 }]"#,
        r#"nemesis.clock-jump={ every = "1s", lasts = "2s", count = 2, by = "1s" }"#,
        "draw=false",
    ];
    let plan = load_plan(&scenarios_folder().join("membership/discovery-swarm.toml"), &changes);
    let operations = |plan: &Plan, seed| fingerprint(&simulate(plan, seed).unwrap()).1;
    for seed in 1..=effort(2, 10) {
        assert_eq!(
            operations(&write_out(&plan, seed, ScheduleScope::Plan).unwrap(), seed),
            operations(&plan, seed),
            "seed {seed}"
        );
    }
}

/// Returns the event count and the outcome of every operation, which are equal in equivalent runs.
fn fingerprint(outcome: &Outcome) -> (u64, Vec<String>) {
    (outcome.events, outcome.operations.iter().map(|operation| format!("{operation:?}")).collect())
}

#[test]
fn a_schedule_does_not_depend_on_the_seed() {
    let plan = load_plan(
        &scenarios_folder().join("raft/steady.toml"),
        effort(&["duration=2s", "workload.clients[0].until=2s"][..], &[]),
    );
    let schedule = write_out(&plan, 1, ScheduleScope::Run).unwrap();
    let recorded = fingerprint(&simulate(&plan, 1).unwrap());
    assert_ne!(
        fingerprint(&simulate(&plan, 2).unwrap()),
        recorded,
        "without a schedule, a different seed must give a different run"
    );
    for seed in 2..effort(3, 6) {
        assert_eq!(fingerprint(&simulate(&schedule, seed).unwrap()), recorded, "seed {seed}");
    }
}

#[test]
fn all_keys_parse_and_round_trip() {
    let plan = parse_valid(SCHEDULE);
    assert_round_trips(&plan);
    assert_eq!(plan.schedule.script.messages.values().map(|fates| fates.len()).sum::<usize>(), 8);
    assert_eq!(plan.schedule.script.draws.len(), 4);
}

#[rustfmt::skip]
const INVALID: &[Case] = &[
    Case("0123456789abcdef0123456789abcdef", "0123"),
    Case("from = 1\n", "from = 7\n"),
    Case("from = 1\n", "from = 0\n"),
    Case("from = \"client-1\"", "from = \"client\""),
    Case("nth = 9", "nth = 0"),
    Case("\"3s\"", "\"soon\""),
    Case("\"3s\"", "\"\""),
    Case("from = 1\nto = 0\nnth = 9", "from = 0\nto = 1\nnth = 2"),
    Case("0 1 17", "0 x"),
    Case("update = 3", "update = 3, read = 3"),
    Case("update = 3", ""),
    Case("client = 1", "client = 2"),
    Case("timeout = \"1s\"", "think = \"1s\""),
    Case("timeout = \"1s\"", "mix = { reads = 1 }"),
    Case("at = \"1100ms\"", "at = \"11s\""),
    Case("lead = 1", "lead = 3"),
    Case("[{ read = 1 }, { update = 2 }]", "[]"),
];

#[test]
fn invalid_schedules_are_reported() {
    check_error_cases("schedule", SCHEDULE, INVALID);
    // The file parses, but its protocol does not support the clients' operations.
    let error = check_with_protocol(&parse_valid(SCHEDULE)).unwrap_err();
    assert_eq!(error.path, "workload.clients[0]");
}

#[test]
fn a_limit_discards_only_a_script_that_is_too_long() {
    let plans = swarm_plans();
    let plan = plans[0].for_seed(1);
    let length = write_out(&plan, 1, ScheduleScope::Run).unwrap().to_json()["schedule"].to_string().len();
    for (bytes_max, is_too_long) in [(length, false), (length / 4, true)] {
        let mut setup = plan.setup(1);
        setup.records = true;
        setup.settings.script_bytes_max = Some(bytes_max);
        let outcome = (plan.protocol.run)(&plan.job(&setup, &plan.options_of(1))).unwrap().outcome;
        assert_eq!(outcome.digest, simulate(&plan, 1).unwrap().digest);
        assert_eq!(outcome.is_script_too_long, is_too_long);
        assert_eq!(outcome.record.unwrap().script.is_empty(), is_too_long);
    }
}
