//! Optional assumptions about the version order of each register, as in Elle's register checker. A read of a list reveals the
//! version order, but a read of a register does not. The stronger the assumption, the more violations the checker finds in the
//! same history.

use super::read::{NONE, Read, TracedHistory};
use super::versions::Versions;
use quorate_collections::CompactSort;

/// What the checker assumes about the order of each register's versions. Each variant implies the variants before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum KeyOrder {
    /// Assumes nothing: the version order is left open, and the checker considers every possible order.
    #[default]
    Open,
    /// A transaction that reads a version and writes the key creates a later version (Elle: `wfr-keys`).
    WritesFollowReads,
    /// The versions that a process reads or writes never go backwards (Elle: `sequential-keys`).
    Sequential,
    /// Each key is linearizable on its own: a transaction never accesses an older version than any transaction that returned
    /// before it began (Elle: `linearizable-keys`).
    Linearizable,
}

/// An assumption that version `earlier` of a key precedes version `later`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct AssumedOrder {
    pub(super) earlier: u32,
    pub(super) later: u32,
    /// The transactions that justify the assumption: `before` accessed `earlier`, and then `after` accessed `later`.
    pub(super) before: u32,
    pub(super) after: u32,
}

/// A read or write of a version by a transaction.
#[derive(Clone, Copy)]
struct VersionAccess {
    version: u32,
    transaction: u32,
    is_write: bool,
}

impl KeyOrder {
    pub const ALL: [KeyOrder; 4] = [KeyOrder::Open, KeyOrder::WritesFollowReads, KeyOrder::Sequential, KeyOrder::Linearizable];

    pub const fn name(self) -> &'static str {
        match self {
            KeyOrder::Open => "open",
            KeyOrder::WritesFollowReads => "wfr",
            KeyOrder::Sequential => "sequential",
            KeyOrder::Linearizable => "linearizable",
        }
    }

    /// The inverse of [`KeyOrder::name`].
    pub fn named(name: &str) -> Option<KeyOrder> {
        KeyOrder::ALL.into_iter().find(|order| order.name() == name)
    }

    /// Describes the assumption in one sentence, for reports.
    pub(super) fn rule(self) -> Option<&'static str> {
        match self {
            KeyOrder::Open => None,
            KeyOrder::WritesFollowReads => Some("a transaction that reads a version and writes the key creates a later version"),
            KeyOrder::Sequential => Some("a process never sees an older version of a key after a newer one"),
            KeyOrder::Linearizable => Some("each key is linearizable on its own"),
        }
    }

    /// The version orders that this assumption implies. Orders that follow by transitivity may be omitted.
    pub(super) fn assumed_orders(self, trace: &TracedHistory<'_>, versions: &Versions) -> Vec<AssumedOrder> {
        if self == KeyOrder::Open {
            return Vec::new();
        }
        let as_access =
            |read: &Read| VersionAccess { version: versions.version_of(read), transaction: read.reader, is_write: false };
        let mut accesses: Vec<VersionAccess> = trace.reads.iter().map(as_access).collect();
        let written = versions.writer.iter().zip(0..).filter(|(writer, _)| **writer != NONE);
        accesses.extend(written.map(|(writer, version)| VersionAccess { version, transaction: *writer, is_write: true }));
        let mut orders = orders_in_sessions(self, trace, versions, &mut accesses);
        if self == KeyOrder::Linearizable {
            orders.extend(orders_in_real_time(trace, versions, &accesses));
        }
        orders.retain(|order| order.earlier != order.later);
        orders.sort_unstable();
        orders.dedup_by_key(|order| (order.earlier, order.later));
        orders
    }
}

/// Orders the versions that one transaction or one process accessed in succession.
fn orders_in_sessions(
    key_order: KeyOrder,
    trace: &TracedHistory<'_>,
    versions: &Versions,
    accesses: &mut [VersionAccess],
) -> Vec<AssumedOrder> {
    let session = |access: &VersionAccess| match key_order {
        KeyOrder::WritesFollowReads => i64::from(access.transaction),
        _ => trace.operation(access.transaction).process,
    };
    let group = |access: &VersionAccess| (versions.key_of(access.version), session(access));
    // Within a transaction, reads sort before the write: once it has written a key, it reads only its own version.
    accesses.sort_by_cached_key(|access| (group(access), access.transaction, access.is_write, access.version));
    let order = |pair: &[VersionAccess]| AssumedOrder {
        earlier: pair[0].version,
        later: pair[1].version,
        before: pair[0].transaction,
        after: pair[1].transaction,
    };
    accesses.windows(2).filter(|pair| group(&pair[0]) == group(&pair[1])).map(order).collect()
}

/// The earliest response and the latest invocation among the transactions that accessed a version, each as (time, transaction).
#[derive(Clone, Copy)]
struct AccessTimes {
    version: u32,
    first_response: (i64, u32),
    last_invoke: (i64, u32),
}

/// Orders two versions if a transaction that accessed the first returned before a transaction that accessed the second was
/// invoked.
fn orders_in_real_time(trace: &TracedHistory<'_>, versions: &Versions, accesses: &[VersionAccess]) -> Vec<AssumedOrder> {
    let unaccessed = |version| AccessTimes { version, first_response: (i64::MAX, NONE), last_invoke: (i64::MIN, NONE) };
    let mut access_times: Vec<AccessTimes> = (0..versions.writer.len() as u32).map(unaccessed).collect();
    for VersionAccess { version, transaction, .. } in accesses {
        let operation = trace.operation(*transaction);
        let times = &mut access_times[*version as usize];
        times.first_response = times.first_response.min((operation.response.unwrap_or(i64::MAX), *transaction));
        times.last_invoke = times.last_invoke.max((operation.invoke, *transaction));
    }
    let mut orders = Vec::new();
    for key in 0..trace.keys.len() as u32 {
        let range = versions.versions_of(key);
        let by_response = &mut access_times[range.start as usize..range.end as usize];
        by_response.compact_sort_by_key(|times| times.first_response);
        // For each prefix of `by_response`, the indices of the two versions with the latest `last_invoke`.
        let mut latest_two: Vec<[usize; 2]> = Vec::with_capacity(by_response.len());
        for index in 0..by_response.len() {
            let [first, second] = latest_two.last().copied().unwrap_or([index; 2]);
            latest_two.push(match by_response[index].last_invoke {
                invoked_at if invoked_at >= by_response[first].last_invoke => [index, first],
                invoked_at if invoked_at >= by_response[second].last_invoke || first == second => [first, index],
                _ => [first, second],
            });
        }
        for (index, later) in by_response.iter().enumerate() {
            // The first `preceding_count` versions precede `later`. They may include `later` itself.
            let preceding_count = by_response.partition_point(|earlier| earlier.first_response.0 < later.last_invoke.0);
            let Some(last) = preceding_count.checked_sub(1) else { continue };
            // `nearest` is the predecessor with the latest `last_invoke`, other than `later` itself.
            let Some(nearest) = latest_two[last].into_iter().find(|other| *other != index) else { continue };
            // Versions whose `first_response` is before the `last_invoke` of `nearest` precede `nearest`, so they precede `later`
            // by transitivity.
            let is_direct = |other: &usize| by_response[*other].first_response.0 >= by_response[nearest].last_invoke.0;
            let others = (0..preceding_count).rev().take_while(is_direct).filter(|other| ![index, nearest].contains(other));
            orders.extend(others.chain([nearest]).map(|earlier| AssumedOrder {
                earlier: by_response[earlier].version,
                later: later.version,
                before: by_response[earlier].first_response.1,
                after: later.last_invoke.1,
            }));
        }
    }
    orders
}
