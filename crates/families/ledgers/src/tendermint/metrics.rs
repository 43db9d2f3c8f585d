//! Measures the chain, and what a block costs.

use super::checks::Run;
use super::monitor::Event;
use quorate::liveness::{UNANSWERED_OPERATIONS, unanswered_metric};
use quorate::measurements::{defined_metrics, ratio};
use quorate::options::metric_of_table;
use quorate::prelude::*;

const BLOCKS: &str = "tendermint.blocks";
const BLOCK_INTERVAL: &str = "tendermint.block_interval";
const FAILED_ROUNDS: &str = "tendermint.failed_rounds";
const CONVICTED: &str = "tendermint.convicted";
const MESSAGES_PER_BLOCK: &str = "tendermint.messages_per_block";
const BYTES_PER_BLOCK: &str = "tendermint.bytes_per_block";
const BLOCK_SHARE: &str = "validator.block_share";

pub(super) const METRICS: &[MetricInfo] = &[
    MetricInfo::count(BLOCKS, "Blocks that an honest validator decided, including empty ones"),
    MetricInfo::seconds(BLOCK_INTERVAL, "Mean time between the first decisions of successive blocks"),
    MetricInfo::count(FAILED_ROUNDS, "Rounds before the deciding one, summed over all blocks"),
    MetricInfo::count(CONVICTED, "Validators against which the chain holds evidence of equivocation"),
    MetricInfo::count(MESSAGES_PER_BLOCK, "Proposals, prevotes and precommits per block, without retransmissions"),
    MetricInfo::bytes(BYTES_PER_BLOCK, "Bytes per block in the messages that tendermint.messages_per_block counts"),
    MetricInfo::ratio(
        BLOCK_SHARE,
        "Share of the blocks that the validators of one table made; write validator.block_share(NAME)",
    ),
    UNANSWERED_OPERATIONS,
];

const LISTED_PROPOSERS_MAX: usize = 20;

pub(super) fn add_metrics(run: &Run<'_>, report: &mut Report) {
    let blocks = || run.monitor.decisions.values().map(|decision| &decision.block);
    let block_count = run.monitor.decisions.len() as u64;
    let convictions = blocks().flat_map(|block| &block.evidence);
    let convicted: BTreeMap<String, String> =
        convictions.map(|(first, second)| (first.signer().to_string(), format!("signed {} and {}", **first, **second))).collect();
    let counted = report.outcome.ledger.by_kind().filter(|(kind, _)| kind.role == MessagePurpose::Protocol);
    let (sent, bytes) = counted.fold((0, 0), |(sent, bytes), (_, counts)| (sent + counts.sent, bytes + counts.bytes));
    report.metrics.extend(defined_metrics([
        (BLOCKS, Some(block_count as f64)),
        (BLOCK_INTERVAL, block_interval(run, block_count as u32)),
        (FAILED_ROUNDS, Some(run.monitor.decisions.values().map(|decision| decision.round).sum::<u32>().into())),
        (CONVICTED, Some(convicted.len() as f64)),
        (MESSAGES_PER_BLOCK, ratio(sent, block_count)),
        (BYTES_PER_BLOCK, ratio(bytes, block_count)),
    ]));
    report.metrics.push(unanswered_metric(run, report));
    let mut nodes = 0..0;
    for (name, group) in &run.options.groups.0 {
        nodes = nodes.end..nodes.end + group.count;
        let made_count = blocks().filter(|block| nodes.contains(&block.proposer.0)).count() as u64;
        report.metrics.extend(ratio(made_count, block_count).map(|share| (metric_of_table(BLOCK_SHARE, name), share)));
    }
    report.evidence = run.details_if_requested(|| {
        let proposers: Vec<String> = blocks().take(LISTED_PROPOSERS_MAX).map(|block| block.proposer.to_string()).collect();
        json!({ "total_stake": run.options.stakes.total, "first_proposers": proposers.join(" "), "convicted": convicted })
    });
}

fn block_interval(run: &Run<'_>, block_count: u32) -> Option<f64> {
    let decided_at = |wanted: u32| {
        let first = run.facts.iter().find(|(_, _, event)| matches!(event, Event::Decided { height, .. } if *height == wanted));
        first.map(|(time, ..)| time.seconds())
    };
    let span = decided_at(block_count)? - decided_at(1)?;
    (block_count > 1).then(|| span / f64::from(block_count - 1))
}
