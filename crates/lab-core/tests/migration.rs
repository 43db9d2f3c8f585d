//! Tests that a scenario of an earlier version keeps its fair choices, loses its wrong defaults, and still describes a past run.

use crate::draw::{overrides, source};
use quorate_effort::sample;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{parse_with, parse_with_warnings, with_defaults};
use quorate_scenario::text::Files;
use serde_json::{Value, json};

const RAFT: &str = "name = 'x'\nduration = '1s'\nnodes = 3\nprotocol = 'raft'
    workload.clients = [{ think = '1s', retries = { attempts = 2, patience = '1s' } }]";

fn try_parse(text: &str, sets: &[&str], files: &Files) -> Result<Plan, String> {
    let registry = quorate_protocols::registry::builtin();
    parse_with(&registry, &source(text), &overrides(sets), files).map_err(|errors| errors.plain(&source(text), files))
}

fn parse(text: &str, sets: &[&str], files: &Files) -> Plan {
    try_parse(text, sets, files).unwrap_or_else(|errors| panic!("{errors}"))
}

/// A fair choice, a wrong option, a wrong key and a bug of schema 1.
fn values(plan: &Plan) -> Value {
    let refusals = plan.populations[0].population.retries.unwrap().retry_refused;
    json!([plan.options.flag("adaptive-resend"), plan.options.flag("reclaim-space"), refusals, plan.variant])
}

#[test]
fn only_a_past_run_keeps_the_wrong_defaults() {
    let [of_user, of_old, of_new] = [Files::default(), Files::of_stored_text("0.1.6"), Files::of_stored_text("0.1.8")];
    let (today, fair) = (json!([true, true, true, "right"]), json!([false, true, true, "right"]));
    let past = json!([false, false, false, "learner-never-asks"]);
    let stated = ["schema=1", "adaptive-resend=true", "reclaim-space=false", "workload.clients.retries.refusals=false"];
    for (sets, files, expected) in [
        (&[][..], &of_user, &today),
        (&["schema=2"], &of_old, &today),
        (&["schema=1"], &of_user, &fair),
        (&["schema=1"], &of_new, &fair),
        (&["schema=1"], &of_old, &past),
        (&["schema=1"], &Files::of_resolved_scenario(), &past),
        (&["schema=1", "schedule={}"], &of_user, &past),
        (&stated, &of_user, &json!([true, false, false, "right"])),
    ] {
        let plan = parse(RAFT, sets, files);
        assert_eq!(&values(&plan), expected, "{sets:?}");
        assert_eq!(plan.to_json()["schema"], 2);
        for copy in [with_defaults(&plan, &source(RAFT), &overrides(sets)).unwrap(), plan.to_json().to_string()] {
            assert_eq!(&values(&parse(&copy, &[], &of_user)), expected, "{copy}");
        }
    }
}

#[test]
fn the_old_key_of_a_bug_selects_its_planted_mistake() {
    let registry = quorate_protocols::registry::builtin();
    for (protocol, key, mistake) in [
        ("raft", "learners-ask", "learner-never-asks"),
        ("multi-paxos", "postpone-once", "postpone-endlessly"),
        ("speculation", "release-locks", "keeps-lost-locks"),
        ("hybrid-counter", "keep-retry-timer", "restarts-retry-timer"),
    ] {
        let other = registry.find(protocol).unwrap().variants[0].name;
        for (value, variant, expected) in [(false, "right", mistake), (true, "right", "right"), (false, other, other)] {
            let keys = format!("variant = '{variant}'\nprotocol.{protocol}.{key} = {value}\ndraw.only = ['nodes', '{key}']");
            let text = format!("name = 'x'\nduration = '1s'\nnodes = 3\n{keys}");
            let (plan, warnings) = parse_with_warnings(&registry, &source(&text), &[], &Files::default()).unwrap();
            assert_eq!(plan.variant, expected, "{text}");
            assert_eq!(warnings.concat().contains("no longer has an effect"), expected != mistake, "{text}");
        }
    }
}

#[test]
fn an_omitted_resend_interval_follows_the_slowest_link_except_in_a_past_run() {
    let text = "name = 'x'\nduration = '1s'\nnodes = 3\nprotocol = 'reliable-broadcast'\nnetwork.latency = '10ms'";
    let far_link = "network.links=[{ name = 'far', between = [0, 1], latency = { uniform = ['100ms', '300ms'] } }]";
    for (sets, files, interval_ms) in [
        (&[][..], Files::default(), 100),
        (&["network.latency=500ms"], Files::default(), 1_250),
        (&["network.latency=500ms", "schema=1"], Files::default(), 1_250),
        (&[far_link], Files::default(), 500),
        (&["network.latency=500ms", "resend=100ms"], Files::default(), 100),
        (&["network.latency=500ms"], Files::of_stored_text("0.1.6"), 100),
    ] {
        assert_eq!(parse(text, sets, &files).options.duration("resend"), interval_ms * 1_000_000, "{sets:?}");
    }
    let copy = with_defaults(&parse(text, &[], &Files::default()), &source(text), &[]).unwrap();
    assert_eq!(parse(&copy, &["network.latency=500ms"], &Files::default()).options.duration("resend"), 1_250_000_000);
}

#[test]
fn schema_1_draws_no_option_that_came_later() {
    for line in sample(10, include_str!("data/schema-1-options.txt").lines().skip(1)) {
        let known: Vec<&str> = line.split(' ').collect();
        let text = format!("schema = 1\nname = 'x'\nduration = '1s'\nprotocol = '{}'\ndraw = true", known[0]);
        let sizes = ["nodes=5", "nodes=auto"];
        let plan = sizes.iter().find_map(|nodes| try_parse(&text, &[nodes], &Files::default()).ok()).expect(known[0]);
        let prefix = plan.option_key("");
        let drawn = plan.to_json()["draw"]["only"].take();
        for option in drawn.as_array().unwrap().iter().filter_map(|key| key.as_str()?.strip_prefix(&prefix)) {
            assert!(known.contains(&option), "{prefix}{option} would change the seeds of stored swarms; give it never_draw");
        }
    }
}
