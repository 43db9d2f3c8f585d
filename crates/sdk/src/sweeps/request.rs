//! Combines the grid that the flags ask for with the cases and the `[experiment]` of the file.

use crate::loading::scenario_file::overrides;
use crate::terminal::{CliError, SourceTexts, warn_once};
use quorate_scenario::text::cases::CASE;
use quorate_scenario::text::experiment::Design;
use quorate_scenario::text::short_keys::stands_for;
use std::path::{Path, PathBuf};

#[derive(Clone)]
pub(crate) struct SweepRequest {
    pub(crate) file: PathBuf,
    /// Standard input and pipes can be read only once.
    pub(crate) texts: SourceTexts,
    pub(crate) set: Vec<String>,
    /// The arguments of `--vary`. The cases vary fastest, so that their rows stand together. Empty for a plain scenario.
    pub(crate) vary: Vec<String>,
    pub(crate) columns: Vec<String>,
    /// The defaults are those of the scenario.
    pub(crate) seeds: Option<u64>,
    pub(crate) seed: Option<u64>,
    pub(crate) design: Design,
}

/// The key of a `--set` or a `--vary`.
pub(crate) fn key_of(argument: &str) -> &str {
    argument.split('=').next().unwrap_or_default().trim()
}

impl SweepRequest {
    /// A flag for a key replaces the values that the file has for it.
    pub(crate) fn read(file: &Path, set: &[String], vary: &[String], columns: &[String]) -> Result<SweepRequest, CliError> {
        SweepRequest::of_texts(file, SourceTexts::read(file)?, set, vary, columns)
    }

    /// Like [`SweepRequest::read`], for a file that has been read.
    pub(crate) fn of_texts(
        file: &Path,
        texts: SourceTexts,
        set: &[String],
        vary: &[String],
        columns: &[String],
    ) -> Result<SweepRequest, CliError> {
        let overrides = overrides(set)?;
        let design =
            Design::of(&texts.source(), &overrides).map_err(|errors| CliError::InvalidFile(errors, Box::new(texts.clone())))?;
        let is_free =
            |key: &str| set.iter().chain(vary).all(|flag| !stands_for(key_of(flag), key) && !stands_for(key, key_of(flag)));
        let written = design.vary.iter().filter(|(key, _)| is_free(key)).map(|(key, values)| format!("{key}={values}"));
        let mut vary: Vec<String> = written.chain(vary.iter().cloned()).collect();
        if !design.cases.is_empty() {
            if is_free(CASE) {
                vary.push(format!("{CASE}={}", design.cases.join(",")));
            }
            warn_of_hidden_values(&texts.name, &design, set.iter().chain(&vary));
        }
        let columns = if columns.is_empty() { design.columns.clone() } else { columns.to_vec() };
        Ok(SweepRequest { file: file.to_path_buf(), texts, set: set.to_vec(), vary, columns, seeds: None, seed: None, design })
    }

    /// A seed alone is the only one to run.
    pub(crate) fn with_seeds(self, seed: Option<u64>, seeds: Option<u32>) -> SweepRequest {
        SweepRequest { seed, seeds: seeds.or(seed.map(|_| 1)).map(u64::from), ..self }
    }
}

fn warn_of_hidden_values<'a>(file: &str, design: &Design, flags: impl Iterator<Item = &'a String>) {
    for key in flags.map(|flag| key_of(flag)) {
        let is_hidden = |own: &String| {
            stands_for(key, own) || own.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
        };
        if let Some(own) = design.keys_of_cases.iter().find(|own| is_hidden(own)) {
            let key = if own.starts_with(key) { key } else { own };
            let advice = format!("to change one case, write cases.NAME.{key}");
            warn_once(&[format!("{file}: warning: {key}: this replaces the values that the cases give it; {advice}")]);
        }
    }
}
