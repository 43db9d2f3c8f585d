//! `quorate new --server`: creates a folder with a scenario, a client and the configuration of a real server, from a starter or
//! an entry of the museum.

use super::new_crate::check_name;
use crate::built_in::museum;
use crate::built_in::starters::{self, SCENARIO_FILE};
use crate::files::{create_folder, write_embedded_file};
use crate::terminal::{CliError, command_sequence, print_to_stderr, program};
use std::fs;
use std::path::Path;

pub(crate) fn new_server(name: &str, server: &str) -> Result<(), CliError> {
    check_name(name, "project")?;
    let folder = Path::new(name);
    fs::create_dir(folder).map_err(|error| CliError::io("create", folder, &error))?;
    let (files, old_name, seed) = match (starters::files(server), museum::files(server)) {
        (Some(files), _) => (files, format!("my-{server}"), String::new()),
        (None, files) => {
            let seed = museum::Entry::named(server).seed;
            let fallback = "with other program files or another PATH, other seeds fail; then try --seeds 50 --fail-fast";
            (files.expect("clap accepts only starters and entries"), server.to_string(), format!(" --seed {seed}\n{fallback}"))
        }
    };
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
    let (install, program) = (starters::install(files).join("\n  "), program());
    let commands = command_sequence(&[&format!("cd {name}"), &format!("{program} run {SCENARIO_FILE} --allow-programs{seed}")]);
    print_to_stderr(&format!(
        "wrote {name}/; install the server from one source, and what the client needs:\n  {install}\n\
         then test it with:\n  {commands}\n"
    ));
    Ok(())
}
