//! The clients of the built-in workloads: they turn a scenario's operations into requests, and read the replies.

mod history;
mod kafka;
mod queue;
mod replies;
mod tallies;
mod watch;

use crate::envelope::{Envelope, field_value};
use crate::node::Node;
use crate::options::Options;
use crate::own::{Draws, Operations};
pub(crate) use history::{history_adapter, intern};
pub(crate) use kafka::{Consumers, Polled};
use quorate_engine::collections::ChunkMap;
use quorate_engine::time::MILLISECOND;
use quorate_engine::workload::{ClientOperation, KeyDistribution, LoadModel};
use quorate_engine::{ClientStep, NodeId, OpId, Sink, Wire};
use quorate_harness::job::Job;
pub(crate) use replies::{check_message_id, check_reply};
use serde_json::{Value, json};
use std::fmt;
use std::rc::Rc;
pub(crate) use tallies::{Tallies, Tally};
pub(crate) use watch::Event;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    operation: ClientOperation,
    number: u64,
    /// The following fields are set when the client invokes the operation.
    pub(crate) client: u32,
    /// Without `msg_id`.
    pub(crate) body: Value,
    /// Whether the scenario defines the request, and no built-in workload.
    pub(crate) is_own: bool,
    /// For a read of `kafka`.
    pub(crate) poll: Option<kafka::Poll>,
    /// Whether this is a read of `queue` that goes on until the queue is empty.
    pub(crate) is_drain: bool,
}

impl Request {
    /// The `type` of the body.
    pub(crate) fn kind(&self) -> &str {
        self.body["type"].as_str().unwrap_or_default()
    }

    /// Like [`Request::kind`], but the same for all rounds of an operation.
    pub(crate) fn operation_name(&self) -> &str {
        if self.poll.is_some() { "poll" } else { self.kind() }
    }

    pub(crate) fn is_read(&self) -> bool {
        self.operation.is_read()
    }
}

impl Wire for Request {
    fn encode(&self, sink: &mut impl Sink) {
        sink.bytes(self.body.to_string().as_bytes());
    }
}

impl fmt::Debug for Request {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.body)
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Response {
    /// A body of the right form, as the node wrote it.
    Body(Rc<str>),
    /// A read of `lin-kv` found no value.
    Absent,
    /// A compare-and-set found another value or none, or another client holds the lock.
    Mismatch,
    /// The result of all rounds of a read of `kafka`.
    Polled(Vec<Polled>),
    /// The operation may or may not take effect.
    Indefinite,
}

impl Response {
    /// A field of the body, or null.
    pub(crate) fn field(&self, key: &str) -> Value {
        let Response::Body(body) = self else { return Value::Null };
        field_value(&serde_json::from_str(body).expect("the body was parsed when it was sent"), key)
    }
}

impl Wire for Response {
    fn encode(&self, sink: &mut impl Sink) {
        match self {
            Response::Body(body) => sink.bytes(body.as_bytes()),
            other => sink.bytes(format!("{other:?}").as_bytes()),
        }
    }
}

impl fmt::Debug for Response {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Response::Body(body) => formatter.write_str(body),
            Response::Absent => formatter.write_str("error 20 (key-does-not-exist)"),
            Response::Mismatch => formatter.write_str("error 20 or 22 (precondition-failed)"),
            Response::Polled(messages) => messages.fmt(formatter),
            Response::Indefinite => formatter.write_str("an indefinite error"),
        }
    }
}

/// What a node's reply means for its operation.
pub(crate) enum Reply {
    Answer(Response),
    /// `text` is the code with its name and the node's explanation.
    Error {
        is_definite: bool,
        text: String,
    },
}

/// Generated updates add these amounts in turn. A list of operations stores no amounts, so they cannot be random.
const GROWING_DELTAS: &[i64] = &[1, 2, 3, 4, 0];
const SIGNED_DELTAS: &[i64] = &[1, -2, 3, -4, 2, -5, 4, -1, 0, -3];

