//! Reads the `[figures]` of a scenario. The keys of a figure are the flags of `quorate plot`, so clap parses their values.

use super::scenario_file::overrides;
use crate::flags::PlotFlags;
use crate::flags::figures::{NO_KEYS, figure_command, figure_keys};
use crate::terminal::{CliError, SourceTexts};
use clap::error::ContextKind;
use clap::{Arg, ArgAction, Command, FromArgMatches};
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::error::{ParseResult, Problem, Problems};
use quorate_scenario::text::spanned_value::SpannedValue;
use quorate_scenario::text::tree::Content;
use quorate_scenario::text::{Errors, parse_tree, with_empty_context};
use quorate_scenario::units::quoted;
use std::error::Error;
use std::path::Path;

const FIGURES: &str = "figures";
const NAME_BYTES_MAX: usize = 100;

pub(crate) struct NamedFigure {
    /// Fit for the name of a file.
    pub(crate) name: String,
    pub(crate) flags: PlotFlags,
}

/// The figures of a scenario, in the order of its file. `input` is what they draw.
pub(crate) fn named_figures(texts: &SourceTexts, sets: &[String], input: &Path) -> Result<Vec<NamedFigure>, CliError> {
    let mut overrides = overrides(sets)?;
    overrides.retain(|set| set.key.trim().split('.').next() == Some(FIGURES));
    let invalid = |errors| CliError::InvalidFile(errors, Box::new(texts.clone()));
    let tree = parse_tree(&texts.source(), &overrides).map_err(invalid)?;
    let mut problems = Problems::default();
    let mut figures = with_empty_context(&tree, |root| {
        let Some(section) = root.get(FIGURES) else { return Vec::new() };
        let command = figure_command();
        section.entries().filter_map(|(name, _)| parse_figure(&command, &section, name, &mut problems)).collect()
    });
    if !problems.list.is_empty() {
        return Err(invalid(Errors::new(&texts.name, problems.list)));
    }
    figures.iter_mut().for_each(|figure: &mut NamedFigure| figure.flags.input = input.to_path_buf());
    Ok(figures)
}

fn parse_figure(command: &Command, section: &SpannedValue<'_>, name: &str, problems: &mut Problems) -> Option<NamedFigure> {
    let table = section.get(name)?;
    let is_plain = name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    if !table.is_table() {
        let example = "such as [figures.latency] with kind = \"latency\"";
        problems.add(table.problem(format!("expected a table for each figure, {example}, found {}", table.describe())));
        return None;
    }
    if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
        let rule = format!("it names a file, so use only a-z, 0-9 and -, and at most {NAME_BYTES_MAX} of them");
        problems.add(section.problem_at_key(name, format!("invalid name {}; {rule}", quoted(name))));
    }
    let words = table.entries().filter_map(|(key, value)| problems.record(parse_key(command, &table, key, &value)));
    let words: Vec<String> = words.flatten().chain(["input".to_string()]).collect();
    let flags = command.clone().try_get_matches_from(words).and_then(|matches| PlotFlags::from_arg_matches(&matches));
    let flags = problems.record(flags.map_err(|error| locate_error(command, &table, &error)))?;
    Some(NamedFigure { name: name.to_string(), flags })
}

/// Returns the words of the command line that the key stands for.
fn parse_key(command: &Command, table: &SpannedValue<'_>, key: &str, value: &SpannedValue<'_>) -> ParseResult<Vec<String>> {
    let Some((_, flag)) = figure_keys(command).find(|(name, _)| *name == key) else {
        let keys: Vec<&str> = figure_keys(command).map(|(name, _)| name).collect();
        let message = match NO_KEYS.iter().find(|(name, _)| *name == key) {
            Some((_, advice)) => format!("a figure has no such key; {advice}"),
            None => format!("unknown key {}{}", quoted(key), did_you_mean(key, keys.iter().copied())),
        };
        return Err(table.problem_at_key(key, message).with_names("the keys of a figure", &keys));
    };
    match (flag.get_action(), value.list()) {
        (ArgAction::SetTrue, _) => Ok(Vec::from_iter(value.boolean()?.then(|| format!("--{key}")))),
        (ArgAction::Append, Some(items)) => items.iter().map(|item| parse_value(flag, key, item)).collect(),
        _ => Ok(vec![parse_value(flag, key, value)?]),
    }
}

fn parse_value(flag: &Arg, key: &str, value: &SpannedValue<'_>) -> ParseResult<String> {
    let text = match &value.node.content {
        Content::Text(text) => text.clone(),
        Content::Integer(Some(number)) => number.to_string(),
        Content::Float(number) => number.to_string(),
        _ => return Err(value.problem(format!("expected one text or number, found {}", value.describe()))),
    };
    let choices = flag.get_possible_values();
    if !choices.is_empty() && !choices.iter().any(|choice| choice.matches(&text, false)) {
        let names: Vec<&str> = choices.iter().map(|choice| choice.get_name()).collect();
        let message = format!("unknown value {}{}", quoted(&text), did_you_mean(&text, names.iter().copied()));
        return Err(value.problem(message).with_names("its values", &names));
    }
    // With the sign, clap takes no value for a flag.
    Ok(format!("--{key}={text}"))
}

/// Points at the key whose flag clap has refused, or else at the figure.
fn locate_error(command: &Command, table: &SpannedValue<'_>, error: &clap::Error) -> Box<Problem> {
    let refused = error.get(ContextKind::InvalidArg).map(ToString::to_string);
    let key = figure_keys(command).find(|(_, flag)| Some(flag.to_string()) == refused).map_or("", |(name, _)| name);
    let reason = error.source().map_or_else(|| error.kind().to_string(), ToString::to_string);
    table.problem_at(key, reason)
}
