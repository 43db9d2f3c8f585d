//! The scenario of a certificate, with its overrides and data files, so that a replay reads no other file.

use crate::loading::scenario_file::overrides;
use crate::loading::stored_scenario::{parse_stored, replacing_sets};
use crate::loading::{Loader, programs};
use crate::terminal::{CliError, PathText, SourceTexts};
use quorate_harness::hosted::FOLDER;
use quorate_program::inputs::Inputs;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::{Files, PathBase, RequiredFile, required_files};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Scenario {
    text: String,
    /// The values of the `--set` flags.
    set: Vec<String>,
    files: Vec<DataFile>,
    /// What programs have used besides.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    inputs: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct DataFile {
    /// The path as written.
    path: String,
    /// Whether an override names the file. The same path in the scenario may mean another file.
    in_set: bool,
    text: String,
}

impl Scenario {
    /// `plan` must be the result of parsing `texts` with `sets`. The certificate will be stored at `out`.
    pub(crate) fn of(
        plan: &Plan,
        texts: &SourceTexts,
        sets: &[String],
        inputs: Inputs,
        out: &Path,
    ) -> Result<Scenario, CliError> {
        let text_of = |bytes| String::from_utf8_lossy(bytes).into_owned();
        let data_file = |file: RequiredFile| {
            Some(DataFile { text: text_of(texts.included(&file)?), in_set: file.base == PathBase::Working, path: file.path })
        };
        let required_files = required_files(&texts.source(), &overrides(sets)?).expect("the scenario has been parsed");
        let folder = programs::folder_seen_from(plan, out);
        let moved = folder.map(|folder| format!("protocol.{}.{FOLDER}={}", plan.protocol.name, Value::from(folder)));
        let set = replacing_sets(sets, moved.as_slice());
        Ok(Scenario {
            text: text_of(texts.source().bytes),
            set,
            files: required_files.into_iter().filter_map(data_file).collect(),
            inputs: inputs.into_iter().collect(),
        })
    }

    pub(crate) fn inputs(&self) -> Inputs {
        self.inputs.clone().into_iter().collect()
    }

    /// Parses the scenario of the certificate at `path`, which this version of quorate wrote.
    pub(crate) fn plan(&self, loader: &Loader, path: &Path, version: &str) -> Result<Plan, CliError> {
        let mut files = Files::of_stored_text(version);
        for DataFile { path, in_set, text } in &self.files {
            let base = if *in_set { PathBase::Working } else { PathBase::Scenario };
            files.add(RequiredFile { path: path.clone(), base }, path, Ok(text.clone().into_bytes()));
        }
        let texts = SourceTexts::generated(&format!("{} (scenario)", path.to_text()), self.text.clone()).with_files(files);
        parse_stored(loader, path, texts, &self.set)
    }
}
