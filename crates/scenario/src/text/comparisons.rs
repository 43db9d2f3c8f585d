//! Parses the entries of `[expect]` that compare cases, and makes the runs of the chosen case measure their share.

use super::cases::{CASE, case_names};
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

impl ComparisonEntry {
    /// Returns `None` if the value is no comparison.
    pub(super) fn parse(
        root: &SpannedValue<'_>,
        name: &str,
        value: &SpannedValue<'_>,
        names: Names<'_>,
        changed: &[String],
    ) -> Option<ParseResult<ComparisonEntry>> {
        let (text, cases) = (value.text().ok()?, case_names(root.node));
        let own_case = root.get(CASE).and_then(|case| case.text().ok());
        let (text, proviso) = split_proviso(text).unwrap_or((text, Ok(Proviso::default())));
        let comparison = ComparisonText::recognise(text, &cases, names)?;
        let parsed = comparison.parse(name, own_case).map_err(|error| value.expression_problem(text, 0, error));
        Some(parsed.and_then(|(bound, needed)| {
            let proviso = proviso.map_err(|message| value.problem(message))?;
            let mut proviso = if bound.is_some() { proviso } else { Proviso::default() };
            let beyond_case: Vec<String> = changed.iter().filter(|key| *key != CASE).cloned().collect();
            proviso.unchanged.iter_mut().for_each(|unchanged| unchanged.add_changes(&beyond_case));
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
