//! Tests linearizability and sequential consistency on small valid and invalid histories of each model.

use super::*;

/// Checks linearizability and sequential consistency. The last two arguments are the expected prefixes of the two verdicts, such
/// as `violation: process 1's`.
fn check(model: &str, init: &str, lines: &[&str], linearizable_prefix: &str, sequential_prefix: &str) {
    let history = parse_history(model, init, lines);
    for (constraint, expected) in
        [(OrderConstraint::RealTime, linearizable_prefix), (OrderConstraint::ProgramOrder, sequential_prefix)]
    {
        let judgement = run_check(&history, constraint);
        let text = format!("{}: {}", judgement.verdict.name(), judgement.verdict.evidence());
        assert!(text.starts_with(expected), "{constraint:?} of {model} {lines:#?}:\n{text}\ndoes not start with\n{expected}");
        if judgement.verdict.name() == "violation" && history.operations.len() <= oracle::OPERATIONS_MAX {
            check_evidence(&history, constraint, &judgement);
        }
    }
}

#[test]
fn reads_of_registers_are_checked() {
    let ok = |lines: &[&str]| check("register", "null", lines, "ok", "ok");
    ok(&[]);
    // Two concurrent writes may take effect in either order, and a concurrent read may see either.
    ok(&["0 write 5 null ok 1 5", "1 write 6 null ok 1 5", "2 read null 6 ok 2 3", "2 read null 5 ok 6 7"]);
    // An operation invoked at the instant when another returns is concurrent with it.
    ok(&["0 write 5 null ok 1 2", "1 read null null ok 2 3"]);
    // A write with an unknown outcome may take effect long after its client gave up, or never.
    ok(&["0 write 5 null unknown 1 null", "1 read null null ok 2 3", "1 read null 5 ok 4 5"]);
    ok(&["0 write 5 null unknown 1 null", "1 read null null ok 2 3", "1 read null null ok 4 5"]);
    // A read that misses an acknowledged write is stale, but sequential consistency permits that.
    check(
        "register",
        "null",
        &["0 write 5 null ok 1 2", "1 read null null ok 3 4"],
        "violation: process 1's read of nothing",
        "ok",
    );
    // Once a read has seen the write, a later read must not return the initial value.
    let lines = ["0 write 5 null unknown 1 null", "1 read null 5 ok 2 3", "1 read null null ok 4 5"];
    check("register", "null", &lines, "violation", "violation");
    check("register", "7", &["0 read null 7 ok 1 2"], "ok", "ok");
    // A failed write is never seen.
    let lines = ["0 write 5 null fail 1 2", "1 read null 5 ok 3 4"];
    let expected = "violation: process 1's read of 5 (3 to 4) is impossible: 5 was never written";
    check("register", "null", &lines, expected, expected);
    let lines = ["2 read null 8 ok 1 2", "0 write 8 null ok 3 4"];
    check(
        "register",
        "null",
        &lines,
        "violation: process 2's read of 8 (1 to 2) is impossible: 8 was first written later, by process 0 at 3",
        "ok",
    );
}

#[test]
fn a_violation_is_explained() {
    let lines = [
        "0 write 5 null ok 1 2",
        "3 write 9 null unknown 2 null",
        "1 write 6 null ok 3 4",
        "4 write 1 null ok 3 4",
        "2 read null 5 ok 5 6",
        "2 read null 9 ok 7 8",
    ];
    let history = parse_history("register", "null", &lines);
    let judgement = run_check(&history, OrderConstraint::RealTime);
    let expected = "process 2's read of 5 (5 to 6) is stale: process 4's write of 1 (3 to 4) had already overwritten 5\n\
        before 6 the history is linearizable (3 completed operations), in this order: process 0's write of 5 (1 to 2), \
        process 1's write of 6 (3 to 4), process 4's write of 1 (3 to 4); after that, the register holds 1\n\
        still in progress at 6: process 3's write of 9 (from 2, no response)\n\
        these 3 operations alone violate linearizability:\n  \
          p0  |-write 5-|\n  \
          p1              |-write 6-|\n  \
          p2                          |-read 5-|  <- cannot be ordered";
    assert_eq!(judgement.verdict.evidence(), expected);
    let facts = serde_json::Value::Object(judgement.facts);
    let steps = &facts["steps"];
    let expected = serde_json::json!({
        "unplaceable": 4, "prefix": 3, "order": [0, 2, 3], "open": [1], "minimal": [0, 2, 4], "steps": steps
    });
    assert_eq!(facts, expected);
}

