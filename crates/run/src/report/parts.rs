//! Arranges the metrics of services, shards, regions and other parts in tables, with the worst part first.

use super::json::number_json;
use super::section::{Part, Section};
use super::text::KeyMetric;
use super::text::layout::{WIDTH, table};
use crate::run::parts::{PROGRAM_TABLE, REGION_TABLE, find_part_metric, metric_and_part};
use crate::run::{RunReport, RunSummary};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_harness::parts::PartTable;
use quorate_scenario::metrics::Metric;
use quorate_scenario::metrics::Unit;
use quorate_scenario::numbers::{format_count, format_value};
use quorate_scenario::plan::Plan;
use serde_json::{Map, Value, json};

/// The full report lists this many parts of each kind. The JSON report has all.
const FULL_ROWS_MAX: usize = 100;
/// Even a crowded short report shows this many parts of each kind.
const SHORT_ROWS_MIN: usize = 3;
/// Longer names are cut in text.
const NAME_CHARS_MAX: usize = 40;

/// The tables of a report, one for each kind of part that has values.
pub(crate) struct PartTables<'r>(Vec<Table<'r>>);

struct Table<'r> {
    /// Such as `service`.
    kind: &'static str,
    /// What the values are, if not those of one whole run.
    scope: &'static str,
    /// Each metric with its heading.
    columns: Vec<(&'static Metric, &'static str)>,
    /// Worst first.
    rows: Vec<Row<'r>>,
    /// The part that metrics without a name describe, if there are others too.
    default_part: Option<&'r str>,
}

struct Row<'r> {
    name: &'r str,
    values: Vec<(&'static str, f64)>,
}

impl Row<'_> {
    fn value(&self, metric: &str) -> Option<f64> {
        self.values.iter().find(|(name, _)| *name == metric).map(|(_, value)| *value)
    }
}

impl RunReport<'_> {
    pub(crate) fn part_tables(&self) -> PartTables<'_> {
        let values = self.slices.iter().skip(self.plan.slices.len());
        PartTables::new(self.plan, values.filter_map(|(name, value)| Some((&**name, (*value)?))).collect(), false)
    }
}

impl RunSummary<'_> {
    pub(crate) fn part_tables(&self) -> PartTables<'_> {
        let means = self.metrics.iter().filter_map(|(name, summary)| Some((*name, summary.as_ref()?.mean)));
        PartTables::new(self.plan, means.collect(), true)
    }
}

fn kind_of(metric: &str) -> &str {
    metric.split_once('.').map_or(metric, |(kind, _)| kind)
}

