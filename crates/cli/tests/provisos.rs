//! Tests expectations that say when they apply, and that the built-in scenarios and the cells of tables are fair starting points.

use crate::common::{TestFolder, assert_contains, check, json, run, scenario, scenarios, words};
use serde_json::Value;

/// The bound `few` fails wherever it applies.
fn with_proviso(proviso: &str) -> TestFolder {
    let text = "schema = 1\nname = \"s\"\nduration = \"2s\"\nnodes = \"n\"\n[parameters]\nn = 4\nlimit = 1\n\
        [protocol.gossip]\nmode = \"push-pull\"\nfanout = 1\ninterval = \"200ms\"\n[workload.updates]\nat = \"0s\"\nfrom = 0\n[expect]\n";
    TestFolder::with("s.toml", format!("{text}few = \"messages.total <= limit if {proviso}\"\nsame = \"converges\"\n"))
}

/// Each case has a proviso, overrides, and the reason why the bound does not apply.
fn check_reasons(cases: &[(&str, &str, Option<&str>)]) {
    for (proviso, sets, reason) in cases {
        let mut args = words("run s.toml --format json");
        args.extend(words(sets).into_iter().flat_map(|set| ["--set", set]));
        let output = with_proviso(proviso).run(&args);
        check(&output, i32::from(reason.is_none()), &[]);
        assert_eq!(output.json()["not_applied"][0]["reason"].as_str(), *reason, "{proviso} with {sets}");
    }
}

#[test]
fn a_condition_reads_options_parameters_and_keys() {
    check_reasons(&[
        ("nodes <= 4 and mode == push-pull and network.latency < interval", "", None),
        ("n <= 4 and mode == push-pull", "protocol.gossip.mode=push", Some("needs mode == push-pull")),
        ("network.loss == 0", "network.loss=0.01", Some("needs network.loss == 0")),
        ("nodes > 9 and n > 9 or not mode == push", "", None),
        ("protocol == raft and pre-vote == true", "", Some("needs protocol == raft")),
    ]);
}

#[test]
fn only_an_override_that_changes_the_runs_is_a_change() {
    check_reasons(&[
        ("unchanged", "seed=7 schema=2 variant=wall-clock ci.seeds=3 parameters.limit=2", None),
        ("unchanged", "nodes=4 network.loss=0 duration=2000ms", None),
        ("unchanged", "nodes=5 expect.few=messages.total<2", None),
        ("unchanged", "nodes=n parameters.n=5 network.loss=0", Some("parameters.n changed")),
        ("unchanged except n, fanout, network", "parameters.n=5 protocol.gossip.fanout=2 network.loss=0.01", None),
        ("unchanged except mode, protocol", "protocol=flooding-broadcast", None),
        ("unchanged except n", "parameters.n=5 duration=3s", Some("duration changed")),
    ]);
}

#[test]
fn a_mistaken_proviso_is_an_error() {
    for (proviso, message) in [
        ("", "a condition is missing"),
        ("nodes", "is not a condition"),
        ("unchagned", "did you mean \"unchanged\""),
        ("mode == psuh", "mode is never \"psuh\""),
        ("messages.total < 5", "is not a setting"),
        ("unchanged or nodes < 5", "write \"unchanged\" once"),
        ("unchanged except network.los", "did you mean \"loss\""),
    ] {
        check(&with_proviso(proviso).run(&["validate", "s.toml"]), 2, &[message]);
    }
}

#[test]
fn a_copy_applies_the_same_expectations() {
    let folder = with_proviso("nodes < 9 and unchanged except fanout");
    let original = folder.run(&words("run s.toml --set nodes=5 --format json")).success();
    for format in ["toml", "json"] {
        folder.write("copy", folder.run(&["show", "s.toml", "--set", "nodes=5", "--format", format]).success());
        assert_eq!(folder.run(&words("run copy --format json")).success(), original);
    }
}

#[test]
fn reports_list_what_is_not_applied() {
    let folder = with_proviso("unchanged");
    let report = |command: &str| folder.run(&words(&format!("{command} s.toml --set nodes=5"))).success();
    assert_contains(&report("run"), &["1 expectation and", "not applied: few (nodes changed)"]);
    assert_contains(&report("run --seeds 2 --full"), &["not applied: messages.total <= limit (nodes changed)"]);
    assert_contains(&report("check --seeds 2 --junit out.xml"), &["SKIP", "0 failed, 1 not applied"]);
    assert_contains(&folder.read("out.xml"), &["<skipped message=\"not applied: nodes changed\""]);
    assert_contains(&report("check --seeds 2 --format json"), &["\"not_applied\""]);
}

