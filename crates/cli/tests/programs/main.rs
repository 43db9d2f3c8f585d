//! Tests real programs as nodes. This program is also the node, if its first argument is `--node` or `--server`.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "the nodes are ordinary programs")]

macro_rules! named {
    ($($test:ident),* $(,)?) => { [$((stringify!($test), $test as fn())),*] };
}

mod assertions;
#[allow(dead_code, unused_imports, reason = "the helpers serve the other tests too")]
#[path = "../common/mod.rs"]
mod common;
mod coordination;
mod disks;
mod failures;
mod file_steps;
mod integration;
mod machines;
mod maelstrom;
mod node;
mod operator;
mod own;
mod pictures;
mod portable;
mod probes;
mod servers;

use assertions::{
    a_condition_of_an_sdk_counts_by_its_truth, a_failed_assertion_has_a_place_and_shrinks, a_program_reports_metrics,
    an_sdk_is_noticed_wherever_it_hides, malformed_records_are_refused, only_programs_that_want_records_get_the_variable,
    records_survive_crashes_on_machines_and_in_real_time, some_seed_must_reach_an_assertion,
};
use common::{Output, TestFolder, assert_contains, check, collapse_whitespace, effort, is_thorough, sample};
use integration::{a_failed_test_repeats_and_shrinks, a_test_gets_copies_of_its_files, the_exit_status_of_a_test_is_a_check};
use libtest_mimic::{Arguments, Trial};
use machines::{
    a_crash_loses_mapped_writes_that_were_not_synced, a_crash_loses_only_what_was_not_synced,
    a_forced_write_takes_the_disks_time_or_fails, a_missing_call_is_named, a_restarted_peer_resets_its_connections,
    a_story_leaves_out_handshakes, epoll_and_select_see_sockets_beside_pipes, sockets_work_through_a_faulty_network,
    the_real_network_is_out_of_reach, wrong_roles_and_files_are_refused,
};
use pictures::{
    a_service_is_a_node_of_its_own, a_story_counts_periodic_messages, a_story_names_stale_answers_and_overlaps,
    a_story_names_the_dropped_message, a_story_tells_the_offsets_of_clocks, standard_error_is_exported_and_escaped,
};
use serde_json::Value;

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    if arguments.get(1).is_some_and(|first| first == "--node") {
        return node::run(&arguments[2..].iter().map(String::as_str).collect::<Vec<_>>());
    }
    if arguments.get(1).is_some_and(|first| first == "--server") {
        return servers::run(&arguments[2], &arguments[3..]);
    }
    if arguments.get(1).is_some_and(|first| first == "--own") {
        return own::run(&arguments[2]);
    }
    macro_rules! trials {
        ($($test:path),* $(,)?) => { vec![$(trial(stringify!($test), $test)),*] };
    }
    let trials = trials![
        every_workload_holds_on_a_linearizable_store,
        every_workload_with_state_fails_on_separate_stores,
        a_seed_repeats_under_faults,
        threads_and_recording_do_not_change_a_run_with_faults,
        a_lost_message_is_found_shrunk_and_explained,
        a_stale_read_of_seq_kv_is_found,
        unsynced_files_survive_a_kill_but_not_a_crash_or_a_wipe,
        threads_race_unless_they_lock,
        clocks_follow_the_scenario,
        misconduct_names_the_node_the_line_and_the_remedy,
        a_loop_that_outlasts_the_run_is_reported,
        errors_are_definite_or_not,
        a_node_that_evades_the_checks_does_not_hold,
        copies_find_the_program_and_notice_a_change,
        a_program_that_does_not_repeat_is_told_so,
        a_file_needs_permission_and_finds_its_program,
        convergence_can_be_bounded,
        reads_that_come_too_early_decide_nothing,
        kinds_of_message_serve_triggers_and_bounds,
        events_are_measured_or_refused,
        verdicts_reach_junit_and_result_folders,
        real_time_runs_but_does_not_repeat,
        every_challenge_and_starter_is_a_valid_scenario,
        the_benchmark_measures_a_run_or_says_why_not,
        wrong_input_is_refused,
        an_sdk_is_noticed_wherever_it_hides,
        a_condition_of_an_sdk_counts_by_its_truth,
        a_failed_assertion_has_a_place_and_shrinks,
        some_seed_must_reach_an_assertion,
        records_survive_crashes_on_machines_and_in_real_time,
        only_programs_that_want_records_get_the_variable,
        malformed_records_are_refused,
        a_program_reports_metrics,
        a_story_names_the_dropped_message,
        a_story_counts_periodic_messages,
        a_story_names_stale_answers_and_overlaps,
        a_story_tells_the_offsets_of_clocks,
        a_service_is_a_node_of_its_own,
        standard_error_is_exported_and_escaped,
        the_exit_status_of_a_test_is_a_check,
        a_test_gets_copies_of_its_files,
        a_failed_test_repeats_and_shrinks,
        sockets_work_through_a_faulty_network,
        a_restarted_peer_resets_its_connections,
        the_real_network_is_out_of_reach,
        a_crash_loses_only_what_was_not_synced,
        a_crash_loses_mapped_writes_that_were_not_synced,
        a_forced_write_takes_the_disks_time_or_fails,
        a_missing_call_is_named,
        epoll_and_select_see_sockets_beside_pipes,
        a_story_leaves_out_handshakes,
        wrong_roles_and_files_are_refused,
        machines::socket_options_have_their_effect_or_are_named,
        machines::the_times_of_files_survive_a_crash,
        operator::a_setup_is_cached_durable_and_leaves_the_same_run,
        operator::a_setup_that_names_its_folder_is_not_cached,
        operator::a_setup_has_the_own_paths_or_is_named,
        operator::programs_have_the_user_and_copies_of_folders,
        operator::clients_tests_and_faults_wait_until_servers_are_ready,
        operator::a_clone_precedes_the_server_and_begins_again_after_a_crash,
        operator::a_leader_needs_only_its_declared_quorum,
        operator::faults_and_commands_find_the_leader,
        operator::commands_are_counted_awaited_and_shrunk,
        operator::logs_are_selected_by_node_and_time,
        operator::the_report_says_why_a_server_ends_or_is_not_ready,
        operator::common_mistakes_get_their_remedy,
        operator::the_folder_of_a_node_is_found_from_within_an_own_path,
        operator::a_removal_that_a_crash_undoes_is_named,
        operator::wrong_steps_are_refused,
        operator::what_is_missing_is_an_error_with_advice,
        maelstrom::verdicts_are_those_of_maelstrom,
        maelstrom::scenarios_keep_their_lenient_clients,
        maelstrom::time_begins_when_all_nodes_are_ready,
        maelstrom::the_flags_of_maelstrom_are_accepted,
        maelstrom::a_script_without_an_interpreter_runs_in_the_shell,
    ];
    let listed =
        own::TESTS.into_iter().chain(disks::TESTS).chain(coordination::TESTS).chain(failures::TESTS).chain(portable::TESTS);
    let listed = listed.chain(probes::TESTS);
    let trials = trials.into_iter().chain(listed.map(|(name, test)| trial(name, test))).collect();
    libtest_mimic::run(&Arguments::from_args(), trials).exit();
}

