//! Finds the named axes of a scenario, and checks their form. Each `[axes.NAME]` is one, and `[cases]` is the axis `case`. The values
//! of an axis are its *cases*: named sets of overrides.

use super::Override;
use super::error::{Origin, ParseResult, Problem};
use super::protocol::CHOICE_KEY;
use super::schema::{SCENARIO, ValueShape};
use super::short_keys::is_top_level;
use super::tree::{Content, EMPTY_TABLE, Entry, SyntaxNode};
use crate::plan::Plan;
use crate::suggest::nearest;
use crate::units::quoted;
use quorate_engine::collections::ChunkMap;

pub use crate::expect::relative::{CASE, table_path};

pub(crate) const CASES: &str = "cases";
pub(crate) const AXES: &str = "axes";
pub(crate) const EXPERIMENT: &str = "experiment";
/// The key of a case that has its text in figures.
pub(super) const LABEL: &str = "label";

/// All cases run the same seeds, under one name.
const SHARED_KEYS: [&str; 8] = [CASE, CASES, AXES, EXPERIMENT, "figures", "name", "seed", "ci"];
/// The columns that results have beside their keys and metrics.
const FIXED_COLUMNS: [&str; 6] = ["digest", "verdict", "failed", "because", "remarks", "caveats"];
/// In a flag or in a comparison, these words mean something else than a name.
const RESERVED_WORDS: [&str; 5] = ["true", "false", "inf", "nan", "of"];

#[derive(Clone, Copy)]
pub(crate) struct AxisSyntax<'a> {
    /// Its key in the grid.
    pub(crate) key: &'a str,
    table: &'a SyntaxNode,
    /// The value of `case`, or of the `use` in the table of any other axis.
    pub(super) choice: Option<&'a SyntaxNode>,
}

/// The axes in the order of the grid, where the cases come last.
pub(crate) fn axes_of(root: &SyntaxNode) -> Vec<AxisSyntax<'_>> {
    let written = written_axes(root).iter();
    let mut axes =
        Vec::from_iter(written.map(|axis| AxisSyntax { key: &axis.key, table: &axis.node, choice: axis.node.get(CHOICE_KEY) }));
    let (table, choice) = (root.get(CASES), root.get(CASE));
    if table.or(choice).is_some() {
        axes.push(AxisSyntax { key: CASE, table: table.unwrap_or(&EMPTY_TABLE), choice });
    }
    axes
}

/// The cases of all axes.
pub(crate) fn all_cases(root: &SyntaxNode) -> impl Iterator<Item = &Entry> {
    axes_of(root).into_iter().flat_map(AxisSyntax::cases)
}

fn written_axes(root: &SyntaxNode) -> &[Entry] {
    root.get(AXES).map_or(&[], SyntaxNode::entries)
}

/// The full key of the override that chooses a case of an axis.
pub(super) fn choice_path(axis: &str) -> String {
    if axis == CASE { CASE.to_string() } else { format!("{AXES}.{axis}.{CHOICE_KEY}") }
}

/// Whether an override chooses a case of the axis. An axis hides the short key of an option or a parameter. If it has the name
/// of a table such as `network`, the override can still replace that table, because no name starts with a bracket or a brace.
pub(super) fn chooses_case(set: &Override, axis: &str) -> bool {
    let (key, is_table) = (set.key.trim(), set.value.trim_start().starts_with(['[', '{']));
    match key {
        _ if key == choice_path(axis) => true,
        _ if key == axis => !is_table || !is_top_level(axis),
        _ => axis != CASE && key == table_path(axis) && !is_table,
    }
}

/// The axis of which an override chooses a case.
pub(super) fn chosen_axis<'a>(root: &'a SyntaxNode, set: &Override) -> Option<&'a str> {
    axes_of(root).into_iter().map(|axis| axis.key).find(|axis| chooses_case(set, axis))
}

/// Whether a full key defines or chooses a case.
pub(super) fn is_key_of_axes(key: &str) -> bool {
    matches!(key.trim().split('.').next(), Some(CASE | CASES | AXES))
}

impl<'a> AxisSyntax<'a> {
    pub(crate) fn cases(self) -> impl Iterator<Item = &'a Entry> {
        self.table.entries().iter().filter(move |entry| self.key == CASE || entry.key != CHOICE_KEY)
    }

    pub(crate) fn names(self) -> Vec<&'a str> {
        self.cases().map(|case| case.key.as_str()).collect()
    }

    pub(super) fn path(self) -> String {
        table_path(self.key)
    }

    pub(super) fn chosen_name(self) -> Option<&'a str> {
        text_of(self.choice?)
    }

    fn check_cases(self) -> ParseResult<()> {
        let mut owners: ChunkMap<&str, &str> = ChunkMap::new();
        for case in self.cases() {
            let path = format!("{}.{}", self.path(), case.key);
            check_case(&path, case)?;
            let shown = label_of(case).unwrap_or(&case.key);
            if let Some(other) = owners.insert(shown, &case.key) {
                let message = format!("figures would show both this and {other} as {}; change a label", quoted(shown));
                return Err(case.key_position.problem(&path, message));
            }
        }
        Ok(())
    }
}

