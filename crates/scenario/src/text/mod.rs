//! Parses scenarios into [`Plan`]s, the validated form from which runs start. The steps are:
//!
//! 1. `tree` and `json` parse TOML or JSON into a tree of values with their positions.
//! 2. `cases` and `overrides` apply the chosen case of each of the `axes`, and `--set`, to the tree. `stored` then migrates the tree of an old file.
//! 3. `check_keys` reports unknown and missing keys and values of the wrong shape, according to the [`schema`].
//! 4. `parameters` evaluates the named parameters.
//! 5. One module per section validates the values and builds its part of the plan.
//!
//! Invalid input is never corrected or ignored. Nothing here opens files: [`required_files`] lists the files that a scenario
//! refers to, and the caller passes their contents to [`parse_with`](crate::scenario::parse_with).

pub mod axes;
mod bottlenecks;
mod branches;
pub mod cases;
pub mod cells;
pub(crate) mod changes;
pub mod check_keys;
mod clients;
pub(crate) mod clocks;
mod comparisons;
mod conditions;
pub(crate) mod data;
mod disks;
pub(crate) mod divisions;
pub(crate) mod edit;
mod editing_session;
pub mod error;
mod expectations;
pub mod experiment;
pub mod explore;
mod expression;
mod faults;
pub mod file_kind;
pub mod files;
mod hosts;
mod initial;
mod intervals;
mod invisible;
mod json;
pub mod latency;
mod layout;
mod many_cases;
mod matrix;
mod merge;
mod monitoring;
mod nemesis;
pub(crate) mod network;
mod nodes;
mod other_protocol;
mod outages;
mod overlap;
mod overrides;
pub(crate) mod own_requests;
mod parameters;
pub(crate) mod protocol;
pub mod proviso;
pub mod python;
pub mod regions;
pub(crate) mod request_trace;
mod roles;
mod samples;
pub mod scenario;
pub mod schedule;
pub mod schema;
pub mod sends;
mod settings;
mod shares;
pub mod short_keys;
pub mod spanned_value;
mod steps;
pub mod stored;
mod targets;
mod timeline;
mod topology;
mod transport;
pub mod tree;
mod unknown_keys;
mod window;
mod workload;
mod writes;
mod written;

pub use crate::plan::editing_session::{EditingSession, SessionTransaction};
pub use branches::format_branches;
pub use clients::NO_BACKOFF;
pub use error::{Errors, Origin, Problem, line_column};
pub use file_kind::belongs_to_other_tool;
pub use files::{Files, INCLUDED_BYTES_MAX, PathBase, RequiredFile};
pub(crate) use hosts::{IMMEDIATE, SERVICE_BY_KIND};
pub(crate) use many_cases::parse_tree_of_case;
pub use matrix::BuiltInMatrix;
pub use protocol::{CHOICE_KEY, RIGHT_VARIANT};
pub use request_trace::TRACE_BYTES_MAX;
pub use timeline::ending_fault;
pub use written::scenario_as_written;

use crate::arithmetic::Parameters;
use crate::plan::Plan;
use crate::units::parse_any_quantity;
use error::{ParseResult, Problems};
use quorate_harness::registry::Registry;
use spanned_value::{SpannedValue, ValueContext};
use std::cell::RefCell;
use tree::SyntaxNode;

/// Maximum size of a scenario: 16 MiB.
pub const SOURCE_BYTES_MAX: usize = 16 << 20;

/// The unparsed text of a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Source<'a> {
    /// The scenario's name in error messages, usually the path as typed.
    pub name: String,
    /// The raw content, which may be invalid UTF-8.
    pub bytes: &'a [u8],
}

/// A command-line override of one scenario value: `--set key=value`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Override {
    /// The key's path: `network.loss`, `faults[0].at`.
    pub key: String,
    /// A TOML value. Input that is not valid TOML is treated as a string, so strings need no quotes on the command line.
    pub value: String,
}

