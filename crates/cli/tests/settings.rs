//! Tests that options and parameters survive the choice of a protocol and the copies that `show` prints, or else cause a warning.

use crate::common::{self, TestFolder, assert_contains, check, effort, parse_scenario, root, sample, scenario, scenarios, words};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Files, Override, Source, required_files};
use serde_json::json;
use std::fs;
use std::path::Path;

const TWO_PROTOCOLS: &str = "schema = 1\nname = \"two\"\nduration = \"1s\"\nnodes = 4\n\n\
    [parameters]\nwait = \"100ms\"\nlimit = 9000\ntwice = \"2 * limit\"\n\n\
    [protocol.raft]\nelection-min = \"wait\"\n\n[protocol.pbft]\nbatch = 7\nview-timeout = \"2s\"\n\n\
    [expect]\ncheap = \"messages.total <= twice\"\n";

#[test]
fn choosing_a_protocol_keeps_its_options() {
    let folder = TestFolder::with("two.toml", TWO_PROTOCOLS);
    folder.write("raft.toml", TWO_PROTOCOLS.replace("[protocol.raft]", "[protocol]\nuse = \"raft\"\n[protocol.raft]"));
    folder.write("name.toml", "schema = 1\nname = \"name\"\nduration = \"1s\"\nnodes = 4\nprotocol = \"pbft\"\n");
    folder.write("copy.toml", folder.run(&["show", "raft.toml"]).success());
    let cases = [
        ("two.toml --set protocol=pbft", "/pbft/batch", json!(7)),
        ("two.toml --set protocol=raft", "/raft/election-min", json!("100ms")),
        ("raft.toml", "/raft/election-min", json!("100ms")),
        ("raft.toml --set protocol=pbft", "/pbft/batch", json!(7)),
        ("copy.toml --set protocol=pbft", "/pbft/batch", json!(7)),
        ("two.toml --set protocol.pbft.batch=9 --set protocol=pbft", "/pbft/batch", json!(9)),
        ("two.toml --set protocol=pbft --set protocol.pbft.batch=9", "/pbft/view-timeout", json!("2s")),
        ("name.toml --set protocol.pbft.batch=9", "/pbft/batch", json!(9)),
        ("byzantine/wan --set protocol=pbft", "/pbft/view-timeout", json!("5s")),
    ];
    for (arguments, option, value) in sample(3, cases) {
        let output = folder.run(&words(&format!("show {arguments} --format json")));
        assert_eq!((output.json()["protocol"].pointer(option), output.stderr.as_str()), (Some(&value), ""), "{arguments}");
    }
    check(&folder.run(&["run", "two.toml"]), 2, &["use = \"raft\"", "--set protocol=NAME"]);
    for (from, to, message) in [("batch = 7", "bach = 7", "did you mean \"batch\""), ("batch = 7", "batch = 0", "out of range")] {
        folder.write("wrong.toml", folder.read("raft.toml").replace(from, to));
        check(&folder.run(&["run", "wrong.toml"]), 2, &[message]);
    }
}

#[test]
fn settings_without_effect_cause_one_warning() {
    let folder = TestFolder::with("two.toml", TWO_PROTOCOLS);
    for (arguments, warning) in [
        ("byzantine/wan --set protocol=hotstuff", "hotstuff does not use these options (view-timeout, status-every)"),
        ("two.toml --set protocol={pbft={batch=3}}", "resets view-timeout;"),
        ("two.toml --set protocol=raft --set protocol.pbft.batch=3", "no effect, because pbft does not run"),
        ("two.toml --set protocol=raft --set network.loss=0.1 --set network={}", "a later override replaces all of network"),
        ("two.toml --set protocol=raft --set parameters.limit=1", "parameters.limit: only expectations use this parameter"),
        ("two.toml --set protocol=pbft --set parameters.wait=1s", "parameters.wait: neither the runs nor the expectations"),
    ] {
        let output = folder.run(&words(&format!("validate {arguments}")));
        check(&output, 0, &[warning]);
        assert_eq!(output.stderr.lines().count(), 1, "{arguments}: {}", output.stderr);
    }
}

