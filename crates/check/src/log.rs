//! Checks append-only logs, such as Kafka's, against the offsets that producers and consumers observed, like Jepsen's Kafka
//! workload. Each message should be sent once. Offsets may have gaps, because transactions and compaction leave some offsets
//! unused. The anomalies are:
//!
//! - **inconsistent offset**: an offset holds two different messages;
//! - **duplicate**: a message is at more offsets than it was sent;
//! - **phantom**: a polled message was never sent;
//! - **reordered send**: a process sent two messages to a log, and the later one got the lower offset;
//! - **repeated poll**, **skipped message**: a process's polls of a log go backwards or skip messages. After `subscribe` this is
//!   checked only within each poll, because the system may reassign logs between clients;
//! - **lost**: an acknowledged message was never polled, although a later message was, or a consumer assigned to the log later
//!   received an empty poll.
//!
//! An acknowledged message that no poll returned, and that is not provably lost, makes the verdict *unknown*.
//!
//! The check runs in O(n log n) time. The budget is charged for sorting the operations and messages.

#[cfg(test)]
mod tests;

use crate::budget::{Budget, Exhausted, sorting_steps};
use crate::history::{Answer, Call, History, Message, Model, Operation, Value};
use crate::verdict::{Judgement, Verdict};
use crate::wording::{list_first, pluralize};
use quorate_collections::ChunkMap;

pub const MODELS: &[Model] = &[Model::Log];

/// Checks that none of the anomalies above occurs. Reports the facts `sent` (acknowledged messages), `polled` (messages polled at
/// least once) and `unseen` (acknowledged but never polled). A violation adds `fault` (the anomaly's name) and `operations`.
pub fn judge(history: &History, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("logs", history.model);
    }
    check_logs(history, budget).unwrap_or_else(Judgement::from)
}

fn check_logs(history: &History, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    let logs = Logs::new(history, budget)?;
    let anomaly = logs
        .find_inconsistent_offset()
        .or_else(|| logs.find_phantom_or_duplicate())
        .or_else(|| logs.find_reordered_send())
        .or_else(|| logs.find_repeated_or_skipped_poll())
        .or_else(|| logs.find_lost_message());
    let acknowledged = || logs.messages.iter().filter(|(_, message)| message.acknowledged.is_some());
    let unseen: Vec<_> = acknowledged().filter(|(_, message)| message.first_poll.is_none()).map(|(id, _)| *id).collect();
    let judgement = match anomaly {
        None if unseen.is_empty() => Judgement::from(Verdict::Ok),
        None => {
            let missing = format!(
                "no poll returned {} of {}: {}",
                unseen.len(),
                pluralize(acknowledged().count() as u64, "acknowledged message"),
                list_first(&unseen, |(key, value)| format!("{} in log {}", logs.describe(*value), logs.describe(*key)))
            );
            let advice = "a message may be lost or only late, so end the history with polls that reach the end of each log";
            Judgement::from(Verdict::Unknown(format!("unseen: {missing}; {advice}"))).with_fact("missing", missing)
        }
        Some(Anomaly { name, text, operations }) => {
            let ids: Vec<i64> = operations.iter().map(|operation| operation.id).collect();
            Judgement::violation(format!("{name}: {text}"), &ids).with_fact("fault", name)
        }
    };
    Ok(judgement
        .with_fact("sent", acknowledged().count())
        .with_fact("polled", logs.messages.values().filter(|message| message.first_poll.is_some()).count())
        .with_fact("unseen", unseen.len()))
}

struct Anomaly<'a> {
    name: &'static str,
    text: String,
    operations: Vec<&'a Operation>,
}

/// The operations that sent and polled one message.
#[derive(Default)]
struct MessageHistory<'a> {
    /// The number of sends that may have taken effect.
    send_count: usize,
    first_send: Option<&'a Operation>,
    acknowledged: Option<&'a Operation>,
    first_poll: Option<&'a Operation>,
}

/// The distinct messages observed at one offset, each with an operation that observed it.
type Observations<'a> = Vec<(Value, &'a Operation)>;

struct Logs<'a> {
    history: &'a History,
    /// Keyed by (log, message).
    messages: ChunkMap<(Value, Value), MessageHistory<'a>>,
    /// Keyed by (log, offset).
    offsets: ChunkMap<(Value, i64), Observations<'a>>,
    /// The index of each entry of `offsets`, for counting the messages between two offsets.
    ranks: ChunkMap<(Value, i64), usize>,
}

