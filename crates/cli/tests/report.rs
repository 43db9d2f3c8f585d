//! Tests `quorate report`: the HTML page of a scenario, result, sweep or table is self-contained and escapes all user text.

use crate::common::{self, TestFolder, assert_contains, effort, words};
use std::fs;

/// Runs `quorate report`, which must exit with `status`, and returns the page. Asserts that the page loads no external resource
/// and closes its elements.
#[track_caller]
fn write_page(folder: &TestFolder, status: i32, args: &[&str]) -> String {
    let output = folder.run(&[&["report"], args, &["--out", "page.html"]].concat());
    assert_eq!((output.status, &*output.stderr, &*output.stdout), (status, "", ""), "{args:?}");
    let page = folder.read("page.html");
    for reference in [" src=", " href=", "@import", "url("] {
        assert!(!page.contains(reference), "{args:?}: the page loads a resource with {reference}");
    }
    for element in ["section", "table", "tbody", "tr", "p", "div", "details", "figure", "pre", "svg", "script", "style"] {
        let opened = page.matches(&format!("<{element}>")).count() + page.matches(&format!("<{element} ")).count();
        assert_eq!(opened, page.matches(&format!("</{element}>")).count(), "{args:?}: <{element}>");
    }
    page
}

#[test]
fn the_page_of_a_scenario_shows_the_failing_seed() {
    let folder = TestFolder::new();
    let page = write_page(&folder, 1, &["commit/partition", "--set", "variant=unilateral-abort"]);
    assert_contains(
        &page,
        &[
            "<strong>failed</strong> over seed 1",
            "<td>failed</td><td>atomic-agreement</td>",
            "<h2>Cost</h2>",
            "<h2>Operations</h2>",
            "<h2>Faults injected</h2>",
            "<h2>atomic-agreement is violated:",
            ">atomic-agreement is violated here<",
            "quorate run commit/partition --seed 1 --set variant=unilateral-abort",
            "name = &quot;partition-between-phases&quot;",
            "@software{quorate,",
        ],
    );
    let order = ["quorate shrink commit/partition", "id=\"story\"", "id=\"viewer\"", "id=\"verdicts\"", "<h2>Faults injected"];
    assert!(order.map(|part| page.find(part).expect(part)).is_sorted());
    assert_eq!(page.matches("<script").count(), 2);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_result_and_its_scenario_give_the_same_page() {
    let (name, seeds, first_seed, last_seed) = effort(("gossip/push", "2", "1", 2), ("gossip/push-pull-100", "5", "42", 46));
    let file = format!("{}.toml", name.replace('/', "-"));
    let folder = TestFolder::new();
    let scenario_page = write_page(&folder, 0, &[name, "--seeds", seeds]);
    let parts = [
        &format!("over {seeds} seeds, {first_seed} to {last_seed}"),
        "<th>95 % of mean</th>",
        "replicas that hold the update",
        &format!("describe the run with seed {first_seed}, the first one."),
    ];
    assert_contains(&scenario_page, &parts);
    assert_contains(&scenario_page, &[&format!("quorate run {name} --seed {first_seed} --seeds {seeds}")]);
    let report = folder.json(&["run", name, "--seeds", seeds, "--out", "r"]);
    let result_page = write_page(&folder, 0, &["r"]);
    assert_contains(&result_page, &parts);
    for page in [&scenario_page, &result_page] {
        assert!(page.contains(&format!("<td>digest</td><td><code>{}</code>", report["digest"].as_str().unwrap())));
    }
    // The scenario on the page can be saved and run with the command on the page.
    let (_, text) = result_page
        .split_once(&format!("save it as {file}</summary><pre tabindex=\"0\" role=\"region\" aria-label=\"Text\">"))
        .unwrap();
    let mut text = text.split_once("</pre>").unwrap().0.to_string();
    for (escaped, character) in [("&quot;", "\""), ("&#39;", "'"), ("&lt;", "<"), ("&gt;", ">")] {
        text = text.replace(escaped, character);
    }
    folder.write(&file, text);
    let rerun_args = ["run", &file, "--seed", first_seed, "--seeds", seeds, "--format", "json"];
    assert_contains(&result_page, &[&format!("quorate {}", rerun_args[..6].join(" "))]);
    assert_eq!(folder.run(&rerun_args).json()["digest"], report["digest"]);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn the_page_of_a_sweep_shows_its_points_and_first_failure() {
    let folder = TestFolder::new();
    let sweep = |out: &str, extra_args: &[&str]| {
        let command = "sweep gossip/push --vary nodes=10,20 --vary network.loss=0,0.1 --seeds 3 --out";
        let output = folder.run(&[&command.split(' ').collect::<Vec<_>>()[..], &[out], extra_args].concat());
        assert_eq!(output.status, i32::from(out != "held"), "{}", output.stderr);
        output.stdout
    };
    let output = sweep("held", &[]);
    let held_page = write_page(&folder, 0, &["held"]);
    let digest = output.lines().find_map(|line| line.strip_prefix("digest ")).unwrap().split(' ').next().unwrap();
    let parts =
        ["<strong>held</strong>: 0 of 12 runs failed", "number of nodes", "loss 10 %", "<summary>messages.total</summary>"];
    assert_contains(&held_page, &parts);
    assert_contains(&held_page, &[digest]);
    assert_contains(&held_page, &["quorate sweep gossip/push --vary nodes=10,20 --vary network.loss=0,0.1 --seeds 3"]);
    assert!(!held_page.contains("<script"), "no run failed, so the page must show none");

    sweep("failed", &["--set", "expect.never=\"messages.total <= 1\""]);
    let failed_page = write_page(&folder, 0, &["failed"]);
    assert_contains(
        &failed_page,
        &["<strong>failed</strong>: 12 of 12 runs failed", "fraction of", "id=\"viewer\"", "never fails:", "first failed run"],
    );
}

#[test]
fn the_page_of_a_table_shows_its_cells_and_figures() {
    let folder = TestFolder::new();
    let page = write_page(&folder, 0, &["split-votes", "--seeds", "3"]);
    let parts = ["<th scope=\"rowgroup\"", "<th>published</th>", "<svg", "quorate table split-votes --seeds 3", "[[rows]]"];
    assert_contains(&page, &parts);
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn pages_escape_all_text() {
    let hostile = r#""</script></style></pre><script>alert(1)</script>@@script@@\"'&\u202E\u001B]]>\\}""#;
    let folder = TestFolder::with_hostile_texts(hostile, r#""<b>&\"</td>\u202E""#);
    for command in ["run hostile.toml --out r", "sweep hostile.toml --vary nodes=3,4 --seeds 2 --out s"] {
        assert!(folder.run(&words(command)).status <= 1, "{command}");
    }
    for (subject, status) in [("hostile.toml", 1), ("r", 1), ("s", 0), ("table.toml", 0)] {
        let page = write_page(&folder, status, &[subject]);
        assert!(!page.contains("<script>alert") && !page.contains("<b>&") && !page.contains(['\u{202e}', '\u{1b}']), "{subject}");
        assert_contains(&page, &["&lt;/script&gt;&lt;/style&gt;&lt;/pre&gt;&lt;script&gt;alert(1)&lt;/script&gt;@@script@@"]);
        assert!(page.matches("</script>").count() <= 2, "{subject}");
    }
}

#[test]
fn check_writes_a_page_for_each_failing_scenario() {
    let folder = TestFolder::new();
    let args = ["check", "commit/partition", "commit/conflict", "--set", "variant=unilateral-abort", "--report", "pages"];
    assert_eq!(folder.run(&args).status, 1);
    let page = folder.read("pages/01-partition-between-phases.html");
    assert_contains(
        &page,
        &["<strong>failed</strong> over", "quorate run commit/partition --seed 1 --set variant=unilateral-abort"],
    );
}

#[test]
fn impossible_reports_are_rejected_with_help() {
    let folder = TestFolder::new();
    fs::create_dir(folder.path("empty")).unwrap();
    folder.run(&["run", "gossip/push", "--out", "r"]);
    let cases: &[(&[&str], i32, &str)] = &[
        (&["empty"], 2, "no result found (report.json or sweep.json); create one with quorate run FILE --out DIR"),
        (&["gossip/pusch"], 4, "did you mean gossip/push?"),
        (&["split-vote"], 2, "did you mean split-votes?"),
        (&["r", "--seeds", "3"], 2, "this is a stored result, so --seeds has no effect"),
        (&["split-votes", "--seed", "3"], 2, "so --seed has no effect"),
    ];
    for (args, status, message) in cases {
        let output = folder.run(&[&["report"], *args, &["--out", "x.html"]].concat());
        common::check(&output, *status, &[message]);
        assert!(!folder.path("x.html").exists(), "{args:?}");
    }
}

#[test]
fn pages_have_the_citation_of_the_repository() {
    let folder = TestFolder::new();
    let page = write_page(&folder, 0, &["gossip/push", "--seed", "1", "--seeds", "1", "--set", "nodes=3"]);
    let citation = fs::read_to_string(common::root().join("CITATION.cff")).unwrap();
    let citation_field =
        |key: &str| citation.lines().find_map(|line| line.trim().strip_prefix(key)).unwrap().trim().trim_matches('"').to_string();
    let [author, title, version] = ["- name:", "title:", "version:"].map(citation_field);
    assert_contains(&page, &[&format!("{author}. {title}. Version {version}")]);
}
