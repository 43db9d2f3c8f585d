//! Parses table files, which compare measurements with published values. There are two special forms: a museum lists published
//! bugs, and a comparison measures protocols against each other. An expression in a table file depends on the scenario of its
//! cell, so it stays an `UnparsedValue` until the scenarios have been parsed.

mod comparison;
mod parameters;
mod prices;
mod references;

pub(crate) use prices::parse_price_file;

use crate::search::{self, Goal, Method};
use crate::table::columns::{self, ENTRIES_MAX, PerColumn};
use crate::table::parameters::{Parameter, Point};
use crate::table::{
    Basis, Bug, ClaimedValue, Column, EXPONENT_COLUMN, GrowthOrder, MUSEUM_COLUMNS, RANK_ROW, Row, RowSearch, RunSettings,
    ScenarioChange, SourceKind, Table, Tolerance,
};
use comparison::parse_comparison;
use parameters::parse_parameters;
use quorate_engine::collections::ChunkSet;
use quorate_scenario::arithmetic::{self, ExpressionError, Parameters, Quantity, Rational};
use quorate_scenario::text::error::{Errors, ParseResult, Problem, Problems};
use quorate_scenario::text::file_kind::{is_comparison, is_table_syntax};
use quorate_scenario::text::scenario::{check_schema, parse_name};
use quorate_scenario::text::schema::{COMPARISON, MUSEUM, TABLE};
use quorate_scenario::text::spanned_value::SpannedValue;
use quorate_scenario::text::tree::{Content, SyntaxNode};
use quorate_scenario::text::{Override, Source, check_keys, parse_document, with_empty_context};
use quorate_scenario::units::{self, quoted};
use references::{CellNames, parse_answer, parse_names, parse_quick};

/// An unevaluated value of a table file. Keeps its location, so that later errors can point at it.
#[derive(Clone, Debug)]
pub(crate) struct UnparsedValue {
    node: SyntaxNode,
    path: String,
}

impl UnparsedValue {
    pub(super) fn from_value(value: &SpannedValue<'_>) -> UnparsedValue {
        UnparsedValue { node: value.node.clone(), path: value.path.clone() }
    }

    /// Fails unless the value is a non-empty string.
    pub(super) fn from_text(value: &SpannedValue<'_>) -> ParseResult<UnparsedValue> {
        non_empty_text(value).map(|_| UnparsedValue::from_value(value))
    }

    /// Returns a value with different text at the same location.
    pub(crate) fn with_text(&self, text: &str) -> UnparsedValue {
        UnparsedValue {
            node: SyntaxNode { content: Content::Text(text.to_string()), ..self.node.clone() },
            path: self.path.clone(),
        }
    }

    /// Returns the text, or an empty string if the value is not a string.
    pub(crate) fn text(&self) -> &str {
        match &self.node.content {
            Content::Text(text) => text,
            _ => "",
        }
    }

    /// The value as shown to users, without quotes.
    pub(crate) fn describe(&self) -> String {
        self.with_value(|value| value.describe().trim_matches('"').trim().to_string())
    }

    pub(crate) fn problem(&self, message: impl Into<String>) -> Box<Problem> {
        self.with_value(|value| value.problem(message))
    }

    /// Converts an error in this expression to a problem. `cell_suffix` identifies the table cell and is appended to the message.
    pub(crate) fn expression_problem(&self, cell_suffix: &str, error: ExpressionError) -> Box<Problem> {
        let mut problem = self.with_value(|value| value.expression_problem(self.text(), 0, error));
        problem.message += cell_suffix;
        problem
    }

    /// Whether a string within the value has `name` as a word.
    pub(crate) fn mentions(&self, name: &str) -> bool {
        self.node.mentions(name)
    }

