//! Parses `[measures]`, which names expressions, and `[expect]`, the conditions that runs must meet.

use super::comparisons::ComparisonEntry;
use super::error::{ParseResult, Problems};
use super::parameters::check_name;
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::arithmetic::NameResolver;
use crate::expect::{ClaimBuilder, DerivedMetric, Expectation, NamedMeasure, Names, Place, Scope};
use crate::monitoring::check_inputs;
use crate::plan::Plan;
use crate::units::quoted;

const MEASURES_MAX: usize = 200;

/// Operators, and the columns that results have beside their metrics.
const RESERVED_NAMES: [&str; 7] = ["and", "or", "not", "seed", "digest", "verdict", "failed"];

/// The valid entries of both sections, in file order.
#[derive(Default)]
pub(super) struct Questions {
    comparisons: Vec<ComparisonEntry>,
    measures: Vec<NamedMeasure>,
    expectations: Vec<(Expectation, Option<DerivedMetric>)>,
}

impl Questions {
    pub(super) fn parse(root: &SpannedValue<'_>, scope: Scope<'_>, problems: &mut Problems) -> Questions {
        // After an invalid measure, each use of its name would be a further error.
        let Some(measures) = problems.record(parse_measures(root, scope)) else { return Questions::default() };
        let (section, names) = (root.get("expect"), Names::new(Place::Scenario, Some(scope), &measures));
        let (mut comparisons, mut entries) = (Vec::new(), Vec::new());
        for (name, value) in section.iter().flat_map(SpannedValue::entries) {
            match ComparisonEntry::parse(root, name, &value, names) {
                Some(comparison) => comparisons.extend(problems.record(comparison)),
                None => entries.push((name, value)),
            }
        }
        let entries = entries.into_iter();
        let expectations = entries.filter_map(|(name, value)| problems.record(parse_expectation(name, &value, names))).collect();
        Questions { comparisons, measures, expectations }
    }

    /// Adds the entries to the plan, and makes its runs measure what they need.
    pub(super) fn add_to(self, plan: &mut Plan, root: &SpannedValue<'_>) -> ParseResult<()> {
        for measure in self.measures {
            let section = root.require("measures")?;
            check_inputs(plan, &measure.formula.inputs()).map_err(|message| section.problem_at(&measure.name, message))?;
            match measure.derived_metric() {
                Some(derived) => plan.add_derived_metric(derived),
                None => plan.add_inputs_of(&measure.formula),
            }
            plan.additions_mut().measures.push(measure);
        }
        for (expectation, derived) in self.expectations {
            let section = root.require("expect")?;
            check_inputs(plan, &expectation.claim.inputs()).map_err(|message| section.problem_at(&expectation.name, message))?;
            match derived {
                Some(derived) => plan.add_derived_metric(derived),
                None => expectation.reading().into_iter().for_each(|metric| plan.add_message_count(metric)),
            }
            plan.expectations.push(expectation);
        }
        self.comparisons.into_iter().try_for_each(|comparison| comparison.add_to(plan, root))
    }
}

fn parse_measures(root: &SpannedValue<'_>, scope: Scope<'_>) -> ParseResult<Vec<NamedMeasure>> {
    let Some(section) = root.get("measures") else { return Ok(Vec::new()) };
    let all: Vec<&str> = section.entries().map(|(name, _)| name).collect();
    if all.len() > MEASURES_MAX {
        return Err(section.problem(format!("too many measures: {}; write at most {MEASURES_MAX}", all.len())));
    }
    let operands: Vec<&str> = all.iter().copied().chain(scope.parameters.names()).collect();
    let mut measures = Vec::new();
    for (name, value) in section.entries() {
        let names = Names::new(Place::Scenario, Some(scope), &measures);
        check_name(name, &value, Some(scope.protocol), &operands)?;
        if names.is_known(name) || RESERVED_NAMES.contains(&name) {
            return Err(value.problem(format!("the name {} already has a meaning; choose another name", quoted(name))));
        }
        let text = value.text()?;
        let formula = names.parse(text).and_then(|formula| ClaimBuilder::new(names).subject(&formula).map(|_| formula));
        let formula = formula.map_err(|mut error| {
            if let Some(later) = text.get(error.span.clone()).filter(|word| all[measures.len()..].contains(word)) {
                error.message = format!("{} is not defined yet; a measure can use only those above it", quoted(later));
                error.help = None;
            }
            value.expression_problem(text, 0, error)
        })?;
        measures.push(NamedMeasure { name: name.to_string(), text: text.to_string(), formula });
    }
    Ok(measures)
}

fn parse_expectation(
    name: &str,
    value: &SpannedValue<'_>,
    names: Names<'_>,
) -> ParseResult<(Expectation, Option<DerivedMetric>)> {
    if name.is_empty() {
        return Err(value.problem("the name is empty; give the expectation a name"));
    }
    if !matches!(value.node.content, Content::Text(_)) {
        let example = format!("{name} = \"converges\" or {name} = \"messages.total <= 1000\"");
        return Err(value.problem(format!("expected text, found {}; write {example}", value.describe())));
    }
    let text = value.text()?;
    let mut builder = ClaimBuilder::new(names);
    let claim = builder.parse(text).map_err(|error| value.expression_problem(text, 0, error))?;
    Ok((Expectation { name: name.to_string(), text: text.to_string(), claim }, builder.derived))
}
