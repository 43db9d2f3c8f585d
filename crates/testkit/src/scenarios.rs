//! Loads the files in `scenarios/` with the protocols of one family.

use quorate_harness::registry::{Family, Registry};
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Override, Source, required_files};
use std::fs;
use std::path::Path;

/// `name` is relative to `scenarios/`. Each of `changes` is a `KEY=VALUE`, as for `--set`, but a bound with `if unchanged`
/// still applies.
pub(crate) fn load(family: &Family, name: &str, changes: &[String]) -> Plan {
    try_load(family, name, changes).unwrap_or_else(|errors| panic!("{errors}"))
}

pub(crate) fn try_load(family: &Family, name: &str, changes: &[String]) -> Result<Plan, String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios").join(name);
    let bytes = fs::read(&path).unwrap_or_else(|error| panic!("scenarios/{name}: {error}"));
    let source = Source { name: format!("scenarios/{name}"), bytes: &bytes };
    let overrides: Vec<Override> = changes.iter().map(|change| Override::parse(change).expect("KEY=VALUE")).collect();
    let mut files = Files::default();
    // If this fails, so does parsing, with a better message.
    for file in required_files(&source, &overrides).unwrap_or_default() {
        let included = path.with_file_name(&file.path);
        files.add(file, included.display().to_string(), fs::read(&included).map_err(|error| error.to_string()));
    }
    let registry = Registry::new().and_family(family);
    parse_with(&registry, &source, &overrides, &files).map(Plan::ignoring_changes).map_err(|errors| errors.plain(&source, &files))
}
