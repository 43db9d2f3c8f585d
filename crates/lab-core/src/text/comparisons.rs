//! Parses the entries of `[expect]` that compare cases, and makes the runs of the chosen case measure their share.

use super::cases::{CASE, case_names};
use super::error::ParseResult;
use super::spanned_value::SpannedValue;
use crate::expect::{Aggregate, ComparisonText, Formula, Names, RelativeBound};
use crate::monitoring::check_inputs;
use crate::plan::Plan;

pub(super) struct ComparisonEntry {
    name: String,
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
    ) -> Option<ParseResult<ComparisonEntry>> {
        let (text, cases) = (value.text().ok()?, case_names(root.node));
        let own_case = root.get(CASE).and_then(|case| case.text().ok());
        let comparison = ComparisonText::recognise(text, &cases, names)?;
        Some(match comparison.parse(name, own_case) {
            Ok((bound, needed)) => {
                Ok(ComparisonEntry { name: name.to_string(), names_case: comparison.names_any_case(), bound, needed })
            }
            Err(error) => Err(value.expression_problem(text, 0, error)),
        })
    }

    pub(super) fn add_to(self, plan: &mut Plan, root: &SpannedValue<'_>) -> ParseResult<()> {
        let section = root.require("expect")?;
        for formula in &self.needed {
            check_inputs(plan, &formula.inputs()).map_err(|message| section.problem_at(&self.name, message))?;
            plan.add_inputs_of(formula);
            plan.additions_mut().compares_latencies |= matches!(formula.over_runs(), Some((Aggregate::Pooled(..), _)));
        }
        let additions = plan.additions_mut();
        if self.names_case {
            additions.comparisons_of_cases.push(self.name);
        }
        additions.relative_bounds.extend(self.bound);
        Ok(())
    }
}
