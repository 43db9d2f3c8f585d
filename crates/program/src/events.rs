//! The messages, timers and facts of the actor that stands for a program.

use crate::cluster::{Shared, State};
use crate::journal::{ELECTED, Entry, RESIGNED};
use crate::node::Node;
use crate::own::Sample;
use crate::services::Service;
use quorate_engine::datum::Datum;
use quorate_engine::fact::Leadership;
use quorate_engine::wire::FieldVisitor;
use quorate_engine::{
    Fact, FactKind, Message, MessageKind, Monitor, Nanos, NodeId, PropertyViolation, Sink, Time, Timer, TimerSlot, Wire,
};
use quorate_harness::check_info::{CheckInfo, CheckKind};
use std::fmt;
use std::rc::Rc;

/// A message between nodes, or between a node and a service.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Packet {
    /// The index of the body's `type` among those of the run.
    pub(crate) kind: usize,
    /// The sender as a JSON string.
    pub(crate) source: Rc<str>,
    pub(crate) body: Rc<str>,
    pub(crate) route: Route,
    /// For a packet of TCP or UDP, which has neither `source` nor `body`.
    pub(crate) contents: Option<Rc<quorate_host::Packet>>,
    /// The size of such a packet's own headers; 0 if the scenario's replace them.
    pub(crate) header_bytes: usize,
    /// Whether a probe has led to the message.
    pub(crate) follows_probe: bool,
}

/// The engine has no node for a service. The asking node sends both the request and the response to itself, with a delay.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Route {
    ToPeer,
    ToItself(Nanos),
    ToService(Service, Nanos),
    FromService(Service, Nanos),
}

impl Route {
    pub(crate) fn service(self) -> Option<Service> {
        if let Route::ToService(service, _) | Route::FromService(service, _) = self { Some(service) } else { None }
    }

    /// Precedes the body in the text of a message.
    pub(crate) fn label(self) -> String {
        let direction = if matches!(self, Route::ToService(..)) { "to" } else { "from" };
        self.service().map_or_else(String::new, |service| format!("{direction} {}: ", service.name()))
    }
}

impl Message for Packet {
    /// [`crate::cluster::Kinds`] has the kinds of a run.
    const KINDS: &'static [MessageKind] = &[];

    fn kind(&self) -> usize {
        self.kind
    }

    fn outside_delay(&self) -> Option<Nanos> {
        match self.route {
            Route::ToPeer => None,
            Route::ToItself(delay) | Route::ToService(_, delay) | Route::FromService(_, delay) => Some(delay),
        }
    }
}

/// A message has the size of its body, and a packet that of its headers and payload. The digest omits the payload, because servers
/// tell each other the real paths of their folders.
impl Wire for Packet {
    fn wire_fields(&mut self, visitor: &mut dyn FieldVisitor) {
        visitor.datum(&|| self.to_datum());
    }

    fn encode(&self, sink: &mut impl Sink) {
        let Some(packet) = &self.contents else { return sink.bytes(self.body.as_bytes()) };
        let ports = u64::from(packet.source.port()) << 48 | u64::from(packet.destination.port()) << 32;
        let positions = packet.sequence.rotate_left(8) ^ packet.acknowledged.rotate_left(24) ^ packet.limit.rotate_left(40);
        sink.add_size_and_digest((self.header_bytes + packet.payload.len()) as u64, ports ^ positions ^ packet.kind as u64);
    }
}

impl fmt::Debug for Packet {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(packet) = &self.contents {
            return write!(formatter, "{}", describe_packet(packet));
        }
        write!(formatter, "{}{}", self.route.label(), self.body)
    }
}

impl Packet {
    fn to_datum(&self) -> Datum {
        if let Some(packet) = &self.contents {
            return Datum::Record(vec![
                ("source_port", Datum::Integer(packet.source.port().into())),
                ("destination_port", Datum::Integer(packet.destination.port().into())),
                ("payload_bytes", Datum::Integer(packet.payload.len() as i128)),
            ]);
        }
        let body = serde_json::from_str(&self.body).map_or(Datum::Opaque, json_datum);
        let wrap = |name, content| Datum::Variant(name, Box::new(content));
        match self.route {
            Route::ToService(service, _) => wrap("to", wrap(service.name(), body)),
            Route::FromService(service, _) => wrap("from", wrap(service.name(), body)),
            Route::ToPeer | Route::ToItself(_) => body,
        }
    }
}

