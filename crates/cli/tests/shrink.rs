//! Tests the commands for debugging a failing run: `run --record`, `replay`, `shrink` (minimise the run) and `why` (find the
//! faults that matter).

use crate::common::{TestFolder, check, effort, items, run};

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_recorded_run_is_replayed() {
    let folder = TestFolder::new();
    let scenario = effort(&["gossip/clock-skew", "--set", "nodes=4"][..], &["raft/leader-crash"]);
    let flags = [&["run"], scenario, &["--seed", "5", "--format", "json"]].concat();
    let recorded = folder.run(&[&flags[..], &["--record", "run.toml"]].concat()).json();
    assert_eq!(recorded["digest"], run(&flags).json()["digest"]);
    let replayed = folder.run(&["replay", "run.toml", "--format", "json"]);
    check(&replayed, 0, &[]);
    assert_eq!(replayed.json()["digest"], recorded["digest"]);
    // A recorded schedule is an ordinary scenario file.
    check(&folder.run(&["validate", "run.toml"]), 0, &[]);
    folder.write("changed.toml", folder.read("run.toml").replacen("nth = 1", "nth = 2", 1));
    check(&folder.run(&["replay", "changed.toml"]), 2, &["changed.toml", "the file has changed"]);
    check(&folder.run(&["replay", "gossip/push"]), 2, &["gossip/push", "--record"]);
}

#[test]
#[ignore = "slow: the run of a swarm must shrink until no fault is superfluous"]
fn a_failing_run_is_reduced_to_a_file_that_fails_by_itself() {
    let folder = TestFolder::new();
    let failing_args = ["paxos/swarm", "--set", "variant=acceptor-amnesia", "--set", "draw=false", "--seed", "2"];
    let report = folder.run(&[&["run"], &failing_args[..]].concat());
    assert!(report.stdout.contains("quorate shrink paxos/swarm --seed 2"), "{}", report.stdout);
    let shrunk = folder.run(&[&["shrink"], &failing_args[..], &["--out", "small.toml"]].concat());
    check(&shrunk, 0, &[]);
    assert!(shrunk.stdout.contains("crashes") && shrunk.stdout.contains("promise-monotone is violated"), "{}", shrunk.stdout);
    assert!(folder.read("small.svg").starts_with("<svg"));
    let rerun = folder.run(&["run", "small.toml", "--format", "json"]);
    assert_eq!(rerun.status, 1, "{}", rerun.stderr);
    // The result does not depend on the number of threads.
    let on_one_thread = folder.run(&[&["shrink"], &failing_args[..], &["--threads", "1"]].concat());
    assert_eq!(on_one_thread.stdout, folder.read("small.toml"));
    let why = folder.json(&["why", "small.toml", "--seeds", "5"]);
    assert_eq!((&why["property"], &why["with_all"]["in_seed"]), (&"promise-monotone".into(), &true.into()));
    let faults = items(&why["faults"]);
    assert!(!faults.is_empty() && faults.iter().all(|fault| fault["without"]["in_seed"] == false), "superfluous: {faults:?}");
}

#[test]
#[ignore = "slow: it needs the failing run of a swarm, which takes seconds to record and shrink"]
fn a_run_with_a_random_float_option_shrinks() {
    let folder = TestFolder::new();
    let failing_args = ["voting/weighted-swarm", "--set", "variant=vote-amnesia", "--set", "draw=false", "--seed", "36"];
    check(&folder.run(&[&["shrink"], &failing_args[..], &["--out", "small.toml"]].concat()), 0, &[]);
    check(&folder.run(&["run", "small.toml"]), 1, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_passing_run_cannot_be_shrunk() {
    for command in ["shrink", "why"] {
        let output = run(&[command, "gossip/push"]);
        check(&output, 2, &["gossip/push.toml, seed 1", "choose a failing seed"]);
        assert!(!output.stderr.contains("replay"), "{}", output.stderr);
    }
    check(&run(&["shrink", "gossip/push", "--property", "x"]), 2, &["\"x\" does not fail"]);
}
