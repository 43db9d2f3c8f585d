//! Adds the steps of a message to the wait graph, from its sender's queues to its receiver's handler.

use super::{Awaited, MessageName, Step, StepId, WaitRecorder};
use crate::base::id::{NodeId, OpId};
use crate::base::link::DropCause;
use crate::base::time::{Nanos, Time};
use crate::protocol::wait_causes::Delay;
use crate::record::trace::{MessageHeader, MessageKey};

impl WaitRecorder {
    /// Gives the stages of the message that is sent next, each with the time from the send to its end. The last is the flight.
    pub(crate) fn plan_departure(&mut self, stages: &[(Delay, Nanos)]) {
        self.next_stages = stages.to_vec();
    }

    /// Says that the stages of the message that is sent next will come from [`WaitRecorder::leave_connection`].
    pub(crate) fn plan_connection(&mut self) {
        self.enters_connection = true;
    }

    /// Adds the steps of a message that leaves its connection `now`: the `stages` at its sender, the `flight` and the `reception`.
    pub(crate) fn leave_connection(
        &mut self,
        now: Time,
        header: MessageHeader,
        stages: &[(Delay, Nanos)],
        (flight, reception): (Nanos, Nanos),
    ) {
        let Some((mut last, next_delay)) = self.messages.remove(&header.message) else { return };
        for &(delay, length) in stages {
            last = self.extend(last, self.graph.step(last).at + length, header.from, delay);
        }
        last = self.push(self.after(last, self.graph.step(last).at + flight, header.to, Delay::Flight));
        last = self.extend(last, self.graph.step(last).at + reception, header.to, Delay::Reception);
        last = self.extend(last, now, header.to, Delay::LinkOrder);
        self.messages.insert(header.message, (last, next_delay));
    }

    pub(crate) fn send(
        &mut self,
        at: Time,
        header: MessageHeader,
        fate: Result<Time, DropCause>,
        mentions: &mut dyn FnMut() -> Vec<OpId>,
    ) {
        let (name, from) = (MessageName::Protocol(header.kind), header.from);
        let cause = self.node(from).cause;
        let mut step =
            Step { awaited: Awaited::Message { name, from, to: header.to }, ..self.after(cause, at, from, Delay::None) };
        let mut operations = if self.clients.is_empty() { Vec::new() } else { mentions() };
        // One finished operation is enough to tell that the message belongs to other work.
        let finished = operations.iter().copied().rfind(|operation| self.graph.ends.contains_key(operation));
        operations.retain(|operation| self.clients.contains_key(operation));
        if operations.iter().any(|operation| *operation != operations[0]) {
            self.graph.batched_kinds.insert(name);
        }
        for operation in &operations {
            self.graph.first_sends.entry((*operation, from, name)).or_insert(self.graph.steps.len() as StepId);
        }
        operations.extend(finished);
        if !operations.is_empty() {
            step.owners = self.graph.add_owners(operations);
        }
        self.depart(step, header, fate);
    }

    /// Adds the step of a send, and those up to the arrival.
    pub(super) fn depart(&mut self, mut send: Step, header: MessageHeader, fate: Result<Time, DropCause>) {
        if let Some((queued_at, started_at)) = self.next_sending.filter(|_| send.at > self.graph.step(send.previous).at) {
            let queued = self.push(Step { at: queued_at, ..send });
            let started = self.extend(queued, started_at, header.from, Delay::SendQueue);
            send.previous = self.extend(started, send.at, header.from, Delay::Sending);
        }
        let (mut last, mut stages) = (self.push(send), std::mem::take(&mut self.next_stages));
        if std::mem::take(&mut self.enters_connection) {
            self.messages.insert(header.message, (last, Delay::Paused));
            return;
        }
        let arrival = match fate {
            Ok(arrival) => arrival,
            Err(cause) => return self.note_loss(send.at, last, cause),
        };
        let landing = stages.pop().map_or(arrival, |(_, end)| arrival.min(send.at + end));
        for (delay, end) in stages {
            last = self.extend(last, landing.min(send.at + end), header.from, delay);
        }
        last = self.push(self.after(last, landing, header.to, Delay::Flight));
        last = self.extend(last, arrival, header.to, Delay::LinkOrder);
        // Only a pause can keep a message between its link and its host.
        self.messages.insert(header.message, (last, Delay::Paused));
    }

    pub(crate) fn duplicate(&mut self, original: MessageKey, copy: MessageKey, arrival: Time) {
        let Some(&(mut sent, next_delay)) = self.messages.get(&original) else { return };
        let to = self.graph.step(sent).node;
        while matches!(self.graph.step(sent).delay, Delay::Flight | Delay::LinkOrder) || self.graph.step(sent).at > arrival {
            sent = self.graph.step(sent).previous;
        }
        let flight = self.push(self.after(sent, arrival, to, Delay::Flight));
        self.messages.insert(copy, (flight, next_delay));
    }

    /// Adds further stages before a message's arrival, each with its end.
    pub(crate) fn postpone(&mut self, node: NodeId, key: MessageKey, stages: [(Delay, Time); 2]) {
        if let Some((last, next_delay)) = self.messages.remove(&key) {
            let last = stages.into_iter().fold(last, |last, (delay, end)| self.extend(last, end, node, delay));
            self.messages.insert(key, (last, next_delay));
        }
    }

    /// From now on, `next_delay` keeps a message that has arrived from its handler.
    pub(crate) fn advance(&mut self, at: Time, node: NodeId, key: MessageKey, next_delay: Delay) {
        if let Some((last, delay)) = self.messages.remove(&key) {
            let last = self.extend(last, at, node, delay);
            self.messages.insert(key, (last, next_delay));
        }
    }

    /// A recipient forwards a message before it handles it.
    pub(crate) fn relay(&mut self, at: Time, node: NodeId, key: MessageKey) {
        if let Some(&(last, delay)) = self.messages.get(&key) {
            self.node(node).cause = self.extend(last, at, node, delay);
        }
    }

    pub(crate) fn receive(&mut self, at: Time, header: MessageHeader) {
        let Some((last, delay)) = self.messages.remove(&header.message) else { return };
        match header.message {
            MessageKey::Response(_) | MessageKey::ImmediateResponse(_) => self.inform_client(last),
            MessageKey::Request(_) | MessageKey::Protocol(..) => _ = self.start_handler(self.after(last, at, header.to, delay)),
        }
    }

    pub(crate) fn lose(&mut self, at: Time, node: NodeId, key: MessageKey, cause: DropCause) {
        if let Some((last, delay)) = self.messages.remove(&key) {
            self.last_loss = self.extend(last, at, node, delay);
            self.note_loss(at, last, cause);
        }
    }

    /// The machine of a crashed node answers the message that was just lost.
    pub(crate) fn answer_loss(&mut self, node: NodeId) {
        self.node(node).cause = self.last_loss;
    }

    fn note_loss(&mut self, at: Time, step: StepId, cause: DropCause) {
        match self.graph.step(step).awaited {
            Awaited::Message { name: MessageName::Protocol(_), .. } => self.graph.losses.push((at, step)),
            _ => self.client_of(step).into_iter().for_each(|client| client.loss = Some(cause)),
        }
    }
}
