//! A node may acknowledge an update before any replica has it, as in a broadcast. The traffic in between is work, but that is known
//! only once a replica reports the update: an operation that changes nothing never gets one.

use super::Amount;
use crate::collections::HashMap;
use crate::id::OpId;

/// The idle traffic other than heartbeats, and the idle time, from the start of the run.
#[derive(Clone, Copy, Default)]
pub(super) struct IdleTotals {
    pub(super) amount: Amount,
    pub(super) node_time: u128,
}

/// A point of the run. Numbers order them, because several may have the same time.
#[derive(Clone, Copy)]
struct Point {
    number: u64,
    totals: IdleTotals,
}

#[derive(Clone, Default)]
pub(super) struct LateUpdates {
    point_count: u64,
    /// The acknowledged operations without an update. Never iterated.
    acknowledged: HashMap<OpId, Point>,
    /// The disjoint periods from acknowledgements to their updates, in order.
    periods: Vec<(Point, Point)>,
}

impl LateUpdates {
    fn next_point(&mut self, totals: IdleTotals) -> Point {
        self.point_count += 1;
        Point { number: self.point_count, totals }
    }

    pub(super) fn acknowledge(&mut self, operation: OpId, totals: IdleTotals) {
        let point = self.next_point(totals);
        self.acknowledged.insert(operation, point);
    }

    pub(super) fn awaits(&self, operation: OpId) -> bool {
        !self.acknowledged.is_empty() && self.acknowledged.contains_key(&operation)
    }

    pub(super) fn report(&mut self, operation: OpId, totals: IdleTotals) {
        let mut start = self.acknowledged.remove(&operation).expect("the operation awaits its update");
        while let Some((earlier_start, _)) = self.periods.pop_if(|(_, end)| end.number > start.number) {
            if earlier_start.number < start.number {
                start = earlier_start;
            }
        }
        let end = self.next_point(totals);
        self.periods.push((start, end));
    }

    /// What was counted as idle within the periods.
    pub(super) fn total(&self) -> IdleTotals {
        self.periods.iter().fold(IdleTotals::default(), |sum, (start, end)| IdleTotals {
            amount: sum.amount + (end.totals.amount - start.totals.amount),
            node_time: sum.node_time + (end.totals.node_time - start.totals.node_time),
        })
    }
}
