//! Serializes a [`Plan`] back to a JSON scenario. Reports embed this scenario, so that their runs can be reproduced.

mod clients;
mod faults;
pub mod layout;
mod nemesis;
mod network;
mod request_trace;
mod schedule;
mod steering;
mod topology;

use crate::arithmetic::{Dimension, Quantity};
use crate::plan::{Draws, OperationEntry, Plan, SCENARIO_SCHEMA};
use crate::text::divisions::needs_lists;
use crate::text::latency::random_duration_json;
use crate::text::network::bandwidth_json;
use crate::text::schema::scenario::{ALERT, CI, CI_POINTS, CLOCKS, DISKS, EXPLORE, TOP_LEVEL, WINDOW};
use crate::text::schema::{declared::Declared, section::Section, workload::WORKLOAD};
use crate::text::{IMMEDIATE, SERVICE_BY_KIND};
use crate::units::float_to_rational;
pub(crate) use clients::keys_json;
use quorate_engine::id::NodeSet;
use quorate_engine::monitoring_settings::Monitoring;
use quorate_engine::setup::{HostGroup, OverflowPolicy, Settings, TimePerByte};
use quorate_engine::time::format_duration;
use quorate_engine::workload::{AdminCommand, TextEdit};
use quorate_harness::job::ClientOperation;
use quorate_harness::options::OptionValue;
use serde_json::{Map, Value, json};
pub(crate) use topology::topology_json;

/// A builder for a JSON object. Keys keep their insertion order.
#[derive(Default)]
struct JsonTable(Map<String, Value>);

impl JsonTable {
    fn with(mut self, key: &str, value: impl Into<Value>) -> JsonTable {
        self.0.insert(key.to_string(), value.into());
        self
    }

    /// Adds the key only if there is a value.
    fn with_some(self, key: &str, value: Option<impl Into<Value>>) -> JsonTable {
        match value {
            Some(value) => self.with(key, value),
            None => self,
        }
    }

    fn with_key<V>(self, declared: &Declared<V>, value: &V) -> JsonTable {
        self.with_some(declared.key.name, declared.write(Some(value)))
    }

    /// Inserts the keys that have a place in `target` among those that the table already has.
    fn with_section<T, S>(self, section: &Section<T, S>, target: &T) -> JsonTable {
        JsonTable(section.write_among(target, self.0))
    }

    /// Adds a list, unless it is empty.
    fn with_items(self, key: &str, items: impl IntoIterator<Item = impl Into<Value>>) -> JsonTable {
        let items: Vec<Value> = items.into_iter().map(Into::into).collect();
        if items.is_empty() { self } else { self.with(key, items) }
    }

    /// Adds a nested object, unless `entries` is empty.
    fn with_entries(self, key: &str, entries: impl Iterator<Item = (impl ToString, Value)>) -> JsonTable {
        let table: Map<String, Value> = entries.map(|(name, value)| (name.to_string(), value)).collect();
        if table.is_empty() { self } else { self.with(key, table) }
    }

    /// Adds a section of per-node settings, such as `hosts`. A single group that covers all nodes becomes one object; otherwise
    /// each group becomes a list item with a `nodes` key.
    fn with_groups<T>(
        self,
        key: &str,
        groups: &[T],
        node_count: u32,
        nodes_of: fn(&T) -> &NodeSet,
        to_table: impl Fn(&T) -> JsonTable,
    ) -> JsonTable {
        match groups {
            [group] if *nodes_of(group) == NodeSet::range(0, node_count) => self.with(key, to_table(group)),
            _ => {
                let with_nodes = |group| {
                    let mut table = JsonTable::default().with("nodes", nodes_json(nodes_of(group)));
                    table.0.extend(to_table(group).0);
                    table
                };
                self.with_items(key, groups.iter().map(with_nodes))
            }
        }
    }
}

impl From<JsonTable> for Value {
    fn from(table: JsonTable) -> Value {
        Value::Object(table.0)
    }
}

impl Plan {
    /// The section `protocol` of [`Plan::to_json`].
    pub(crate) fn protocol_json(&self) -> Value {
        let option_value = |name: &str, value| match self.drawn.iter().find(|(random_name, _)| *random_name == name) {
            Some((_, values)) => {
                json!({ "any": values.iter().map(option_json).collect::<Vec<_>>() })
            }
            None => option_json(&value),
        };
        let mut options = json!({});
        for path in self.options.table_paths() {
            *nested_entry(&mut options, path) = json!({});
        }
        for (name, value) in self.options.iter() {
            let entry = if self.options.is_in_table(name) { nested_entry(&mut options, name) } else { &mut options[name] };
            *entry = option_value(name, value);
        }
        JsonTable::default().with(self.protocol.name, options).into()
    }

