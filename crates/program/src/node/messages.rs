//! Translates between the engine's messages, requests and replies, and the lines that a process reads and writes.

use super::start_up::Phase;
use super::{Handler, Stop};
use crate::envelope::{Address, Envelope, excerpt, field_value, input_line, source_address};
use crate::events::{NodeFact, NodeTimer, Packet, Route, WELL_FORMED};
use crate::journal::Entry;
use crate::logging::{Logging, log};
use crate::services::Service;
use crate::topology;
use crate::workloads::{Reply, Request, Response, check_message_id, check_reply};
use quorate_engine::{Nanos, NodeId, OpId};
use serde_json::{Value, json};
use std::rc::Rc;

/// A message for standard input. Both parts are JSON.
pub(super) struct Input {
    source: Rc<str>,
    body: Rc<str>,
    is_from_client: bool,
}

impl Input {
    fn from_client(client: u32, mut body: Value, message_id: u64) -> Input {
        body["msg_id"] = message_id.into();
        Input { source: format!("\"c{client}\"").into(), body: body.to_string().into(), is_from_client: true }
    }
}

impl Handler<'_, '_> {
    pub(super) fn send_init(&mut self) {
        let (name, names) = (self.shared.name(self.ctx.node()), &self.shared.options.node_names);
        self.send_setup_request("init", json!({ "type": "init", "node_id": name, "node_ids": names }));
    }

    fn send_setup_request(&mut self, kind: &'static str, body: Value) {
        let client = self.state.clients.setup_client(self.ctx.node());
        let message_id = self.state.clients.next_message_id(client);
        self.life.awaited = Some((kind, message_id));
        self.write(&Input::from_client(client, body, message_id));
    }

    pub(super) fn receive_request(&mut self, operation: OpId, request: Request) {
        self.life.probe_reaction.note_other_input();
        let (client, body) = (request.client, request.body.clone());
        let message_id = self.state.clients.register(operation, request, self.ctx.node());
        self.life.held.push(Input::from_client(client, body, message_id));
        self.release_input();
    }

    /// Asks for the state that must converge, if there is any, and arms the timer for the next time.
    pub(super) fn probe(&mut self) {
        if self.state.start_up.phase != Phase::Over || !self.shared.options.has_command(self.ctx.node()) {
            return;
        }
        let (options, client) = (&self.shared.options, self.probe_client());
        if !options.operations.probes.is_empty() {
            self.life.note_probe();
        }
        for (index, probe) in options.operations.probes.iter().enumerate() {
            let message_id = self.state.probing.ask(index);
            self.write(&Input::from_client(client, probe.body.clone(), message_id));
            self.ctx.set_timer(NodeTimer::Probe, options.probe_interval);
        }
    }

    /// The client after those that send `init`.
    fn probe_client(&self) -> u32 {
        self.state.clients.setup_client(self.ctx.node()) + self.shared.options.node_names.len() as u32
    }

    pub(super) fn receive(&mut self, packet: Packet) -> Result<(), Stop> {
        match packet.follows_probe {
            true => self.life.note_probe(),
            false => self.life.probe_reaction.note_other_input(),
        }
        if let Some(contents) = packet.contents {
            self.receive_from_network(contents);
            return Ok(());
        }
        if !self.shared.options.has_command(self.ctx.node()) {
            return Ok(());
        }
        if let Route::ToService(service, _) = packet.route {
            return self.serve(service, &packet);
        }
        self.life.held.push(Input { source: packet.source, body: packet.body, is_from_client: false });
        self.release_input();
        Ok(())
    }

    /// Writes the input that the node is ready for. A handler of `init` that runs in a thread of its own must not see a message first.
    fn release_input(&mut self) {
        let is_ready = self.life.is_ready();
        for input in std::mem::take(&mut self.life.held) {
            if is_ready || self.life.has_sent && !input.is_from_client { self.write(&input) } else { self.life.held.push(input) }
        }
    }

