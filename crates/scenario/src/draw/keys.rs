//! The keys of a scenario whose values can be drawn without a list, and how each is drawn.

use super::change::Change;
use super::values::{self, Dice};
use crate::document;
use crate::plan::Plan;
use crate::resolved::{keys_json, option_json, topology_json};
use crate::text::latency::random_duration_json;
use quorate_engine::latency::RandomDuration;
use quorate_engine::workload::{KeyDistribution, LoadModel, OperationMix, Population};
use quorate_harness::options::{Field, OptionType, OptionValue};
use serde_json::{Map, Value, json};

pub(super) const NODES: &str = "nodes";

/// One draw serves all groups of clients, so that those that read at the end keep covering the keys of the others.
const KEYS: &str = "workload.clients.keys";

/// A key that a scenario can draw.
pub(crate) struct DrawableKey {
    /// The key's path in the scenario.
    pub(crate) name: String,
    /// The paths of the values that a draw replaces.
    pub(crate) paths: Vec<String>,
    /// Whether `draw = true` includes the key.
    pub(crate) is_offered: bool,
    /// The key is drawn this many times less often than others.
    pub(super) rarity: u64,
    kind: Kind,
}

enum Kind {
    Nodes,
    Topology,
    /// With its path.
    Option(&'static str, &'static Field),
    Keys,
    /// Like those below, with the index of a group of clients.
    Clients(usize),
    Pause(usize),
    Mix(usize),
}

impl Plan {
    /// The key in a scenario of the option with this path.
    pub fn option_key(&self, path: &str) -> String {
        format!("protocol.{}.{path}", self.protocol.name)
    }
}

pub(crate) fn drawable_keys(plan: &Plan) -> Vec<DrawableKey> {
    let key = |name: String, kind, is_offered| DrawableKey { paths: vec![name.clone()], name, is_offered, rarity: 1, kind };
    let rules = plan.protocol.rules();
    let mut keys = vec![
        key(NODES.to_string(), Kind::Nodes, true),
        key("network.topology".to_string(), Kind::Topology, rules.allows_any_topology()),
    ];
    // The options of a real program say what is tested.
    for (path, field, _) in
        rules.effective_options(plan.protocol.options, &plan.options).into_iter().filter(|_| !plan.protocol.has_own_operations)
    {
        if !matches!(field.kind, OptionType::Text { .. } | OptionType::Words { .. } | OptionType::Data { .. }) {
            // Named tables repeat their options many times.
            let rarity = if field.table_key().is_some() { 4 } else { 1 };
            let is_offered = rules.is_drawn(field.name);
            keys.push(DrawableKey { rarity, ..key(plan.option_key(path), Kind::Option(path, field), is_offered) });
        }
    }
    for (index, population) in generating_populations(plan) {
        let path = |name: &str| format!("workload.clients[{index}].{name}");
        let pause = if matches!(population.load_model, LoadModel::Closed { .. }) { "think" } else { "every" };
        keys.push(key(path("count"), Kind::Clients(index), true));
        keys.push(DrawableKey { paths: vec![path(pause), path("rate")], ..key(path(pause), Kind::Pause(index), true) });
        if weights(&population.mix).count() > 1 || population.mix.transactions > 0 {
            keys.push(key(path("mix"), Kind::Mix(index), true));
        }
    }
    let paths: Vec<String> = generating_populations(plan).map(|(index, _)| format!("workload.clients[{index}].keys")).collect();
    // Ranges of keys that lie side by side would come to overlap.
    let has_ranges = plan.populations.iter().any(|entry| entry.population.first_key > 0);
    if !paths.is_empty() && !has_ranges && !plan.has_clients_with_fresh_keys() {
        keys.push(DrawableKey { paths, ..key(KEYS.to_string(), Kind::Keys, true) });
    }
    keys
}

/// The groups of clients that neither list nor replay their operations.
fn generating_populations(plan: &Plan) -> impl Iterator<Item = (usize, &Population)> {
    let populations = plan.populations.iter().map(|entry| &entry.population).enumerate();
    populations.filter(|(_, population)| {
        !matches!(population.load_model, LoadModel::Listed { .. }) && plan.request_trace(population).is_none()
    })
}

/// The kinds of operation that the mix has, with their weights.
fn weights(mix: &OperationMix) -> impl Iterator<Item = (&'static str, u64)> {
    let OperationMix { reads, updates, removes, cas, transactions, locks, joins, leaves, transfers, .. } = *mix;
    let names = ["reads", "updates", "removes", "cas", "transactions", "locks", "joins", "leaves", "transfers"];
    let weights = [reads, updates, removes, cas, transactions, locks, joins, leaves, transfers];
    names.into_iter().zip(weights.map(u64::from)).filter(|(_, weight)| *weight > 0)
}

impl DrawableKey {
    /// Whether the key selects a behaviour, and not an amount.
    pub(crate) fn is_choice(&self) -> bool {
        matches!(self.kind, Kind::Option(_, field) if matches!(field.kind, OptionType::Choice { .. } | OptionType::Flag { .. }))
    }

