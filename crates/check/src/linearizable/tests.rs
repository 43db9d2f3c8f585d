//! Tests the linearizability search against a brute-force oracle and on external histories. The submodules share the helpers here.

mod limits;
mod models;
mod timeouts;

use super::generate::{self, ANSWER_KINDS, AnswerKind, Shape};
use super::oracle;
use super::part::OrderConstraint;
use super::*;
use crate::history::write;
use crate::sessions;
use crate::testing::read_history;
use quorate_effort::effort;

const STEPS_MAX: u64 = 1_000_000;
const MEMORY_BYTES_MAX: u64 = 1 << 30;

fn run_check(history: &History, constraint: OrderConstraint) -> Judgement {
    let mut budget = Budget::new(STEPS_MAX, MEMORY_BYTES_MAX);
    match constraint {
        OrderConstraint::RealTime => judge(history, &mut budget),
        OrderConstraint::ProgramOrder => judge_sequential(history, &mut budget),
    }
}

/// Compares the search with the oracle on small random histories.
fn compare_with_oracle(model: Model, constraint: OrderConstraint, seeds: std::ops::Range<u64>) {
    let (mut valid_count, mut violation_count) = (0u64, 0u64);
    let count = seeds.end - seeds.start;
    for seed in seeds {
        let mut random = generate::TestRandom::new(!seed);
        let shape = Shape {
            operation_count: random.below(oracle::OPERATIONS_MAX as u64 + 1) as usize,
            processes: 2 + random.below(3),
            keys: 1 + random.below(2),
            values: 2 + random.below(3),
            unknown_percent: [0, 15, 50][random.below(3) as usize],
        };
        let kind = ANSWER_KINDS[seed as usize % ANSWER_KINDS.len()];
        let history = generate::history(seed, model, kind, shape);
        let has_order = oracle::has_order(&history, constraint);
        let must_have_order =
            kind == AnswerKind::Correct || kind == AnswerKind::Reordered && constraint == OrderConstraint::ProgramOrder;
        let describe = || format!("seed {seed}, {}, {constraint:?}, {kind:?}:\n{}", model.name(), write::text(&history));
        assert!(has_order || !must_have_order, "the oracle found no order for a history generated as valid: {}", describe());
        let judgement = run_check(&history, constraint);
        let expected = if has_order { "ok" } else { "violation" };
        assert_eq!(judgement.verdict.name(), expected, "{} {}", describe(), judgement.verdict.evidence());
        if constraint == OrderConstraint::RealTime {
            assert_eq!(decide(&history, &mut Budget::new(STEPS_MAX, MEMORY_BYTES_MAX)).name(), expected, "{}", describe());
            assert_eq!(run_check(&without_easy_keys(&history), constraint).verdict, judgement.verdict, "{}", describe());
        }
        if !has_order {
            check_evidence(&history, constraint, &judgement);
        }
        *(if has_order { &mut valid_count } else { &mut violation_count }) += 1;
    }
    eprintln!("{}, {constraint:?}: {valid_count} valid, {violation_count} violations", model.name());
    assert!(
        valid_count > count / 4 && violation_count > count / 20,
        "{}: {valid_count} valid, {violation_count} violations: both outcomes must be frequent",
        model.name()
    );
}

/// Checks the evidence of a violation against the oracle.
fn check_evidence(history: &History, constraint: OrderConstraint, judgement: &Judgement) {
    let describe = || format!("{}\n{}", write::text(history), judgement.verdict.evidence());
    let ids = |name: &str| -> Vec<i64> {
        let fact = judgement.facts.get(name).unwrap_or_else(|| panic!("no {name}: {}", describe()));
        fact.as_array().expect("ids").iter().map(|id| id.as_i64().expect("an id")).collect()
    };
    let select_operations = |is_selected: &dyn Fn(&crate::history::Operation) -> bool| {
        let mut part = history.clone();
        part.operations.retain(is_selected);
        part
    };
    let minimal = ids("minimal");
    let reduced = select_operations(&|operation| minimal.contains(&operation.id));
    assert!(!oracle::has_order(&reduced, constraint), "the minimal history must still be a violation: {}", describe());
    for line in judgement.verdict.evidence().lines().filter(|line| line.starts_with("  p")) {
        assert!(line.chars().count() <= 80, "{}", describe());
    }
    if constraint == OrderConstraint::ProgramOrder {
        return;
    }
    let unplaceable = judgement.facts["unplaceable"].as_i64().expect("an id");
    check_writes_are_shown(history, &minimal, unplaceable, &describe);
    assert!(minimal.contains(&unplaceable), "{}", describe());
    // The reported order must not consist of the unplaceable operation alone.
    assert!(!ids("order").contains(&unplaceable) || ids("order").len() > 1, "{}", describe());
}

