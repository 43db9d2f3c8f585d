//! Derives the page's sliders and menus from a scenario. A control is a key and a list of steps. Choosing a step overrides the
//! key, as `--set` does, except for the step that stands for the scenario's own value.

use crate::ladder::ladder;
use crate::scenario::Scenario;
use quorate_engine::time::{MILLISECOND, format_duration};
use quorate_harness::options::{Field, OptionType, OptionValue};
use quorate_run::describe::option_text;
use quorate_run::report::text::format_value;
use quorate_scenario::arithmetic::{Dimension, Quantity};
use quorate_scenario::metrics::Unit;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;
use quorate_scenario::text::experiment::Design;
use quorate_scenario::text::short_keys::stands_for;
use quorate_scenario::units::parse_duration;
use serde_json::{Value, json};

/// Larger clusters get no slider, because finding out whether their size can change means parsing them again.
const NODES_MAX: u32 = 2_000;
const LOSS_PER_MILLE: [u32; 11] = [0, 1, 5, 10, 20, 50, 100, 200, 300, 500, 800];
const LATENCY_PERCENT: [u64; 11] = [10, 20, 50, 100, 200, 300, 500, 1_000, 2_000, 5_000, 10_000];

struct Step {
    label: String,
    /// The value of the override.
    value: String,
    help: &'static str,
}

struct Control {
    label: String,
    help: &'static str,
    is_slider: bool,
    /// Whether the control is always visible.
    is_primary: bool,
    steps: Vec<Step>,
    /// The value in the plan that the control was made for.
    value: String,
}

impl Step {
    fn plain(value: &dyn ToString) -> Step {
        Step { label: value.to_string(), value: value.to_string(), help: "" }
    }
}

impl Control {
    fn slider(label: &str, help: &'static str, steps: Vec<Step>, value: String) -> Control {
        Control { label: label.to_string(), help, is_slider: true, is_primary: true, steps, value }
    }

    fn position(&self, value: &str) -> Option<usize> {
        self.steps.iter().position(|step| step.value == value)
    }

    /// Adds a step for a value that has none, such as `by seed`.
    fn include(&mut self, value: &str) {
        if self.position(value).is_none() {
            self.steps.push(Step::plain(&value));
        }
    }
}

/// Makes a control for a plan, which has the given overrides.
type Build<'a> = &'a dyn Fn(&Plan, &[Override]) -> Option<Control>;

pub(crate) fn controls(scenario: &Scenario<'_>, seed: u64) -> Vec<Value> {
    let plan = &*scenario.plan.for_seed(seed);
    let mut controls = Vec::new();
    let design = Design::of(&scenario.request.source(), &scenario.overrides).unwrap_or_default();
    let mut add = |key: &str, build: Build<'_>| controls.extend(control_json(scenario, &design, plan, seed, key, build));
    for (name, _) in plan.parameters.iter() {
        add(&format!("parameters.{name}"), &|plan, _| {
            parameter(name, plan.parameters.iter().find(|(other, _)| other == name)?.1)
        });
    }
    if !has_parameter_for_nodes(scenario) {
        add("nodes", &|plan, overrides| {
            nodes(plan, |count| {
                let nodes = Override { key: "nodes".to_string(), value: count.to_string() };
                scenario.parse(&[overrides, &[nodes]].concat()).is_some()
            })
        });
    }
    add("network.loss", &|plan, _| Some(loss(plan)));
    add("network.latency", &|plan, _| latency(plan));
    for field in plan.protocol.options.iter() {
        add(&format!("protocol.{}.{}", plan.protocol.name, field.name), &|plan, _| option(scenario, plan, field));
    }
    add("variant", &|plan, _| variant(plan));
    controls
}

