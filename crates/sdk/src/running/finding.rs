//! Says so if a run of an entry of the museum has not shown the entry's finding.

use crate::built_in::library::entry_path;
use crate::built_in::museum::{self, Entry};
use crate::loading::ScenarioInput;
use crate::terminal::{append_wrapped, print_to_stderr, program};
use quorate_run::run::RunReport;
use quorate_scenario::expect::VerdictStatus;

/// The finding that a scenario is meant to show.
pub(super) struct Finding(Entry);

impl Finding {
    /// `None` unless the scenario is an entry without overrides.
    pub(super) fn of(scenario: ScenarioInput<'_>) -> Option<Finding> {
        let name = museum::names().find(|name| scenario.sets.is_empty() && entry_path(name).parent() == scenario.path.parent());
        name.map(Entry::named).map(Finding)
    }

    pub(super) fn is_shown_by(&self, report: &RunReport<'_>) -> bool {
        report.explained_failures().iter().any(|(name, _)| *name == self.0.check)
    }

    /// Which seeds fail depends on the computer, so `next_seed` is where a search can go on.
    pub(super) fn note_absence(&self, verdict: VerdictStatus, next_seed: u64) {
        let (Finding(entry), mut text) = (self, String::new());
        let expected = format!("{} should violate {} with {}", entry.argument(), entry.check, entry.fails_with);
        if verdict == VerdictStatus::Failed {
            append_wrapped(&mut text, "note: ", &format!("this failure is not the entry's finding. {expected}. It needs:"));
            text += &entry.install_lines();
        } else {
            let advice = "Other files and variables give other runs, so search further seeds:";
            append_wrapped(&mut text, "note: ", &format!("{expected}, and has not here. {advice}"));
            text +=
                &format!("  {} run {} --allow-programs --seed {next_seed} --seeds 50 --fail-fast\n", program(), entry.argument());
        }
        print_to_stderr(&text);
    }
}
