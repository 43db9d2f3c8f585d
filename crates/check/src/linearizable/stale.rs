//! Finds stale reads of registers without a search. A read is stale if its value was certainly overwritten before the read began,
//! and no operation can have written the value again. This is the simplest cycle of Gibbons and Korach ("Testing shared
//! memories", 1997, §5). It takes O(n log n), whereas the search may need many steps to reject such a history.

use super::refute::{Contradiction, for_each_observed, for_each_written, is_register_model};
use crate::describe;
use crate::history::{History, Operation, Value};

/// Finds the first operation that observed a stale value.
pub(super) fn find_stale_read(history: &History) -> Option<Contradiction> {
    if !is_register_model(history.model) {
        return None;
    }
    let writes = WriteTimes::new(history);
    for (operation, index) in history.operations.iter().zip(0..) {
        let mut stale = None;
        for_each_observed(history.model, operation, |key, value| {
            stale = stale.or_else(|| Some((key, value, writes.find_overwriter(history, operation, key, value)?)));
        });
        if let Some((key, value, overwriter)) = stale {
            return Some(Contradiction { operation: index, reason: describe_reason(history, operation, key, value, overwriter) });
        }
    }
    None
}

fn describe_reason(history: &History, operation: &Operation, key: Value, value: Value, overwriter: u32) -> String {
    let key_prefix = describe::key_prefix(history, key);
    let reader = describe::describe_operation(history, operation, false);
    let overwriter = describe::describe_operation(history, &history.operations[overwriter as usize], false);
    let effect = match value {
        Value::NULL => "had completed, so the register was no longer empty".to_string(),
        value => format!("had already overwritten {}", history.names.describe(value)),
    };
    format!("{key_prefix}{reader} is stale: {overwriter} {effect}")
}

/// Two sorted indexes of a history's writes, for binary search.
struct WriteTimes {
    /// All writes as (key, value, invocation, running maximum of the responses for this key and value), sorted. An unknown
    /// response is `i64::MAX`.
    by_value: Vec<(Value, Value, i64, i64)>,
    /// Successful writes as (key, response, running maximum of the invocations for this key, index of the operation with that
    /// invocation), sorted.
    by_response: Vec<(Value, i64, i64, u32)>,
}

impl WriteTimes {
    fn new(history: &History) -> WriteTimes {
        let mut times = WriteTimes { by_value: Vec::new(), by_response: Vec::new() };
        for (operation, index) in history.operations.iter().zip(0u32..).filter(|(operation, _)| operation.is_possible()) {
            let certain_response = operation.response.filter(|_| operation.is_ok());
            for_each_written(operation, |key, value| {
                times.by_value.push((key, value, operation.invoke, certain_response.unwrap_or(i64::MAX)));
                times.by_response.extend(certain_response.map(|response| (key, response, operation.invoke, index)));
            });
        }
        times.by_value.sort_unstable();
        times.by_response.sort_unstable();
        // Turn the times into running maxima.
        for position in 1..times.by_value.len() {
            let (previous, current) = (times.by_value[position - 1], &mut times.by_value[position]);
            if (previous.0, previous.1) == (current.0, current.1) {
                current.3 = current.3.max(previous.3);
            }
        }
        for position in 1..times.by_response.len() {
            let (previous, current) = (times.by_response[position - 1], &mut times.by_response[position]);
            if previous.0 == current.0 && previous.2 > current.2 {
                (current.2, current.3) = (previous.2, previous.3);
            }
        }
        times
    }

    /// Returns a write that proves that `operation` observed a stale value: the write began after every possible write of the
    /// value had ended, and ended before `operation` began.
    fn find_overwriter(&self, history: &History, operation: &Operation, key: Value, value: Value) -> Option<u32> {
        let response = operation.response.unwrap_or(i64::MAX);
        let invoked_count = self
            .by_value
            .partition_point(|(written_key, written, invoke, _)| (*written_key, *written, *invoke) <= (key, value, response));
        let last_write = invoked_count
            .checked_sub(1)
            .map(|last| self.by_value[last])
            .filter(|(entry_key, entry_value, ..)| (*entry_key, *entry_value) == (key, value));
        let last_write_end = match last_write {
            Some((.., latest_response)) => latest_response,
            None if history.initial(key) == value => i64::MIN,
            None => return None,
        };
        let returned_count =
            self.by_response.partition_point(|(written_key, end, ..)| (*written_key, *end) < (key, operation.invoke));
        let last_overwrite = self.by_response.get(returned_count.checked_sub(1)?).filter(|(entry_key, ..)| *entry_key == key);
        last_overwrite.filter(|(_, _, invoke, _)| *invoke > last_write_end).map(|(.., overwriter)| *overwriter)
    }
}