    /// Whether the key is an option that takes a duration.
    pub(crate) fn is_duration(&self) -> bool {
        let Kind::Option(_, field) = self.kind else { return false };
        matches!(field.kind, OptionType::Duration { .. } | OptionType::Distribution { .. })
    }

    /// For an option, its path and its field.
    pub(super) fn option(&self) -> Option<(&'static str, &'static Field)> {
        if let Kind::Option(path, field) = self.kind { Some((path, field)) } else { None }
    }

    /// `presets` has the values that presets give to the options which the plan omits.
    pub(super) fn draw(&self, plan: &Plan, presets: &[(&str, OptionValue)], dice: &mut Dice) -> Change {
        let population = |index: usize| &plan.populations[index].population;
        let change = |value, instead_of| Change::new(&self.name, value, instead_of);
        match &self.kind {
            Kind::Nodes => change(values::node_count(dice, plan.nodes.into()).into(), plan.nodes.into()),
            Kind::Topology => change(values::topology(dice), topology_json(&plan.network.topology)),
            Kind::Option(path, field) => {
                let preset = || presets.iter().find(|(other, _)| other == path).map(|(_, value)| value.clone());
                let value = &plan.options.get(path).or_else(preset).unwrap_or_else(|| field.default_value());
                let drawn = draw_option(dice, field, value, plan);
                Change { option: Some((path, drawn.clone())), ..change(option_json(&drawn), option_json(value)) }
            }
            Kind::Keys => self.draw_keys(plan, dice),
            Kind::Clients(index) => {
                let count = population(*index).clients.into();
                change(values::count(dice, count, 4).into(), count.into())
            }
            Kind::Pause(index) => {
                let (LoadModel::Open { interval: pause } | LoadModel::Closed { think_time: pause }) =
                    &population(*index).load_model
                else {
                    unreachable!("clients with listed operations have no pause")
                };
                let scaled = values::scale(pause.distribution(), *dice.pick(&[(1, 4), (1, 2), (2, 1), (4, 1)]));
                let mut change = change(random_duration_json(&RandomDuration::from(scaled)), random_duration_json(pause));
                // `rate` is another way to write `every`.
                change.edits.push((document::parse_path(&self.paths[1]), Value::Null));
                change
            }
            Kind::Mix(index) => {
                let mix = &population(*index).mix;
                let (shortest, longest) = (u64::from(mix.transaction_length.0), u64::from(mix.transaction_length.1));
                let to_json = |weights: Map<String, Value>, length: [u64; 2]| {
                    Value::from_iter(
                        weights.into_iter().chain((mix.transactions > 0).then(|| ("length".to_string(), json!(length)))),
                    )
                };
                let written = weights(mix).map(|(name, weight)| (name.to_string(), weight.into())).collect();
                let drawn =
                    weights(mix).map(|(name, weight)| (name.to_string(), (weight * dice.pick(&[1, 1, 3, 10])).into())).collect();
                let drawn_longest = values::count(dice, longest, 2);
                change(to_json(drawn, [shortest.min(drawn_longest), drawn_longest]), to_json(written, [shortest, longest]))
            }
        }
    }

    fn draw_keys(&self, plan: &Plan, dice: &Dice) -> Change {
        let mut changes = generating_populations(plan).zip(&self.paths).map(|((_, population), path)| {
            let value = match &population.keys {
                KeyDistribution::Uniform { keys } => values::count(&mut dice.clone(), (*keys).into(), 32).into(),
                KeyDistribution::Zipf(zipf) => {
                    json!({ "count": values::count(&mut dice.clone(), zipf.keys().into(), 32), "zipf": zipf.skew() })
                }
            };
            Change::new(path, value, keys_json(&population.keys, 0))
        });
        let mut first = changes.next().expect("the key exists only with clients");
        first.edits.extend(changes.flat_map(|change| change.edits));
        first.drawn.key.clone_from(&self.name);
        first
    }
}

fn draw_option(dice: &mut Dice, field: &Field, value: &OptionValue, plan: &Plan) -> OptionValue {
    use OptionValue::{Choice, Duration, Flag, Integer};
    match (field.kind, value) {
        (OptionType::Flag { .. }, Flag(is_set)) => Flag(!is_set),
        (OptionType::Choice { choices, .. }, _) => {
            let names: Vec<&str> = choices.iter().map(|choice| choice.name).collect();
            Choice(dice.pick::<&str>(&names))
        }
        (OptionType::Integer { low, high, .. }, Integer(number)) => {
            Integer(values::integer(dice, *number, (low, high), plan.nodes.into()))
        }
        (OptionType::Duration { low, high, .. }, Duration(nanos)) => {
            Duration(values::duration(dice, *nanos, (low, high), plan.duration))
        }
        (OptionType::Float { low, high, .. }, OptionValue::Float(number)) => {
            OptionValue::Float(values::float(dice, *number, (low, high)))
        }
        (_, OptionValue::Distribution(duration)) => {
            OptionValue::Distribution(values::scale(duration.distribution(), values::factor(dice)).into())
        }
        _ => unreachable!("an option of the type {:?} has the value {value:?}", field.kind),
    }
}
