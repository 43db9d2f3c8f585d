//! `quorate new`: writes a commented scenario, a node to test, a test of a server, or an example protocol in Rust or Python.

mod copy;
mod modules;
mod new_crate;
mod new_program;
mod new_python;
mod new_server;

use crate::built_in::library::file_argument;
use crate::files::write_new_file;
use crate::flags::{NewFlags, ProtocolLanguage};
use crate::terminal::{CliError, Status, print, print_to_stderr, program, shell_quoted};
use new_crate::new_crate;
use new_program::new_program;
use new_python::{new_exercise, new_python};
use new_server::{new_library, new_server};
use quorate_harness::registry::Registry;
use quorate_run::describe::starter::starter;
use quorate_run::describe::{Template, template_from};
use std::path::{Path, absolute};

/// Writes a starter for a protocol or, with `--crate`, a new crate.
pub(crate) fn write_template(registry: &Registry, flags: &NewFlags) -> Result<Status, CliError> {
    if let Some(original) = &flags.from {
        let language = flags.protocol_in.or(flags.is_crate.then_some(ProtocolLanguage::Rust));
        return copy::new_copy(registry, &flags.name, original, language).map(|()| Status::Held);
    }
    if let Some(exercise) = &flags.exercise {
        return new_exercise(&flags.name, exercise).map(|()| Status::Held);
    }
    if flags.protocol_in == Some(ProtocolLanguage::Python) {
        return new_python(&flags.name).map(|()| Status::Held);
    }
    if flags.is_crate || flags.protocol_in == Some(ProtocolLanguage::Rust) {
        return new_crate(registry, &flags.name).map(|()| Status::Held);
    }
    if let Some(language) = flags.language {
        return new_program(&flags.name, language).map(|()| Status::Held);
    }
    if let Some(library) = &flags.library {
        return new_library(&flags.name, library).map(|()| Status::Held);
    }
    if let Some(server) = &flags.server {
        return new_server(&flags.name, server).map(|()| Status::Held);
    }
    let protocol = flags.protocol.as_ref().and_then(|name| registry.find(name)).expect("clap accepts only registered protocols");
    if protocol.starts_programs {
        let command = format!("{} new {} --language python", program(), shell_quoted(&flags.name));
        return Err(CliError::Input(format!(
            "that scenario needs a program; write one with {command}, or see {} test --help",
            program()
        )));
    }
    let schema = flags.out.as_deref().and_then(schema_path);
    let examples: Vec<&[u8]> = protocol.scenarios.iter().filter_map(|name| crate::built_in::bundle::get().file(name)).collect();
    let generate = if flags.full { template_from } else { starter };
    let text = generate(&Template { registry, name: &flags.name, protocol, schema: schema.as_deref() }, &examples)
        .map_err(|errors| CliError::Input(errors.problems.first().map_or_else(String::new, ToString::to_string)))?;
    match &flags.out {
        None => print(&text)?,
        Some(out) => {
            write_new_file(out, &text)?;
            print_to_stderr(&format!("wrote {0}; run it with: {1} run {0}\n", file_argument(out), program()));
        }
    }
    Ok(Status::Held)
}

const SCHEMA_FILE: &str = "scenario.schema.json";

/// Finds the schema in the nearest ancestor folder and returns its path relative to `file`, for editors to use.
fn schema_path(file: &Path) -> Option<String> {
    let file = absolute(file).ok()?;
    let mut parent_prefix = String::new();
    for folder in file.ancestors().skip(1) {
        if folder.join(SCHEMA_FILE).is_file() {
            return Some(format!("{parent_prefix}{SCHEMA_FILE}"));
        }
        parent_prefix.push_str("../");
    }
    None
}