#[cfg(feature = "parquet")]
#[test]
#[ignore = "slow unless the command is optimised"]
fn a_sweep_over_protocols_keeps_their_options() {
    let folder = TestFolder::with("two.toml", TWO_PROTOCOLS);
    let sweep = |flags: &str, out: &str| folder.run(&words(&format!("sweep two.toml {flags} --seeds 2 --out {out}")));
    let settings = "--set protocol.pbft.status-every=50ms --set parameters.wait=120ms";
    sweep(&format!("--vary protocol=raft,pbft {settings}"), "both").success();
    let merged = folder.json(&["merge", "both"]);
    for (point, protocol) in sample(1, ["raft", "pbft"].into_iter().enumerate()) {
        let messages = |settings: &str| {
            folder.json(&words(&format!("run two.toml --seeds 2 --set protocol={protocol} {settings}")))["expectations"].clone()
        };
        assert_eq!(merged["verdicts"][point]["expectations"], messages(settings));
        assert_ne!(messages(""), messages(settings), "the settings must matter to {protocol}");
    }
    folder.run(&words("plot two.toml --vary protocol=raft,pbft --seeds 2 -o f.svg")).success();
    check(
        &sweep("--vary protocol=raft,hotstuff", "other"),
        0,
        &["protocol.raft, protocol.pbft: hotstuff does not use these options"],
    );
    let bounds = sweep("--set protocol=raft --vary parameters.limit=1,2,3", "bounds");
    assert_eq!(
        bounds.stderr,
        "two.toml: warning: parameters.limit: only expectations use this parameter, so it changes no run\n"
    );
}

/// Parses a scenario whose included files are relative to `folder`. Returns `None` if it is invalid.
fn parse_plan(folder: &Path, text: &str, sets: &[String]) -> Option<Plan> {
    let source = Source { name: "x".to_string(), bytes: text.as_bytes() };
    let overrides: Vec<Override> = sets.iter().map(|set| Override::parse(set).unwrap()).collect();
    let mut files = Files::default();
    for file in required_files(&source, &overrides).ok()? {
        let bytes = fs::read(folder.join(&file.path)).map_err(|error| error.to_string());
        files.add(file, "beside it", bytes);
    }
    parse_scenario(&source, &overrides, &files).ok()
}

#[test]
fn a_shown_copy_follows_overrides_like_the_original() {
    let data = ["everything", "faults", "nemesis", "parameters", "schedule", "world"];
    let data = data.map(|name| root().join(format!("crates/lab-core/tests/data/{name}.toml")).to_str().unwrap().to_string());
    let all = scenarios().into_iter().map(|name| scenario(&name)).chain(data.clone());
    let mut changed_parameters = 0;
    for file in effort(data[3..4].to_vec(), all.collect()) {
        let (folder, original) = (Path::new(&file).parent().unwrap(), fs::read_to_string(&file).unwrap());
        let (plan, copy) = (parse_plan(folder, &original, &[]).unwrap(), common::shown(&file));
        let written = plan.to_json();
        let doubled = plan.parameters.iter().map(|(name, _)| {
            let value = &written["parameters"][name];
            format!("parameters.{name}=\"2 * ({})\"", value.as_str().map_or(value.to_string(), str::to_string))
        });
        let others = [format!("nodes={}", plan.nodes + 2), format!("duration={}ns", 2 * plan.duration), "seed=3".to_string()];
        // Larger scenarios take too long to parse so often.
        for set in doubled.chain(others).filter(|_| plan.nodes <= 10_000) {
            let sets = [set];
            let expected = parse_plan(folder, &original, &sets);
            changed_parameters += usize::from(expected.is_some() && sets[0].starts_with("parameters."));
            assert!(parse_plan(Path::new("/nowhere"), &copy, &sets) == expected, "{file} with {sets:?}:\n{copy}");
        }
    }
    assert!(changed_parameters > effort(0, 50), "{changed_parameters}");
}