    fn write(&mut self, input: &Input) {
        let name = self.shared.name(self.ctx.node());
        let line = input_line(self.state.input_count, &input.source, name, &input.body);
        self.state.input_count += 1;
        self.shared.tell_progress(self.state.input_count, self.now, &line);
        log(Logging::Receipts, self.shared, self.now, name, &line);
        self.life.process.as_mut().expect("input is held until the process has started").write(line.as_bytes());
        (self.life.has_work, self.life.last_input) = (true, (self.now, line));
    }

    /// The answer goes to the request's `src`, which is a client if the node has forwarded its request.
    fn serve(&mut self, service: Service, request: &Packet) -> Result<(), Stop> {
        let fields = serde_json::from_str(&request.body).expect("the body was parsed when it was sent");
        let (sender, kind) = (source_address(&request.source, &self.shared.options.node_names), field_value(&fields, "type"));
        if self.shared.options.is_like_maelstrom && !service.knows(&kind) {
            let kind = excerpt(&kind.to_string());
            self.ctx.fact(NodeFact::Noted(format!("gets no answer from {}, which has no request {kind}", service.name())));
            return Ok(());
        }
        let served = self.state.services.serve(service, sender, &fields, &mut |bound| self.ctx.choose(bound));
        if let Some(staleness) = served.staleness {
            self.ctx.fact(NodeFact::Noted(format!("gets a stale answer from {}, where {staleness}", service.name())));
        }
        let source = format!("\"{}\"", service.name());
        let to = match sender {
            Address::Node(to) => to,
            Address::Service(_) => return Ok(()),
            Address::Client(client) => {
                let fields = serde_json::from_str(&served.body).expect("a service writes an object");
                let envelope = Envelope { source: &source, destination: sender, body: &served.body, fields };
                let words = |problem| format!("forwarded a request of c{client} to {}, which {problem}", service.name());
                return self.answer(client, &envelope).map_err(|problem| Stop::Violation(WELL_FORMED, words(problem)));
            }
        };
        let packet = Packet {
            kind: self.state.kinds.index_of(Some(served.kind)),
            source: source.into(),
            body: served.body.into(),
            route: Route::FromService(service, self.outside_delay(Some(service), true)),
            contents: None,
            header_bytes: 0,
            follows_probe: request.follows_probe,
        };
        self.state.probing.message_count += u64::from(request.follows_probe);
        self.ctx.send(to, packet);
        Ok(())
    }

    /// Sends a message that the process has written.
    pub(super) fn send(&mut self, to: NodeId, message: Packet) {
        let follows_probe = self.life.probe_reaction.is_under_way();
        self.state.probing.message_count += u64::from(follows_probe);
        self.ctx.send(to, Packet { follows_probe, ..message });
    }

    /// Draws the delay of a message to or from a service, or to the node itself. If links keep their order, so does this one.
    fn outside_delay(&mut self, service: Option<Service>, is_response: bool) -> Nanos {
        let delay = self.ctx.draw(&self.shared.service_latency);
        if !self.shared.has_ordered_links {
            return delay;
        }
        let arrival = self.life.last_arrivals.entry((service, is_response)).or_default();
        *arrival = self.now.saturating_add(delay).max(*arrival);
        *arrival - self.now
    }

    /// Acts on a line of standard output.
    pub(super) fn emit(&mut self, line: &str) -> Result<(), Stop> {
        let malformed = |problem: String| Stop::Violation(WELL_FORMED, format!("{problem}.\nThe line:\n  {}", excerpt(line)));
        let envelope = Envelope::parse(line, &self.shared.options.node_names);
        let envelope = envelope.map_err(|problem| malformed(format!("wrote a line that {problem}")))?;
        let node = self.ctx.node();
        let (to, route) = match envelope.destination {
            Address::Client(client) => return self.answer(client, &envelope).map_err(malformed),
            Address::Service(service) => (node, Route::ToService(service, self.outside_delay(Some(service), false))),
            Address::Node(to) if to == node => (node, Route::ToItself(self.outside_delay(None, false))),
            Address::Node(to) => (to, Route::ToPeer),
        };
        let kind = self.state.kinds.index_of(field_value(&envelope.fields, "type").as_str());
        let (source, body) = (envelope.source.into(), envelope.body.into());
        self.send(to, Packet { kind, source, body, route, contents: None, header_bytes: 0, follows_probe: false });
        self.state.journal.iter_mut().for_each(|journal| journal.has_messages = true);
        if matches!(route, Route::ToService(..)) {
            self.ctx.fact(NodeFact::AskedService);
        }
        self.life.has_asked_peer |= route == Route::ToPeer;
        if !std::mem::replace(&mut self.life.has_sent, true) {
            self.release_input();
        }
        Ok(())
    }