    /// Serializes the plan as a valid scenario, with all defaults filled in and the keys in a fixed order.
    pub fn to_json(&self) -> Value {
        let settings = &self.settings;
        let expect: Map<String, Value> =
            self.written_expectations().into_iter().map(|(name, text)| (name, text.into())).collect();
        let regions = self.regions.iter().map(|region| (region.name.as_str(), &region.nodes)).collect();
        JsonTable::default()
            .with("schema", SCENARIO_SCHEMA)
            .with("name", self.name.as_str())
            .with_some("branches", crate::text::format_branches(self.branches()))
            .with("duration", format_duration(self.duration))
            .with("variant", self.variant)
            .with("nodes", self.nodes)
            .with_some("first-leader", settings.first_leader.map(|node| node.0))
            .with_entries("parameters", self.parameters.iter().map(|(name, value)| (name, parameter_json(*value))))
            .with("protocol", self.protocol_json())
            .with_entries("regions", named_sets_json(regions, self.nodes))
            .with_entries("roles", named_sets_json(settings.roles.iter().collect(), self.nodes))
            .with("network", network::network_json(self))
            .with_groups("hosts", &self.hosts, self.nodes, |group| &group.nodes, hosts_json)
            .with_groups("disks", &self.disks, self.nodes, |group| &group.nodes, |group| JsonTable(DISKS.write(group)))
            .with_groups("clocks", &self.clocks, self.nodes, |group| &group.nodes, |group| JsonTable(CLOCKS.write(group)))
            .with_some("initial", settings.initial.as_ref().map(steering::initial_json))
            .with_items("steps", settings.steps.iter().map(steering::step_json))
            .with("faults", faults::faults_json(self))
            .with_some(
                "nemesis",
                self.nemesis.as_ref().map(|nemesis| nemesis::nemesis_json(nemesis, settings.nemesis.as_ref(), self.duration)),
            )
            .with_some("draw", self.draws.as_deref().map(draws_json))
            .with("workload", workload_json(self))
            .with_some("window", self.window_margins().map(|margins| WINDOW.write(&margins)))
            .with_some("monitoring", self.monitoring().map(monitoring_json))
            .with_items("alerts", self.monitoring().into_iter().flat_map(|section| &section.alerts).map(|rule| ALERT.write(rule)))
            .with_some("schedule", schedule::schedule_json(&self.schedule, settings, self.nodes))
            .with_some("explore", settings.exploration.as_ref().map(|exploration| EXPLORE.write(exploration)))
            .with_entries("measures", self.measures.iter().map(|measure| (&measure.name, json!(measure.text))))
            .with("expect", expect)
            .with_some("judge-histories", self.only_measures.then_some(false))
            .with("ci", ci_json(self))
            .with_section(&TOP_LEVEL, self)
            .with_section(&TOP_LEVEL.settings(), settings)
            .into()
    }
}

fn ci_json(plan: &Plan) -> Value {
    let mut table = CI.write(&plan.ci);
    if plan.has_default_seeds && plan.ci.seeds == plan.default_seeds() {
        table.shift_remove("seeds");
    }
    table.extend(CI_POINTS.write(Some(&plan.points)).map(|points| (CI_POINTS.key.name.to_string(), points)));
    table.into()
}

/// Serializes a parameter as a number if TOML and JSON can represent it exactly, otherwise as an equivalent string.
fn parameter_json(quantity: Quantity) -> Value {
    let value = quantity.value;
    if quantity.dimension != Dimension::Plain {
        return quantity.to_literal().into();
    }
    let float = value.to_f64();
    match value.to_integer().map(i64::try_from) {
        Some(Ok(number)) => number.into(),
        None if float_to_rational(float) == Some(value) => float.into(),
        _ => format!("{}/{}", value.numerator(), value.denominator()).into(),
    }
}

/// The entry at a dotted path. Creates the tables on the way.
fn nested_entry<'a>(table: &'a mut Value, path: &str) -> &'a mut Value {
    path.split('.').fold(table, |table, key| &mut table[key])
}

