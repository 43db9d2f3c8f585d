//! Tests how many steps the linearizability search needs, and how it behaves when its budget runs out.

use super::*;
use quorate_effort::effort;

/// A history that is hard for any search: concurrent transactions each write two keys, so many orders are possible.
fn hard_history() -> Vec<String> {
    let write_both = |client: u32| {
        format!(
            "{client} txn [[\"w\",1,{client}],[\"w\",2,{}]] [[\"w\",1,{client}],[\"w\",2,{}]] ok 1 100",
            client % 3,
            client % 3
        )
    };
    let mut lines: Vec<String> = (0..24).map(write_both).collect();
    let read = |client: u32| {
        format!("{} txn [[\"r\",{k},null]] [[\"r\",{k},{}]] ok 101 110", 30 + client, client % 3, k = 1 + client % 2)
    };
    lines.extend((0..24).map(read));
    lines
}

#[test]
fn a_hard_key_group_does_not_hide_an_easy_violation() {
    let mut lines = hard_history();
    // The reads return 6, 5, 6, which no order of the two writes explains. Only the full search detects this.
    for (process, value) in [(60, 5), (61, 6)] {
        lines.push(format!("{process} txn [[\"w\",3,{value}]] [[\"w\",3,{value}]] ok 111 118"));
    }
    for (value, time) in [(6, 112), (5, 114), (6, 116)] {
        lines.push(format!("62 txn [[\"r\",3,null]] [[\"r\",3,{value}]] ok {time} {}", time + 1));
    }
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    let judgement = run_check(&parse_history("rw-register", "null", &lines), OrderConstraint::RealTime);
    assert!(judgement.verdict.evidence().starts_with("key 3: process 62's txn 3 = 6 (116 to 117) cannot be"), "{judgement:?}");
}

#[test]
fn an_exhausted_budget_gives_an_unknown_verdict() {
    let lines = hard_history();
    let history = parse_history("rw-register", "null", &lines.iter().map(String::as_str).collect::<Vec<_>>());
    let evidence = |budget: &mut Budget<'_>| {
        let verdict = judge(&history, budget).verdict;
        assert_eq!(verdict.name(), "unknown");
        verdict.evidence().to_string()
    };
    let expected = "keys 1, 2: the step limit of 10000 was exceeded: the search linearized ";
    let text = evidence(&mut Budget::new(10_000, MEMORY_BYTES_MAX));
    assert!(text.starts_with(expected), "{text}");
    let text = evidence(&mut Budget::new(u64::MAX, 100_000));
    assert!(text.starts_with("keys 1, 2: the memory limit of 100000 bytes was exceeded"), "{text}");
    let clock_checks = std::cell::Cell::new(0);
    let is_past_deadline = || clock_checks.replace(clock_checks.get() + 1) > 8;
    let text = evidence(&mut Budget::new(u64::MAX, MEMORY_BYTES_MAX).with_deadline(&is_past_deadline));
    assert!(text.starts_with("keys 1, 2: the time limit was exceeded after "), "{text}");
}

#[test]
fn a_small_budget_never_gives_a_wrong_verdict() {
    for seed in 0..effort(60, 300) {
        let shape = Shape { operation_count: 30, processes: 4, keys: 2, values: 3, unknown_percent: 10 };
        let model = MODELS[seed as usize % MODELS.len()];
        let history = generate::history(seed, model, ANSWER_KINDS[seed as usize % ANSWER_KINDS.len()], shape);
        let full_verdict = run_check(&history, OrderConstraint::RealTime).verdict;
        for steps in [10, 40, 100, 300] {
            let verdict = judge(&history, &mut Budget::new(steps, MEMORY_BYTES_MAX)).verdict;
            assert!(verdict.name() == "unknown" || verdict.name() == full_verdict.name(), "seed {seed}, {steps} steps");
        }
    }
}

