//! Tests `quorate table`, which compares published values with measurements: its JSON document, the sharing of runs between
//! cells, its layout, and the examples in the manual. A museum is a table of known bugs that the checks must find.

use crate::common::{
    self, Output, TestFolder, assert_fits_80_columns, capture, check, effort, is_thorough, items, json, quorate, root, run,
    sample, scenario,
};
use quorate_scenario::text::schema::{BUG, COLUMN, MUSEUM, ROW, TABLE};
use serde_json::Value;
use std::fs;
use std::path::Path;

/// Returns a table over [`SCENARIO`] with two columns and one row. `extra_lines` is appended to the row.
fn small_table(extra_lines: &str) -> String {
    format!(
        "schema = 1\nname = \"small\"\nsummary = \"What gossip costs.\"\nsource = \"Nobody, Nothing, 1900\"\n\
         scenario = \"small/scenario.toml\"\nseeds = 3\n\n\
         [[columns]]\nname = \"four\"\n\n[[columns]]\nname = \"six\"\nset = {{ nodes = 6 }}\n\n\
         [[rows]]\nname = \"messages\"\nmeasure = \"messages.total\"\n{extra_lines}\n"
    )
}

const SCENARIO: &str = "schema = 1\nname = \"small\"\nduration = \"5s\"\nnodes = 4\n\n[protocol.gossip]\nfanout = 1\n\n\
    [network]\nloss = 0.2\n\n[workload.updates]\nat = \"1s\"\nfrom = 0\n";

/// Creates a folder that holds the table, with [`SCENARIO`] in a subfolder.
fn folder_with_table(table: &str) -> TestFolder {
    let folder = TestFolder::with("small.toml", table);
    folder.write("small/scenario.toml", SCENARIO);
    folder
}

/// Saves `table` to a file, and runs `quorate table` on it from a different working directory.
fn run_table(table: &str, flags: &[&str]) -> Output {
    let folder = folder_with_table(table);
    capture(quorate(&["table", folder.path("small.toml").to_str().unwrap()]).args(flags))
}

fn run_table_as_json(table: &str, flags: &[&str]) -> Value {
    serde_json::from_str(&run_table(table, &[&["--format", "json"], flags].concat()).success()).unwrap()
}

/// All cells of the document, row by row.
fn cells(document: &Value) -> Vec<&Value> {
    items(&document["rows"]).iter().flat_map(|row| items(&row["cells"])).collect()
}