/// The tests that are ignored as slow. `scripts/test-thoroughly` runs them.
const SLOW: &[&str] = &[
    // The result depends on chance, and needs several seeds or hundreds of operations.
    "threads_race_unless_they_lock",
    "a_stale_read_of_seq_kv_is_found",
    "convergence_can_be_bounded",
    "some_seed_must_reach_an_assertion",
    "clients_draw_own_operations_by_their_weights",
    "only_its_own_check_finds_the_mistake_of_the_job_queue",
    // These compare many runs of one scenario, which must be long enough for all of its faults.
    "threads_and_recording_do_not_change_a_run_with_faults",
    "a_story_has_faults_leaders_and_few_lines",
    // These examine a shrunk run, and each attempt to shrink it starts the programs.
    "a_failed_assertion_has_a_place_and_shrinks",
    "coordination::a_queue_needs_a_drain_and_shrinks",
    "operator::commands_are_counted_awaited_and_shrunk",
    "a_lost_message_is_found_shrunk_and_explained",
    "a_failed_test_repeats_and_shrinks",
    "disks::a_random_corruption_shrinks_and_is_told",
    "a_story_counts_periodic_messages",
    "a_story_leaves_out_handshakes",
    "a_story_tells_the_offsets_of_clocks",
    "an_own_check_fails_shrinks_and_holds_once_mended",
    "a_crash_is_one_failure_and_its_shrunk_run_has_final_reads",
    "a_missed_bound_shrinks_to_one_update_and_a_few_reads",
    "a_story_names_the_dropped_message",
    "a_story_names_stale_answers_and_overlaps",
    "a_shrunk_file_that_holds_names_its_changed_inputs",
    // These compare two sweeps or two builds, over several seeds each.
    "a_stopped_hunt_has_the_groups_of_a_whole_one",
    "a_log_line_is_no_regression",
    "the_same_program_on_both_sides_shows_no_change",
    // These start Python under the supervisor several times, with many modules.
    "portable_calls_behave_as_in_linux",
    "made_up_answers_get_a_note",
    "portable_python_ignores_its_bytecode",
];