pub(super) fn text_of(node: &SyntaxNode) -> Option<&str> {
    if let Content::Text(text) = &node.content { Some(text) } else { None }
}

pub(super) fn label_of(case: &Entry) -> Option<&str> {
    text_of(case.node.get(LABEL)?)
}

/// The entries of a case that change the scenario.
pub(super) fn overrides_of(case: &SyntaxNode) -> impl Iterator<Item = &Entry> {
    case.entries().iter().filter(|entry| entry.key != LABEL)
}

pub(super) fn check_axes(root: &SyntaxNode) -> ParseResult<()> {
    written_axes(root).iter().try_for_each(check_axis)?;
    axes_of(root).into_iter().try_for_each(AxisSyntax::check_cases)
}

/// If a flag has an unknown key that resembles an axis, names that axis.
pub(super) fn suggest_axis(root: &SyntaxNode, problem: &mut Problem) {
    let keys = written_axes(root).iter().map(|axis| axis.key.as_str());
    if let (Origin::Flag(_), Some(axis)) = (&problem.origin, nearest(&problem.path, keys))
        && !is_top_level(&problem.path)
    {
        problem.help = Some(format!("did you mean the axis {axis}?"));
    }
}

/// Refuses an axis that has the name of a metric, which only the plan knows.
pub(super) fn check_against_metrics(root: &SyntaxNode, plan: &Plan) -> ParseResult<()> {
    let is_metric = |name: &str| {
        plan.measures.iter().any(|measure| measure.name == name)
            || crate::metrics::for_protocol(plan.protocol.0).any(|metric| metric.name == name)
    };
    let Some(axis) = written_axes(root).iter().find(|axis| is_metric(&axis.key)) else { return Ok(()) };
    Err(axis.key_position.problem(&table_path(&axis.key), describe_column(&axis.key)))
}

fn describe_column(name: &str) -> String {
    format!("the results already have a column named {name}; give the axis another name")
}

fn is_name(text: &str) -> bool {
    super::is_plain_name(text) && text.starts_with(char::is_alphabetic) && !RESERVED_WORDS.contains(&text)
}

fn describe_invalid_name(name: &str) -> String {
    let rule = "start with a letter, use only a-z, 0-9 and -, and avoid true, false, inf, nan and of";
    format!("invalid name {}; {rule}", quoted(name))
}

/// Whether `--set NAME=WORD` could be meant for a key of scenarios. `protocol.use` stands in for `protocol`.
fn is_ambiguous(name: &str) -> bool {
    let takes_word = |shape: &ValueShape| matches!(shape, ValueShape::Value | ValueShape::File | ValueShape::ValueOrTable(_));
    SHARED_KEYS.contains(&name) || SCENARIO.iter().any(|key| key.name == name && takes_word(&key.shape))
}

fn check_axis(Entry { key: name, key_position, node }: &Entry) -> ParseResult<()> {
    let path = format!("{AXES}.{name}");
    let plain_values = format!("for plain values, write experiment.vary.{name} = […]");
    let message = match &node.content {
        _ if !is_name(name) => describe_invalid_name(name),
        _ if [CASE, CASES].contains(&&**name) => "[cases] defines the axis case; write [cases], or another name".to_string(),
        Content::List(_) => format!("expected named sets of overrides, [{path}.NAME], found a list; {plain_values}"),
        _ if is_ambiguous(name) => {
            format!("--set {name}=… already sets a key of scenarios; give the axis another name")
        }
        _ if FIXED_COLUMNS.contains(&&**name) => describe_column(name),
        Content::Table(entries) if entries.iter().any(|entry| entry.key != CHOICE_KEY) => return Ok(()),
        Content::Table(_) => format!("the axis has no values; write each as [{path}.NAME], or remove the axis"),
        _ => format!("expected named sets of overrides, [{path}.NAME], found {}", node.kind()),
    };
    Err(key_position.problem(&path, message))
}

fn check_case(path: &str, Entry { key: name, key_position, node }: &Entry) -> ParseResult<()> {
    if !is_name(name) {
        return Err(key_position.problem(path, describe_invalid_name(name)));
    }
    if !matches!(node.content, Content::Table(_)) {
        return Err(node.position.problem(path, format!("expected a table of overrides, [{path}], found {}", node.kind())));
    }
    if let Some(label) = node.get(LABEL).filter(|label| text_of(label).is_none_or(|text| text.trim().is_empty())) {
        let message = "expected the text that figures show, in quotes, such as \"Wide area\"";
        return Err(label.position.problem(&format!("{path}.{LABEL}"), message));
    }
    let is_shared = |entry: &&Entry| entry.key.split('.').next().is_some_and(|key| SHARED_KEYS.contains(&key));
    node.entries().iter().find(is_shared).map_or(Ok(()), |Entry { key, key_position, .. }| {
        Err(key_position.problem(&format!("{path}.{key}"), "all cases share this key; move it to the top of the file"))
    })
}
