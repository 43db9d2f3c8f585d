//! Tests the commands for scenario authors: `validate`, `show`, `describe` and `new`.

use crate::common::{
    self, TestFolder, assert_contains, assert_fits_80_columns, check, collapse_whitespace, effort, is_thorough, items, json,
    parse_scenario, root, run, sample, scenario, scenarios, select, tables,
};
use quorate_protocols::registry::protocols;
use quorate_run::describe::{TopicKind, find};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Files, Source, required_files};
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Creates a folder with a valid scenario, an invalid scenario, and files that `validate` must skip.
fn mixed_folder() -> TestFolder {
    let valid = fs::read_to_string(scenario("gossip/push.toml")).unwrap();
    let folder = TestFolder::with("b/right.toml", &valid);
    folder.write("a/wrong.toml", valid.replace("nodes =", "nods =").replace("[network]", "[network]\nlos = 0.1"));
    folder.write("notes.txt", "no scenario");
    folder.write("scenario.schema.json", "{}");
    for name in [".hidden/x.toml", "Cargo.toml", "target/CACHEDIR.TAG", "target/x.json"] {
        folder.write(name, "");
    }
    folder
}

#[test]
fn validate_reports_all_errors_and_lists_valid_files() {
    let folder = mixed_folder();
    let output = folder.run(&["validate", "b/right.toml"]);
    check(&output, 0, &[]);
    assert_eq!(
        (output.stdout.as_str(), output.stderr.as_str()),
        ("ok  gossip-push  b/right.toml\n    workload: 1 update at 1.5s; 1 key\n", "")
    );
    let output = folder.run(&["validate", "."]);
    check(&output, 2, &["./a/wrong.toml:", "did you mean \"nodes\"?", "did you mean \"loss\"?", "1 of 2 files"]);
    assert_eq!(output.stdout, "ok  gossip-push  ./b/right.toml\n    workload: 1 update at 1.5s; 1 key\n");
    check(&folder.run(&["validate", "b/right.toml", "--set", "network.loss=2"]), 2, &["--set network.loss=2", "0 to 1"]);
    check(&folder.run(&["validate", "b/right.toml", "--set", "nodes"]), 2, &["KEY=VALUE"]);
    let output = folder.run(&["validate", "a", "missing.toml", "b"]);
    check(&output, 4, &["a/wrong.toml:", "missing.toml"]);
    assert!(output.stdout.contains("b/right.toml"), "validation must continue after a missing file: {}", output.stdout);
    fs::create_dir(folder.path("empty")).unwrap();
    check(&folder.run(&["validate", "empty"]), 4, &["empty", "no .toml or .json"]);
}

#[test]
fn validate_checks_protocol_options() {
    let file = scenario("crdt/counter-growing.toml");
    let output = run(&["validate", &file, "--set", "workload.updates.amount=-1"]);
    check(&output, 2, &["counter-growing.toml:49:2: error: workload: ", "cannot decrease"]);
}

#[test]
fn validate_prints_one_json_document() {
    let folder = mixed_folder();
    let output = folder.run(&["validate", "a", "missing.toml", "b", "--format", "json"]);
    check(&output, 4, &[]);
    assert_eq!(output.stderr, "");
    let document = output.json();
    let [invalid, missing, valid] = &document.as_array().unwrap()[..] else { panic!("{document}") };
    assert_eq!((&valid["ok"], &valid["name"], &valid["path"]), (&true.into(), &"gossip-push".into(), &"b/right.toml".into()));
    assert_eq!((&invalid["ok"], &invalid["name"], &missing["ok"]), (&false.into(), &Value::Null, &false.into()));
    let problem = items(&invalid["problems"]).iter().find(|problem| problem["path"] == "network.los").unwrap();
    assert!(problem["line"].as_u64().unwrap() > 1 && problem["column"] == 1, "{problem}");
    assert!(problem["message"].as_str().unwrap().starts_with("unknown key \"los\""), "{problem}");
    assert!(problem["help"].as_str().unwrap().contains("latency"), "{problem}");
    assert!(missing["problems"][0]["message"].as_str().unwrap().contains("missing.toml"), "{missing}");
    assert!(missing["problems"][0]["line"].is_null(), "{missing}");
}

