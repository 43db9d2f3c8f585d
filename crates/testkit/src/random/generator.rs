//! Makes valid random scenarios of one protocol.

use super::bases::Base;
use super::dice::{Dice, time};
use super::document::{self, remove, shorten, to_toml};
use super::environment::Environment;
use super::model::Tolerance;
use crate::Suite;
use quorate_engine::nemesis::ReactiveNemesis;
use quorate_engine::time::{Nanos, format_duration};
use quorate_harness::options::{OptionType, OptionValue};
use quorate_harness::registry::{Protocol, Registry};
use quorate_scenario::plan::Plan;
use serde_json::{Value, json};

/// The generator does not know all that the parser and the protocols refuse, so it tries again.
const ATTEMPTS_MAX: u64 = 100;
/// This many scenarios in a row share a [`Draw`], which takes longer than a run.
const TURNS_PER_DRAW: u64 = 3;
/// A protocol that is idle without faults may repeat its messages in every round with them.
const ROUNDS_MAX: u64 = 2_000;

pub(super) struct Scenario {
    pub(super) document: Value,
    /// The document as TOML, from which the plan is parsed.
    pub(super) text: String,
    pub(super) plan: Plan,
    pub(super) is_within_fault_model: bool,
}

/// A base with the options, sizes and workload that one seed draws.
struct Draw {
    key: u64,
    base: usize,
    plan: Plan,
    document: Value,
    tolerance: Tolerance,
}

pub(super) struct Generator<'a> {
    registry: &'a Registry,
    protocol: &'static Protocol,
    bases: Vec<Base>,
    preset: ReactiveNemesis,
    last_draw: Option<Draw>,
}

impl<'a> Generator<'a> {
    pub(super) fn new(suite: &Suite, registry: &'a Registry, protocol: &'static Protocol) -> Generator<'a> {
        let bases = Base::all(suite, registry, protocol);
        assert!(!bases.is_empty(), "{} needs a quick scenario that includes no file", protocol.name);
        let mut document = bases[0].plan.to_json();
        remove(&mut document, &["draw"]);
        document["nemesis"] = json!({ "preset": "harsh" });
        let plan = document::parse(registry, &document.to_string()).unwrap_or_else(|errors| panic!("{errors}"));
        let preset = plan.settings.nemesis.clone().expect("the nemesis has a preset");
        Generator { registry, protocol, bases, preset, last_draw: None }
    }

    /// `turn` counts the scenarios of this protocol, and `number` those of its family.
    pub(super) fn scenario(&mut self, number: u64, turn: u64, dice: &mut Dice) -> Scenario {
        let mut refusal = String::new();
        for attempt in 0..ATTEMPTS_MAX {
            // After a few refusals, the draw itself may be the cause.
            let key = turn / TURNS_PER_DRAW * ATTEMPTS_MAX + attempt / 4;
            let draw = self.last_draw.take().filter(|draw| draw.key == key).unwrap_or_else(|| self.draw(key));
            let result = self.attempt(number, &draw, dice);
            self.last_draw = Some(draw);
            match result {
                Ok(scenario) => return scenario,
                Err(reason) => refusal = reason,
            }
        }
        panic!("no valid scenario {number} of {}; the last: {refusal}", self.protocol.name)
    }

    fn draw(&self, key: u64) -> Draw {
        let mut dice = Dice::new(self.protocol.name, !key);
        let all = Vec::from_iter(0..self.bases.len());
        let swarms = Vec::from_iter(all.iter().copied().filter(|index| self.bases[*index].file.ends_with("swarm.toml")));
        let base = if swarms.is_empty() || dice.one_in(2) { dice.pick(&all) } else { dice.pick(&swarms) };
        let seed = dice.below(1_000_000);
        let mut plan = self.bases[base].plan.for_seed(seed).into_owned();
        plan.options = plan.options_of(seed);
        plan.drawn.clear();
        Draw { key, base, document: plan.to_json(), tolerance: Tolerance::of(&plan, &self.preset), plan }
    }

    fn attempt(&self, number: u64, draw: &Draw, dice: &mut Dice) -> Result<Scenario, String> {
        let (base, mut document) = (&self.bases[draw.base], draw.document.clone());
        let mut duration = base.duration(self.registry) * dice.pick(&[1, 2, 2, 4]) / 2;
        if let Some(OptionValue::Duration(interval @ 1..)) = draw.plan.options.get("interval") {
            duration = duration.min(interval.saturating_mul(ROUNDS_MAX));
        }
        let mut changed_plan = None;
        if dice.one_in(3) {
            let mut changed = document.clone();
            change_options(&mut changed, &draw.plan, duration, dice);
            if let Ok(plan) = document::validate(self.registry, &changed.to_string()) {
                (document, changed_plan) = (changed, Some(plan));
            }
        }
        remove(&mut document, &["until", "variant", "expect", "ci"]);
        document["name"] = format!("{}-{number}", self.protocol.name).into();
        document["summary"] = format!("A random scenario, made from {}.", base.file).into();
        document["seed"] = dice.below(1_000_000).into();
        // Planted mistakes provide the violations that an idle fault must not hide.
        if !self.protocol.variants.is_empty() && dice.one_in(10) {
            document["variant"] = self.protocol.variants[dice.below(self.protocol.variants.len() as u64) as usize].name.into();
        }
        shorten(&mut document, duration, duration / 4 * dice.pick(&[2, 3, 3, 4]));
        add_measurements(&mut document, base, duration, dice);

        let plan = changed_plan.as_ref().unwrap_or(&draw.plan);
        let tolerance = match changed_plan {
            _ if dice.one_in(3) => Tolerance::unlimited(plan),
            Some(_) => Tolerance::of(plan, &self.preset),
            None => draw.tolerance.clone(),
        };
        let (protocol, node_count) = (self.protocol, plan.nodes.into());
        let document = Environment { dice, protocol, tolerance: &tolerance, node_count, duration, document }.draw();
        let text = to_toml(&document);
        let plan = document::validate(self.registry, &text)?;
        Ok(Scenario { document, text, plan, is_within_fault_model: !tolerance.is_unlimited })
    }
}

