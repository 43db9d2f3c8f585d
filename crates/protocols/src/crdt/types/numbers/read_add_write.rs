//! A number in a last-writer-wins register that clients update by read-modify-write. Replicas converge, but one of two concurrent
//! additions is lost. The type exists only as a contrast to real counters.

use super::super::dot::Dot;
use super::super::registers::Write;
use super::super::{Crdt, CrdtConfig, PrepareContext, PrepareResult, Request, Value};
use super::prepare_subtraction;
use quorate_derive::Wire;

/// Holds the write with the latest timestamp. The number is zero before the first write.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct ReadAddWrite {
    latest: Option<Write<i64>>,
}

/// Overwrites the number with `sum`, unless a write with a later timestamp (`stamp`) is known.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Operation {
    pub stamp: i64,
    pub sum: i64,
}

impl ReadAddWrite {
    fn current_value(&self) -> i64 {
        self.latest.map_or(0, |write| write.value)
    }
}

impl Crdt for ReadAddWrite {
    type Operation = Operation;

    fn prepare(&self, config: &CrdtConfig, request: &Request, context: &mut PrepareContext<'_>) -> PrepareResult<Operation> {
        let amount = match *request {
            Request::Add { amount, .. } => amount,
            Request::Remove { amount, .. } => prepare_subtraction(config, amount, || self.current_value())?,
            _ => return Err("a number supports only additions and subtractions"),
        };
        let latest_stamp = self.latest.map_or(0, |write| write.stamp);
        let stamp = config.clock.next_timestamp(context.wall_clock, latest_stamp);
        Ok(Operation { stamp, sum: self.current_value().saturating_add(amount) })
    }

    fn delta(&self, _: &CrdtConfig, dot: Dot, operation: &Operation) -> ReadAddWrite {
        ReadAddWrite { latest: Some(Write { stamp: operation.stamp, dot, value: operation.sum }) }
    }

    fn merge(&mut self, _: &CrdtConfig, other: &ReadAddWrite) {
        self.latest = self.latest.max(other.latest);
    }

    fn minimal_delta(&self, _: &CrdtConfig, known: &ReadAddWrite) -> Option<ReadAddWrite> {
        (self.latest > known.latest).then(|| self.clone())
    }

    fn value(&self, _: &CrdtConfig) -> Value {
        Value::Number(self.current_value())
    }
}
