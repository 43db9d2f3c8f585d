//! Tests the simulator and the protocols of a family on random scenarios. `properties` says what must hold.
//!
//! The scenarios are numbered, and take the family's protocols in turn. `QUORATE_RANDOM_FIRST` and `QUORATE_RANDOM_COUNT` select
//! them. With `QUORATE_RANDOM_OUT=FOLDER`, which `scripts/random-scenarios` sets, the test reports in lines of JSON instead of
//! failing, and keeps the scenario that it is running in that folder, in case the process has to be ended.

mod bases;
mod dice;
mod document;
mod environment;
mod faults;
mod generator;
mod model;
mod properties;

use crate::{Suite, effort, is_thorough};
use dice::Dice;
use generator::Generator;
use properties::{Failure, NO_PANIC, Trial, without_numbers};
use quorate_harness::registry::Registry;
use serde_json::json;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

pub fn random_scenarios_have_all_properties(suite: &Suite) {
    let protocols = suite.family.protocols;
    let (first, count) = match (number_in("QUORATE_RANDOM_FIRST"), number_in("QUORATE_RANDOM_COUNT")) {
        // A generator first parses all scenarios of its protocol, so the small size takes the protocol with the fewest.
        (None, None) if !is_thorough() => {
            ((0..protocols.len()).min_by_key(|&index| protocols[index].scenarios.len()).unwrap_or(0) as u64, 1)
        }
        (first, count) => (first.unwrap_or(0), count.unwrap_or(protocols.len() as u64 * effort(1, 100))),
    };
    let folder = std::env::var_os("QUORATE_RANDOM_OUT").map(PathBuf::from);
    let registry = Registry::new().and_family(suite.family);
    let (mut generators, mut groups) = (BTreeMap::new(), BTreeMap::new());
    for number in first..first + count {
        let protocol = &protocols[(number % protocols.len() as u64) as usize];
        let generator = generators.entry(protocol.name).or_insert_with(|| Generator::new(suite, &registry, protocol));
        let mut dice = Dice::new(protocol.name, number);
        let scenario = generator.scenario(number, number / protocols.len() as u64, &mut dice);
        if let Some(path) = folder.as_ref().map(|folder| folder.join("running.toml")) {
            std::fs::write(&path, &scenario.text).unwrap_or_else(|error| panic!("{path:?}: {error}"));
        }
        let (mut counts, mut failures) = (BTreeMap::new(), Vec::new());
        let mut trial = Trial { registry: &registry, scenario: &scenario, counts: &mut counts, failures: &mut failures };
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| trial.test(&mut dice))) {
            let evidence = quorate_engine::panics::message_of(&*panic).to_string();
            failures.push(Failure { property: NO_PANIC, subject: without_numbers(&evidence), evidence, text: scenario.text });
        }
        if folder.is_some() {
            let failures = failures.iter().map(|Failure { property, subject, evidence, text }| {
                json!({ "property": property, "subject": subject, "evidence": evidence, "scenario": text })
            });
            let failures: Vec<_> = failures.collect();
            println!("\n{}", json!({ "number": number, "protocol": protocol.name, "tested": counts, "failures": failures }));
            continue;
        }
        for Failure { property, subject, evidence, text } in failures {
            let heading = format!("# {}, {property}, {subject}", protocol.name);
            groups.entry(heading).or_insert_with(|| format!("# {}\n{text}", evidence.replace('\n', "\n# ")));
        }
    }
    let examples = String::from_iter(groups.iter().map(|(heading, example)| format!("\n{heading}\n{example}")));
    assert!(groups.is_empty(), "random scenarios fail; give one of these files to `quorate run`:\n{examples}");
}

fn number_in(variable: &str) -> Option<u64> {
    let value = std::env::var_os(variable)?;
    Some(value.to_str().and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("{variable} must be a whole number")))
}
