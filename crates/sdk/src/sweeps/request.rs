//! Combines the grid that the flags ask for with the axes and the `[experiment]` of the file.

use crate::loading::scenario_file::overrides;
use crate::terminal::{CliError, SourceTexts, warn_once};
use quorate_lab_core::sweep::{Axis, grid};
use quorate_scenario::text::Override;
use quorate_scenario::text::experiment::Design;
use std::path::{Path, PathBuf};

#[derive(Clone)]
pub(crate) struct SweepRequest {
    pub(crate) file: PathBuf,
    /// Standard input and pipes can be read only once.
    pub(crate) texts: SourceTexts,
    pub(crate) set: Vec<String>,
    /// The arguments of `--vary`. Named axes vary fastest, so that their rows stand together. Empty for a plain scenario.
    pub(crate) vary: Vec<String>,
    pub(crate) columns: Vec<String>,
    /// Whether `--columns` has replaced the columns of the file.
    pub(crate) has_columns_flag: bool,
    /// What the rows must also have, because the figures of their folder show it.
    pub(crate) drawn_measures: Vec<String>,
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
        let flags = [overrides, parse_flags(vary)].concat();
        let written = design.vary.iter().map(|(key, values)| Override { key: key.clone(), value: values.clone() });
        let written = written.filter(|own| flags.iter().all(|flag| !design.have_same_key(flag, own)));
        let written = written.map(|Override { key, value }| format!("{key}={value}"));
        let set = Vec::from_iter(set.iter().map(|flag| in_plain_form(&design, flag)));
        let mut vary = Vec::from_iter(written.chain(vary.iter().cloned()).map(|flag| in_plain_form(&design, &flag)));
        let listed = parse_flags(&vary);
        for axis in design.axes.iter().filter(|axis| !axis.is_chosen) {
            if listed.iter().filter_map(|flag| design.axis_chosen_by(flag)).all(|other| other.key != axis.key) {
                vary.push(format!("{}={}", axis.key, axis.names.join(",")));
            }
        }
        refuse_conflicts(&design, &vary)?;
        warn_of_replaced_values(&texts.name, &design, &[parse_flags(&set), listed].concat());
        let has_columns_flag = !columns.is_empty();
        let columns = if has_columns_flag { columns.to_vec() } else { design.columns.clone() };
        Ok(SweepRequest {
            file: file.to_path_buf(),
            texts,
            set,
            vary,
            columns,
            has_columns_flag,
            drawn_measures: Vec::new(),
            seeds: None,
            seed: None,
            design,
        })
    }

    /// The axes of the grid that the flags and the file ask for.
    pub(crate) fn axes(&self) -> Result<Vec<Axis>, CliError> {
        self.grid(&overrides(&self.set)?)
    }

    /// The axes of the grid, with the labels of their cases. `set` has all overrides that the points share.
    pub(crate) fn grid(&self, set: &[Override]) -> Result<Vec<Axis>, CliError> {
        // `--set faults=[]` replaces the table, and leaves an axis of that name in the grid.
        let replaces_table = |set: &&Override| {
            self.design.axis_chosen_by(set).is_none() && self.design.axes.iter().any(|axis| axis.key == set.key.trim())
        };
        let set = Vec::from_iter(set.iter().filter(|set| !replaces_table(set)).cloned());
        let mut axes = grid(&self.vary, &set).map_err(CliError::Input)?;
        for axis in &mut axes {
            let first = Override { key: axis.key.clone(), value: axis.values[0].clone() };
            axis.labels = self.design.axis_chosen_by(&first).map(|named| named.labels.iter().cloned().collect());
        }
        Ok(axes)
    }

    /// Whether an argument of `--set` or `--vary` chooses among the cases of an axis.
    pub(crate) fn chooses_cases(&self, argument: &str) -> bool {
        Override::parse(argument).is_some_and(|flag| self.design.axis_chosen_by(&flag).is_some())
    }

    /// A seed alone is the only one to run.
    pub(crate) fn with_seeds(self, seed: Option<u64>, seeds: Option<u32>) -> SweepRequest {
        SweepRequest { seed, seeds: seeds.or(seed.map(|_| 1)).map(u64::from), ..self }
    }
}

/// Leaves out the malformed arguments, which the grid reports.
fn parse_flags(arguments: &[String]) -> Vec<Override> {
    arguments.iter().filter_map(|argument| Override::parse(argument)).collect()
}

/// Turns `axes.net.use="wan"` into `net=wan`, so that a case has one spelling in all grids and results. No name contains a quote.
fn in_plain_form(design: &Design, argument: &str) -> String {
    let shorten = |flag: Override| Some(format!("{}={}", design.axis_chosen_by(&flag)?.key, flag.value.replace(['"', '\''], "")));
    Override::parse(argument).and_then(shorten).unwrap_or_else(|| argument.to_string())
}

/// Fails if a varied key would undo what the values of a varied axis set.
pub(crate) fn refuse_conflicts(design: &Design, vary: &[String]) -> Result<(), CliError> {
    design.describe_conflict(&parse_flags(vary)).map_or(Ok(()), |message| Err(CliError::Input(message)))
}

fn warn_of_replaced_values(file: &str, design: &Design, flags: &[Override]) {
    for flag in flags.iter().filter(|flag| design.axis_chosen_by(flag).is_none()) {
        let open_axes = design.axes.iter().filter(|axis| !axis.is_chosen);
        let warnings = open_axes.filter_map(|axis| axis.describe_replacement(flag.key.trim()));
        warn_once(&Vec::from_iter(warnings.map(|warning| format!("{file}: warning: {warning}"))));
    }
}
