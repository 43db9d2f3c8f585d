//! Tests `check --against` if the base covers more than the checked files, or if a side is broken.

use crate::common::{Output, TestFolder, assert_contains, assert_says, capture, check, items, variables, words};

const SPREAD: &str = "schema = 2\nname = 'spread'\nduration = '1s'\nnodes = 3\nprotocol.gossip.interval = '100ms'
workload.updates = { at = '10ms', from = 0 }\nci.seeds = 6\n";

/// Has the scenarios `s/a` and `s/deep/b`, with results in `flat` and `whole`, and copies in `copy`.
fn two_scenarios() -> TestFolder {
    let folder = TestFolder::new();
    for name in ["a", "deep/b"] {
        let text = SPREAD.replace("spread", &name.replace('/', "-"));
        ["s", "copy/s"].iter().for_each(|place| folder.write(&format!("{place}/{name}.toml"), &text));
        for place in ["flat", "whole/s"] {
            folder.run_line(&format!("run s/{name}.toml --seeds 6 --out {place}/{name}")).success();
        }
    }
    folder
}

#[test]
fn a_folder_without_any_base_is_undecided() {
    let folder = TestFolder::with("s/a.toml", SPREAD);
    folder.write("base/README", "");
    for path in ["s", "s/a.toml"] {
        let output = folder.run_line(&format!("check {path} --against base --junit j.xml"));
        assert_says(&output, 3, &["because the base lacks the scenario: s/a.toml", "nothing is compared"]);
        assert_contains(&folder.read("j.xml"), &["<error"]);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_new_scenario_passes_beside_compared_ones() {
    let folder = two_scenarios();
    folder.write("s/new.toml", SPREAD);
    assert_says(&folder.run_line("check s --against flat"), 0, &["1 not compared"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_scenario_that_is_gone_is_named_until_it_is_accepted() {
    let folder = two_scenarios();
    std::fs::remove_dir_all(folder.path("s/deep")).unwrap();
    for base in ["flat", "whole", "copy"] {
        assert_says(&folder.run_line(&format!("check s --against {base}")), 3, &["--accept-removed s/deep/b", "1 undecided"]);
    }
    for name in ["s/deep/b", "s/deep/b.toml", "deep/b"] {
        assert_says(&folder.run_line(&format!("check s --against flat --accept-removed {name}")), 0, &["removal is accepted"]);
    }
    assert_says(&folder.run_line("check s/a.toml --against flat"), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_scenario_is_gone_if_only_the_new_side_skips_it() {
    let folder = two_scenarios();
    assert_says(&folder.run_line("check s/deep --against whole"), 0, &[]);
    let skipped = folder.read("s/a.toml") + "ci.skip = true";
    folder.write("s/a.toml", &skipped);
    assert_says(&folder.run_line("check s --against copy"), 3, &["--accept-removed s/a"]);
    folder.write("copy/s/a.toml", &skipped);
    assert_says(&folder.run_line("check s --against copy"), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_case_or_a_value_that_is_gone_is_named() {
    let folder =
        TestFolder::with("old.toml", format!("{SPREAD}cases = {{ a = {{}}, b = {{}} }}\nexperiment.vary.nodes = [2, 3]"));
    folder.run_line("run old.toml --out stored").success();
    folder.write("new.toml", folder.read("old.toml").replace("b = {}", "c = {}").replace("[2, 3]", "[2]"));
    for base in ["old.toml", "stored"] {
        let output = folder.run_line(&format!("check new.toml --against {base}"));
        assert_says(&output, 3, &["the case b of the base", "the point nodes=3 of the base", "2 undecided"]);
    }
    assert_says(&folder.run_line("check new.toml --against stored --accept-removed b --accept-removed nodes=3"), 0, &[]);
    assert_says(&folder.run_line("check old.toml --against stored --set case=a --set nodes=2"), 0, &[]);
}

#[test]
fn the_grid_of_a_stored_base_does_not_replace_the_scenarios_own_point() {
    let folder = TestFolder::with("s.toml", format!("{SPREAD}expect.few = 'messages.total <= 200'"));
    folder.run_line("run s.toml --vary nodes=2,3 --out stored").success();
    assert_says(&folder.run_line("check s.toml --against stored"), 0, &["2 points"]);
    folder.write("s.toml", folder.read("s.toml").replace("nodes = 3", "nodes = 9"));
    assert_says(&folder.run_line("check s.toml --against stored"), 1, &["FAIL messages.total <= 200"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_expectation_is_gone_if_it_no_longer_applies() {
    let entries = ["expect.soon = 'convergence.time <= 1s'", "expect.cheap = 'cost.bytes <= 1.01 * base'"];
    let folder = TestFolder::with("old.toml", format!("{SPREAD}{}", entries.join("\n")));
    check(&folder.run_line("run old.toml --seeds 6 --out stored"), 0, &["not compared"]);
    for (old, new, status) in [
        (entries[0], "", 3),
        (entries[1], "", 3),
        ("<= 1s", "<= 1s if nodes > 9", 3),
        ("<= 1s", "<= 2s", 0),
        ("soon", "early", 0),
    ] {
        folder.write("new.toml", folder.read("old.toml").replace(old, new));
        for base in ["old.toml", "stored"] {
            assert_eq!(folder.run_line(&format!("check new.toml --against {base}")).status, status, "{old} -> {new}, {base}");
        }
    }
}

const CLASS: &str = r#"
from quorate import Actor, Read, option

class Store(Actor):
    offers = "register"
    guarantees = ()
    handler_limit = 0.2
    mistake = option(0, "1: a request raises. 2: a write reaches nobody. 3: a request hangs. 4: all are refused.")
    rarely = option(0, "Only a node whose draw is below this many hundredths makes the mistake.")

    def on_start(self, ctx):
        self.values = {}
        self.errs = self.mistake if not self.rarely or ctx.random.random() * 100 < self.rarely else 0

    def on_request(self, ctx, request):
        assert self.errs != 1
        while self.errs == 3:
            pass
        if self.errs == 4:
            return ctx.refuse(request)
        self.values[request.key] = request.value
        if self.errs != 2:
            ctx.broadcast((request.key, request.value))
        ctx.reply(request)

    def on_message(self, ctx, sender, message):
        self.values[message[0]] = message[1]

    def replicated_state(self):
        return self.values
"#;

fn class_folder() -> TestFolder {
    let scenario = "schema = 2\nname = 's'\nduration = '1s'\nnodes = 2\nprotocol.store.python = 'store.py:Store'
        workload.updates = { at = '10ms', from = 0 }\n";
    let folder = TestFolder::with("s.toml", scenario);
    folder.write("store.py", CLASS);
    folder
}

fn run_class(folder: &TestFolder, line: &str) -> Output {
    capture(folder.command(&words(&format!("{line} --allow-programs"))).envs(variables(&["PATH", "QUORATE_PYTHON"])))
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_check_that_is_switched_off_is_named() {
    let folder = class_folder();
    run_class(&folder, "run s.toml --seeds 6 --out base").success();
    folder.write("store.py", CLASS.replace("def replicated_state", "def hidden_state"));
    let output = run_class(&folder, "check s.toml --against base --seeds 6");
    assert_says(&output, 3, &["the check converges of the base", "the measure propagation.max of the base"]);
    let accepted = ["converges", "propagation.p50", "propagation.max"].map(|name| format!("--accept-removed {name}")).join(" ");
    assert_says(&run_class(&folder, &format!("check s.toml --against base --seeds 6 {accepted}")), 0, &[]);
}

#[test]
#[ignore = "slow: starts Python five times"]
fn a_repair_passes_if_operations_succeed() {
    let folder = class_folder();
    for (mistake, violated) in [(1, "no-exceptions"), (2, "converges")] {
        run_class(&folder, &format!("run s.toml --seeds 6 --set mistake={mistake} --out base{mistake}")).with_status(1);
        let output = run_class(&folder, &format!("check s.toml --seeds 6 --against base{mistake}"));
        assert_says(&output, 0, &[&format!("the base violated {violated} in 6 of 6 runs, so its costs were not compared")]);
    }
    assert_says(&run_class(&folder, "check s.toml --seeds 6 --against base1 --set mistake=4"), 3, &["no operation succeeds now"]);
}

#[test]
#[ignore = "slow: 60 seeds of a class, three times"]
fn a_violation_in_a_further_run_fails_and_its_repair_passes() {
    let (folder, rare) = (class_folder(), "--set mistake=2 --set rarely=4");
    run_class(&folder, &format!("run s.toml --seeds 60 {rare} --out base")).with_status(1);
    assert_says(&run_class(&folder, &format!("check s.toml {rare} --set ci.seeds=5")), 0, &[]);
    assert_says(&run_class(&folder, &format!("check s.toml {rare} --set ci.seeds=5 --against base")), 1, &["FAIL converges"]);
    let repair = run_class(&folder, "check s.toml --seeds 60 --against base --set network.latency=50ms");
    assert_says(&repair, 0, &["the base violated converges", "worse now: propagation.p50"]);
}

#[test]
#[ignore = "slow: waits for three hangs"]
fn the_first_hang_ends_an_experiment() {
    let folder = class_folder();
    for line in ["check s.toml --against s.toml", "run s.toml --vary nodes=2,3"] {
        let document = run_class(&folder, &format!("{line} --set mistake=3 --format json")).json();
        let points = items(document.get("files").unwrap_or(&document["points"]));
        assert_eq!((points.len(), &points[0]["seeds"], &points[0]["verdict"]), (1, &1.into(), &"failed".into()), "{line}");
    }
    folder.write("old/store.py", CLASS);
    folder.write("old/s.toml", folder.read("s.toml") + "protocol.store.mistake = 3");
    assert_says(&run_class(&folder, "check s.toml --against old --seeds 6"), 0, &["the base violated handlers-return"]);
}
