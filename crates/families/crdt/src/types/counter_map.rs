//! The observed-remove map (Almeida, Shoker and Baquero 2018, §7.4). Updating an entry creates the entry, and removing an entry
//! undoes only the updates that the removing replica had observed. The nested values must support this partial undo. Otherwise an
//! entry that is concurrently updated and removed reappears with its old value (Baquero, Almeida and Lerche 2016). The nested
//! values therefore tag each update with a *dot* (operation id), and share the map's causal context (the set of all dots seen).
//!
//! Here the nested values are resettable counters. Every addition is stored under its own dot. If a replica summed its additions
//! under one dot, a concurrent addition would bring removed amounts back. To nest another type, implement [`CausalSemantics`].

use super::causal::{CausalSemantics, CausalStore, Change};
use super::numbers::saturate_to_i64;
use super::{CrdtConfig, Dot, PrepareResult, Request, Value};

/// A map from keys to counters that supports removing entries.
pub type CounterMap = CausalStore<CounterMapSemantics>;

/// Marker type for [`CounterMap`]. Each dot is one addition, and its payload is the amount.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct CounterMapSemantics;

impl CausalSemantics for CounterMapSemantics {
    type Payload = i64;

    fn prepare(map: &CounterMap, _: &CrdtConfig, request: &Request, _: Dot) -> PrepareResult<Change<i64>> {
        match *request {
            Request::Add { key, amount, .. } => Ok(Change { key, removed: Vec::new(), added: Some(amount) }),
            Request::Remove { key, amount } => Ok(Change { key, removed: Vec::new(), added: Some(-amount) }),
            Request::Clear { key } => Ok(map.prepare_replace(key, None)),
            _ => Err("a map supports only additions, subtractions and the removal of entries"),
        }
    }

    fn key_value<'a>(amounts: impl Iterator<Item = &'a i64>) -> Value {
        Value::Number(saturate_to_i64(amounts.map(|amount| i128::from(*amount)).sum()))
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_support::Step::{Exchange, OnReplica};
    use super::super::test_support::{add, replicas_after};
    use super::*;

    /// The example of Baquero, Almeida and Lerche 2016, §2: an entry with value 5 is removed while another replica adds 1.
    #[test]
    fn an_entry_keeps_additions_that_its_removal_had_not_seen() {
        let steps = [OnReplica(0, add(7, 5)), Exchange, OnReplica(1, Request::Clear { key: 7 }), OnReplica(0, add(7, 1))];
        let [mut adder, remover] = replicas_after::<CounterMap>(&CrdtConfig::default(), steps);
        assert_eq!(remover.value(), Value::Entries(vec![]));
        adder.merge(&remover);
        assert_eq!(adder.value(), Value::Entries(vec![(7, Value::Number(1))]));
    }
}
