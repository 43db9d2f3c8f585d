//! Lets a bound such as `cost.messages <= nodes + 3` follow each seed's draw.
//!
//! The plan of one seed has an ordinary bound, with the drawn value. Many runs are judged by their metrics alone, so each run also
//! keeps whether it has met its bound, as a derived metric. The plan of the whole scenario expects that *condition*.

use super::change::with_options;
use super::keys::{NODES, drawable_keys};
use super::values::Dice;
use super::{short_key, try_listed};
use crate::arithmetic::{Binary, Cursor, NameResolver, Node, TokenKind};
use crate::expect::{Aggregate, Claim, Comparator, Comparison, DerivedMetric, Expectation, Formula, Names, Place};
use crate::expect::{Statistic, Subject, Term};
use crate::plan::{Draws, Plan, PlanScope};
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;
use crate::units::quoted;

/// The number of values that are tried to learn whether an option changes the number of nodes.
const LAYOUT_TRIALS: u64 = 32;

/// The arguments of a filter whose values are names of their own, and never constants.
const NAMING_ARGUMENTS: [&str; 4] = ["kind", "role", "status", "link"];

/// A name in an expression, and the drawn keys that change its value.
struct DrawnName {
    name: String,
    keys: Vec<String>,
}

/// A use of a drawn name that has no meaning.
enum Refusal {
    Statistic(DrawnName),
    Filter(DrawnName),
    Comparison(DrawnName),
}

/// Replaces the bounds that use a drawn key by their conditions.
pub(super) fn follow_draws(root: &SpannedValue<'_>, plan: &mut Plan, draws: &Draws) -> ParseResult<()> {
    let scope = PlanScope::of(plan);
    let finder = Finder { plan, draws, names: scope.names(Place::Scenario) };
    let refuse = |expectation: &str, refusal: Refusal| {
        // In the runs of a stored scenario, the key has kept its written value, and admission still sees to that.
        if root.context.is_stored {
            return Ok(());
        }
        let problem = root.require("expect")?.problem_at(expectation, refusal.message());
        Err(problem.with_help(refusal.help(draws)))
    };
    for comparison in &plan.relative_bounds {
        if let Some(drawn) = finder.in_text(&comparison.text) {
            refuse(&comparison.name, Refusal::Comparison(drawn))?;
        }
    }
    let mut conditions = Vec::new();
    for (index, expectation) in plan.expectations.iter().enumerate() {
        match finder.condition(expectation) {
            Ok(condition) => conditions.extend(condition.map(|condition| (index, condition))),
            Err(refusal) => refuse(&expectation.name, refusal)?,
        }
    }
    for (index, condition) in conditions {
        let written = plan.expectations[index].clone();
        plan.expectations[index].claim = expect_condition(&written.claim, &condition);
        plan.drawn_bounds.push(written);
        plan.add_derived_metric(condition);
    }
    Ok(())
}

/// Gives a plan its ordinary bounds back. Its runs still measure the conditions.
pub(super) fn use_written_values(plan: &mut Plan) {
    for written in std::mem::take(&mut plan.drawn_bounds) {
        let is_same = |expectation: &&mut Expectation| expectation.name == written.name && expectation.text == written.text;
        if let Some(expectation) = plan.expectations.iter_mut().find(is_same) {
            *expectation = written;
        }
    }
}

/// Makes the run of a drawn plan measure the conditions, with its own values.
pub(super) fn measure_conditions(drawn: &mut Plan, bounds: &[Expectation]) {
    if bounds.is_empty() {
        return;
    }
    let scope = PlanScope::of(drawn);
    let names = scope.names(Place::Scenario);
    let condition = |bound: &Expectation| Some(DerivedMetric::unnamed(&bound_of_one_run(&parse(names, bound)?)?));
    let conditions: Vec<DerivedMetric> = bounds.iter().filter_map(condition).collect();
    conditions.into_iter().for_each(|condition| drawn.add_derived_metric(condition));
}

