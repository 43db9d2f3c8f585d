//! Tests `quorate history`, which checks recorded client histories: verdicts, limits, error messages, and file formats.

use crate::common::{
    Output, TestFolder, assert_contains, assert_fits_80_columns, capture, effort, is_thorough, items, json, keys, quorate, root,
    run, scenario, words,
};
use std::fs;
use std::io::Write;
use std::process::Stdio;

/// Checks a history given as text.
fn check_text(text: impl AsRef<[u8]>, flags: &[&str]) -> Output {
    TestFolder::with("h.jsonl", text).run(&[&["history", "check", "h.jsonl"], flags].concat())
}

/// Asserts the exit status, and that standard output or standard error contains each of `parts`.
#[track_caller]
fn check(output: &Output, status: i32, parts: &[&str]) {
    let text = format!("{}{}", output.stdout, output.stderr);
    assert_eq!(output.status, status, "{text}");
    assert_contains(&text, parts);
}

const HEADER: &str = "{\"history\":\"quorate/1\",\"model\":\"register\",\"init\":null}\n";

/// A line of a history: process `id` writes the value `id`. If `end` is "null", the client got no response.
fn write(id: u32, invoke: u32, end: &str) -> String {
    let status = if end == "null" { "unknown" } else { "ok" };
    format!(
        "{{\"id\":{id},\"process\":{id},\"op\":\"write\",\"value\":{id},\"result\":null,\"status\":\"{status}\",\
         \"invoke\":{invoke},\"return\":{end}}}\n"
    )
}

/// A line of a history: a read that returned `found`.
fn read(id: u32, invoke: u32, end: u32, found: u32) -> String {
    format!(
        "{{\"id\":{id},\"process\":{id},\"op\":\"read\",\"value\":null,\"result\":{found},\"status\":\"ok\",\
         \"invoke\":{invoke},\"return\":{end}}}\n"
    )
}

#[test]
fn verdicts_set_the_exit_status() {
    let register = run(&["history", "check", "docs/histories/register.jsonl"]);
    check(&register, 0, &["ok", "linearizable", "(5 operations, cas-register)"]);
    check(&run(&["history", "check", "docs/histories/stale-read.jsonl"]), 1, &["violation", "linearizable"]);
    let skew = "docs/histories/write-skew.jsonl";
    check(&run(&["history", "check", skew, "--check", "snapshot-isolation"]), 0, &["ok", "snapshot-isolation"]);
    check(&run(&["history", "check", skew, "--check", "serializable"]), 1, &["violation", "serializable", "G2"]);
    let both = ["history", "check", skew, "--check", "snapshot-isolation,serializable"];
    check(&run(&both), 1, &["1 ok, 1 violated"]);
    let ambiguous_history = HEADER.to_string()
        + &(1..9).map(|id| write(id, id, "null")).collect::<String>()
        + &read(9, 10, 11, 8)
        + &read(10, 12, 13, 7);
    check(&check_text(&ambiguous_history, &[]), 0, &[]);
    check(&check_text(&ambiguous_history, &["--steps", "3"]), 3, &["unknown", "the step limit of 3 was exceeded"]);
    check(&check_text(&ambiguous_history, &["--memory", "1KB"]), 3, &["unknown", "bytes was exceeded"]);
    check(&check_text(&ambiguous_history, &["--budget", "0s"]), 3, &["unknown", "the time limit was exceeded"]);
}