fn json_datum(value: serde_json::Value) -> Datum {
    use serde_json::Value;
    match value {
        Value::Null => Datum::Null,
        Value::Bool(flag) => Datum::Bool(flag),
        Value::Number(number) => {
            number.as_i128().map(Datum::Integer).or(number.as_f64().map(Datum::Float)).unwrap_or(Datum::Opaque)
        }
        Value::String(text) => Datum::Text(text),
        Value::Array(items) => Datum::List(items.into_iter().map(json_datum).collect()),
        Value::Object(entries) => {
            Datum::Map(entries.into_iter().map(|(key, value)| (Datum::Text(key), json_datum(value))).collect())
        }
    }
}

/// A packet as a body. It names the lower port, which is usually the server's, and quotes the start of a payload that is text.
fn describe_packet(packet: &quorate_host::Packet) -> serde_json::Value {
    const QUOTED_BYTES_MAX: usize = 120;
    let port = packet.source.port().min(packet.destination.port());
    let mut body = serde_json::json!({ "type": packet.kind.name(), "port": port });
    let start = &packet.payload[..packet.payload.len().min(QUOTED_BYTES_MAX)];
    if !start.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace()) {
        body["bytes"] = packet.payload.len().into();
    } else if !start.is_empty() {
        body["text"] = String::from_utf8_lossy(start).split_whitespace().collect::<Vec<_>>().join(" ").into();
    }
    body
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum NodeTimer {
    /// The process goes on with what its last input began.
    Continue,
    /// The process has slept, and acts on its own.
    Wake,
    InitDeadline,
    /// The node is asked for the state that must converge.
    Probe,
    /// The machine goes on with getting ready.
    Stage,
    /// The node is asked whether it leads.
    Leader,
    /// A command of a table `fault.NAME` is due.
    Fault,
}

impl Timer for NodeTimer {
    type Slots = [TimerSlot; 7];

    fn index(self) -> usize {
        self as usize
    }

    fn from_index(index: usize) -> NodeTimer {
        use NodeTimer::*;
        [Continue, Wake, InitDeadline, Probe, Stage, Leader, Fault][index]
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum NodeFact {
    /// A line of standard error. Reported only in a traced run.
    Logged(String),
    /// Something that a story should tell, in words that follow the node's name.
    Noted(String),
    /// Takes the place of one of the above in a run with a journal, which distinguishes more kinds.
    Journalled(Entry),
    Acknowledged,
    AskedService,
    Probed(Sample),
    /// The command `leader` has begun to succeed. With the number of such events so far.
    Elected(u64),
    Resigned,
    /// The program has broken a rule of [`CONDUCT`].
    Broke(PropertyViolation),
}

impl NodeFact {
    /// Only a scenario with the option `leader` has the last kind.
    pub(crate) fn kinds(has_leaders: bool) -> &'static [FactKind] {
        &NodeFact::KINDS[..NodeFact::KINDS.len() - usize::from(!has_leaders)]
    }
}

impl Fact for NodeFact {
    const KINDS: &'static [FactKind] = &[
        FactKind { name: "acknowledged", summary: "The node has told a client that its update took effect", leads: false },
        FactKind { name: "asked-service", summary: "The node has sent a request to a service", leads: false },
        FactKind { name: "elected", summary: "The command of the option `leader` has found that the node leads", leads: true },
    ];

    fn kind(&self) -> Option<usize> {
        match self {
            NodeFact::Acknowledged => Some(0),
            NodeFact::AskedService => Some(1),
            NodeFact::Elected(_) => Some(2),
            _ => None,
        }
    }