#[test]
fn the_order_before_a_violation_shows_no_answer_that_came_later() {
    let lines = [
        "0 enqueue 1 null ok 1 2",
        "0 enqueue 2 null ok 3 4",
        "0 enqueue 3 null ok 5 6",
        "1 dequeue null 3 ok 7 20",
        "2 dequeue null 2 ok 8 9",
        "2 dequeue null 1 ok 10 11",
    ];
    let judgement = run_check(&parse_history("queue", "[]", &lines), OrderConstraint::RealTime);
    let order = "process 1's dequeue (from 7, still open), process 2's dequeue of 2 (8 to 9); after that, the queue holds [3]";
    assert!(judgement.verdict.evidence().contains(order), "{}", judgement.verdict.evidence());
}

#[test]
fn old_timeouts_give_way_to_answers_in_a_wide_drawing() {
    let mut lines: Vec<String> = (0..24).map(|index| format!("{} dequeue null null unknown {index} null", 10 + index)).collect();
    lines.extend((1..=26).map(|value| format!("0 enqueue {value} null ok {} {}", 100 + 2 * value, 101 + 2 * value)));
    lines.push("1 dequeue null 26 ok 300 301".to_string());
    let lines = Vec::from_iter(lines.iter().map(String::as_str));
    let judgement = run_check(&parse_history("queue", "[]", &lines), OrderConstraint::RealTime);
    let (_, drawing) = judgement.verdict.evidence().split_once("alone violate").unwrap();
    assert!(drawing.contains("enqueue 26"), "{drawing}");
}

#[test]
fn compare_and_sets_are_checked() {
    let lines = ["0 cas [null,5] true ok 1 2", "1 cas [4,6] false ok 3 4", "1 read null 5 ok 5 6"];
    check("cas-register", "null", &lines, "ok", "ok");
    // Two processes replaced the same value.
    let lines = ["0 write 5 null ok 1 2", "1 cas [5,6] true ok 3 4", "2 cas [5,7] true ok 3 4"];
    check("cas-register", "null", &lines, "violation: process ", "violation: not sequentially consistent");
    // The compare-and-set failed although the register held the expected value.
    check("cas-register", "5", &["0 cas [5,6] false ok 1 2"], "violation", "violation");
}

