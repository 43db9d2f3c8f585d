//! The operations that a scenario declares or spells out, and how clients draw them.

use super::expression::Expression;
use crate::options::{FIELDS, invalid};
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::random::{Purpose, RandomStreams, StreamKey};
use quorate_engine::workload::{ClientOperation, LoadModel, Population};
use quorate_harness::body_template::{Source, Template};
use quorate_harness::hosted::{OPERATION, PROBE, WORKLOAD};
use quorate_harness::job::Job;
use quorate_harness::options::{OptionError, OptionValue};
use serde_json::Value;

/// The workload that has no requests but the scenario's.
pub(crate) const OWN: &str = "own";

/// The most requests that one operation may stand for when nodes are asked for their state.
const PROBES_MAX: usize = 100;

/// The lanes below belong to the engine, and the highest ones to the seeds of processes.
const FIRST_LANE: u32 = 1 << 16;

/// A table `operation.NAME`.
#[derive(Clone)]
struct Operation {
    name: &'static str,
    kind: String,
    body: Template,
    weight: u64,
    is_read: bool,
}

/// A request whose replies must come to agree.
#[derive(Clone)]
pub(crate) struct Probe {
    pub(crate) body: Value,
    pub(super) state: Expression,
    /// Whether the state is the set of the values that the workload's updates add.
    pub(super) lists_elements: bool,
}

impl Probe {
    /// The read of a built-in workload whose state one request returns.
    fn of_workload(workload: &str) -> Result<Probe, OptionError> {
        let (state, lists_elements) = match workload {
            "broadcast" => ("sorted(set(messages))", true),
            "g-set" => ("sorted(set(value))", true),
            "g-counter" | "pn-counter" => ("value", false),
            _ => {
                let remedy = "remove probe, and add converges = \"FIELD\" to the table of an operation that reads the state";
                return Err(invalid(
                    PROBE,
                    format!("no request of the workload {workload} returns a node's whole state; {remedy}"),
                ));
            }
        };
        let state = Expression::parse(state, None).expect("the expression is valid");
        Ok(Probe { body: serde_json::json!({ "type": "read" }), state, lists_elements })
    }
}

#[derive(Clone)]
pub(crate) struct Operations {
    workload: &'static str,
    declared: Vec<Operation>,
    /// The bodies that the workload spells out.
    listed: Vec<Value>,
    /// The values that those bodies broadcast or add to a set.
    listed_elements: ChunkSet<u64>,
    pub(crate) probes: Vec<Probe>,
}

/// The requests of a built-in workload, each with its fields and whether it is a read.
fn built_in_requests(workload: &str) -> &'static [(&'static str, &'static [&'static str], bool)] {
    const READ: (&str, &[&str], bool) = ("read", &[], true);
    match workload {
        OWN => &[],
        "echo" => &[("echo", &["echo"], false)],
        "unique-ids" => &[("generate", &[], false)],
        "broadcast" => &[READ, ("broadcast", &["message"], false)],
        "g-set" => &[READ, ("add", &["element"], false)],
        "g-counter" | "pn-counter" => &[READ, ("add", &["delta"], false)],
        "lin-kv" => &[("read", &["key"], true), ("write", &["key", "value"], false), ("cas", &["key", "from", "to"], false)],
        "kafka" => {
            &[("send", &[], false), ("poll", &[], true), ("commit_offsets", &[], true), ("list_committed_offsets", &[], true)]
        }
        "queue" => &[("enqueue", &[], false), ("dequeue", &[], true)],
        "lock" | "fenced-lock" => &[("acquire", &[], false), ("release", &[], false)],
        "lease" => &[("renew", &[], false), ("lookup", &[], true)],
        "watch" => &[("write", &[], false), ("events", &[], true)],
        _ => &[("txn", &[], false)],
    }
}

fn kind_of(body: &Value) -> &str {
    body["type"].as_str().unwrap_or_default()
}

impl Operations {
    pub(crate) fn of_job(job: &Job<'_>) -> Result<Operations, OptionError> {
        let workload = job.options.choice(WORKLOAD);
        let listed = job.request_bodies();
        let listed_elements = listed.iter().filter_map(|body| body["message"].as_u64().or(body["element"].as_u64())).collect();
        let mut operations = Operations { workload, declared: Vec::new(), listed, listed_elements, probes: Vec::new() };
        if job.options.flag(PROBE) {
            operations.probes.push(Probe::of_workload(workload)?);
        }
        for name in job.options.table_names(OPERATION) {
            operations.declare(job, name)?;
        }
        operations.require_senders(job)?;
        let has_generated = job.setup.populations.iter().any(is_generated);
        let has_listed_writes = operations.listed.iter().any(|body| ["write", "cas"].contains(&kind_of(body)));
        if workload == "lin-kv" && has_generated && has_listed_writes {
            return Err(invalid(
                WORKLOAD,
                "generated writes could repeat the values of listed ones; remove one of the two kinds",
            ));
        }
        Ok(operations)
    }

