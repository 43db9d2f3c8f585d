//! Replays recorded text-editing sessions. The repository contains one small session. `scripts/test-external` replays sessions
//! of real documents.

use crate::common::{self, TestFolder, effort, json, run, sample, scenario};
use serde_json::{Value, json};
use std::path::Path;

/// Replays a session with the ordering algorithm `order`, and asserts that every replica ends with the recorded final text.
#[track_caller]
fn assert_ends_as_recorded(trace: &Path, order: &str) {
    let (trace, order) = (format!("workload.trace={}", trace.display()), format!("protocol.text.order={order}"));
    let file = scenario("crdt/text-trace.toml");
    let report = json(&["run", &file, "--set", &trace, "--set", &order, "--format", "json"]);
    assert_eq!(report["verdict"], "held", "{trace}, {order}: {}", report["checks"]);
}

#[test]
fn the_small_session_ends_with_the_recorded_text() {
    let trace = common::root().join("scenarios/data/fox.session");
    ["rga", "fugue"].iter().for_each(|order| assert_ends_as_recorded(&trace, order));
}

#[test]
fn a_different_final_text_is_a_violation() {
    let recorded = std::fs::read_to_string(common::root().join("scenarios/data/fox.session")).unwrap();
    let folder = TestFolder::with("wrong.json", recorded.replace("lazy dogs", "lazy cats"));
    let trace = format!("workload.trace={}", folder.path("wrong.json").display());
    let output = run(&["run", &scenario("crdt/text-trace.toml"), "--set", &trace]);
    let text = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(output.status == 1 && text.contains("at character 39 it has \"dogs 🐕.\""), "{}", output.stdout);
}

#[test]
#[ignore = "needs a folder of editing traces: scripts/test-external editing-traces FOLDER"]
fn sessions_of_real_documents_end_with_the_recorded_text() {
    let folder = std::env::var_os("QUORATE_EDITING_TRACES").expect("QUORATE_EDITING_TRACES must name a folder");
    for name in ["friendsforever.json.gz", "sveltecomponent.json.gz"] {
        let trace = std::path::Path::new(&folder).join(name);
        assert!(trace.exists(), "{} is missing", trace.display());
        ["rga", "fugue"].iter().for_each(|order| assert_ends_as_recorded(&trace, order));
    }
}

/// The replication settings of the `text` protocol.
const REPLICATION_MODES: [&str; 9] = [
    r#"replication = "state", spread = "direct""#,
    r#"replication = "state", spread = "gossip""#,
    r#"replication = "state", spread = "anti-entropy""#,
    r#"replication = "state", spread = "anti-entropy", summary = "merkle""#,
    r#"replication = "delta", spread = "direct""#,
    r#"replication = "delta", spread = "gossip""#,
    r#"replication = "operation", spread = "direct""#,
    r#"replication = "operation", spread = "gossip""#,
    r#"replication = "operation", spread = "anti-entropy""#,
];

/// Scenario fragments that inject faults during the replay.
const FAULTS: [&str; 5] = [
    "",
    "[[faults]]\nat = '100ms'\nfor = '2s'\npartition = { isolate = 1 }",
    "[[faults]]\nat = '150ms'\nfor = '500ms'\ncrash = { nodes = 'all', tail = 'torn' }",
    "[[faults]]\nat = '200ms'\nwipe = 0\n[[faults]]\nat = '200ms'\nfor = '300ms'\ncrash = 0",
    "[network]\nloss = 0.3\nduplication = 0.1\nlatency = { uniform = ['1ms', '50ms'] }",
];

