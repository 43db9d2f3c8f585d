//! A shopping cart with one PN-Counter per item. Each counter stores the units added and removed separately for each replica.
//! Quantities are not clamped, so the cart shows a negative quantity if more units are removed than were added.

use super::numbers::saturate_to_i64;
use super::{CrdtConfig, Dot, LatticeMap, MapSemantics, Mistake, Origin, PrepareResult, Request, Tally, Value};
use quorate_engine::NodeId;

pub type Cart = LatticeMap<CartSemantics>;

/// Marker type for [`Cart`]. Each map entry is a [`Tally`]: the units of one item that one replica has added and removed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct CartSemantics;

impl MapSemantics for CartSemantics {
    /// `(item, replica)`. The replica is stored as a dot (operation id) with sequence number 0, to fit the map's key type.
    type Key = (u32, Dot);
    type Payload = Tally;
    /// `(item, units to add)`. The number of units is negative for a removal.
    type Operation = (u32, i64);

    fn prepare(_: &Cart, _: &CrdtConfig, request: &Request, _wall_clock: i64) -> PrepareResult<(u32, i64)> {
        match *request {
            Request::Add { key, amount, .. } => Ok((key, amount)),
            Request::Remove { key, amount } => Ok((key, -amount)),
            _ => Err("a cart supports only additions and removals"),
        }
    }

    fn updated_entries(cart: &Cart, config: &CrdtConfig, dot: Dot, &(item, amount): &(u32, i64)) -> Vec<((u32, Dot), Tally)> {
        if config.mistake == Some(Mistake::DropEarlyRemoval) && amount < 0 && cart.entries.entries_of(item).next().is_none() {
            return Vec::new();
        }
        // The deliberate bug `SharedReplicaId` makes all replicas use the id of node 0.
        let origin = if config.mistake == Some(Mistake::SharedReplicaId) { Origin::initial(NodeId(0)) } else { dot.origin };
        let key = (item, origin.dot(0));
        let current = cart.entries.get(key).copied().unwrap_or_default();
        vec![(key, current.after_adding(amount))]
    }

    fn join(_: &CrdtConfig, ours: &Tally, theirs: &Tally) -> Tally {
        ours.join(theirs)
    }

    /// Lists every item that was ever added or removed, even if its quantity is 0.
    fn value(cart: &Cart, config: &CrdtConfig) -> Value {
        Value::Entries(cart.entries.keys().into_iter().map(|item| (item, Self::read(cart, config, item))).collect())
    }

    fn read(cart: &Cart, config: &CrdtConfig, item: u32) -> Value {
        let quantity = saturate_to_i64(cart.entries.entries_of(item).map(|(_, tally)| tally.value()).sum());
        Value::Number(if config.mistake == Some(Mistake::ClampNegative) { quantity.max(0) } else { quantity })
    }
}

#[cfg(test)]
mod tests {
    use super::super::laws::tests::{ADD_REMOVE, assert_mistake_breaks};
    use super::super::laws::{execute_in_all_orders, results_converge};
    use super::super::test_support::Step::{Exchange, OnReplica};
    use super::super::test_support::{add, config_with, remove, replicas_after};
    use super::*;

    const BOOK: u32 = 1;

    fn cart_with_books(quantity: i64) -> Value {
        Value::Entries(vec![(BOOK, Value::Number(quantity))])
    }

    #[test]
    fn dropped_removals_and_shared_ids_break_the_crdt_laws() {
        let broken_laws = ["operations commute", "merge is the union of operations", "delta"];
        assert_mistake_breaks::<Cart>(Mistake::DropEarlyRemoval, &ADD_REMOVE, &broken_laws);
        assert_mistake_breaks::<Cart>(Mistake::SharedReplicaId, &ADD_REMOVE, &broken_laws[1..]);
    }

    /// One replica adds 2 books and then removes 1. Another replica adds 3.
    #[test]
    fn every_order_of_requests_gives_the_same_quantity() {
        let requests = [(0, add(BOOK, 2)), (1, add(BOOK, 3)), (0, remove(BOOK, 1))];
        for (mistake, expected_quantities, should_converge) in [
            (None, [4; 6], true),
            (Some(Mistake::SharedReplicaId), [2; 6], true),
            // With the requests numbered from 1, the orders are 123, 132, 213, 231, 312 and 321. In the last three orders,
            // replica 0 executes the removal (3) before its addition (1).
            (Some(Mistake::DropEarlyRemoval), [4, 4, 4, 5, 5, 5], false),
        ] {
            let results = execute_in_all_orders(&Cart::default(), &config_with(mistake), &requests);
            // Merge is commutative, so both replicas end with the same value and checking the first is enough.
            let values: Vec<Value> = results.iter().map(|result| result.values[0].clone()).collect();
            assert_eq!(values, expected_quantities.map(cart_with_books), "{mistake:?}");
            assert_eq!(results_converge(&results), should_converge, "{mistake:?}");
        }
    }

    #[test]
    fn clamping_hides_a_negative_quantity() {
        for (mistake, shown_quantity) in [(None, -1), (Some(Mistake::ClampNegative), 0)] {
            let steps =
                [OnReplica(0, add(BOOK, 1)), Exchange, OnReplica(0, remove(BOOK, 1)), OnReplica(1, remove(BOOK, 1)), Exchange];
            let [replica, _] = replicas_after::<Cart>(&config_with(mistake), steps);
            assert_eq!((replica.value(), replica.read(BOOK)), (cart_with_books(shown_quantity), Value::Number(shown_quantity)));
        }
    }
}
