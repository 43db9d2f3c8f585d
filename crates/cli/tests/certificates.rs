//! Tests `quorate certify` and `quorate verify`, against an implementation of RFC 6962 that shares no code with them.

use crate::common::{
    Output, TestFolder, assert_contains, assert_fits_80_columns, check, collapse_whitespace, file_names, sample, words,
};
use quorate_engine::trace::EVENTS_MAX;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::fs;

const SCENARIO: &str = "# A comment.\nschema = 1\nname = \"mine\"\nduration = \"2s\"\nnodes = 4\n\
    [protocol.gossip]\ninterval = \"200ms\"\n[network]\nloss = 0.1\n[network.topology.edge-list]\nfile = \"edges.csv\"\n\
    [[workload.updates]]\nat = \"100ms\"\nfrom = 1\n[expect]\nsome = \"messages.total >= 1\"\n";

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The Merkle tree hash of RFC 6962, section 2.1.
fn tree_hash(leaves: &[&[u8]]) -> Vec<u8> {
    let input = match leaves {
        [] => Vec::new(),
        [leaf] => [&[0], *leaf].concat(),
        _ => {
            let (left, right) = leaves.split_at(leaves.len().next_power_of_two() / 2);
            [vec![1], tree_hash(left), tree_hash(right)].concat()
        }
    };
    Sha256::digest(input).to_vec()
}

/// The audit path of RFC 6962, section 2.1.1.
fn audit_path(index: usize, leaves: &[&[u8]]) -> Vec<String> {
    if leaves.len() == 1 {
        return Vec::new();
    }
    let (left, right) = leaves.split_at(leaves.len().next_power_of_two() / 2);
    let (mut path, sibling) = match index.checked_sub(left.len()) {
        None => (audit_path(index, left), right),
        Some(index) => (audit_path(index, right), left),
    };
    path.push(hex(&tree_hash(sibling)));
    path
}

/// A folder with the certificate `run.json` and its `events.jsonl`.
fn certified() -> TestFolder {
    let folder = TestFolder::with("mine.toml", SCENARIO);
    folder.write("edges.csv", "0,1\n1,2\n2,3\n");
    let summary = folder.run(&words("certify mine.toml --seed 7 --out run.json --events events.jsonl")).success();
    assert_fits_80_columns(&summary);
    assert_contains(&summary, &["CERTIFIED  mine, seed 7", "quorate verify run.json"]);
    folder
}

fn document(folder: &TestFolder, name: &str) -> Value {
    folder.read(name).parse().unwrap()
}

/// Writes `changed.json`: the file with its first `old` replaced. Parsing the file could change the last digits of its metrics.
#[track_caller]
fn edit(folder: &TestFolder, name: &str, old: &str, new: &str) {
    let text = folder.read(name);
    assert!(text.contains(old), "{old} is not in {text}");
    folder.write("changed.json", text.replacen(old, new, 1));
}

/// Edits `run.json` as a forger would, who also recomputes the checksums.
#[track_caller]
fn forge(folder: &TestFolder, edits: &[(&str, &str)]) {
    folder.write("changed.json", folder.read("run.json"));
    edits.iter().for_each(|(old, new)| edit(folder, "changed.json", old, new));
    let (text, certificate) = (folder.read("changed.json"), document(folder, "changed.json"));
    for part in ["version", "scenario", "seed", "results"] {
        let compact = match part {
            "results" => {
                let results = text.split_once("\"results\": ").unwrap().1.split_once(",\n  \"checksums\"").unwrap().0;
                words(results).concat()
            }
            _ => certificate[part].to_string(),
        };
        edit(folder, "changed.json", certificate["checksums"][part].as_str().unwrap(), &hex(&Sha256::digest(compact)));
    }
}

#[track_caller]
fn check_finding(output: Output, status: i32, parts: &[&str]) {
    check(&output, status, &[]);
    assert_fits_80_columns(&output.stdout);
    assert_contains(&collapse_whitespace(&output.stdout), parts);
}

