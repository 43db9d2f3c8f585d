//! `quorate show`: prints a scenario with its defaults filled in and its referenced files inlined, or as it is written.

use crate::built_in::library::{self, portable_path};
use crate::flags::{ScenarioFormat, ShowFlags};
use crate::loading::written_keys::{parse_keys, with_protocol_of, written_keys};
use crate::loading::{Loader, ScenarioInput, scenario_file};
use crate::sweeps::request::key_of;
use crate::terminal::{CliError, SourceTexts, Status, json_text, print, print_raw, print_to_stderr};
use quorate_harness::hosted::{FOLDER, PYTHON};
use quorate_harness::options::OptionValue;
use quorate_run::describe::option_text;
use quorate_scenario::escape;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::{with_defaults, with_paths};
use quorate_scenario::text::SOURCE_BYTES_MAX;
use quorate_scenario::text::short_keys::stands_for;
use std::path::Path;

/// Prints the scenario. If inlining a recorded text-editing session would exceed the size limit for scenarios, prints the path
/// of the session instead.
pub(crate) fn print_scenario(loader: &Loader, flags: &ShowFlags) -> Result<Status, CliError> {
    if flags.source {
        return print_source(&flags.file, flags.protocol_of.as_deref());
    }
    let mut sets = flags.set.clone();
    if let Some(seed) = flags.seed {
        sets.retain(|set| set.split('=').next().map(str::trim) != Some("seed"));
        sets.push(format!("seed={seed}"));
    }
    let (mut plan, texts) = ScenarioInput::new(loader, &flags.file, &sets).load_with_texts()?;
    // The copy must find a program from any folder, unless the scenario is in the current one.
    let folder = flags.file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let table = format!("protocol.{}.", plan.protocol.name);
    let moves_code = |set: &String| {
        let key = key_of(set);
        let sets_option = |option: &str| stands_for(key, &format!("{table}{option}"));
        let is_option = key.starts_with(&table) || plan.protocol.options.iter().any(|field| sets_option(field.name));
        is_option && plan.protocol.starts_programs && !library::is_built_in(&flags.file)
            || [PYTHON, FOLDER].into_iter().any(sets_option)
    };
    if let Some(folder) = folder.filter(|_| plan.protocol.has_outside_code && !sets.iter().any(moves_code)) {
        let folder = portable_path(&library::join(folder, &plan.options.text(FOLDER)));
        sets.push(format!("{table}{FOLDER}={}", serde_json::Value::from(folder.as_str())));
        plan.options.set_value(FOLDER, OptionValue::Text(folder));
    }
    plan.relocate_traces(|file| portable_path(Path::new(file)));
    let overrides = scenario_file::overrides(&sets)?;
    let invalid = |errors| CliError::InvalidFile(errors, Box::new(texts.clone()));
    let format_plan = |plan: &Plan| match flags.format {
        ScenarioFormat::Toml => {
            with_defaults(plan, &texts.source(), &overrides).map(|text| text + &preset_comments(plan)).map_err(invalid)
        }
        ScenarioFormat::Json => Ok(json_text(&plan.to_json())),
    };
    let mut text = format_plan(&plan)?;
    if text.len() > SOURCE_BYTES_MAX && replace_session_by_path(&mut plan) {
        text = format_plan(&plan)?;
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

/// Lists what presets set. As keys, these values would keep a copy from following a change of its preset.
fn preset_comments(plan: &Plan) -> String {
    let values = plan.protocol.rules().preset_values(plan.protocol.options, &plan.options_of(plan.seed));
    let split = |path: &'static str| path.rsplit_once('.').unwrap_or(("", path));
    let mut text = String::new();
    for table in values.chunk_by(|(first, _), (second, _)| split(first).0 == split(second).0) {
        text += &format!("\n# The preset of [protocol.{}.{}] sets:\n", plan.protocol.name, split(table[0].0).0);
        text.extend(table.iter().map(|(path, value)| format!("#   {} = {}\n", split(path).1, option_text(value))));
    }
    text
}

/// Prints the file with its comments. Only the paths of included files change, so that a copy works in any folder.
fn print_source(file: &Path, protocol_of: Option<&Path>) -> Result<Status, CliError> {
    let (texts, folder) = (SourceTexts::read(file)?, file.parent().unwrap_or(Path::new("")));
    let text = with_paths(&texts.source(), |path| portable_path(&library::join(folder, path)));
    let mut text = text.map_err(|errors| CliError::InvalidFile(errors, Box::new(texts)))?;
    if let Some(other) = protocol_of {
        text = with_protocol_of(parse_keys(file, &text)?, &written_keys(other)?).to_string();
    }
    // `print` would escape the carriage returns of a file from Windows.
    print_raw(&escape::log(&escape::json(&text)))?;
    Ok(Status::Held)
}

/// Replaces the inlined editing session with the path of its file. Returns whether anything was replaced.
fn replace_session_by_path(plan: &mut Plan) -> bool {
    let Some(session) = &mut plan.trace else { return false };
    let Some(file) = &session.file else { return false };
    session.written = portable_path(Path::new(file));
    true
}
