//! Migrates a scenario that was written for an earlier version of quorate. No other code knows what `schema = 1` means.
//!
//! Some defaults of schema 1 were fair models, such as fixed timers, and others were wrong. A file keeps the fair ones. Only the
//! description of a past run keeps the wrong ones too. A value that a file states always stays.
//!
//! The tables here are part of a stored format, and never change.

use super::protocol::{CHOICE_KEY, RIGHT_VARIANT, following_intervals};
use super::request_trace::is_editing_session;
use super::schema::workload::GUESS;
use super::short_keys::chosen_protocol;
use super::spanned_value::{SpannedValue, ValueContext};
use super::tree::{Content, Entry, Position, SyntaxNode};
use super::{Files, with_empty_context};
use quorate_check::decode::{Text, decode_windows_1252};
use quorate_engine::time::format_duration;
use quorate_harness::options::OptionValue;
use quorate_harness::registry::{Protocol, ProtocolRef, Registry};

/// The last version in which the defaults depended on the schema, and the bugs were options.
const LAST_OLD_VERSION: [u64; 3] = [0, 1, 7];

/// The last version that guessed Windows-1252, and in which a `#` within a row started a comment.
pub const LAST_GUESSING_VERSION: [u64; 3] = [0, 1, 11];

/// The values of `strict` with which a table is read if the scenario states none: the first that gives no error.
pub(super) type CommentRules = &'static [Option<bool>];

pub(super) const CURRENT_COMMENT_RULES: CommentRules = &[None];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Old {
    /// A flag that was off, which is one fair model among several.
    Off,
    /// A flag that was off, which gave wrong results.
    WronglyOff,
    /// A flag that was on, as it is today.
    On,
    /// A fair choice of another type.
    Text(&'static str),
}

/// The options that differ in schema 1, with the families in which they do. A written flag is not drawn, so writing these in also
/// keeps the draws of each seed. An empty list stands for all built-in families.
const OPTIONS: &[(&str, Old, &[&str])] = &[
    ("adaptive-resend", Old::Off, &[]),
    ("candidate-backoff", Old::Off, &[]),
    ("tolerate-reordering", Old::Off, &[]),
    ("group-commit", Old::Off, &["crdt", "epidemic", "local", "patterns", "trust"]),
    ("reclaim-space", Old::WronglyOff, &[]),
    ("avoid-back-propagation", Old::On, &["crdt"]),
    ("remove-redundancy", Old::On, &["crdt"]),
    ("repair", Old::On, &["crdt"]),
    ("file-system", Old::Text("strict"), &["hosted"]),
    ("portable", Old::Off, &["hosted"]),
    ("start-spread", Old::Text("0s"), &["hosted"]),
];

/// The other flags that were wrongly off in schema 1, with the paths of their tables. A path has no indices of lists.
const KEYS: [(&[&str], &str); 4] = [
    (&["workload"], "fresh-elements"),
    (&["workload", "clients", "retries"], "refusals"),
    (&["workload", "clients", "trace"], "guess"),
    (&["workload", "trace"], "guess"),
];

/// An option that switched a bug off. The bug is a planted mistake now.
struct FormerOption {
    name: &'static str,
    mistake: &'static str,
    /// Whether the bug was the default in schema 2 too.
    was_off_in_schema_2: bool,
}

const FORMER_OPTIONS: [FormerOption; 4] = [
    FormerOption { name: "keep-retry-timer", mistake: "restarts-retry-timer", was_off_in_schema_2: true },
    FormerOption { name: "learners-ask", mistake: "learner-never-asks", was_off_in_schema_2: false },
    FormerOption { name: "postpone-once", mistake: "postpone-endlessly", was_off_in_schema_2: false },
    FormerOption { name: "release-locks", mistake: "keeps-lost-locks", was_off_in_schema_2: false },
];

/// Rewrites the tree so that it means today what it should. Call this after the case and the overrides have been applied.
/// Whatever is malformed stays, for the parser to report.
pub(super) fn migrate(root: &mut SyntaxNode, registry: &Registry, files: &Files) {
    let is_schema_1 = root.get("schema").is_some_and(|schema| matches!(schema.content, Content::Integer(Some(1))));
    let is_stored = files.is_stored || root.get("schedule").is_some();
    let is_past_run = match &files.stored_by {
        Some(version) => is_at_most(version, LAST_OLD_VERSION),
        // Recordings and results state every option. Later versions write them with schema 2.
        None => is_schema_1 && is_stored,
    };
    let Some(protocol) = chosen_protocol(root).and_then(|name| registry.find_ref(&name)) else { return };
    if let Some(option) = former_option_of(protocol) {
        let has_bug_by_default = is_past_run && (is_schema_1 || option.was_off_in_schema_2);
        let is_selected = select_mistake(root, protocol, option, has_bug_by_default);
        // Otherwise the key gets the warning of a retired one. Nobody edits a stored run.
        if is_selected || is_stored {
            visit_tables(root, &["protocol", protocol.name], &|options| remove(options, option.name));
        }
        root.get_mut("draw").into_iter().for_each(|draw| stop_drawing(draw, option.name));
    }
    if is_past_run {
        fix_resend_intervals(root, protocol);
    }
    if is_schema_1 {
        fill_options(root, protocol, is_past_run);
    }
    if is_schema_1 && is_past_run {
        for (path, key) in KEYS {
            visit_tables(root, path, &|table| switch_off(table, key, files));
        }
        root.get_mut("network").into_iter().for_each(keep_round_trips_whole);
    }
}

/// How the runs that the scenario describes have read the comments in their tables.
pub(super) fn comment_rules(root: &SyntaxNode, files: &Files) -> CommentRules {
    let recording = root.get("schedule").filter(|schedule| schedule.get("digest").is_some());
    let version = match (&files.stored_by, recording.map(|schedule| schedule.get("version").map(|version| &version.content))) {
        (Some(version), _) | (_, Some(Some(Content::Text(version)))) => version,
        // The first recordings have no version.
        (_, Some(_)) => "0",
        // The resolved scenario in a report has none either. It names only long traces, and has their digests.
        _ if files.is_stored => return &[None, Some(false)],
        _ => return CURRENT_COMMENT_RULES,
    };
    if is_at_most(version, LAST_GUESSING_VERSION) { &[Some(false), None] } else { CURRENT_COMMENT_RULES }
}

/// The text of a data file as the stored runs have seen it. `text` is today's decoding of `bytes`.
pub(super) fn as_it_was_decoded(text: Text, bytes: &[u8], files: &Files) -> Text {
    let has_guessed = files.stored_by.as_ref().is_some_and(|version| is_at_most(version, LAST_GUESSING_VERSION));
    if has_guessed && text.first_error.is_some() { decode_windows_1252(bytes) } else { text }
}

/// Compares a version of quorate, such as `0.1.7` or `0.2.0-rc1`, with a release.
pub fn is_at_most(version: &str, release: [u64; 3]) -> bool {
    version.split(['.', '-']).map_while(|part| part.parse::<u64>().ok()).le(release)
}

/// The planted mistake that an option of this protocol used to select.
pub fn former_bug_of(protocol: &Protocol) -> Option<&'static str> {
    former_option_of(protocol).map(|option| option.mistake)
}