#[test]
fn the_root_and_the_proofs_are_those_of_rfc_6962_over_the_lines_of_the_trace() {
    // The test vectors of transparency-dev/merkle.
    let vectors: [&[u8]; 8] = [b"", b"\0", b"\x10", b" !", b"01", b"@ABC", b"PQRSTUVW", b"`abcdefghijklmno"];
    assert_eq!(hex(&tree_hash(&vectors[..3])), "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77");
    assert_eq!(hex(&tree_hash(&vectors)), "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328");

    let folder = certified();
    let (events, results) = (folder.read("events.jsonl"), &document(&folder, "run.json")["results"]);
    let trace = folder.run(&words("trace mine.toml --seed 7 --to jsonl --from 0s")).success();
    assert_eq!(trace.split_once('\n').unwrap().1, events);
    let leaves: Vec<&[u8]> = events.lines().map(str::as_bytes).collect();
    assert_eq!((&results["root"], &results["events"]), (&json!(hex(&tree_hash(&leaves))), &json!(leaves.len())));
    // If this root changes although the digests of runs do not, the form of the leaves has changed, and needs a new format.
    assert_eq!(results["root"], "6341a19166d87806ba3ed04eda5e7bae8c23261a3671d4aef03e45d33ea3fd96");
    for id in sample(2, [0, 1, leaves.len() / 2, leaves.len() - 1]) {
        folder.run(&words(&format!("verify run.json --prove {id} --out proof.json"))).success();
        let (proof, event) = (document(&folder, "proof.json"), events.lines().nth(id).unwrap());
        assert_eq!((&proof["path"], &proof["event"]), (&json!(audit_path(id, &leaves)), &json!(event)));
        let text = folder.run(&words("verify run.json --proof proof.json")).success();
        assert_contains(&collapse_whitespace(&text), &["INCLUDED", event, "does not verify the run"]);
    }
}

#[test]
fn a_certificate_needs_no_other_file_and_agrees_with_the_report() {
    let folder = TestFolder::with("in/mine.toml", SCENARIO);
    folder.write("in/edges.csv", "\u{feff}0,1\r\n1,2\r\n2,3\r\n");
    // The same path means another file in an override.
    folder.write("edges.csv", "5ms\n7ms\n30ms\n");
    let flags = "in/mine.toml --seed 18446744073709551615 --set network.latency={empirical={file='edges.csv'}} --format json";
    let printed = folder.run(&words(&format!("certify {flags} --out run.json"))).success();
    assert_eq!(printed, folder.read("run.json"));
    let (results, report) = (&document(&folder, "run.json")["results"], folder.run(&words(&format!("run {flags}"))).json());
    assert_eq!((&results["digest"], &results["verdict"]), (&report["digest"], &report["verdict"]));
    for (name, value) in report["metrics"].as_object().unwrap() {
        assert_eq!(results["metrics"][name].as_f64(), value.as_f64(), "{name}");
    }

    let elsewhere = TestFolder::with("run.json", printed);
    elsewhere.write("edges.csv", "not the certified file");
    let finding = elsewhere.json(&words("verify run.json --events events.jsonl"));
    assert_eq!(
        (&finding["verdict"], &finding["method"], &finding["differences"]),
        (&json!("held"), &json!("replay"), &json!([]))
    );
    assert_eq!(results["events"], elsewhere.read("events.jsonl").lines().count());
}

#[test]
fn a_failing_run_has_a_true_certificate() {
    let folder = certified();
    check(&folder.run(&words("certify mine.toml --set expect.some=messages.total<1 --out run.json")), 1, &[]);
    check_finding(folder.run(&words("verify run.json")), 0, &["VERIFIED", "Verdict failed"]);
}