/// The supervisor exists only for Linux on x86-64.
fn trial(name: &str, test: fn()) -> Trial {
    let run = move || {
        test();
        Ok(())
    };
    Trial::test(name, run).with_ignored_flag(SLOW.contains(&name) || !cfg!(all(target_os = "linux", target_arch = "x86_64")))
}

/// A folder in which `./node` is this program.
fn folder() -> TestFolder {
    let folder = TestFolder::new();
    #[cfg(unix)]
    std::os::unix::fs::symlink(std::env::current_exe().unwrap(), folder.path("node")).unwrap();
    folder
}

trait RunsLines {
    /// Runs the command with the arguments between the spaces of `line`.
    fn line(&self, line: &str) -> Output;
}

impl RunsLines for TestFolder {
    fn line(&self, line: &str) -> Output {
        self.run(&common::words(line))
    }
}

fn test(folder: &TestFolder, flags: &str, node: &str) -> Output {
    folder.line(&format!("test --bin ./node {flags} -- --node {node}"))
}

fn test_store(workload: &str, flags: &str, place: &str) -> Output {
    test(&folder(), &format!("-w {workload} --env NODE_WORKLOAD={workload} {flags}"), &format!("store {place}"))
}

#[track_caller]
fn assert_says(output: &Output, status: i32, parts: &[&str]) {
    check(output, status, &[]);
    assert_contains(&collapse_whitespace(&format!("{}{}", output.stdout, output.stderr)), parts);
}

fn metric(report: &Value, name: &str) -> f64 {
    report["metrics"][name].as_f64().unwrap_or_else(|| panic!("no {name} in {}", report["metrics"]))
}

const CHECKS: [(&str, &str); 10] = [
    ("echo", "echo"),
    ("unique-ids", "unique"),
    ("broadcast", "nothing-lost"),
    ("g-set", "nothing-lost"),
    ("g-counter", "final-reads"),
    ("pn-counter", "final-reads"),
    ("lin-kv", "linearizable"),
    ("txn-list-append", "isolation"),
    ("txn-rw-register", "isolation"),
    ("kafka", "log"),
];
const SMALL: &str = "--node-count 2 --concurrency 2n --time-limit 2 --rate 60 --latency 3 --max-writes-per-key 6";
const BROADCAST: &str = "-w broadcast --node-count 3 --time-limit 3 --rate 10 --latency 10";

fn every_workload_holds_on_a_linearizable_store() {
    for (workload, _) in sample(2, CHECKS) {
        let report = test_store(workload, &format!("{SMALL} --availability total --format json"), "lin-kv");
        check(&report, 0, &[]);
        // Each operation reads the state from the service, which takes two messages.
        assert!(metric(&report.json(), "ops.ok") > 60.0 && metric(&report.json(), "per_op.server_messages") >= 2.0, "{workload}");
        assert!(metric(&report.json(), "messages.per_node_max") < metric(&report.json(), "messages.total"), "{workload}");
    }
}

fn every_workload_with_state_fails_on_separate_stores() {
    for (workload, property) in sample(2, &CHECKS[1..]) {
        let output = test_store(workload, SMALL, "memory");
        assert_says(&output, 1, &[&format!("{property} is violated")]);
        if *workload == "lin-kv" {
            assert_says(&output, 1, &[" is c", " at n"]);
            assert!(!output.stdout.contains("process "), "{}", output.stdout);
        }
    }
}

fn with_faulty_scenario() -> TestFolder {
    let folder = folder();
    let faults = "--nemesis partition,kill,pause --nemesis-interval 0.5 --set network.loss=0.1 --set clocks.drift_ppm=500";
    folder.write("faulty.toml", test(&folder, &format!("{BROADCAST} {faults} --show"), "gossip retries").success());
    folder
}

