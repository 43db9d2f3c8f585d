//! A table compares published figures and common claims with *closed forms* (formulas that predict a value) and with measurements, cell by cell.
//! Each row has a *measure*, the statistic to compute from the runs, such as `p99(op.latency)`.
//!
//! [`parse()`] parses a table file, and [`Table::with_flags`] gives its parameters other values. [`Table::scenarios`] lists the scenarios that its cells need; cells share them where possible.
//! The caller loads the scenarios, and [`TableScenarios::plan`] parses every measure and closed form for the scenario of its
//! cell. The runs ([`TablePlan::jobs`]) may execute in any order, and [`TablePlan::report`] combines their results.
//!
//! There are two special kinds of table. A *museum* has one row per published bug and fixed columns. A [`Comparison`] has one row
//! per protocol and runs the same experiments on each.

mod answer;
mod basis;
mod cell;
mod closed_form;
mod columns;
mod comparison;
pub mod counted;
mod estimates;
mod growth;
mod museum;
mod parameters;
pub mod parse;
mod plan;
mod print;
mod quick;
mod report;
mod scenarios;
mod searches;
mod setting;

pub use answer::Answer;
pub(crate) use answer::AnswerPart;
pub use basis::Basis;
pub use cell::SelectedCell;
pub(crate) use comparison::{Claim, ClaimTest, Guarantee, Mechanism, Network, QuantityColumn, QuantityKind, Tier};
pub use comparison::{ClaimOutcome, ClaimVerdict, Comparison, ComparisonReport, Prices, QuantityReport};
pub(crate) use comparison::{NODES_MAX, NODES_MIN, NOT_DOMINATED, QUANTITIES, TRAFFIC_CLASSES};
pub(crate) use growth::EXPONENT_COLUMN;
pub use growth::{GrowthFit, GrowthOrder};
pub(crate) use museum::COLUMNS as MUSEUM_COLUMNS;
pub use museum::{BugFound, BugSearch};
pub use plan::{Job, TablePlan};
pub(crate) use quick::{QUICK_SEEDS_DEFAULT, Quick};
pub use report::{Cell, CellVerdict, FailedCheck, Provenance, RowReport, TableReport};
pub use scenarios::{ScenarioFile, TableScenario, TableScenarios};
pub use searches::TableSearch;
pub(crate) use searches::{RANK_ROW, RowSearch};
pub use setting::{CellSetting, Setting};

use crate::search::Method;
use crate::table::parse::UnparsedValue;
use columns::PerColumn;
use parameters::{Parameters, Point};
use quorate_engine::collections::ChunkSet;
use quorate_scenario::arithmetic::Quantity;
use quorate_scenario::text::{Errors, Override, Source};

/// A parsed table file. Its expressions stay unparsed until the scenarios of the cells are known.
#[derive(Clone, Debug)]
pub struct Table {
    /// The file's name for error messages.
    pub file: String,
    /// The table's name, which may contain only a-z, 0-9 and `-`.
    pub name: String,
    /// One sentence that says what the table compares.
    pub summary: String,
    /// The subject of a cost table.
    pub topic: Option<String>,
    pub question: Option<String>,
    pub answer: Option<Answer>,
    /// The origin of the claimed numbers.
    pub source: String,
    /// Whether the claimed values are published figures, in rows that do not say otherwise.
    pub source_kind: SourceKind,
    pub note: Option<String>,
    /// Empty only for a museum or a comparison.
    pub columns: Vec<Column>,
    /// Empty only for a museum or a comparison.
    pub rows: Vec<Row>,
    /// The bugs of a museum; empty for other tables.
    pub bugs: Vec<Bug>,
    /// Set only for a comparison.
    pub comparison: Option<Comparison>,
    pub(crate) parameters: Parameters,
    /// The `--set` flags that name no parameter.
    pub(crate) flags: Vec<Override>,
    /// The `[[columns]]` as written. Each stands for one of `columns` at each point of the parameters.
    pub(crate) declared_columns: Vec<Column>,
    /// The headings without flags, by which the file names its columns.
    pub(crate) headings_in_file: Vec<String>,
    pub(crate) settings: RunSettings,
    pub(crate) quick: Quick,
    /// The limit on seeds per cell, which `--quick` lowers and `--seeds` overrides.
    pub(crate) seeds_max: u32,
    /// The `[where]` section: named expressions for use in closed forms.
    pub(crate) definitions: Vec<(String, UnparsedValue)>,
}

/// Whether the claimed values of a table are published figures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SourceKind {
    Claimed,
    Published,
}

/// A column, which varies the scenario of every row, for example in the number of nodes.
#[derive(Clone, Debug)]
pub struct Column {
    /// The heading.
    pub name: String,
    pub(crate) point: Point,
    /// The index into [`Table::declared_columns`].
    pub(crate) declaration: usize,
    /// The index into the lists of a row. `None` if a flag has added the column.
    pub(crate) position_in_file: Option<usize>,
    pub(crate) settings: RunSettings,
    /// The method of the searches in this column.
    pub(crate) method: Option<Method>,
}

