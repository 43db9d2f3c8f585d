//! Tests the filters of `quorate list`, its output on a terminal, and that `describe` knows what it prints.

use crate::common::{TestFolder, assert_contains, assert_fits_80_columns, check, items, json, run, select, words};
use serde_json::Value;

fn names(entries: &Value) -> Vec<&str> {
    items(entries).iter().map(|entry| entry["name"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn describe_knows_every_name_of_every_list() {
    let folder = TestFolder::new();
    let error = folder.run(&["list", "?"]).stderr;
    let lists = error.split_once("[possible values: ").unwrap().1.split_once(']').unwrap().0;
    for list in select(lists.split(", "), |list| ["faults", "matrices", "servers"].contains(list)) {
        let listed = folder.json(&["list", list]);
        assert!(!names(&listed).is_empty(), "{list}");
        assert!(list != "scenarios" || names(&listed).contains(&"gossip/push-pull-100"));
        let described = folder.json(&[&["describe"], &names(&listed)[..]].concat());
        // The descriptions are in the order of the names. A key such as `faults.crash` is described as the fault `crash`.
        let mut descriptions = items(&described).iter();
        for entry in items(&listed) {
            let name = entry["name"].as_str().unwrap();
            let is_fault = |other: &Value| {
                ["faults.", "nemesis."].iter().any(|section| name.strip_prefix(section) == other["name"].as_str())
            };
            let is_same = |other: &Value| other["name"] == name && other["summary"] == entry["summary"];
            assert!(descriptions.any(|other| is_same(other) || is_fault(other)), "{list}: {name}");
        }
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn describe_explains_scenarios_and_matrices() {
    let matrices = json(&words("list matrices --format json"));
    let text = run(&["describe", "raft/leader-crash", names(&matrices)[0]]).success();
    assert_contains(&text, &["raft/leader-crash: a scenario\n", "quorate run raft/leader-crash\n", ": a latency matrix\n"]);
    assert_fits_80_columns(&text);
    check(&run(&words("describe raft raft/leader-crsh")), 2, &["did you mean raft/leader-crash?"]);
    check(&run(&words("describe or-set g-set --laws")), 2, &["only one name"]);
}

#[test]
fn filters_choose_the_same_entries_in_text_and_json() {
    let cases = [
        ("protocols --family consensus", "raft", "gossip"),
        ("protocols CONSENSUS", "raft", "gossip"),
        ("checks --family commit", "atomic-agreement", "mutual-exclusion"),
        ("metrics election --family consensus", "raft.elections", "messages.total"),
        ("faults clock", "clock-jump", "crash"),
        ("tables published raft", "raft-elections", "rumors"),
    ];
    for (filter, present, absent) in select(cases, |(filter, ..)| filter.contains("--family")) {
        let command = [&["list"], &words(filter)[..]].concat();
        let entries = json(&[&command[..], &["--format", "json"]].concat());
        let names = names(&entries);
        assert!(names.contains(&present) && !names.contains(&absent), "{filter}: {names:?}");
        let text = run(&command).success();
        let rows = text.lines().take_while(|line| !line.is_empty()).filter(|line| !line.starts_with(' '));
        assert_eq!(rows.map(|line| words(line)[0]).collect::<Vec<_>>(), names, "{filter}");
    }
}

#[test]
fn a_filter_that_finds_nothing_says_why() {
    for (filter, status, message, printed) in [
        ("faults cheese", 0, "faults mentions cheese", ""),
        ("faults cheese --format json", 0, "faults mentions cheese", "[]\n"),
        ("protocols --family cheese", 2, "write one of byzantine, ", ""),
        ("scenarios --family raft", 2, "write --family consensus", ""),
        ("faults --family consensus", 2, "faults belong to no family", ""),
    ] {
        let output = run(&[&["list"], &words(filter)[..]].concat());
        check(&output, status, &[message]);
        assert_eq!(output.stdout, printed, "{filter}");
    }
}

/// Runs a command whose standard output is a new terminal of this size.
#[cfg(target_os = "linux")]
fn on_terminal(line: &str, columns: u16, rows: u16) -> String {
    use std::io::Read;
    use std::os::fd::FromRawFd;
    let (mut reader, mut writer) = (0, 0);
    let size = libc::winsize { ws_row: rows, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    // SAFETY: the pointers are valid or null, and nothing else owns the two new descriptors.
    let (mut reader, writer) = unsafe {
        assert_eq!(libc::openpty(&raw mut reader, &raw mut writer, std::ptr::null_mut(), std::ptr::null(), &raw const size), 0);
        // The processes of other tests must not keep the terminal open.
        assert_eq!(libc::fcntl(writer, libc::F_SETFD, libc::FD_CLOEXEC), 0);
        (std::fs::File::from_raw_fd(reader), std::fs::File::from_raw_fd(writer))
    };
    let mut child = crate::common::quorate(&words(line)).stdout(writer).spawn().unwrap();
    let mut bytes = Vec::new();
    // A terminal reports its end as an error.
    assert_eq!(reader.read_to_end(&mut bytes).unwrap_err().raw_os_error(), Some(libc::EIO));
    assert!(child.wait().unwrap().success(), "{line}");
    String::from_utf8(bytes).unwrap().replace("\r\n", "\n")
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow unless the command is optimised"]
fn a_terminal_gets_one_screen_unless_it_asks_for_all() {
    let cases = [
        ("list metrics", 80, 24, "quorate list metrics --all\n"),
        ("list checks raft", 60, 20, "quorate list checks raft --all\n"),
        ("table", 120, 40, "quorate list tables --all\n"),
    ];
    for (line, columns, rows, advice) in crate::common::sample(1, cases) {
        let text = on_terminal(line, columns, rows);
        let height: usize = text.lines().map(|line| line.chars().count().div_ceil(columns.into()).max(1)).sum();
        assert!(height < rows.into() && text.contains(advice), "{text}");
    }
    for line in crate::common::sample(1, ["list metrics --all", "list metrics --format json", "list latencies"]) {
        assert_eq!(on_terminal(line, 80, 24), run(&words(line)).stdout, "{line}");
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn words_match_the_comments_and_the_lesson_of_a_scenario() {
    for phrase in ["figure 8", "by counting replicas"] {
        assert!(run(&["list", "scenarios", phrase]).success().contains("museum/raft-fig8"), "{phrase}");
    }
}

/// The derive lowers the first letter of a choice's comment, so that comment must not begin with a name.
#[test]
fn choices_keep_the_capitals_of_names() {
    let schema = std::fs::read_to_string(crate::common::root().join("scenarios/scenario.schema.json")).unwrap();
    for lowered in ["pedersen ", "envoy with", "fugue, a", "redis's", "alice sends"] {
        assert!(!schema.contains(lowered), "{lowered}");
    }
}
