//! Reads what a scenario says about its runs as a whole: its axes, the keys that it varies, and the columns of its table.

use super::axes::{AxisSyntax, CASE, EXPERIMENT, axes_of, chooses_case, is_key_of_axes, label_of, table_path};
use super::error::{Errors, ParseResult};
use super::overlap::{CaseKey, OPTION_ALONE, keys_of_axis};
use super::short_keys::stands_for;
use super::spanned_value::SpannedValue;
use super::tree::{Content, SyntaxNode};
use super::written::to_json;
use super::{Override, Source, parse_tree, with_empty_context};

/// The parts of an experiment that a file declares, in the form of flags.
#[derive(Clone, Default, Debug)]
pub struct Design {
    /// Those of `[axes]`, and then the cases.
    pub axes: Vec<NamedAxis>,
    /// Each key with the values of its `--vary`.
    pub vary: Vec<(String, String)>,
    /// The arguments of `--columns`.
    pub columns: Vec<String>,
    /// The names of the entries of `[expect]`, also in cases.
    pub expectations: Vec<String>,
    /// Whether `[ci]` sets `skip`.
    pub is_skipped: bool,
}

/// A key of the grid whose values are cases.
#[derive(Clone, Debug)]
pub struct NamedAxis {
    pub key: String,
    /// The names of its cases. Never empty.
    pub names: Vec<String>,
    /// The name and the label of each case that has one.
    pub labels: Vec<(String, String)>,
    /// Whether the file or an override chooses one case.
    pub is_chosen: bool,
    keys_of_cases: Vec<CaseKey>,
}

impl NamedAxis {
    fn of(axis: AxisSyntax<'_>) -> NamedAxis {
        NamedAxis {
            key: axis.key.to_string(),
            names: axis.names().into_iter().map(String::from).collect(),
            labels: axis.cases().filter_map(|case| Some((case.key.clone(), label_of(case)?.to_string()))).collect(),
            is_chosen: axis.choice.is_some(),
            keys_of_cases: keys_of_axis(axis),
        }
    }

    fn key_changed_by(&self, typed: &str) -> Option<&CaseKey> {
        self.keys_of_cases.iter().find(|own| own.is_changed_by(typed))
    }

    /// Returns a warning if an override of this key replaces what a case sets.
    pub fn describe_replacement(&self, typed: &str) -> Option<String> {
        let own = &self.key_changed_by(typed)?.key;
        let key = if own.starts_with(typed) { typed } else { own };
        let (owner, noun) = match self.key.as_str() {
            CASE => ("the cases give".to_string(), "case"),
            axis => (format!("the axis {axis} gives"), "value"),
        };
        let path = table_path(&self.key);
        Some(format!("{key}: this replaces the values that {owner} it; to change one {noun}, write {path}.NAME.{key}"))
    }

    /// Says why the grid cannot have both this axis and another key. A varied key may override the `[cases]`.
    fn describe_conflict(&self, varied: &str) -> Option<String> {
        let own = self.key_changed_by(varied).filter(|_| self.key != CASE)?;
        let (case, key) = (&own.case, &own.key);
        Some(match own.chooses_protocol() {
            true => format!("{varied} is varied, but {case} chooses the protocol; {OPTION_ALONE}"),
            false => format!("{varied} is varied, but {case} sets {key}; remove one of them, or vary {case}.{key}"),
        })
    }
}

impl Design {
    /// # Errors
    /// Fails if the syntax, an axis or `[experiment]` is invalid.
    pub fn of(source: &Source<'_>, overrides: &[Override]) -> Result<Design, Errors> {
        // Any other override may need the keys of a case.
        let is_relevant =
            |set: &&Override| is_key_of_axes(&set.key) || matches!(set.key.trim().split('.').next(), Some(EXPERIMENT | "ci"));
        let root = parse_tree(source, &overrides.iter().filter(is_relevant).cloned().collect::<Vec<_>>())?;
        let mut design = with_empty_context(&root, Design::parse).map_err(|problem| Errors::new(&source.name, vec![*problem]))?;
        for axis in &mut design.axes {
            axis.is_chosen |= overrides.iter().any(|set| chooses_case(set, &axis.key));
        }
        Ok(design)
    }