impl Override {
    /// Splits `key=value` at the first `=`. Returns `None` if the text contains no `=`.
    pub fn parse(text: &str) -> Option<Override> {
        let (key, value) = text.split_once('=')?;
        Some(Override { key: key.to_string(), value: value.to_string() })
    }
}

/// Lists the files that a scenario refers to, without duplicates.
///
/// # Errors
/// Fails if the syntax or an override is invalid. Unknown keys are reported only by `parse_with`.
pub fn required_files(source: &Source<'_>, overrides: &[Override]) -> Result<Vec<RequiredFile>, Errors> {
    let root = parse_tree_of_case(source, overrides)?;
    Ok(with_empty_context(&root, files::collect_required_files))
}

/// Those of the [`required_files`] that are traces, and may have up to [`TRACE_BYTES_MAX`].
pub fn required_traces(source: &Source<'_>, overrides: &[Override]) -> Vec<RequiredFile> {
    parse_tree_of_case(source, overrides).map_or(Vec::new(), |root| with_empty_context(&root, files::collect_traces))
}

/// Returns the plan and the warnings about included files. `finish` parses the keys that need the rest of the plan.
pub(crate) fn parse_scenario(
    registry: &Registry,
    source: &Source<'_>,
    overrides: &[Override],
    files: &Files,
    finish: &dyn Fn(&SpannedValue<'_>, Plan) -> ParseResult<Plan>,
) -> Result<(Plan, Vec<String>), Errors> {
    let parse = |root: SyntaxNode| {
        let changed = changes::changed_keys(&root, &short_keys::with_full_keys(&root, overrides), &|overrides| {
            let root = parse_tree_of_case(source, overrides).ok()?;
            Some(parse_root(registry, &source.name, root, files, None, finish).ok()?.0)
        });
        parse_root(registry, &source.name, root, files, Some(&changed), finish)
    };
    match many_cases::narrow_tree(source, overrides).map(parse) {
        Some(Ok(parsed)) => Ok(parsed),
        _ => parse(parse_tree(source, overrides)?).map_err(suggest_sweeps),
    }
}

/// Adds help to the problems of overrides that give several values, such as `nodes=3,5,7`.
fn suggest_sweeps(mut errors: Errors) -> Errors {
    for problem in &mut errors.problems {
        let Origin::Flag(flag) = &problem.origin else { continue };
        let values: Vec<&str> = flag.split_once('=').map_or("", |(_, values)| values).split(',').collect();
        if values.len() > 1 && values.iter().all(|value| parse_any_quantity(value.trim()).is_ok()) {
            let decimal =
                if let ["0", fraction] = values[..] { format!("write 0.{fraction} for one number; ") } else { String::new() };
            problem.help = Some(format!("{decimal}for a run with each value, write quorate sweep --vary {flag}"));
        }
    }
    errors
}

/// Parses a scenario that has no text. The places of its problems mean nothing.
pub(crate) fn parse_value(registry: &Registry, name: &str, document: serde_json::Value, files: &Files) -> Result<Plan, Errors> {
    let root = json::tree_of(document, &mut 0).map_err(|problem| Errors::new(name, vec![*problem]))?;
    parse_root(registry, name, root, files, Some(&[]), &|_, plan| Ok(plan)).map(|(plan, _)| plan)
}

/// `changed` has the keys that overrides have changed. While they are unknown, `[expect]` is left out.
fn parse_root(
    registry: &Registry,
    name: &str,
    mut root: SyntaxNode,
    files: &Files,
    changed: Option<&[String]>,
    finish: &dyn Fn(&SpannedValue<'_>, Plan) -> ParseResult<Plan>,
) -> Result<(Plan, Vec<String>), Errors> {
    stored::migrate(&mut root, registry, files);
    let context = ValueContext {
        parameters: &Parameters::default(),
        files,
        registry,
        warnings: &RefCell::default(),
        data_files: &RefCell::default(),
        bodies: &[],
        is_stored: files.is_stored || root.get("schedule").is_some_and(|schedule| schedule.get("digest").is_some()),
        comment_rules: stored::comment_rules(&root, files),
    };
    // To tell whether a case changes the runs, the scenario is also parsed without it.
    if changed.is_some() {
        cases::require_choices(&root).map_err(|problem| Errors::new(name, vec![*problem]))?;
    }
    let mut problems = Problems::default();
    check_keys::check_scenario(&SpannedValue::root(&root, context), &mut problems);
    let design = problems.record(experiment::Design::parse(&SpannedValue::root(&root, context))).unwrap_or_default();
    for problem in &mut problems.list {
        axes::suggest_axis(&root, problem);
        if let Some((key, values)) = design.vary.iter().find(|(key, _)| *key == problem.path && problem.origin == Origin::File) {
            problem.help = Some(format!("[experiment] varies it over {values}; choose one with --set {key}=VALUE"));
        }
    }
    if !problems.list.is_empty() {
        return Err(Errors::new(name, problems.list));
    }
    let parameters = parameters::parse_parameters(&SpannedValue::root(&root, context), &mut problems);
    let root = SpannedValue::root(&root, ValueContext { parameters: &parameters, ..context });
    let plan = if problems.list.is_empty() { scenario::parse_plan(&root, changed, &mut problems) } else { None };
    let plan = plan.filter(|plan| problems.record(axes::check_against_metrics(root.node, plan)).is_some());
    let plan = plan.and_then(|plan| problems.record(finish(&root, plan)));
    if plan.is_some() && changed.is_some() {
        problems.list.extend(parameters::unused_overrides(&root, &parameters));
    }
    match plan {
        Some(plan) if problems.list.is_empty() => Ok((plan, context.warnings.take())),
        _ => {
            assert!(!problems.list.is_empty(), "{name} produced neither a plan nor an error");
            Err(Errors::new(name, problems.list))
        }
    }
}

/// Attaches a protocol's error message to the scenario key at `path`, or to the innermost enclosing table if the scenario does
/// not set that key. Returns `None` if the path does not match the scenario's structure.
pub fn locate_error(source: &Source<'_>, overrides: &[Override], path: &str, message: &str) -> Option<Errors> {
    let root = parse_tree(source, overrides).ok()?;
    let problem = with_empty_context(&root, |root| {
        // The clients of `workload.trace` follow those that are written.
        let entry_count = root.get("workload").map_or(0, |workload| workload.list_at("clients").len());
        let is_of_trace = path == format!("workload.clients[{entry_count}]");
        problem_at_path(root, if is_of_trace { "workload.trace" } else { path }, message)
    })?;
    Some(Errors::new(&source.name, vec![*problem]))
}

/// Creates a problem at `path`. If a key on the path is missing, points at the enclosing table and names the key in the message.
fn problem_at_path(root: &SpannedValue<'_>, path: &str, message: &str) -> Option<Box<Problem>> {
    let mut value = root.clone();
    let mut missing_key_prefix = String::new();
    for segment in path.split('.') {
        let (key, index) = match segment.split_once('[') {
            Some((key, rest)) => (key, rest.trim_end_matches(']').parse::<usize>().ok()),
            None => (segment, None),
        };
        let Some(child) = value.get(key) else {
            missing_key_prefix = format!("{key}: ");
            break;
        };
        value = match (index, child.list()) {
            (Some(index), items) => items?.into_iter().nth(index)?,
            // The path may omit the index of a single-entry list.
            (None, Some(items)) if items.len() == 1 && items[0].is_table() => items[0].clone(),
            (None, _) => child,
        };
    }
    Some(value.problem(format!("{missing_key_prefix}{message}")))
}

/// Returns the line on which the file sets `section.key`, or `None` if the key is unset or comes from an override.
pub fn line_of(source: &Source<'_>, overrides: &[Override], section: &str, key: &str) -> Option<usize> {
    let root = parse_tree_of_case(source, overrides).ok()?;
    let problem = with_empty_context(&root, |root| Some(root.get(section)?.get(key)?.problem("")))?;
    let span = problem.span.filter(|_| problem.origin == Origin::File)?;
    Some(line_column(source.bytes, span.start).0)
}

/// Calls `visit` on the root of a tree, in a context without parameters, files or protocols.
pub fn with_empty_context<T>(root: &SyntaxNode, visit: impl FnOnce(&SpannedValue<'_>) -> T) -> T {
    let context = ValueContext {
        parameters: &Parameters::default(),
        files: &Files::default(),
        registry: &Registry::new(),
        warnings: &RefCell::default(),
        data_files: &RefCell::default(),
        bodies: &[],
        is_stored: false,
        comment_rules: stored::CURRENT_COMMENT_RULES,
    };
    visit(&SpannedValue::root(root, context))
}

/// Parses the syntax and applies the overrides.
pub fn parse_tree(source: &Source<'_>, overrides: &[Override]) -> Result<SyntaxNode, Errors> {
    let to_errors = |problems| Errors::new(&source.name, problems);
    let document = parse_document(source.bytes, EMPTY_SCENARIO);
    if !document.as_ref().is_ok_and(|root| root.get("duration").is_some())
        && let Some(message) = file_kind::describe_other_kind(source)
    {
        return Err(to_errors(vec![*Problem::without_position(message)]));
    }
    let mut root = document.map_err(|problem| to_errors(vec![*problem]))?;
    // Detect a table file early; otherwise each of its keys would be reported as unknown.
    if file_kind::is_table_syntax(&root) {
        return Err(to_errors(vec![*Problem::without_position("this is a table, not a scenario; run it with quorate table")]));
    }
    let problems = cases::apply_cases_and_overrides(&mut root, overrides);
    if problems.is_empty() { Ok(root) } else { Err(to_errors(problems)) }
}

const EMPTY_SCENARIO: &str = "the file is empty; a scenario needs name, duration, nodes and [protocol.NAME]";

/// Parses TOML or JSON into a syntax tree. Fails with `empty_message` if the document has no keys.
pub fn parse_document(bytes: &[u8], empty_message: &str) -> ParseResult<SyntaxNode> {
    if bytes.len() > SOURCE_BYTES_MAX {
        // The caller may have stopped reading at the limit, so the real length is unknown.
        let message = format!("the file is too long; the maximum for a scenario is {SOURCE_BYTES_MAX} bytes (16 MiB)");
        return Err(Problem::without_position(message));
    }
    if matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [_, 0, _, 0, ..] | [0, _, 0, _, ..]) {
        return Err(Problem::without_position("the file is UTF-16, which TOML and JSON do not allow; save it as UTF-8"));
    }
    let text = decode_utf8(bytes)?;
    let root = if json::is_json(text) { json::parse_document(text)? } else { tree::parse_document(text)? };
    if root.entries().is_empty() {
        return Err(Problem::without_position(empty_message));
    }
    Ok(root)
}

/// Decodes UTF-8, or returns a problem that points at the first invalid byte.
pub fn decode_utf8(bytes: &[u8]) -> ParseResult<&str> {
    std::str::from_utf8(bytes).map_err(|error| {
        let valid_length = error.valid_up_to();
        let length = error.error_len().unwrap_or(bytes.len() - valid_length);
        let message = format!("byte {:#04x} is not valid UTF-8; save the file as UTF-8", bytes[valid_length]);
        Problem::without_position(message).with_span(valid_length..valid_length + length).with_label("not UTF-8")
    })
}

/// Whether `name` is non-empty and consists only of `a-z`, `0-9` and `-`.
fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(is_plain_name_character)
}

fn is_plain_name_character(c: char) -> bool {
    c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-'
}