pub fn option_json(value: &OptionValue) -> Value {
    match value {
        OptionValue::Integer(number) => (*number).into(),
        OptionValue::Duration(nanos) => format_duration(*nanos).into(),
        OptionValue::Choice(word) => (*word).into(),
        OptionValue::Flag(flag) => (*flag).into(),
        OptionValue::Float(number) => (*number).into(),
        OptionValue::Distribution(duration) => random_duration_json(duration),
        OptionValue::Text(text) => text.as_str().into(),
        OptionValue::Words(words) => words.as_slice().into(),
        OptionValue::Data(data) => data.clone(),
    }
}

/// Names every key, because the written scenario sets all options, and would draw no choice otherwise.
fn draws_json(draws: &Draws) -> JsonTable {
    let listed = draws.listed.iter().map(|(key, values)| (key, values.clone().into()));
    JsonTable::default().with("only", draws.keys.clone()).with_entries("among", listed)
}

fn monitoring_json(monitoring: &Monitoring) -> JsonTable {
    let metrics = monitoring.metrics.iter().map(|(name, definition)| (name, definition.as_str().into()));
    JsonTable::default().with("interval", format_duration(monitoring.interval)).with_entries("metrics", metrics)
}

fn hosts_json(hosts: &HostGroup) -> JsonTable {
    let by_kind = hosts.services_by_kind.iter();
    let by_kind = by_kind.map(|entry| (entry.kind, entry.service.as_ref().map_or(IMMEDIATE.into(), random_duration_json)));
    let per_byte_json = |time: TimePerByte| match time.picoseconds % 1_000 {
        0 => format_duration(time.picoseconds / 1_000),
        _ => format!("{}ns", time.picoseconds as f64 / 1e3),
    };
    JsonTable::default()
        .with_some("service", hosts.service.as_ref().map(random_duration_json))
        .with_entries(SERVICE_BY_KIND, by_kind)
        .with_some("service-per-byte", hosts.service_per_byte.map(per_byte_json))
        .with_some("send", hosts.send.as_ref().map(random_duration_json))
        .with_some("send-per-byte", hosts.send_per_byte.map(per_byte_json))
        .with_some("inbox", hosts.inbox)
        .with_some("overflow", hosts.inbox.map(|_| overflow_json(hosts.overflow)))
        .with_some("egress", hosts.egress.as_ref().map(bandwidth_json))
        .with_some("ingress", hosts.ingress.as_ref().map(bandwidth_json))
}

fn overflow_json(overflow: OverflowPolicy) -> Value {
    match overflow {
        OverflowPolicy::Shed => "shed".into(),
        OverflowPolicy::Crash { restart_after: None } => "crash".into(),
        OverflowPolicy::Crash { restart_after: Some(after) } => json!({ "crash": { "restart-after": format_duration(after) } }),
    }
}

/// Serializes a node set in scenario syntax: a number, a range, or a list of numbers and ranges.
pub(crate) fn nodes_json(set: &NodeSet) -> Value {
    items_and_nodes_json(Vec::new(), set)
}

/// Serializes regions or roles.
fn named_sets_json<'p>(entries: Vec<(&'p str, &NodeSet)>, node_count: u32) -> impl Iterator<Item = (&'p str, Value)> {
    let sets: Vec<&NodeSet> = entries.iter().map(|(_, set)| *set).collect();
    let is_listed = needs_lists(&sets, node_count);
    entries.into_iter().map(move |(name, set)| (name, if is_listed { as_list(nodes_json(set)) } else { nodes_json(set) }))
}

/// Spells a set so that it cannot be taken for a size.
pub(crate) fn as_list(set: Value) -> Value {
    if set.is_array() { set } else { vec![set].into() }
}

/// Appends the ranges of `set` to `items`. Returns a list, or the bare item if there is only one.
fn items_and_nodes_json(mut items: Vec<Value>, set: &NodeSet) -> Value {
    items.extend(set.ranges().iter().map(|&(low, high)| match high - low {
        1 => Value::from(low),
        _ => format!("{low}..{high}").into(),
    }));
    if items.len() == 1 { items.remove(0) } else { items.into() }
}