/// For each value observed in the minimal history, checks that a write of the value is included, if such a write was invoked
/// before the observing operation returned. Operations that returned after `unplaceable` are not part of the violation.
fn check_writes_are_shown(history: &History, minimal: &[i64], unplaceable: i64, describe: &dyn Fn() -> String) {
    if !refute::is_register_model(history.model) {
        return;
    }
    let written_by = |is_included: &dyn Fn(&crate::history::Operation) -> bool| {
        let mut written = Vec::new();
        for operation in history.operations.iter().filter(|operation| operation.is_possible() && is_included(operation)) {
            refute::for_each_written(operation, |key, value| written.push((key, value)));
        }
        written
    };
    let unplaceable_response =
        history.operations.iter().find(|operation| operation.id == unplaceable).and_then(|operation| operation.response);
    let shown_writes = written_by(&|operation| minimal.contains(&operation.id));
    for operation in history
        .operations
        .iter()
        .filter(|operation| minimal.contains(&operation.id) && operation.response <= unplaceable_response)
    {
        let earlier_writes = written_by(&|other| Some(other.invoke) <= operation.response);
        refute::for_each_observed(history.model, operation, |key, value| {
            let is_written = value != history.initial(key) && earlier_writes.contains(&(key, value));
            assert!(!is_written || shown_writes.contains(&(key, value)), "{value:?} of {}: {}", operation.id, describe());
        });
    }
}

fn compare_all(seeds: std::ops::Range<u64>) {
    for model in MODELS {
        for constraint in [OrderConstraint::RealTime, OrderConstraint::ProgramOrder] {
            compare_with_oracle(*model, constraint, seeds.clone());
        }
    }
}

#[test]
fn small_histories_agree_with_the_oracle() {
    compare_all(0..effort(60, 1_000));
}

/// Continues with the remaining models after a failure, because a rerun takes minutes.
#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_small_histories_agree_with_the_oracle() {
    let cases = MODELS.iter().flat_map(|model| [(*model, OrderConstraint::RealTime), (*model, OrderConstraint::ProgramOrder)]);
    let fails = |(model, constraint): &(Model, OrderConstraint)| {
        std::panic::catch_unwind(|| compare_with_oracle(*model, *constraint, 1_000_000..1_100_000)).is_err()
    };
    assert_eq!(cases.filter(fails).collect::<Vec<_>>(), []);
}

/// Checks third-party histories from the folder `$QUORATE_HISTORIES` against the verdicts in its `EXPECTED.jsonl`.
#[test]
#[ignore = "needs a folder of histories: scripts/test-external histories FOLDER"]
#[expect(clippy::disallowed_methods, reason = "the caller chooses the histories")]
fn external_histories_get_the_expected_verdicts() {
    let folder = std::env::var("QUORATE_HISTORIES").expect("QUORATE_HISTORIES must name a folder");
    let expected = std::fs::read_to_string(format!("{folder}/EXPECTED.jsonl")).expect("the expected verdicts");
    let mut checked_count = 0;
    for line in expected.lines() {
        let line: serde_json::Value = serde_json::from_str(line).expect("JSON");
        if line["check"] != "linearizable" {
            continue;
        }
        let file = line["file"].as_str().expect("a file");
        let history = read_history(&std::fs::read_to_string(format!("{folder}/{file}")).expect("the file"));
        let judgement = judge(&history, &mut Budget::new(20_000_000, 1 << 30));
        assert_eq!(
            judgement.verdict.name(),
            line["expect"].as_str().expect("a verdict"),
            "{file}: {}",
            judgement.verdict.evidence()
        );
        checked_count += 1;
    }
    assert!(checked_count > 0);
}

/// Parses operations, one per line: `process op value result status invoke return [key]`, such as `0 write 5 null ok 1 2`.
fn parse_history(model: &str, init: &str, lines: &[&str]) -> History {
    let mut text = format!("{{\"history\":\"quorate/1\",\"model\":\"{model}\",\"init\":{init}}}\n");
    for (line, id) in lines.iter().zip(0..) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [process, op, value, result, status, invoke, end, key @ ..] = &words[..] else { panic!("{line}") };
        let key = key.first().map_or(String::new(), |key| format!("\"key\":\"{key}\","));
        text += &format!(
            "{{\"id\":{id},\"process\":{process},\"op\":\"{op}\",{key}\"value\":{value},\"result\":{result},\
             \"status\":\"{status}\",\"invoke\":{invoke},\"return\":{end}}}\n"
        );
    }
    read_history(&text)
}

#[test]
fn the_session_shortcut_for_linearizable_histories_agrees_with_the_full_check() {
    let (mut satisfied_count, mut undecided_count) = (0, 0);
    for seed in 0..effort(300, 6_000) {
        let model = [Model::MultiRegister, Model::CasRegister, Model::ListAppend, Model::RwRegister][seed as usize % 4];
        let values = [3, 30][seed as usize / 4 % 2];
        let shape = Shape { operation_count: 12, processes: 4, keys: 2, values, unknown_percent: [0, 15][seed as usize / 8 % 2] };
        let history = generate::history(seed, model, ANSWER_KINDS[seed as usize / 16 % ANSWER_KINDS.len()], shape);
        if run_check(&history, OrderConstraint::RealTime).verdict == Verdict::Ok {
            let new_budget = || Budget::new(STEPS_MAX, MEMORY_BYTES_MAX);
            let full_verdict = sessions::judge_all_guarantees(&history, &mut new_budget()).verdict;
            let describe = || format!("seed {seed}, {}:\n{}", model.name(), write::text(&history));
            assert_eq!(
                sessions::all_for_linearizable_history(&history, &mut new_budget()).verdict,
                full_verdict,
                "{}",
                describe()
            );
            *(if full_verdict == Verdict::Ok { &mut satisfied_count } else { &mut undecided_count }) += 1;
        }
    }
    assert!(
        satisfied_count > effort(25, 500) && undecided_count > effort(25, 500),
        "{satisfied_count} satisfied, {undecided_count} undecided"
    );
}
