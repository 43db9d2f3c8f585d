//! Loads the scenario that a command names, locates its failures, and builds the commands that run it again.

use super::scenario_file::{Loader, Parser, overrides};
use crate::built_in::library::file_argument;
use crate::terminal::{CliError, PathText, SourceTexts, classify_failure, print_to_stderr, program, set_flags};
use quorate_run::run::RunFailure;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::warnings;
use std::path::Path;

/// A scenario as the command line names it.
#[derive(Clone, Copy)]
pub(crate) struct ScenarioInput<'a> {
    pub(crate) loader: &'a Loader,
    /// A generated scenario has no file, and this is only its name in messages.
    pub(crate) path: &'a Path,
    /// The values of the `--set` flags.
    pub(crate) sets: &'a [String],
    pub(crate) generated: Option<&'a Generated<'a>>,
    /// The file, if it has been read already.
    pub(crate) texts: Option<&'a SourceTexts>,
}

/// The scenario of `quorate test`, and the flags that produce it.
pub(crate) struct Generated<'a> {
    pub(crate) text: &'a str,
    pub(crate) words: &'a [String],
}

impl<'a> ScenarioInput<'a> {
    pub(crate) fn new(loader: &'a Loader, path: &'a Path, sets: &'a [String]) -> ScenarioInput<'a> {
        ScenarioInput { loader, path, sets, generated: None, texts: None }
    }

    pub(crate) fn with_texts(self, texts: &'a SourceTexts) -> ScenarioInput<'a> {
        ScenarioInput { texts: Some(texts), ..self }
    }

    /// Reads the scenario's own text.
    pub(crate) fn read(self) -> Result<SourceTexts, CliError> {
        match self.generated {
            Some(generated) => Ok(SourceTexts::generated(&self.path.to_text(), generated.text.to_string())),
            None => self.texts.cloned().map_or_else(|| SourceTexts::read(self.path), Ok),
        }
    }

    /// Reads the scenario, applies `--set`, and then reads the files that the scenario references.
    pub(crate) fn load(self) -> Result<Plan, CliError> {
        self.load_with_texts().map(|(plan, _)| plan)
    }

    pub(crate) fn load_without_warnings(self) -> Result<Plan, CliError> {
        Parser::new(self.loader, self.path, &overrides(self.sets)?).parse_with_files(self.read()?)
    }

    /// Like [`Self::load`], but also returns the texts, because standard input and pipes cannot be read again.
    pub(crate) fn load_with_texts(self) -> Result<(Plan, SourceTexts), CliError> {
        let overrides = overrides(self.sets)?;
        let parser = Parser::new(self.loader, self.path, &overrides);
        let texts = parser.read_files(self.read()?)?;
        let plan = parser.parse(texts.clone())?;
        warnings(&plan, &texts.source(), &overrides).iter().for_each(|warning| print_to_stderr(&format!("{warning}\n")));
        Ok((plan, texts))
    }

    /// Re-reads the scenario to find the key behind a protocol's validation error. Returns `None` if no single key is at fault, or
    /// if the file cannot be read again.
    pub(crate) fn locate_failure(self, failure: &RunFailure) -> Option<CliError> {
        if failure.path.is_empty() || self.path == Path::new("-") {
            return None;
        }
        self.read().ok()?.locate(&overrides(self.sets).ok()?, failure)
    }

    /// Builds the error for a seed that produced no report. The error points at the offending scenario line if that is known, and
    /// otherwise gives a replay command.
    pub(crate) fn run_error(self, seed: u64, failure: &RunFailure) -> CliError {
        // The failure concerns a command-line flag, so neither a scenario line nor a replay command would help.
        if failure.path.starts_with("--") {
            return CliError::Input(format!("{}, seed {seed}: {}", self.path.to_text(), failure.message));
        }
        if let Some(located) = self.locate_failure(failure) {
            return located;
        }
        let command = self.command_words("run", seed).join(" ");
        classify_failure(failure, format!("{}, seed {seed}: {failure}\nto replay it: {command}", self.path.to_text()))
    }

    /// Builds the words that apply a subcommand to the scenario.
    fn command_start(self, subcommand: &str) -> Vec<String> {
        let Some(generated) = self.generated else { return self.loader.command_start(subcommand, self.path) };
        let mut words = [&[format!("{} test", program())], generated.words].concat();
        if subcommand != "run" {
            words.extend(["--show".to_string(), format!("| {} {subcommand} -", program()), "--allow-programs".to_string()]);
        }
        words
    }

    /// Builds the words of a subcommand for one seed. A flag and its value form one word, so that wrapping keeps them together.
    pub(crate) fn command_words(self, subcommand: &str, seed: u64) -> Vec<String> {
        [self.command_start(subcommand), vec![format!("--seed {seed}")], set_flags(self.sets)].concat()
    }
}

impl Loader {
    /// Builds the words that apply a subcommand to a file.
    pub(crate) fn command_start(&self, subcommand: &str, file: &Path) -> Vec<String> {
        [format!("{} {subcommand} {}", program(), file_argument(file))].into_iter().chain(self.permission.flag()).collect()
    }
}
