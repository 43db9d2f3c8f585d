//! The consumers of the workload `kafka`. A generated read takes up to three rounds: it lists the committed offsets if the client
//! is new to the key, polls, and commits what it has polled. A planned read searches for the messages that no poll has returned yet.

use super::{Request, Response};
use crate::node::Node;
use quorate_engine::ClientStep;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fmt;

type Offsets = BTreeMap<String, i64>;

/// Of the reads of a client that varies its keys, one in so many has no key, and one in so many has all that are in use.
const EMPTY_READ_PERIOD: u64 = 32;
const WIDE_READ_PERIOD: u64 = 3;

/// A message that a poll returned.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Polled {
    pub(crate) key: String,
    pub(crate) offset: i64,
    pub(crate) message: Value,
}

impl fmt::Debug for Polled {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} at offset {} of {}", self.message, self.offset, self.key)
    }
}

/// The progress of a read.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(crate) struct Poll {
    /// The polls of a session follow each other, and each starts where the previous one ended. `None` for a search.
    pub(crate) session: Option<u32>,
    /// Where to poll. A key without an offset starts at its committed one.
    offsets: BTreeMap<String, Option<i64>>,
    messages: Vec<Polled>,
    /// Whether an earlier round has been answered.
    pub(super) has_begun: bool,
}

#[derive(Default)]
struct Consumer {
    session: u32,
    /// The next offset of each key that the client follows.
    offsets: Offsets,
    /// Whether a read has begun, but has not been answered.
    is_polling: bool,
    /// The reads of all its sessions.
    read_count: u64,
}

#[derive(Default)]
pub(crate) struct Consumers {
    by_client: ChunkMap<u32, Consumer>,
    session_count: u32,
    /// The (key, offset) of the messages that were acknowledged or polled.
    acknowledged: ChunkSet<(String, i64)>,
    polled: ChunkSet<(String, i64)>,
    /// The highest offset of each key that a client has asked to commit.
    committed: Offsets,
    /// The evidence that a node listed an offset at which consumers would skip a message that none has processed.
    pub(crate) false_commit: Option<String>,
}

impl Poll {
    fn request(&self) -> Value {
        json!({ "type": "poll", "offsets": self.offsets })
    }
}

impl Consumers {
    /// Starts a read of one key, as Maelstrom's clients mostly do. If the client `varies_keys`, it also reads none, as theirs do
    /// at first, and several. The client forgets the keys that are no longer `in_use`.
    pub(super) fn start_poll(&mut self, client: u32, key: String, in_use: &ChunkSet<String>, varies_keys: bool) -> (Value, Poll) {
        let consumer = self.by_client.entry(client).or_default();
        if consumer.session == 0 || consumer.is_polling {
            self.session_count += 1;
            *consumer = Consumer { session: self.session_count, read_count: consumer.read_count, ..Consumer::default() };
        }
        consumer.is_polling = true;
        consumer.offsets.retain(|key, _| in_use.contains(key));
        let keys: Vec<&String> = match consumer.read_count {
            count if varies_keys && count.is_multiple_of(EMPTY_READ_PERIOD) => Vec::new(),
            count if varies_keys && count % WIDE_READ_PERIOD == 1 => in_use.iter().collect(),
            _ => vec![&key],
        };
        consumer.read_count += 1;
        let offsets = keys.iter().map(|key| ((*key).clone(), consumer.offsets.get(*key).copied())).collect();
        let poll = Poll { session: Some(consumer.session), offsets, ..Poll::default() };
        let has_new_key = poll.offsets.values().any(Option::is_none);
        (if has_new_key { json!({ "type": "list_committed_offsets", "keys": keys }) } else { poll.request() }, poll)
    }

