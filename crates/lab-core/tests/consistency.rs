//! Tests that the checks, metrics, JSON fields and text of a report never contradict each other. Each protocol runs one scenario,
//! with a few seeds for the correct variant and one seed for each variant with a deliberate bug.

use crate::common::load_variant;
use quorate_effort::{effort, sample};
use quorate_engine::finding::Status;
use quorate_protocols::registry::{Protocol, protocols};
use quorate_run::report::text::Style;
use quorate_run::run::{RunReport, Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use serde_json::Value;

/// These scenarios once produced contradictory reports.
const REGRESSION_SCENARIOS: [&str; 5] = [
    "crdt/alice-and-bob.toml",
    "crdt/merkle.toml",
    "gossip/clock-skew.toml",
    "order/mutex-lamport-crash.toml",
    "patterns/coordination-crash.toml",
];

/// Prefers the protocol's swarm scenario, which draws many random faults, and falls back to its first scenario.
fn pick_scenario(protocol: &Protocol) -> &'static str {
    let swarm = protocol.scenarios.iter().find(|name| name.ends_with("swarm.toml"));
    swarm.or(protocol.scenarios.first()).expect("every protocol has a scenario")
}

/// Cross-checks the parts of a report, and returns a description of each contradiction.
fn contradictions(run: &RunReport<'_>) -> Vec<String> {
    let (json, text) = (run.to_json(), run.to_text(Style::Plain, "replay"));
    let unwrapped_text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let verdict = |name: &str| {
        let check = json["checks"].as_array().unwrap().iter().find(|check| check["name"] == name);
        check.map(|check| check["verdict"].as_str().unwrap())
    };
    let convergence = &json["convergence"];
    let metric = |name: &str| &json["metrics"][name];
    let has_converged = convergence["converged"] == true;
    let lost_updates = metric("updates.lost").as_u64().unwrap();
    let mut problems = Vec::new();
    let mut require = |is_consistent: bool, problem: &str| problems.extend((!is_consistent).then(|| problem.to_string()));
    require(metric("convergence.time").is_null() != has_converged, "convergence.time does not match convergence");
    require(metric("messages.to_convergence").is_null() != has_converged, "messages.to_convergence does not match convergence");
    // If each node holds only some keys, the engine has no states to compare, and the protocol's check compares each key.
    let has_diverged = !has_converged && convergence["replicated"] == true;
    require(verdict("converges") != Some("ok") || !has_diverged, "check `converges` held, but the run did not converge");
    require(verdict("converges") != Some("violation") || !has_converged, "check `converges` failed, but the run converged");
    let is_too_short = run.checks.has("converges", Status::TooShort);
    let denial = if is_too_short { " Convergence not yet" } else { " Convergence never" };
    require(
        unwrapped_text.contains(denial) != (has_converged || convergence["replicated"] == false),
        "the text's convergence section contradicts the JSON",
    );
    let headline = text.split("\n\n").next().unwrap();
    require(!headline.contains("converged ") || has_converged, "the headline says that the run converged, but it did not");
    require(lost_updates == convergence["missing"].as_u64().unwrap(), "updates.lost differs from the missing updates");
    require(
        !has_converged || lost_updates == 0 || unwrapped_text.contains("which the protocol may lose"),
        "the run converged although acknowledged updates were lost",
    );
    require(
        lost_updates > 0
            || matches!(metric("convergence.coverage").as_f64(), None | Some(1.0))
                != unwrapped_text.contains("that had replaced an acknowledged one"),
        "nothing is lost, and the text does not explain the coverage",
    );
    require(verdict("nothing-lost") != Some("ok") || lost_updates == 0, "check `nothing-lost` held, but updates.lost is above 0");
    for expectation in json["expectations"].as_array().unwrap() {
        let expected = match verdict(expectation["text"].as_str().unwrap()) {
            None => continue,
            Some("ok") => VerdictStatus::Held,
            Some("violation") => VerdictStatus::Failed,
            Some(_) => VerdictStatus::Undecided,
        };
        require(expectation["verdict"] == expected.name(), "an expectation differs from the check that it names");
    }
    let evidence = &json["evidence"];
    let has_claim = |path: &str| evidence.pointer(path).is_some_and(|value| !matches!(value, Value::Null | Value::Bool(false)));
    let is_violated = |checks: &[&str]| checks.iter().any(|check| verdict(check) == Some("violation"));
    require(
        !(has_claim("/convergence_evidence/deterministic") && is_violated(&["strongly-converges", "converges"])),
        "the evidence claims deterministic convergence, but a convergence check failed",
    );
    for path in ["/propagation_guarantee", "/gossip/propagation_guarantee"] {
        require(!has_claim(path) || has_converged, "the evidence claims that updates propagate, but the run did not converge");
    }
    require(
        !(has_claim("/slow_path/consistency") && is_violated(&["linearizable"])),
        "the evidence claims linearizability, but the check failed",
    );
    let has_waiting_nodes = evidence["waiting_at_end_since_sec"].as_object().is_some_and(|nodes| !nodes.is_empty());
    let is_served = verdict("served") == Some("ok");
    let had_crash = evidence["crashed_and_out"].as_array().is_some_and(|nodes| !nodes.is_empty());
    require(!(has_waiting_nodes && had_crash && is_served), "check `served` held, but nodes are waiting for a crashed node");
    problems
}

#[test]
fn reports_have_no_contradictions() {
    let mut problems = String::new();
    let mut check = |name: &str, variant: &str, seed_count: u64| {
        let plan = load_variant(name, variant);
        for seed in 1..=seed_count {
            let run = run_seed(&plan, seed, Verify::IfExpected).unwrap_or_else(|error| panic!("{name}: {error}"));
            for contradiction in contradictions(&run) {
                problems += &format!("{name}, {variant}, seed {seed}: {contradiction}\n");
            }
        }
    };
    let seed_count = effort(1, 3);
    for protocol in sample(1, protocols()) {
        let name = pick_scenario(protocol);
        check(name, "right", seed_count);
        sample(1, protocol.variants).iter().for_each(|variant| check(name, variant.name, 1));
    }
    sample(1, REGRESSION_SCENARIOS).into_iter().for_each(|name| check(name, "right", seed_count));
    check("crdt/alice-and-bob.toml", "orset-no-tombstone", seed_count);
    assert!(problems.is_empty(), "{problems}");
}

#[test]
fn a_report_counts_the_nodes_blocked_by_a_crashed_node() {
    let plan = load_variant("order/mutex-lamport-crash.toml", "right");
    let text = run_seed(&plan, 1, Verify::IfExpected).unwrap().to_text(Style::Plain, "replay");
    let unwrapped_text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        unwrapped_text.contains("n5 crashed, and the algorithm does not promise progress after a crash; 5 nodes are waiting"),
        "{text}"
    );
}

#[test]
fn the_headline_names_a_planted_variant_that_no_check_caught() {
    let plan = load_variant(effort("raft/steady.toml", "raft/leader-crash.toml"), "commit-earlier-term");
    let text = run_seed(&plan, 1, Verify::IfExpected).unwrap().to_text(Style::Plain, "replay");
    let headline = text.split_whitespace().take(20).collect::<Vec<_>>().join(" ");
    assert!(headline.starts_with("HELD") && headline.contains("the planted mistake commit-earlier-term"), "{headline}");
}
