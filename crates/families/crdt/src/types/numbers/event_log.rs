//! An account stored as a grow-only set of events with unique ids; the balance is the sum of the events' amounts. Merging is
//! idempotent, but the set grows without bound, and the balance can go negative.

use super::super::{CrdtConfig, Dot, LatticeMap, MapSemantics, PrepareResult, Request, Value};
use super::{prepare_subtraction, saturate_to_i64};

pub type EventLog = LatticeMap<EventLogSemantics>;

/// Marker type for [`EventLog`]. Each map entry is one event: its dot (unique id) and the amount that it adds to the balance.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct EventLogSemantics;

fn balance(log: &EventLog) -> i64 {
    saturate_to_i64(log.total)
}

impl MapSemantics for EventLogSemantics {
    type Key = Dot;
    type Payload = i64;
    /// The amount to add to the balance; negative for a withdrawal.
    type Operation = i64;

    fn prepare(log: &EventLog, config: &CrdtConfig, request: &Request, _wall_clock: i64) -> PrepareResult<i64> {
        match *request {
            Request::Add { amount, .. } => Ok(amount),
            Request::Remove { amount, .. } => prepare_subtraction(config, amount, || balance(log)),
            _ => Err("an account supports only additions and subtractions"),
        }
    }

    fn updated_entries(_: &EventLog, _: &CrdtConfig, dot: Dot, amount: &i64) -> Vec<(Dot, i64)> {
        vec![(dot, *amount)]
    }

    /// Events are immutable, so two versions of the same event are always equal.
    fn join(_: &CrdtConfig, ours: &i64, _: &i64) -> i64 {
        *ours
    }

    fn summand(amount: &i64) -> i128 {
        i128::from(*amount)
    }

    fn value(log: &EventLog, _: &CrdtConfig) -> Value {
        Value::Number(balance(log))
    }
}