#[test]
fn the_points_of_a_sweep_differ_in_what_applies() {
    let folder = with_proviso("unchanged");
    let text = folder.run(&words("sweep s.toml --vary nodes=3,4,5 --seeds 2 --out grid")).with_status(1);
    assert_contains(&text, &["nodes=3: held", "nodes=4: failed", "not applied  few"]);
    assert_eq!(folder.read("grid/verdicts.csv").matches("not applied").count(), 2);
    folder.run(&words("plot grid --y few --data values.csv")).success();
    assert_contains(&folder.read("values.csv"), &[",3,", ",5,"]);
}

#[test]
fn a_search_and_its_replay_keep_the_bound() {
    let output = with_proviso("unchanged").run(&words("search s.toml --largest nodes=5..6 --runs 100 --format json"));
    check(&output, 1, &[]);
    assert_contains(&output.stdout, &["expect.few=messages.total <= limit"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_shrunk_run_meets_the_conditions_of_its_bound() {
    let folder = with_proviso("nodes >= 3 and unchanged");
    folder.run(&words("shrink s.toml --seed 1 --out small.toml"));
    assert_contains(&folder.read("small.toml"), &["if nodes >= 3\""]);
    check(&folder.run(&["run", "small.toml"]), 1, &[]);
}

/// Bounds that state safety. Like checks, they apply with all settings.
const SAFETY: [&str; 15] = [
    "config.undecryptable == 0",
    "crdt.least_sum >= 0",
    "crdt.missing == 0",
    "delivery.lost == 0",
    "election.overlap == 0s",
    "hybrid.lost == 0",
    "lock.lost_updates == 0",
    "lock.overlaps == 0",
    "payments.double_charged == 0",
    "quorum.lost_versions == 0",
    "recovery.lost_writes == 0",
    "replication.lost_writes == 0",
    "timestamp.inverted == 0",
    "transparency.deceptions == 0",
    "updates.lost == 0",
];

#[test]
fn each_built_in_bound_says_when_it_applies_unless_it_states_safety() {
    let mut problems = Vec::new();
    for name in scenarios().into_iter().filter(|name| !name.ends_with("swarm.toml")) {
        let file = std::fs::read_to_string(scenario(&name)).unwrap();
        let section =
            file.lines().skip_while(|line| !line.starts_with("[expect]")).skip(1).take_while(|line| !line.starts_with('['));
        for text in section.filter(|line| !line.starts_with('#')).filter_map(|line| line.split('"').nth(1)) {
            let (claim, proviso) = text.split_once(" if ").unwrap_or((text, ""));
            match (claim.contains(['<', '>', '=']) && !SAFETY.contains(&claim), proviso) {
                (true, "") => problems.push(format!("{name}: end \"{text}\" with \"if unchanged\" or another proviso")),
                (false, "") | (true, _) => {}
                (false, _) => problems.push(format!("{name}: \"{claim}\" must always apply")),
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn a_formula_follows_the_size_and_a_lesson_still_fails() {
    let report = json(&words("run gossip/flooding --set nodes=12 --format json"));
    assert_eq!((report["verdict"].as_str(), &report["not_applied"]), (Some("held"), &Value::Null));
    check(&run(&words("run course/dinner --set nodes=10 --set protocol.coordination-pattern.pattern=mesh")), 1, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_scenario_of_a_cell_that_agrees_holds() {
    let cell = run(&["table", "log-forces", "--cell", "presumed abort, only reads, messages | N = 5"]).success();
    assert_contains(
        &TestFolder::with("cell.toml", cell).run(&words("run cell.toml --seeds 1")).success(),
        &["not applied: messages"],
    );
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_law_is_fitted_on_request_and_has_a_constant_term() {
    let plot =
        |flags: &str| run(&words(&format!("plot commit/cost --vary parameters.n=2,3,5,8 --seeds 1 --width double {flags}")));
    assert_contains(&plot("--y commit.messages --fit").success(), &["3 n − 1"]);
    let by_short_key = run(&words("plot commit/cost --vary n=2,3,5 --seeds 1 --width double --y commit.messages --fit"));
    assert_contains(&by_short_key.success(), &["3 n − 1"]);
    check(&plot("--y commit.latency --fit"), 2, &["--fit needs a single count or size"]);
    let push = "plot gossip/rounds --vary nodes=16,32,64 --set protocol.gossip.mode=push --seeds 3 --y convergence.rounds";
    let figure = run(&words(push)).success();
    assert!(!figure.contains("fitted law") && !figure.contains("failed"), "{figure}");
}
