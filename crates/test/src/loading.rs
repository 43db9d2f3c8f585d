//! Reads a scenario and the files that it names.

use quorate_harness::registry::Registry;
use quorate_run::run::check_with_protocol;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::experiment::Design;
use quorate_scenario::text::{self, Errors, Files, Override, PathBase, Source};
use std::fs;
use std::path::Path;

/// Also returns the scenario's warnings.
pub(crate) fn load(registry: &Registry, path: &Path, overrides: &[Override]) -> Result<(Plan, Vec<String>), String> {
    let name = path.display().to_string();
    let bytes = fs::read(path).map_err(|error| format!("cannot read {name}: {error}"))?;
    let source = Source { name: name.clone(), bytes: &bytes };
    let describe = |errors: Errors| errors.plain(&source, &Files::default());
    let design = Design::of(&source, overrides).map_err(describe)?;
    let is_set = |key: &String| overrides.iter().any(|set| set.key == *key);
    if design.has_open_axis() || !design.vary.iter().all(|(key, _)| is_set(key)) {
        return Err(format!(
            "{name} has several points; choose one, as with set(\"case=NAME\") or set(\"AXIS=NAME\"), or depend on quorate-sdk"
        ));
    }
    let mut files = Files::default();
    for file in text::required_files(&source, overrides).map_err(describe)? {
        let included = match file.base {
            PathBase::Scenario => path.with_file_name("").join(&file.path),
            PathBase::Working => file.path.clone().into(),
        };
        files.add(file, included.display().to_string(), fs::read(&included).map_err(|error| error.to_string()));
    }
    let parsed = quorate_scenario::scenario::parse_with_warnings(registry, &source, overrides, &files);
    let (plan, mut warnings) = parsed.map_err(|errors| errors.plain(&source, &files))?;
    check_with_protocol(&plan).map_err(|failure| format!("{name}: {failure}"))?;
    warnings.extend(quorate_scenario::scenario::warnings(&plan, &source, overrides));
    Ok((plan, warnings))
}