    /// Starts a read of the keys `in_use` from their beginning, and of the others from the first message that no poll has returned.
    pub(super) fn start_search(&self, in_use: ChunkSet<String>) -> (Value, Poll) {
        let mut offsets: BTreeMap<String, Option<i64>> = in_use.into_iter().map(|key| (key, Some(0))).collect();
        for (key, offset) in self.acknowledged.difference(&self.polled) {
            offsets.entry(key.clone()).or_insert(Some(*offset));
        }
        let poll = Poll { offsets, ..Poll::default() };
        (poll.request(), poll)
    }

    /// `request` is that of the current round.
    pub(super) fn next_step(&mut self, request: &Request, response: &Response) -> ClientStep<Node> {
        let Some(mut poll) = request.poll.clone() else {
            let sent = request.body["key"].as_str().map(String::from).zip(response.field("offset").as_i64());
            self.acknowledged.extend(sent);
            return ClientStep::Answer(response.clone());
        };
        let body = match request.kind() {
            "list_committed_offsets" => {
                let committed = response.field("offsets");
                for (key, offset) in &mut poll.offsets {
                    let listed = committed[key].as_i64().unwrap_or(0);
                    self.check_listed(key, listed);
                    offset.get_or_insert(listed);
                }
                Some(poll.request())
            }
            "poll" => self.add_messages(&mut poll, &response.field("msgs")),
            _ => None,
        };
        match body {
            Some(body) => ClientStep::Next(Request { body, poll: Some(Poll { has_begun: true, ..poll }), ..request.clone() }),
            None => ClientStep::Answer(self.finish(request.client, poll)),
        }
    }

    fn check_listed(&mut self, key: &str, listed: i64) {
        let highest = self.committed.get(key).copied();
        let mut unprocessed =
            self.acknowledged.range((key.to_string(), highest.map_or(i64::MIN, |offset| offset.saturating_add(1)))..);
        if let Some((_, skipped)) = unprocessed.next().filter(|(other, offset)| other == key && *offset < listed) {
            self.false_commit.get_or_insert(format!(
                "list_committed_offsets returned {listed} for log {key:?}, but no client had committed the message at offset {skipped}"
            ));
        }
    }

    /// Advances the offsets, and returns the next request if the read needs one.
    fn add_messages(&mut self, poll: &mut Poll, logs: &Value) -> Option<Value> {
        let mut highest = Offsets::new();
        for (key, pairs) in logs.as_object().into_iter().flatten().filter(|(key, _)| poll.offsets.contains_key(*key)) {
            for pair in pairs.as_array().into_iter().flatten() {
                let offset = pair[0].as_i64().expect("the form of the reply was checked");
                highest.entry(key.clone()).and_modify(|highest| *highest = offset.max(*highest)).or_insert(offset);
                poll.messages.push(Polled { key: key.clone(), offset, message: pair[1].clone() });
            }
        }
        let is_search = poll.session.is_none();
        poll.offsets.retain(|key, offset| {
            let next = highest.get(key).map(|highest| highest.saturating_add(1)).filter(|next| Some(*next) > *offset);
            *offset = next.or(*offset);
            let has_more = |next: i64| self.acknowledged.range((key.clone(), next)..=(key.clone(), i64::MAX)).next().is_some();
            !is_search || next.is_some_and(has_more)
        });
        for (key, offset) in highest.iter().filter(|_| !is_search) {
            self.committed.entry(key.clone()).and_modify(|committed| *committed = *offset.max(committed)).or_insert(*offset);
        }
        match is_search {
            true => (!poll.offsets.is_empty()).then(|| poll.request()),
            false => (!highest.is_empty()).then(|| json!({ "type": "commit_offsets", "offsets": highest })),
        }
    }

    fn finish(&mut self, client: u32, poll: Poll) -> Response {
        self.polled.extend(poll.messages.iter().map(|polled| (polled.key.clone(), polled.offset)));
        if let Some(consumer) = self.by_client.get_mut(&client).filter(|consumer| Some(consumer.session) == poll.session) {
            consumer.offsets.extend(poll.offsets.into_iter().filter_map(|(key, offset)| Some((key, offset?))));
            consumer.is_polling = false;
        }
        Response::Polled(poll.messages)
    }
}
