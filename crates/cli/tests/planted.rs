//! Tests that every planted mistake (a protocol variant with one deliberate bug) is caught by the scenario and seed that
//! `scenarios/planted.tsv` lists. `QUORATE_BLESS=1 cargo test -p quorate --test planted` replaces outdated seeds.

mod common;

use common::items;
use serde_json::Value;

/// The column `own` says whether the scenario runs the protocol without an override.
const TSV_HEADER: &str = "protocol\tvariant\tscenario\tseed\town\n";

/// Maximum number of seeds to search.
const SEEDS_MAX: u32 = 1_000;

#[test]
fn every_planted_mistake_is_caught_by_its_listed_run() {
    let path = common::root().join("scenarios/planted.tsv");
    let bless = common::is_blessing();
    let listed = std::fs::read_to_string(&path).unwrap_or_default();
    let mut lines = String::from(TSV_HEADER);
    for protocol in common::json(&["list", "protocols", "--format", "json"]).as_array().unwrap() {
        let name = protocol["name"].as_str().unwrap();
        for planted in items(&protocol["variants"]) {
            let variant = planted["name"].as_str().unwrap();
            let listed_line = listed.lines().find(|line| line.starts_with(&format!("{name}\t{variant}\t")));
            let catching_line = listed_line.filter(|line| {
                let [_, _, scenario, seed, _] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
                first_violation(scenario, name, planted, seed.parse().unwrap(), 1).is_some()
            });
            let line = match (catching_line, bless) {
                (Some(line), _) => line.to_string(),
                (None, true) => {
                    find_catching_run(protocol, planted).unwrap_or_else(|| panic!("no scenario catches {variant} of {name}"))
                }
                (None, false) => panic!("{variant} of {name} is not caught by {listed_line:?}; use QUORATE_BLESS=1"),
            };
            lines += &format!("{line}\n");
        }
    }
    if bless {
        std::fs::write(&path, &lines).unwrap();
    } else {
        assert_eq!(lines, listed, "{} names a variant that does not exist", path.display());
    }
}

/// Searches for a scenario and seed that catch a planted mistake, and returns them as a line of `planted.tsv`. Tries the
/// protocol's swarm (random faults) and museum (known bugs) scenarios, or all its scenarios if it has neither.
fn find_catching_run(protocol: &Value, planted: &Value) -> Option<String> {
    let (name, variant) = (protocol["name"].as_str().unwrap(), planted["name"].as_str().unwrap());
    let files: Vec<&str> = items(&protocol["scenarios"]).iter().map(|file| file.as_str().unwrap()).collect();
    let is_preferred = |file: &&str| file.ends_with("swarm.toml") || file.starts_with("museum/");
    let preferred: Vec<&str> = files.iter().copied().filter(is_preferred).collect();
    let files = if preferred.is_empty() { files } else { preferred };
    // Try a few seeds of every scenario before many seeds of any, which usually finds a run sooner.
    [10, 100, SEEDS_MAX].into_iter().find_map(|seed_count| {
        files.iter().find_map(|file| {
            let scenario = file.trim_end_matches(".toml");
            let seed = first_violation(scenario, name, planted, 1, seed_count)?;
            let is_default = if runs_by_default(scenario, name) { "yes" } else { "no" };
            Some(format!("{name}\t{variant}\t{scenario}\t{seed}\t{is_default}"))
        })
    })
}

/// Whether the scenario runs this protocol without an override.
fn runs_by_default(scenario: &str, protocol: &str) -> bool {
    let text = std::fs::read_to_string(common::scenario(&format!("{scenario}.toml"))).unwrap();
    text.lines().any(|line| line == format!("[protocol.{protocol}]") || line == format!("protocol = \"{protocol}\""))
}

/// Runs `seed_count` seeds from `first_seed`. Returns the first seed that violates a check, or that fails an expectation on the
/// variant's `caught_by` metric.
fn first_violation(scenario: &str, protocol: &str, planted: &Value, first_seed: u64, seed_count: u32) -> Option<u64> {
    let (variant, caught_by) = (planted["name"].as_str().unwrap(), planted["caught_by"].as_str().unwrap());
    let (file, variant) = (common::scenario(&format!("{scenario}.toml")), format!("variant={variant}"));
    let (first_seed, seed_count) = (first_seed.to_string(), seed_count.to_string());
    let mut flags = vec!["run", &file, "--set", &variant, "--seed", &first_seed, "--seeds", &seed_count, "--format", "json"];
    let protocol_override = format!("protocol={protocol}");
    if !runs_by_default(scenario, protocol) {
        flags.extend(["--set", &protocol_override]);
    }
    let report = common::run(&flags).json();
    let is_about_catching_metric = |expectation: &&Value| expectation["text"].as_str().unwrap().starts_with(caught_by);
    let expectations = items(&report["expectations"]).iter().filter(is_about_catching_metric);
    let results = items(&report["checks"]).iter().chain(expectations);
    results.filter_map(|result| result["first_failed_seed"].as_u64()).min()
}
