//! Golden files of a family. A digest is a hash of everything that happened in a run. `tests/golden-digests.txt` lists one per
//! scenario, which must be the same in all builds and on all platforms. Say in the commit message why digests changed.

use crate::{Suite, is_thorough, scenarios};
use quorate_harness::options::Field;
use quorate_run::run::{Verify, run_seed};
use quorate_scenario::expect::VerdictStatus;
use std::fs;
use std::path::Path;

/// The small size runs only [`Suite::quick_scenario`], and requires a line for the others. `scripts/check-golden` runs those.
pub fn digests_of_all_scenarios_are_unchanged(suite: &Suite) {
    let mut names: Vec<&str> = suite.family.protocols.iter().flat_map(|protocol| protocol.scenarios).copied().collect();
    names.sort_unstable();
    let path = suite.folder().join("tests/golden-digests.txt");
    let golden = fs::read_to_string(&path).unwrap_or_default();
    let quick_file = format!("{}.toml", suite.quick_scenario_name());
    assert!(names.contains(&quick_file.as_str()), "{quick_file} is no scenario of the family; set `quick_scenario` to one");
    let mut digests = String::new();
    for name in names {
        let listed = golden.lines().find(|line| line.split(' ').next() == Some(name));
        let is_run = is_thorough() || name == quick_file || (is_blessing() && !suite.slow_scenarios.contains(&name));
        if let Some(line) = listed.filter(|_| !is_run) {
            digests += &format!("{line}\n");
            continue;
        }
        let plan = scenarios::load(suite.family, name, &[]);
        let report = run_seed(&plan, plan.seed, Verify::IfExpected).unwrap_or_else(|failure| panic!("{name}: {failure}"));
        // One run cannot decide a rate, so this is the verdict on everything else.
        assert_eq!(report.row().verdict, VerdictStatus::Held, "{name}: {:?}", report.failures());
        digests += &format!("{name} {}\n", report.outcome.digest);
    }
    assert_golden(&path, &digests);
}

/// The derives make these names from Rust identifiers, so a renamed field or variant could break users' files unnoticed.
pub fn names_in_scenarios_and_reports_are_unchanged(suite: &Suite) {
    let mut lines = String::new();
    for protocol in suite.family.protocols {
        let options: Vec<String> = protocol.options.iter().map(option_with_choices).collect();
        let groups: [(&str, Vec<&str>); 7] = [
            ("options", options.iter().map(String::as_str).collect()),
            ("variants", protocol.variants.iter().map(|variant| variant.name).collect()),
            ("checks", protocol.checks.iter().map(|check| check.name).collect()),
            ("checks of cost", protocol.cost_checks.iter().map(|check| check.name).collect()),
            ("metrics", protocol.metrics.iter().map(|metric| metric.name).collect()),
            ("kinds", protocol.kinds.iter().map(|kind| kind.name).collect()),
            ("facts", protocol.facts.iter().map(|fact| fact.name).collect()),
        ];
        for (group, names) in groups.iter().filter(|(_, names)| !names.is_empty()) {
            lines += &format!("{} {group}: {}\n", protocol.name, names.join(" "));
        }
    }
    assert_golden(&suite.folder().join("tests/golden-names.txt"), &lines);
}

fn option_with_choices(field: &Field) -> String {
    let choices = field.choices();
    choices.iter().fold(field.name.to_string(), |text, choice| format!("{text} {}={}", field.name, choice.name))
}

/// Whether `QUORATE_BLESS=1` is set, which makes the tests update golden files instead of comparing with them.
pub fn is_blessing() -> bool {
    std::env::var_os("QUORATE_BLESS").is_some_and(|value| value == "1")
}

/// Asserts that a golden file has this content. With `QUORATE_BLESS=1`, updates the file first.
#[track_caller]
pub fn assert_golden(path: &Path, content: &str) {
    let golden = fs::read_to_string(path).unwrap_or_default();
    // Writing an unchanged file would make cargo build the crate that includes it again.
    if content != golden && is_blessing() {
        return fs::write(path, content).unwrap_or_else(|error| panic!("{path:?}: {error}"));
    }
    let (new, old) = (Vec::from_iter(content.split_inclusive('\n')), Vec::from_iter(golden.split_inclusive('\n')));
    if let Some(index) = (0..new.len().max(old.len())).find(|&index| new.get(index) != old.get(index)) {
        let [new, old] = [new, old].map(|lines| lines.get(index).map_or("no line".to_string(), |line| format!("{line:?}")));
        panic!(
            "{}:{} differs; if that is intended, update it with QUORATE_BLESS=1\n  file:   {old}\n  result: {new}",
            path.display(),
            index + 1
        );
    }
}