fn a_seed_repeats_under_faults() {
    let folder = with_faulty_scenario();
    let shorter = effort("--set duration=4s --set nemesis.quiet=1s --set workload.reads.at=3500ms", "");
    let trace = |seed| folder.line(&format!("trace faulty.toml --allow-programs --to jsonl --seed {seed} {shorter}")).stdout;
    let first = trace(1);
    assert_contains(&first, &["values at 0x", "\"crash\"", "\"pause\"", "gossip"]);
    assert!((0..effort(1, 5)).all(|_| trace(1) == first) && trace(2) != first);
}

fn threads_and_recording_do_not_change_a_run_with_faults() {
    let folder = with_faulty_scenario();
    let report =
        |threads| folder.line(&format!("run faulty.toml --allow-programs --seeds 4 --format json --threads {threads}")).stdout;
    assert_eq!(report(1), report(3));
    folder.line("run faulty.toml --allow-programs --record recorded.toml");
    assert_eq!(folder.line("replay recorded.toml --allow-programs").stderr, "");
}

fn a_lost_message_is_found_shrunk_and_explained() {
    let (folder, flags) = (folder(), format!("{BROADCAST} --nemesis partition --nemesis-interval 0.5"));
    assert_says(&test(&folder, &format!("{flags} --seeds 5"), "gossip retries"), 0, &["HELD"]);
    let failed = test(&folder, &format!("{flags} --set network.loss=0"), "gossip once");
    assert_says(&failed, 1, &["nothing-lost is violated", "--arg --node", "| quorate shrink - --allow-programs"]);
    assert_eq!(failed.stderr, "");
    folder.write("lossy.toml", test(&folder, &format!("{flags} --converges-within 1 --show"), "gossip once").success());
    std::fs::create_dir(folder.path("bugs")).unwrap();
    let small = folder.line("shrink lossy.toml --allow-programs --out bugs/small.toml --format json").json();
    assert_eq!((&small["faults"], &small["operations"], &small["nodes"]), (&1.into(), &3.into(), &2.into()), "{small:#}");
    assert_says(
        &folder.line("run bugs/small.toml --allow-programs"),
        1,
        &["n0 acknowledged", "but the final read of n", "lacks it"],
    );
    assert_says(&folder.line("why bugs/small.toml --allow-programs --seeds 2"), 0, &["holds 0 fail"]);
}

fn a_stale_read_of_seq_kv_is_found() {
    assert_says(&test_store("g-counter", &format!("{SMALL} --seeds 10"), "seq-kv"), 1, &["final-reads is violated"]);
    assert_says(&test_store("unique-ids", &format!("{SMALL} --seeds 2"), "seq-kv"), 0, &["HELD"]);
}

fn unsynced_files_survive_a_kill_but_not_a_crash_or_a_wipe() {
    let flags = "--node-count 1 --time-limit 3 --rate 20 --nemesis kill --nemesis-interval 0.3";
    if is_thorough() {
        assert_says(&test_store("g-counter", flags, "memory"), 1, &["final-reads is violated"]);
    }
    assert_says(&test_store("g-counter", flags, "file"), 1, &["final-reads is violated"]);
    let flags = &format!("{flags} --set crash=kill");
    assert_says(&test_store("g-counter", flags, "file"), 0, &["HELD"]);
    if is_thorough() {
        assert_says(
            &test_store("g-counter", &format!("{flags} --set nemesis.wipe.every=1s"), "file"),
            1,
            &["final-reads is violated"],
        );
    }
}

fn threads_race_unless_they_lock() {
    let flags = "-w unique-ids --node-count 1 --concurrency 4 --time-limit 0.3 --rate 2000 --seeds 3";
    assert_says(&test(&folder(), flags, "threads unlocked"), 1, &["unique is violated"]);
    assert_says(&test(&folder(), flags, "threads locked"), 0, &["HELD"]);
}

/// The node numbers requests by tenths of a second, and gets one every 200 ms.
fn clocks_follow_the_scenario() {
    let scenario = "schema = 1\nname = \"ids\"\nduration = \"2s\"\nnodes = 1\n\
                    [protocol.program]\ncommand = \"./node --node misbehave clock\"\nworkload = \"unique-ids\"\n\
                    [workload.updates]\nat = \"150ms\"\nfrom = 0\ncount = 8\nevery = \"200ms\"\n";
    let folder = folder();
    folder.write("steady.toml", scenario);
    folder.write("jump.toml", format!("{scenario}[[faults]]\nat = \"1s\"\nclock-jump = {{ nodes = 0, by = \"-400ms\" }}\n"));
    assert_says(&folder.line("run steady.toml --allow-programs"), 0, &["HELD"]);
    assert_says(&folder.line("run jump.toml --allow-programs"), 1, &["unique is violated"]);
    assert_says(
        &folder.line("run jump.toml --allow-programs --set protocol.program.real-time=true"),
        2,
        &["the machine's clocks"],
    );
}