#[test]
fn transactions_on_registers_are_atomic() {
    let write_both = r#"0 txn [["w",1,7],["w",2,7]] [["w",1,7],["w",2,7]] ok 1 4"#;
    let read_half = r#"1 txn [["r",1,null],["r",2,null]] [["r",1,7],["r",2,null]] ok 2 3"#;
    let read_both = r#"1 txn [["r",1,null],["r",2,null]] [["r",1,7],["r",2,7]] ok 2 3"#;
    for model in ["multi-register", "rw-register"] {
        let expected = "violation: keys 1, 2: process 1's txn 1 = 7, 2 = nothing (2 to 3) cannot be linearized";
        check(model, "null", &[write_both, read_half], expected, "violation: not sequentially consistent");
        check(model, "null", &[write_both, read_both], "ok", "ok");
        check(model, r#"{"2":3}"#, &[r#"1 txn [["r",2,null]] [["r",2,3]] ok 2 3"#], "ok", "ok");
    }
    // Keys are independent in real-time order, but not in program order.
    let lines = ["0 write 1 null ok 1 2 x", "1 write 1 null ok 1 2 y", "0 read null null ok 3 4 y", "1 read null null ok 3 4 x"];
    check("multi-register", "null", &lines, "violation: key ", "violation: not sequentially consistent");
}

#[test]
fn string_appends_are_checked() {
    let lines = ["0 append \"a\" null ok 1 4 k", "1 append \"b\" null ok 1 4 k", "2 get null \"ba\" ok 5 6 k"];
    check("kv", "null", &lines, "ok", "ok");
    check("kv", "\"x\"", &["0 get null \"x\" ok 1 2 k"], "ok", "ok");
    let lines = ["0 append \"a\" null ok 1 2 k", "1 append \"b\" null ok 3 4 k", "2 get null \"ba\" ok 5 6 k"];
    check("kv", "null", &lines, "violation: key k: process 2's get of ba (5 to 6) cannot be linearized", "ok");
    let lines = ["0 append \"a\" null ok 1 2 k", "0 put \"b\" null ok 3 4 k", "2 get null \"ab\" ok 5 6 k"];
    check("kv", "null", &lines, "violation", "violation");
}

#[test]
fn a_lock_has_one_holder() {
    let lines = ["0 acquire null null ok 1 2", "0 release null null ok 3 4", "1 acquire null null ok 3 6"];
    check("mutex", "null", &lines, "ok", "ok");
    check("mutex", "true", &["1 release null null ok 3 6"], "ok", "ok");
    let lines = ["0 acquire null null ok 1 2", "1 acquire null null ok 3 4"];
    check("mutex", "null", &lines, "violation: process 1's acquire (3 to 4) cannot be linearized", "violation");
    check("mutex", "null", &["1 release null null ok 3 6"], "violation", "violation");
    // An acquire with an unknown outcome may have succeeded.
    let lines = ["0 acquire null null unknown 1 null", "1 release null null ok 3 4"];
    check("mutex", "null", &lines, "ok", "ok");
}

#[test]
fn queues_and_stacks_take_the_right_element() {
    let insert_two = |op: &str| [format!("0 {op} 1 null ok 1 2"), format!("0 {op} 2 null ok 3 4")];
    let take_two =
        |op: &str, first: &str, second: &str| [format!("1 {op} null {first} ok 5 6"), format!("1 {op} null {second} ok 7 8")];
    let concatenate = |put: &[String], take: &[String]| -> Vec<String> { put.iter().chain(take).cloned().collect() };
    for (model, first, second) in [("queue", "1", "2"), ("stack", "2", "1")] {
        let (insert, remove) = if model == "queue" { ("enqueue", "dequeue") } else { ("push", "pop") };
        let correct_order = concatenate(&insert_two(insert), &take_two(remove, first, second));
        let wrong_order = concatenate(&insert_two(insert), &take_two(remove, second, first));
        let early_take = concatenate(&insert_two(insert), &take_two(remove, "null", first));
        let same_element_twice = concatenate(&insert_two(insert), &take_two(remove, first, first));
        let check_all = |lines: &[String], linearizable: &str, sequential: &str| {
            check(model, "null", &lines.iter().map(String::as_str).collect::<Vec<_>>(), linearizable, sequential);
        };
        check_all(&correct_order, "ok", "ok");
        // Sequential consistency lets a pop move between the two pushes, so a stack accepts this order.
        check_all(&wrong_order, "violation", if model == "queue" { "violation" } else { "ok" });
        check_all(&early_take, "violation", "ok");
        check_all(&same_element_twice, "violation", "violation");
        check(model, "[1,2]", &[&*format!("0 {remove} null {first} ok 1 2")], "ok", "ok");
    }
}

#[test]
fn sets_and_counters_contain_what_was_added() {
    let lines = ["0 add 1 null ok 1 2", "0 add 2 true ok 3 4", "1 read null [2,1] ok 5 6", "1 contains 3 false ok 7 8"];
    check("set", "null", &lines, "ok", "ok");
    check("set", "null", &["0 add 1 null ok 1 2", "1 read null [] ok 3 4"], "violation", "ok");
    check("set", "null", &["0 add 1 null ok 1 2", "0 read null [1,1] ok 3 4"], "violation", "violation");
    check("set", "[1]", &["0 add 1 false ok 1 2", "0 remove 1 true ok 3 4", "0 contains 1 false ok 5 6"], "ok", "ok");
    let lines = ["0 add 2 null unknown 1 null", "1 add 3 null ok 1 2", "1 read null 5 ok 3 4"];
    check("counter", "null", &lines, "ok", "ok");
    let lines = ["0 add 2 null unknown 1 null", "1 add 3 null ok 1 2", "1 read null 2 ok 3 4"];
    check("counter", "null", &lines, "violation: process 1's read of 2 (3 to 4) cannot be linearized", "violation");
}

#[test]
fn lists_keep_the_order_of_appends() {
    let append = |process: u32, value: u32, from: u32| {
        format!("{process} txn [[\"append\",\"x\",{value}]] [[\"append\",\"x\",{value}]] ok {from} {}", from + 1)
    };
    let read_list = |list: &str| format!("2 txn [[\"r\",\"x\",null]] [[\"r\",\"x\",{list}]] ok 5 6");
    check("list-append", "null", &[&append(0, 1, 1), &append(1, 2, 1), &read_list("[2,1]")], "ok", "ok");
    check("list-append", "null", &[&append(0, 1, 1), &append(1, 2, 3), &read_list("[2,1]")], "violation: key x", "ok");
    check("list-append", "null", &[&append(0, 1, 1), &append(0, 2, 3), &read_list("[2,1]")], "violation", "violation");
}

#[test]
fn a_zero_is_unwritten_unless_its_key_began_with_it_or_had_a_write_of_it() {
    for (init, written, read, expected) in
        [("null", 5, 0, true), ("null", 0, 0, false), ("0", 5, 0, false), ("null", 5, 10, false)]
    {
        let (write, read) = (format!("0 write {written} null ok 1 2"), format!("1 read null {read} ok 3 4"));
        let history = parse_history("register", init, &[&write, &read]);
        assert_eq!(refute::observes_unwritten_zero(&history, &history.operations[1]), expected, "{init}; {write}; {read}");
    }
}