    /// Handles a message to a client. The error follows the node's name.
    fn answer(&mut self, client: u32, envelope: &Envelope<'_>) -> Result<(), String> {
        let in_reply_to = field_value(&envelope.fields, "in_reply_to").as_u64();
        let probes = &self.shared.options.operations.probes;
        if !probes.is_empty() && client == self.probe_client() {
            let facts = self.state.probing.read_reply(probes, (self.ctx.true_time(), self.ctx.node()), in_reply_to, envelope);
            facts.into_iter().for_each(|fact| self.ctx.fact(fact));
            return Ok(());
        }
        let setup = self.life.awaited.filter(|_| client == self.state.clients.setup_client(self.ctx.node()));
        if let Some((kind, _)) = setup.filter(|(_, message_id)| Some(*message_id) == in_reply_to) {
            return self.finish_setup_request(kind, envelope);
        }
        let Some(open) = in_reply_to.and_then(|message_id| self.state.clients.take_request(client, message_id)) else {
            // Clients ignore second replies and chatter. A reply that names no request may explain why none succeeds, though.
            let is_reply = field_value(&envelope.fields, "type").as_str().is_some_and(|kind| kind.ends_with("_ok"));
            let is_issued = in_reply_to.is_some_and(|message_id| self.state.clients.has_issued(client, message_id));
            if is_reply && !is_issued {
                self.life.stray_reply = Some(excerpt(envelope.body));
            }
            return Ok(());
        };
        let (operation, request) = (open.operation, &open.request);
        if field_value(&envelope.fields, "type") == "error" {
            self.state.clients.errors.insert(operation, envelope.body.into());
        }
        match self.state.clients.read_reply(&open, envelope)? {
            Reply::Answer(response) => {
                let is_update = !request.is_read() && response != Response::Mismatch;
                self.ctx.reply(operation, response);
                if is_update {
                    self.ctx.fact(NodeFact::Acknowledged);
                }
            }
            Reply::Error { is_definite, text } => {
                let entry = Entry::Error(operation, text);
                self.ctx.fact(if self.state.journal.is_some() {
                    NodeFact::Journalled(entry)
                } else {
                    NodeFact::Noted(entry.words())
                });
                if is_definite { self.ctx.refuse(operation) } else { self.ctx.reply(operation, Response::Indefinite) }
            }
        }
        Ok(())
    }

    fn finish_setup_request(&mut self, kind: &'static str, envelope: &Envelope<'_>) -> Result<(), String> {
        if let Some((_, error)) = check_reply(kind, None, envelope)? {
            return Err(format!(
                "answered {kind} with {error}; reply with {kind}_ok, or choose the workload that the program implements"
            ));
        }
        if self.shared.options.is_like_maelstrom && kind != "init" {
            check_message_id(kind, envelope)?;
        }
        self.life.awaited = None;
        self.state.clients.message_count += 1;
        let options = &self.shared.options;
        if kind == "init" && options.workload == "broadcast" {
            let neighbours = topology::suggest(options.topology, &options.node_names);
            self.send_setup_request("topology", json!({ "type": "topology", "topology": neighbours }));
            self.extend_deadline_for_topology();
        } else if kind == "init" && options.workload == "watch" {
            self.send_setup_request("watch", self.state.clients.watchers.opening(self.ctx.node()));
            self.extend_deadline_for_topology();
        } else {
            self.probe();
        }
        self.release_input();
        Ok(())
    }
}
