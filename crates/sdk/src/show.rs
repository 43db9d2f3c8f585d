//! `quorate show`: prints a scenario with all defaults filled in and all referenced files inlined.

use crate::flags::{ScenarioFormat, ShowFlags};
use crate::library;
use crate::output::{CliError, Status, json_text, print, print_to_stderr};
use crate::scenario_file;
use quorate_harness::registry::Registry;
use quorate_lab::describe::plan_to_toml;
use quorate_lab::plan::Plan;
use quorate_lab::text::SOURCE_BYTES_MAX;
use std::path::Path;

/// Prints the scenario. If inlining a recorded text-editing session would exceed the size limit for scenarios, prints the path
/// of the session instead.
pub(crate) fn print_scenario(registry: &Registry, flags: &ShowFlags) -> Result<Status, CliError> {
    let mut plan = scenario_file::load(registry, &flags.file, &flags.set)?;
    plan.seed = flags.seed.unwrap_or(plan.seed);
    let format_plan = |plan: &Plan| match flags.format {
        ScenarioFormat::Toml => plan_to_toml(plan),
        ScenarioFormat::Json => json_text(&plan.to_json()),
    };
    let mut text = format_plan(&plan);
    if text.len() > SOURCE_BYTES_MAX && replace_session_by_path(&mut plan)? {
        text = format_plan(&plan);
    }
    if text.len() > SOURCE_BYTES_MAX {
        let (length, length_max) = (text.len(), SOURCE_BYTES_MAX);
        print_to_stderr(&format!(
            "warning: with its included files, this scenario has {length} bytes, but scenarios over {length_max} bytes cannot be read\n"
        ));
    }
    print(&text)?;
    Ok(Status::Held)
}

/// Replaces the inlined editing session with the path of its file. Returns whether anything was replaced.
fn replace_session_by_path(plan: &mut Plan) -> Result<bool, CliError> {
    let Some(session) = &mut plan.trace else { return Ok(false) };
    let Some(file) = &session.file else { return Ok(false) };
    let path = Path::new(file);
    session.written = match library::read(path) {
        Some(_) => file.clone(),
        None => std::path::absolute(path).map_err(|error| CliError::io("find", path, &error))?.display().to_string(),
    };
    Ok(true)
}