/// This is also the first example in the help of `validate`.
pub(crate) const VALIDATE_ALL: [&str; 2] = ["validate", "scenarios"];

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_scenario_and_every_table_validates() {
    let classic = ["cheapest", "commit", "consensus", "crdt", "epidemic", "growth", "options", "order"]
        .map(|name| format!("classic/{name}-swarm.toml"));
    let names = [sample(4, scenarios()), sample(1, tables()), classic.to_vec()].concat();
    let files: Vec<String> = names.iter().map(|name| scenario(name)).collect();
    let validate_files: Vec<&str> = ["validate"].into_iter().chain(files.iter().map(String::as_str)).collect();
    let output = run(effort(&validate_files[..], &VALIDATE_ALL));
    check(&output, 0, &[]);
    assert_eq!(output.stdout.lines().filter(|line| line.starts_with("ok ")).count(), files.len());
}

fn parse_plan(text: &str) -> Plan {
    parse_plan_in(Path::new(""), text)
}

/// Parses a scenario whose included files are relative to `folder`.
fn parse_plan_in(folder: &Path, text: &str) -> Plan {
    let source = Source { name: "x".to_string(), bytes: text.as_bytes() };
    let mut files = Files::default();
    for file in required_files(&source, &[]).unwrap_or_default() {
        let bytes = fs::read(folder.join(&file.path)).map_err(|error| error.to_string());
        files.add(file, "beside it", bytes);
    }
    parse_scenario(&source, &[], &files).unwrap_or_else(|errors| panic!("{}: {text}", errors.problems[0]))
}

#[test]
fn show_prints_a_scenario_that_parses_to_the_same_plan() {
    let everything = root().join("crates/lab-core/tests/data/everything.toml").to_str().unwrap().to_string();
    for file in sample(2, scenarios()).iter().map(|name| scenario(name)).chain([everything]) {
        let expected = parse_plan_in(Path::new(&file).parent().unwrap(), &fs::read_to_string(&file).unwrap());
        assert_eq!(parse_plan(&common::shown(&file)), expected, "{file} as TOML");
        let as_json = run(&["show", &file, "--format", "json"]);
        check(&as_json, 0, &[]);
        assert_eq!(parse_plan(&as_json.stdout), expected, "{file} as JSON");
        assert_eq!(as_json.json(), expected.to_json(), "{file}");
    }
    let file = scenario("gossip/push.toml");
    assert_eq!(run(&["show", &file, "--format", "toml"]).success(), common::shown(&file));
}

#[test]
fn show_preserves_the_digest() {
    let folder = TestFolder::new();
    let digest = |args: &[&str]| folder.json(&[&["run"], args].concat())["digest"].clone();
    for name in sample(1, ["gossip/push.toml", "crdt/counter-partition.toml", "local/baseline.toml"]) {
        let file = scenario(name);
        for format in ["toml", "json"] {
            folder.write("shown", run(&["show", &file, "--seed", "9", "--format", format]).stdout);
            assert_eq!(digest(&["shown"]), digest(&[&file, "--seed", "9"]), "{name} as {format}");
        }
    }
}

