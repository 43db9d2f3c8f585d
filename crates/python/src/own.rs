//! The requests of a class with `offers = "own"`. The scenario declares them, as it does for a program.

use crate::message::Content;
use crate::value::{Collection, Shape, Value};
use quorate_check::history::{self, Answer, Call, Model, ValueTable};
use quorate_engine::random::mix;
use quorate_engine::workload::ClientOperation;
use quorate_engine::{OpId, Sink, Wire};
use quorate_harness::body_template::{Source, Template};
use quorate_harness::hosted::OPERATION;
use quorate_harness::job::Job;
use quorate_harness::objects::Object;
use quorate_harness::options::{Field, OptionError, OptionValue};
use serde_json::{Map, Value as Json};
use std::fmt::{self, Debug, Formatter};
use std::rc::Rc;

/// An object without a history.
pub(crate) struct Own;

impl Object for Own {
    type Request = OwnRequest;
    type Response = Content;

    const MODEL: Model = Model::NoHistory;
    const GUARANTEES: &'static [&'static str] = &[];

    fn request(_: u64, _: &ClientOperation) -> Result<OwnRequest, String> {
        Err("the operations of this class are reads and updates; remove the other kinds".to_string())
    }

    fn is_in_history(_: &OwnRequest) -> bool {
        false
    }

    fn to_history_call(_: &OwnRequest, _: &mut ValueTable) -> (history::Value, Call) {
        unreachable!("no request is in the history")
    }

    fn to_history_answer(_: &Content, _: &mut ValueTable) -> Option<Answer> {
        None
    }
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct OwnRequest {
    /// A table with a `type`.
    pub(crate) body: Rc<Json>,
    pub(crate) is_read: bool,
}

impl OwnRequest {
    pub(crate) fn kind(&self) -> &str {
        self.body["type"].as_str().unwrap_or_default()
    }

    fn fields(&self) -> impl Iterator<Item = (&str, Value)> {
        let fields = self.body.as_object().into_iter().flatten().filter(|(name, _)| *name != "type");
        fields.map(|(name, value)| (name.as_str(), to_python(value)))
    }

    pub(crate) fn to_python(&self, operation: OpId) -> Value {
        let body = Value::Dict(self.fields().map(|(name, value)| (Value::text(name), value)).collect());
        let fields = vec![Value::Int(operation.0.into()), Value::text(self.kind()), body];
        Value::Record(Shape::of("quorate.operations.Operation id type body"), fields)
    }
}

impl Wire for OwnRequest {
    /// Like a message: a byte for the kind, and the fields.
    fn encode(&self, sink: &mut impl Sink) {
        sink.add_size_and_digest(1 + self.fields().map(|(_, value)| value.size()).sum::<u64>(), to_python(&self.body).digest());
    }
}

impl Debug for OwnRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut text = f.debug_struct(self.kind());
        self.fields().for_each(|(name, value)| _ = text.field(name, &value));
        text.finish()
    }
}

fn to_python(json: &Json) -> Value {
    match json {
        Json::Null => Value::None,
        Json::Bool(flag) => Value::Bool(*flag),
        Json::Number(number) => {
            number.as_i64().map_or_else(|| Value::Float(number.as_f64().unwrap_or(0.0).to_bits()), Value::Int)
        }
        Json::String(text) => Value::text(text),
        Json::Array(items) => Value::Items(Collection::List, items.iter().map(to_python).collect()),
        Json::Object(fields) => Value::Dict(fields.iter().map(|(name, value)| (Value::text(name), to_python(value))).collect()),
    }
}

/// A table `operation.NAME`.
struct Declared {
    kind: String,
    body: Template,
    weight: u64,
    is_read: bool,
}

pub(crate) struct Operations {
    declared: Vec<Declared>,
    /// The bodies that the workload spells out.
    listed: Vec<Json>,
    seed: u64,
}

impl Operations {
    pub(crate) fn of_job(job: &Job<'_>, fields: &'static [Field]) -> Result<Operations, OptionError> {
        let declare = |name: &'static str| {
            let values = job.options.of_table(fields, OPERATION, name);
            let mut body = Map::from_iter([("type".to_string(), name.into())]);
            if let Some(OptionValue::Data(Json::Object(written))) = values.get("body") {
                body.extend(written);
            }
            let template = if body["type"].is_string() { Template::of_fields(&body) } else { Err(NEEDS_TYPE.to_string()) };
            let kind = body["type"].as_str().unwrap_or_default().to_string();
            let body = template.map_err(|problem| OptionError::at(&format!("{OPERATION}.{name}.body"), problem))?;
            Ok(Declared { kind, body, weight: values.integer("weight"), is_read: values.flag("read-only") })
        };
        let declared = job.options.table_names(OPERATION).map(declare).collect::<Result<_, _>>()?;
        Ok(Operations { declared, listed: job.request_bodies(), seed: job.setup.seed })
    }

    /// The types of all requests that clients may send.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = &str> {
        self.declared.iter().map(|own| own.kind.as_str()).chain(self.listed.iter().filter_map(|body| body["type"].as_str()))
    }

    pub(crate) fn request(&self, number: u64, operation: &ClientOperation) -> Result<OwnRequest, String> {
        let is_read = operation.is_read();
        if !is_read && !operation.is_update() {
            return Own::request(number, operation);
        }
        let body = match operation.body(&self.listed) {
            Some(listed) if listed["type"].is_string() => listed.clone(),
            Some(_) => return Err(NEEDS_TYPE.to_string()),
            None => self.draw(is_read, &mut Draws { random: mix(self.seed, number), next_unique: number })?,
        };
        Ok(OwnRequest { body: Rc::new(body), is_read })
    }

    fn draw(&self, is_read: bool, draws: &mut Draws) -> Result<Json, String> {
        let candidates = || self.declared.iter().filter(|own| own.is_read == is_read);
        let mut rest = draws.below(candidates().map(|own| u128::from(own.weight)).sum()) as u64;
        for own in candidates() {
            let Some(less) = rest.checked_sub(own.weight) else { return Ok(own.body.draw(draws)) };
            rest = less;
        }
        let (kind, with) = if is_read { ("read", "with") } else { ("update", "without") };
        Err(format!(
            "the scenario declares no {kind}; add a table such as [protocol.NAME.operation.pay], {with} read-only = true"
        ))
    }
}

const NEEDS_TYPE: &str = "a body needs a type that is a string, such as { type = \"reserve\" }";

struct Draws {
    random: u64,
    next_unique: u64,
}

impl Source for Draws {
    fn random(&mut self) -> u64 {
        self.random = mix(self.random, 1);
        self.random
    }

    fn unique(&mut self) -> u64 {
        let unique = self.next_unique;
        self.next_unique += 1 << u32::BITS;
        unique
    }
}
