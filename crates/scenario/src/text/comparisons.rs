//! Parses the entries of `[expect]` that compare cases, and makes the runs of the chosen case measure their share.

use super::axes::{AxisSyntax, CASE, axes_of};
use super::changes::{changed_key, spell_out_axes};
use super::error::ParseResult;
use super::proviso::split_proviso;
use super::spanned_value::SpannedValue;
use crate::expect::{Aggregate, ComparisonText, Formula, Names, NotApplied, Proviso, RelativeBound};
use crate::monitoring::check_inputs;
use crate::plan::{Plan, SetAside};

pub(super) struct ComparisonEntry {
    pub(super) name: String,
    /// Empty unless the comparison bounds the chosen case.
    pub(super) proviso: Proviso,
    names_case: bool,
    bound: Option<RelativeBound>,
    needed: Vec<Formula>,
}

/// The one axis that has all these cases. `None` if a comparison names no case.
fn compared_axis<'a>(axes: &[AxisSyntax<'a>], cases: &[&str]) -> Result<Option<AxisSyntax<'a>>, String> {
    let has = |axis: &AxisSyntax<'_>, name: &str| axis.cases().any(|case| case.key == name);
    let owners = Vec::from_iter(axes.iter().filter(|axis| cases.iter().all(|name| has(axis, name))));
    match owners[..] {
        _ if cases.is_empty() => Ok(None),
        [only] => Ok(Some(*only)),
        [first, second, ..] => {
            let (first, second) = (first.path(), second.path());
            Err(format!("both [{first}] and [{second}] have {}; use other names in one of them", cases.join(" and ")))
        }
        [] => Err(format!(
            "{} are not on one axis; a comparison stays on one, and is judged at each point of the others",
            cases.join(" and ")
        )),
    }
}

impl ComparisonEntry {
    /// Returns `None` if the value is no comparison.
    pub(super) fn parse(
        root: &SpannedValue<'_>,
        name: &str,
        value: &SpannedValue<'_>,
        names: Names<'_>,
        changed: &[String],
    ) -> Option<ParseResult<ComparisonEntry>> {
        let (text, axes) = (value.text().ok()?, axes_of(root.node));
        let (text, proviso) = split_proviso(text).unwrap_or((text, Ok(Proviso::default())));
        let all_cases = Vec::from_iter(axes.iter().flat_map(|axis| axis.names()));
        let axis = match compared_axis(&axes, &ComparisonText::recognise(text, &all_cases, names)?.named_cases()) {
            Ok(axis) => axis,
            Err(message) => return Some(Err(value.problem(message))),
        };
        let (key, cases) = axis.map_or((CASE, all_cases), |axis| (axis.key, axis.names()));
        let comparison = ComparisonText::recognise(text, &cases, names)?;
        let parsed = comparison
            .parse(name, key, axis.and_then(AxisSyntax::chosen_name))
            .map_err(|error| value.expression_problem(text, 0, error));
        Some(parsed.and_then(|(bound, needed)| {
            let proviso = proviso.map_err(|message| value.problem(message))?;
            let mut proviso = if bound.is_some() { proviso } else { Proviso::default() };
            let is_axis = |key: &&String| axes.iter().any(|axis| changed_key(axis.key) == **key);
            let beyond_axes = Vec::from_iter(changed.iter().filter(|key| !is_axis(key)).cloned());
            for unchanged in proviso.unchanged.iter_mut() {
                spell_out_axes(unchanged, root.node);
                unchanged.add_changes(&beyond_axes);
            }
            Ok(ComparisonEntry { name: name.to_string(), proviso, names_case: comparison.names_any_case(), bound, needed })
        }))
    }

    /// `obstacle` says why the comparison does not apply.
    pub(super) fn add_to(self, plan: &mut Plan, root: &SpannedValue<'_>, obstacle: Option<String>) -> ParseResult<()> {
        let section = root.require("expect")?;
        for formula in &self.needed {
            check_inputs(plan, &formula.inputs()).map_err(|message| section.problem_at(&self.name, message))?;
            plan.add_inputs_of(formula);
            plan.compares_latencies |= matches!(formula.over_runs(), Some((Aggregate::Pooled(..), _)));
        }
        let index = plan.expectations.len() + plan.set_aside.len();
        if self.names_case {
            plan.comparisons_of_cases.push(self.name);
        }
        match (self.bound, obstacle) {
            (Some(RelativeBound { name, text, .. }), Some(reason)) => {
                plan.provisos.push((name.clone(), self.proviso));
                let listed = NotApplied { name, text, reason };
                plan.set_aside.push(SetAside { listed, index, expectation: None, meets_conditions: false });
            }
            (bound, _) => plan.relative_bounds.extend(bound),
        }
        Ok(())
    }
}