/// `show` normally inlines a recorded text-editing session. A session too large for a scenario stays in its own file.
#[test]
#[ignore = "slow: the session must exceed the size that a scenario can hold"]
fn show_refers_to_a_long_session_by_its_path() {
    let text = "x".repeat(8_600_000);
    let session = serde_json::json!({ "endContent": text, "txns": [{ "patches": [[0, 0, text]] }] });
    let folder = TestFolder::with("session.json", session.to_string());
    let scenario = "schema = 1\nname = \"long\"\nduration = \"10s\"\nnodes = 2\nprotocol.text.replication = \"operation\"\n\n\
        [workload]\ntrace = \"session.json\"\n";
    folder.write("long.toml", scenario);
    for format in ["toml", "json"] {
        let shown = folder.run(&["show", "long.toml", "--format", format]);
        check(&shown, 0, &[]);
        assert_eq!(shown.stderr, "");
        folder.write("below/shown", &shown.stdout);
        let shown_again =
            common::capture(folder.command(&["show", "shown", "--format", format]).current_dir(folder.path("below")));
        assert_eq!(shown_again.stdout, shown.stdout, "{}", shown_again.stderr);
    }
}

#[test]
fn show_applies_overrides_and_rejects_the_same_errors_as_run() {
    let push = scenario("gossip/push.toml");
    let shown = run(&["show", &push, "--set", "network.loss=0.25"]);
    assert!(shown.stdout.contains("\nloss = 0.25\n"), "{}", shown.stdout);
    check(&run(&["show", &push, "--set", "network.los=1"]), 2, &["did you mean \"loss\"?"]);
    check(&run(&["show", &scenario("gossip/pussh.toml")]), 4, &["did you mean"]);
}