/// Whether a copy with all options, as `quorate show` wrote it for schema 1, has this value without the user's doing.
pub(crate) fn is_old_default(protocol: &Protocol, option: &str, value: &SyntaxNode) -> bool {
    old_options(protocol).any(|(name, old)| match (&value.content, old) {
        (Content::Boolean(false), Old::Off | Old::WronglyOff) => name == option,
        (Content::Text(text), Old::Text(old)) => name == option && text == old,
        _ => false,
    })
}

fn former_option_of(protocol: &Protocol) -> Option<&'static FormerOption> {
    let is_built_in = protocol.family != Protocol::EMPTY.family;
    FORMER_OPTIONS.iter().find(|option| is_built_in && protocol.variants.iter().any(|variant| variant.name == option.mistake))
}

/// A user's protocol has one default, whatever its options are called.
fn old_options(protocol: &Protocol) -> impl Iterator<Item = (&'static str, Old)> {
    let is_built_in = protocol.family != Protocol::EMPTY.family && (protocol.starts_programs || !protocol.has_outside_code);
    let applies = move |(name, _, families): &&(&str, Old, &[&str])| {
        let is_of_family = families.is_empty() || families.contains(&protocol.family);
        is_built_in && is_of_family && protocol.options.iter().any(|field| field.name == *name)
    };
    OPTIONS.iter().filter(applies).map(|(name, old, _)| (*name, *old))
}

fn fill_options(root: &mut SyntaxNode, protocol: &Protocol, is_past_run: bool) {
    for (name, old) in old_options(protocol) {
        let value = match old {
            Old::Off => Content::Boolean(false),
            Old::WronglyOff => Content::Boolean(!is_past_run),
            Old::On => Content::Boolean(true),
            Old::Text(text) => Content::Text(text.to_string()),
        };
        fill_option(root, protocol, name, value);
    }
}

/// In the past, an omitted resend interval ignored the round trip.
fn fix_resend_intervals(root: &mut SyntaxNode, protocol: &ProtocolRef) {
    for field in following_intervals(root, protocol) {
        if let OptionValue::Duration(interval) = field.default_value() {
            fill_option(root, protocol, field.name, Content::Text(format_duration(interval)));
        }
    }
}