fn workload_json(plan: &Plan) -> JsonTable {
    let (bodies, settings) = (&plan.request_bodies(), &plan.settings);
    let has_fresh_keys = !settings.planned_fresh_keys.is_empty() || plan.has_clients_with_fresh_keys();
    let entries_of_kind = |is_kind: fn(&ClientOperation) -> bool| {
        plan.asks
            .iter()
            .filter(|entry| is_kind(&entry.ask))
            .map(|entry| operation_json(entry, bodies, settings))
            .collect::<Vec<Value>>()
    };
    JsonTable::default()
        .with("updates", entries_of_kind(ClientOperation::is_update))
        .with("reads", entries_of_kind(ClientOperation::is_read))
        .with_items("removes", entries_of_kind(|operation| matches!(operation, ClientOperation::Remove { .. })))
        .with_items("clears", entries_of_kind(|operation| matches!(operation, ClientOperation::Clear { .. })))
        .with_items("edits", entries_of_kind(|operation| matches!(operation, ClientOperation::Edit { .. })))
        .with_items("moves", entries_of_kind(|operation| matches!(operation, ClientOperation::Move { .. })))
        .with_items("transactions", entries_of_kind(|operation| matches!(operation, ClientOperation::Transaction(_))))
        .with_items("changes", entries_of_kind(|operation| matches!(operation, ClientOperation::Administer(_))))
        .with_some("trace", plan.trace.as_ref().map(|entry| entry.written.as_str()))
        .with_some("first-fresh-key", has_fresh_keys.then_some(settings.planned_fresh_keys.start))
        .with_some("contacts", settings.contacts.as_ref().map(nodes_json))
        .with_items("clients", plan.populations.iter().map(|entry| clients::population_json(entry, settings, bodies)))
        .with_section(&WORKLOAD.settings(), settings)
}

/// Serializes an entry of `[workload]`. Most of the keys depend on the kind of operation.
fn operation_json(entry: &OperationEntry, bodies: &[Value], settings: &Settings) -> Value {
    let key_json = |key: &u32| entry.key_choice.word().map_or(Value::from(*key), Value::from);
    let table = JsonTable::default()
        .with("at", format_duration(entry.at.0))
        .with("from", nodes_json(&entry.from))
        .with("count", entry.count)
        .with_some("every", entry.every.map(format_duration));
    let table = match &entry.ask {
        ClientOperation::Body { .. } => table.with_some("body", entry.ask.body(bodies).cloned()),
        ClientOperation::Update { key, amount } if settings.amounts_are_values => {
            table.with("key", key_json(key)).with_some("value", (*amount > 0).then_some(*amount))
        }
        ClientOperation::Update { key, amount } | ClientOperation::Remove { key, amount } => {
            table.with("key", key_json(key)).with("amount", *amount)
        }
        ClientOperation::Read { key } | ClientOperation::Clear { key } => table.with("key", key_json(key)),
        ClientOperation::Edit { edits, .. } => {
            let TextEdit { place, deleted, inserted } = edits.first().expect("an entry of workload.edits has exactly one edit");
            table.with_some("place", *place).with("delete", *deleted).with("insert", inserted.as_str())
        }
        ClientOperation::Move { key, parent } => table.with("key", *key).with_some("parent", *parent),
        ClientOperation::Transaction(parts) => {
            let (reads, updates): (Vec<_>, Vec<_>) = parts.iter().partition(|part| matches!(part, ClientOperation::Read { .. }));
            let table = match parts.first() {
                Some(ClientOperation::Read { key } | ClientOperation::Update { key, .. }) => table.with("key", *key),
                _ => table,
            };
            let table = table.with("reads", reads.len() as u64).with("updates", updates.len() as u64);
            match updates.first() {
                Some(ClientOperation::Update { amount, .. }) => table.with("amount", *amount),
                _ => table,
            }
        }
        ClientOperation::Administer(AdminCommand::AddMembers(members)) => table.with("add", nodes_json(members)),
        ClientOperation::Administer(AdminCommand::AddLearners(members)) => table.with("learn", nodes_json(members)),
        ClientOperation::Administer(AdminCommand::RemoveMembers(members)) => table.with("remove", nodes_json(members)),
        ClientOperation::Administer(AdminCommand::SetMembers(members)) => table.with("members", nodes_json(members)),
        ClientOperation::Administer(AdminCommand::TransferLeadership(leader)) => table.with("lead", leader.0),
        _ => unreachable!("[workload] has no syntax for this operation"),
    };
    table.with_some("timeout", entry.timeout.map(format_duration)).into()
}
