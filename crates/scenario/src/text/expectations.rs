//! Parses `[measures]`, which names expressions, and `[expect]`, the conditions that runs must meet.

use super::changes::spell_out_axes;
use super::comparisons::ComparisonEntry;
use super::conditions::Settings;
use super::error::{ParseResult, Problems};
use super::parameters::check_name;
use super::proviso::{check_exception, split_proviso};
use super::spanned_value::SpannedValue;
use super::tree::Content;
use crate::arithmetic::NameResolver;
use crate::expect::{Claim, ClaimBuilder, DerivedMetric, Expectation, NamedMeasure, Names, NotApplied, Place, Proviso, Scope};
use crate::monitoring::check_inputs;
use crate::plan::{Plan, SetAside};
use crate::units::quoted;
use serde_json::Value;

const MEASURES_MAX: usize = 200;

/// Operators, and the columns that results have beside their metrics.
const RESERVED_NAMES: [&str; 7] = ["and", "or", "not", "seed", "digest", "verdict", "failed"];

/// The valid entries of both sections, in file order.
#[derive(Default)]
pub(super) struct Questions {
    comparisons: Vec<ComparisonEntry>,
    measures: Vec<NamedMeasure>,
    expectations: Vec<Entry>,
}

impl Questions {
    pub(super) fn parse(
        root: &SpannedValue<'_>,
        scope: Scope<'_>,
        changed: Option<&[String]>,
        problems: &mut Problems,
    ) -> Questions {
        // After an invalid measure, each use of its name would be a further error.
        let Some(measures) = problems.record(parse_measures(root, scope)) else { return Questions::default() };
        let Some(changed) = changed else { return Questions { measures, ..Questions::default() } };
        let (section, names) = (root.get("expect"), Names::new(Place::Scenario, Some(scope), &measures));
        let (mut comparisons, mut expectations) = (Vec::new(), Vec::new());
        for (name, value) in section.iter().flat_map(SpannedValue::entries) {
            match ComparisonEntry::parse(root, name, &value, names, changed) {
                Some(comparison) => comparisons.extend(problems.record(comparison)),
                None => expectations.extend(problems.record(parse_expectation(root, name, &value, names, changed))),
            }
        }
        Questions { comparisons, measures, expectations }
    }

    /// Adds the entries to the plan, and makes its runs measure what they need.
    pub(super) fn add_to(self, plan: &mut Plan, root: &SpannedValue<'_>, scope: Scope<'_>) -> ParseResult<()> {
        for measure in self.measures {
            let section = root.require("measures")?;
            check_inputs(plan, &measure.formula.inputs()).map_err(|message| section.problem_at(&measure.name, message))?;
            match measure.derived_metric() {
                Some(derived) => plan.add_derived_metric(derived),
                None => plan.add_inputs_of(&measure.formula),
            }
            plan.measures.push(measure);
        }
        let mut provisos =
            self.expectations.iter().map(|entry| &entry.proviso).chain(self.comparisons.iter().map(|entry| &entry.proviso));
        let has_conditions = provisos.any(|proviso| !proviso.conditions.is_empty());
        let resolved = if has_conditions { plan.to_json() } else { Value::Null };
        let protocols = Vec::from_iter(root.context.registry.names().filter(|_| has_conditions && !root.context.is_stored));
        for (index, entry) in self.expectations.into_iter().enumerate() {
            let section = root.require("expect")?;
            let false_clause = entry.proviso.false_clause(
                &section.require(&entry.name)?,
                &Settings { plan, scope, resolved: &resolved, protocols: &protocols },
            )?;
            let Entry { name, text, proviso, parsed } = entry;
            let expectation = parsed.and_then(|(claim, derived)| {
                check_inputs(plan, &claim.inputs()).map_err(|message| section.problem_at(&name, message))?;
                let expectation = Expectation { name: name.clone(), text: text.clone(), claim };
                match derived {
                    Some(derived) => plan.add_derived_metric(derived),
                    None => expectation.reading().into_iter().for_each(|metric| plan.add_message_count(metric)),
                }
                Ok(expectation)
            });
            plan.provisos.extend((proviso != Proviso::default()).then(|| (name.clone(), proviso)));
            match false_clause {
                None => plan.expectations.push(expectation?),
                Some(FalseClause { reason, meets_conditions }) => {
                    let (listed, expectation) = (NotApplied { name, text, reason }, expectation.ok());
                    plan.set_aside.push(SetAside { listed, index, expectation, meets_conditions });
                }
            }
        }
        for comparison in self.comparisons {
            let value = root.require("expect")?.require(&comparison.name)?;
            let false_clause =
                comparison.proviso.false_clause(&value, &Settings { plan, scope, resolved: &resolved, protocols: &protocols })?;
            comparison.add_to(plan, root, false_clause.map(|clause| clause.reason))?;
        }
        Ok(())
    }
}