/// The chosen step is the value in `plan`, which runs. The steps derive from the scenario without the overrides of this key, so that
/// they stay in place while the slider moves.
fn control_json(scenario: &Scenario<'_>, design: &Design, plan: &Plan, seed: u64, key: &str, build: Build<'_>) -> Option<Value> {
    let is_own = |set: &Override| stands_for(&set.key, key) && design.axis_chosen_by(set).is_none();
    let (own, others): (Vec<Override>, Vec<Override>) = scenario.overrides.iter().cloned().partition(is_own);
    let actual = build(plan, &others);
    let value = actual.as_ref().map(|control| &control.value).or(own.last().map(|set| &set.value))?.clone();
    let written = own.last().and_then(|_| build(&scenario.parse(&others)?.for_seed(seed), &others));
    let own_value = if own.is_empty() { Some(value.clone()) } else { written.as_ref().map(|control| control.value.clone()) };
    // A link or a lesson may set a value between the steps.
    let mut control = written.filter(|written| written.position(&value).is_some() || actual.is_none()).or(actual)?;
    control.include(&control.value.clone());
    control.include(&value);
    let step = |step: &Step| json!({ "label": step.label, "value": step.value, "help": step.help });
    Some(json!({
        "key": key,
        "typedKeys": Vec::from_iter(own.iter().map(|set| set.key.trim())),
        "label": control.label,
        "help": control.help,
        "slider": control.is_slider,
        "primary": control.is_primary || !own.is_empty(),
        "steps": Vec::from_iter(control.steps.iter().map(step)),
        "own": own_value.and_then(|value| control.position(&value)),
        "chosen": control.position(&value),
    }))
}

/// Reads the scenario as written, so that the slider for nodes does not vanish when a parameter passes their number.
fn has_parameter_for_nodes(scenario: &Scenario<'_>) -> bool {
    let protocol: Vec<Override> = scenario.overrides.iter().filter(|set| set.key.trim() == "protocol").cloned().collect();
    let written = scenario.parse(&protocol);
    let plan = written.as_ref().unwrap_or(&scenario.plan);
    plan.parameters
        .iter()
        .any(|(_, value)| value.dimension == Dimension::Plain && value.value.to_integer() == Some(plan.nodes.into()))
}

fn count_steps(centre: u64, low: u64, high: u64) -> Vec<Step> {
    ladder(centre, low, high).iter().map(|count| Step::plain(count)).collect()
}

/// A duration of zero has no scale of its own, so its steps are milliseconds.
fn duration_steps(centre: u64, low: u64, high: u64) -> Vec<Step> {
    let mut durations = ladder(if centre == 0 { 10 * MILLISECOND } else { centre }, low, high);
    durations.splice(..0, (centre == 0).then_some(0));
    durations.into_iter().map(|nanos| Step::plain(&format_duration(nanos))).collect()
}

/// Parameters that are durations or whole numbers get a slider.
fn parameter(name: &str, quantity: Quantity) -> Option<Control> {
    let value = u64::try_from(quantity.value.to_integer()?).ok()?;
    let (steps, own_value) = match quantity.dimension {
        Dimension::Plain => (count_steps(value, value.min(1), u64::MAX), value.to_string()),
        Dimension::Time => (duration_steps(value, 1, u64::MAX), format_duration(value)),
        _ => return None,
    };
    Some(Control::slider(name, "a parameter of this scenario", steps, own_value))
}

/// Offers a slider only if the scenario accepts another node.
fn nodes(plan: &Plan, accepts: impl Fn(u64) -> bool) -> Option<Control> {
    if plan.nodes > NODES_MAX || !accepts(u64::from(plan.nodes) + 1) {
        return None;
    }
    let counts = ladder(plan.nodes.into(), 1, NODES_MAX.into());
    // Faults and clients that name a node set a lower limit.
    let first = counts.partition_point(|count| *count < plan.nodes.into() && !accepts(*count));
    let steps = counts[first..].iter().map(|count| Step::plain(count)).collect();
    Some(Control::slider("nodes", "the number of simulated processes", steps, plan.nodes.to_string()))
}

fn loss(plan: &Plan) -> Control {
    let own = plan.to_json()["network"]["loss"].as_f64().unwrap_or_default();
    let mut shares: Vec<f64> = LOSS_PER_MILLE.iter().map(|per_mille| f64::from(*per_mille) / 1e3).collect();
    if let Err(position) = shares.binary_search_by(|share| share.total_cmp(&own)) {
        shares.insert(position, own);
    }
    let percent = |share: f64| format!("{} %", format_value(share * 100.0, Unit::Count));
    let steps = shares.into_iter().map(|share| Step { label: percent(share), value: share.to_string(), help: "" }).collect();
    Control::slider("loss", "the share of messages that the network loses", steps, own.to_string())
}