fn a_loop_that_outlasts_the_run_is_reported() {
    let output = test(&folder(), "-w unique-ids --node-count 1 --set duration=300ms --rate 100", "misbehave spin-beside-thread");
    assert_says(&output, 1, &["yields is violated", "n0 was still in a loop without system calls when the run ended, in "]);
}

fn misconduct_names_the_node_the_line_and_the_remedy() {
    let cases: [(&str, &[&str]); 7] = [
        ("print", &["well-formed is violated", "n0 wrote a line", "log to standard error", "The line: got a request"]),
        ("extra-field", &["well-formed is violated", "n0 answered generate with the field \"node\"", "remove it"]),
        ("no-reply-id", &["succeeds is violated", "copy the request's msg_id to in_reply_to"]),
        ("panic", &["keeps-running is violated", "n0 exited with status 101", "\"generate\"", "| out of ids"]),
        ("spin", &["yields is violated", "n0 computed for 200ms", "waiting, in ", "must sleep or block", "\"generate\""]),
        ("flood", &["no-flood is violated", "n0 wrote more than 50000 lines", "The last line: waiting"]),
        ("silent", &["initialises is violated", "n0 did not answer init", "flush standard output"]),
    ];
    for (how, parts) in sample(1, cases) {
        let flags = "-w unique-ids --node-count 1 --time-limit 10 --set protocol.program.compute-limit=200ms";
        let output = test(&folder(), flags, &format!("misbehave {how}"));
        assert_eq!((output.status, output.stderr.as_str()), (1, ""), "{how}: {}", output.stdout);
        assert_contains(&collapse_whitespace(&output.stdout), parts);
    }
}

fn errors_are_definite_or_not() {
    let flags = "-w unique-ids --node-count 2 --time-limit 2 --rate 20 --format json";
    let cases = [("refuse", "ops.refused", 1), ("crash-error", "ops.unknown", 1), ("huge", "ops.ok", 0)];
    for (how, counted, status) in sample(1, cases) {
        let output = test(&folder(), flags, &format!("misbehave {how}"));
        check(&output, status, &[]);
        assert!(metric(&output.json(), counted) > 20.0, "{how}");
    }
    if is_thorough() {
        // An error in the second round of a read must not leave its client waiting.
        let report = test(&folder(), &flags.replace("unique-ids", "kafka"), "misbehave refuse-poll").json();
        assert!(metric(&report, "ops.refused") + metric(&report, "ops.unknown") > 20.0);
    }
}

fn a_node_that_evades_the_checks_does_not_hold() {
    let one_node =
        |workload, variable| test_store(workload, &format!("--node-count 1 --time-limit 3 --rate 50 --env {variable}"), "memory");
    let cases = [
        ("lin-kv", "NODE_REFUSES=cas", ["no cas succeeded", "the expected value"]),
        ("kafka", "NODE_REFUSES=commit_offsets", ["no commit_offsets succeeded", "error 22"]),
        ("kafka", "NODE_SKIPS=1", ["returned 999", "no client had committed"]),
    ];
    for (workload, variable, parts) in sample(1, cases) {
        assert_says(&one_node(workload, variable), 1, &parts);
    }
    let flags = "-w echo --node-count 1 --time-limit 1 --rate 0 --set protocol.program.start-spread=0s";
    let never_ready = test(&folder(), flags, "misbehave silent");
    assert_says(&never_ready, 3, &["initialises is undecided", "reply with init_ok"]);
    if is_thorough() {
        let one_reader = test(&folder(), &format!("{BROADCAST} --set workload.reads.from=0"), "gossip retries");
        assert_says(&one_reader, 3, &["n1 is up, but got no final read"]);
    }
}

