//! Writes the result folder of `quorate run --out`: the runs, and all that is needed to repeat them.

use crate::files::result_folder::NewResult;
use crate::files::sources::{Copies, SOURCES_FIELD};
use crate::flags::RunFlags;
use crate::loading::ScenarioInput;
use crate::loading::originals::{Moves, Originals};
use crate::loading::programs::CLASS_FIELD;
use crate::loading::resolved_paths::move_traces;
use crate::loading::stored_run::{FLAGS_FIELD, RUNS_HASH_FIELD};
use crate::sweeps::scenario_copy::points_of_file;
use crate::terminal::{CliError, SourceTexts, json_text};
use quorate_scenario::plan::Plan;
use serde_json::{Value, json};
use std::path::Path;

pub(crate) struct ResultWriter {
    pub(super) files: NewResult,
    copies: Copies,
    moves: Moves,
    sets: Vec<String>,
}

impl ResultWriter {
    /// Reads the inputs now, because they may change during the runs. `plan` must be the result of parsing `texts`.
    pub(super) fn begin(
        scenario: ScenarioInput<'_>,
        texts: SourceTexts,
        plan: &Plan,
        out: &Path,
    ) -> Result<ResultWriter, CliError> {
        let files = NewResult::begin(out)?;
        let sets = scenario.sets.to_vec();
        let points = [vec![sets.clone()], points_of_file(scenario.path, &texts)].concat();
        let plans = std::slice::from_ref(plan);
        let originals = Originals { loader: scenario.loader, file: scenario.path, texts: &texts, plans, points };
        let (mut copies, moves) = originals.copy(out, &files.name_inputs())?;
        files.name_scenario(&mut copies);
        Ok(ResultWriter { files, copies, moves, sets })
    }

    pub(super) fn finish_one(
        &self,
        plan: &Plan,
        flags: &RunFlags,
        document: &Value,
        history: Option<&str>,
    ) -> Result<(), CliError> {
        self.files.finish_one(&json_text(&self.stored_report(plan, flags, document)), &self.copies, history)
    }

    pub(super) fn finish_many(&self, plan: &Plan, flags: &RunFlags, document: &Value) -> Result<(), CliError> {
        let mut report = self.stored_report(plan, flags, document);
        report[RUNS_HASH_FIELD] = self.files.hash_runs()?.to_string().into();
        self.files.finish_many(&json_text(&report), &self.copies)
    }

    /// The JSON report as the folder stores it: its scenario finds its files from there.
    fn stored_report(&self, plan: &Plan, flags: &RunFlags, document: &Value) -> Value {
        let mut report = document.clone();
        move_traces(&mut report["scenario"], |path| self.moves.data.get(path).cloned());
        for (option, value) in &self.moves.options {
            report["scenario"]["protocol"][plan.protocol.name][option] = value.as_str().into();
        }
        if let Some(checksum) = plan.checksum_of_class() {
            report[CLASS_FIELD] = checksum.into();
        }
        report[FLAGS_FIELD] = json!({ "set": self.sets, "seeds": flags.seeds, "verify": flags.verify });
        report[SOURCES_FIELD] = self.copies.sources.to_json();
        report
    }
}
