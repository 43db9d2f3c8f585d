//! Lists the changes that might cure a failure of unknown cause, the most likely first.

use super::control::Control;
use quorate_engine::time::SECOND;
use quorate_harness::options::{Field, OptionType, OptionValue};
use quorate_scenario::document;
use quorate_scenario::plan::Plan;
use quorate_scenario::resolved::option_json;
use serde_json::{Value, json};

/// In a run with more faults, no single one is likely to be necessary.
const FAULTS_MAX: usize = 32;

/// The alternative changes of one setting. The first one that cures the failure becomes a control.
pub(super) type Alternatives = Vec<Control>;

/// Changes of what the scenario itself sets: parameters, options, the environment and the clients.
pub(super) fn of_written_settings(plan: &Plan) -> Vec<Alternatives> {
    let scenario = plan.to_json();
    let value_of = |key: &str| document::get(&scenario, &document::parse_path(key));
    let scaled = |key: &str| -> Alternatives {
        value_of(key).into_iter().flat_map(half_and_double).map(|value| Control::of(key, Some(value))).collect()
    };
    let mut guesses: Vec<Alternatives> = plan.parameters.iter().map(|(name, _)| scaled(&format!("parameters.{name}"))).collect();
    guesses.extend(active_options(plan).iter().filter(|option| option.is_written()).map(ActiveOption::alternatives));
    let network = ["loss", "duplication", "latency", "bandwidth"].map(|key| format!("network.{key}"));
    for key in network.iter().map(String::as_str).chain(["hosts", "disks", "clocks"]) {
        if value_of(key).is_some_and(|value| *value != json!(0.0) && *value != json!([])) {
            guesses.push([scaled(key), vec![Control::of(key, None)]].concat());
        }
    }
    for index in 0..plan.populations.len() {
        guesses.extend(
            ["rate", "trace.speed", "timeout", "retries.attempts"].map(|key| scaled(&format!("workload.clients[{index}].{key}"))),
        );
    }
    guesses
}

/// The removal of each fault, as in `quorate why`.
pub(super) fn of_single_faults(plan: &Plan) -> Vec<Alternatives> {
    let faults = plan.faults.iter().filter(|_| plan.faults.len() <= FAULTS_MAX);
    faults.map(|entry| vec![Control::WithoutFault(Box::new(entry.clone()))]).collect()
}

pub(super) fn of_all_faults(plan: &Plan) -> Vec<Alternatives> {
    Vec::from_iter((!plan.faults.is_empty()).then(|| vec![Control::of("faults", Some(json!([])))]))
}

/// Changes of the options that the scenario leaves at their defaults: first the flags, then the choices, then the numbers.
pub(super) fn of_default_options(plan: &Plan) -> Vec<Alternatives> {
    let options = active_options(plan);
    let rank = |option: &ActiveOption| match option.field.kind {
        OptionType::Flag { .. } => 0,
        OptionType::Choice { .. } => 1,
        _ => 2,
    };
    let with_rank = |wanted| options.iter().filter(move |option| !option.is_written() && rank(option) == wanted);
    (0..3).flat_map(with_rank).map(ActiveOption::alternatives).collect()
}

/// An option that has an effect in the run.
struct ActiveOption {
    /// The key for `--set`.
    key: String,
    field: &'static Field,
    value: OptionValue,
    default: OptionValue,
}

impl ActiveOption {
    fn is_written(&self) -> bool {
        self.value != self.default
    }

    fn alternatives(&self) -> Alternatives {
        use OptionValue::{Choice, Duration, Flag, Integer};
        let neighbours = |number: u64| [number / 2, number.saturating_mul(2).max(1)];
        let mut values = vec![self.default.clone()];
        match (&self.value, self.field.kind) {
            (Flag(flag), _) => values.push(Flag(!flag)),
            (Integer(number), _) => values.extend(neighbours(*number).map(Integer)),
            (Duration(nanos @ 1..), _) => {
                values.extend(neighbours(*nanos).map(Duration));
            }
            // A duration of 0 turns a mechanism off, and gives no scale for turning it on.
            (Duration(0), _) => values.extend([SECOND / 10, SECOND].map(Duration)),
            (OptionValue::Float(number), _) => values.extend([number / 2.0, number * 2.0].map(OptionValue::Float)),
            (_, OptionType::Choice { choices, .. }) => values.extend(choices.iter().map(|choice| Choice(choice.name))),
            _ => {}
        }
        let is_new = |(index, value): &(usize, &OptionValue)| **value != self.value && !values[..*index].contains(value);
        values.iter().enumerate().filter(is_new).map(|(_, value)| Control::of(&self.key, Some(option_json(value)))).collect()
    }
}

/// The options of a real program say what is tested, so they do not count.
fn active_options(plan: &Plan) -> Vec<ActiveOption> {
    let protocol = plan.protocol.0;
    if protocol.has_own_operations {
        return Vec::new();
    }
    let (fields, rules) = (plan.protocol.0.options, plan.protocol.rules());
    let idle = rules.idle_options(fields, &plan.job(&plan.setup(plan.seed), &plan.options));
    let active = rules
        .effective_options(fields, &plan.options)
        .into_iter()
        .filter(|(path, ..)| !protocol.locates_code(path) && idle.iter().all(|option| option.path != *path));
    active
        .map(|(path, field, value)| ActiveOption {
            key: plan.option_key(path),
            field,
            value,
            default: plan.option_default(field),
        })
        .collect()
}

fn half_and_double(value: &Value) -> Vec<Value> {
    match (value, value.as_u64(), value.as_f64()) {
        (_, Some(0), _) => vec![json!(1)],
        (_, Some(number), _) => vec![json!(number / 2), json!(number.saturating_mul(2))],
        (_, _, Some(number)) => vec![json!(number / 2.0), json!(number * 2.0)],
        (Value::String(text), ..) => vec![json!(format!("{text}/2")), json!(format!("2*{text}"))],
        _ => Vec::new(),
    }
}
