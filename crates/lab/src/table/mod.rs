//! A table compares published claims with closed-form formulas and with measurements, cell by cell.
//!
//! [`parse`] parses a table file. [`Table::scenarios`] lists the scenarios that its cells need; cells share them where possible.
//! The caller loads the scenarios, and [`TableScenarios::plan`] parses every measure and closed form for the scenario of its
//! cell. The runs are jobs that can be done in any order ([`TablePlan::jobs`]), and [`TablePlan::report`] combines their results.
//! Measured values always come from runs; closed forms are only shown beside them.
//!
//! A *museum* is a table file that lists published bugs instead of columns and rows. Its report has fixed columns and one row per
//! bug.

mod answer;
mod closed_form;
mod comparison;
mod growth;
mod measure;
mod museum;
mod plan;
mod print;
mod quick;
mod report;
mod scenarios;

pub use answer::Answer;
pub(crate) use answer::AnswerPart;
pub(crate) use comparison::{Claim, ClaimTest, Guarantee, Mechanism, Network, QuantityColumn, QuantityKind, Tier};
pub use comparison::{ClaimOutcome, ClaimVerdict, Comparison, ComparisonReport, Prices, QuantityReport};
pub(crate) use comparison::{NODES_MAX, NODES_MIN, NOT_BEATEN, QUANTITIES, TRAFFIC_CLASSES};
pub(crate) use growth::EXPONENT_COLUMN;
pub use growth::{GrowthFit, GrowthOrder};
pub use museum::BugFound;
pub(crate) use museum::COLUMNS as MUSEUM_COLUMNS;
pub use plan::{Job, TablePlan};
pub(crate) use quick::{QUICK_SEEDS_DEFAULT, Quick};
pub use report::{Cell, CellVerdict, FailedCheck, Provenance, RowReport, TableReport};
pub use scenarios::{TableScenario, TableScenarios};

use crate::arithmetic::Quantity;
use crate::text::{self, Errors, Override, Source, UnparsedValue};

/// A parsed table file. Its expressions are only parsed once the scenarios of the cells are known.
#[derive(Clone, Debug)]
pub struct Table {
    /// The file's name for error messages.
    pub file: String,
    /// The table's name, which may contain only a-z, 0-9 and `-`.
    pub name: String,
    /// One sentence on what the table compares.
    pub summary: String,
    pub question: Option<String>,
    pub answer: Option<Answer>,
    /// The origin of the claimed numbers.
    pub source: String,
    /// Whether reports call the source's numbers "claimed" or "published".
    pub source_kind: SourceKind,
    pub note: Option<String>,
    /// The columns; at least one, unless the file is a museum.
    pub columns: Vec<Column>,
    /// The rows; at least one, unless the file is a museum.
    pub rows: Vec<Row>,
    /// The bugs of a museum; empty for other tables.
    pub bugs: Vec<Bug>,
    /// The mechanisms and quantities of a comparison, which has no `columns` and `rows`.
    pub comparison: Option<Comparison>,
    pub(crate) settings: RunSettings,
    pub(crate) quick: Quick,
    /// No cell runs more seeds than this, unless `--seeds` says so.
    pub(crate) seeds_max: u32,
    /// Names for closed forms with their expressions, as defined under `[where]`.
    pub(crate) names: Vec<(String, UnparsedValue)>,
}

/// How reports refer to the numbers of the source.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SourceKind {
    Claimed,
    Published,
}

/// A column: a variation of the scenarios.
#[derive(Clone, Debug)]
pub struct Column {
    /// The heading, 1 to 40 characters.
    pub name: String,
    pub(crate) settings: RunSettings,
}

/// A row: a quantity to measure in each column.
#[derive(Clone, Debug)]
pub struct Row {
    /// A description of the measured quantity.
    pub name: String,
    pub note: Option<String>,
    pub(crate) measure: UnparsedValue,
    /// `claimed`, `closed` (the closed forms) and `tolerance` each have one entry per column.
    pub(crate) claimed: Vec<Option<ClaimedValue>>,
    pub(crate) closed: Vec<Option<UnparsedValue>>,
    pub(crate) tolerance: Vec<Option<Tolerance>>,
    /// The claimed order of growth with the number of nodes.
    pub growth: Option<GrowthOrder>,
    /// The names of the columns in which the row runs nothing.
    pub(crate) without: Vec<String>,
    pub(crate) settings: RunSettings,
}

/// A published bug: a scenario that normally passes, and the settings that plant the bug in it.
#[derive(Clone, Debug)]
pub struct Bug {
    pub name: String,
    /// Where the bug was published.
    pub source: String,
    /// Number of faults in the smallest known schedule that shows the bug.
    pub(crate) minimal_faults: u32,
    /// The scenario with the bug.
    pub(crate) planted: RunSettings,
}

/// The value that the source claims for a cell.
#[derive(Clone, Debug)]
pub(crate) struct ClaimedValue {
    pub(crate) quantity: Quantity,
    /// The value as written.
    pub(crate) shown: String,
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

/// How to run the scenario, as set by the table, a column or a row.
#[derive(Clone, Debug)]
pub(crate) struct RunSettings {
    pub(crate) scenario: Option<UnparsedValue>,
    pub(crate) seeds: Option<u32>,
    pub(crate) changes: Vec<ScenarioChange>,
}

/// A changed key of the scenario.
#[derive(Clone, Debug)]
pub(crate) struct ScenarioChange {
    pub(crate) change: Override,
    /// Where the table file sets the key.
    pub(crate) at: UnparsedValue,
}

/// Parses a table file.
///
/// # Errors
/// All mistakes in syntax, keys and values that do not depend on the scenarios.
pub fn parse(source: &Source<'_>) -> Result<Table, Errors> {
    text::parse_table_file(source)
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
    /// The measure as written in the file.
    pub fn measure(&self) -> &str {
        self.measure.text().trim()
    }
}

impl Table {
    /// The position of a cell, for error messages.
    fn cell_name(&self, row: usize, column: usize) -> String {
        format!(" (row \"{}\", column \"{}\")", self.rows[row].name, self.columns[column].name)
    }
}