/// Removes what a description says about the protocol `program`, which only the command has.
fn remove_program(description: &mut Value) {
    match description {
        Value::Array(items) => {
            items.retain(|item| item != "program" && item["protocols"] != serde_json::json!(["program"]));
            items.iter_mut().for_each(remove_program);
        }
        Value::Object(fields) => fields.values_mut().for_each(remove_program),
        _ => {}
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_listed_name_can_be_described() {
    let overview = json(&["describe", "--format", "json"]);
    let listed = run(&["describe"]);
    check(&listed, 0, &[]);
    assert_fits_80_columns(&listed.stdout);
    let mut names: Vec<&str> = overview.as_array().unwrap().iter().map(|topic| topic["name"].as_str().unwrap()).collect();
    let expected = ["gossip", "partition", "convergence.time", "converges", "lognormal", "network.loss", "fanout", "wall-clock"];
    assert!(expected.iter().all(|name| names.contains(name)), "{names:?}");
    names.sort_unstable();
    names.dedup();
    let names = sample(20, names);
    let pages = run(&[&["describe"], &names[..]].concat()).success();
    assert_fits_80_columns(&pages);
    let mut headings = pages.lines().filter(|line| !line.starts_with(' ')).filter_map(|line| Some(line.split_once(": ")?.0));
    for name in names {
        // Describing `faults.NAME` or `nemesis.NAME` may show the page of the fault itself, whose heading has no prefix.
        let fault_name = ["faults.", "nemesis."].into_iter().find_map(|section| name.strip_prefix(section));
        assert!(headings.any(|heading| heading == name || Some(heading) == fault_name), "{name}");
    }
    let registry = quorate_protocols::registry::builtin();
    for name in sample(2, expected) {
        let topics: Value = find(&registry, name).iter().map(|topic| topic.to_json(&registry)).collect();
        let mut described = json(&["describe", name, "--format", "json"]);
        remove_program(&mut described);
        // The library does not know the table that is also named `partition`.
        described.as_array_mut().unwrap().retain(|entry| entry.get("rows").is_none());
        assert_eq!(described, topics);
    }
    for topic in
        TopicKind::ALL.into_iter().flat_map(|kind| sample(2, kind.topics(&registry))).map(|topic| topic.to_json(&registry))
    {
        assert!(["name", "summary", "kind"].iter().all(|key| topic[key].is_string()), "{topic}");
    }
}

#[test]
fn descriptions_match_the_registry() {
    for protocol in sample(4, protocols()) {
        let text = run(&["describe", protocol.name]).stdout;
        let keys = protocol.options.iter().filter_map(|field| field.name.rsplit('.').next());
        let names = keys.chain(protocol.variants.iter().map(|variant| variant.name));
        let names =
            names.chain(protocol.checks.iter().map(|check| check.name)).chain(protocol.metrics.iter().map(|metric| metric.name));
        for name in names {
            assert!(text.contains(name), "{name} is not in the description of {}: {text}", protocol.name);
        }
        let unwrapped_text = collapse_whitespace(&text);
        for field in protocol.options {
            assert!(unwrapped_text.contains(field.doc), "{}: {}", protocol.name, field.doc);
        }
        for scenario in protocol.scenarios {
            assert!(unwrapped_text.contains(scenario), "{}: {scenario}", protocol.name);
        }
    }
    let partition = run(&["describe", "partition"]).stdout;
    assert!(partition.contains("  partition = { groups = [\"0..3\", \"3..5\"] }\n"), "{partition}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn crdt_laws_hold_for_every_data_type() {
    let data_types = protocols().iter().filter(|protocol| protocol.laws.is_some());
    // The family's own tests cover the laws of all types.
    for protocol in select(data_types, |protocol| protocol.name == "read-add-write") {
        let output = run(&["describe", protocol.name, "--laws"]);
        check(&output, 0, &[]);
        assert_fits_80_columns(&output.stdout);
        assert!(output.stdout.contains("May be used without coordination"), "{}", output.stdout);
    }
    if is_thorough() {
        let document = json(&["describe", "pn-counter", "--laws", "--format", "json"]);
        assert_eq!((&document["name"], &document["variant"]), (&"pn-counter".into(), &"right".into()));
        assert_eq!(document["coordination_free"], true);
        for law in items(&document["laws"]) {
            assert!(law["histories"].as_u64().unwrap() > 1_000, "{law}");
            assert_eq!(law["holds"].as_bool().unwrap(), law["counterexample"].is_null(), "{law}");
        }
    }
}

#[test]
#[ignore = "slow: the command tests the laws on a fixed number of histories"]
fn planted_mistakes_break_the_expected_laws() {
    for (protocol, variant, broken_law) in [
        ("pn-counter", "sum-merge", "merge is idempotent"),
        ("shopping-cart", "cart-id", "merge is the union of operations"),
        ("or-set", "orset-no-tombstone", "merge is monotone"),
    ] {
        let args = ["describe", protocol, "--laws", "--variant", variant];
        let document = json(&[&args[..], &["--format", "json"]].concat());
        let law = items(&document["laws"]).iter().find(|law| law["name"] == broken_law).unwrap();
        let counterexample = law["counterexample"].as_str().unwrap_or_else(|| panic!("{protocol}: {law}"));
        assert_eq!(document["coordination_free"], false);
        let output = run(&args);
        check(&output, 0, &[]);
        assert_fits_80_columns(&output.stdout);
        let unwrapped_text = collapse_whitespace(&output.stdout);
        assert!(unwrapped_text.contains(&format!("counterexample: {counterexample}")), "{unwrapped_text}");
        assert!(unwrapped_text.contains("Needs coordination"), "{unwrapped_text}");
    }
    let clamp = run(&["describe", "shopping-cart", "--laws", "--variant", "clamp"]).stdout;
    assert!(clamp.contains("clamp breaks no law"), "{clamp}");
}

#[test]
fn protocols_without_laws_are_rejected_with_alternatives() {
    check(&run(&["describe", "raft", "--laws"]), 2, &["raft has no laws", "g-counter", "replicated-tree"]);
    check(&run(&["describe", "partition", "--laws"]), 2, &["partition has no laws", "text"]);
    check(&run(&["describe", "or-sat", "--laws"]), 2, &["did you mean", "or-set"]);
    check(&run(&["describe", "or-set", "--laws", "--variant", "cart-id"]), 2, &["no variant", "orset-no-tombstone"]);
    check(&run(&["describe", "--laws"]), 2, &[]);
    check(&run(&["describe", "or-set", "--variant", "delta-gap"]), 2, &["--laws"]);
}

#[test]
fn unknown_names_get_suggestions() {
    let cases =
        [("gosip", "gossip"), ("clock-jmp", "clock-jump"), ("messages.totl", "messages.total"), ("network.los", "network.loss")];
    for (typed, meant) in sample(1, cases) {
        let output = run(&["describe", typed]);
        check(&output, 2, &[typed, "did you mean", meant]);
        assert_eq!(output.stdout, "");
    }
    check(&run(&["describe", "temperature"]), 2, &["\"temperature\" is unknown", "quorate describe lists all names"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn new_scenarios_are_valid_and_hold_for_every_protocol() {
    let folder = TestFolder::new();
    for protocol in select(protocols(), |protocol| protocol.name == "gossip") {
        let (name, file) = (format!("my-{}", protocol.name), &*format!("{}.toml", protocol.name));
        check(&folder.run(&["new", &name, "--protocol", protocol.name, "--full", "--out", file]), 0, &["wrote", file]);
        let text = folder.read(file);
        assert_fits_80_columns(&text);
        assert_eq!(text, run(&["new", &name, "--protocol", protocol.name, "--full"]).stdout);
        folder.write("short.toml", run(&["new", &name, "--protocol", protocol.name]).stdout);
        assert_fits_80_columns(&folder.read("short.toml"));
        check(&folder.run(&["run", "short.toml", "--seeds", effort("2", "20")]), 0, &[]);
        assert_eq!(
            folder.run(&["validate", file]).stdout.split("    workload: ").next(),
            Some(&*format!("ok  {name}  {file}\n"))
        );
        check(&folder.run(&["run", file, "--seeds", effort("2", "20")]), 0, &[]);
        for field in protocol.options.iter().filter(|field| field.table_key().is_none()) {
            let is_listed = |prefix| text.contains(&format!("\n{prefix}{} = ", field.name));
            assert!(is_listed("# ") || is_listed(""), "{}: {}", protocol.name, field.name);
        }
        for check in protocol.checks {
            assert!(text.contains(&format!("{0} = \"{0}\"\n", check.name)), "{}: {}", protocol.name, check.name);
        }
        // The commented-out options show their defaults, so uncommenting them must not change the plan.
        let option_prefixes: Vec<String> = protocol.options.iter().map(|field| format!("# {} = ", field.name)).collect();
        let is_option = |line: &str| option_prefixes.iter().any(|prefix| line.starts_with(prefix));
        let lines = text.lines().map(|line| if is_option(line) { line.trim_start_matches("# ") } else { line });
        assert_eq!(parse_plan(&lines.collect::<Vec<_>>().join("\n")), parse_plan(&text), "{}", protocol.name);
    }
}

#[test]
fn show_and_describe_give_the_same_defaults() {
    let text = "name = 'x'\nduration = '1s'\nnodes = 1\nprotocol.program.command = 'true'";
    let shown = TestFolder::with("x.toml", text).run(&["show", "x.toml"]).success();
    assert_contains(&shown, &["schema = 2", "start-spread = \"1s\"", "file-system = \"ext4\""]);
    assert_eq!(run(&["describe", "start-spread", "--format", "json"]).json()[0]["default"], "1s");
}

#[test]
fn a_starter_is_typical_of_its_protocol() {
    let cases = [
        ("services", &["service.api]", "service.db]", "timeout = \"30ms\"", "attempts = "][..]),
        ("multi-region", &["regions = ["]),
        ("raft", &["partition = "]),
    ];
    for (protocol, parts) in sample(1, cases) {
        common::assert_contains(&run(&["new", "s", "--protocol", protocol, "--full"]).success(), parts);
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn new_never_overwrites_files_and_links_the_schema() {
    let folder = TestFolder::with("scenarios/scenario.schema.json", "{}");
    fs::create_dir_all(folder.path("scenarios/mine/deep")).unwrap();
    let file = "scenarios/mine/deep/x.toml";
    let new_with = |args: &[&str]| folder.run(&[&["new"], args].concat());
    check(&new_with(&["x", "--protocol", "gossip", "--out", file]), 0, &["quorate run scenarios/mine/deep/x.toml"]);
    let before = folder.read(file);
    assert!(before.starts_with("#:schema ../../scenario.schema.json\nschema = 2\n"), "{before}");
    check(&new_with(&["y", "--protocol", "local", "--out", file]), 4, &["already exists"]);
    assert_eq!(folder.read(file), before);
    check(&new_with(&["x", "--protocol", "gossip", "--out", "no/such/folder/x.toml"]), 4, &["no/such/folder/x.toml"]);
    check(&new_with(&["x", "--protocol", "gossip", "--out", "x.toml"]), 0, &[]);
    assert!(folder.read("x.toml").starts_with("schema = 2\n"));
    check(&new_with(&["My First", "--protocol", "gossip", "--out", "y.toml"]), 2, &["my-first"]);
    assert!(!folder.path("y.toml").exists());
    let name_with_toml_syntax = "a\"\nteaches = \"b";
    check(&new_with(&[name_with_toml_syntax, "--protocol", "gossip"]), 2, &["is not a valid name for a scenario"]);
    check(&new_with(&["x", "--protocol", "gosip"]), 2, &["gossip"]);
}

#[test]
fn new_writes_a_valid_starter_for_every_server() {
    let folder = TestFolder::new();
    let examples = root().join("examples/servers");
    let servers = common::file_names(&examples).into_iter();
    for server in sample(2, servers.filter(|server| examples.join(server).join("scenario.toml").exists())) {
        let name = format!("try-{server}");
        check(&folder.run(&["new", &name, "--server", &server]), 0, &["install", &format!("cd {name} && ")]);
        common::assert_contains(&folder.run(&["validate", &format!("{name}/scenario.toml")]).success(), &[&name]);
        assert!(folder.read(&format!("{name}/client_loop.py")).contains("def serve("), "{server}");
        let mut paths = vec![examples.join(&server)];
        while let Some(path) = paths.pop() {
            let file = path.strip_prefix(examples.join(&server)).unwrap().display().to_string();
            if path.is_file() {
                let example = common::read_through_links(&path).replace(&format!("\"my-{server}\""), &format!("\"{name}\""));
                assert_eq!(folder.read(&format!("{name}/{file}")), example, "{server}/{file}");
            } else if file != "__pycache__" {
                paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            }
        }
    }
    check(&folder.run(&["new", "x", "--server", "etcd"]), 0, &["apt install etcd-server", "pip install etcd3gw"]);
    check(&folder.run(&["new", "x", "--server", "etcd"]), 4, &["exists"]);
    check(&folder.run(&["new", "x", "--server", "etdc"]), 2, &["etcd", "redis-cluster"]);
    check(&folder.run(&["new", "My Test", "--server", "etcd"]), 2, &["is not a valid project name"]);
    check(&folder.run(&["new", "x", "--server", "etcd", "--language", "go"]), 2, &["cannot be used with"]);
}

#[test]
fn new_creates_a_crate_without_the_built_in_protocols() {
    let folder = TestFolder::new();
    check(&folder.run(&["new", "my-own", "--crate"]), 0, &["cd my-own && cargo test"]);
    let manifest: toml::Table = toml::from_str(&folder.read("my-own/Cargo.toml")).unwrap();
    assert_eq!(manifest["package"]["name"].as_str(), Some("my-own"));
    assert_eq!(manifest["dependencies"]["quorate"]["package"].as_str(), Some("quorate-sdk"));
    assert!(folder.read("my-own/src/protocol.rs").contains("const NAME: &'static str = \"my-own\";"));
    assert!(folder.read("my-own/scenario.toml").contains("[protocol.my-own]"));
    check(&folder.run(&["new", "raft", "--crate"]), 2, &["a protocol named raft already exists"]);
}
