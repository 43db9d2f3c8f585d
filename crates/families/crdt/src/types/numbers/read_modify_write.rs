//! A naive counter: a number in a last-writer-wins register, which clients update by read-modify-write. Replicas converge, but
//! of two concurrent additions, one is lost. The type exists only as a contrast to real CRDT counters.

use super::super::registers::Write;
use super::super::{Crdt, CrdtConfig, Dot, PrepareContext, PrepareResult, Request, Value};
use super::prepare_subtraction;
use quorate_derive::Wire;

/// Holds the write with the latest timestamp. The number is zero before the first write.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub struct ReadModifyWrite {
    latest_write: Option<Write<i64>>,
}

/// Overwrites the number with `new_value`, unless a write with a later timestamp is known.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Operation {
    pub timestamp: i64,
    pub new_value: i64,
}

impl ReadModifyWrite {
    fn current_value(&self) -> i64 {
        self.latest_write.map_or(0, |write| write.value)
    }
}

impl Crdt for ReadModifyWrite {
    type Operation = Operation;

    fn prepare(&self, config: &CrdtConfig, request: &Request, context: &mut PrepareContext<'_>) -> PrepareResult<Operation> {
        let amount = match *request {
            Request::Add { amount, .. } => amount,
            Request::Remove { amount, .. } => prepare_subtraction(config, amount, || self.current_value())?,
            _ => return Err("a number supports only additions and subtractions"),
        };
        let latest_timestamp = self.latest_write.map_or(0, |write| write.timestamp);
        let timestamp = config.clock.next_timestamp(context.wall_clock, latest_timestamp);
        Ok(Operation { timestamp, new_value: self.current_value().saturating_add(amount) })
    }

    fn delta(&self, _: &CrdtConfig, dot: Dot, operation: &Operation) -> ReadModifyWrite {
        ReadModifyWrite { latest_write: Some(Write { timestamp: operation.timestamp, dot, value: operation.new_value }) }
    }

    fn merge(&mut self, _: &CrdtConfig, other: &ReadModifyWrite) {
        self.latest_write = self.latest_write.max(other.latest_write);
    }

    fn minimal_delta(&self, _: &CrdtConfig, known: &ReadModifyWrite) -> Option<ReadModifyWrite> {
        (self.latest_write > known.latest_write).then(|| self.clone())
    }

    fn value(&self, _: &CrdtConfig) -> Value {
        Value::Number(self.current_value())
    }
}