    /// The axis among whose cases a `--set` or a `--vary` chooses.
    pub fn axis_chosen_by(&self, flag: &Override) -> Option<&NamedAxis> {
        self.axes.iter().find(|axis| chooses_case(flag, &axis.key))
    }

    /// Whether two flags are for the same key, in any of its forms.
    pub fn have_same_key(&self, one: &Override, other: &Override) -> bool {
        match [one, other].map(|flag| self.axis_chosen_by(flag).map(|axis| &axis.key)) {
            [None, None] => stands_for(&one.key, &other.key) || stands_for(&other.key, &one.key),
            [first, second] => first == second,
        }
    }

    /// Says why the arguments of `--vary` cannot be combined: one changes what the cases of another set.
    pub fn describe_conflict(&self, vary: &[Override]) -> Option<String> {
        let axes = Vec::from_iter(vary.iter().filter_map(|flag| self.axis_chosen_by(flag)));
        let mut plain = vary.iter().filter(|flag| self.axis_chosen_by(flag).is_none());
        plain.find_map(|flag| axes.iter().find_map(|axis| axis.describe_conflict(flag.key.trim())))
    }

    /// Whether some axis has no chosen case.
    pub fn has_open_axis(&self) -> bool {
        self.axes.iter().any(|axis| !axis.is_chosen)
    }

    pub(super) fn parse(root: &SpannedValue<'_>) -> ParseResult<Design> {
        let (section, mut design) = (root.table_or_empty(EXPERIMENT), Design::default());
        for axis in axes_of(root.node).into_iter().filter(|axis| axis.cases().next().is_some()) {
            design.axes.push(NamedAxis::of(axis));
            let expectations = axis.cases().filter_map(|case| case.node.get("expect")).flat_map(SyntaxNode::entries);
            design.expectations.extend(expectations.map(|entry| entry.key.clone()));
        }
        design.expectations.extend(root.table_or_empty("expect").entries().map(|(name, _)| name.to_string()));
        for (key, values) in leaves(&section.table_or_empty("vary")) {
            let flag = Override { key, value: parse_values(&values)? };
            let conflict = design.axes.iter().find_map(|axis| axis.describe_conflict(&flag.key));
            if let Some(message) = conflict.filter(|_| design.axis_chosen_by(&flag).is_none()) {
                return Err(values.problem(message));
            }
            design.vary.push((flag.key, flag.value));
        }
        for column in section.get("columns").iter().flat_map(SpannedValue::items) {
            design.columns.push(column.text()?.to_string());
        }
        let ci = root.table_or_empty("ci");
        design.is_skipped = ci.get("skip").is_some_and(|skip| skip.boolean().unwrap_or(false));
        Ok(design)
    }
}

/// The values below a table that are no tables, with their paths.
fn leaves<'a>(table: &SpannedValue<'a>) -> Vec<(String, SpannedValue<'a>)> {
    let below = |(key, value): (&str, SpannedValue<'a>)| match value.is_table() {
        true => leaves(&value).into_iter().map(|(path, leaf)| (format!("{key}.{path}"), leaf)).collect(),
        false => vec![(key.to_string(), value)],
    };
    table.entries().flat_map(below).collect()
}

fn parse_values(values: &SpannedValue<'_>) -> ParseResult<String> {
    let as_typed = |item: &SyntaxNode| match &item.content {
        Content::Text(text) if !text.is_empty() && !text.contains([',', '[', '{', '"', '\'']) => text.clone(),
        _ => inline_toml(item),
    };
    match &values.node.content {
        Content::Text(range) => Ok(range.clone()),
        Content::List(items) if !items.is_empty() => Ok(items.iter().map(as_typed).collect::<Vec<_>>().join(",")),
        _ => Err(values.problem("expected values, such as [3, 5, 9], or a range, such as \"0..0.4 step 0.1\"")),
    }
}

fn inline_toml(node: &SyntaxNode) -> String {
    match &node.content {
        Content::List(items) => format!("[{}]", items.iter().map(inline_toml).collect::<Vec<_>>().join(", ")),
        Content::Table(entries) => {
            let key =
                |key: &str| if super::is_plain_name(key) { key.to_string() } else { serde_json::Value::from(key).to_string() };
            let entries = entries.iter().map(|entry| format!("{} = {}", key(&entry.key), inline_toml(&entry.node)));
            format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
        }
        _ => to_json(node).to_string(),
    }
}