    fn declare(&mut self, job: &Job<'_>, name: &'static str) -> Result<(), OptionError> {
        let values = job.options.of_table(FIELDS, OPERATION, name);
        let error = |option: &str, message: String| OptionError::at(&format!("{OPERATION}.{name}.{option}"), message);
        let Some(OptionValue::Data(Value::Object(written))) = values.get("body") else { unreachable!("a body is a table") };
        let mut fields = serde_json::Map::from_iter([("type".to_string(), name.into())]);
        fields.extend(written);
        let Some(kind) = fields["type"].as_str().map(String::from) else {
            return Err(error("body", "the type must be a string; write an operation for each type".to_string()));
        };
        if fields.contains_key("msg_id") {
            return Err(error("body", "clients number their requests themselves; remove msg_id".to_string()));
        }
        let body = Template::of_fields(&fields).map_err(|problem| error("body", problem))?;
        let (weight, converges) = (values.integer("weight"), values.text("converges"));
        if weight > 0 && self.is_built_in(&kind) {
            let remedy = format!("write workload = \"{OWN}\", another type, or weight = 0 if it only serves converges");
            let message = format!("the workload {} sends {kind} itself; {remedy}", self.workload);
            return Err(OptionError::at(&format!("{OPERATION}.{name}"), message));
        }
        if !converges.is_empty() {
            let state = Expression::parse(&converges, None).map_err(|problem| error("converges", problem))?;
            let bodies = body.all(PROBES_MAX).ok_or_else(|| {
                error("converges", format!("the body stands for over {PROBES_MAX} requests; name an operation with fewer"))
            })?;
            self.probes.extend(bodies.into_iter().map(|body| Probe { body, state: state.clone(), lists_elements: false }));
        }
        self.declared.push(Operation { name, kind, body, weight, is_read: values.flag("read-only") || !converges.is_empty() });
        Ok(())
    }

    /// Fails if the `mix` of the clients excludes an operation. Reads may be meant for `converges` or for planned ones.
    fn require_senders(&self, job: &Job<'_>) -> Result<(), OptionError> {
        let mut generated = job.setup.populations.iter().filter(|clients| is_generated(clients)).peekable();
        let lacks_updates = generated.peek().is_some()
            && generated.all(|clients| clients.mix.updates == 0)
            && job.workload.iter().all(|planned| planned.ask.is_read());
        match self.declared.iter().find(|own| lacks_updates && own.weight > 0 && !own.is_read) {
            Some(idle) => Err(OptionError::at(
                &format!("{OPERATION}.{}", idle.name),
                "no client sends it, because mix has no updates; remove mix, or write read-only = true".to_string(),
            )),
            None => Ok(()),
        }
    }

    fn is_built_in(&self, kind: &str) -> bool {
        built_in_requests(self.workload).iter().any(|(known, ..)| *known == kind)
    }

    /// The types of all requests that clients may send.
    pub(super) fn kinds(&self) -> ChunkSet<&str> {
        let built_in = built_in_requests(self.workload).iter().map(|(kind, ..)| *kind);
        built_in.chain(self.declared.iter().map(|own| own.kind.as_str())).chain(self.listed.iter().map(kind_of)).collect()
    }

    pub(crate) fn has_listed(&self) -> bool {
        !self.listed.is_empty()
    }

    /// Whether the workload spells out a `broadcast` or an `add` of this value.
    pub(crate) fn lists_element(&self, value: u64) -> bool {
        self.listed_elements.contains(&value)
    }

    /// Says why no request can be made of the operation, as far as the scenario's own are concerned.
    pub(crate) fn refusal(&self, operation: &ClientOperation) -> Option<String> {
        let is_read = operation.is_read();
        match operation.body(&self.listed) {
            Some(body) => self.refusal_of_body(body, is_read),
            None if self.workload != OWN || self.total_weight(is_read) > 0 => None,
            None if self.declared.is_empty() => {
                Some(format!("the workload {OWN} has no operations; add a table such as [protocol.program.operation.reserve]"))
            }
            None if is_read => Some("no operation with a weight is a read; give one read-only = true, or send no reads".into()),
            None => Some("no operation with a weight is an update; send no updates".to_string()),
        }
    }

