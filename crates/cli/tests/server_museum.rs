//! Tests the museum of servers without any server. `scripts/check-servers QUORATE museum` runs its entries.

use crate::common::{
    TestFolder, assert_contains, assert_fits_80_columns, check, file_names, items, json, root, run, sample, words,
};
use serde_json::Value;
use std::fs;

fn texts(list: &Value) -> Vec<&str> {
    items(list).iter().map(|text| text.as_str().unwrap()).collect()
}

#[test]
fn every_entry_is_valid_and_in_the_manual() {
    let manual = fs::read_to_string(root().join("results/servers/README.md")).unwrap();
    let (names, entries) = (file_names(&root().join("examples/museum")), json(&["list", "servers", "--format", "json"]));
    assert_eq!(items(&entries).len(), names.len(), "every folder needs a scenario.toml");
    assert_eq!(manual.matches(" [Source](").count(), names.len(), "run scripts/museum-page");
    for (name, entry) in sample(2, names.iter().zip(items(&entries))) {
        let (argument, control) = (format!("servers/{name}"), texts(&entry["control"]));
        assert!(manual.contains(&format!("\n| [`{name}`](")), "{name}: run scripts/museum-page");
        let small = format!("{argument}/small");
        assert!(run(&["validate", &argument, &small]).success().starts_with(&format!("ok  {name} ")), "{name}");
        let sets = control.iter().flat_map(|set| ["--set", set]);
        run(&["validate", &argument].into_iter().chain(sets).collect::<Vec<_>>()).success();
        let options = &json(&["show", &small, "--format", "json"])["protocol"]["program"];
        assert!(!texts(&entry["install"]).is_empty(), "{name} needs the option install");
        assert_eq!((&options["install"], &options["folder"]), (&entry["install"], &format!("built-in:{argument}").into()));
        let has_control = !control.is_empty() || !texts(&entry["control_install"]).is_empty();
        assert!(entry["holds_with"].is_string() || !has_control, "{name}: a control needs holds-with");
    }
}

#[test]
fn the_comparisons_with_models_are_valid() {
    let tables = ["raft-etcd", "swim-consul", "services-nginx"].map(|name| format!("examples/models/{name}/table.toml"));
    run(&["validate"].into_iter().chain(tables.iter().map(String::as_str)).collect::<Vec<_>>()).success();
}

#[test]
fn an_entry_is_described_and_copied() {
    let page = run(&["describe", "servers/sqlite-wal-normal"]).success();
    assert_fits_80_columns(&page);
    assert_contains(&page, &["sqlite.org", "apt install", "--seed 1", "servers/sqlite-wal-normal/small", "SYNCHRONOUS=FULL"]);
    let folder = TestFolder::new();
    check(&folder.run(&["new", "mine", "--server", "redis-cluster-minority"]), 0, &["pip install redis", "--seed "]);
    assert_contains(&folder.run(&["validate", "mine"]).success(), &["ok  mine ", "small.toml"]);
    assert_contains(&folder.read("mine/redis.conf"), &["cluster-enabled"]);
}