impl<'a> Logs<'a> {
    fn new(history: &'a History, budget: &mut Budget<'_>) -> Result<Logs<'a>, Exhausted> {
        budget.spend(sorting_steps(history.operations.len()))?;
        let mut logs = Logs { history, messages: ChunkMap::new(), offsets: ChunkMap::new(), ranks: ChunkMap::new() };
        for operation in history.operations.iter().filter(|operation| operation.is_possible()) {
            match (&operation.call, operation.answer()) {
                (Call::Send(value), answer) => {
                    let message = logs.messages.entry((operation.key, *value)).or_default();
                    message.send_count += 1;
                    message.first_send.get_or_insert(operation);
                    if answer.is_some() {
                        message.acknowledged.get_or_insert(operation);
                    }
                    if let Some(Answer::Number(offset)) = answer {
                        logs.add_observation(operation.key, *offset, *value, operation);
                    }
                }
                (Call::Poll, Some(Answer::Messages(messages))) => {
                    budget.spend(sorting_steps(messages.len()))?;
                    for message in messages {
                        logs.messages.entry((message.key, message.value)).or_default().first_poll.get_or_insert(operation);
                        logs.add_observation(message.key, message.offset, message.value, operation);
                    }
                }
                _ => {}
            }
        }
        logs.ranks = logs.offsets.keys().copied().zip(0..).collect();
        Ok(logs)
    }

    fn add_observation(&mut self, key: Value, offset: i64, value: Value, operation: &'a Operation) {
        let observations = self.offsets.entry((key, offset)).or_default();
        // Two messages prove an inconsistent offset, which is reported before any other anomaly.
        if observations.len() < 2 && observations.iter().all(|(other, _)| *other != value) {
            observations.push((value, operation));
        }
    }

    fn describe(&self, value: Value) -> String {
        self.history.names.describe(value)
    }

    fn find_inconsistent_offset(&self) -> Option<Anomaly<'a>> {
        let ((key, offset), observations) = self.offsets.iter().find(|(_, observations)| observations.len() > 1)?;
        let [(first, first_operation), (second, second_operation), ..] = observations[..] else { return None };
        let text = format!(
            "offset {offset} of log {} holds {} according to operation {}, and {} according to operation {}",
            self.describe(*key),
            self.describe(first),
            first_operation.id,
            self.describe(second),
            second_operation.id
        );
        Some(Anomaly { name: "inconsistent offset", text, operations: vec![first_operation, second_operation] })
    }

    /// Finds a message that was never sent, or is in its log more often than it was sent.
    fn find_phantom_or_duplicate(&self) -> Option<Anomaly<'a>> {
        let mut occurrences: ChunkMap<(Value, Value), Vec<(i64, &'a Operation)>> = ChunkMap::new();
        for ((key, offset), observations) in &self.offsets {
            for (value, operation) in observations {
                occurrences.entry((*key, *value)).or_default().push((*offset, operation));
            }
        }
        occurrences.into_iter().find_map(|((key, value), occurrences)| {
            let message = &self.messages[&(key, value)];
            let (value, key) = (self.describe(value), self.describe(key));
            if let Some(poll) = message.first_poll
                && message.first_send.is_none_or(|send| Some(send.invoke) > poll.response)
            {
                let text = format!(
                    "operation {} ({}) polled {value} from log {key}, but no process had sent it",
                    poll.id,
                    poll.process_name()
                );
                return Some(Anomaly { name: "phantom", text, operations: vec![poll] });
            }
            if occurrences.len() <= message.send_count {
                return None;
            }
            let offsets: Vec<String> = occurrences.iter().map(|(offset, _)| offset.to_string()).collect();
            let text = format!("{value} appears at offsets {} of log {key}", offsets.join(" and "));
            Some(Anomaly {
                name: "duplicate",
                text,
                operations: occurrences.into_iter().map(|(_, operation)| operation).collect(),
            })
        })
    }

    fn find_reordered_send(&self) -> Option<Anomaly<'a>> {
        let mut latest: ChunkMap<(i64, Value), (i64, &Operation)> = ChunkMap::new();
        self.history.operations.iter().find_map(|operation| {
            let (Call::Send(_), Some(Answer::Number(offset))) = (&operation.call, operation.answer()) else { return None };
            let (previous_offset, previous) = latest.insert((operation.process, operation.key), (*offset, operation))?;
            let text = format!(
                "{}'s send to log {} in operation {} got offset {previous_offset}, but its later send in operation {} got offset {offset}",
                operation.process_name(),
                self.describe(operation.key),
                previous.id,
                operation.id
            );
            (previous_offset >= *offset).then(|| Anomaly { name: "reordered send", text, operations: vec![previous, operation] })
        })
    }

    /// Finds a poll that does not continue where the previous one of the process ended.
    fn find_repeated_or_skipped_poll(&self) -> Option<Anomaly<'a>> {
        let mut positions: ChunkMap<i64, ConsumerPositions<'a>> = ChunkMap::new();
        for operation in self.history.operations.iter().filter(|operation| operation.is_ok()) {
            let positions = positions.entry(operation.process).or_default();
            match (&operation.call, operation.answer()) {
                (Call::Assign(keys), _) => {
                    positions.latest.retain(|key, _| keys.contains(key));
                    positions.is_subscribed = false;
                }
                (Call::Subscribe(_), _) => positions.is_subscribed = true,
                (Call::Poll, Some(Answer::Messages(messages))) => {
                    if positions.is_subscribed {
                        positions.latest.clear();
                    }
                    let anomaly = messages.iter().find_map(|message| {
                        let (offset, previous) = positions.latest.insert(message.key, (message.offset, operation))?;
                        self.find_offset_anomaly(message, operation, offset, previous)
                    });
                    if anomaly.is_some() {
                        return anomaly;
                    }
                }
                _ => {}
            }
        }
        None
    }

    /// Returns an anomaly unless `message` directly follows `offset`, which the operation `previous` polled.
    fn find_offset_anomaly(
        &self,
        message: &Message,
        operation: &'a Operation,
        offset: i64,
        previous: &'a Operation,
    ) -> Option<Anomaly<'a>> {
        let rank = |offset: i64| self.ranks[&(message.key, offset)];
        let (name, problem) = match rank(message.offset).checked_sub(rank(offset)) {
            Some(1) => return None,
            None | Some(0) => ("repeated poll", String::new()),
            Some(distance) => {
                let skipped = self.offsets.range((message.key, offset + 1)..).next();
                let value = skipped.map_or_else(String::new, |((_, offset), observations)| {
                    format!("offset {offset} with the message {}", self.describe(observations[0].0))
                });
                let others = if distance > 2 { format!(" and {} more", distance - 2) } else { String::new() };
                ("skipped message", format!(", skipping {value}{others}"))
            }
        };
        let text = format!(
            "{} polled offset {offset} of log {} in operation {}, and then offset {} in operation {}{problem}",
            operation.process_name(),
            self.describe(message.key),
            previous.id,
            message.offset,
            operation.id
        );
        let operations = if previous.id == operation.id { vec![operation] } else { vec![previous, operation] };
        Some(Anomaly { name, text, operations })
    }

    /// Finds an acknowledged message that was never polled, although a consumer read past it.
    fn find_lost_message(&self) -> Option<Anomaly<'a>> {
        let mut last_polls: ChunkMap<Value, (i64, &Operation)> = ChunkMap::new();
        for operation in &self.history.operations {
            let Some(Answer::Messages(messages)) = operation.answer() else { continue };
            for message in messages {
                let last = last_polls.entry(message.key).or_insert((message.offset, operation));
                *last = if message.offset > last.0 { (message.offset, operation) } else { *last };
            }
        }
        let empty_polls = self.find_empty_polls();
        self.messages.iter().find_map(|((key, value), message)| {
            let send = message.acknowledged.filter(|_| message.first_poll.is_none())?;
            let (value, key_name) = (self.describe(*value), self.describe(*key));
            let sent = format!("operation {} ({}) sent {value} to log {key_name}", send.id, send.process_name());
            let offset = if let Some(Answer::Number(offset)) = send.answer() { Some(*offset) } else { None };
            if let Some((last_offset, poll)) = last_polls.get(key).filter(|(last, _)| offset.is_some_and(|offset| offset < *last))
            {
                let text = format!("{sent}, but it was never polled, although operation {} polled offset {last_offset}", poll.id);
                return Some(Anomaly { name: "lost", text, operations: vec![send, poll] });
            }
            let poll = empty_polls.get(key).filter(|poll| send.response.is_some_and(|response| response < poll.invoke))?;
            let text = format!("{sent}, but it was never polled, and a later poll (operation {}) came back empty", poll.id);
            Some(Anomaly { name: "lost", text, operations: vec![send, poll] })
        })
    }

    /// Returns, for each log, the last empty poll by a process that was assigned the log.
    fn find_empty_polls(&self) -> ChunkMap<Value, &'a Operation> {
        let mut empty_polls: ChunkMap<Value, &Operation> = ChunkMap::new();
        let mut assigned_logs: ChunkMap<i64, Vec<Value>> = ChunkMap::new();
        for operation in self.history.operations.iter().filter(|operation| operation.is_ok()) {
            let keys = assigned_logs.entry(operation.process).or_default();
            match (&operation.call, operation.answer()) {
                (Call::Assign(assigned), _) => *keys = assigned.to_vec(),
                // After `subscribe`, the system may have assigned these logs to other clients.
                (Call::Subscribe(_), _) => keys.clear(),
                (Call::Poll, Some(Answer::Messages(messages))) if messages.is_empty() => {
                    empty_polls.extend(keys.iter().map(|key| (*key, operation)));
                }
                _ => {}
            }
        }
        empty_polls
    }
}

/// A consumer's position in each log that it polls.
#[derive(Default)]
struct ConsumerPositions<'a> {
    /// The last offset polled from each log, with the poll that returned it.
    latest: ChunkMap<Value, (i64, &'a Operation)>,
    /// Whether the consumer used `subscribe`. The system then assigns the logs, so a poll need not continue the previous poll.
    is_subscribed: bool,
}
