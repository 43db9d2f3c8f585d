//! A *comparison* is a table whose rows are coordination *mechanisms* (protocols with options) and whose columns are quantities,
//! such as the messages per state change, or the availability on the minority side of a partition.
//!
//! Every mechanism goes through the same experiments, called [`probe`]s. [`cost`] and [`faults`] reduce each run to a few
//! metrics, and [`report`] turns the metrics into cells, which hold a number or text. A comparison file declares its mechanisms,
//! networks and guarantees, or imports them from another comparison.

mod claims;
mod columns;
mod cost;
mod evidence;
mod faults;
mod grid;
mod plan;
mod prices;
mod print;
mod probe;
mod quantity;
mod report;

pub use claims::{ClaimOutcome, ClaimVerdict};
pub(crate) use columns::replica_count;
pub use prices::Prices;
pub(crate) use prices::{TRAFFIC_CLASSES, Tier};
pub(crate) use probe::{NODES_MAX, NODES_MIN, Probe};
pub(crate) use quantity::{QUANTITIES, QuantityKind};
pub(crate) use report::NOT_DOMINATED;
pub use report::{ComparisonReport, QuantityReport};

use super::RunSettings;
use super::parameters::Point;
use crate::table::parse::UnparsedValue;
use quorate_engine::collections::ChunkMap;
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::Errors;
use quorate_scenario::units::quoted;

/// The parts of a table file that only comparisons have.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The name or path of the comparison whose declarations this file imports.
    pub(crate) from: Option<UnparsedValue>,
    /// The names of the mechanisms that the report shows.
    pub(crate) rows: Vec<UnparsedValue>,
    /// The `[[quantities]]` as written. Each stands for one of `quantities` at each point of the parameters.
    pub(crate) declared: Vec<QuantityColumn>,
    pub(crate) quantities: Vec<QuantityColumn>,
    /// These name the declared quantities, and `claims` name the columns.
    pub(crate) declared_claims: Vec<Claim>,
    pub(crate) claims: Vec<Claim>,
    pub(crate) mechanisms: Vec<Mechanism>,
    /// The first network is the default.
    pub(crate) networks: Vec<Network>,
    /// Ordered from strongest to weakest.
    pub(crate) guarantees: Vec<Guarantee>,
    /// Whether a flag has replaced the prices or the volume.
    pub(crate) has_other_prices: bool,
    /// The volume that the price columns assume.
    pub(crate) changes_per_month: u64,
    pub(crate) price_file: Option<UnparsedValue>,
    /// The price lists that the caller has read, by path.
    pub(crate) prices: ChunkMap<String, Prices>,
    /// Filled in by [`Comparison::scenarios`].
    pub(crate) planned: plan::PlannedRuns,
}

/// A row of a comparison: a protocol with its options, and the workload that suits it.
#[derive(Clone, Debug)]
pub(crate) struct Mechanism {
    pub(crate) name: UnparsedValue,
    pub(crate) protocol: String,
    /// The scenario overrides, including the one that selects the protocol. The seed count applies only to the cost probe.
    pub(crate) settings: RunSettings,
    /// The list under `[workload]` whose operations change the state, such as `updates` or `transactions`.
    pub(crate) operation: &'static str,
    pub(crate) has_reads: bool,
    /// Whether a key can be written only once, so that each change needs a new one.
    pub(crate) is_write_once: bool,
    /// Whether changes travel in rounds that also run when nothing changes.
    pub(crate) is_periodic: bool,
    /// A fixed number of replicas that overrides the table's.
    pub(crate) replicas: Option<u32>,
    /// The number of auxiliary nodes, such as lock servers, whose IDs precede those of the replicas. They have no clients.
    pub(crate) nodes_before: u32,
    /// The number of auxiliary nodes, such as a view server, whose IDs follow those of the replicas.
    pub(crate) nodes_after: u32,
    /// Formulas that predict some of the quantities.
    pub(crate) closed_forms: Vec<(QuantityKind, UnparsedValue)>,
}

/// A base scenario that defines latencies and disks. Nodes are assigned to `regions` round robin.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    pub(crate) name: String,
    pub(crate) settings: RunSettings,
    pub(crate) regions: Vec<String>,
}

/// A named consistency level, such as "causal". A run meets it if all its checks hold.
#[derive(Clone, Debug)]
pub(crate) struct Guarantee {
    pub(crate) name: String,
    pub(crate) checks: Vec<UnparsedValue>,
    /// The protocols to which the guarantee applies; empty for all.
    pub(crate) protocols: Vec<String>,
    /// Whether the checks must also hold in runs with a liar (a byzantine node).
    pub(crate) needs_liar: bool,
}

/// A column of a comparison.
#[derive(Clone, Debug)]
pub(crate) struct QuantityColumn {
    pub(crate) name: String,
    /// The parameters that the column follows.
    pub(crate) point: Point,
    pub(crate) kind: QuantityKind,
    /// The heading of a block of columns that begins with this one.
    pub(crate) section: Option<String>,
    pub(crate) network: Option<UnparsedValue>,
    pub(crate) nodes: Option<u32>,
    pub(crate) price_file: Option<UnparsedValue>,
    pub(crate) shows_closed_form: bool,
    pub(crate) shows_claimed: bool,
    /// For [`QuantityKind::DominatedBy`], the names of the columns by which mechanisms are compared.
    pub(crate) criteria: Vec<String>,
    pub(crate) settings: RunSettings,
    /// The location of the column's `shows` key, for error messages.
    pub(crate) location: UnparsedValue,
}

