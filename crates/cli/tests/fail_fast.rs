//! Tests `--fail-fast` of `run` and `check`.

use crate::common::{TestFolder, check, effort, file_names, items, words};

/// Few seeds take this long to converge.
const RARE: &str = "schema = 1\nname = \"rare\"\nduration = \"5s\"\nnodes = 4\n[protocol.gossip]\nfanout = 1\ninterval = \"100ms\"\n\
    [network]\nloss = 0.6\n[workload.updates]\nat = \"0s\"\nfrom = 0\n[expect]\nsoon = \"convergence.time <= 1s\"\n";

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_run_equals_that_of_the_seeds_up_to_the_first_failure() {
    let folder = TestFolder::with("rare.toml", RARE);
    let run = |flags: &str| folder.run(&words(&format!("run rare.toml --format json {flags}")));
    let stopped = run("--seeds 100000 --fail-fast --threads 1 --out one");
    let count = file_names(&folder.path("one/histories")).len();
    check(&stopped, 1, &[&format!("stopped after {count} of 100000 seeds")]);
    assert!(count > 3, "the failure must not come at once");
    assert_eq!(run("--seeds 100000 --fail-fast --threads 7 --out many").stdout, stopped.stdout);
    assert_eq!(file_names(&folder.path("many/histories")), file_names(&folder.path("one/histories")));
    assert_eq!(run(&format!("--seeds {count}")).stdout, stopped.stdout);
    run(&format!("--seeds {} --fail-fast", count - 1)).success();
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_check_omits_the_files_after_the_first_that_fails() {
    let folder = TestFolder::with("b.toml", RARE);
    ["a.toml", "c.toml"].iter().for_each(|name| folder.write(name, RARE.replace("0.6", "0")));
    let seeds: u32 = effort(60, 2000);
    let run = |threads: u32| {
        folder.run(&words(&format!("check . --all --seeds {seeds} --fail-fast --format json --threads {threads}")))
    };
    let stopped = run(1);
    check(&stopped, 1, &["stopped after 2 of 3 files"]);
    let (report, files) = (stopped.json(), run(5).json()["files"].clone());
    assert_eq!((items(&files).len(), &report["files"], &files[0]["seeds"]), (2, &files, &seeds.into()));
    assert_eq!(files[1]["seeds"], files[1]["cases"][0]["worst"]["seed"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn stopping_early_gives_the_verdict_of_all_seeds() {
    let bounds = [
        "mean(convergence.time) <= 700ms",
        "mean(convergence.time) <= 100ms",
        "p90(convergence.time) <= 400ms",
        "max(convergence.time) <= 900ms",
        "min(convergence.time) <= 300ms",
        "rate(convergence.time <= 500ms) >= 20%",
        "rate(convergence.time <= 500ms) >= 90%",
    ];
    // One run may miss the first bound, which all runs together keep, long before the second fails.
    for other in ["convergence.time <= 1s", "converges"] {
        for bound in bounds {
            let folder =
                TestFolder::with("s.toml", format!("{}first = '{bound}'\n", RARE.replace("convergence.time <= 1s", other)));
            let status = |line: &str| folder.run(&words(line)).status;
            let of_all_seeds = status("run s.toml --seeds 40");
            for line in ["run s.toml --seeds 40 --fail-fast", "check s.toml --seeds 40 --fail-fast", "check s.toml --seeds 40"] {
                assert_eq!(status(line), of_all_seeds, "{line}, with {bound} and {other}");
            }
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_tolerated_violation_stops_nothing() {
    let scenario = RARE.replace("5s", "600ms").replace("convergence.time <= 1s", "rate(converges) >= 1%");
    let folder = TestFolder::with("s.toml", scenario);
    assert_eq!(
        folder.json(&words("run s.toml --seeds 40 --fail-fast"))["seeds"],
        folder.json(&words("run s.toml --seeds 40"))["seeds"]
    );
}