/// Sets a few options without regard to the protocol's promises and cautions, which `draw` keeps.
fn change_options(document: &mut Value, plan: &Plan, duration: Nanos, dice: &mut Dice) {
    let rules = plan.protocol.build_rules();
    let mut options = rules.effective_options(plan.protocol.options, &plan.options);
    options.retain(|(_, field, _)| rules.is_drawn(field.name));
    for _ in 0..options.len().min(1 + dice.below(3) as usize) {
        let (path, field, value) = dice.pick(&options);
        let drawn = match (field.kind, value) {
            (OptionType::Flag { .. }, _) => json!(dice.one_in(2)),
            (OptionType::Choice { choices, .. }, _) => json!(dice.pick(choices).name),
            (OptionType::Integer { low, high, .. }, _) => json!(dice.pick(&[0, 1, 2, 3, plan.nodes.into()]).clamp(low, high)),
            (OptionType::Duration { low, high, .. }, OptionValue::Duration(nanos)) => {
                // A timer of the lowest positive value would fire millions of times.
                let shortest = if low == 0 { 0 } else { duration / 256 };
                let choices = [shortest, (nanos / 8).max(duration / 256), duration / 64, duration / 8, duration * 2];
                json!(format_duration(dice.pick(&choices).clamp(low, high)))
            }
            (OptionType::Float { low, high, .. }, OptionValue::Float(number)) => {
                json!(dice.pick(&[0.0, 1.0, number / 4.0, number * 4.0]).clamp(low, high))
            }
            _ => continue,
        };
        let table = &mut document["protocol"][plan.protocol.name];
        match field.table_key() {
            Some(_) => *path.split('.').fold(table, |table, key| &mut table[key]) = drawn,
            None => table[path] = drawn,
        }
    }
}

/// Adds keys that only judge and measure, so that their code meets the faults too.
fn add_measurements(document: &mut Value, base: &Base, duration: Nanos, dice: &mut Dice) {
    let is_verifiable = base.plan.protocol.checks.iter().any(|check| check.name == "verified");
    let checks = base.added_checks.iter().map(String::as_str).chain(is_verifiable.then_some("verified"));
    let expected: Vec<_> = checks.filter(|_| dice.one_in(3)).map(|check| (check, check)).collect();
    if !expected.is_empty() {
        document["expect"] = Value::from_iter(expected);
    }
    if !base.plan.populations.is_empty() && dice.one_in(12) {
        document["window"] = json!({ "warm-up": time(duration / 32), "cool-down": time(duration / 32) });
    }
    if dice.one_in(12) {
        document["monitoring"] = json!({ "metrics": { "started": "rate(ops.started)" } });
    }
}
