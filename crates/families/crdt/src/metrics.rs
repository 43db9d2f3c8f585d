//! The metrics that the CRDT protocols report. `COMMON` applies to all data types, and each `FOR_...` list to some of them.

use quorate::registry::MetricInfo;
use quorate_epidemic::gossip::ROUNDS_METRIC;

pub(super) const STATE_BYTES: &str = "crdt.state_bytes";
pub(super) const REFUSED_REQUESTS: &str = "crdt.refused";
pub(super) const LOST_WITH_DISKS: &str = "crdt.gone_with_disks";
pub(super) const OPERATION_SETS_COMPARED: &str = "crdt.sets_compared";
pub(super) const LOST_AMOUNT: &str = "crdt.missing";
pub(super) const MINIMUM_SUM: &str = "crdt.least_sum";
pub(super) const DISCARDED_WRITES: &str = "crdt.unseen_losers";
// A *passage* is a run of consecutively typed characters.
pub(super) const CONCURRENT_PASSAGES: &str = "text.concurrent_runs";
pub(super) const INTERLEAVED_PASSAGES: &str = "text.interleaved";

pub(super) const COMMON: &[MetricInfo] = &[
    MetricInfo::count(ROUNDS_METRIC, "rounds from the last update until it reached every live replica"),
    MetricInfo::bytes(STATE_BYTES, "mean encoded size of the live replicas' states at the end"),
    MetricInfo::count(REFUSED_REQUESTS, "requests that a replica refused because its current state did not allow them"),
    MetricInfo::count(LOST_WITH_DISKS, "acknowledged operations that were lost because their only copy was on a lost disk"),
    MetricInfo::count(OPERATION_SETS_COMPARED, "distinct sets of applied operations on which strong convergence was checked"),
];

pub(super) const FOR_COUNTERS: &[MetricInfo] = &[
    MetricInfo::count(
        LOST_AMOUNT,
        "amount lost: the sum of all acknowledged updates minus the final value at the first live replica",
    ),
    MetricInfo::count(
        MINIMUM_SUM,
        "lowest global value of the counter, including its initial value; a negative value is an overdraft",
    ),
];

pub(super) const FOR_LWW_REGISTERS: &[MetricInfo] = &[MetricInfo::count(
    DISCARDED_WRITES,
    "concurrent writes that last-writer-wins discarded: for each key, all but one of the latest concurrent writes",
)];

pub(super) const FOR_TEXT: &[MetricInfo] = &[
    MetricInfo::count(CONCURRENT_PASSAGES, "pairs of passages that two users typed concurrently at the same position"),
    MetricInfo::count(
        INTERLEAVED_PASSAGES,
        "pairs of passages that two users typed concurrently at the same position and that ended up interleaved",
    ),
];
