//! The fate of each block, with the checks, metrics and evidence that follow from it.

use super::{BlockId, Conditions, Transaction};
use quorate::measurements::ratio;
use quorate::prelude::*;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;

pub(crate) const CONFIRMED_ANSWERS: CheckInfo =
    CheckInfo::new("confirmed-answers", "an honest node answers a client only after the client's transaction is confirmed");

pub(crate) const CONFIRMATION_TIME: MetricInfo =
    MetricInfo::seconds("ledger.confirmation_time", "Mean time from an honest block until the first honest node confirms it");

/// The evidence lists the lowest blocks, up to this many.
const LISTED_BLOCKS_MAX: usize = 2_000;

/// A block at the end of a run.
pub(crate) struct BlockFate<'a> {
    pub(crate) id: BlockId,
    pub(crate) parents: [BlockId; 2],
    pub(crate) producer: NodeId,
    pub(crate) transactions: &'a [Transaction],
    pub(crate) created: Time,
    pub(crate) confirmed: Option<Time>,
    /// Whether the block is part of the honest nodes' best ledger.
    pub(crate) is_kept: bool,
}

pub(crate) fn check_answers(blocks: &[BlockFate<'_>], outcome: &Outcome, conditions: &Conditions) -> Finding {
    let mut confirmed = vec![Time::NEVER; outcome.operations.len()];
    for block in blocks {
        for transaction in block.transactions {
            if let (Transaction::Client(operation), Some(at)) = (transaction, block.confirmed) {
                confirmed[operation.index()] = at.min(confirmed[operation.index()]);
            }
        }
    }
    let flaw = (0..).map(OpId).zip(&outcome.operations).zip(confirmed).find_map(|((id, operation), confirmed)| {
        let node = outcome.responder(id);
        let is_judged = operation.status == OperationStatus::Ok && !conditions.dishonest.contains(node);
        let answered = operation.completed().filter(|answered| is_judged && *answered < confirmed)?;
        let evidence = format!("{node} acknowledged tx{} at {answered}, when no confirmed block held it", id.0);
        Some(Finding::violated(evidence).on(node).about(id).at(answered))
    });
    flaw.into_finding()
}

/// A stale block waits for nothing.
pub(crate) fn confirmation_time(blocks: &[BlockFate<'_>], conditions: &Conditions, outcome: &Outcome) -> Measured {
    let honest = blocks.iter().filter(|block| !conditions.dishonest.contains(block.producer));
    let due = honest.filter(|block| block.is_kept || block.confirmed.is_some());
    Waits::of(outcome, due.map(|block| (block.created, block.confirmed))).mean()
}

/// A race is won if its payment was once confirmed, but the ledger ends with the other spend of the coin.
#[metrics(pub(crate) RACE_METRICS)]
pub(crate) fn measure_races(blocks: &[BlockFate<'_>]) -> Measurements {
    let all = blocks.iter().flat_map(|block| block.transactions);
    let race_count = all.filter(|spend| matches!(spend, Transaction::DoubleSpend(_))).count() as u64;
    let confirmed = blocks.iter().filter(|block| block.confirmed.is_some()).flat_map(|block| block.transactions);
    let paid: ChunkSet<_> = confirmed.filter(|transaction| matches!(transaction, Transaction::Payment(_))).collect();
    let kept = blocks.iter().filter(|block| block.is_kept).flat_map(|block| block.transactions);
    let won = kept.filter(|spend| matches!(spend, Transaction::DoubleSpend(_)) && paid.contains(&spend.coin()));

    /// Share of those attempts in which the attacker has undone a confirmed payment
    #[harm]
    share!("ledger.double_spend_rate", ratio(won.count() as u64, race_count));
    /// Attempts to spend a coin twice, including one that is still open
    count!("ledger.races", race_count);
}

/// The evidence that `quorate trace --to blocks` draws. `blocks` is sorted by id.
pub(crate) fn blocks_as_json(blocks: &[BlockFate<'_>], conditions: &Conditions) -> serde_json::Value {
    let describe = |block: &BlockFate<'_>| {
        let parents: BTreeSet<usize> =
            block.parents.iter().filter_map(|parent| blocks.binary_search_by_key(parent, |other| other.id).ok()).collect();
        let status = match (block.is_kept, block.confirmed.is_some()) {
            (true, true) => "confirmed",
            (true, false) => "pending",
            (false, true) => "reverted",
            (false, false) => "stale",
        };
        let spend = block.transactions.iter().find(|transaction| !matches!(transaction, Transaction::Client(_)));
        json!({
            "name": format!("{:?}", block.id), "parents": parents, "node": block.producer.0, "at_ns": block.created.0,
            "status": status, "dishonest": conditions.dishonest.contains(block.producer),
            "note": spend.map(|spend| format!("{spend:?}")),
        })
    };
    json!({ "block_count": blocks.len(), "blocks": Vec::from_iter(blocks.iter().take(LISTED_BLOCKS_MAX).map(describe)) })
}