#[test]
fn examples_in_the_manual_show_the_actual_output() {
    let manual = fs::read_to_string(root().join("docs/histories.md")).unwrap();
    let examples: Vec<&str> = manual.split("```text\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert_eq!(examples.len(), 2);
    for example in examples {
        let words: Vec<&str> = example.split_whitespace().collect();
        assert_eq!(run(&["history", "check", words[2], "--check", words[1]]).stdout, example);
    }
}

#[test]
fn evidence_fits_80_columns() {
    let text = run(&["history", "check", "docs/histories", "--check", "linearizable"]).with_status(1);
    assert!(text.contains("cannot be ordered"), "{text}");
    // Verdicts are never wrapped, however long the path, so that they can be found with grep.
    text.lines().filter(|line| line.starts_with(' ')).for_each(assert_fits_80_columns);
}

#[test]
fn all_histories_below_a_folder_are_checked() {
    let output = run(&["history", "check", "docs/histories"]);
    check(&output, 1, &["register.jsonl", "stale-read.jsonl", "write-skew.jsonl", "1 ok, 2 violated"]);
    check(&run(&["history", "check", "docs/decisions"]), 4, &["no file that ends in .jsonl"]);
}

#[test]
fn json_output_is_an_object_for_one_file_and_a_list_for_several() {
    let one = json(&["history", "check", "docs/histories/stale-read.jsonl", "--format", "json"]);
    assert_eq!(keys(&one), ["file", "model", "check", "verdict", "evidence"]);
    assert_eq!(one["verdict"], "violation");
    assert!(!one["evidence"]["text"].as_str().unwrap().is_empty());
    let many = json(&["history", "check", "docs/histories", "--format", "json"]);
    let verdicts: Vec<&str> = many.as_array().unwrap().iter().map(|verdict| verdict["verdict"].as_str().unwrap()).collect();
    assert_eq!(verdicts, ["ok", "violation", "violation"]);
}

#[test]
fn violations_are_drawn_on_a_page() {
    let folder = TestFolder::new();
    let history = |name: &str| root().join("docs/histories").join(name).display().to_string();
    let (stale, skew) = (history("stale-read.jsonl"), history("write-skew.jsonl"));
    let output = folder.run(&["history", "check", &stale, "--html", "stale.html"]);
    check(&output, 1, &["violation", "linearizable"]);
    let page = folder.read("stale.html");
    assert!(page.contains("class=\"bar wrong\"") && page.contains("<li class=\"wrong\">process 2&#39;s read of 1"), "{page}");
    check(&folder.run(&["history", "check", &skew, &stale, "--html", "both.html"]), 1, &["2 violated"]);
    let page = folder.read("both.html");
    assert!(page.contains("class=\"edge rw\"") && page.contains("class=\"bar wrong\""), "{page}");
    // The page needs no other files and no scripts.
    assert!(!page.contains("<script") && !page.contains("http:") && !page.contains("https:"), "{page}");
    check(&folder.run(&["history", "check", &stale, "--html", "no/such/folder.html"]), 4, &["cannot write"]);
}

#[test]
fn assumptions_about_keys_find_more_violations() {
    // The second process reads an old value, which is serializable unless the key is assumed to be linearizable.
    let transaction = |id: u32, access: &str| {
        format!(
            "{{\"id\":{id},\"process\":{id},\"op\":\"txn\",\"value\":[{}],\"result\":[{access}],\"status\":\"ok\",\"invoke\":{id},\"return\":{id}}}\n",
            access.replace("\"x\",7]", "\"x\",null]")
        )
    };
    let text = "{\"history\":\"quorate/1\",\"model\":\"rw-register\",\"init\":{\"x\":7}}\n".to_string()
        + &transaction(0, "[\"w\",\"x\",1]")
        + &transaction(1, "[\"r\",\"x\",7]");
    check(&check_text(&text, &["--check", "serializable"]), 0, &["ok"]);
    check(
        &check_text(&text, &["--check", "serializable", "--keys", "linearizable"]),
        1,
        &["violation", "each key is linearizable"],
    );
}

#[test]
fn invalid_histories_are_reported_with_their_line() {
    let valid = HEADER.to_string() + &write(0, 1, "5");
    check(&check_text(&valid, &[]), 0, &[]);
    check(&check_text("", &[]), 2, &["h.jsonl:1:1: the file is empty"]);
    check(&check_text("[\n", &[]), 2, &["h.jsonl:1:"]);
    check(&check_text(&valid[..valid.len() - 9], &[]), 2, &["h.jsonl:2:", "the file ends in the middle of this line"]);
    check(&check_text(valid.replace("\"return\":5", "\"return\":0"), &[]), 2, &["h.jsonl:2:", "is before \"invoke\""]);
    check(&check_text(valid.replace("register", "registre"), &[]), 2, &["h.jsonl:1:", "\"registre\""]);
    check(&check_text(valid.clone() + &write(0, 6, "7"), &[]), 2, &["h.jsonl:3:", "is already used"]);
    let overlapping = valid.clone() + &write(1, 2, "7").replace("\"process\":1", "\"process\":0");
    check(&check_text(&overlapping, &[]), 2, &["h.jsonl:3:", "two operations in flight"]);
    check(&check_text(&valid, &["--check", "serializable"]), 2, &["does not support register histories", "linearizable"]);
    check(&check_text(&valid, &["--check", "serialisable"]), 2, &["serializable"]);
    check(&check_text(&valid, &["--model", "registr"]), 2, &["register"]);
    check(&check_text(&valid, &["--budget", "5"]), 2, &["no unit"]);
    check(&run(&["history", "check", "no/such.jsonl"]), 4, &["no/such.jsonl"]);
    let broken = check_text("{\n", &["--format", "json"]);
    assert_eq!(broken.status, 2);
    let document = broken.json();
    assert!(document["verdict"].is_null() && document["error"]["line"] == 1, "{document}");
}

/// Checks an endless history on standard input. `chunk` gives the text with each index, until the command stops reading.
fn check_endless_input(flags: &[&str], chunk: fn(u32) -> String) -> std::process::Output {
    let mut command = quorate(&[&["history", "check", "-"], flags].concat());
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut pipe = child.stdin.take().unwrap();
    let writer = std::thread::spawn(move || (0..).try_for_each(|index| pipe.write_all(chunk(index).as_bytes())));
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap().unwrap_err();
    output
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn an_endless_pipe_gives_the_verdict_unknown() {
    let line = |index: u32| index.checked_sub(1).map_or(HEADER.to_string(), |id| write(id, id, &id.to_string()));
    let output = check_endless_input(&["--memory", "4MB"], line);
    assert_eq!(output.status.code(), Some(3));
    let output = String::from_utf8(output.stdout).unwrap();
    assert!(output.contains("the memory limit of 4000000 bytes was exceeded"), "{output}");
}

#[test]
#[ignore = "slow: the line must exceed the limit on its length"]
fn endless_lines_are_rejected() {
    let output = check_endless_input(&[], |_| " ".repeat(1 << 16));
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8(output.stderr).unwrap().contains("-:1:"), "the error must name the line");
}

#[test]
fn runs_with_clients_write_histories() {
    let folder = TestFolder::new();
    let file = scenario("replication/register.toml");
    let shorter = words(effort("--set workload.clients[0].until=1500ms", ""));
    let run_register = |flags: &[&str]| folder.run(&[&["run", &file], &shorter[..], flags].concat());
    check(&run_register(&["--out", "one"]), 0, &[]);
    let check_history = || folder.run(&["history", "check", "one/history.jsonl"]);
    check(&check_history(), 0, &["ok", "linearizable", "multi-register"]);
    let header = "{\"history\":\"quorate/1\",\"model\":\"multi-register\",\"init\":null,\"source\":\"quorate, ";
    assert!(folder.read("one/history.jsonl").starts_with(header));
    check(&run_register(&["--seeds", "2", "--out", "many"]), 0, &[]);
    let results = folder.json(&["history", "check", "many/histories"]);
    let verdicts: Vec<&str> = items(&results).iter().map(|result| result["verdict"].as_str().unwrap()).collect();
    assert_eq!(verdicts, ["ok", "ok"], "{results}");
    if is_thorough() {
        // A failing run also writes a history that can be checked.
        let stale = run_register(&["--set", "variant=recover-without-replay", "--seed", "1", "--out", "one"]);
        let check_status = check_history().status;
        assert!(stale.status == 1 && check_status <= 1, "{} {check_status}", stale.status);
    }
}

#[test]
#[ignore = "needs a folder of histories: scripts/test-external histories FOLDER"]
fn histories_from_other_sources_get_the_expected_verdicts() {
    let folder = std::env::var_os("QUORATE_HISTORIES").expect("QUORATE_HISTORIES must name a folder");
    let mut script = std::process::Command::new(root().join("scripts/check-histories"));
    let output = capture(script.arg(&folder).arg(crate::common::executable()));
    check(&output, 0, &[" passed, 0 failed"]);
}

/// A Jepsen history in which a write times out, but takes effect before process 1 reads it.
const JEPSEN_HISTORY: &str = "{:type :invoke, :process 0, :f :write, :value 3}\n\
                      {:type :info, :process :nemesis, :f :start, :value [:isolated {\"n1\" #{\"n2\"}}]}\n\
                      {:type :info, :process 0, :f :write, :value 3, :error :timeout}\n\
                      {:type :invoke, :process 1, :f :read}\n\
                      {:type :ok, :process 1, :f :read, :value 3}\n";

#[test]
fn each_test_in_a_jepsen_store_is_one_history() {
    let folder = TestFolder::new();
    folder.write("store/register/1/history.edn", JEPSEN_HISTORY);
    folder.write("store/register/1/history.txt", "unread");
    folder.write("store/register/1/results.edn", "{:valid? true}");
    folder.write("store/register/1/independent/0/history.edn", "unread");
    let stale_read = "0\t:invoke\t:write\t3\n0\t:ok\t:write\t3\n0\t:invoke\t:read\tnil\n0\t:ok\t:read\t4\n";
    folder.write("store/register/2/history.txt", stale_read);
    let one = folder.run(&["history", "check", "store/register/1"]);
    let guess = "  guessed from write, read: register; use --model to override\n";
    check(&one, 0, &["ok         linearizable  store/register/1/history.edn (2 operations, register)\n", guess]);
    let document = folder.json(&["history", "check", "store/register/1"]);
    assert_eq!((&document["verdict"], &document["guessed_from"]), (&"ok".into(), &vec!["write", "read"].into()));
    check(&folder.run(&["history", "check", "store"]), 1, &["2/history.txt", "1 ok, 1 violated"]);
}

#[test]
fn histories_may_be_compressed() {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(JEPSEN_HISTORY.as_bytes()).unwrap();
    let folder = TestFolder::with("a/history.edn.gz", encoder.finish().unwrap());
    check(&folder.run(&["history", "check", "a"]), 0, &["(2 operations, register)"]);
    let file = fs::File::open(folder.path("a/history.edn.gz")).unwrap();
    check(&capture(quorate(&["history", "check", "-"]).stdin(file)), 0, &["(2 operations, register)"]);
}

#[test]
fn histories_can_be_converted() {
    let folder = TestFolder::with("history.edn", JEPSEN_HISTORY);
    check(&folder.run(&["history", "convert", "history.edn", "--out", "history.jsonl"]), 0, &[]);
    let header = "{\"history\":\"quorate/1\",\"model\":\"register\",\"init\":null,\"source\":\"history.edn\"";
    assert!(folder.read("history.jsonl").starts_with(header));
    check(&folder.run(&["history", "check", "history.jsonl"]), 0, &["(2 operations, register)\n"]);
    let text = folder.run(&["history", "convert", "history.jsonl", "--to", "text", "--init", "5"]);
    check(&text, 0, &["warning: an event log cannot express the initial value 5"]);
    assert_eq!(text.stdout, "0\t:invoke\t:write\t3\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t3\n0\t:info\t:write\t3\n");
    folder.write("mixed.edn", JEPSEN_HISTORY.replace(":f :read, :value 3", ":f :read, :value :three"));
    check(
        &folder.run(&["history", "convert", "mixed.edn"]),
        2,
        &["mixed.edn: quorate/1 cannot express this history", "has the wrong type"],
    );
    check(&folder.run(&["history", "convert", "none.edn"]), 4, &["none.edn"]);
}

#[test]
fn the_initial_value_can_be_chosen() {
    let read = "{:type :invoke, :process 1, :f :read}\n{:type :ok, :process 1, :f :read, :value 3}\n";
    let folder = TestFolder::with("history.edn", read);
    check(&folder.run(&["history", "check", "history.edn"]), 1, &["violation"]);
    check(&folder.run(&["history", "check", "history.edn", "--init", "3"]), 0, &["ok"]);
    check(&folder.run(&["history", "check", "history.edn", "--init", "x"]), 2, &["write a JSON value"]);
}