#[test]
fn fewer_seeds_never_make_a_claim_differ_by_chance() {
    let table = fs::read_to_string(scenario("tables/all-succeed.toml")).unwrap();
    let table = table.replace("3 sigma", "1%").replace("../patterns/coordination.toml", "patterns/coordination");
    let document = run_table_as_json(&table, &["--seeds", "5"]);
    for cell in cells(&document) {
        assert_eq!(cell["verdict"], "undecided", "{cell}");
        assert!(cell["note"].as_str().unwrap().starts_with("too few seeds to decide: ran 5 of the "), "{cell}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn every_table_runs_and_fits_80_columns() {
    let tables =
        effort(vec!["tables/commit-partition.toml".to_string(), "tables/split-votes.toml".to_string()], common::tables());
    assert!(!tables.is_empty());
    for (index, name) in tables.iter().enumerate() {
        let file = scenario(name);
        // The largest column of `growth` keeps 16 million messages in flight.
        let size = if effort(true, name.ends_with("/growth.toml")) { &["--quick"][..] } else { &[] };
        assert_fits_80_columns(&run(&[&["table", &file, "--seeds", "1"], size].concat()).success());
        let document = json(&[&["table", &file, "--seeds", "2", "--format", "json"], size].concat());
        let stem = Path::new(name).file_stem().unwrap().to_str().unwrap();
        assert_eq!(document["table"], stem, "a table's name must equal its file name");
        let (rows, columns) = (items(&document["rows"]), items(&document["columns"]));
        assert!(rows.iter().all(|row| items(&row["cells"]).len() == columns.len()), "{name}");
        // To save time, test the other formats with the first table only.
        let formats = if index == 0 { &[("csv", 1 + rows.len() * columns.len()), ("md", 6)][..] } else { &[] };
        for &(format, min_lines) in formats {
            let printed = run(&["table", stem, "--seeds", "1", "--format", format]);
            assert_eq!(printed.status, 0, "{name}: {}", printed.stderr);
            assert!(printed.stdout.lines().count() >= min_lines, "{name}: {}", printed.stdout);
        }
        // No cell may violate a check, with deliberate exceptions: Skeen's three-phase commit under a partition, and the
        // museum's planted mistakes. Of the museum, only the cells without overrides are checked, which run the correct variants.
        let is_museum = stem == "museum";
        for cell in cells(&document).into_iter().filter(|cell| !is_museum || cell["set"] == serde_json::json!([])) {
            let is_skeen = cell["set"].to_string().contains("termination = \\\"skeen\\\"");
            let failed: Vec<&str> = items(&cell["failed_checks"]).iter().map(|check| check["name"].as_str().unwrap()).collect();
            // These cells refute a claim by running the mistaken variant for which it was made.
            let refuting_check = match stem {
                "cache-claims" => Some("bounded-staleness"),
                "region-claims" => Some("counted-once"),
                "perfect-coordination" => Some("linearizable"),
                _ => None,
            };
            if let Some(check) = refuting_check.filter(|_| cell["set"].to_string().contains("variant")) {
                assert!(failed.contains(&check), "{name}: {cell}");
                continue;
            }
            assert_eq!(failed, if is_skeen { vec!["atomic-agreement", "money-conserved"] } else { vec![] }, "{name}: {cell}");
        }
    }
}

#[test]
fn the_json_document_has_all_keys() {
    let row = "claimed = [50, \"\"]\nclosed = \"nodes * 10\"\ntolerance = \"20%\"\nnote = \"Read.\"";
    let document = run_table_as_json(&small_table(row), &[]);
    let keys = |value: &Value| common::keys(value).join(" ");
    assert_eq!(
        keys(&document),
        "quorate commit table summary question answer source word note parameters overrides runs columns rows"
    );
    assert_eq!(keys(&document["rows"][0]), "name measure note cells basis");
    let cell = &document["rows"][0]["cells"][0];
    assert_eq!(
        keys(cell),
        "claimed closed_form measured interval verdict note overloaded unit tolerance failed_checks scenario parameters set seeds first_seed digest estimate"
    );
    assert_eq!((&cell["claimed"], &cell["closed_form"], &cell["unit"]), (&50.into(), &40.into(), &"".into()));
    assert_eq!((&cell["seeds"], &cell["first_seed"]), (&3.into(), &1.into()));
    let path = Path::new(cell["scenario"].as_str().unwrap());
    assert!(path.is_absolute() && path.ends_with("small/scenario.toml"), "{cell}");
    assert!([&cell["interval"][0], &cell["measured"], &cell["interval"][1]].map(Value::as_f64).is_sorted(), "{cell}");
    let other_cell = &document["rows"][0]["cells"][1];
    assert_eq!((&other_cell["claimed"], &other_cell["closed_form"]), (&Value::Null, &60.into()));
    assert_eq!(other_cell["set"], serde_json::json!(["nodes=6"]));
    assert_ne!(cell["digest"], other_cell["digest"]);
    assert_eq!((&document["columns"], &document["word"]), (&serde_json::json!(["four", "six"]), &"claimed".into()));
}

#[test]
fn every_format_says_what_a_row_is_compared_with() {
    let rows = [
        ("paper", "claimed = 1", "published", "published figure"),
        ("rule", "claimed = 1\nclosed = \"nodes\"\nbasis = \"common-claim\"", "common-claim", "common claim"),
        ("other", "claimed = 1\nbasis = \"simulation\"", "simulation", "separate simulation"),
        ("closed", "closed = \"nodes\"", "formula", "formula"),
        ("plain", "", "measurement", "measurement"),
    ];
    let entries = rows.map(|(name, keys, ..)| format!("[[rows]]\nname = \"{name}\"\nmeasure = \"messages.total\"\n{keys}\n"));
    let table = small_table(&format!("claimed = 1\n{}", entries.concat()));
    let with_keys = |keys: &str| table.replace("seeds = 3\n", &format!("{keys}\n"));
    let folder = folder_with_table(&with_keys("basis = \"published\""));
    let print = |format| folder.run(&["table", "small.toml", "--format", format]).success();
    let [text, latex, markdown, csv] = ["text", "latex", "md", "csv"].map(print);
    check(&folder.run(&["report", "small.toml", "--out", "page.html"]), 0, &[]);
    let (html, figure) = (folder.read("page.html"), folder.run(&["plot", "small.toml"]).stdout);
    let document = folder.json(&["table", "small.toml"]);
    for (index, (name, _, word, label)) in rows.into_iter().enumerate() {
        for page in [&text, &latex, &html, &figure] {
            common::assert_contains(page, &[&format!("{name} ({label})")]);
        }
        let has_line =
            |text: &str, start: String, end: String| text.lines().any(|line| line.starts_with(&start) && line.ends_with(&end));
        assert!(has_line(&markdown, format!("| {name} |"), format!("| {label} |")), "{markdown}");
        let has_basis = |line: &str| line.starts_with(&format!("small,{name},")) && line.contains(&format!(",{word},,0,0,"));
        assert!(csv.lines().any(has_basis), "{csv}");
        assert_eq!(document["rows"][index + 1]["basis"], word);
    }
    for (keys, word, basis) in [("claimed = \"published\"", "published", "published"), ("", "claimed", "claim")] {
        let document = run_table_as_json(&with_keys(keys), &[]);
        assert_eq!((&document["word"], &document["rows"][0]["basis"]), (&word.into(), &basis.into()));
    }
    check(&run_table(&with_keys("basis = \"formula\"\nclaimed = \"published\""), &[]), 2, &["basis already says"]);
    check(&run_table(&small_table("basis = \"published\""), &[]), 2, &["this row has neither"]);
}

#[test]
fn cells_match_runs_of_their_scenario() {
    let folder = folder_with_table(&small_table("\n[[rows]]\nname = \"soon\"\nmeasure = \"p50(convergence.time)\"\nseeds = 5"));
    let document = folder.json(&["table", "small.toml"]);
    for (row, seeds, metric, statistic) in [(0, "3", "messages.total", "mean"), (1, "5", "convergence.time", "p50")] {
        let report = folder.json(&["run", "small/scenario.toml", "--seeds", seeds, "--set", "nodes=6"]);
        let cell = &document["rows"][row]["cells"][1];
        assert_eq!(cell["measured"], report["metrics"][metric][statistic], "{metric}");
        assert_eq!(cell["digest"], report["digest"], "{metric}");
    }
    // The two rows share their runs, so each column needs only five seeds.
    assert_eq!(document["runs"], 10);
}

#[test]
fn each_column_may_have_its_own_measure() {
    let table = |measures: &str| small_table(&format!("\n[[rows]]\nname = \"both\"\nmeasure = {measures}"));
    let document = run_table_as_json(&table(r#"["messages.total", "2 * messages.total"]"#), &[]);
    let measured = |row: usize, column: usize| document["rows"][row]["cells"][column]["measured"].as_f64().unwrap();
    assert_eq!((measured(1, 0), measured(1, 1)), (measured(0, 0), 2.0 * measured(0, 1)));
    assert_eq!(document["rows"][1]["measure"], "messages.total; 2 * messages.total");
    check(&run_table(&table(r#"["messages.total"]"#), &[]), 2, &["found 1 values for 2 columns"]);
    check(&run_table(&table(r#"["messages.total", "nothing"]"#), &[]), 2, &["column \"six\""]);
}

#[test]
fn output_does_not_depend_on_the_number_of_threads() {
    let table = small_table("");
    for format in sample(2, ["text", "json", "csv", "md"]) {
        let print = |threads| run_table(&table, &["--threads", threads, "--seeds", effort("3", "20"), "--format", format]).stdout;
        assert_eq!(print("1"), print("4"), "{format}");
    }
}

#[test]
fn quick_limits_the_seeds_and_leaves_out_columns_and_rows() {
    let table = small_table("claimed = [1, 2]\n\n[[rows]]\nname = \"bytes\"\nmeasure = \"bytes.total\"");
    let table = table.replace("seeds = 3\n", "seeds = 3\nquick = { seeds = 2, without = [\"four\", \"bytes\"] }\n");
    assert_eq!(cells(&run_table_as_json(&table, &[])).len(), 4);
    let quick = run_table_as_json(&table, &["--quick"]);
    assert_eq!((&quick["runs"], &quick["note"]), (&2.into(), &"--quick leaves out: four; bytes.".into()));
    let two_seeds = run_table_as_json(&table, &["--seeds", "2"]);
    assert_eq!(cells(&quick).len(), 1);
    for key in ["claimed", "measured", "verdict", "set", "digest"] {
        assert_eq!(cells(&quick)[0][key], cells(&two_seeds)[1][key], "the remaining cell keeps its claim and its runs");
    }
    assert_eq!(run_table_as_json(&table, &["--quick", "--seeds", "5"])["runs"], 5);
}

#[test]
fn the_answer_quotes_measurements_and_is_omitted_if_flags_change_the_runs() {
    let keys = "seeds = 3\nset = { \"network.loss\" = 0 }\nquestion = \"How many?\"\nanswer = \"Six send {messages | six}.\"\n";
    let table = small_table("").replace("seeds = 3\n", keys);
    let document = run_table_as_json(&table, &[]);
    let answer = format!("Six send {}.", cells(&document)[1]["measured"]);
    assert_eq!(document["answer"], answer);
    assert!(run_table(&table, &[]).stdout.contains(&format!("\nHow many?\nAnswer: {answer}\n")));
    for flags in [["--seeds", "2"], ["--set", "duration=6s"]] {
        assert_eq!(run_table_as_json(&table, &flags)["answer"], Value::Null, "{flags:?}");
    }
}

#[test]
fn references_to_unknown_rows_and_columns_are_errors() {
    for (key, message) in [
        ("answer = \"{mesages | six}\"", "there is no row \"mesages\"; did you mean \"messages\"?"),
        ("answer = \"{messages | 6}\"", "there is no column \"6\""),
        ("answer = \"{messages}\"", "names no column; write {ROW | COLUMN}"),
        ("answer = \"{messages | six\"", "is not closed"),
        ("answer = \"{messages | exponent}\"", "there is no column \"exponent\""),
        ("quick = { without = [\"seven\"] }", "there is no column or row \"seven\""),
        ("quick = { without = [\"four\", \"six\"] }", "this leaves out every column"),
    ] {
        let output = run_table(&small_table("").replace("seeds = 3\n", &format!("{key}\n")), &[]);
        assert!(output.status == 2 && output.stderr.contains(message), "{key}: {}", output.stderr);
    }
}

#[test]
fn growth_is_fitted_to_the_columns_that_a_row_runs() {
    let columns =
        [4, 8, 16, 32, 64].map(|n| format!("[[columns]]\nname = \"{n}\"\nset = {{ \"parameters.n\" = {n} }}\n")).concat();
    let row = |name: &str, keys: &str| format!("[[rows]]\nname = \"{name}\"\nmeasure = \"pattern.messages + 2\"\n{keys}\n");
    let table = format!(
        "schema = 1\nname = \"small\"\nsummary = \"S.\"\nsource = \"S.\"\nscenario = \"{}\"\n{columns}{}{}",
        scenario("patterns/coordination.toml"),
        row("linear", "growth = \"n\"\nwithout = [\"64\"]"),
        row("square", "growth = \"n^2\"\nwithout = [\"64\"]"),
    );
    let document = run_table_as_json(&table, &[]);
    assert_eq!((&document["runs"], &cells(&document)[4]["measured"]), (&4.into(), &Value::Null));
    // A tree sends 2(n - 1) messages, so the measure is exactly 2n.
    for (row, verdict) in [(0, "agrees"), (1, "differs")] {
        let exponent = &document["rows"][row]["growth"]["exponent"];
        assert_eq!((&exponent["measured"], &exponent["verdict"]), (&1.into(), &verdict.into()), "{exponent}");
    }
    assert!(run_table(&table, &["--format", "csv"]).stdout.contains("small,square,exponent,2,,1,1,1,,,differs,"));
    let invalid = run_table(&table.replace("n^2", "O(n)"), &[]);
    assert!(invalid.status == 2 && invalid.stderr.contains("invalid order of growth"), "{}", invalid.stderr);
}

/// Every built-in table is replaced by a small one of the same name, to save time.
#[test]
#[ignore = "slow: --all runs a table for each of the built-in names"]
fn the_all_flag_prints_every_table_regardless_of_the_thread_count() {
    let folder = TestFolder::with("scenarios/tables/small/scenario.toml", SCENARIO);
    let listed = json(&["table", "--format", "json"]);
    let names: Vec<&str> = listed.as_array().unwrap().iter().map(|table| table["name"].as_str().unwrap()).collect();
    for name in &names {
        let table = small_table("").replace("name = \"small\"", &format!("name = \"{name}\""));
        folder.write(&format!("scenarios/tables/{name}.toml"), table);
    }
    let all = |format: &str, threads: &str| folder.run(&["table", "--all", "--quick", "--format", format, "--threads", threads]);
    for format in ["text", "md", "csv", "json"] {
        let (one, four) = (all(format, "1"), all(format, "4"));
        assert_eq!((one.status, one.stdout), (0, four.stdout), "{format}: {}", one.stderr);
    }
    let documents = all("json", "1").json();
    assert_eq!(items(&documents).iter().map(|document| document["table"].as_str().unwrap()).collect::<Vec<_>>(), names);
    assert_eq!(all("csv", "1").stdout.lines().count(), 1 + 2 * names.len(), "one header, and two cells for each table");
    assert_eq!(folder.run(&["table", "--all", "rumors"]).status, 2);
}

#[test]
fn verdicts_compare_with_the_claim_or_else_the_closed_form() {
    let lossless = &["--set", "network.loss=0", "--seeds", "3"];
    // Each of the four nodes sends one message per second, starting at 1 s. Without loss, every seed gives the same count.
    let measured = cells(&run_table_as_json(&small_table(""), lossless))[0]["measured"].as_u64().unwrap();
    let cases = [
        (String::new(), Value::Null, Value::Null),
        (format!("claimed = {measured}"), "agrees".into(), Value::Null),
        (format!("claimed = {}", measured + 1), "differs".into(), Value::Null),
        (format!("claimed = {}\ntolerance = 1", measured + 1), "agrees".into(), Value::Null),
        (format!("closed = \"{measured} + 0*nodes\""), "agrees".into(), Value::Null),
        ("closed = \"nodes\"".to_string(), "differs".into(), Value::Null),
        (
            format!("claimed = {measured}\nclosed = \"nodes\""),
            "agrees".into(),
            "the closed form differs from both the claimed and the measured value".into(),
        ),
        (
            format!("claimed = 3\nclosed = \"{measured}\""),
            "differs".into(),
            "the closed form differs from the claimed value and agrees with the measured value".into(),
        ),
        ("claimed = 3\nclosed = \"3\"".to_string(), "differs".into(), "the measured value differs from the closed form".into()),
    ];
    for (extra_lines, verdict, note) in sample(4, cases) {
        let document = run_table_as_json(&small_table(&extra_lines), lossless);
        let cell = cells(&document)[0];
        assert_eq!((&cell["verdict"], &cell["note"]), (&verdict, &note), "{extra_lines}");
    }
}

#[test]
fn cells_without_an_implemented_protocol_are_skipped() {
    let table = small_table(
        "\n[[rows]]\nname = \"later\"\nmeasure = \"commit.messages\"\nclaimed = [\"5ms\", \"14ms\"]\nclosed = \"3*n - 1\"\n\
         scenario = \"not/there.toml\"\nset = { protocol = \"gosip\" }",
    );
    let document = run_table_as_json(&table, &[]);
    assert_eq!(document["runs"], 6, "only the first row must run");
    let cell = &document["rows"][1]["cells"][1];
    assert_eq!((&cell["verdict"], &cell["measured"], &cell["digest"]), (&"not-built".into(), &Value::Null, &Value::Null));
    assert_eq!((&cell["claimed"], &cell["unit"]), (&0.014.into(), &"s".into()));
    assert_eq!(cell["note"], "no protocol is called \"gosip\"; did you mean \"gossip\"?");
    let text = run_table(&table, &[]).stdout;
    assert!(text.contains("2 not built") && text.contains("not-built"), "{text}");
}

#[test]
fn violated_checks_are_reported() {
    let seeds = effort(6, 20);
    let skew = scenario("gossip/clock-skew.toml");
    let table = format!(
        "schema = 1\nname = \"skew\"\nsummary = \"S.\"\nsource = \"S.\"\nscenario = \"{skew}\"\nseeds = {seeds}\n\
         columns = [{{ name = \"right\" }}, {{ name = \"wrong\", set = {{ variant = \"wall-clock\" }} }}]\n\
         [[rows]]\nname = \"messages\"\nmeasure = \"messages.total\"\n\
         [[rows]]\nname = \"share without a lost update\"\nmeasure = \"rate(no-lost-update)\"\nclaimed = \"100%\"\n"
    );
    let document = run_table_as_json(&table, &[]);
    let [right_messages, wrong_messages, right_rate, wrong_rate] = cells(&document)[..] else { panic!("{document}") };
    assert_eq!(right_messages["failed_checks"], serde_json::json!([]));
    assert_eq!(right_messages["note"], "the interval is rough: too few runs for Student's t");
    let lost_update_check =
        items(&wrong_messages["failed_checks"]).iter().find(|check| check["name"] == "no-lost-update").unwrap();
    assert_eq!(lost_update_check["first_failed_seed"], 4);
    assert!(wrong_messages["note"].as_str().unwrap().contains("no-lost-update FAILED in "), "{wrong_messages}");
    assert_eq!((&right_rate["measured"], &right_rate["verdict"]), (&1.into(), &"agrees".into()));
    assert_eq!(wrong_rate["verdict"], "differs");
    let failed = lost_update_check["failed"].as_f64().unwrap();
    assert_eq!(wrong_rate["measured"].as_f64().unwrap(), 1.0 - failed / f64::from(seeds));
    let text = run_table(&table, &[]).stdout;
    assert!(text.contains("wrong: no-lost-update FAILED"), "{text}");
    assert!(text.contains("100%") && text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_museum_counts_the_seeds_until_a_bug_is_found() {
    let seed_count = effort(10, 20);
    let skew = scenario("gossip/clock-skew.toml");
    let bug = |name: &str, set: &str| {
        format!("[[bugs]]\nname = \"{name}\"\nsource = \"S.\"\nscenario = \"{skew}\"\nset = {{ {set} }}\nfaults = 2\n")
    };
    let (found, missed) = (bug("found", "variant = \"wall-clock\""), bug("missed", "ties = \"source\""));
    let museum = format!("schema = 1\nname = \"bugs\"\nsummary = \"S.\"\nsource = \"S.\"\nseeds = {seed_count}\n{found}{missed}");
    let document = run_table_as_json(&museum, &[]);
    assert_eq!(document["runs"], 3 * seed_count, "both bugs must share the runs of the correct variant");
    let [found, missed] = &document["rows"].as_array().unwrap()[..] else { panic!("{document}") };
    let failed = found["cells"][0]["failed_checks"][0]["failed"].as_u64().unwrap();
    let seeds = found["found_in_seeds"].as_u64().unwrap();
    assert!(failed > 0 && (1..=seed_count / failed + 4).contains(&seeds), "{found}");
    for (row, seeds) in [(found, &found["found_in_seeds"]), (missed, &Value::Null)] {
        let values = ["found_in_seeds", "found_in_states", "minimal_faults", "false_alarms"].map(|key| &row[key]);
        assert_eq!(values, [seeds, &Value::Null, &2.into(), &0.into()], "{row}");
    }
    let text = run_table(&museum, &[]).stdout;
    assert!(
        text.contains("\nbug               seeds  minimum  false alarms\n")
            && text.contains(&format!("\nmissed  not in {seed_count} seeds        2             0\n")),
        "{text}"
    );
    let markdown = run_table(&museum, &["--format", "md"]).stdout;
    assert!(markdown.contains(&format!("| missed | not in {seed_count} seeds | 2 | 0 |")), "{markdown}");
}

#[test]
fn the_last_setting_wins_and_flags_override_all() {
    let table = small_table("set = { nodes = 5 }");
    let table = table.replace("seeds = 3\n", "seeds = 3\nset = { nodes = 3, \"network.loss\" = 0 }\n");
    let without_flags = run_table_as_json(&table, &[]);
    let set = |document: &Value, cell: usize| cells(document)[cell]["set"].clone();
    assert_eq!(set(&without_flags, 0), serde_json::json!(["nodes=5", "network.loss=0"]));
    assert_eq!(without_flags["runs"], 3, "the row's override must make both columns share their runs");
    let with_flag = run_table_as_json(&table, &["--set", "network.loss=0.0"]);
    assert_eq!(set(&with_flag, 1), serde_json::json!(["nodes=5", "network.loss=0.0"]));
    check(&run_table(&table, &["--set", "nodes=7"]), 2, &["the columns define this key, as \"six\" does"]);
    check(&run_table(&table, &["--set", "network.los=0"]), 2, &["--set network.los=0", "did you mean \"loss\"?"]);
}

#[test]
fn files_named_by_a_table_are_relative_to_it() {
    let folder = folder_with_table(&small_table("set = { \"network.latency\" = { empirical = { file = \"samples.txt\" } } }"));
    folder.write("samples.txt", "5ms\n7ms\n");
    check(&run(&["table", folder.path("small.toml").to_str().unwrap()]), 0, &[]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn table_names_are_found_from_subfolders() {
    let subfolder = root().join("crates/cli");
    let output = capture(quorate(&["table", "split-votes", "--seeds", "1"]).current_dir(&subfolder));
    assert_eq!(output.status, 0, "{}", output.stderr);
    let built_in = TestFolder::new().run(&["table", "split-votes", "--seeds", "1"]);
    assert_eq!((built_in.status, built_in.stdout), (0, output.stdout), "{}", built_in.stderr);
    let output = run(&["table", "split-vote"]);
    assert!(output.status == 2 && output.stderr.contains("did you mean split-votes?"), "{}", output.stderr);
    assert_eq!(run(&["table", "no/such/table.toml"]).status, 4);
    let listed = run(&["table"]);
    assert_eq!(listed.stdout, run(&["list", "tables"]).stdout);
    for name in sample(1, common::tables()) {
        let stem = Path::new(&name).file_stem().unwrap().to_str().unwrap().to_string();
        assert!(listed.stdout.contains(&stem), "{}", listed.stdout);
        let page = run(&["describe", &stem]).stdout;
        // Other topics of the same name, such as the fault `partition`, come first.
        let has_heading = page.lines().any(|line| line == format!("{stem}: a table"));
        assert!(has_heading && page.lines().all(|line| line.chars().count() <= 80), "{page}");
    }
    let output = run(&["run", &scenario("tables/split-votes.toml")]);
    assert!(output.status == 2 && output.stderr.contains("run it with quorate table"), "{}", output.stderr);
}

/// Uses 30 columns with long names and long values.
#[test]
fn wide_tables_fit_80_columns() {
    let columns: String = (0..30)
        .map(|number| format!("[[columns]]\nname = \"{number}, {}\"\nset = {{ seed = {number} }}\n", "x".repeat(34)))
        .collect();
    let table = small_table("claimed = \"1234567890123456\"\nclosed = \"1000000*nodes/3\"\ntolerance = \"3 sigma\"");
    let (before, rest) = table.split_once("[[columns]]").unwrap();
    let (_, rows) = rest.split_once("[[rows]]").unwrap();
    let text = run_table(&format!("{before}{columns}[[rows]]{rows}"), &[]).stdout;
    assert_fits_80_columns(&text);
    assert_eq!(text.lines().filter(|line| line.ends_with("differs")).count(), 30, "{text}");
}

/// The TOML blocks of a manual, with their relative scenario paths made absolute.
fn toml_examples(manual: &str) -> Vec<String> {
    let blocks = manual.split("```toml\n").skip(1).map(|rest| rest.split("```").next().unwrap());
    blocks.map(|block| block.replace("\"../", &format!("\"{}/scenarios/", common::with_slashes(&root())))).collect()
}

#[test]
fn the_manual_is_correct_and_covers_every_key() {
    let manual = fs::read_to_string(root().join("docs/tables.md")).unwrap();
    for key in TABLE.iter().chain(COLUMN).chain(ROW) {
        assert!(manual.contains(&format!("`{}`", key.name)) || manual.contains(&format!("`[[{}]]`", key.name)), "{}", key.name);
    }
    let examples = toml_examples(&manual);
    assert!(!manual.contains("\"../"), "the examples must run in an empty folder");
    assert!(examples.len() >= 2, "{} examples", examples.len());
    for example in examples {
        run_table(&example, &["--seeds", "2"]).success();
    }
}

#[test]
fn the_manual_of_the_museum_is_correct_and_covers_every_key() {
    let manual = fs::read_to_string(root().join("docs/museum.md")).unwrap();
    let example = toml_examples(&manual).remove(0);
    for key in
        MUSEUM.iter().chain(BUG).filter(|key| !["schema", "note", "set", "question", "answer", "quick"].contains(&key.name))
    {
        let is_shown = example.contains(&format!("\n{} = ", key.name)) || example.starts_with(key.name);
        assert!(is_shown || key.name == "bugs", "the example lacks {}", key.name);
    }
    run_table(&example, &["--seeds", "2"]).success();
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn raft_latency_matches_the_measured_round_trips() {
    let document = json(&["table", &scenario("tables/client-distance.toml"), "--format", "json"]);
    let cells = cells(&document);
    assert_eq!(cells.len(), 20);
    assert!(cells.iter().all(|cell| cell["verdict"] == "agrees"), "{cells:#?}");
}

#[test]
fn the_scenario_of_a_cell_repeats_its_runs() {
    let folder = folder_with_table(&small_table(""));
    common::assert_contains(&folder.run(&["table", "small.toml"]).success(), &["add --cell 'ROW | COLUMN'"]);
    let cases = [
        ("small.toml", &["--set", "network.loss=0.1"][..], "messages | six", (0, 1)),
        ("small.toml", &[], "1|fou", (0, 0)),
        ("costs", &["--quick"], "2 | 1", (1, 0)),
        ("museum", &[], "1 | seeds", (0, 0)),
        ("museum", &[], "1 | false alarms", (0, 4)),
    ];
    for &(table, flags, name, (row, column)) in effort(&cases[..2], &cases[..]) {
        let command = [&["table", table, "--seeds", "1"], flags].concat();
        let copy = folder.run(&[&command[..], &["--cell", name]].concat()).success();
        assert!(copy.contains("run FILE --seeds 1\n"), "{copy}");
        let run = TestFolder::with("cell.toml", copy).json(&["run", "cell.toml", "--seeds", "1"]);
        assert_eq!(run["digest"], folder.json(&command)["rows"][row]["cells"][column]["digest"], "{table}: {name}");
    }
}

#[test]
fn a_cell_is_drawn_or_refused_with_the_names_to_choose_from() {
    let folder = folder_with_table(&small_table("[[rows]]\nname = \"few\"\nmeasure = \"messages.total\"\nwithout = [\"six\"]"));
    let cases = [
        (
            "small.toml",
            "messages | six",
            0,
            &[">small: messages | six: 56 messages = 30 push-pull + 26 push-pull-reply<", ">n5<"][..],
        ),
        ("museum", "1 | seeds", 0, &[" is violated here<"]),
        ("guarantees", "Raft | guarantee | crash", 0, &[">crash<", "combines partition, crash"]),
        ("guarantees", "Raft | time", 0, &["Shown: 18.0022 s to 18", "2.2ms = 0.1 request + ", "the second one is measured"]),
        ("small.toml", "messages", 2, &["write 'ROW | COLUMN'", "2  \"six\""]),
        ("small.toml", "e | six", 2, &["several rows match \"e\""]),
        ("small.toml", "1 | 3", 2, &["no column matches \"3\""]),
        ("small.toml", "few | six", 2, &["has no runs"]),
        ("museum", "1 | minimum", 2, &["has no runs"]),
    ];
    for (table, name, status, words) in cases.into_iter().filter(|(table, ..)| is_thorough() || *table == "small.toml") {
        let output = folder.run(&["trace", table, "--cell", name]);
        check(&output, status, &[]);
        common::assert_contains(&(output.stderr + &output.stdout), words);
    }
}