fn copies_find_the_program_and_notice_a_change() {
    let folder = folder();
    let scenario = test(&folder, "-w unique-ids --node-count 1 --time-limit 1 --show", "misbehave huge").success();
    folder.write("sub/ids.toml", scenario.replace("./node", "./wrapper").replace("\"--node\", \"misbehave\", \"huge\"", ""));
    let write_wrapper = |how: &str| {
        folder.write("sub/wrapper", format!("#!/bin/sh\nexec {} --node misbehave {how}\n", folder.path("node").display()));
        #[cfg(unix)]
        std::fs::set_permissions(folder.path("sub/wrapper"), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    };
    write_wrapper("huge");
    folder.write("shown.toml", folder.line("show sub/ids.toml").success());
    folder.line("run shown.toml --allow-programs").success();
    if is_thorough() {
        folder.line("run sub/ids.toml --allow-programs --out deep/result").success();
        folder.line("run sub/ids.toml --allow-programs --record deep/run.toml").success();
        folder.line("run deep/run.toml --allow-programs --set protocol.program.command=[\"./wrapper\"]").success();
        let report = common::capture(
            folder.command(&["report", "result", "--allow-programs", "--out", "page.html"]).current_dir(folder.path("deep")),
        );
        check(&report, 0, &[]);
        let sweep = || folder.line("sweep sub/ids.toml --allow-programs --vary parameters.n=1,2 --seeds 2 --out sweep");
        if cfg!(feature = "parquet") {
            check(&sweep(), 0, &[]);
            write_wrapper("clock");
            assert_says(&sweep(), 2, &["the program has changed"]);
        }
    }
}

fn a_program_that_does_not_repeat_is_told_so() {
    let folder = folder();
    folder.write("outside", "");
    let output = test(&folder, "-w unique-ids --node-count 1 --time-limit 2", "misbehave outside");
    assert_says(&output, 1, &["unique is violated", "does not repeat", "The first difference is at", "generate_ok"]);
}

fn a_file_needs_permission_and_finds_its_program() {
    let folder = folder();
    folder.write("marker", "");
    let scenario = test(&folder, "-w unique-ids --node-count 1 --time-limit 1 --show", "misbehave marker").success();
    folder.write("ids.toml", &scenario);
    let commands = [
        "run",
        "check",
        "shrink",
        "why",
        "trace",
        "sweep --vary parameters.n=1,2 --seeds 1 --out sweep",
        "report --out page.html",
    ];
    for command in sample(2, commands) {
        assert_says(&folder.line(&format!("{command} ids.toml")), 2, &["pass --allow-programs"]);
    }
    for command in sample(2, ["validate", "show", "validate --allow-programs", "show --allow-programs"]) {
        check(&folder.line(&format!("{command} ids.toml")), 0, &[]);
    }
    assert_eq!(folder.read("marker"), "");
    folder.write("tests/ids.toml", scenario.replace("marker", "huge"));
    assert_says(&folder.line("check tests --allow-programs"), 2, &["there is no file tests/node"]);
    check(&folder.line("validate tests"), 0, &[]);
    folder.write(
        "tests/ids.toml",
        scenario.replace("marker", "huge").replace("[protocol.program]", "[protocol.program]\nfolder = \"..\""),
    );
    assert_says(&folder.line("check tests --allow-programs --seeds 2"), 0, &["0 failed"]);
    if cfg!(feature = "parquet") && is_thorough() {
        for _ in ["starts", "resumes"] {
            check(&folder.line("sweep tests/ids.toml --allow-programs --vary parameters.n=1,2 --seeds 2 --out sweep"), 0, &[]);
        }
        check(&folder.line("merge sweep"), 0, &[]);
    }
}

/// The nodes gossip every 200 to 400 ms.
fn convergence_can_be_bounded() {
    let bounded = |bound: &str| {
        test(&folder(), &format!("{BROADCAST} --rate 100 --converges-within {bound}").replace("--rate 10 ", ""), "gossip retries")
    };
    assert_says(&bounded("0.7"), 0, &["the 3 live replicas have converged", "convergence.time"]);
    assert_says(&bounded("0.02"), 1, &["convergence.time"]);
    let single = "-w broadcast --node-count 1 --time-limit 3 --rate 1 --converges-within 0.11 --seeds 5";
    assert_says(&test(&folder(), single, "gossip retries"), 0, &["HELD"]);
    let report =
        test(&folder(), &format!("{BROADCAST} --format json").replace("--rate 10", "--rate 100"), "gossip retries").json();
    assert!((0.05..0.3).contains(&metric(&report, "stable.latency_p50")) && metric(&report, "stable.latency_max") < 0.42);
    let sparse = test(&folder(), &format!("{BROADCAST} --set expect.soon=convergence.time<=1s"), "gossip retries");
    assert_says(&sparse, 1, &["too high; read or probe more often"]);
    // Each node keeps its values to itself, so every value is missing somewhere.
    let apart = test(&folder(), &format!("{BROADCAST} --env NODE_WORKLOAD=broadcast --format json"), "store memory").json();
    assert_eq!(metric(&apart, "updates.lost"), apart["operations"]["writes"]["ok"].as_f64().unwrap_or(f64::NAN));
    assert!(apart["metrics"]["stable.latency_max"].is_null());
    let blind = "--node-count 1 --time-limit 2 --rate 20 --set workload.clients[0].mix={updates=1} --set faults=[{at='1s',for='100ms',crash=0}]";
    assert_says(&test_store("lin-kv", blind, "memory"), 0, &["after 1 crash, no earlier write was read"]);
    assert_says(&test_store("lin-kv", &format!("{SMALL} --set expect.kept=updates.lost==0"), "lin-kv"), 3, &["not measured"]);
    assert!(metric(&test_store("g-counter", &format!("{SMALL} --format json"), "memory").json(), "updates.lost") > 1.0);
}

fn reads_that_come_too_early_decide_nothing() {
    let output = test(&folder(), &format!("{BROADCAST} --set workload.reads.at=3s"), "gossip retries");
    assert_says(&output, 3, &["nothing-lost is undecided", "none is final"]);
}

fn kinds_of_message_serve_triggers_and_bounds() {
    let folder = folder();
    let scenario = test(&folder, &format!("{BROADCAST} --show"), "gossip once").success();
    let additions = "[[faults]]\nwhen = { sent = \"gossip\" }\ncrash = \"there\"\nfor = \"1s\"\n[expect]\nsome = \"messages(kind = gossip) > 5\"\n";
    folder.write("trigger.toml", scenario.clone() + additions);
    if is_thorough() {
        folder.write("fact.toml", scenario + "[[faults]]\nwhen = \"acknowledged\"\ncrash = \"there\"\nfor = \"1ms\"\n");
        assert_says(&folder.line("run fact.toml --allow-programs"), 1, &["acknowledged 0 at"]);
    }
    let report = folder.line("run trigger.toml --allow-programs --format json").json();
    assert_eq!((&report["expectations"][0]["verdict"], &report["faults"][0]["times"]), (&"held".into(), &1.into()), "{report:#}");
}

fn events_are_measured_or_refused() {
    let folder = folder();
    let scenario = test(&folder, &format!("{BROADCAST} --show"), "gossip once").success();
    let run = |expectation: &str, flags: &str| {
        folder.write("events.toml", format!("{scenario}[expect]\nevents = \"{expectation}\"\n"));
        folder.line(&format!("run events.toml --allow-programs{flags}"))
    };
    let parts = "messages(kind = gossip, from = 0) + messages(kind = gossip, from = 1..nodes)";
    let report =
        run(&format!("{parts} == messages(kind = gossip) and {parts} > 5 and bytes() == bytes.total"), " --format json").json();
    assert_eq!(report["expectations"][0]["verdict"], "held", "{report:#}");
    if is_thorough() {
        for misspelt in ["messages(kind = gosip) <= 20", "bytes(kind = gossip or gosip, from = 0) <= 1MB"] {
            assert_says(&run(misspelt, ""), 3, &["no node sent a message of the kind gosip; the kinds sent are: gossip"]);
        }
        assert_says(&run("messages(kind = gosip) == 0", ""), 0, &[]);
        assert_says(
            &run("messages(kind = gossip) > 5", " --set network.delay-by-kind.gosip=3s"),
            3,
            &["delay-by-kind has no effect"],
        );
        assert_says(&run("catch_up() <= 1s", ""), 2, &["does not report which updates it holds"]);
        assert_says(&run("forced_writes() <= 1", " --set real-time=true"), 2, &["sees nothing"]);
    }
}

fn verdicts_reach_junit_and_result_folders() {
    let folder = folder();
    let flags = "-w unique-ids --node-count 2 --time-limit 1 --rate 50 --seeds 2 --junit report.xml --out result";
    check(&test(&folder, flags, "misbehave clock"), 1, &[]);
    assert_contains(&folder.read("report.xml"), &["<failure", "name=\"unique\"", "replay: quorate test --bin ./node"]);
    let history = common::file_names(&folder.path("result/histories")).remove(0);
    assert_says(&folder.line(&format!("history check result/histories/{history}")), 1, &["unique"]);
}

fn real_time_runs_but_does_not_repeat() {
    let (folder, flags) = (folder(), "-w unique-ids --node-count 2 --time-limit 0.3 --rate 50 --real-time");
    assert_says(&test(&folder, &format!("{flags} --set duration=3s"), "misbehave huge"), 0, &["the run will not repeat"]);
    assert_says(&test(&folder, &format!("{flags} --twice"), "misbehave huge"), 2, &["--twice needs runs that repeat"]);
}

fn every_challenge_and_starter_is_a_valid_scenario() {
    let folder = folder();
    for name in sample(1, "1 2 3a 3b 3c 3d 3e 4 5a 5b 5c 6a 6b 6c".split(' ')) {
        for faults in ["", "--nemesis kill,pause --latency 5 --latency-dist uniform"] {
            folder.write("challenge.toml", test(&folder, &format!("--challenge {name} {faults} --show"), "any").success());
            folder.line("validate challenge.toml").success();
            assert_eq!(
                folder.read("challenge.toml").contains("stable.latency_max"),
                ["3d", "3e"].contains(&name) && faults.is_empty()
            );
        }
    }
    for language in sample(1, ["python", "go", "javascript", "rust"]) {
        check(&folder.line(&format!("new my-{language} --language {language}")), 0, &["--allow-programs"]);
        folder.line(&format!("validate my-{language}/scenario.toml")).success();
        check(&folder.line(&format!("new my-{language} --language {language}")), 4, &["exists"]);
    }
}

fn the_benchmark_measures_a_run_or_says_why_not() {
    let (folder, flags) = (folder(), "-w echo --env NODE_WORKLOAD=echo --node-count 1 --time-limit 2 --show");
    folder.write("echo.toml", test(&folder, flags, "store memory").success());
    folder.write(
        "missing.toml",
        folder
            .read("echo.toml")
            .replace("./node", "absent")
            .replace("[protocol.program]", "[protocol.program]\ninstall = ['get it']"),
    );
    folder.write("ends.toml", folder.read("echo.toml").replace("./node", "/bin/true"));
    let output = folder.line("bench programs ends.toml missing.toml echo.toml --allow-programs --format json");
    check(&output, 2, &[]);
    let (rows, run) = (&output.json()["programs"], folder.line("run echo.toml --allow-programs --format json").json());
    assert_contains(rows[0]["problem"].as_str().unwrap(), &["violates keeps-running", "run ends.toml"]);
    assert_contains(rows[1]["problem"].as_str().unwrap(), &["absent is not installed", "get it"]);
    let measured = &rows[2]["run"];
    assert_eq!((&measured["digest"], measured["simulated_seconds"].as_f64()), (&run["digest"], run["ended"]["at"].as_f64()));
    assert!(measured["stops"].as_u64() > Some(20) && measured["own_share"].as_f64() <= Some(1.0), "{measured}");
    assert_says(&folder.line("bench programs echo.toml --allow-programs"), 0, &["own share", "echo.toml "]);
    check(&folder.line("bench programs echo.toml"), 2, &["--allow-programs"]);
    check(&folder.line("bench programs etc --allow-programs"), 2, &["3e, ", "etcd"]);
    check(&folder.line("bench programs gossip/push --allow-programs"), 2, &["starts no program"]);
    check(&folder.line("bench swarms echo.toml"), 2, &["only after programs"]);
}

fn wrong_input_is_refused() {
    let folder = folder();
    folder.write("node.py", "print()\n");
    let cases = [
        ("--bin ./missing", "there is no file missing"),
        ("--bin node.py", "chmod +x"),
        ("--bin ./node --concurrency n", "such as 2n"),
        ("--bin ./node --nodes a,a", "already the name"),
        ("--bin ./node -w txn-rw-register --consistency-models linearizable", "not an isolation level"),
        ("--bin ./node -w txn-list-append --consistency-models update-serializable", "or serializable, which is stronger"),
        ("--bin ./node -w txn-list-append --set protocol.program.consistency-models=prefix", "read-atomic, which is weaker"),
        ("--bin ./node -w g-set --consistency-models linearizable", "g-set has no check for linearizable"),
        ("--bin ./node -w lin-kv --converges-within 1", "does not measure convergence"),
        ("--bin ./node -w g-set --set workload.clients[0].mix.cas=1", "has only reads and updates"),
        ("--bin ./node --set network.corruption={probability=0.5,undetected=1}", "cannot be falsified"),
        ("--bin ./node --real-time --set disks.sync=1ms", "remove [disks]"),
    ];
    for (flags, message) in cases {
        assert_says(&folder.line(&format!("test {flags}")), 2, &[message]);
    }
}
