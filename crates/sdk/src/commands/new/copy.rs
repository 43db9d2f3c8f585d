//! `quorate new --from`: an editable copy of a built-in protocol, with a scenario that compares the two.

use super::modules::only_protocol;
use super::new_crate::{PROFILE, check_name, pinned_source, warn_of_origin};
use crate::built_in::bundle;
use crate::built_in::starters::{BASELINES, SCENARIO_FILE};
use crate::files::write_new_file;
use crate::flags::ProtocolLanguage;
use crate::terminal::{CliError, command_sequence, print_to_stderr, program};
use quorate_harness::registry::{Family, Registry};
use quorate_run::describe::Template;
use quorate_run::describe::comparison::comparison_with_original;
use std::fs;
use std::path::Path;

/// Each is a path and its content.
pub(super) type Files = Vec<(String, String)>;

const MAIN: &str = include_str!("../../../template/copy/main.rs.in");
const MANIFEST: &str = include_str!("../../../template/copy/Cargo.toml.in");

pub(super) fn new_copy(
    registry: &Registry,
    name: &str,
    original: &str,
    language: Option<ProtocolLanguage>,
) -> Result<(), CliError> {
    check_name(name, "protocol")?;
    if registry.find(name).is_some() {
        return Err(CliError::Input(format!("a protocol named {name} already exists; choose another name")));
    }
    let (files, edited, command) = match language {
        Some(ProtocolLanguage::Python) => {
            (model(name, original)?, "protocol.py", format!("{} run {SCENARIO_FILE} --allow-programs", program()))
        }
        Some(ProtocolLanguage::Rust) => (package(registry, name, original)?, "src/", format!("cargo run -- run {SCENARIO_FILE}")),
        None => {
            let choices = "add --crate for the source in Rust, or --protocol-in python for a short model";
            return Err(CliError::Input(format!("--from needs a language; {choices}")));
        }
    };
    write_folder(Path::new(name), &files)?;
    if language == Some(ProtocolLanguage::Rust) {
        warn_of_origin(name);
    }
    let commands = command_sequence(&[&format!("cd {name}"), &command]);
    print_to_stderr(&format!("wrote {name}/; edit {edited}, and compare it with {original}:\n  {commands}\n"));
    Ok(())
}

fn write_folder(folder: &Path, files: &Files) -> Result<(), CliError> {
    fs::create_dir(folder).map_err(|error| CliError::io("create", folder, &error))?;
    for (path, text) in files {
        let path = folder.join(path);
        let parent = path.parent().unwrap_or(folder);
        fs::create_dir_all(parent).map_err(|error| CliError::io("create", parent, &error))?;
        write_new_file(&path, text)?;
    }
    Ok(())
}

fn model(name: &str, original: &str) -> Result<Files, CliError> {
    let Some((_, files)) = BASELINES.iter().find(|(protocol, _)| *protocol == original) else {
        let names = Vec::from_iter(BASELINES.iter().map(|(protocol, _)| *protocol)).join(", ");
        return Err(CliError::Input(format!("{original:?} has no model in Python; write one of {names}, or try --crate")));
    };
    Ok(files.iter().map(|(path, text)| (path.to_string(), text.replace(&format!("my-{original}"), name))).collect())
}

/// Empty if the command does not have them.
fn sources(family: &Family) -> Files {
    let prefix = format!("sources/{}/", family.name);
    let file = |(path, bytes): &(&str, &[u8])| {
        Some((format!("src/{}", path.strip_prefix(&prefix)?.strip_suffix(".in")?), String::from_utf8_lossy(bytes).into_owned()))
    };
    bundle::get().files.iter().filter_map(file).collect()
}

/// The family, and the protocol's index in it.
fn find_original(original: &str) -> Result<(&'static Family, usize), CliError> {
    let families: Vec<&Family> = bundle::get().families.iter().copied().filter(|family| !sources(family).is_empty()).collect();
    let index_in = |family: &Family| family.protocols.iter().position(|protocol| protocol.name == original);
    families.iter().find_map(|family| Some((*family, index_in(family)?))).ok_or_else(|| {
        let names: Vec<&str> = families.iter().flat_map(|family| family.protocols).map(|protocol| protocol.name).collect();
        CliError::Input(match names.is_empty() {
            true => "this build has no source to copy; use the command quorate itself".to_string(),
            false => format!("there is no source of {original:?} to copy; write one of {}", names.join(", ")),
        })
    })
}

fn package(registry: &Registry, name: &str, original: &str) -> Result<Files, CliError> {
    let (family, index) = find_original(original)?;
    let protocol = &family.protocols[index];
    let examples: Vec<&[u8]> = protocol.scenarios.iter().filter_map(|file| bundle::get().file(file)).collect();
    let scenario = comparison_with_original(&Template { registry, name, protocol, schema: None }, &examples);
    let scenario = scenario.ok_or_else(|| CliError::Input(format!("no scenario can be called {name}; choose a shorter name")))?;
    let mut files = only_protocol(sources(family), name, original, index);
    let fill = |text: &str| text.replace("%NAME%", name).replace("%ORIGINAL%", original).replace("%FAMILY%", family.name);
    files.push(("src/main.rs".to_string(), fill(MAIN)));
    let manifest = fill(MANIFEST).replace("%SDK%", &pinned_source("sdk")).replace("%CRATES%", &dependencies(&files));
    files.push(("Cargo.toml".to_string(), manifest + PROFILE + &format!("package.quorate-{}.opt-level = 1\n", family.name)));
    files.push((SCENARIO_FILE.to_string(), scenario));
    Ok(files)
}

fn dependencies(files: &Files) -> String {
    let is_used = |name: &&str| files.iter().any(|(_, text)| text.contains(&format!("quorate_{name}::")));
    let families = bundle::get().families.iter().map(|family| family.name).filter(is_used);
    let shared = ["check", "derive", "engine", "harness"].map(|name| (name, name.to_string()));
    let crates = shared.into_iter().chain(families.map(|name| (name, format!("families/{name}"))));
    Vec::from_iter(crates.map(|(name, folder)| format!("quorate-{name} = {{ {} }}", pinned_source(&folder)))).join("\n")
}
