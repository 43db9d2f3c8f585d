//! The last-writer-wins register (Johnson and Thomas 1975; Shapiro et al. 2011, specifications 8 and 9): the write with the
//! highest timestamp wins. With wall clocks, a write from a node whose clock is behind can lose to an earlier write (Jepsen:
//! Cassandra, 2013). With [`Winner::First`], the lowest timestamp wins instead.

use super::super::{CrdtConfig, Dot, LatticeMap, MapSemantics, Mistake, PrepareResult, Request, Value, Winner};
use quorate_derive::Wire;
use quorate_engine::{Sink, Wire};

/// One last-writer-wins register per key.
pub type LwwRegisters = LatticeMap<LwwSemantics>;

/// Marker type for [`LwwRegisters`]. Each map entry holds the winning write of one register.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct LwwSemantics;

/// Writes are ordered by timestamp, with the dot (operation id) as tie-breaker. The derived `Ord` relies on the field order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Write<V = u64> {
    pub timestamp: i64,
    pub dot: Dot,
    pub value: V,
}

impl<V: Wire> Wire for Write<V> {
    fn encode(&self, sink: &mut impl Sink) {
        (self.timestamp, self.dot, &self.value).encode(sink);
        sink.count_values(1);
    }
}

/// Writes `value` to the register `key`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Wire)]
pub struct Operation {
    pub key: u32,
    pub timestamp: i64,
    #[wire(value)]
    pub value: u64,
}

impl MapSemantics for LwwSemantics {
    type Key = u32;
    type Payload = Write;
    type Operation = Operation;

    fn prepare(map: &LwwRegisters, config: &CrdtConfig, request: &Request, wall_clock: i64) -> PrepareResult<Operation> {
        // Registers treat the generic update `Request::Add` as a write.
        let Request::Add { key, value, .. } = *request else { return Err("a register supports only writes") };
        let latest_timestamp = map.entries.get(key).map_or(0, |write| write.timestamp);
        Ok(Operation { key, timestamp: config.clock.next_timestamp(wall_clock, latest_timestamp), value })
    }

    fn updated_entries(_: &LwwRegisters, _: &CrdtConfig, dot: Dot, write: &Operation) -> Vec<(u32, Write)> {
        vec![(write.key, Write { timestamp: write.timestamp, dot, value: write.value })]
    }

    fn join(config: &CrdtConfig, ours: &Write, theirs: &Write) -> Write {
        let ordering = match config.mistake {
            // This deliberate bug omits the tie-breaker, so on equal timestamps each replica keeps the write that arrived first.
            Some(Mistake::NoTieBreak) => theirs.timestamp.cmp(&ours.timestamp),
            _ => theirs.cmp(ours),
        };
        let theirs_wins = if config.winner == Winner::First { ordering.is_lt() } else { ordering.is_gt() };
        if theirs_wins { *theirs } else { *ours }
    }

    fn value(map: &LwwRegisters, _: &CrdtConfig) -> Value {
        Value::Entries(map.entries.iter().map(|(key, write)| (key, Value::Register(Some(write.value)))).collect())
    }

    fn read(map: &LwwRegisters, _: &CrdtConfig, key: u32) -> Value {
        Value::Register(map.entries.get(key).map(|write| write.value))
    }
}