/// Whether both plans have the same expectations, apart from the values of the `bounds`.
pub(super) fn has_same_claims(written: &Plan, drawn: &Plan, bounds: &[Expectation]) -> bool {
    let is_same = |(written, drawn): (&Expectation, &Expectation)| {
        written == drawn
            || bounds.contains(written) && written.name == drawn.name && written.claim.inputs() == drawn.claim.inputs()
    };
    written.expectations.len() == drawn.expectations.len() && written.expectations.iter().zip(&drawn.expectations).all(is_same)
}

/// The formula of an expectation, without its level of confidence. `None` for a check.
fn parse(names: Names<'_>, expectation: &Expectation) -> Option<Formula> {
    let Claim::Compare(_) = expectation.claim else { return None };
    let tokens = names.tokenize(&expectation.text).ok()?;
    names.parse_formula(&mut Cursor::new(&tokens)).ok()
}

/// The comparison that each run meets or misses. `None` if only a statistic has a bound.
fn bound_of_one_run(formula: &Formula) -> Option<Formula> {
    let (measured, comparator, bound) = formula.as_bound()?;
    let each_run = match (measured.over_runs(), comparator) {
        (None, _) => return Some(formula.clone()),
        (Some((Aggregate::Share, condition)), _) => return bound_of_one_run(condition),
        (Some((Aggregate::Statistic(Statistic::Max), inner)), Comparator::Less | Comparator::AtMost) => inner,
        (Some((Aggregate::Statistic(Statistic::Min), inner)), Comparator::Greater | Comparator::AtLeast) => inner,
        _ => return None,
    };
    let node = Node::Binary(Binary::Compare(comparator), Box::new([each_run.clone(), bound.clone()]));
    Some(Formula { node, text: format!("{} {comparator} {}", each_run.text, bound.text), ..formula.clone() })
}

/// The claim with the condition in the place of its bound on one run.
fn expect_condition(claim: &Claim, condition: &DerivedMetric) -> Claim {
    let subject = Subject::EachRun(condition.metric.clone());
    let holds = Claim::Compare(Comparison { subject, comparator: Comparator::AtLeast, bound: 1.0, confidence: None });
    match claim {
        Claim::Compare(rate @ Comparison { subject: Subject::Rate(_), .. }) => {
            Claim::Compare(Comparison { subject: Subject::Rate(Box::new(holds)), ..rate.clone() })
        }
        _ => holds,
    }
}

/// Finds the drawn names in expressions.
struct Finder<'a> {
    plan: &'a Plan,
    draws: &'a Draws,
    names: Names<'a>,
}

