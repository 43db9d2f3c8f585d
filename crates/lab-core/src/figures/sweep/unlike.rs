//! Finds the rows of a sweep whose operations are not like those of the others, so that their costs cannot be compared.

use super::keys::unquoted;
use super::source::SweepSource;
use crate::sweep::print::place_of;
use crate::sweep::{Axis, Manifest};
use quorate_engine::collections::ChunkMap;
use quorate_engine::workload::{Access, OperationMix};
use quorate_harness::options::OptionValue;
use quorate_harness::options::reach::narrower_updates;
use quorate_run::describe::option_text;
use quorate_scenario::plan::Plan;

/// Reading a plan takes a while, so a larger sweep is judged by the first points alone.
const POINTS_MAX: u64 = 64;
/// This option multiplies the traffic, so it matters even if only one protocol has it.
const FANOUT: &str = "fanout";

pub(super) fn may_change_protocol(axis: &Axis) -> bool {
    axis.is_named() || ["protocol", "protocol.use"].contains(&axis.key.as_str())
}

/// The indices of the axes that may change the protocol.
fn protocol_axes(manifest: &Manifest) -> Vec<usize> {
    (0..manifest.axes.len()).filter(|index| may_change_protocol(&manifest.axes[*index])).collect()
}

fn is_read_only(mix: &OperationMix) -> bool {
    let writes = [mix.updates, mix.removes, mix.cas, mix.locks, mix.joins, mix.leaves, mix.transfers];
    mix.reads > 0 && writes.iter().all(|weight| *weight == 0)
}

fn only_reads(plan: &Plan) -> bool {
    let mixes = || plan.populations.iter().map(|entry| &entry.population.mix);
    let has_reads = !plan.workload.is_empty() || mixes().next().is_some();
    has_reads && plan.workload.iter().all(|operation| operation.ask.access() == Access::Read) && mixes().all(is_read_only)
}

fn peculiarity(plan: &Plan) -> Option<String> {
    let plan = &*plan.for_seed(plan.seed);
    if only_reads(plan) {
        return Some("there are only reads, so a cost is that of a read and not of an update".to_string());
    }
    narrower_updates(plan.protocol.rules(), &plan.job(&plan.setup(plan.seed), &plan.options_of(plan.seed)))
}

/// Whether the plan's bytes include the real headers of TCP and UDP.
fn has_real_headers(plan: &Plan) -> bool {
    let is_server = |(name, value): (&str, OptionValue)| {
        name.rsplit('.').next() == Some("server") && matches!(value, OptionValue::Words(words) if !words.is_empty())
    };
    plan.is_hosted() && !plan.network.has_packets() && (plan.options.flag("machines") || plan.options.iter().any(is_server))
}

/// Says so if the rows count bytes in different ways.
pub(super) fn notes_on_bytes(source: SweepSource<'_>) -> Vec<String> {
    let points = 0..source.manifest.points().min(POINTS_MAX);
    let plans: Vec<(u64, Plan)> = points.filter_map(|point| Some((point, (source.plan_at)(point)?))).collect();
    note_on_headers(source, &plans).into_iter().chain(note_on_encodings(&plans)).collect()
}

fn encoding_of(plan: &Plan) -> &'static str {
    match plan.checksum_of_class() {
        Some(_) => "Python's values, with 8 bytes for any number",
        None if plan.is_hosted() => "what its program writes",
        None => "the fields of its messages in Rust",
    }
}

fn note_on_encodings(plans: &[(u64, Plan)]) -> Option<String> {
    let first = plans.first()?;
    let other = plans.iter().find(|(_, plan)| encoding_of(plan) != encoding_of(&first.1))?;
    let clause = |(_, plan): &(u64, Plan)| format!("{} counts {}", plan.protocol.name, encoding_of(plan));
    Some(format!("The bytes come from unlike encodings: {}, and {}.", clause(first), clause(other)))
}

fn note_on_headers(source: SweepSource<'_>, plans: &[(u64, Plan)]) -> Option<String> {
    let (with_headers, _) = plans.iter().find(|(_, plan)| has_real_headers(plan))?;
    plans.iter().find(|(_, plan)| !has_real_headers(plan) && !plan.network.has_packets())?;
    let place = place_of(source.manifest, *with_headers);
    Some(format!(
        "The bytes are not alike. Only rows such as {place} count headers; with network.packets, all count the same ones."
    ))
}

