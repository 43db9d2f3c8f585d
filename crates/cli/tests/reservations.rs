//! Tests the notes and warnings where a right number would answer another question than the user's.

use crate::common::{Output, TestFolder, assert_contains, words};

fn question(scenario: &str) -> TestFolder {
    let text = format!("schema = 2\nname = 'question'\nnodes = 4\nduration = '5s'\nnetwork.latency = '10ms'\n{scenario}");
    TestFolder::with("q.toml", text)
}

fn run(scenario: &str, line: &str) -> Output {
    question(scenario).run(&words(line))
}

const UPDATE: &str = "workload.updates = { at = '1s', from = 1 }";

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_spread_can_count_from_the_request() {
    // Both protocols take two messages in a row, after the client's own.
    for protocol in ["lamport-broadcast = { links = 'given' }", "fixed-sequencer = { takeover = 'none' }"] {
        for (latency, expected) in [(10, 23), (400, 803)] {
            let bound = format!("expect.exact = 'spread(since = request) == {expected}ms'");
            let scenario = format!("protocol.{protocol}\n{UPDATE}\nnetwork.client-latency = '3ms'\n{bound}");
            assert!(!run(&scenario, &format!("check q.toml --set network.latency={latency}ms")).success().contains("NOTE"));
        }
    }
    let scenario = format!("protocol.lamport-broadcast.links = 'given'\n{UPDATE}\nexpect.fast = 'spread() <= 1ms'");
    assert_contains(&run(&scenario, "check q.toml").success(), &["NOTE operations take 20ms", "since = request"]);
}