    fn with_value<T>(&self, visit: impl FnOnce(&SpannedValue<'_>) -> T) -> T {
        with_empty_context(&self.node, |value| visit(&SpannedValue { path: self.path.clone(), ..value.clone() }))
    }
}

const EMPTY_TABLE: &str = "the file is empty; a table needs name, summary, source, [[columns]] and [[rows]]";

/// Parses a table file.
///
/// # Errors
/// If its syntax, keys or values are invalid. Problems that depend on the scenarios are found later.
pub fn parse_table_file(source: &Source<'_>) -> Result<Table, Errors> {
    let to_errors = |problems| Errors::new(&source.name, problems);
    let root = parse_document(source.bytes, EMPTY_TABLE).map_err(|problem| to_errors(vec![*problem]))?;
    with_empty_context(&root, |root| parse_root(root, &source.name).map_err(to_errors))
}

fn parse_root(root: &SpannedValue<'_>, file: &str) -> Result<Table, Vec<Problem>> {
    if root.get("duration").is_some() && root.get("rows").is_none() && root.get("columns").is_none() {
        return Err(vec![*Problem::without_position("this is a scenario, not a table; run it with quorate run")]);
    }
    let mut problems = Problems::default();
    let keys = match root.get("bugs") {
        Some(_) => MUSEUM,
        None if is_comparison(root.node) => COMPARISON,
        None => TABLE,
    };
    check_keys::check_keys(root, keys, &mut problems);
    if !problems.list.is_empty() {
        return Err(problems.list);
    }
    let table = build_table(root, file, &mut problems);
    table.filter(|_| problems.list.is_empty()).ok_or(problems.list)
}

/// Whether the file is a table file. Returns false for anything else, including files that do not parse.
pub fn is_table(source: &Source<'_>) -> bool {
    parse_document(source.bytes, EMPTY_TABLE).is_ok_and(|root| is_table_syntax(&root))
}

fn build_table(root: &SpannedValue<'_>, file: &str, problems: &mut Problems) -> Option<Table> {
    problems.record(check_schema(root));
    let name = problems.record(parse_name(root, "a table"));
    let summary = problems.record(root.require("summary").and_then(|value| non_empty_text(&value)));
    let source = problems.record(root.require("source").and_then(|value| non_empty_text(&value)));
    let basis = parse_table_basis(root, problems);
    let source_kind = if basis == Basis::Published { SourceKind::Published } else { SourceKind::Claimed };
    let note = problems.optional(root, "note", SpannedValue::text).map(str::to_string);
    let settings = parse_run_settings(root, problems);
    let names = root.get("where").map_or_else(Vec::new, |section| parse_named_expressions(&section, problems));
    let mut parameters = parse_parameters(root, problems);
    let mut declared_columns = parse_entries(root, "columns", problems, parse_column);
    if root.get("rows").is_some() && root.get("columns").is_none() {
        match parameters.list.iter().any(Parameter::is_in_headings) {
            true => declared_columns.push(column_of(String::new(), RunSettings::default(), None)),
            false => problems.add(root.problem_at("rows", "there are no columns; add [[columns]], or a list under [parameters]")),
        }
    }
    let columns = columns::expand(&declared_columns, &parameters);
    let rows = parse_entries(root, "rows", problems, |value, problems| parse_row(value, &columns, basis, problems));
    let bugs = parse_entries(root, "bugs", problems, parse_bug);
    let question = problems.optional(root, "question", non_empty_text);
    let mut cell_names = CellNames {
        rows: rows.iter().map(|row| &*row.name).chain(bugs.iter().map(|bug| &*bug.name)).collect(),
        columns: columns.iter().map(|column| &*column.name).collect(),
    };
    let comparison = is_comparison(root.node).then(|| parse_comparison(root, &mut parameters, problems));
    if let Some(comparison) = &comparison {
        cell_names =
            CellNames { rows: comparison.row_names().collect(), columns: comparison.columns().map(|(name, _)| name).collect() };
    }
    let quick = parse_quick(root, &cell_names, problems);
    if !bugs.is_empty() {
        cell_names.columns = MUSEUM_COLUMNS.iter().map(|(name, _)| *name).collect();
    }
    if rows.iter().any(|row| row.growth.is_some()) {
        cell_names.columns.push(EXPONENT_COLUMN);
    }
    if rows.iter().any(|row| row.search.is_some()) {
        cell_names.rows.push(RANK_ROW);
    }
    let answer = problems.optional(root, "answer", |answer| parse_answer(answer, &cell_names));
    Some(Table {
        file: file.to_string(),
        name: name?,
        summary: summary?,
        topic: problems.optional(root, "topic", non_empty_text),
        question,
        answer,
        source: source?,
        source_kind,
        note,
        settings,
        quick,
        seeds_max: u32::MAX,
        definitions: names,
        parameters,
        flags: Vec::new(),
        declared_columns,
        headings_in_file: columns.iter().map(|column| column.name.clone()).collect(),
        columns,
        rows,
        bugs,
        comparison,
    })
}

pub(super) fn non_empty_text(value: &SpannedValue<'_>) -> ParseResult<String> {
    let text = value.text()?.trim();
    if text.is_empty() { Err(value.problem("the text is empty; fill it in")) } else { Ok(text.to_string()) }
}

/// Reads `basis`, or the older key `claimed`, which has fewer values.
fn parse_table_basis(root: &SpannedValue<'_>, problems: &mut Problems) -> Basis {
    const SOURCE_KINDS: &[(&str, SourceKind)] = &[("claimed", SourceKind::Claimed), ("published", SourceKind::Published)];
    let older = problems.optional(root, "claimed", |kind| match root.get("basis") {
        Some(_) => Err(kind.problem("basis already says where the values come from; remove this key")),
        None => kind.choice(SOURCE_KINDS).map(Basis::of_source),
    });
    problems.optional(root, "basis", |basis| basis.choice(Basis::DECLARED)).or(older).unwrap_or(Basis::Claim)
}

/// Parses the list under `key`, such as `rows`. The entries must have unique names.
pub(super) fn parse_entries<T>(
    root: &SpannedValue<'_>,
    key: &str,
    problems: &mut Problems,
    mut parse: impl FnMut(&SpannedValue<'_>, &mut Problems) -> Option<T>,
) -> Vec<T> {
    let Some(section) = root.get(key) else { return Vec::new() };
    let list = section.list().unwrap_or_default();
    if list.is_empty() || list.len() > ENTRIES_MAX {
        problems.add(section.problem(format!("found {} entries; write 1 to {ENTRIES_MAX}", list.len())));
        return Vec::new();
    }
    let mut seen_names = ChunkSet::new();
    let mut entries = Vec::new();
    for value in &list {
        if let Some(name) = value.get("name")
            && let Ok(text) = name.text()
            && !seen_names.insert(text.trim())
        {
            problems.add(name.problem(format!("duplicate name {}; choose another name", quoted(text))));
        }
        entries.extend(parse(value, problems));
    }
    entries
}

/// Keeps a column's name short enough to leave room for values on an 80-character line.
const COLUMN_NAME_LENGTH_MAX: usize = 40;

pub(super) fn parse_column(value: &SpannedValue<'_>, problems: &mut Problems) -> Option<Column> {
    let name = problems.record(value.require("name").and_then(|name| match non_empty_text(&name)? {
        text if text.chars().count() > COLUMN_NAME_LENGTH_MAX => {
            Err(name.problem(format!("the name has {} characters; write at most {COLUMN_NAME_LENGTH_MAX}", text.chars().count())))
        }
        text => Ok(text),
    }));
    let settings = parse_run_settings(value, problems);
    let method = problems.optional(value, "method", |method| method.choice(Method::ALL));
    Some(column_of(name?, settings, method))
}

/// A column as the file declares it, before the parameters multiply it.
fn column_of(name: String, settings: RunSettings, method: Option<Method>) -> Column {
    Column { name, point: Point::default(), declaration: 0, position_in_file: None, settings, method }
}

fn parse_row(value: &SpannedValue<'_>, columns: &[Column], table_basis: Basis, problems: &mut Problems) -> Option<Row> {
    let column_count = columns.len();
    let name = problems.record(value.require("name").and_then(|name| non_empty_text(&name)));
    problems.record(value.require("measure"));
    let measures =
        parse_per_column(value, "measure", column_count.max(1), problems, |value| UnparsedValue::from_text(value).map(Some));
    let claimed = parse_per_column(value, "claimed", column_count, problems, parse_claimed_value);
    let closed = parse_per_column(value, "closed", column_count, problems, |value| match value.text()?.trim() {
        "" => Ok(None),
        _ => Ok(Some(UnparsedValue::from_value(value))),
    });
    let tolerance = parse_per_column(value, "tolerance", column_count, problems, |value| parse_tolerance(value).map(Some));
    let note = problems.optional(value, "note", SpannedValue::text).map(str::to_string);
    let settings = parse_run_settings(value, problems);
    let growth = problems.optional(value, "growth", parse_growth);
    let column_names: Vec<&str> = columns.iter().map(|column| &*column.name).collect();
    let without = parse_names(value, "without", "column", &column_names, problems);
    let search = problems.optional(value, "search", |search| parse_search(search, value));
    let basis = problems.optional(value, "basis", |basis| match value.get("claimed").or(value.get("growth")) {
        Some(_) => basis.choice(Basis::DECLARED),
        None => {
            Err(basis.problem("basis describes the values under claimed or growth, and this row has neither; remove this key"))
        }
    });
    Some(Row {
        name: name?,
        measures: Some(measures).filter(|measures| measures.values().next().is_some())?,
        condition: problems.optional(value, "if", UnparsedValue::from_text),
        claimed,
        closed_forms: closed,
        tolerance,
        claimed_basis: basis.unwrap_or(table_basis),
        growth,
        without,
        note,
        settings,
        search,
    })
}

fn parse_search(value: &SpannedValue<'_>, row: &SpannedValue<'_>) -> ParseResult<RowSearch> {
    if let Some(other) = ["claimed", "closed", "tolerance", "growth"].into_iter().find_map(|key| row.get(key)) {
        return Err(other.problem("a row with search is compared only with its other columns; remove this key"));
    }
    if let Some(measures) = row.get("measure").filter(|measure| measure.list().is_some()) {
        return Err(measures.problem("a row with search ranks its columns by one measure; write a single text"));
    }
    let vary = value.require("vary")?;
    let ranges: Vec<String> = vary.items().iter().map(non_empty_text).collect::<ParseResult<_>>()?;
    if ranges.is_empty() {
        return Err(vary.problem("the list is empty; name a key to tune, such as \"network.loss=0..0.2\""));
    }
    let goal = value.get("goal").map(|goal| goal.choice(&[("minimise", Goal::Minimise), ("maximise", Goal::Maximise)]));
    Ok(RowSearch {
        ranges,
        goal: goal.transpose()?.unwrap_or(Goal::Minimise),
        runs: value.require("runs")?.integer(search::RUNS)?,
    })
}

fn parse_growth(value: &SpannedValue<'_>) -> ParseResult<GrowthOrder> {
    const FORMS: &str = "write \"1\", \"log n\", \"n\", \"n log n\" or a power such as \"n^2\"";
    GrowthOrder::parse(value.text()?)
        .ok_or_else(|| value.problem(format!("invalid order of growth {}; {FORMS}", value.describe())))
}

fn parse_bug(value: &SpannedValue<'_>, problems: &mut Problems) -> Option<Bug> {
    let mut required_text = |key| problems.record(value.require(key).and_then(|required_text| non_empty_text(&required_text)));
    let (name, source) = (required_text("name"), required_text("source"));
    let minimal_faults = problems.record(value.require("faults").and_then(|faults| faults.integer(0..=u32::MAX)));
    let planted = parse_run_settings(value, problems);
    let search = value.get("search").map(|search| {
        let changes = search.entries().filter_map(|(key, child)| problems.record(parse_scenario_change(key, &child))).collect();
        RunSettings { changes, ..planted.clone() }
    });
    Some(Bug { name: name?, source: source?, minimal_faults: minimal_faults?, planted, search })
}

/// Parses a key of a row: a list with one value per column, or one value for all columns.
fn parse_per_column<T>(
    row: &SpannedValue<'_>,
    key: &str,
    column_count: usize,
    problems: &mut Problems,
    parse: impl Fn(&SpannedValue<'_>) -> ParseResult<Option<T>>,
) -> PerColumn<T> {
    let Some(value) = row.get(key) else { return PerColumn::All(None) };
    let Some(list) = value.list() else { return PerColumn::All(problems.record(parse(&value)).flatten()) };
    if list.len() != column_count {
        let for_none = if key == "measure" { "" } else { ", using \"\" for none" };
        let message = format!("found {} values for {column_count} columns; write one per column{for_none}", list.len());
        problems.add(value.problem(message));
        return PerColumn::All(None);
    }
    PerColumn::Each(list.iter().map(|value| problems.record(parse(value)).flatten()).collect())
}

/// Keeps a claimed value short enough to leave room for the other columns on an 80-character line.
const CLAIMED_LENGTH_MAX: usize = 16;

/// Parses a claimed value. An empty string means that there is no claim.
fn parse_claimed_value(value: &SpannedValue<'_>) -> ParseResult<Option<ClaimedValue>> {
    if let Content::Text(text) = &value.node.content {
        if text.trim().is_empty() {
            return Ok(None);
        }
        // A unit follows a digit or a slash, and a name does not.
        let starts_name = |word: &str| word.starts_with(|first: char| first.is_ascii_alphabetic());
        if parse_quantity(value).is_err() && text.split([' ', '(', '*', '+', '-', '^']).any(starts_name) {
            return Ok(Some(ClaimedValue { quantity: None, location: UnparsedValue::from_value(value) }));
        }
        if text.chars().count() > CLAIMED_LENGTH_MAX {
            return Err(
                value.problem(format!("the value has {} characters; write at most {CLAIMED_LENGTH_MAX}", text.chars().count()))
            );
        }
    }
    Ok(Some(ClaimedValue { quantity: Some(parse_quantity(value)?), location: UnparsedValue::from_value(value) }))
}

/// Parses a number, or a string with a unit.
fn parse_quantity(value: &SpannedValue<'_>) -> ParseResult<Quantity> {
    let number = match &value.node.content {
        Content::Text(text) => {
            return arithmetic::evaluate(text, &Parameters::default()).map_err(|error| value.expression_problem(text, 0, error));
        }
        Content::Integer(Some(number)) => Rational::from_integer(*number),
        Content::Float(number) if number.is_finite() => units::float_to_rational(*number),
        _ => {
            return Err(
                value.problem(format!("invalid value {}; write a number, or a string such as \"430ms\"", value.describe()))
            );
        }
    };
    number.map(Quantity::plain).ok_or_else(|| value.problem("the number has too many digits; write at most 38"))
}

/// Parses the accepted difference from the claimed value.
fn parse_tolerance(value: &SpannedValue<'_>) -> ParseResult<Tolerance> {
    const FORMS: &str = "write \"exact\", \"3%\", \"10ms\", 0.2 or \"3 sigma\"";
    let parse_non_negative = |text: &str| text.trim().parse::<f64>().ok().filter(|number| number.is_finite() && *number >= 0.0);
    let invalid = || value.problem(format!("invalid tolerance {}; {FORMS}", value.describe()));
    if let Content::Text(text) = &value.node.content {
        let text = text.trim();
        if text == "exact" {
            return Ok(Tolerance::Exact);
        }
        if let Some(percent) = text.strip_suffix('%') {
            return parse_non_negative(percent).map(|percent| Tolerance::Relative(percent / 100.0)).ok_or_else(invalid);
        }
        if let Some(sigmas) = text.strip_suffix("sigma") {
            return parse_non_negative(sigmas)
                .map(|sigmas| Tolerance::Sigmas(sigmas, UnparsedValue::from_value(value)))
                .ok_or_else(invalid);
        }
        if !text.starts_with(|c: char| c.is_ascii_digit()) {
            return Err(invalid());
        }
    }
    let quantity = parse_quantity(value)?;
    if quantity.value.is_negative() {
        return Err(invalid());
    }
    Ok(Tolerance::Absolute(quantity, UnparsedValue::from_value(value)))
}

/// Parses `scenario`, `seeds` and `set`, which can appear at the top level, in a column or in a row.
pub(super) fn parse_run_settings(value: &SpannedValue<'_>, problems: &mut Problems) -> RunSettings {
    let scenario = problems.optional(value, "scenario", UnparsedValue::from_text);
    let seeds = problems.optional(value, "seeds", |seeds| seeds.integer(1..=u32::MAX));
    let set = value.get("set");
    let entries = set.iter().flat_map(SpannedValue::entries);
    let changes = entries.filter_map(|(key, child)| problems.record(parse_scenario_change(key, &child))).collect();
    RunSettings { scenario, seeds, changes }
}

/// Parses an entry of `set` into an override.
pub(super) fn parse_scenario_change(key: &str, value: &SpannedValue<'_>) -> ParseResult<ScenarioChange> {
    if value.is_table() && !key.contains('.') && !value.node.is_explicit_table() {
        // TOML parses an unquoted dotted key as a nested table, which as an override would replace the whole section.
        let child = value.entries().next().map_or("KEY", |(child, _)| child);
        return Err(value.problem(format!("a dotted key needs quotes; write set = {{ \"{key}.{child}\" = … }}")));
    }
    let text = to_toml(value)?.to_string();
    Ok(ScenarioChange { change: Override { key: key.to_string(), value: text }, location: UnparsedValue::from_value(value) })
}

/// Converts a value back to TOML, because overrides take TOML text.
fn to_toml(value: &SpannedValue<'_>) -> ParseResult<toml::Value> {
    Ok(match &value.node.content {
        Content::Text(text) => toml::Value::String(text.clone()),
        Content::Integer(number) => {
            let number = number.and_then(|number| i64::try_from(number).ok());
            toml::Value::Integer(number.ok_or_else(|| value.problem("the number does not fit in 64 bits; write a smaller one"))?)
        }
        Content::Float(number) => toml::Value::Float(*number),
        Content::Boolean(flag) => toml::Value::Boolean(*flag),
        Content::Date(_) => {
            return Err(value.problem(format!("{} is a date, but no key takes a date; put it in quotes", value.describe())));
        }
        Content::List(_) => toml::Value::Array(value.list().unwrap_or_default().iter().map(to_toml).collect::<ParseResult<_>>()?),
        Content::Table(_) => {
            let entries = value.entries().map(|(key, child)| Ok((key.to_string(), to_toml(&child)?)));
            toml::Value::Table(entries.collect::<ParseResult<_>>()?)
        }
    })
}

/// Parses `[where]`, the named expressions.
fn parse_named_expressions(section: &SpannedValue<'_>, problems: &mut Problems) -> Vec<(String, UnparsedValue)> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let mut named = Vec::new();
    for (name, value) in section.entries() {
        let expression = match &value.node.content {
            Content::Text(_) => UnparsedValue::from_text(&value),
            _ => Err(value.problem(format!("expected an expression, found {}; put it in quotes", value.describe()))),
        };
        named.extend(problems.record(expression).map(|expression| (name.to_string(), expression)));
        if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(is_allowed) {
            let message = format!("invalid name {}; use letters, digits and _, starting with a letter", quoted(name));
            problems.add(value.problem(message));
        }
    }
    named
}
