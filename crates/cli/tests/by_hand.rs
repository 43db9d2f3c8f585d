//! The `by-hand` scenarios have the textbooks' counts, and react to steering as their headers say.

use crate::common::{TestFolder, assert_contains, check, collapse_whitespace};
use serde_json::Value;

fn value_of(question: &str, arguments: &str) -> Value {
    let output = TestFolder::new().run_line(&format!("run {arguments} --outcomes '{question}' --format json"));
    output.json()["outcomes"]["values"][0]["value"].clone()
}

#[test]
fn the_counts_hold_at_other_sizes() {
    for (family, size) in
        [("commit", "n=5"), ("paxos", "nodes=5"), ("gossip", "nodes=8"), ("crdt", "nodes=5"), ("order", "nodes=6")]
    {
        check(&TestFolder::new().run_line(&format!("run {family}/by-hand --set {size}")), 0, &[]);
    }
}

#[test]
fn a_lost_operation_is_lost_for_good_unless_replicas_repair() {
    let loss = r#"crdt/by-hand --set 'steps=[{ lose = "all", from = 0, to = 1, count = 1 }]' --set duration=1m"#;
    assert_eq!(value_of("value", loss), "7 at n0, n2; 2 at n1");
    for remedy in ["repair=true", "replication=state"] {
        assert_eq!(value_of("value", &format!("{loss} --set protocol.pn-counter.{remedy}")), "7");
    }
}

#[test]
fn a_crashed_coordinator_blocks_all_participants() {
    assert_eq!(value_of("stage", r#"commit/by-hand --set 'faults=[{ at = "115ms", crash = 3 }]'"#), "prepared");
}

#[test]
fn a_wrong_guess_counts_even_if_its_participant_never_learns_the_decision() {
    for (guess, period, expected) in [("abort", "", "1"), ("abort", r#", for = "2s""#, "1"), ("commit", "", "0")] {
        let cut = format!(r#"faults=[{{ at = "125ms", partition.isolate = 1{period} }}]"#);
        let arguments = format!("commit/by-hand --set '{cut}' --set heuristic={guess} --set heuristic-after=1s");
        assert_eq!(value_of("commit.damaged", &arguments), expected, "{arguments}");
    }
}

fn text_of(command: &str) -> String {
    collapse_whitespace(&TestFolder::new().run_line(command).success())
}

#[test]
fn a_missing_vote_aborts_and_a_retry_is_named() {
    let command = r#"run commit/by-hand --set 'faults=[{ at = "105ms", for = "500ms", crash = 0 }]' --outcomes stage"#;
    let plain = text_of(command);
    assert!(plain.contains("aborted at n0, n1, n2") && !plain.contains("retried"), "{plain}");
    let retried = text_of(&format!("{command} --set retries=3"));
    assert_contains(&retried, &["committed at n0, n1, n2", "the protocol retried it", "retries = 0"]);
}

#[test]
fn a_search_names_the_retry_that_hides_an_abort() {
    let command = "explore commit/by-hand --set n=1 --outcomes 'state(stage, node = 0)' --timers 1 --crashes 0";
    let plain = text_of(command);
    assert!(plain.contains("(1) aborted (2) committed") && !plain.contains("retried"), "{plain}");
    assert_contains(&text_of(&format!("{command} --set retries=3")), &["take 1 value", "the protocol retried it", "retries = 0"]);
}

#[test]
fn each_outcome_says_when_it_is_read() {
    assert_contains(&text_of("run raft/by-hand --outcomes leader,log"), &[": the first leader, log (at the end of a run) took"]);
}

#[test]
fn the_text_trace_has_every_delivery_and_forced_write() {
    let story = text_of("trace commit/by-hand --to text");
    for (phrase, count) in [("got prepare", 3), ("got vote", 3), ("got decision", 3), ("got acknowledge", 3), ("forced write", 7)]
    {
        assert_eq!(story.matches(phrase).count(), count, "{phrase}: {story}");
    }
}

#[test]
fn a_comparison_in_a_column_points_to_expect() {
    check(&TestFolder::new().run_line("run commit/by-hand --vary n=2,3 --columns 'messages.total of a - b'"), 2, &["[expect]"]);
}