    fn leadership(&self) -> Option<Leadership> {
        match self {
            NodeFact::Elected(count) => Some(Leadership::Begins { term: (*count).into() }),
            NodeFact::Resigned => Some(Leadership::Ends),
            _ => None,
        }
    }

    fn observed_state(&self) -> Option<(usize, usize)> {
        if let NodeFact::Probed(sample) = self { Some((sample.probe, sample.state)) } else { None }
    }

    fn story(&self) -> Option<&'static str> {
        Some(match self {
            NodeFact::Noted(_) => "{0}",
            NodeFact::Elected(_) => ELECTED,
            NodeFact::Resigned => RESIGNED,
            _ => "",
        })
    }

    fn logged_fields(&self) -> Datum {
        let (name, field) = match self {
            NodeFact::Logged(line) => ("Logged", Some(("text", line.as_str()))),
            NodeFact::Noted(words) => ("Noted", Some(("text", words.as_str()))),
            NodeFact::Broke(violation) => ("Violates", Some(("check", violation.property))),
            NodeFact::Journalled(_) => ("Journalled", None),
            NodeFact::Acknowledged => ("Acknowledged", None),
            NodeFact::AskedService => ("AskedService", None),
            NodeFact::Probed(_) => ("Probed", None),
            NodeFact::Elected(_) => ("Elected", None),
            NodeFact::Resigned => ("Resigned", None),
        };
        Datum::variant(name, field.into_iter().map(|(name, text)| (name, Datum::Text(text.to_string()))).collect())
    }

    /// The report takes the true time of a failed assertion from its note.
    fn is_kept(&self) -> bool {
        matches!(self, NodeFact::Noted(_) | NodeFact::Probed(_))
    }
}

pub(crate) const WELL_FORMED: CheckInfo = CheckInfo::new(
    "well-formed",
    "every line of standard output is a message, and every reply has the form that its request asks for",
)
.of_kind(CheckKind::Conduct);
pub(crate) const INITIALISES: CheckInfo =
    CheckInfo::new("initialises", "every node answers init, and topology, within 10 s of its start").of_kind(CheckKind::Conduct);
pub(crate) const KEEPS_RUNNING: CheckInfo =
    CheckInfo::new("keeps-running", "no program ends by itself").of_kind(CheckKind::Conduct);
pub const YIELDS: CheckInfo = CheckInfo::new(
    quorate_harness::hosted::YIELDS,
    "no node computes for longer than compute-limit without reading, writing or waiting",
)
.of_kind(CheckKind::Conduct);
pub(crate) const NO_FLOOD: CheckInfo =
    CheckInfo::new("no-flood", "no node writes more than lines-per-second, or falls far behind with its input")
        .of_kind(CheckKind::Conduct);

/// The rules for every program. The first violation ends the run.
pub(crate) const CONDUCT: [&str; 5] = [WELL_FORMED.name, INITIALISES.name, KEEPS_RUNNING.name, YIELDS.name, NO_FLOOD.name];

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct ConductMonitor;

impl Monitor<Node> for ConductMonitor {
    const PROPERTIES: &'static [&'static str] = &CONDUCT;

    fn fact_at(&mut self, shared: &Rc<Shared>, now: Time, node: NodeId, fact: &NodeFact) -> Result<(), PropertyViolation> {
        let State { journal, start_up, .. } = &mut *shared.state.borrow_mut();
        match (journal, fact) {
            (Some(journal), NodeFact::Logged(line)) => journal.add(now, node, Entry::Log(line.clone())),
            (Some(journal), NodeFact::Noted(words)) => journal.add(now, node, Entry::Note(words.clone())),
            (Some(journal), NodeFact::Journalled(entry)) => journal.add(now, node, entry.clone()),
            (Some(journal), NodeFact::Elected(_)) => journal.add(now, node, Entry::Elected),
            (Some(journal), NodeFact::Resigned) => journal.add(now, node, Entry::Resigned),
            _ => start_up.keep(node, fact),
        }
        match fact {
            NodeFact::Broke(violation) => Err(violation.clone()),
            _ => Ok(()),
        }
    }
}
