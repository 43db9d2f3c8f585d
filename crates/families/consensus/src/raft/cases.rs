//! Runs test cases from other Raft implementations against this one. Cases are JSON, modelled on etcd's `raft_paper_test.go` and
//! etcd's interaction tests. A case fails if it contains an unknown field or script step. To run a file of your own:
//!
//!     scripts/test-external raft-cases cases.json

mod cluster;
mod disks;
mod fields;
mod leaders;
mod single;
mod traces;

use super::options::Mistake;
use fields::{CaseResult, Fields};
use quorate_engine::collections::ChunkMap;
use serde_json::Value;
use std::io::Write;

/// Cases from etcd's `raft_paper_test.go`, and scripts modelled on its `testdata`.
const BUNDLED_CASES: &str = include_str!("cases/paper.json");

#[test]
fn bundled_cases_pass() {
    run_cases("cases/paper.json", BUNDLED_CASES);
}

/// Runs the cases in the file that `QUORATE_RAFT_CASES` names.
#[test]
#[ignore = "needs a file of cases: scripts/test-external raft-cases FILE"]
#[expect(clippy::disallowed_methods, reason = "the user selects the case file through the environment")]
fn raft_cases() {
    let path = std::env::var("QUORATE_RAFT_CASES").expect("QUORATE_RAFT_CASES must name a file");
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
    print_always(&run_cases(&path, &text));
}

/// Runs all cases and returns a summary of the passed cases by kind. Panics if a case fails.
fn run_cases(path: &str, text: &str) -> String {
    let cases: Vec<Value> = serde_json::from_str(text).unwrap_or_else(|error| panic!("{path}: {error}"));
    let (mut pass_counts, mut failures) = (ChunkMap::<&str, u32>::new(), Vec::new());
    for case in &cases {
        let (name, kind) = (case["name"].as_str().unwrap_or("(unnamed)"), case["kind"].as_str().unwrap_or("(no kind)"));
        match run_case_catching_panics(case) {
            Ok(()) => *pass_counts.entry(kind).or_default() += 1,
            Err(error) => failures.push(format!("{name} ({kind}): {error}")),
        }
    }
    let kinds: Vec<String> = pass_counts.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
    let summary =
        format!("raft cases: {} of {} cases passed: {}", pass_counts.values().sum::<u32>(), cases.len(), kinds.join(", "));
    assert!(failures.is_empty(), "{summary}\n{path}: {} failed:\n{}", failures.len(), failures.join("\n"));
    assert!(!cases.is_empty(), "{path} contains no cases");
    summary
}

/// Runs a case. A panic fails only this case, not the whole test.
fn run_case_catching_panics(case: &Value) -> CaseResult<()> {
    std::panic::catch_unwind(|| run_case(case)).unwrap_or_else(|payload| {
        let text = payload.downcast_ref::<String>().map(String::as_str).or_else(|| payload.downcast_ref::<&str>().copied());
        Err(format!("panicked: {}", text.unwrap_or("no message")))
    })
}

/// Changes each expected value in turn, and requires the changed case to fail.
#[test]
fn every_expectation_is_evaluated() {
    let cases: Vec<Value> = serde_json::from_str(BUNDLED_CASES).expect("the file is a JSON array");
    let mut changed_count = 0;
    for case in &cases {
        let step_count = case["steps"].as_array().map_or(0, Vec::len);
        let paths = (0..step_count).map(|step| format!("/steps/{step}/expect")).chain(["/expect".to_string()]);
        for path in paths {
            let Some(expectations) = case.pointer(&path).and_then(Value::as_object) else { continue };
            // "node" only selects the server that the other keys describe.
            for key in expectations.keys().filter(|key| *key != "node") {
                let mut changed_case = case.clone();
                let value = changed_case.pointer_mut(&format!("{path}/{key}")).expect("the copy has the same keys");
                *value = different_value(value);
                changed_count += 1;
                let result = run_case_catching_panics(&changed_case);
                assert!(result.is_err(), "passes although {path}/{key} was changed: {changed_case}");
            }
        }
    }
    assert!(changed_count > cases.len(), "only {changed_count} expectations were changed");
}

/// Returns a value of the same type that a correct run does not produce in place of `value`.
fn different_value(value: &Value) -> Value {
    match value {
        Value::Bool(flag) => Value::from(!flag),
        Value::Number(number) => Value::from(number.as_u64().unwrap_or(0) + 1),
        Value::Array(list) => list.iter().cloned().chain([Value::from(99)]).collect(),
        Value::String(text) if text == "follower" => "leader".into(),
        Value::String(text) if text == "by snapshot" => "by append".into(),
        _ => "follower".into(),
    }
}

/// Each of these deliberate bugs in Raft must make at least one bundled case fail.
#[test]
fn planted_mistakes_fail_a_case() {
    let cases: Vec<Value> = serde_json::from_str(BUNDLED_CASES).expect("the file is a JSON array");
    for mistake in [Mistake::CommitEarlierTerm, Mistake::TruncateAlways, Mistake::VoteByLength, Mistake::CommitPastMatch] {
        cluster::MISTAKE.set(Some(mistake));
        let is_caught = cases.iter().any(|case| run_case_catching_panics(case).is_err());
        cluster::MISTAKE.set(None);
        assert!(is_caught, "no case catches {mistake:?}");
    }
}

#[test]
fn unknown_fields_are_errors() {
    let cases: Vec<Value> = serde_json::from_str(BUNDLED_CASES).expect("the file is a JSON array");
    let unknown_fields = ["/setup/colour", "/expect/colour", "/stimulus/colour"].map(|path| (path, "red"));
    for (path, value) in unknown_fields.into_iter().chain([("/kind", "dance"), ("/steps/0/do", "dance")]) {
        let (parent, key) = path.rsplit_once('/').expect("a JSON pointer contains a slash");
        for case in &cases {
            let mut changed_case = case.clone();
            let Some(object) = changed_case.pointer_mut(parent).and_then(Value::as_object_mut) else { continue };
            object.insert(key.into(), value.into());
            assert!(run_case_catching_panics(&changed_case).is_err(), "passes although {path} is {value}: {changed_case}");
        }
    }
}

/// Prints directly to stderr, because the test harness hides the output of `print!` when a test passes.
fn print_always(text: &str) {
    // Ignore write errors, such as a closed pipe.
    let _ = std::io::stderr().lock().write_all(format!("{text}\n").as_bytes());
}

/// Dispatches a case by its kind, and checks that no field was ignored.
fn run_case(case: &Value) -> CaseResult<()> {
    let case = Fields::from_value("case", case)?;
    // Mark the descriptive fields as read, so that `check_all_read` accepts them.
    for key in ["name", "source", "note"] {
        case.text(key)?;
    }
    match case.text("kind")?.ok_or("the field `kind` is missing")? {
        "election" => single::run_election_case(&case)?,
        "vote" => single::run_vote_case(&case)?,
        "append" => single::run_append_case(&case)?,
        "sync" => single::run_log_repair_case(&case)?,
        "commit" => single::run_commit_case(&case)?,
        "trace" => traces::run_trace_case(&case)?,
        kind => return Err(format!("unknown kind {kind:?}")),
    }
    case.check_all_read()
}