impl<'r> Table<'r> {
    fn new(plan: &Plan, declared: &PartTable, values: &[(&'r str, f64)], are_means: bool) -> Option<Table<'r>> {
        let kind = kind_of(declared.columns[0].metric);
        let (mut rows, mut positions) = (Vec::<Row<'r>>::new(), ChunkMap::new());
        for (name, value) in values.iter().filter(|(name, _)| kind_of(name) == kind) {
            let Some((metric, name)) = metric_and_part(plan, name) else { continue };
            let position = *positions.entry(name).or_insert(rows.len());
            rows.extend((position == rows.len()).then(|| Row { name, values: Vec::new() }));
            rows[position].values.push((metric.name, *value));
        }
        let default_part = (declared.defaults_to_last && rows.len() > 1).then_some(rows.last()?.name);
        let has_values = |metric: &&Metric| rows.iter().any(|row| row.value(metric.name).is_some());
        let columns_with = |prefix: &str| -> Vec<_> {
            let columns = declared.columns.iter().filter_map(|column| {
                let heading = column.metric.split_once('.')?.1;
                let metric = find_part_metric(plan, &format!("{kind}.{prefix}{heading}")).filter(has_values)?;
                Some((metric, heading, column.is_high_worse))
            });
            columns.collect()
        };
        let windowed = Some(columns_with("window_")).filter(|columns| plan.window_margins().is_some() && !columns.is_empty());
        let scope = match (windowed.is_some(), are_means) {
            (false, false) => "",
            (false, true) => " (mean)",
            (true, false) => " (window)",
            (true, true) => " (window, mean)",
        };
        let columns = windowed.unwrap_or_else(|| columns_with(""));
        rows.compact_sort_by(|left, right| {
            let orders = columns.iter().enumerate().map(|(index, (metric, _, is_high_worse))| {
                // A part without the first value was idle. One that has errors, but no latency, has served nothing.
                let missing = if index == 0 { f64::NEG_INFINITY } else { f64::INFINITY };
                let [left, right] = [left, right].map(|row| badness(row, metric, *is_high_worse).unwrap_or(missing));
                right.total_cmp(&left)
            });
            orders.fold(std::cmp::Ordering::Equal, std::cmp::Ordering::then)
        });
        let columns = columns.into_iter().map(|(metric, heading, _)| (metric, heading)).collect();
        Some(Table { kind, scope, columns, rows, default_part }).filter(|table| !table.columns.is_empty())
    }

    /// The heading and the worst rows, without the last columns if a line would be too long.
    fn cells(&self, row_count: usize) -> Vec<Vec<String>> {
        let headings = self.columns.iter().map(|(_, heading)| heading.to_string());
        let mut cells = vec![[format!("By {}{}", self.kind, self.scope)].into_iter().chain(headings).collect::<Vec<_>>()];
        for row in self.rows.iter().take(row_count) {
            let cell =
                |(metric, _): &(&Metric, _)| format_value(row.value(metric.name).unwrap_or(f64::NAN), Unit::of_metric(metric));
            let name = match row.name.char_indices().nth(NAME_CHARS_MAX) {
                Some((end, _)) => format!("{}…", &row.name[..end]),
                None => row.name.to_string(),
            };
            cells.push([name].into_iter().chain(self.columns.iter().map(cell)).collect());
        }
        while cells[0].len() > 2 && table(&cells).lines().any(|line| line.chars().count() > WIDTH) {
            cells.iter_mut().for_each(|row| _ = row.pop());
        }
        cells
    }

    fn describe_default(&self, metric: &str) -> Option<String> {
        let (kind, part) = (self.kind, self.default_part?);
        Some(format!("{metric} without a name describes only {part}, the last {kind}"))
    }
}

/// Shares count in whole percents, so that the few operations which the end of a run cuts off do not decide the order.
fn badness(row: &Row<'_>, metric: &Metric, is_high_worse: bool) -> Option<f64> {
    let value = row.value(metric.name)?;
    let value = if Unit::of_metric(metric) == Unit::Ratio { libm::round(value * 100.0) } else { value };
    Some(if is_high_worse { value } else { -value })
}

impl<'r> PartTables<'r> {
    fn new(plan: &Plan, values: Vec<(&'r str, f64)>, are_means: bool) -> PartTables<'r> {
        let declared = plan.protocol.parts.iter().chain([&PROGRAM_TABLE, &REGION_TABLE]);
        PartTables(declared.filter_map(|declared| Table::new(plan, declared, &values, are_means)).collect())
    }

    fn table_of(&self, metric: &str) -> Option<&Table<'r>> {
        self.0.iter().find(|table| table.rows.iter().any(|row| row.value(metric).is_some()))
    }

    fn first_of_protocol(&self) -> Option<&Table<'r>> {
        self.0.iter().find(|table| table.kind != kind_of(REGION_TABLE.columns[0].metric))
    }

    /// Whether the protocol has parts of its own, apart from regions.
    pub(crate) fn has_own_parts(&self) -> bool {
        self.first_of_protocol().is_some()
    }

    /// Whether parts have their own values of this metric.
    pub(crate) fn has(&self, metric: &str) -> bool {
        self.table_of(metric).is_some()
    }

    /// The name of a metric, with the name of its part if it describes only one of several.
    pub(crate) fn qualify(&self, metric: &str) -> String {
        self.table_of(metric).and_then(|table| table.default_part).map_or(metric.to_string(), |part| format!("{metric}({part})"))
    }

    /// The name of a metric, with the name of the part at which it is highest.
    pub(crate) fn qualify_by_highest(&self, metric: &str) -> Option<String> {
        let values = self.table_of(metric)?.rows.iter().rev().filter_map(|row| Some((row.name, row.value(metric)?)));
        values.max_by(|left, right| left.1.total_cmp(&right.1)).map(|(part, _)| format!("{metric}({part})"))
    }

    /// Warns that a metric describes only one of several parts, if it does.
    pub(crate) fn describe_default(&self, metric: &str) -> Option<String> {
        self.table_of(metric)?.describe_default(metric)
    }

    /// The columns of the worst part in the protocol's first table, for front ends that show no tables.
    pub(crate) fn worst_metrics(&self, value_of: impl Fn(&str) -> Option<f64>) -> Vec<KeyMetric> {
        let Some(table) = self.first_of_protocol() else { return Vec::new() };
        let metrics = table.columns.iter().filter_map(|(metric, _)| {
            let name = format!("{}({})", metric.name, table.rows[0].name);
            Some(KeyMetric { value: value_of(&name)?, unit: Unit::of_metric(metric), name })
        });
        metrics.collect()
    }

    /// Renders the tables for the short report, in about `lines_max` lines.
    pub(crate) fn to_text(&self, lines_max: usize) -> String {
        let mut text = String::new();
        for (index, part_table) in self.0.iter().enumerate() {
            // Each table also has an empty line and a heading.
            let lines = lines_max.saturating_sub(text.lines().count()) / (self.0.len() - index);
            let room = lines.saturating_sub(2).max(SHORT_ROWS_MIN + 1);
            let shown_count = if part_table.rows.len() > room { room - 1 } else { room };
            text += &format!("\n{}", table(&part_table.cells(shown_count)));
            if let Some(more) = part_table.rows.len().checked_sub(shown_count).filter(|more| *more > 0) {
                text += &format!("  and {} more, none of them worse\n", format_count(more as u64));
            }
        }
        text
    }

    /// Appends the tables to the metrics of a full report.
    pub(crate) fn add_to(&self, section: &mut Section) {
        for table in &self.0 {
            section.parts.push(Part::Table(table.cells(FULL_ROWS_MAX)));
            if table.rows.len() > FULL_ROWS_MAX {
                section
                    .add_text(format!("and {} more in the JSON report", format_count((table.rows.len() - FULL_ROWS_MAX) as u64)));
            }
            table.describe_default(&format!("{}.*", table.kind)).into_iter().for_each(|note| section.add_text(note));
        }
    }

    /// Adds the key `parts` to a JSON report, unless there are none.
    pub(crate) fn add_to_json(&self, report: &mut Value) {
        let row_json = |kind: &str, row: &Row<'_>| {
            let metrics: Map<String, Value> =
                row.values.iter().map(|(name, value)| (name.to_string(), number_json(*value))).collect();
            json!({ "kind": kind, "name": row.name, "metrics": metrics })
        };
        if !self.0.is_empty() {
            report["parts"] =
                self.0.iter().flat_map(|table| table.rows.iter().map(move |row| row_json(table.kind, row))).collect();
        }
    }
}