#[test]
fn show_keeps_expressions_and_fills_in_defaults() {
    let folder = TestFolder::new();
    let shown = folder.run(&["show", "raft/wan-failover"]).success();
    assert_contains(
        &shown,
        &["election-max = \"2 * timeout\"", "\nties = \"permuted\"", "\nduplication = 0.0", "\nheartbeat = "],
    );
    assert_eq!(folder.json(&["show", "raft/wan-failover"])["protocol"]["raft"]["election-max"], "300ms");
    // The content of a matrix file is inlined, and `tail` remains a key that can be changed.
    folder.write("copy.toml", folder.run(&["show", "world/regions"]).success());
    let with_tail = |file: &str| folder.json(&["show", file, "--set", "network.matrix.tail=3"]);
    assert_eq!(with_tail("copy.toml"), with_tail("world/regions"));
}

#[test]
fn show_source_keeps_the_comments_and_finds_included_files_from_any_folder() {
    let folder = TestFolder::new();
    let mut with_files = 0;
    for name in effort(vec!["gossip/push.toml".to_string(), "world/regions.toml".to_string()], scenarios()) {
        let (original, copy) = (fs::read_to_string(scenario(&name)).unwrap(), folder.run(&["show", &name, "--source"]).success());
        assert_eq!(copy, original.replace("= \"../data/", "= \"built-in:data/"), "{name}");
        if copy != original {
            with_files += 1;
            folder.write("below/copy.toml", copy);
            assert_eq!(folder.json(&["show", "below/copy.toml"]), folder.json(&["show", &name]), "{name}");
        }
    }
    assert!(with_files > 0);
    folder.write("own/samples.csv", "1ms\n3ms\n");
    let network = "[network]\nlatency = { empirical = { file = 'samples.csv' } } # measured\n";
    folder
        .write("own/s.toml", format!("schema = 1\nname = \"s\"\nduration = \"1s\"\nnodes = 2\nprotocol = \"gossip\"\n{network}"));
    for flags in ["--source", ""] {
        folder.write("below/copy.toml", folder.run(&words(&format!("show own/s.toml {flags}"))).success());
        assert_eq!(folder.json(&["show", "below/copy.toml"]), folder.json(&["show", "own/s.toml"]), "{flags}");
    }
    check(&folder.run(&words("show own/s.toml --source --set nodes=3")), 2, &["--source"]);
}

#[test]
fn an_option_needs_no_name_of_its_protocol() {
    let scenario = "schema = 2\nname = \"short\"\nduration = \"30s\"\nnodes = 4\nprotocol = \"gossip\"\n\
        workload.updates = { at = \"1s\", from = 0 }\nfaults = [{ at = \"1s\", until = \"1.5s\", crash = \"2..nodes\" }]\n";
    let folder = TestFolder::with("short.toml", scenario);
    folder.write("grid.toml", format!("{scenario}experiment.vary = {{ \"protocol.gossip.mode\" = [\"push\", \"pull\"] }}\n"));
    folder.write("copy.toml", folder.run(&words("show short.toml --set mode=push")).success());
    let digest = |line: &str| {
        let output = folder.run(&words(&format!("run {line} --format json")));
        assert_eq!((output.status, output.stderr.as_str()), (0, ""), "{line}");
        output.json()["digest"].as_str().unwrap().to_string()
    };
    let expected = digest("short.toml --set protocol.gossip.mode=push");
    assert_ne!(digest("short.toml"), expected);
    for line in ["short.toml --set mode=push", "short.toml --set protocol.mode=push", "grid.toml --set mode=push", "copy.toml"] {
        assert_eq!(digest(line), expected, "{line}");
    }
}
