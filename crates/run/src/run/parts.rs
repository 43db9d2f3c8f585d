//! Measures the parts of a run: those that its protocol reports, and its regions.

use super::horizons::Outcomes;
use quorate_engine::collections::ChunkMap;
use quorate_engine::id::NodeId;
use quorate_engine::outcome::OperationOutcome;
use quorate_engine::setup::Setup;
use quorate_harness::metric_info::MetricInfo;
use quorate_harness::options::metric_of_table;
use quorate_harness::parts::{PartColumn, PartOperations, PartTable};
use quorate_scenario::metrics::general::on_request::PROGRAM;
use quorate_scenario::metrics::{self, Metric};
use quorate_scenario::plan::Plan;
use std::sync::{Arc, LazyLock};

/// The metrics of the clients in one region: four for the run, and the same for the measurement window.
const REGION_METRICS: [MetricInfo; 8] = [
    MetricInfo::ratio("region.errors", "Share of the operations of a region's clients that were refused or got no answer"),
    MetricInfo::latency("region.latency_p99", "99th percentile of the latency of a region's clients"),
    MetricInfo::latency("region.latency_p50", "Median latency of a region's clients"),
    MetricInfo::count("region.operations", "Operations of a region's clients"),
    MetricInfo::ratio("region.window_errors", "Like region.errors, within the measurement window"),
    MetricInfo::latency("region.window_latency_p99", "Like region.latency_p99, within the measurement window"),
    MetricInfo::latency("region.window_latency_p50", "Like region.latency_p50, within the measurement window"),
    MetricInfo::count("region.window_operations", "Like region.operations, within the measurement window"),
];

pub(crate) const REGION_TABLE: PartTable = PartTable::new(&[
    PartColumn::high_is_worse(REGION_METRICS[0].name),
    PartColumn::high_is_worse(REGION_METRICS[1].name),
    PartColumn::high_is_worse(REGION_METRICS[2].name),
    PartColumn::high_is_worse(REGION_METRICS[3].name),
]);

/// Each name under which a real program reports values is a row.
pub(crate) const PROGRAM_TABLE: PartTable = PartTable::new(&[
    PartColumn::high_is_worse(PROGRAM[0].info.name),
    PartColumn::high_is_worse(PROGRAM[1].info.name),
    PartColumn::high_is_worse(PROGRAM[2].info.name),
    PartColumn::high_is_worse(PROGRAM[3].info.name),
    PartColumn::high_is_worse(PROGRAM[4].info.name),
]);

/// Splits a name such as `service.wait(db)` into the metric and the part. Returns `None` for other names.
pub(crate) fn metric_and_part<'n>(plan: &Plan, name: &'n str) -> Option<(&'static Metric, &'n str)> {
    let (metric, part) = name.strip_suffix(')')?.split_once('(')?;
    Some((find_part_metric(plan, metric)?, part))
}

pub(crate) fn find_part_metric(plan: &Plan, name: &str) -> Option<&'static Metric> {
    static OF_REGIONS: LazyLock<[Metric; 8]> = LazyLock::new(|| REGION_METRICS.each_ref().map(metrics::declare));
    let own = metrics::own_metrics(plan.protocol.0);
    own.iter().chain(&*OF_REGIONS).chain(&PROGRAM).find(|metric| metric.name == name)
}

/// Selects the metrics of parts from all that a protocol has reported.
pub(super) fn reported(plan: &Plan, metrics: &[(&'static str, f64)]) -> Vec<(Arc<str>, Option<f64>)> {
    let of_parts = metrics.iter().filter(|(name, value)| !value.is_nan() && metric_and_part(plan, name).is_some());
    of_parts.map(|(name, value)| (Arc::from(*name), Some(*value))).collect()
}

/// Measures the operations of each region, if clients have sent from several.
pub(super) fn measure_regions(plan: &Plan, seed: u64, outcomes: Outcomes<'_>) -> Vec<(Arc<str>, Option<f64>)> {
    if plan.regions.len() < 2 {
        return Vec::new();
    }
    let setup = plan.setup(seed);
    let mut region_of_client = ChunkMap::new();
    let region_of = |node: NodeId| plan.regions.iter().position(|region| region.nodes.contains(node));
    let homes = client_homes(plan, &setup);
    let mut group = |operations: &mut dyn Iterator<Item = &OperationOutcome>| {
        let mut regions: ChunkMap<usize, PartOperations> = ChunkMap::new();
        for operation in operations.filter(|operation| operation.invoked().is_some()) {
            let region =
                region_of_client.entry(operation.client).or_insert_with(|| region_of((*homes.get(operation.client as usize)?)?));
            region.iter().for_each(|region| regions.entry(*region).or_default().add(operation));
        }
        regions
    };
    let in_run = group(&mut outcomes.whole().operations.iter());
    if in_run.len() < 2 {
        return Vec::new();
    }
    let in_window = plan.window_margins().map(|_| group(&mut plan.windowed(&setup, outcomes.at_duration).operations()));
    let mut measured: Vec<(Arc<str>, Option<f64>)> = Vec::new();
    for (regions, metrics) in [in_run, in_window.unwrap_or_default()].iter().zip(REGION_METRICS.chunks(4)) {
        for (index, region) in regions {
            let values = [region.error_share(), region.latency(99), region.latency(50), Some(region.count() as f64)];
            let name = |metric: &MetricInfo| Arc::from(metric_of_table(metric.name, &plan.regions[*index].name));
            measured.extend(metrics.iter().map(name).zip(values));
        }
    }
    measured
}

/// For each client, the replica next to which it is located.
pub(super) fn client_homes(plan: &Plan, setup: &Setup) -> Vec<Option<NodeId>> {
    let mut homes = vec![None; setup.clients as usize];
    for population in &setup.populations {
        let home = |position: u64| population.homes.nth(position % population.homes.len());
        homes.extend((0..population.clients.into()).map(home));
    }
    // The first planned operation of a client decides.
    for planned in plan.workload.iter().rev() {
        homes[planned.client as usize] = Some(planned.to);
    }
    homes
}