#[test]
fn wrong_names_and_flags_are_refused() {
    for (line, status, message) in [
        ("run servers/sqlite-wal-normal", 2, "pass --allow-programs"),
        ("run servers/sqlite-wal-normal --allow-programs", 4, "set HOME or XDG_CACHE_HOME"),
        ("run servers/sqlite-wal-norml", 4, "did you mean servers/sqlite-wal-normal?"),
        ("run servers", 4, "list servers"),
        ("describe servers/sqlite-wal-norml", 2, "did you mean servers/sqlite-wal-normal?"),
        ("table servers/none", 2, "unknown entry"),
        ("table servers", 2, "pass --allow-programs"),
        ("table servers --allow-programs --plot servers.svg", 2, "--plot has no effect"),
        ("table servers --allow-programs --format latex", 2, "text, md, csv or json"),
    ] {
        check(&run(&words(line)), status, &[message]);
    }
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod unpacked {
    use super::*;
    use crate::common::{Output, capture, collapse_whitespace};

    const ENTRY: &str = "servers/sqlite-wal-normal";

    /// The only programs on the `PATH` are those in the folder's `bin`.
    fn run_in(folder: &TestFolder, line: &str) -> Output {
        let mut command = folder.command(&words(line));
        capture(command.arg("--allow-programs").env("XDG_CACHE_HOME", folder.path("cache")).env("PATH", folder.path("bin")))
    }

    /// Has a `python3` that needs the entry's files. It acknowledges all additions, and returns none if they are not synced.
    fn with_stand_in() -> TestFolder {
        let script = r#"#!/bin/sh
[ -s "$1" ] || exit 1
field() { value=${line#*\"$1\":}; value=${value%%[,\}]*}; }
while read -r line; do
    field src; client=$value; field msg_id; id=$value; field type; type=${value%\"}
    [ $type = '"add' ] && [ $SYNCHRONOUS = FULL ] && field element && all=$all${all:+,}$value
    [ $type = '"read' ] && rest=",\"value\":[$all]" || rest=
    echo "{\"src\":\"n0\",\"dest\":$client,\"body\":{\"type\":${type}_ok\",\"in_reply_to\":$id$rest}}"
done
"#;
        let folder = TestFolder::with("bin/python3", script);
        fs::set_permissions(folder.path("bin/python3"), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        folder
    }

    #[test]
    fn a_missing_server_is_a_row_of_the_table() {
        let folder = TestFolder::new();
        check(&run_in(&folder, &format!("run {ENTRY}")), 2, &["python3 is not installed", "\n  Debian: apt install python3"]);
        for format in ["text", "md", "csv", "json"] {
            let table = run_in(&folder, &format!("table servers/redis-cluster-minority --format {format}")).success();
            assert_contains(&table, &["redis-cluster-minority", "pip install redis"]);
        }
    }

    #[test]
    fn an_entry_that_does_not_fail_says_how_to_search() {
        let folder = with_stand_in();
        // This stand-in keeps its additions outside the node's disk, and so loses none.
        let kept = folder.path("kept").display().to_string();
        let script = folder.read("bin/python3").replace("[ $SYNCHRONOUS = FULL ] && ", "");
        folder.write(
            "bin/python3",
            script
                .replace("while", &format!("read all < {kept}\nwhile"))
                .replace("    echo", &format!("    echo $all > {kept}; echo")),
        );
        let notes = collapse_whitespace(&run_in(&folder, &format!("run {ENTRY} --seed 4")).stderr);
        assert_contains(&notes, &["should violate nothing-lost", "--allow-programs --seed 5 --seeds 50 --fail-fast"]);
    }

    #[test]
    fn another_version_and_another_failure_are_named() {
        let folder = with_stand_in();
        folder.write("bin/python3", "#!/bin/sh\n[ $1 = -c ] && echo 3.7.17\n");
        let notes = collapse_whitespace(&run_in(&folder, &format!("run {ENTRY}")).stderr);
        let version = "SQLite 3.7.17 is installed, but servers/sqlite-wal-normal was recorded with 3.40.1";
        assert_contains(&notes, &[version, "apt install python3", "this failure is not the entry's finding"]);
    }

    #[test]
    #[ignore = "slow unless the command is optimised"]
    fn the_table_counts_seeds_and_false_alarms() {
        let folder = with_stand_in();
        // The stand-in forgets everything in a crash, also in the control.
        let after_crashes = "--set workload.clients[0].at=4.1s --set workload.clients[0].until=4.4s";
        for (flags, control) in sample(1, [("", "2 false alarms in 2 seeds"), (after_crashes, "0 false alarms in 2 seeds")]) {
            let output = run_in(&folder, &format!("table {ENTRY} --seeds 2 {flags}"));
            check(&output, 0, &[]);
            assert_contains(&collapse_whitespace(&output.stdout), &["found in seed 1, after 1 seed and", control]);
        }
    }

    #[test]
    #[ignore = "slow: six commands each unpack an entry and start its programs"]
    fn written_files_work_without_the_cache_which_is_never_overwritten() {
        let folder = with_stand_in();
        fs::create_dir(folder.path("out")).unwrap();
        let short = format!("{ENTRY} --set workload.clients[0].think=2s");
        let output = run_in(&folder, &format!("run {short} --record out/run.toml"));
        check(&output, 1, &[]);
        assert_contains(&output.stdout, &[&format!("quorate shrink {ENTRY} ")]);
        check(&run_in(&folder, &format!("shrink {short} --runs 1 --out out/small.toml")), 0, &[]);
        check(&run_in(&folder, &format!("certify {short} --out out/run.json")), 1, &[]);
        for (line, status) in [("replay out/run.toml", 1), ("run out/small.toml", 1), ("verify out/run.json", 0)] {
            fs::remove_dir_all(folder.path("cache")).unwrap();
            check(&run_in(&folder, line), status, &[]);
        }
        let client = format!("cache/quorate/museum/{}/client.py", file_names(&folder.path("cache/quorate/museum"))[0]);
        folder.write(&client, "mine");
        check(&run_in(&folder, &format!("run {ENTRY}")), 4, &["differs from the built-in file"]);
        assert_eq!(folder.read(&client), "mine");
    }
}
