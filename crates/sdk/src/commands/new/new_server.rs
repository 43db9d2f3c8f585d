//! `quorate new --server` and `--library`: copy a starter, or an entry of a museum, into a new folder.

use super::new_crate::{check_name, new_library_crate};
use crate::built_in::museum;
use crate::built_in::starters::{self, SCENARIO_FILE};
use crate::files::{create_folder, write_embedded_file};
use crate::terminal::{CliError, command_sequence, print_to_stderr, program};
use std::fs;
use std::path::Path;

pub(crate) fn new_server(name: &str, server: &str) -> Result<(), CliError> {
    let (files, old_name, seed) = match (starters::files(server), museum::files(server)) {
        (Some(files), _) => (files, format!("my-{server}"), String::new()),
        (None, files) => {
            let seed = museum::Entry::named(server).seed;
            let fallback = "with other program files or another PATH, other seeds fail; then try --seeds 50 --fail-fast";
            (files.expect("clap accepts only starters and entries"), server.to_string(), format!(" --seed {seed}\n{fallback}"))
        }
    };
    copy_starter(files, &old_name, name)?;
    let (install, program) = (starters::install(files).join("\n  "), program());
    let commands = command_sequence(&[&format!("cd {name}"), &format!("{program} run {SCENARIO_FILE} --allow-programs{seed}")]);
    print_to_stderr(&format!(
        "wrote {name}/; install the server from one source, and what the client needs:\n  {install}\n\
         then test it with:\n  {commands}\n"
    ));
    Ok(())
}

pub(crate) fn new_library(name: &str, library: &str) -> Result<(), CliError> {
    let mut libraries = starters::CRATES.iter().chain(starters::LIBRARIES);
    let (_, files) = libraries.find(|(known, _)| *known == library).expect("clap accepts only these");
    if starters::text_of(files, "Cargo.toml.in").is_some() {
        return new_library_crate(name, files);
    }
    copy_starter(files, library, name)?;
    let sources = starters::install(files);
    let install = sources.last().and_then(|line| line.split_once(": ")).map_or("pip install -r requirements.txt", |line| line.1);
    let commands =
        command_sequence(&[&format!("cd {name}"), install, &format!("{} check {SCENARIO_FILE} --allow-programs", program())]);
    print_to_stderr(&format!("wrote {name}/; test the library with:\n  {commands}\n"));
    Ok(())
}

fn copy_starter(files: starters::Files, old_name: &str, name: &str) -> Result<(), CliError> {
    check_name(name, "project")?;
    let folder = Path::new(name);
    fs::create_dir(folder).map_err(|error| CliError::io("create", folder, &error))?;
    // Commands that take a folder would read an entry's description as a scenario.
    for &(file, text) in files.iter().filter(|(file, _)| *file != museum::ENTRY_FILE) {
        let path = folder.join(file);
        create_folder(path.parent().unwrap_or(folder))?;
        match file {
            SCENARIO_FILE => {
                write_embedded_file(&path, &text.replace(&format!("name = \"{old_name}\""), &format!("name = \"{name}\"")))?
            }
            _ => write_embedded_file(&path, text)?,
        }
    }
    Ok(())
}
