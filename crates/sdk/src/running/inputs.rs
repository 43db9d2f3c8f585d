//! Stores the inputs of a program's run, and names those that have changed since.

use crate::built_in::library::is_built_in;
use crate::built_in::version;
use crate::terminal::{PathText, print_to_stderr};
use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_program::fixed_paths::FIXED_PATHS;
use quorate_program::inputs::{InputKind, Inputs, UNHASHED};
use quorate_program::portable::PORTABLE;
use quorate_run::run::simulate;
use quorate_scenario::escape::one_line;
use quorate_scenario::numbers::count_with_noun;
use quorate_scenario::plan::Plan;
use serde_json::Value;
use std::path::Path;

const SHOWN_MAX: usize = 12;
/// The name of the input that has the version and the commit of quorate.
pub(crate) const VERSION: &str = "quorate";

/// Also returns the inputs of the last run of `work`. They are empty unless it starts programs.
pub(crate) fn with_inputs<T>(work: impl FnOnce() -> T) -> (T, Inputs) {
    let (result, mut inputs) = quorate_program::input_watch::with_inputs(work);
    if !inputs.is_empty() {
        inputs.insert(VERSION.to_string(), format!("{} {}", env!("CARGO_PKG_VERSION"), version::commit()).trim().to_string());
    }
    (result, inputs)
}

/// The table to append to a scenario.
pub(crate) fn to_toml(inputs: &Inputs) -> String {
    // JSON's strings are valid in TOML, except for the character DEL.
    let quoted = |text: &str| Value::from(text).to_string().replace('\x7f', "\\u007f");
    let mut entries: Vec<_> = inputs.iter().collect();
    entries.compact_sort_by_key(|&(name, _)| (InputKind::of(name), name));
    let lines: String = entries.into_iter().map(|(name, value)| format!("{} = {}\n", quoted(name), quoted(value))).collect();
    if lines.is_empty() { lines } else { format!("\n[inputs]\n{lines}") }
}

pub(crate) fn stored_in(plan: &Plan) -> Inputs {
    plan.inputs.iter().cloned().collect()
}

/// An input that differs. `None` stands for one that the run did not have.
pub(crate) struct Change<'i> {
    pub(crate) name: &'i str,
    before: Option<&'i String>,
    now: Option<&'i String>,
}

impl Change<'_> {
    fn describe(&self) -> String {
        match (InputKind::of(self.name), self.before, self.now) {
            (InputKind::Property, Some(before), Some(now)) => return format!("is {now} here, and was {before}"),
            (InputKind::Property, ..) => "is visible to only one of the runs",
            (InputKind::Variable, None, _) => "is set only here",
            (InputKind::Variable, _, None) => "is no longer set",
            (InputKind::Variable, ..) => "has another value",
            (_, None, _) => "is used only here",
            (_, _, None) => "is no longer used",
            _ => "has other content",
        }
        .to_string()
    }

    /// Another run may load other files, so those are more often an effect than a cause. A program matters more than a library.
    fn rank(&self) -> (bool, InputKind, bool) {
        let kind = InputKind::of(self.name);
        (kind == InputKind::InstalledFile && self.before.zip(self.now).is_none(), kind, !self.name.contains("bin/"))
    }
}

/// Empty if nothing was stored.
pub(crate) fn changes<'i>(before: &'i Inputs, now: &'i Inputs) -> Vec<Change<'i>> {
    let names: ChunkSet<&String> = before.keys().chain(now.keys()).filter(|_| !before.is_empty()).collect();
    let all = names.into_iter().map(|name| Change { name, before: before.get(name), now: now.get(name) });
    let mut changes: Vec<Change<'_>> = all.filter(|change| change.before != change.now).collect();
    changes.compact_sort_by_key(|change| (change.rank(), change.name));
    changes
}

/// Whole lines. `plan` is the one that has just run.
pub(crate) fn describe_changes(plan: &Plan, before: &Inputs, now: &Inputs) -> String {
    let (changes, count) = (changes(before, now), count_with_noun(before.len() as u64, "input"));
    if changes.is_empty() {
        let is_inherited = |name: &&str| std::env::var_os(name).is_some();
        let unhashed = now.iter().filter(|(_, value)| *value == UNHASHED).filter_map(|(name, _)| name.strip_prefix('$'));
        let names = unhashed.filter(is_inherited).collect::<Vec<_>>().join(", ");
        let doubt = if names.is_empty() { names } else { format!(" The values of these variables are not recorded: {names}.") };
        return format!("None of its {count} has changed.{}\n", one_line(&doubt));
    }
    let mut text =
        format!("It lists {count}, and {} {}:\n", changes.len(), if changes.len() == 1 { "differs" } else { "differ" });
    for change in changes.iter().take(SHOWN_MAX) {
        text += &format!("  {} {}\n", one_line(change.name), one_line(&change.describe()));
    }
    if changes.len() > SHOWN_MAX {
        text += &format!("  and {} more\n", changes.len() - SHOWN_MAX);
    }
    if plan.protocol.starts_programs && !plan.options.flag(PORTABLE) {
        text += "With portable = true, paths, caches and limits would not change a run.\n";
    }
    if changes.iter().any(|change| change.name == "$PATH") && !plan.options.flag(FIXED_PATHS) {
        text += "Record with fixed-paths = true, and the PATH will not change a run.\n";
    }
    text
}

/// Call this if no run of a file has failed. If the file was shrunk from a failure, runs it once more to say what has changed.
pub(crate) fn note_changes_since_shrinking(path: &Path, plan: &Plan) {
    let before = stored_in(plan);
    if before.is_empty() || plan.schedule.digest.is_some() || !crate::loading::programs::repeats(plan) {
        return;
    }
    if let (Ok(_), now) = with_inputs(|| simulate(plan, plan.seed)) {
        let mut changes = describe_changes(plan, &before, &now);
        if !is_built_in(path) {
            changes += "If the bug is mended, delete the table [inputs].\n";
        }
        print_to_stderr(&format!(
            "note: {} failed with seed {} when it was written. {changes}",
            one_line(&path.to_text()),
            plan.seed
        ));
    }
}