/// A commonly made statement about costs, in a form that measurements can test.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub(crate) statement: String,
    /// The names of the columns that the claim is about.
    pub(crate) columns: Vec<String>,
    pub(crate) mechanisms: Vec<UnparsedValue>,
    pub(crate) test: ClaimTest,
}

#[derive(Clone, Debug)]
pub(crate) enum ClaimTest {
    /// `values` is indexed by mechanism, then by column. A measured number may be off by the factor `within`.
    Values { values: Vec<Vec<UnparsedValue>>, within: f64 },
    /// Each mechanism costs more than the one before it, and at least `factor` times as much.
    Ascending { factor: f64 },
}

impl Comparison {
    /// The name or path of the comparison that the caller must load and pass to [`Comparison::import`].
    pub fn imports_from(&self) -> Option<&str> {
        self.from.as_ref().map(|from| from.text().trim())
    }

    /// Builds an error that points at the `from` key in `file`.
    pub fn import_error(&self, file: &str, reason: &str) -> Errors {
        Errors::new(file, self.from.iter().map(|from| *from.problem(reason)).collect())
    }

    /// Appends the declarations of `other`. `folder` is the other file's folder relative to this file, and is empty or ends with
    /// a slash. Errors are displayed with this file's text, so the imported declarations take the location of the `from` key.
    pub fn import(&mut self, mut other: Comparison, folder: &str) {
        let Some(from) = &self.from else { return };
        let relocate = |value: &mut UnparsedValue| *value = from.with_text(value.text());
        let relocate_path = |path: &UnparsedValue| from.with_text(&format!("{folder}{}", path.text().trim()));
        let relocate_settings = |settings: &mut RunSettings| {
            settings.scenario = settings.scenario.as_ref().map(relocate_path);
            settings.changes.iter_mut().for_each(|change| change.location = from.clone());
        };
        for mechanism in &mut other.mechanisms {
            relocate(&mut mechanism.name);
            relocate_settings(&mut mechanism.settings);
            mechanism.closed_forms.iter_mut().for_each(|(_, formula)| relocate(formula));
        }
        other.networks.iter_mut().for_each(|network| relocate_settings(&mut network.settings));
        other.guarantees.iter_mut().flat_map(|guarantee| &mut guarantee.checks).for_each(relocate);
        self.price_file = self.price_file.take().or(other.price_file.as_ref().map(relocate_path));
        self.mechanisms.extend(other.mechanisms);
        self.networks.extend(other.networks);
        self.guarantees.extend(other.guarantees);
    }

    /// The paths of the price lists that the columns use, relative to the table.
    pub fn price_files(&self) -> Vec<String> {
        self.quantities.iter().filter_map(|column| self.price_file_of(column)).map(str::to_string).collect()
    }

    /// Supplies the price list for one of [`Comparison::price_files`].
    pub fn set_prices(&mut self, path: String, prices: Prices) {
        self.prices.insert(path, prices);
    }

    pub fn row_names(&self) -> impl Iterator<Item = &str> {
        self.rows.iter().map(|name| name.text().trim())
    }

    /// The name of each column, with a description of its quantity.
    pub fn columns(&self) -> impl Iterator<Item = (&str, &'static str)> {
        self.quantities.iter().map(|column| (column.name.as_str(), column.kind.description()))
    }

    pub fn protocols(&self) -> impl Iterator<Item = &str> {
        self.mechanisms.iter().map(|mechanism| mechanism.protocol.as_str())
    }

    /// Removes the named rows and columns, and any claims and columns that depend on a removed column.
    pub(super) fn leave_out(&mut self, names: &[String]) {
        let is_left_out = |name: &String| names.contains(name);
        self.rows.retain(|row| !names.iter().any(|name| name == row.text().trim()));
        self.quantities.retain(|column| !is_left_out(&column.name) && !column.criteria.iter().any(is_left_out));
        self.claims.retain(|claim| claim.columns.iter().all(|name| self.quantities.iter().any(|column| column.name == *name)));
    }

    fn price_file_of<'a>(&'a self, column: &'a QuantityColumn) -> Option<&'a str> {
        let file = column.price_file.as_ref().or(self.price_file.as_ref());
        file.filter(|_| column.kind.is_money()).map(|file| file.text().trim())
    }

    fn column_index(&self, name: &str) -> usize {
        self.quantities.iter().position(|column| column.name == name).expect("the parser validates column names")
    }

    /// Finds a mechanism by name. Returns an error message if it is not declared.
    fn mechanism_index(&self, name: &UnparsedValue) -> Result<usize, String> {
        find_declared("mechanism", name.text().trim(), self.mechanisms.iter().map(Mechanism::name).collect())
    }
}

impl Mechanism {
    fn name(&self) -> &str {
        self.name.text().trim()
    }
}

fn find_declared(noun: &str, name: &str, declared: Vec<&str>) -> Result<usize, String> {
    declared.iter().position(|other| *other == name).ok_or_else(|| match did_you_mean(name, declared.iter().copied()) {
        suggestion if suggestion.is_empty() => format!("unknown {noun} {}; declare it under [[{noun}s]]", quoted(name)),
        suggestion => format!("unknown {noun} {}{suggestion}", quoted(name)),
    })
}
