//! Checks the final values of registers. Each value must have been written to its key, and must not have been overwritten by an
//! acknowledged write whose author had seen it. Any of several concurrent writes may win. Earlier reads are not checked.

use crate::verdict::Verdict;
use quorate_collections::ChunkMap;

/// A write to a register. No two writes may have the same value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Write {
    pub key: u32,
    pub value: u64,
    /// The value that the replica held before the write, if known.
    pub previous: Option<u64>,
    /// Whether the client learned that the write took effect. If not, it may still have taken effect.
    pub acknowledged: bool,
}

/// The final value of a register at a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FinalValue {
    pub replica: u32,
    pub key: u32,
    pub value: u64,
}

/// Checks that every final value was written, and not overwritten (directly or transitively) by an acknowledged write. `settled`
/// means that the replicas had time to converge. Without it, they may still hold overwritten values, so only a value that was
/// never written is a violation.
pub fn judge(writes: &[Write], final_values: &[FinalValue], settled: bool) -> Verdict {
    let by_value: ChunkMap<(u32, u64), &Write> = writes.iter().map(|write| ((write.key, write.value), write)).collect();
    for final_value in final_values {
        if !by_value.contains_key(&(final_value.key, final_value.value)) {
            return Verdict::Violation(format!(
                "n{} reads {} for key {}, but that value was never written to the key",
                final_value.replica, final_value.value, final_value.key
            ));
        }
    }
    if !settled {
        return Verdict::Unknown("the replicas had not settled at the end".to_string());
    }
    // Maps each overwritten (key, value) to the value of an acknowledged write that superseded it.
    let mut overwritten: ChunkMap<(u32, u64), u64> = ChunkMap::new();
    for write in writes.iter().filter(|write| write.acknowledged) {
        let mut older_value = write.previous;
        while let Some(value) = older_value {
            if overwritten.insert((write.key, value), write.value).is_some() {
                break; // older values were recorded before; this also ends cycles
            }
            older_value = by_value.get(&(write.key, value)).and_then(|older| older.previous);
        }
    }
    for final_value in final_values {
        if let Some(newer_value) = overwritten.get(&(final_value.key, final_value.value)) {
            return Verdict::Violation(format!(
                "n{} reads {} for key {}, but the acknowledged write of {newer_value} overwrote it",
                final_value.replica, final_value.value, final_value.key
            ));
        }
    }
    Verdict::Ok
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{SETTLED, UNSETTLED, assert_verdict};

    const ACKED: bool = true;
    const UNACKED: bool = false;

    /// Writes are (value, previous value, acknowledged), all to key 1.
    fn check(writes: &[(u64, Option<u64>, bool)], values: &[u64], settled: bool, expected: &str) {
        let writes: Vec<Write> =
            writes.iter().map(|&(value, previous, acknowledged)| Write { key: 1, value, previous, acknowledged }).collect();
        let final_values: Vec<FinalValue> =
            values.iter().zip(0..).map(|(&value, replica)| FinalValue { replica, key: 1, value }).collect();
        assert_verdict(&judge(&writes, &final_values, settled), expected);
    }

    #[test]
    fn valid_final_values_pass() {
        check(&[], &[], SETTLED, "ok");
        check(&[(1, None, ACKED), (2, Some(1), ACKED)], &[2, 2], SETTLED, "ok");
        // Either of two concurrent writes may win.
        check(&[(1, None, ACKED), (2, None, ACKED)], &[1, 1], SETTLED, "ok");
        check(&[(1, None, ACKED), (2, None, ACKED)], &[2, 2], SETTLED, "ok");
        // The overwriting write was not acknowledged, so it may not have taken effect.
        check(&[(1, None, ACKED), (2, Some(1), UNACKED)], &[1], SETTLED, "ok");
        check(&[(1, None, ACKED), (2, Some(1), ACKED)], &[1, 2], UNSETTLED, "unknown");
    }

    #[test]
    fn violations_are_found() {
        check(&[(1, None, ACKED)], &[9], SETTLED, "violation: n0 reads 9 for key 1, but that value was never written to the key");
        check(&[(1, None, ACKED), (2, Some(1), ACKED)], &[1, 1], SETTLED, "violation: n0 reads 1");
        // Write 3 overwrites write 1 transitively, through the unacknowledged write 2.
        check(&[(1, None, ACKED), (2, Some(1), UNACKED), (3, Some(2), ACKED)], &[1], SETTLED, "violation");
        check(&[(1, None, ACKED), (2, Some(1), UNACKED), (3, Some(2), ACKED)], &[3, 2], SETTLED, "violation: n1 reads 2");
        check(&[(1, None, ACKED)], &[9], UNSETTLED, "violation");
    }
}
