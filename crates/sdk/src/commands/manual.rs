//! `quorate completions` and `quorate man`, both generated from the clap definitions in `flags`.

use crate::flags::command;
use crate::flags::help::{EXIT_STATUSES, GROUPS, Page, pages};
use crate::terminal::{CliError, Status, print_raw, program_name};
use clap::Command;
use clap_complete::Shell;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};
use quorate_harness::registry::Registry;
use std::io;

pub(crate) fn print_completions(registry: &Registry, shell: Shell) -> Result<Status, CliError> {
    // A shell shows one line beside each command.
    let shorten = |command: Command, page: &Page| command.mut_subcommand(page.name, |inner| inner.about(page.summary));
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut pages().fold(command(registry), shorten), program_name(), &mut script);
    print_raw(&String::from_utf8_lossy(&script)).map(|()| Status::Held)
}

pub(crate) fn print_manual(registry: &Registry) -> Result<Status, CliError> {
    let page = manual(registry).map_err(|error| CliError::System(format!("cannot generate the manual page: {error}")))?;
    print_raw(&page).map(|()| Status::Held)
}

/// Renders a single manual page for all subcommands, so that users need to install only one file.
fn manual(registry: &Registry) -> io::Result<String> {
    let mut command = command(registry).bin_name(program_name()).display_name(program_name());
    command.build();
    let mut roff = Vec::new();
    let man = Man::new(command.clone());
    man.render_title(&mut roff)?;
    man.render_name_section(&mut roff)?;
    man.render_synopsis_section(&mut roff)?;
    man.render_description_section(&mut roff)?;
    overview().to_writer(&mut roff)?;
    for page in pages() {
        append_command(&mut roff, &command, page, page.name)?;
    }
    Roff::new().control("SH", ["EXIT STATUS"]).text([roman(EXIT_STATUSES)]).to_writer(&mut roff)?;
    man.render_version_section(&mut roff)?;
    Ok(String::from_utf8_lossy(&roff).into_owned())
}

fn overview() -> Roff {
    let mut roff = Roff::new();
    roff.control("SH", ["COMMANDS"]);
    for group in GROUPS {
        roff.control("SS", [group.heading]);
        for page in group.pages {
            roff.control("TP", ["13"]).text([bold(page.name)]).text([roman(page.summary)]);
        }
    }
    roff
}

/// Appends the section of one of `parent`'s commands, and those of its own subcommands.
fn append_command(roff: &mut Vec<u8>, parent: &Command, page: &Page, title: &str) -> io::Result<()> {
    let command =
        parent.find_subcommand(page.name).unwrap_or_else(|| panic!("the help has a page for {title}, which is no command"));
    let man = Man::new(command.clone());
    let mut sections = Vec::new();
    man.render_synopsis_section(&mut sections)?;
    man.render_description_section(&mut sections)?;
    man.render_options_section(&mut sections)?;
    examples_and_notes(page).to_writer(&mut sections)?;
    // Demote the sections of the subcommand to subsections.
    let sections = String::from_utf8_lossy(&sections).replace(".SH ", ".SS ");
    roff.extend(format!(".SH {:?}\n", title.to_uppercase()).bytes().chain(sections.bytes()));
    page.subcommands.iter().try_for_each(|inner| append_command(roff, command, inner, &format!("{title} {}", inner.name)))
}

fn examples_and_notes(page: &Page) -> Roff {
    let mut roff = Roff::new();
    if page.examples().next().is_some() {
        roff.control("SH", ["EXAMPLES"]);
    }
    for example in page.examples() {
        roff.control("TP", []).text([roman(example.purpose)]).text([bold(example.command_line(&program_name()))]);
    }
    if !page.notes.is_empty() {
        roff.control("PP", []).text([roman(page.notes)]);
    }
    roff
}
