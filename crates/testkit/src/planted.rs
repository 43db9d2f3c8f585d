//! Tests that every planted mistake (a protocol variant with one deliberate bug) is caught by the scenario and seed that the
//! family's `planted.tsv` lists. `QUORATE_BLESS=1` replaces outdated seeds.

use crate::golden::{assert_golden, is_blessing};
use crate::{Suite, is_thorough, sample, scenarios};
use quorate_harness::judge::Status;
use quorate_harness::mistakes::Variant;
use quorate_harness::registry::{Family, Protocol};
use quorate_run::run::{Verify, run_seed};
use std::ops::RangeInclusive;

/// The column `own` says whether the scenario runs the protocol without an override.
const TSV_HEADER: &str = "protocol\tvariant\tscenario\tseed\town\n";

/// The small size runs only the first mistake listed with [`Suite::quick_scenario`], and requires a line for the others.
/// `scripts/check-golden` runs those.
pub fn every_planted_mistake_is_caught_by_its_listed_run(suite: &Suite) {
    let path = suite.folder().join("planted.tsv");
    let golden = std::fs::read_to_string(&path).unwrap_or_default();
    let mut lines = String::from(TSV_HEADER);
    let quick_scenario = suite.quick_scenario_name();
    let mut run_count = 0;
    for protocol in suite.family.protocols {
        for variant in protocol.variants {
            let mistake = PlantedMistake { family: suite.family, protocol, variant };
            let listed = suite.family.planted_run(protocol.name, variant.name);
            let is_quick = run_count == 0 && listed.is_some_and(|run| run.scenario == quick_scenario);
            let is_run = is_thorough() || is_blessing() || is_quick;
            let start = format!("{}\t{}\t", protocol.name, variant.name);
            if let Some(line) = golden.lines().find(|line| line.starts_with(&start)).filter(|_| !is_run) {
                lines += &format!("{line}\n");
                continue;
            }
            run_count += 1;
            let case = format!("{} of {}", variant.name, protocol.name);
            lines += &listed.and_then(|run| mistake.first_catch(run.scenario, run.seed..=run.seed)).unwrap_or_else(|| {
                assert!(is_blessing(), "{case} is not caught by {listed:?}; use QUORATE_BLESS=1");
                mistake.search(listed.map(|run| run.scenario)).unwrap_or_else(|| panic!("no scenario catches {case}"))
            });
        }
    }
    assert_golden(&path, &lines);
    assert!(run_count > 0 || lines == TSV_HEADER, "{quick_scenario} catches no listed mistake; change `quick_scenario`");
}

/// Each case names a swarm of the family without `-swarm`, a planted mistake, and a check that it violates within 100 seeds.
pub fn assert_swarms_violate(suite: &Suite, cases: &[(&str, &str, &str)]) {
    for (swarm, variant, check) in sample(1, cases) {
        let file = format!("{}/{swarm}-swarm.toml", suite.family.name);
        let plan = scenarios::load(suite.family, &file, &[format!("variant={variant}")]);
        let is_caught = (1..=100).any(|seed| {
            let report = run_seed(&plan, seed, Verify::IfExpected).unwrap_or_else(|failure| panic!("{file}: {failure}"));
            report.checks.has(check, Status::Violated)
        });
        assert!(is_caught, "{check} misses {variant}");
    }
}

struct PlantedMistake {
    family: &'static Family,
    protocol: &'static Protocol,
    variant: &'static Variant,
}

impl PlantedMistake {
    /// Searches for a run that catches the mistake. A mistake stays in its `listed` scenario if that is in the museum (known
    /// bugs). Otherwise tries the protocol's swarms (random faults) and museum, or all its scenarios if it has neither.
    fn search(&self, listed: Option<&str>) -> Option<String> {
        let all: Vec<&str> = self.protocol.scenarios.iter().map(|file| file.trim_end_matches(".toml")).collect();
        let mut preferred = all.clone();
        preferred.retain(|name| name.ends_with("swarm") || name.starts_with("museum/"));
        let candidates = match listed {
            Some(name) if name.starts_with("museum/") => vec![name],
            _ if preferred.is_empty() => all,
            _ => preferred,
        };
        // Try a few seeds of every scenario before many seeds of any, which usually finds a run sooner.
        [1..=10, 11..=100, 101..=1_000]
            .into_iter()
            .find_map(|seeds| candidates.iter().find_map(|name| self.first_catch(name, seeds.clone())))
    }

    /// Finds the first seed that violates the variant's `caught_by` check, or fails an expectation on that metric. Returns the
    /// run as a line of `planted.tsv`.
    fn first_catch(&self, scenario: &str, mut seeds: RangeInclusive<u64>) -> Option<String> {
        let (file, protocol, variant) = (format!("{scenario}.toml"), self.protocol.name, self.variant.name);
        let changes = [format!("variant={variant}"), format!("protocol={protocol}")];
        let own = scenarios::try_load(self.family, &file, &changes[..1]).ok().filter(|plan| plan.protocol.name == protocol);
        let is_own = own.is_some();
        let plan = own.unwrap_or_else(|| scenarios::load(self.family, &file, &changes));
        let seed = seeds.find(|seed| {
            let report = run_seed(&plan, *seed, Verify::IfExpected).unwrap_or_else(|failure| panic!("{file}: {failure}"));
            let mut expectations = plan.expectations.iter().zip(&report.expectations);
            report.checks.has(self.variant.caught_by, Status::Violated)
                || expectations.any(|(expected, verdict)| expected.text.starts_with(self.variant.caught_by) && verdict.failed > 0)
        })?;
        Some(format!("{protocol}\t{variant}\t{scenario}\t{seed}\t{}\n", if is_own { "yes" } else { "no" }))
    }
}