/// Converts an operation into a request that [`Clients::prepare`] completes.
pub(crate) fn request(workload: &str, number: u64, operation: &ClientOperation) -> Result<Request, String> {
    use ClientOperation::{Acquire, CompareAndSet, Release, Remove, Transaction, Update};
    let is_access = |operation: &ClientOperation| operation.is_read() || operation.is_update();
    let is_supported = match (workload, operation) {
        ("g-counter", Update { amount, .. }) => *amount >= 0,
        ("pn-counter", Remove { .. }) | ("lin-kv", CompareAndSet { .. }) => true,
        ("txn-list-append" | "txn-rw-register", Transaction(parts)) => parts.iter().all(is_access),
        ("lock" | "fenced-lock", _) => matches!(operation, Acquire { .. } | Release { .. }),
        _ => is_access(operation),
    };
    let supported = match workload {
        "g-counter" => "reads, and updates with an amount of at least 0",
        "pn-counter" => "reads, updates and removes",
        "lin-kv" => "reads, updates and cas",
        "txn-list-append" | "txn-rw-register" => "reads, updates and transactions",
        "lock" | "fenced-lock" => "locks; write mix = { locks = 1 } and a time to think",
        _ => "reads and updates",
    };
    let request = Request {
        operation: operation.clone(),
        number,
        client: 0,
        body: Value::Null,
        is_own: false,
        poll: None,
        is_drain: false,
    };
    is_supported.then_some(request).ok_or_else(|| format!("the workload {workload} has only {supported}"))
}

/// The engine takes the token 0 for a lock that is not held, so this one stands for null.
const NO_TOKEN: u64 = u64::MAX;

/// The key and the value or token that a client has learned, for its next compare-and-set or release.
pub(crate) fn observed_value(request: &Request, response: &Response) -> Option<(u32, u64)> {
    match (&request.operation, response) {
        _ if request.is_own => None,
        (ClientOperation::Acquire { key, .. }, Response::Body(_)) => {
            Some((*key, response.field("token").as_u64().unwrap_or(NO_TOKEN)))
        }
        (ClientOperation::Acquire { key, .. } | ClientOperation::Release { key, .. }, _) => Some((*key, 0)),
        (ClientOperation::Read { key }, _) => Some((*key, response.field("value").as_u64()?)),
        (ClientOperation::Update { key, .. }, _) => Some((*key, request.body["value"].as_u64()?)),
        (ClientOperation::CompareAndSet { key, .. }, Response::Body(_)) => Some((*key, request.body["to"].as_u64()?)),
        _ => None,
    }
}

/// A request that has reached a node.
pub(crate) struct Open {
    pub(crate) operation: OpId,
    pub(crate) request: Request,
    node: NodeId,
}

/// The state of all clients of a run.
pub(crate) struct Clients {
    workload: &'static str,
    is_like_maelstrom: bool,
    client_count: u32,
    /// Operations with lower numbers are planned, and the others generated.
    planned_count: u64,
    /// The last `msg_id` of each client.
    message_ids: ChunkMap<u32, u64>,
    /// The requests without a reply, by client and `msg_id`.
    open: ChunkMap<(u32, u64), Open>,
    /// The number of requests and replies so far, including those of the set-up.
    pub(crate) message_count: u64,
    pub(crate) tallies: Tallies,
    /// The last error that a node has replied to each operation.
    pub(crate) errors: ChunkMap<OpId, Rc<str>>,
    draws: Draws,
    update_count: u64,
    keys: Keys,
    pub(crate) consumers: Consumers,
    pub(crate) drains: queue::Drains,
    pub(crate) watchers: watch::Watchers,
    lease_ttl_ms: u64,
}

/// Maps the keys of a scenario to those of the requests. A key is replaced after some writes, so that values stay small.
struct Keys {
    /// The number of writes to each key of the scenario.
    write_counts: ChunkMap<u32, u64>,
    writes_per_key_max: u64,
    /// Above all keys of the scenario.
    stride: u64,
}

impl Keys {
    /// The key of the latest write.
    fn current(&self, key: u32) -> u64 {
        let earlier_writes = self.write_counts.get(&key).map_or(0, |count| count - 1);
        u64::from(key) + earlier_writes / self.writes_per_key_max * self.stride
    }

    /// Returns the key of the next write, and a value that is unique for it, counted from 1.
    fn write(&mut self, key: u32) -> (u64, u64) {
        let count = self.write_counts.entry(key).or_default();
        *count += 1;
        let value = (*count - 1) % self.writes_per_key_max + 1;
        (self.current(key), value)
    }
}

/// A power of ten above all keys, so that a recorded or shrunk run mostly has the same.
fn stride(job: &Job<'_>) -> u64 {
    fn highest(operation: &ClientOperation) -> u32 {
        match operation {
            ClientOperation::Read { key } | ClientOperation::Update { key, .. } | ClientOperation::CompareAndSet { key, .. } => {
                *key
            }
            ClientOperation::Transaction(parts) => parts.iter().map(highest).max().unwrap_or(0),
            _ => 0,
        }
    }
    let generated = job.setup.populations.iter().map(|population| match (&population.load_model, &population.keys) {
        (LoadModel::Listed { operations }, _) => operations.iter().map(|listed| highest(&listed.operation)).max().unwrap_or(0),
        (_, KeyDistribution::Uniform { keys }) => population.first_key + (keys - 1),
        (_, KeyDistribution::Zipf(zipf)) => population.first_key + (zipf.keys() - 1),
    });
    let recorded = job.setup.settings.request_traces.values().flat_map(|trace| trace.keys.iter().copied());
    let highest = generated.chain(recorded).chain(job.workload.iter().map(|planned| highest(&planned.ask))).max().unwrap_or(0);
    10u64.pow(highest.max(99).ilog10() + 1)
}