#[test]
fn every_change_fails_and_is_named() {
    let folder = certified();
    let results = &document(&folder, "run.json")["results"];
    let (root, zeros) = (results["root"].as_str().unwrap(), "0".repeat(64));
    let count = format!("\"events\": {}", results["events"]);
    let total = format!("\"messages.total\": {}", results["metrics"]["messages.total"]);
    let total_with_comma = format!("{total},");
    // The old text, the new text, the edited part, and the difference that remains if the checksums are forged too.
    let cases = [
        ("\"seed\": 7", "\"seed\": 8", "seed", "root:"),
        ("loss = 0.1", "loss = 0.5", "scenario", "root:"),
        ("2,3", "1,3", "scenario", "root:"),
        ("\"set\": []", "\"set\": [\"duration=3s\"]", "scenario", "events:"),
        (">= 1", "<= 1", "scenario", "expectation some: held in the certificate, failed in the replay"),
        (root, &zeros, "results", "root: 0000"),
        (&count, "\"events\": 5", "results", "events: 5 in the certificate"),
        ("\"verdict\": \"held\"", "\"verdict\": \"failed\"", "results", "verdict: failed in the certificate, held in the replay"),
        ("\"converges\": \"ok\"", "\"converges\": \"unknown\"", "results", "check converges: unknown in the certificate"),
        (&total, "\"messages.total\": 3", "results", "metric messages.total: 3 in the certificate"),
        (&total_with_comma, "", "results", "metric messages.total: absent in the certificate"),
    ];
    for (old, new, part, difference) in sample(3, cases) {
        // A build that does not know its commit takes the metric for one that was added since.
        if new.is_empty() && document(&folder, "run.json")["version"]["commit"].is_null() {
            continue;
        }
        edit(&folder, "run.json", old, new);
        let named = format!("the checksum of the {part} does not match");
        let verify = || folder.run(&words("verify changed.json --prove 0 --out proof.json"));
        check_finding(verify(), 1, &["FAILED", &named, if part == "results" { difference } else { "" }]);
        forge(&folder, &[(old, new)]);
        check_finding(verify(), 1, &["the certificate is false", difference]);
    }
    assert!(!folder.path("proof.json").exists());
    edit(&folder, "run.json", "A comment", "Another comment");
    assert_eq!(folder.json(&words("verify changed.json"))["edited"], json!(["scenario"]));
    edit(&folder, "run.json", "\"quorate\": \"", "\"quorate\": \"9");
    check_finding(folder.run(&words("verify changed.json")), 1, &["the checksum of the version"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_changed_proof_fails() {
    let folder = certified();
    folder.run(&words("verify run.json --prove 20 --out proof.json")).success();
    let (proof, zeros) = (document(&folder, "proof.json"), "0".repeat(64));
    let (sibling, wrong_path) = (proof["path"][0].as_str().unwrap(), "does not lead from event");
    for (old, new, message) in [
        (r#"at_ns\":"#, r#"at_ns\":1"#, wrong_path),
        ("\"id\": 20", "\"id\": 21", wrong_path),
        ("\"id\": 20", "\"id\": 4294967295", wrong_path),
        (sibling, &zeros, wrong_path),
        (&format!("\"{sibling}\","), "", wrong_path),
        (proof["root"].as_str().unwrap(), &zeros, "for another run"),
        ("\"events\": ", "\"events\": 1", "for another run"),
    ] {
        edit(&folder, "proof.json", old, new);
        check_finding(folder.run(&words("verify run.json --proof changed.json")), 1, &["FAILED", message]);
    }
    edit(&folder, "run.json", "\"seed\": 7", "\"seed\": 8");
    check_finding(folder.run(&words("verify changed.json --proof proof.json")), 1, &["the checksum of the seed"]);
}

#[test]
fn another_version_is_named_and_cannot_be_refuted() {
    let folder = certified();
    let (version, verify) = (("\"quorate\": \"", "\"quorate\": \"9"), || folder.run(&words("verify changed.json")));
    forge(&folder, &[version]);
    check_finding(verify(), 0, &["VERIFIED", "written by quorate 9"]);
    forge(&folder, &[version, ("\"seed\": 7", "\"seed\": 8")]);
    check_finding(verify(), 3, &["UNDECIDED", "written by quorate 9", "Only that version can tell", "root:"]);
    forge(&folder, &[version, ("protocol.gossip", "protocol.future")]);
    check(&verify(), 2, &["written by quorate 9", "future"]);
    edit(&folder, "run.json", "\"certificate\": 1", "\"certificate\": 2");
    check(&verify(), 2, &["has format 2", "use the version that wrote it"]);
}

/// The root covers the `Debug` text of each fact, so a new field of a released fact would change it.
#[test]
fn a_certificate_of_the_release_3397d09d_is_verified() {
    let folder = TestFolder::with("run.json", include_str!("stored/3397d09d/certificate.json"));
    check_finding(folder.run(&words("verify run.json")), 0, &["VERIFIED"]);
}

#[test]
fn a_certificate_that_links_a_write_across_a_crash_still_verifies() {
    let folder = TestFolder::with("run.json", include_str!("stored/af8787ab/certificate.json"));
    check_finding(folder.run(&words("verify run.json")), 0, &["VERIFIED"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn checks_and_metrics_that_were_added_since_are_no_difference() {
    let folder = certified();
    let (version, verify) = (("\"quorate\": \"", "\"quorate\": \"9"), || folder.run(&words("verify changed.json")));
    let total = format!("\"messages.total\": {},", document(&folder, "run.json")["results"]["metrics"]["messages.total"]);
    forge(&folder, &[version, (&total, ""), ("\"converges\": \"ok\",", "")]);
    check_finding(verify(), 0, &["VERIFIED", "not certified: check converges (ok), metric messages.total ("]);
    let finding = folder.json(&words("verify changed.json"));
    assert_eq!((&finding["differences"], &finding["added"][1]["name"]), (&json!([]), &json!("metric messages.total")));
    assert_eq!(finding["added"][0], json!({ "name": "check converges", "replayed": "ok" }));

    // The scenario decides which expectations there are.
    forge(&folder, &[version, ("\"some\": \"held\"", "")]);
    check_finding(verify(), 3, &["expectation some: absent in the certificate"]);

    // Leaving out a violated check must not turn a failed run into one that held.
    check(&folder.run(&words("certify mine.toml --set network.loss=1 --set expect.some=converges --out run.json")), 1, &[]);
    forge(&folder, &[version, ("\"converges\": \"violation\",", ""), ("\"verdict\": \"failed\"", "\"verdict\": \"held\"")]);
    check_finding(verify(), 3, &["verdict: held in the certificate", "check converges: absent in the certificate, violation in"]);
}

#[test]
fn a_certificate_starts_no_program_and_reads_no_file() {
    let folder = certified();
    let program = r#"[protocol.program]\ncommand = [\"/bin/true\"]\nworkload = \"broadcast\""#;
    forge(&folder, &[(r#"[protocol.gossip]\ninterval = \"200ms\""#, program)]);
    check(&folder.run(&words("verify changed.json")), 2, &["pass --allow-programs"]);
    forge(&folder, &[("\"path\": \"edges.csv\"", "\"path\": \"other.csv\"")]);
    check(&folder.run(&words("verify changed.json")), 2, &["\"edges.csv\" was not supplied"]);
}

#[test]
#[ignore = "slow: the run must have over 200,000 events"]
fn the_root_covers_more_events_than_a_trace_keeps() {
    let folder = certified();
    let results = &folder.json(&words("certify mine.toml --set protocol.gossip.interval=250us --out run.json"))["results"];
    assert!(results["events"].as_u64().unwrap() > EVENTS_MAX as u64, "{results}");
    let many_nodes = "certify mine.toml --set nodes=10001 --set network.topology=mesh --out many.json";
    check(&folder.run(&words(many_nodes)), 2, &["must cover all events"]);
}

#[test]
fn bad_input_is_refused_and_changes_no_file() {
    let folder = certified();
    edit(&folder, "run.json", "\"seed\": 7", "\"seed\": 7, \"approved\": true");
    folder.write("short.json", folder.read("run.json").replacen("\"root\": \"", "\"root\": \"é", 1));
    let contents = || Vec::from_iter(file_names(&folder.path("")).iter().map(|name| fs::read(folder.path(name)).unwrap()));
    let before = contents();
    let cases = [
        ("verify mine.toml", 2, "this is not a certificate"),
        ("verify changed.json", 2, "unknown field `approved`"),
        ("verify short.json", 2, "64 hexadecimal digits"),
        ("verify missing.json", 4, "cannot read missing.json"),
        ("verify run.json --proof run.json", 2, "this is not a proof"),
        ("verify run.json --prove 1", 2, "--out"),
        ("verify run.json --prove 99999 --out proof.json", 2, "their ids start at 0"),
        ("verify run.json --prove 1 --out ./run.json", 2, "would overwrite the input"),
        ("certify mine.toml --out edges.csv", 2, "would overwrite the input"),
        ("certify mine.toml --out mine.toml", 2, "a scenario or table"),
        ("certify mine.toml --out a.json --events a.json", 2, "are the same file"),
        ("certify mine.toml --out nowhere/a.json", 4, "cannot write nowhere/a.json"),
    ];
    for (line, status, message) in sample(4, cases) {
        check(&folder.run(&words(line)), status, &[message]);
        assert!(contents() == before, "{line}");
    }
}
