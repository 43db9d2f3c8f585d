//! Measures the chain, and what a block costs.

use super::checks::Run;
use super::monitor::Event;
use quorate::liveness::{UNANSWERED_OPERATIONS, unanswered_metric};
use quorate::measurements::ratio;
use quorate::measurements::units::without_repairs;
use quorate::options::metric_of_table;
use quorate::prelude::*;

pub(super) const BLOCK_SHARE: &str = "validator.block_share";

const LISTED_PROPOSERS_MAX: usize = 20;

pub(super) fn add_metrics(run: &Run<'_>, report: &mut Report) {
    let blocks = || run.monitor.decisions.values().map(|decision| &decision.block);
    let block_count = run.monitor.decisions.len() as u64;
    let convictions = blocks().flat_map(|block| &block.evidence);
    let convicted: BTreeMap<String, String> =
        convictions.map(|(first, second)| (first.signer().to_string(), format!("signed {} and {}", **first, **second))).collect();
    report.add_metrics(measure(run, report, convicted.len()));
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

#[metrics(pub(super) METRICS)]
fn measure(run: &Run<'_>, report: &Report, convicted_count: usize) -> MetricSet {
    let block_count = run.monitor.decisions.len() as u64;
    /// Blocks that an honest validator decided, including empty ones
    count!("tendermint.blocks", block_count);
    /// Mean time between the first decisions of successive blocks
    #[total]
    seconds!("tendermint.block_interval", block_interval(run, block_count as u32));
    /// Rounds before the deciding one, summed over all blocks
    count!("tendermint.failed_rounds", run.monitor.decisions.values().map(|decision| decision.round).sum::<u32>());
    /// Validators against which the chain holds evidence of equivocation
    count!("tendermint.convicted", convicted_count);
    let counted = report.outcome.ledger.by_kind().filter(|(kind, _)| kind.role == MessagePurpose::Protocol);
    let (sent, bytes) = counted.fold((0, 0), |(sent, bytes), (_, counts)| (sent + counts.sent, bytes + counts.bytes));
    let per_block = |amount| without_repairs(Units::completed(block_count).per_unit(amount), sent, &report.outcome);
    /// Proposals, prevotes and precommits per block, without retransmissions
    number!("tendermint.messages_per_block", per_block(sent));
    /// Bytes per block in the messages that tendermint.messages_per_block counts
    bytes!("tendermint.bytes_per_block", per_block(bytes));
    /// Share of the blocks that the validators of one table made; write validator.block_share(NAME)
    share!(BLOCK_SHARE, None::<f64>); // `add_metrics` adds one value for each table.
    shared!(UNANSWERED_OPERATIONS, unanswered_metric(run, report).1);
}

fn block_interval(run: &Run<'_>, block_count: u32) -> Option<f64> {
    let decided_at = |wanted: u32| {
        let first = run.facts.iter().find(|(_, _, event)| matches!(event, Event::Decided { height, .. } if *height == wanted));
        first.map(|(time, ..)| time.seconds())
    };
    let span = decided_at(block_count)? - decided_at(1)?;
    (block_count > 1).then(|| span / f64::from(block_count - 1))
}