/// Selects the planted mistake if the former option is off, and returns whether it did. A run has at most one mistake, so a
/// variant that the user chose wins.
fn select_mistake(root: &mut SyntaxNode, protocol: &Protocol, option: &FormerOption, has_bug_by_default: bool) -> bool {
    let written = root.get("protocol").and_then(|section| section.get(protocol.name)?.get(option.name));
    let has_bug = written.map_or(has_bug_by_default, |value| matches!(value.content, Content::Boolean(false)));
    let is_right = root.get("variant").is_none_or(|variant| {
        matches!((&variant.content, &variant.position), (Content::Text(name), Position::File(_)) if name == RIGHT_VARIANT)
    });
    if has_bug && is_right {
        remove(root, "variant");
        fill(root, "variant", Content::Text(option.mistake.to_string()));
    }
    has_bug && is_right
}

/// Removes an option from all lists and tables of `[draw]`.
fn stop_drawing(part: &mut SyntaxNode, option: &str) {
    let names_option = |key: &str| key.rsplit('.').next() == Some(option);
    match &mut part.content {
        Content::List(items) => items.retain(|item| !matches!(&item.content, Content::Text(key) if names_option(key))),
        Content::Table(entries) => {
            entries.retain(|entry| !names_option(&entry.key));
            entries.iter_mut().for_each(|entry| stop_drawing(&mut entry.node, option));
        }
        _ => {}
    }
}

/// A file of samples can stand for any latency of the network, also within another distribution.
fn keep_round_trips_whole(part: &mut SyntaxNode) {
    if let Some(samples) = part.get_mut("empirical").filter(|samples| samples.get("file").is_some()) {
        return fill(samples, "round-trip", Content::Boolean(false));
    }
    match &mut part.content {
        Content::List(items) => items.iter_mut().for_each(keep_round_trips_whole),
        Content::Table(entries) => entries.iter_mut().for_each(|entry| keep_round_trips_whole(&mut entry.node)),
        _ => {}
    }
}

/// Visits the values at a path: those that the scenario has, and those that a seed may draw in their place.
fn visit_tables(root: &mut SyntaxNode, path: &[&str], visit: &dyn Fn(&mut SyntaxNode)) {
    visit_below(root, path, true, visit);
    if let Some(lists) = root.get_mut("draw").and_then(|draw| draw.get_mut("among")) {
        visit_below(lists, path, false, visit);
    }
}

/// In `draw.among`, a key may be a whole path, and only what is within a list `is_value`.
fn visit_below(node: &mut SyntaxNode, path: &[&str], is_value: bool, visit: &dyn Fn(&mut SyntaxNode)) {
    match &mut node.content {
        Content::List(items) => items.iter_mut().for_each(|item| visit_below(item, path, true, visit)),
        _ if path.is_empty() && is_value => visit(node),
        Content::Table(entries) => {
            for entry in entries {
                let keys: Vec<&str> = entry.key.split('.').filter_map(|step| step.split('[').next()).collect();
                if let Some(rest) = path.strip_prefix(&keys[..]) {
                    visit_below(&mut entry.node, rest, is_value, visit);
                }
            }
        }
        _ => {}
    }
}

fn switch_off(table: &mut SyntaxNode, key: &str, files: &Files) {
    // The path of a trace alone has no place for further keys.
    if key == GUESS.key.name && matches!(table.content, Content::Text(_)) && !is_session(table, files) {
        let file = Entry { key: "file".to_string(), key_position: table.position.clone(), node: table.clone() };
        table.content = Content::Table(vec![file]);
    }
    fill(table, key, Content::Boolean(false));
}

fn is_session(trace: &SyntaxNode, files: &Files) -> bool {
    with_empty_context(trace, |value| is_editing_session(&SpannedValue::root(trace, ValueContext { files, ..value.context })))
}

/// Gives the protocol a table of options if the scenario has only its name.
fn add_table_of_options(root: &mut SyntaxNode, protocol: &Protocol) {
    let Some(section) = root.get_mut("protocol") else { return };
    if matches!(section.content, Content::Text(_)) {
        let choice = Entry { key: CHOICE_KEY.to_string(), key_position: section.position.clone(), node: section.clone() };
        section.content = Content::Table(vec![choice]);
    }
    fill(section, protocol.name, Content::Table(Vec::new()));
}

fn fill_option(root: &mut SyntaxNode, protocol: &Protocol, name: &str, value: Content) {
    add_table_of_options(root, protocol);
    visit_tables(root, &["protocol", protocol.name], &|options| fill(options, name, value.clone()));
}

/// Does nothing if the table has the key, or is no table.
fn fill(table: &mut SyntaxNode, key: &str, content: Content) {
    if let Some(entries) = table.entries_mut().filter(|entries| entries.iter().all(|entry| entry.key != key)) {
        let node = SyntaxNode { content, position: Position::Migration };
        entries.push(Entry { key: key.to_string(), key_position: Position::Migration, node });
    }
}

fn remove(table: &mut SyntaxNode, key: &str) {
    table.entries_mut().into_iter().for_each(|entries| entries.retain(|entry| entry.key != key));
}