impl Finder<'_> {
    /// `None` if the bound is the same for all seeds. Drawn names in the measured formula need no help: each run computes it.
    fn condition(&self, expectation: &Expectation) -> Result<Option<DerivedMetric>, Refusal> {
        let Some(formula) = parse(self.names, expectation) else { return Ok(None) };
        if let Some(drawn) = self.in_filters(&formula) {
            return Err(Refusal::Filter(drawn));
        }
        let Some((measured, _, bound)) = formula.as_bound() else { return Ok(None) };
        let of_one_run = bound_of_one_run(&formula);
        let is_rate = matches!(measured.over_runs(), Some((Aggregate::Share, _)));
        if (is_rate || of_one_run.is_none())
            && let Some(drawn) = self.in_text(&bound.text)
        {
            return Err(Refusal::Statistic(drawn));
        }
        // A named measure is a derived metric already.
        let is_drawn = |condition: &Formula| {
            self.names.named(&condition.text).is_none()
                && condition.as_bound().is_some_and(|(_, _, bound)| self.in_text(&bound.text).is_some())
        };
        Ok(of_one_run.filter(is_drawn).map(|condition| DerivedMetric::unnamed(&condition)))
    }

    fn in_filters(&self, formula: &Formula) -> Option<DrawnName> {
        formula.parts().find_map(|part| match part.leaf()? {
            Term::OverRuns(_, inner) => self.in_filters(inner),
            Term::Metric(_) => {
                let text = self.names.named(&part.text).map_or(&part.text, |measure| &measure.text);
                text.contains('(').then(|| self.in_text(text))?
            }
        })
    }

    /// The first drawn name in an expression.
    fn in_text(&self, text: &str) -> Option<DrawnName> {
        let tokens = self.names.tokenize(text).ok()?;
        let mut argument = "";
        for (index, token) in tokens.iter().enumerate() {
            let next = tokens.get(index + 1).map_or("", |next| next.text);
            if next == "=" {
                argument = token.text;
            } else if token.kind == TokenKind::Name && next != "(" && !NAMING_ARGUMENTS.contains(&argument) {
                let keys = self.keys_behind(token.text);
                if !keys.is_empty() {
                    return Some(DrawnName { name: token.text.to_string(), keys });
                }
            }
        }
        None
    }

    /// The drawn keys that change the value of a name.
    fn keys_behind(&self, name: &str) -> Vec<String> {
        let Finder { plan, draws, .. } = self;
        let Some(written) = self.names.value(name) else { return Vec::new() };
        if plan.parameters.iter().any(|(parameter, _)| parameter == name) {
            return Vec::new();
        }
        let mut keys = match name {
            _ if plan.options.get(name).is_some() => vec![plan.option_key(name)],
            NODES | "quorum" => self.keys_of_size(),
            _ => Vec::new(),
        };
        keys.retain(|key| draws.keys.contains(key));
        for (key, values) in &draws.listed {
            let mut plans = values.iter().filter_map(|value| try_listed(draws, plan, key, value).ok());
            if plans.any(|drawn| PlanScope::of(&drawn).scope().value(name) != Some(written)) {
                keys.push(key.clone());
            }
        }
        keys
    }

    /// `nodes`, or else the options from which the protocol derives its nodes.
    fn keys_of_size(&self) -> Vec<String> {
        let Finder { plan, draws, .. } = self;
        let size = |options: &_| {
            let roles = draws.registry.layout(plan.protocol.0, options)?;
            Some(roles.iter().map(|(_, nodes)| nodes.len()).sum::<u64>())
        };
        let Some(written) = size(&plan.options) else { return vec![NODES.to_string()] };
        let mut keys = drawable_keys(plan);
        keys.retain(|key| {
            let mut changes = (0..LAYOUT_TRIALS).map(|seed| key.draw(plan, &[], &mut Dice::new(seed, &key.name)));
            key.option().is_some() && changes.any(|change| size(&with_options(&plan.options, &[&change])) != Some(written))
        });
        keys.into_iter().map(|key| key.name).collect()
    }
}

impl Refusal {
    fn message(&self) -> String {
        match self {
            Refusal::Statistic(DrawnName { name, .. }) => format!(
                "{name} differs from seed to seed, so it cannot bound a statistic over seeds; move it inside, as in \
                 mean(METRIC / {name}) <= 10 or rate(METRIC <= 10 * {name}) >= 99%"
            ),
            Refusal::Filter(DrawnName { name, .. }) => {
                format!("{name} differs from seed to seed, but a filter must be the same for all; write its value instead")
            }
            Refusal::Comparison(DrawnName { name, .. }) => format!(
                "{name} differs from seed to seed, so it cannot stand in a comparison of many seeds; name a measure such as \
                 share = \"METRIC / {name}\" under [measures], and compare that"
            ),
        }
    }

    fn help(&self, draws: &Draws) -> String {
        let (Refusal::Statistic(drawn) | Refusal::Filter(drawn) | Refusal::Comparison(drawn)) = self;
        let step = |key: &String| match draws.keys.contains(key) {
            true => format!("add {} to draw.except", quoted(short_key(key))),
            false => format!("remove {} from draw.among", quoted(key)),
        };
        format!("to keep the written value, {}", drawn.keys.iter().map(step).collect::<Vec<_>>().join(" and "))
    }
}
