//! `quorate completions` and `quorate man`, both generated from the clap definitions in `flags`.

use crate::flags::command;
use crate::terminal::{CliError, Status, print_raw};
use clap::Command;
use clap_complete::Shell;
use clap_mangen::Man;
use quorate_harness::registry::Registry;
use std::io;

pub(crate) fn print_completions(registry: &Registry, shell: Shell) -> Result<Status, CliError> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command(registry), "quorate", &mut script);
    print_raw(&String::from_utf8_lossy(&script)).map(|()| Status::Held)
}

pub(crate) fn print_manual(registry: &Registry) -> Result<Status, CliError> {
    let page = page(registry).map_err(|error| CliError::System(format!("cannot generate the manual page: {error}")))?;
    print_raw(&page).map(|()| Status::Held)
}

/// Renders a single manual page for all subcommands, so that users need to install only one file.
fn page(registry: &Registry) -> io::Result<String> {
    let mut command = command(registry);
    command.build();
    let mut roff = Vec::new();
    let man = Man::new(command.clone());
    man.render_title(&mut roff)?;
    man.render_name_section(&mut roff)?;
    man.render_synopsis_section(&mut roff)?;
    man.render_description_section(&mut roff)?;
    for command in command.get_subcommands() {
        append_command(&mut roff, command)?;
    }
    man.render_extra_section(&mut roff)?;
    man.render_version_section(&mut roff)?;
    Ok(String::from_utf8_lossy(&roff).replace(".SH EXTRA\nExit status: ", ".SH \"EXIT STATUS\"\n"))
}

fn append_command(roff: &mut Vec<u8>, command: &Command) -> io::Result<()> {
    let man = Man::new(command.clone());
    let mut sections = Vec::new();
    man.render_synopsis_section(&mut sections)?;
    man.render_description_section(&mut sections)?;
    man.render_options_section(&mut sections)?;
    man.render_extra_section(&mut sections)?;
    // Demote the sections of the subcommand to subsections.
    let sections = String::from_utf8_lossy(&sections).replace(".SH EXTRA\nExample: ", ".SH EXAMPLE\n").replace(".SH ", ".SS ");
    roff.extend(format!(".SH {:?}\n", command.get_name().to_uppercase()).bytes().chain(sections.bytes()));
    Ok(())
}
