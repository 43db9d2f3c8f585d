//! Adds the groups of commands and the examples in [`pages`] to the help.

mod pages;

use crate::built_in::bundle;
use crate::terminal::program_name;
use clap::Command;
pub(crate) use pages::GROUPS;

pub(crate) const EXIT_STATUSES: &str = "0 every expectation and check held; 1 one of them failed; 2 invalid input; \
    3 undecided; 4 a file cannot be read or written, or an internal error.";

pub(crate) struct Group {
    pub(crate) heading: &'static str,
    pub(crate) pages: &'static [Page],
}

/// What the help says about a command, beyond the comments on its flags.
pub(crate) struct Page {
    pub(crate) name: &'static str,
    /// The line in the list of commands.
    pub(crate) summary: &'static str,
    examples: &'static [Example],
    /// Follows the examples. May be empty.
    pub(crate) notes: &'static str,
    pub(crate) subcommands: &'static [Page],
}

pub(crate) struct Example {
    pub(crate) purpose: &'static str,
    /// What follows the program. `{name}` stands for the name of the program's file.
    arguments: &'static str,
    /// Whether it names a built-in protocol, scenario or table.
    needs_bundle: bool,
}

impl Page {
    /// The examples that work in this build.
    pub(crate) fn examples(&self) -> impl Iterator<Item = &Example> {
        self.examples.iter().filter(|example| !example.needs_bundle || !bundle::get().files.is_empty())
    }

    fn add_to(&self, command: Command, program: &str) -> Command {
        let examples: String =
            self.examples().map(|example| format!("\n  # {}\n  {}\n", example.purpose, example.command_line(program))).collect();
        let examples = if examples.is_empty() { examples } else { format!("{}{examples}\n", heading(&command, "Examples")) };
        let command = command.after_help(format!("{examples}{}", self.notes).trim_end().to_string());
        self.subcommands
            .iter()
            .fold(command, |command, page| command.mut_subcommand(page.name, |inner| page.add_to(inner, program)))
    }
}

impl Example {
    pub(crate) fn command_line(&self, program: &str) -> String {
        format!("{program} {}", self.arguments.replace("{name}", &program_name()))
    }
}

pub(crate) fn pages() -> impl Iterator<Item = &'static Page> {
    GROUPS.iter().flat_map(|group| group.pages)
}

/// `program` is what the user types to start this program.
pub(super) fn add_help(command: Command, program: &str) -> Command {
    // clap lists all subcommands under one heading, so the template has the list instead.
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_string();
    let literal = *command.get_styles().get_literal();
    let width = pages().map(|page| page.name.len()).max().unwrap_or(0);
    for group in GROUPS {
        template += &format!("{}\n", heading(&command, group.heading));
        template.extend(group.pages.iter().map(|page| format!("  {literal}{:width$}{literal:#}  {}\n", page.name, page.summary)));
        template.push('\n');
    }
    template += &format!("{}\n{{options}}{{after-help}}", heading(&command, "Options"));
    let end = format!("For the flags and examples of a command: {program} COMMAND --help\n\nExit status: {EXIT_STATUSES}");
    let command = command.help_template(template).after_help(end);
    pages().fold(command, |command, page| command.mut_subcommand(page.name, |inner| page.add_to(inner, program)))
}

fn heading(command: &Command, text: &str) -> String {
    let style = command.get_styles().get_header();
    format!("{style}{text}:{style:#}")
}