#[test]
fn a_bound_that_held_in_few_different_runs_says_so() {
    let scenario = format!("protocol.gossip = {{}}\n{UPDATE}\nexpect.fast = 'convergence.time <= 3s'");
    assert_contains(&run(&scenario, "check q.toml").success(), &["after 20 seeds, up to 14 % of all runs may still miss"]);
    assert!(!run(&scenario, "check q.toml --seeds 30").success().contains("NOTE"));
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_missed_bound_comes_with_its_path_and_the_lost_message() {
    let fault = "faults = [{ at = '1005ms', for = '10ms', partition = { isolate = 3 } }]";
    let scenario = format!("protocol.fixed-sequencer = {{}}\n{UPDATE}\n{fault}\nexpect.fast = 'spread() <= 50ms'");
    for line in ["check q.toml", "why q.toml --seed 1"] {
        assert_contains(&run(&scenario, line).stdout, &["ms = 10 submit", "Lost meanwhile:", "order from n0 to n3 at 1.01s"]);
    }
    let folder = question(&scenario);
    folder.run(&words("check q.toml --junit junit.xml --summary summary.md"));
    for file in ["junit.xml", "summary.md"] {
        assert_contains(&folder.read(file), &["ms = 10 submit", "Lost meanwhile:", "order from n0 to n3 at 1.01s"]);
    }
}

/// The second update reaches n1 at 1.61s, and its acknowledgement is lost. That of the third commits both.
const LOST_ACKNOWLEDGEMENT: &str = "first-leader = 0
    protocol.raft = { heartbeat = '1s', election-min = '3s', election-max = '4s' }
    workload.updates = [{ at = '1500ms', from = 0 }, { at = '1600ms', from = 0 }, { at = '1650ms', from = 0 }]
    faults = [{ at = '1605ms', for = '10ms', partition = { from = [1], to = [0] } }]
    expect.fast = 'op.latency_max <= 40ms'";

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_wait_for_later_work_comes_with_the_lost_acknowledgement() {
    for line in ["check q.toml --set nodes=2", "why q.toml --seed 1 --set nodes=2"] {
        assert_contains(&run(LOST_ACKNOWLEDGEMENT, line).stdout, &["wait for append", "Lost meanwhile: appended from n1 to n0"]);
    }
}

#[test]
fn a_bound_that_held_under_the_same_faults_in_every_seed_says_so() {
    for (every, has_note) in [("'1s'", true), ("{ uniform = ['1s', '2s'] }", false)] {
        let nemesis = format!("nemesis = {{ quiet = '2s', crash = {{ every = {every}, lasts = '1s', nodes = 3 }} }}");
        let scenario = format!("protocol.gossip = {{}}\n{UPDATE}\n{nemesis}\nexpect.fast = 'op.latency <= 1s'");
        assert_eq!(run(&scenario, "check q.toml").success().contains("every seed has its faults at the same times"), has_note);
    }
}

#[test]
fn an_update_at_the_start_of_a_round_gets_a_warning() {
    for (at, has_warning) in [("0s", true), ("500ms", false)] {
        let scenario = format!("protocol.gossip.start = 'together'\nworkload.updates = {{ at = '{at}', from = 1 }}");
        assert_eq!(run(&scenario, "run q.toml").stderr.contains("counts of rounds can be one too high"), has_warning);
    }
}

#[test]
fn a_spread_says_that_it_leaves_out_unacknowledged_updates() {
    let scenario = |earlier| {
        format!(
            "protocol.fixed-sequencer = {{}}\nworkload.updates = [{earlier}{{ at = '1s', from = 0 }}]\n\
             faults = [{{ at = '1005ms', crash = 0 }}]\nexpect.fast = 'spread() <= 100ms'"
        )
    };
    assert_contains(&run(&scenario(""), "check q.toml").stdout, &["Seed 1: ", "no acknowledged update"]);
    assert_contains(&run(&scenario("{ at = '500ms', from = 0 }, "), "check q.toml").success(), &["left 1 operation unanswered"]);
}

#[test]
fn a_check_that_held_beside_an_unpromised_violation_states_its_rule() {
    let scenario = "protocol.lease-lock.guard = 'none'
faults = [{ when = 'working', for = '2s', pause = 'there' }]
workload.updates = [{ at = '1s', from = 1 }, { at = '1.1s', from = 2 }]
expect.alone = 'mutual-exclusion'";
    let notes = ["has no guard): n1 read key 0", "mutual-exclusion does not cover sections-apart", "valid leases"];
    assert_contains(&run(scenario, "check q.toml --seeds 1").success(), &notes);
}

#[test]
fn the_command_that_shrinks_names_the_failure_that_was_shown_first() {
    let scenario = "schema = 2
name = 'votes'
duration = '1s'
nodes = 3
protocol.raft.pre-vote = false
variant = 'vote-amnesia'
network.latency.uniform = ['2ms', '20ms']
faults = [{ when = { sent = 'vote' }, for = '1ms', crash = 'there' }]
expect.one = 'election-safety'";
    let folder = TestFolder::with("q.toml", scenario);
    for line in ["check q.toml", "run q.toml"] {
        assert_contains(&folder.run(&words(line)).stdout, &["--property election-safety"]);
    }
    // Of several seeds, the most frequent failure comes first.
    let many = folder.run(&words("run q.toml --seeds 2")).stdout;
    assert_contains(&many, &["(1 to 2): majority-on-disk is violated in 2 of 2 runs", "--property majority-on-disk"]);
}

#[test]
fn differing_initial_states_are_something_to_agree_on_and_idle_traffic_is_a_rate() {
    let scenario = "protocol.gossip = {}
initial.n0.data = { 0 = 7 }
expect = { fast = 'convergence.time <= 5s', quiet = 'idle.messages <= 1000' }";
    let output = run(scenario, "check q.toml --seeds 2");
    assert_contains(&output.stdout, &["PASS convergence.time", "/s"]);
    assert!(!output.stdout.contains("without"), "{}", output.stdout);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_missed_headline_bound_comes_with_its_path() {
    let fault = "faults = [{ at = '1005ms', for = '500ms', partition = { isolate = 3 } }]";
    for measure in ["propagation.p50", "propagation.max", "catchup.time"] {
        let scenario = format!("protocol.g-counter = {{}}\n{UPDATE}\n{fault}\nexpect.fast = '{measure} <= 1us'");
        for line in ["check q.toml --seeds 1", "why q.toml --seed 1"] {
            assert_contains(&run(&scenario, line).stdout, &["The last replica"]);
        }
    }
}

#[test]
fn a_table_explains_an_open_interval() {
    for (statistic, is_open) in [("p99", true), ("mean", false)] {
        let line = format!("run q.toml --seeds 5 --columns {statistic}(convergence.time)");
        assert_eq!(run(&format!("protocol.gossip = {{}}\n{UPDATE}"), &line).success().contains("… in brackets"), is_open);
    }
}
