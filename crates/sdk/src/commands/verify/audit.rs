//! What the verification of a result folder has checked, and what it has found.

use crate::built_in::version::with_commit;
use crate::certificate::document::Version;
use crate::files::sources::SOURCES_FIELD;
use crate::terminal::{PathText, append_rows, append_wrapped};
use quorate_lab_core::corrections::{Change, Correction};
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::numbers::{count_with_noun, format_count};
use quorate_scenario::plan::Plan;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const DIFFERENCES_SHOWN_MAX: usize = 12;
/// Further differences are only counted.
const DIFFERENCES_KEPT_MAX: usize = 1_000;
const CHANGES_SHOWN_MAX: usize = 4;

/// What differs.
pub(super) enum Item {
    /// Its name within the folder.
    File(String),
    /// The varied keys with their values, and the seed.
    Run(Vec<String>, u64),
}

struct Difference {
    item: Item,
    /// The words that follow the item.
    message: String,
}

pub(super) struct Audit {
    pub(super) folder: PathBuf,
    writer: Version,
    /// Whether the folder lists its scenario and inputs with their hashes.
    pub(super) has_sources: bool,
    /// The installed programs that are not those of the stored runs.
    pub(super) other_programs: Vec<String>,
    differences: Vec<Difference>,
    difference_count: u64,
    /// Whether a file contradicts its hash, which no other version or machine can explain.
    has_damage: bool,
    /// Whether the runs could not be repeated.
    is_blocked: bool,
    unchecked: Vec<String>,
    corrections: Vec<&'static Correction>,
    pub(super) hashed_files: u64,
    pub(super) repeated_runs: u64,
    pub(super) total_runs: u64,
    /// The summaries and figures that were made again.
    pub(super) compared_files: Vec<String>,
}

impl Audit {
    /// `document` is the manifest or the report of the folder.
    pub(super) fn new(folder: &Path, document: &Value, total_runs: u64) -> Audit {
        Audit {
            folder: folder.to_path_buf(),
            writer: Version::of_document(document),
            has_sources: document.get(SOURCES_FIELD).is_some(),
            other_programs: Vec::new(),
            differences: Vec::new(),
            difference_count: 0,
            has_damage: false,
            is_blocked: false,
            unchecked: Vec::new(),
            corrections: Vec::new(),
            hashed_files: 0,
            repeated_runs: 0,
            total_runs,
            compared_files: Vec::new(),
        }
    }

    pub(super) fn is_same_build(&self) -> bool {
        self.writer == Version::current()
    }

    pub(super) fn has_damage(&self) -> bool {
        self.has_damage
    }

    /// Records that something made again is not as it is stored.
    pub(super) fn add_difference(&mut self, item: Item, message: impl Into<String>) {
        self.difference_count += 1;
        if self.differences.len() < DIFFERENCES_KEPT_MAX {
            self.differences.push(Difference { item, message: message.into() });
        }
    }

    /// Records a file that is missing, or contradicts its hash.
    pub(super) fn add_damage(&mut self, name: &str, message: impl Into<String>) {
        self.has_damage = true;
        self.add_difference(Item::File(name.to_string()), message);
    }