/// An entry of `[expect]`.
struct Entry {
    name: String,
    /// Without the proviso.
    text: String,
    proviso: Proviso,
    /// An error counts only if the expectation applies.
    parsed: ParseResult<(Claim, Option<DerivedMetric>)>,
}

struct FalseClause {
    reason: String,
    meets_conditions: bool,
}

impl Proviso {
    /// Returns `None` if the expectation applies. One false clause excuses unknown names in the others, which may be the options
    /// of another protocol.
    fn false_clause(&self, value: &SpannedValue<'_>, settings: &Settings<'_>) -> ParseResult<Option<FalseClause>> {
        let mut problem = None;
        for condition in &self.conditions {
            match settings.meet(condition) {
                Ok(true) => {}
                Ok(false) => return Ok(Some(FalseClause { reason: format!("needs {condition}"), meets_conditions: false })),
                Err(error) => {
                    let offset = value.text()?.rfind(condition).unwrap_or_default();
                    problem.get_or_insert_with(|| value.expression_problem(condition, offset, error));
                }
            }
        }
        if let Some(unchanged) = &self.unchanged {
            if let Some(reason) = unchanged.reason() {
                return Ok(Some(FalseClause { reason, meets_conditions: problem.is_none() }));
            }
            let check = |key: &String| check_exception(key, settings.plan).map_err(|message| value.problem(message));
            // If the protocol may change, the options of the written one may be unknown.
            if !unchanged.allows("protocol") {
                unchanged.except.iter().try_for_each(check)?;
            }
        }
        problem.map_or(Ok(None), Err)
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
    root: &SpannedValue<'_>,
    name: &str,
    value: &SpannedValue<'_>,
    names: Names<'_>,
    changed: &[String],
) -> ParseResult<Entry> {
    if name.is_empty() {
        return Err(value.problem("the name is empty; give the expectation a name"));
    }
    if !matches!(value.node.content, Content::Text(_)) {
        let example = format!("{name} = \"converges\" or {name} = \"messages.total <= 1000\"");
        return Err(value.problem(format!("expected text, found {}; write {example}", value.describe())));
    }
    let text = value.text()?;
    let parse_claim = |claim: &str| {
        let mut builder = ClaimBuilder::new(names);
        let claim = builder.parse(claim).map_err(|error| value.expression_problem(claim, 0, error))?;
        Ok((claim, builder.derived))
    };
    // A parameter or a check may itself have "if" in its name.
    let (text, mut proviso, parsed) = match (parse_claim(text), split_proviso(text)) {
        (Err(_), Some((claim, proviso))) => (claim, proviso.map_err(|message| value.problem(message))?, parse_claim(claim)),
        (Err(problem), None) => return Err(problem),
        (parsed, _) => (text, Proviso::default(), parsed),
    };
    if let Some(unchanged) = &mut proviso.unchanged {
        spell_out_axes(unchanged, root.node);
        unchanged.add_changes(changed);
        // Marks these parameters as used, so that overriding one is never an error.
        unchanged.except.iter().for_each(|key| _ = value.context.parameters.get(key));
    }
    Ok(Entry { name: name.to_string(), text: text.to_string(), proviso, parsed })
}