/// Scales the latency distribution and keeps its shape. A matrix takes the place of this latency, and samples are too long for a
/// link.
fn latency(plan: &Plan) -> Option<Control> {
    let (written, mean_ns) = (plan.to_json()["network"]["latency"].take(), plan.network.link.latency.mean());
    if plan.network.matrix.is_some() || mean_ns == 0.0 || !mean_ns.is_finite() || written.to_string().contains("empirical") {
        return None;
    }
    let value = |percent: u64| scaled_latency(&written, percent).trim_matches('"').to_string();
    let step = |percent: u64| Step {
        label: format_value(mean_ns * percent as f64 / 1e11, Unit::Seconds),
        value: value(percent),
        help: "",
    };
    let steps = LATENCY_PERCENT.into_iter().map(step).collect();
    Some(Control::slider("latency", "the mean time that a message travels", steps, value(100)))
}

/// Writes a latency distribution as a TOML value, with every duration in it scaled.
fn scaled_latency(latency: &Value, percent: u64) -> String {
    let scaled = |part: &Value| scaled_latency(part, percent);
    match latency {
        Value::Array(items) => format!("[{}]", items.iter().map(scaled).collect::<Vec<_>>().join(",")),
        Value::Object(entries) => {
            format!("{{{}}}", entries.iter().map(|(key, part)| format!("{key}={}", scaled(part))).collect::<Vec<_>>().join(","))
        }
        _ => match latency.as_str().and_then(|text| parse_duration(text).ok()) {
            Some(nanos) => format!("\"{}\"", format_duration(nanos.saturating_mul(percent) / 100)),
            None => latency.to_string(),
        },
    }
}

fn option(scenario: &Scenario<'_>, plan: &Plan, field: &Field) -> Option<Control> {
    let value = plan.options.get(field.name)?;
    let (is_slider, steps) = match (field.kind, &value) {
        (OptionType::Integer { low, high, .. }, OptionValue::Integer(value)) => (true, count_steps(*value, low, high)),
        (OptionType::Duration { low, high, .. }, OptionValue::Duration(value)) => (true, duration_steps(*value, low, high)),
        (OptionType::Float { low, high, .. }, OptionValue::Float(value)) => (true, float_steps(*value, low, high)),
        (OptionType::Choice { choices, .. }, _) => {
            (false, choices.iter().map(|choice| Step { help: choice.doc, ..Step::plain(&choice.name) }).collect())
        }
        (OptionType::Flag { .. }, _) => (false, vec![Step::plain(&false), Step::plain(&true)]),
        _ => return None,
    };
    let is_random = plan.drawn.iter().any(|(name, _)| *name == field.name);
    let own_value = if is_random { "by seed".to_string() } else { option_text(&value) };
    let is_written =
        scenario.request.text().lines().any(|line| line.split('=').next().is_some_and(|key| key.trim() == field.name));
    let is_primary = is_written && !is_random;
    Some(Control { label: field.name.to_string(), help: field.doc, is_slider, is_primary, steps, value: own_value })
}

/// The scenario's own value, and the tenths and round numbers within the bounds.
fn float_steps(own: f64, low: f64, high: f64) -> Vec<Step> {
    let round = (0..=10).map(|tenths| f64::from(tenths) / 10.0).chain([0.01, 0.05, 1.5, 2.0, 3.0, 5.0, 10.0, 20.0, 50.0, 100.0]);
    let mut values: Vec<f64> = round.filter(|value| (low..=high).contains(value)).chain([own]).collect();
    values.sort_by(f64::total_cmp);
    values.dedup();
    values.into_iter().map(|value| Step::plain(&option_text(&OptionValue::Float(value)))).collect()
}

fn variant(plan: &Plan) -> Option<Control> {
    let correct = Step { label: "none".to_string(), value: "right".to_string(), help: "" };
    let mistakes = plan.protocol.variants.iter().map(|variant| Step { help: variant.summary, ..Step::plain(&variant.name) });
    (!plan.protocol.variants.is_empty()).then(|| Control {
        label: "planted mistake".to_string(),
        help: "a deliberate error in the protocol, which its checks must find",
        is_slider: false,
        is_primary: true,
        steps: [correct].into_iter().chain(mistakes).collect(),
        value: plan.variant.to_string(),
    })
}