impl Clients {
    pub(crate) fn new(options: &Options, job: &Job<'_>) -> Clients {
        Clients {
            workload: options.workload,
            is_like_maelstrom: options.is_like_maelstrom,
            client_count: job.setup.clients + job.setup.populations.iter().map(|population| population.clients).sum::<u32>(),
            planned_count: job.workload.len() as u64,
            message_ids: ChunkMap::new(),
            open: ChunkMap::new(),
            message_count: 0,
            tallies: Tallies::default(),
            errors: ChunkMap::new(),
            draws: Draws::new(job.setup.seed),
            update_count: 0,
            keys: Keys { write_counts: ChunkMap::new(), writes_per_key_max: options.writes_per_key_max, stride: stride(job) },
            consumers: Consumers::default(),
            drains: queue::Drains::default(),
            watchers: watch::Watchers::default(),
            lease_ttl_ms: options.lease_ttl.div_ceil(MILLISECOND),
        }
    }

    /// The client that sends `init` and `topology` to a node.
    pub(crate) fn setup_client(&self, node: NodeId) -> u32 {
        self.client_count + node.0
    }

    pub(crate) fn next_message_id(&mut self, client: u32) -> u64 {
        self.message_count += 1;
        let message_id = self.message_ids.entry(client).or_default();
        *message_id += 1;
        *message_id
    }

    pub(crate) fn has_issued(&self, client: u32, message_id: u64) -> bool {
        self.message_ids.get(&client).is_some_and(|last| (1..=*last).contains(&message_id))
    }

    /// Notes that a request has reached a node, and returns its `msg_id`.
    pub(crate) fn register(&mut self, operation: OpId, request: Request, node: NodeId) -> u64 {
        self.tallies.add_request(&request, node);
        let message_id = self.next_message_id(request.client);
        self.open.insert((request.client, message_id), Open { operation, request, node });
        message_id
    }

    pub(crate) fn take_request(&mut self, client: u32, message_id: u64) -> Option<Open> {
        self.open.remove(&(client, message_id))
    }

    pub(crate) fn prepare(&mut self, own: &Operations, client: u32, request: &mut Request) {
        use ClientOperation::{Acquire, CompareAndSet, Read, Release, Remove, Transaction, Update};
        self.draws.start_request(client);
        if let Some((body, is_own)) = own.body(&request.operation, request.number < self.planned_count, &mut self.draws) {
            self.update_count += u64::from(!is_own && !request.is_read());
            (request.client, request.body, request.is_own) = (client, body, is_own);
            return;
        }
        while !request.is_read() && own.lists_element(self.update_count) {
            self.update_count += 1;
        }
        let (number, is_planned, value) = (request.number, request.number < self.planned_count, self.update_count);
        self.update_count += u64::from(!request.is_read());
        let in_turn = |deltas: &[i64]| deltas[value as usize % deltas.len()];
        request.client = client;
        request.body = match (self.workload, &request.operation) {
            ("echo", _) => json!({ "type": "echo", "echo": format!("Please echo {number}") }),
            ("unique-ids", _) => json!({ "type": "generate" }),
            ("txn-list-append" | "txn-rw-register", Transaction(parts)) => self.transaction(parts),
            ("txn-list-append" | "txn-rw-register", access) => self.transaction(std::slice::from_ref(access)),
            ("lin-kv", Read { key }) => json!({ "type": "read", "key": self.keys.current(*key) }),
            ("lin-kv", Update { key, .. }) => json!({ "type": "write", "key": self.keys.write(*key).0, "value": value + 1 }),
            ("lin-kv", CompareAndSet { key, expected }) => {
                json!({ "type": "cas", "key": self.keys.write(*key).0, "from": expected.unwrap_or(0), "to": value + 1 })
            }
            ("kafka", Update { key, .. }) => {
                let (key, message) = self.keys.write(*key);
                json!({ "type": "send", "key": key.to_string(), "msg": message })
            }
            ("kafka", Read { key }) => {
                let name = |key: &u32| self.keys.current(*key).to_string();
                let keys = self.keys.write_counts.keys().chain([key]).map(name).collect();
                let (body, poll) = if is_planned {
                    self.consumers.start_search(keys)
                } else {
                    self.consumers.start_poll(client, name(key), &keys, self.is_like_maelstrom)
                };
                request.poll = Some(poll);
                body
            }
            ("queue", Read { .. }) => {
                request.is_drain = is_planned;
                json!({ "type": "dequeue" })
            }
            ("queue", _) => json!({ "type": "enqueue", "element": value }),
            (_, Acquire { key, .. }) => json!({ "type": "acquire", "key": key, "owner": format!("c{client}") }),
            (_, Release { key, token, .. }) => {
                let token = Some(token).filter(|token| **token != NO_TOKEN);
                json!({ "type": "release", "key": key, "owner": format!("c{client}"), "token": token })
            }
            ("lease", Update { key, .. }) => json!({ "type": "renew", "key": key, "ttl_ms": self.lease_ttl_ms }),
            ("lease", Read { key }) => json!({ "type": "lookup", "key": key }),
            ("watch", Update { key, .. }) => json!({ "type": "write", "key": key, "value": value }),
            ("watch", _) => json!({ "type": "events" }),
            (_, Read { .. }) => json!({ "type": "read" }),
            ("broadcast", _) => json!({ "type": "broadcast", "message": value }),
            ("g-set", _) => json!({ "type": "add", "element": value }),
            (_, Update { amount, .. }) if is_planned => json!({ "type": "add", "delta": amount }),
            (_, Remove { amount, .. }) => json!({ "type": "add", "delta": -amount }),
            ("g-counter", _) => json!({ "type": "add", "delta": in_turn(GROWING_DELTAS) }),
            _ => json!({ "type": "add", "delta": in_turn(SIGNED_DELTAS) }),
        };
    }