    fn refusal_of_body(&self, body: &Value, is_read: bool) -> Option<String> {
        let (kind, workload) = (kind_of(body), self.workload);
        if kind.is_empty() || body.get("msg_id").is_some() {
            return Some("a body needs a type, such as { type = \"reserve\" }, and gets its msg_id from the client".to_string());
        }
        let Some((_, fields, must_read)) = built_in_requests(workload).iter().find(|(known, ..)| *known == kind) else {
            let is_known = workload == OWN || self.declared.iter().any(|own| own.kind == kind);
            return (!is_known).then(|| format!("the workload {workload} has no request {kind}; write workload = \"{OWN}\""));
        };
        if !can_be_listed(workload) {
            return Some(format!("the clients of {workload} build their requests themselves; name a key instead of a body"));
        }
        if let Some(field) = fields.iter().find(|field| body.get(**field).is_none()) {
            return Some(format!("the body of {kind} lacks the field {field}"));
        }
        if body.get("delta").is_some_and(|delta| delta.as_i64().is_none_or(|delta| delta < 0 && workload == "g-counter")) {
            return Some("delta must be a whole number, and at least 0 for g-counter".to_string());
        }
        let reads_count = !["echo", "unique-ids"].contains(&workload);
        (reads_count && is_read != *must_read)
            .then(|| format!("{kind} is {}; list it as one", if *must_read { "a read" } else { "an update" }))
    }

    /// The built-in workload counts as one more operation, with the weight 1.
    fn total_weight(&self, is_read: bool) -> u64 {
        let own = self.declared.iter().filter(|own| own.is_read == is_read).map(|own| own.weight);
        own.sum::<u64>() + u64::from(self.workload != OWN)
    }

    /// The body of the request and whether it is the scenario's own. `None` if the built-in workload has to build it.
    pub(crate) fn body(&self, operation: &ClientOperation, is_planned: bool, draws: &mut Draws) -> Option<(Value, bool)> {
        if let Some(body) = operation.body(&self.listed) {
            return Some((body.clone(), !self.is_built_in(kind_of(body))));
        }
        let is_access = matches!(operation, ClientOperation::Read { .. } | ClientOperation::Update { .. });
        if !is_access || is_planned && self.workload != OWN {
            return None;
        }
        let is_read = operation.is_read();
        let mut rest = draws.below(self.total_weight(is_read).into()) as u64;
        let drawn = self.declared.iter().filter(|own| own.is_read == is_read).find(|own| {
            let is_drawn = rest < own.weight;
            rest = rest.saturating_sub(own.weight);
            is_drawn
        })?;
        Some((drawn.body.draw(draws), true))
    }
}

pub(super) fn is_generated(clients: &Population) -> bool {
    !matches!(clients.load_model, LoadModel::Listed { .. })
}

/// A transaction has nulls, which TOML lacks. The other workloads have several rounds, or requests that depend on earlier replies.
pub(crate) fn can_be_listed(workload: &str) -> bool {
    [OWN, "echo", "unique-ids", "broadcast", "g-set", "g-counter", "pn-counter", "lin-kv"].contains(&workload)
}

/// The state of all draws of a run. They are keyed by the client and the number of its request, so that faults move none.
pub(crate) struct Draws {
    stream: StreamKey,
    request_counts: ChunkMap<u32, u32>,
    client: u32,
    lane: u32,
    last_unique: u64,
}

impl Draws {
    pub(crate) fn new(seed: u64) -> Draws {
        let stream = RandomStreams::from_seed(seed).stream(Purpose::Actor);
        Draws { stream, request_counts: ChunkMap::new(), client: 0, lane: 0, last_unique: 0 }
    }

    pub(crate) fn start_request(&mut self, client: u32) {
        *self.request_counts.entry(client).or_default() += 1;
        (self.client, self.lane) = (client, FIRST_LANE);
    }
}

impl Source for Draws {
    fn random(&mut self) -> u64 {
        self.lane += 1;
        self.stream.draw_lane(self.client, self.request_counts[&self.client], self.lane)
    }

    fn unique(&mut self) -> u64 {
        self.last_unique += 1;
        self.last_unique
    }
}
