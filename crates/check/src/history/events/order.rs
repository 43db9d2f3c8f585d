//! Sorts the invocations and completions of a history into a list of events, for tools that use positions instead of times. One
//! operation precedes another in the history if and only if its completion is listed before the other's invocation.

use crate::history::History;
use quorate_collections::{ChunkMap, ChunkSet, CompactSort};

/// The invocation or completion of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct TimedEvent {
    pub(super) time: i64,
    /// The index of the operation.
    pub(super) operation: usize,
    pub(super) is_completion: bool,
}

/// Returns the events of a history in order. Operations with an unknown outcome complete after all others. Fails if no order of
/// events can express the times.
pub(super) fn order_events(history: &History) -> Result<Vec<TimedEvent>, String> {
    let mut events = Vec::with_capacity(2 * history.operations.len());
    let mut unknown = Vec::new();
    for (operation, index) in history.operations.iter().zip(0..) {
        events.push(TimedEvent { time: operation.invoke, operation: index, is_completion: false });
        match operation.response {
            Some(time) => events.push(TimedEvent { time, operation: index, is_completion: true }),
            None => unknown.push(TimedEvent { time: i64::MAX, operation: index, is_completion: true }),
        }
    }
    events.compact_sort_by_key(|event| event.time);
    for group in events.chunk_by_mut(|a, b| a.time == b.time).filter(|group| group.len() > 1) {
        order_simultaneous(history, group)?;
    }
    events.extend(unknown);
    Ok(events)
}

/// Orders events with equal times. Operations that share an instant are concurrent, so all invocations precede all completions,
/// except that the operations of one process stay in sequence.
fn order_simultaneous(history: &History, events: &mut [TimedEvent]) -> Result<(), String> {
    let process = |event: &TimedEvent| history.operations[event.operation].process;
    // Find the processes that complete one operation and invoke the next at this instant.
    let (mut first_operations, mut back_to_back_processes) = (ChunkMap::new(), ChunkSet::new());
    for event in events.iter() {
        if *first_operations.entry(process(event)).or_insert(event.operation) != event.operation {
            back_to_back_processes.insert(process(event));
        }
    }
    if let (Some(first), Some(second)) = (back_to_back_processes.first(), back_to_back_processes.iter().nth(1)) {
        return Err(format!(
            "processes {first} and {second} each complete one operation and invoke the next at time {}, which no order of \
             events can express; record times with a finer resolution",
            events[0].time
        ));
    }
    // The sort is stable, so the operations of a process keep their order.
    events.compact_sort_by_key(|event| match back_to_back_processes.contains(&process(event)) {
        false if event.is_completion => (2, 0),
        false => (0, 0),
        true => (1, event.operation),
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Answer, Call, Model, Outcome, Value};
    use crate::testing::{HistoryBuilder, Random};

    /// Generates random reads within a short time span, so that many times are equal.
    fn random_history(random: &mut Random) -> History {
        let mut builder = HistoryBuilder::new(Model::Register);
        for process in 0..3 {
            let mut time = random.within(0, 3);
            for _ in 0..random.below(4) {
                let end = time + random.within(0, 3);
                let outcome = if random.one_in(8) { Outcome::Unknown } else { Outcome::Ok(Answer::Value(Value::NULL)) };
                let is_unknown = outcome == Outcome::Unknown;
                builder.push(process, Value::NULL, Call::Read, outcome, time, end);
                if is_unknown {
                    break;
                }
                time = end + random.within(0, 2);
            }
        }
        builder.finish()
    }

    #[test]
    fn the_order_of_events_agrees_with_the_times() {
        let mut counts = [0; 2];
        for seed in 0..5_000 {
            let history = random_history(&mut Random::new(seed));
            let order = order_events(&history);
            counts[usize::from(order.is_ok())] += 1;
            let Ok(events) = order else { continue };
            let position = |index, is_end| {
                events.iter().position(|event| (event.operation, event.is_completion) == (index, is_end)).expect("an event")
            };
            for (a, first) in history.operations.iter().enumerate() {
                for (b, second) in history.operations.iter().enumerate().filter(|(b, _)| a != *b) {
                    let precedes = match first.process == second.process {
                        true => a < b,
                        false => first.response.is_some_and(|end| end < second.invoke),
                    };
                    assert_eq!(position(a, true) < position(b, false), precedes, "seed {seed}: {a} and {b} of {history:?}");
                }
            }
        }
        assert!(counts.iter().all(|count| *count > 50), "{counts:?}");
    }
}