    fn transaction(&mut self, parts: &[ClientOperation]) -> Value {
        let write = if self.workload == "txn-list-append" { "append" } else { "w" };
        let access = |part: &ClientOperation| match *part {
            ClientOperation::Read { key } => json!(["r", self.keys.current(key), null]),
            ClientOperation::Update { key, .. } => {
                let (key, value) = self.keys.write(key);
                json!([write, key, value])
            }
            _ => unreachable!("`request` accepts only reads and updates in a transaction"),
        };
        json!({ "type": "txn", "txn": parts.iter().map(access).collect::<Value>() })
    }

    /// The error follows the node's name.
    pub(crate) fn read_reply(&mut self, open: &Open, envelope: &Envelope<'_>) -> Result<Reply, String> {
        let request = &open.request;
        self.message_count += 1;
        // A client of the engine goes on waiting if only a later round is refused.
        let is_first_round =
            request.poll.as_ref().is_none_or(|poll| !poll.has_begun) && self.drains.elements_of(request).is_empty();
        let field = replies::result_field(self.workload, request.kind());
        let error = match request.is_own && field_value(&envelope.fields, "type") != "error" {
            true => None,
            false => check_reply(request.kind(), field.map(|field| (field, &request.body)), envelope)?,
        };
        if self.is_like_maelstrom && error.is_none() {
            check_message_id(request.kind(), envelope)?;
        }
        let reply = match (error, self.workload, request.kind()) {
            (None, ..) => Reply::Answer(Response::Body(envelope.body.into())),
            (Some((20, _)), "lin-kv", "read") => Reply::Answer(Response::Absent),
            (Some((20 | 22, _)), "lin-kv", "cas") => Reply::Answer(Response::Mismatch),
            (Some((22, _)), "lock" | "fenced-lock", "acquire") => Reply::Answer(Response::Mismatch),
            // The lock has expired, or an earlier attempt has released it.
            (Some((20 | 22, _)), "lock" | "fenced-lock", "release") => Reply::Answer(Response::Body(envelope.body.into())),
            (Some((code, text)), ..) => Reply::Error { is_definite: replies::is_definite(code) && is_first_round, text },
        };
        self.tallies.add_reply(request, &reply);
        if let (Reply::Answer(response), "watch", "events") = (&reply, self.workload, request.kind()) {
            self.watchers.add(open.node, open.operation, response);
        }
        Ok(reply)
    }

    pub(crate) fn next_step(&mut self, request: &Request, response: &Response) -> ClientStep<Node> {
        self.tallies.add_timely_answer(request, response);
        if self.workload == "kafka" && !request.is_own {
            self.consumers.next_step(request, response)
        } else if request.is_drain {
            self.drains.next_step(request, response)
        } else {
            ClientStep::Answer(response.clone())
        }
    }
}