/// A row: a quantity to measure in each column.
#[derive(Clone, Debug)]
pub struct Row {
    /// A description of the measured quantity.
    pub name: String,
    pub note: Option<String>,
    pub(crate) measures: PerColumn<UnparsedValue>,
    pub(crate) claimed: PerColumn<ClaimedValue>,
    pub(crate) closed_forms: PerColumn<UnparsedValue>,
    pub(crate) tolerance: PerColumn<Tolerance>,
    /// Where this does not hold, `claimed` and `closed_forms` do not apply.
    pub(crate) condition: Option<UnparsedValue>,
    /// Where `claimed` and `growth` come from.
    pub(crate) claimed_basis: Basis,
    /// The claimed order of growth with the number of nodes.
    pub growth: Option<GrowthOrder>,
    /// The names of the columns that this row skips.
    pub(crate) without: Vec<String>,
    /// Set if the row tunes its scenario instead of running it as it is.
    pub(crate) search: Option<RowSearch>,
    pub(crate) settings: RunSettings,
}

/// A published bug: a scenario that normally passes, and the settings that plant the bug in it.
#[derive(Clone, Debug)]
pub struct Bug {
    pub name: String,
    /// Where the bug was published.
    pub source: String,
    /// The number of faults in the smallest known run that triggers the bug.
    pub(crate) minimal_faults: u32,
    /// The scenario, with the overrides that enable the bug.
    pub(crate) planted: RunSettings,
    /// The scenario, with the overrides for an exhaustive search.
    pub(crate) search: Option<RunSettings>,
}

/// The value that a cell is claimed to have.
#[derive(Clone, Debug)]
pub(crate) struct ClaimedValue {
    /// `None` for a formula, which is evaluated for each cell.
    pub(crate) quantity: Option<Quantity>,
    pub(crate) location: UnparsedValue,
}

/// How far a measured value may be from the expected one.
#[derive(Clone, Debug)]
pub(crate) enum Tolerance {
    Exact,
    /// A fraction of the expected value.
    Relative(f64),
    /// An absolute difference, with its location in the file.
    Absolute(Quantity, UnparsedValue),
    /// A number of standard errors of the mean, with its location in the file.
    Sigmas(f64, UnparsedValue),
}

/// The scenario, seed count and overrides that the table, a column or a row sets.
#[derive(Clone, Default, Debug)]
pub(crate) struct RunSettings {
    pub(crate) scenario: Option<UnparsedValue>,
    pub(crate) seeds: Option<u32>,
    pub(crate) changes: Vec<ScenarioChange>,
}

/// An override of one scenario key.
#[derive(Clone, Debug)]
pub(crate) struct ScenarioChange {
    pub(crate) change: Override,
    /// Where the table file sets the key.
    pub(crate) location: UnparsedValue,
}

/// Parses a table file.
///
/// # Errors
/// Reports every error in syntax, keys and values that can be detected without loading the scenarios.
pub fn parse(source: &Source<'_>) -> Result<Table, Errors> {
    parse::parse_table_file(source)
}

impl SourceKind {
    pub fn name(self) -> &'static str {
        match self {
            SourceKind::Claimed => "claimed",
            SourceKind::Published => "published",
        }
    }
}

impl Tolerance {
    fn describe(&self) -> String {
        match self {
            Tolerance::Exact => "exact".to_string(),
            Tolerance::Relative(fraction) => format!("{} %", libm::round(fraction * 1e8) / 1e6),
            Tolerance::Absolute(_, location) => location.describe(),
            Tolerance::Sigmas(sigmas, _) => format!("{sigmas} sigma"),
        }
    }
}

impl Row {
    /// The measure as written in the file. If the columns have different measures, that of the first.
    pub fn measure(&self) -> &str {
        self.first_measure().text().trim()
    }

    fn first_measure(&self) -> &UnparsedValue {
        self.measures.values().next().expect("the parser requires a measure")
    }

    /// See [`RowReport::formula`](report::RowReport::formula). A formula without a name says no more than its value.
    fn formula(&self) -> Option<&str> {
        let text = match (&self.closed_forms, &self.claimed) {
            (PerColumn::All(Some(closed_form)), _) => closed_form.text(),
            (_, PerColumn::All(Some(ClaimedValue { quantity: None, location }))) => location.text(),
            _ => return None,
        };
        let is_name = |word: &str| word.starts_with(char::is_alphabetic);
        text.split(|c: char| !c.is_alphanumeric()).any(is_name).then_some(text.trim())
    }

    /// The different measures of the columns, between semicolons.
    fn describe_measures(&self) -> String {
        let mut seen = ChunkSet::new();
        let texts = self.measures.values().map(|measure| measure.text().trim()).filter(|text| seen.insert(*text));
        texts.collect::<Vec<_>>().join("; ")
    }
}

impl Table {
    /// Returns a suffix for error messages that names the cell's row and column.
    fn cell_suffix(&self, row: usize, column: usize) -> String {
        format!(" (row \"{}\", column \"{}\")", self.rows[row].name, self.columns[column].name)
    }
}