/// One sentence for each way in which some rows differ. Empty if all rows are alike.
pub(super) fn notes(source: SweepSource<'_>) -> Vec<String> {
    let manifest = source.manifest;
    let protocol_axes = protocol_axes(manifest);
    // Every protocol has its turn, even if it is the slowest key.
    let stride = protocol_axes.last().map_or(1, |axis| manifest.stride(*axis));
    let points = (0..manifest.points()).step_by(stride as usize).take(POINTS_MAX as usize);
    let mut groups: Vec<(Option<String>, Vec<String>)> = Vec::new();
    let mut protocols: Vec<&str> = Vec::new();
    for (point, plan) in points.filter_map(|point| Some((point, (source.plan_at)(point)?))) {
        let names = Vec::from_iter(protocol_axes.iter().map(|axis| unquoted(manifest.settings(point)[*axis].1)));
        let place = if names.is_empty() { place_of(manifest, point) } else { names.join(" ") };
        protocols.push(plan.protocol.name);
        // Within one protocol, how far an update reaches is what the sweep studies.
        let clause = peculiarity(&plan).filter(|_| !names.is_empty() || only_reads(&plan));
        match groups.iter_mut().find(|(known, _)| *known == clause) {
            Some((_, places)) if places.contains(&place) => {}
            Some((_, places)) => places.push(place),
            None => groups.push((clause, vec![place])),
        }
    }
    let has_one_protocol = protocols.iter().all(|name| *name == protocols[0]);
    if groups.len() < 2 || has_one_protocol && groups.iter().all(|(clause, _)| clause.is_some()) {
        return Vec::new();
    }
    let sentence = |(clause, places): (Option<String>, Vec<String>)| {
        Some(format!("The rows are not alike. In {}, {}.", places.join(", "), clause?))
    };
    groups.into_iter().filter_map(sentence).collect()
}

/// The first plan of each protocol among the rows.
pub(super) fn protocols(source: SweepSource<'_>) -> Vec<Plan> {
    let manifest = source.manifest;
    let points = protocol_axes(manifest).into_iter().flat_map(|axis| manifest.points_along(axis).take(POINTS_MAX as usize));
    let mut plans: Vec<Plan> = Vec::new();
    for plan in points.filter_map(source.plan_at) {
        if plans.iter().all(|known| known.protocol.name != plan.protocol.name) {
            plans.push(plan);
        }
    }
    plans
}

/// Names the counts and times that several protocols have, with other values.
pub(super) fn note_on_options(manifest: &Manifest, plans: &[Plan]) -> Option<String> {
    let mut values: ChunkMap<&str, Vec<(&str, String)>> = ChunkMap::new();
    for plan in plans {
        let is_varied = |name: &str| manifest.axes.iter().any(|axis| axis.key.rsplit('.').next() == Some(name));
        for (name, value) in plan.options.iter().filter(|(name, _)| !is_varied(name)) {
            if matches!(value, OptionValue::Integer(_) | OptionValue::Duration(_)) {
                values.entry(name).or_default().push((plan.protocol.name, option_text(&value)));
            }
        }
    }
    let is_lone_fanout =
        |name: &str, values: &[(&str, String)]| name == FANOUT && values.len() < plans.len() && values[0].1 != "1";
    let differs = |(name, values): &(&str, Vec<(&str, String)>)| {
        is_lone_fanout(name, values) || values.iter().any(|(_, value)| *value != values[0].1)
    };
    let describe = |(name, values): (&str, Vec<(&str, String)>)| {
        let rest = if is_lone_fanout(name, &values) { ", and no option elsewhere" } else { "" };
        let values = Vec::from_iter(values.iter().map(|(protocol, value)| format!("{value} in {protocol}")));
        format!("{name} is {}{rest}", values.join(", "))
    };
    let clauses = Vec::from_iter(values.into_iter().filter(differs).map(describe));
    (!clauses.is_empty()).then(|| format!("The options differ: {}.", clauses.join("; ")))
}