/// Replays a session in a temporary folder. Returns the exit status, and standard output followed by standard error.
fn replay(session: &str, scenario: &str) -> (i32, String) {
    let folder = TestFolder::with("session.json", session);
    let header = "schema = 1\nname = 'replay'\nuntil = 'converged'\nworkload.trace = 'session.json'\n";
    folder.write("replay.toml", format!("{header}{scenario}"));
    let output = folder.run(&["run", "replay.toml", "--seeds", effort("1", "3")]);
    (output.status, output.stdout + &output.stderr)
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn replayed_sessions_end_with_the_recorded_text_for_every_protocol_and_fault() {
    for authors in sample(1, 2..=5) {
        let session = SessionGenerator::generate(authors, effort(15, 60), authors as u64);
        let cases = REPLICATION_MODES.iter().flat_map(|mode| ["rga", "fugue"].map(|order| (mode, order)));
        for ((mode, order), case_index) in sample(5, cases.zip(authors..)) {
            // Rotate the faults, starting at an offset that depends on the author count, to vary the combinations.
            let faults = FAULTS[case_index % FAULTS.len()];
            let protocol = format!("protocol.text = {{ {mode}, order = '{order}', interval = '200ms' }}");
            let disks = "[[disks]]\nnodes = 'all'\nsync = '3ms'";
            let (status, output) =
                replay(&session, &format!("duration = '10m'\nnodes = {authors}\n{protocol}\n{disks}\n{faults}"));
            assert_eq!(status, 0, "{authors} authors, {mode}, {order}, {faults}: {output}\n{session}");
        }
    }
}

/// Generates a session in which each author edits a separate line, so that the final text does not depend on the order of
/// concurrent edits. Each author also types before receiving anything, and all authors concurrently delete a `#` marker at the
/// start of the document.
struct SessionGenerator {
    /// `lines[a][n]` is the line of author `a` after that author's first `n` transactions.
    lines: Vec<Vec<String>>,
    /// `received[a][b]` is the number of transactions of author `b` that author `a` has received.
    received: Vec<Vec<usize>>,
    /// The latest transaction of each author, as an index into `txns`.
    latest_txn: Vec<Option<usize>>,
    txns: Vec<Value>,
}

/// The number of transactions after which each author has deleted the marker.
const MARKER_DELETED_AFTER: usize = 2;

impl SessionGenerator {
    /// Returns a pseudo-random session as JSON. A patch is `[position, deleted character count, inserted text]`.
    fn generate(authors: usize, transactions: usize, mut seed: u64) -> String {
        let mut session = SessionGenerator {
            lines: vec![vec![String::new()]; authors],
            received: vec![vec![0; authors]; authors],
            latest_txn: vec![None; authors],
            txns: Vec::new(),
        };
        session.add_transaction(0, None, json!([[0, 0, format!("#{}", "\n".repeat(authors - 1))]]), String::new());
        (1..authors)
            .for_each(|author| session.add_transaction(author, None, json!([[0, 0, "draft"], [0, 5, ""]]), String::new()));
        for author in (0..authors).rev() {
            session.receive_from(author, 0);
            session.add_transaction(author, Some(0), json!([[0, 1, ""]]), String::new());
        }
        // A linear congruential generator, so that the session depends only on the seed.
        let mut draw_below = |bound: usize| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (seed >> 33) as usize % bound
        };
        for _ in 0..transactions {
            let (author, other) = (draw_below(authors), draw_below(authors));
            let parent = (draw_below(3) == 0).then_some(other);
            parent.into_iter().for_each(|other| session.receive_from(author, other));
            let mut line = session.lines[author].last().unwrap().clone();
            let (start, length) = (session.line_start(author), line.chars().count());
            let patches = match draw_below(4) {
                0 if length == 0 => json!([]),
                0 => {
                    line.pop();
                    json!([[start + length - 1, 1, ""]])
                }
                1 => {
                    line.insert(0, '🐕');
                    json!([[start, 0, "🐕"]])
                }
                _ => {
                    let letter = char::from(b'a' + draw_below(26) as u8);
                    line.extend([letter, ' ']);
                    json!([[start + length, 0, letter.to_string()], [start + length + 1, 0, " "]])
                }
            };
            session.add_transaction(author, parent, patches, line);
        }
        let final_lines: Vec<&str> = session.lines.iter().map(|line| line.last().unwrap().as_str()).collect();
        json!({ "kind": "concurrent", "numAgents": authors, "endContent": final_lines.join("\n"), "txns": session.txns })
            .to_string()
    }

    /// Merges the version vector of `other` into that of `author`.
    fn receive_from(&mut self, author: usize, other: usize) {
        let received_by_other = self.received[other].clone();
        self.received[author].iter_mut().zip(received_by_other).for_each(|(count, theirs)| *count = theirs.max(*count));
    }

    /// Whether the author's copy still has the marker, because no transaction that deletes it has arrived.
    fn has_marker(&self, author: usize) -> bool {
        self.received[author].iter().all(|count| *count < MARKER_DELETED_AFTER)
    }

    /// The position at which the author's line starts in the author's own copy.
    fn line_start(&self, author: usize) -> usize {
        let lines_before = self.lines.iter().zip(&self.received[author]).take(author);
        usize::from(self.has_marker(author))
            + lines_before.map(|(line, received)| line[*received].chars().count() + 1).sum::<usize>()
    }

    /// Appends a transaction by `author`, after which the author's line is `line`. Its parents are the latest transactions of
    /// `author` and, if given, of `other`.
    fn add_transaction(&mut self, author: usize, other: Option<usize>, patches: Value, line: String) {
        let mut parents: Vec<usize> =
            [Some(author), other].into_iter().flatten().filter_map(|parent_author| self.latest_txn[parent_author]).collect();
        parents.dedup();
        self.latest_txn[author] = Some(self.txns.len());
        self.txns.push(json!({ "agent": author, "parents": parents, "patches": patches }));
        self.lines[author].push(line);
        self.received[author][author] += 1;
    }
}
