//! Adds the steps of clients to the wait graph: requests, responses, timeouts and backoff.

use super::{Awaited, MessageName, Step, StepId, WaitRecorder};
use crate::base::id::{NodeId, OpId};
use crate::base::link::DropCause;
use crate::base::time::Time;
use crate::protocol::wait_causes::Delay;
use crate::record::trace::MessageHeader;

/// The client of an operation in progress.
#[derive(Clone, Copy)]
pub(super) struct WaitingClient {
    node: NodeId,
    /// The last step of which the client knows.
    latest: StepId,
    /// The step at which the client sent its requests, or began to back off.
    waits_since: StepId,
    /// The replica contacted last; `None` during a backoff.
    target: Option<NodeId>,
    pub(super) loss: Option<DropCause>,
}

impl WaitRecorder {
    pub(crate) fn invoke(&mut self, at: Time, node: NodeId, operation: OpId) {
        let owners = self.graph.add_owners(vec![operation]);
        let latest = self.push(Step { owners, ..self.after(0, at, node, Delay::UntilInvocation) });
        self.clients.insert(operation, WaitingClient { node, latest, waits_since: latest, target: None, loss: None });
    }

    pub(crate) fn send_request(&mut self, at: Time, header: MessageHeader, fate: Result<Time, DropCause>, operation: OpId) {
        let MessageHeader { from, to, .. } = header;
        let cause = match self.clients.get_mut(&operation) {
            Some(client) => {
                (client.waits_since, client.target, client.loss) = (client.latest, Some(to), None);
                client.latest
            }
            // A local replica has answered before the client has sent all its requests.
            None => self.graph.ends[&operation],
        };
        let awaited = Awaited::Message { name: MessageName::Request, from, to };
        self.depart(Step { awaited, ..self.after(cause, at, from, Delay::None) }, header, fate);
    }

    pub(crate) fn send_response(&mut self, at: Time, header: MessageHeader, fate: Result<Time, DropCause>, operation: OpId) {
        let MessageHeader { from, to, .. } = header;
        let (cause, owners) = (self.node(from).cause, self.graph.add_owners(vec![operation]));
        let awaited = Awaited::Message { name: MessageName::Response, from, to };
        self.depart(Step { awaited, owners, ..self.after(cause, at, from, Delay::None) }, header, fate);
    }

    /// `step` belongs to a request or a response.
    pub(super) fn client_of(&mut self, step: StepId) -> Option<&mut WaitingClient> {
        self.clients.get_mut(self.graph.operations(self.graph.step(step).owners).first()?)
    }

    pub(super) fn inform_client(&mut self, step: StepId) {
        if let Some(client) = self.client_of(step) {
            client.latest = step;
        }
    }

    /// A local client learns that its request was just lost.
    pub(crate) fn refuse_connection(&mut self) {
        self.inform_client(self.last_loss);
    }

    pub(crate) fn back_off(&mut self, operation: OpId) {
        if let Some(client) = self.clients.get_mut(&operation) {
            (client.waits_since, client.target) = (client.latest, None);
        }
    }

    /// Ends a backoff, or else for this `reason` the wait for an answer.
    pub(crate) fn end_client_wait(&mut self, at: Time, operation: OpId, reason: Delay) {
        let Some(&WaitingClient { node, waits_since, target, loss, .. }) = self.clients.get(&operation) else { return };
        let (delay, awaited) = match target {
            Some(from) => (reason, Awaited::Answer { from, loss }),
            None => (Delay::ClientBackoff, Awaited::Nothing),
        };
        let step = self.push(Step { awaited, ..self.after(waits_since, at, node, delay) });
        self.inform_client(step);
    }

    pub(crate) fn close_operation(&mut self, operation: OpId) {
        self.graph.ends.extend(self.clients.remove(&operation).map(|client| (operation, client.latest)));
    }
}