    /// Records the parts in which a repeated run differs, each with the words for it.
    pub(super) fn add_changes(&mut self, item: Item, plan: &Plan, seed: u64, changes: &[(Option<Change<'_>>, String)]) {
        if changes.is_empty() {
            return;
        }
        if !self.is_same_build() && self.differences.len() < DIFFERENCES_KEPT_MAX {
            let kinds = Vec::from_iter(changes.iter().filter_map(|(change, _)| *change));
            for correction in Correction::behind(&kinds, Some(&self.writer.quorate), plan, seed) {
                if self.corrections.iter().all(|known| known.name != correction.name) {
                    self.corrections.push(correction);
                }
            }
        }
        let mut texts = Vec::from_iter(changes.iter().take(CHANGES_SHOWN_MAX).map(|(_, text)| text.clone()));
        texts.extend((changes.len() > CHANGES_SHOWN_MAX).then(|| format!("and {} more", changes.len() - CHANGES_SHOWN_MAX)));
        self.add_difference(item, format!("differs: {}", texts.join("; ")));
    }

    /// Records something that a verdict does not cover.
    pub(super) fn skip(&mut self, reason: impl Into<String>) {
        self.unchecked.push(reason.into());
    }

    /// Like [`Audit::skip`], for something without which the folder is not verified.
    pub(super) fn block(&mut self, reason: impl Into<String>) {
        self.is_blocked = true;
        self.skip(reason);
    }

    pub(super) fn verdict(&self) -> VerdictStatus {
        let is_same_setting = self.is_same_build() && self.other_programs.is_empty();
        match self.difference_count {
            0 if !self.is_blocked => VerdictStatus::Held,
            1.. if self.has_damage || is_same_setting => VerdictStatus::Failed,
            _ => VerdictStatus::Undecided,
        }
    }

    fn message(&self) -> String {
        let (folder, count) = (self.folder.to_text(), count_with_noun(self.difference_count, "difference"));
        let finding = match (self.verdict(), self.difference_count) {
            (VerdictStatus::Held, _) if self.repeated_runs < self.total_runs => {
                format!("A sample of the runs of {folder} gives the stored results.")
            }
            (VerdictStatus::Held, _) => format!("The runs of {folder} give the stored results."),
            (_, 0) => format!("{folder} cannot be verified."),
            _ => format!("{folder} has {count}."),
        };
        let mut sentences = vec![finding];
        if !self.is_same_build() {
            sentences.push(format!("It was written by {}, and this is {}.", self.writer, Version::current()));
        }
        sentences.extend(self.other_programs.iter().map(|name| format!("The program {name} is not the one that it ran.")));
        if self.verdict() == VerdictStatus::Undecided && self.difference_count > 0 {
            let judge = if self.is_same_build() { "the same programs" } else { "that version" };
            sentences.push(format!("Only {judge} can tell whether the folder is false."));
        }
        sentences.join(" ")
    }

    pub(super) fn to_text(&self) -> String {
        let label = match self.verdict() {
            VerdictStatus::Held => "VERIFIED  ",
            VerdictStatus::Failed => "FAILED  ",
            VerdictStatus::Undecided => "UNDECIDED  ",
        };
        let mut text = String::new();
        append_wrapped(&mut text, label, &self.message());
        text.push('\n');
        for difference in self.differences.iter().take(DIFFERENCES_SHOWN_MAX) {
            append_wrapped(&mut text, "  - ", &self.describe(difference));
        }
        if let rest @ 1.. = self.difference_count.saturating_sub(DIFFERENCES_SHOWN_MAX as u64) {
            text += &format!("  and {} more; --format json lists up to {DIFFERENCES_KEPT_MAX}\n", format_count(rest));
        }
        if !self.corrections.is_empty() {
            text += "  Corrected since that version, which can explain this:\n";
            self.corrections.iter().for_each(|correction| append_wrapped(&mut text, "  - ", &correction.to_string()));
        }
        text.extend((self.difference_count > 0).then_some('\n'));
        let mut rows = vec![
            ("Hashed", count_with_noun(self.hashed_files, "file")),
            ("Repeated", format!("{} of {}", format_count(self.repeated_runs), count_with_noun(self.total_runs, "run"))),
        ];
        rows.extend((!self.compared_files.is_empty()).then(|| ("Made again", self.compared_files.join(", "))));
        rows.extend(self.unchecked.iter().map(|reason| ("Not checked", reason.clone())));
        append_rows(&mut text, 2, &rows);
        text
    }

    fn describe(&self, Difference { item, message }: &Difference) -> String {
        match item {
            Item::File(name) => format!("{} {message}", self.folder.join(name).to_text()),
            Item::Run(point, seed) if point.is_empty() => format!("seed {seed} {message}"),
            Item::Run(point, seed) => format!("seed {seed} at {} {message}", point.join(" ")),
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let difference = |difference: &Difference| match &difference.item {
            Item::File(name) => json!({ "file": name, "message": self.describe(difference) }),
            Item::Run(point, seed) => json!({ "vary": point, "seed": seed, "message": self.describe(difference) }),
        };
        with_commit(json!({
            "quorate": env!("CARGO_PKG_VERSION"),
            "method": "folder",
            "verdict": self.verdict().name(),
            "message": self.message(),
            "written_by": self.writer,
            "hashed_files": self.hashed_files,
            "runs": self.total_runs,
            "repeated_runs": self.repeated_runs,
            "made_again": self.compared_files,
            "difference_count": self.difference_count,
            "differences": self.differences.iter().map(difference).collect::<Value>(),
            "not_checked": self.unchecked,
            "other_programs": self.other_programs,
            "corrections": self.corrections.iter().map(|one| json!({ "name": one.name, "text": one.text })).collect::<Value>(),
        }))
    }
}