#[test]
fn histories_with_distinct_values_need_few_steps() {
    // Sixty clients write concurrently; reads reveal the order much later, or never.
    let mut lines: Vec<String> = (0..60).map(|client| format!("{client} write {client} null ok 1 1000")).collect();
    lines.extend((0..9).map(|index| format!("{} write {} null unknown 2 null", 100 + index, 500 + index)));
    lines.extend((0..30).map(|index| format!("200 read null {} ok {} {}", index * 7 % 60, 10 + 4 * index, 12 + 4 * index)));
    lines.push("210 read null 500 ok 300 310".to_string());
    let judge_lines = |lines: &[String]| {
        let history = parse_history("register", "null", &lines.iter().map(String::as_str).collect::<Vec<_>>());
        judge(&history, &mut Budget::new(50_000, MEMORY_BYTES_MAX)).verdict
    };
    assert_eq!(judge_lines(&lines).name(), "ok");
    lines.push("211 read null 0 ok 320 330".to_string());
    let verdict = judge_lines(&lines);
    assert!(verdict.evidence().starts_with("process 211's read of 0 (320 to 330) cannot be linearized"), "{verdict:?}");
}

#[test]
fn unanswered_appends_that_nobody_reads_need_no_search() {
    let append = |client: u32| format!(r#"{client} txn [["append",1,{client}],["append",2,{client}]] null unknown 1 null"#);
    for (second_list, expected) in [("[0]", "ok"), ("[]", "violation")] {
        let mut lines = Vec::from_iter((10..34).map(append));
        lines.push(r#"0 txn [["append",2,0],["append",3,0],["append",4,0]] null unknown 2 null"#.to_string());
        lines.push(format!(r#"1 txn [["r",3,null],["r",4,null]] [["r",3,[0]],["r",4,{second_list}]] ok 3 4"#));
        let history = parse_history("list-append", "null", &Vec::from_iter(lines.iter().map(String::as_str)));
        assert_eq!(decide(&history, &mut Budget::new(1_000, MEMORY_BYTES_MAX)).name(), expected);
    }
}

#[test]
fn concurrent_writes_with_distinct_values_need_no_backtracking() {
    // Twenty clients write at the same time, and reads return the values in another order.
    let order = |index: usize| index * 7 % 20;
    let write = |index: usize| format!("{index} put \"v{index}\" null ok 1 1000 k");
    let read = |index: usize| format!("20 get null \"v{}\" ok {} {} k", order(index), 10 + 4 * index, 12 + 4 * index);
    let mut texts: Vec<String> = (0..20).map(write).chain((0..20).map(read)).collect();
    texts.push("21 append \"!\" null ok 2000 2001 k".to_string());
    let to_transaction = |line: &String, write_tag: &str, read_tag: &str| {
        let words: Vec<&str> = line.split(' ').collect();
        let access = |value: &str| match words[1] {
            "put" => format!("[[\"{write_tag}\",\"k\",{}]]", words[2]),
            _ => format!("[[\"{read_tag}\",\"k\",{value}]]"),
        };
        format!("{} txn {} {} ok {} {}", words[0], access("null"), access(words[3]), words[5], words[6])
    };
    let transactions: Vec<String> = texts[..40].iter().map(|line| to_transaction(line, "w", "r")).collect();
    for (model, lines) in [("kv", &texts), ("rw-register", &transactions)] {
        let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
        let history = parse_history(model, "null", &lines);
        for constraint in [OrderConstraint::RealTime, OrderConstraint::ProgramOrder] {
            let mut budget = Budget::new(2_000, MEMORY_BYTES_MAX);
            let verdict = search_parts(&history, constraint, Evidence::Needed, &mut budget).verdict;
            assert_eq!(verdict, Verdict::Ok, "{model} {constraint:?}");
        }
    }
}

#[test]
fn evidence_takes_few_steps_in_long_histories() {
    // Every compare-and-set depends on all earlier ones, so that no part of the history is a counterexample on its own.
    let mut lines: Vec<String> = (0..3_000)
        .map(|time| format!("{} cas [{},{}] true ok {} {}", time % 3, time % 7, (time + 1) % 7, 2 * time, 2 * time + 1))
        .collect();
    lines.push("5 read null 0 ok 6000 6001".to_string());
    let history = parse_history("cas-register", "0", &lines.iter().map(String::as_str).collect::<Vec<_>>());
    let judgement = judge(&history, &mut Budget::new(u64::MAX, MEMORY_BYTES_MAX));
    assert!(judgement.verdict.evidence().starts_with("process 5's read of 0 (6000 to 6001) is stale: process 2's cas 3 to 4"));
    assert!(judgement.facts["steps"].as_u64() < Some(3_000_000), "{:?}", judgement.facts["steps"]);
}
