//! Lists what can happen next in a state.

use super::parts::{MessagePart, PartId};
use super::space::{CLIENTS, CRASHES, DUPLICATIONS, LIES, LOSSES, Space, TIMERS, count_earlier, slot_of};
use super::step::{Action, SearchWorld};
use crate::base::id::NodeId;
use crate::world::schedule::Event;
use crate::world::{ClientPhase, NodeStatus};

/// The number of values with which a liar calls [`crate::Message::forge`].
const FORGERIES: u8 = 4;

/// An event, named by its content. Unlike an [`Action`], it means the same on every path.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Input {
    Deliver(PartId),
    Forge(PartId, u8),
    Lose(PartId),
    Timer(NodeId, u8),
    /// The node's oldest forced write completes.
    Write(NodeId),
    /// The next planned operation starts.
    Invoke,
    /// The client's event with this digest.
    Client(u64),
    Crash(NodeId),
    Restart(NodeId),
    /// Nothing happens at the node, but deadlines of its timers may have passed.
    Expire(NodeId),
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Move {
    pub(super) input: Input,
    /// The position in the state of the message that is no longer in flight afterwards.
    pub(super) consumes: Option<usize>,
    /// The slot of the budget that pays for the move.
    pub(super) budget: Option<usize>,
    /// Whether the move takes no time in a run, so that only other urgent moves can precede it.
    pub(super) is_urgent: bool,
}

impl Move {
    pub(super) fn free(input: Input) -> Move {
        Move { input, consumes: None, budget: None, is_urgent: false }
    }

    /// Whether a path may end without this move: it is a timer, a fault or a restart.
    pub(super) fn is_optional(&self) -> bool {
        self.budget.is_some() || matches!(self.input, Input::Restart(_))
    }
}

impl Space {
    pub(super) fn list_moves(&self, state: &[u32], moves: &mut Vec<Move>) {
        moves.clear();
        let mut add = |step: Move| moves.extend(Some(step).filter(|step| step.budget.is_none_or(|slot| state[slot] > 0)));
        let clients = self.parts.clients(state[CLIENTS]);
        let may_start = clients.started_count < self.settings.operations;
        // Planned operations start in the order of the workload.
        if may_start && clients.operations.next_planned().is_some() {
            add(Move::free(Input::Invoke));
        }
        let (copies_before, messages_ahead) =
            (count_earlier(&state[self.first_message..], u64::from), self.messages_ahead(state));
        for (index, &id) in state.iter().enumerate().skip(self.first_message) {
            if copies_before(index - self.first_message) > 0 || messages_ahead(index) > 0 {
                continue;
            }
            let MessagePart { sent, is_under_test, .. } = self.parts.message(id);
            let delivery = Move { consumes: Some(index), is_urgent: sent.from == sent.to, ..Move::free(Input::Deliver(id)) };
            add(delivery);
            // A node's messages to itself cannot be lost, duplicated or forged.
            if sent.from == sent.to || *is_under_test {
                continue;
            }
            add(Move { input: Input::Lose(id), budget: Some(LOSSES), ..delivery });
            add(Move { consumes: None, budget: Some(DUPLICATIONS), ..delivery });
            if self.is_liar(sent.from) {
                (0..FORGERIES).for_each(|choice| add(Move { input: Input::Forge(id, choice), budget: Some(LIES), ..delivery }));
            }
        }
        for &(_, event, digest) in &clients.events {
            let phase = if let Event::WaitOver(id, _) = event { Some(clients.operations.open[&id].phase) } else { None };
            let is_timeout = matches!(event, Event::Timeout(_)) || phase == Some(ClientPhase::AwaitingReplies);
            let is_urgent = phase == Some(ClientPhase::BeforeMoreRequests);
            if may_start || event != Event::NextOperation {
                add(Move { budget: is_timeout.then_some(TIMERS), is_urgent, ..Move::free(Input::Client(digest)) });
            }
        }
        for id in (0..self.world.run.nodes).map(NodeId) {
            let part = self.parts.node(state[slot_of(id)]);
            if part.node.status == NodeStatus::Down {
                if self.settings.allows_restarts {
                    add(Move::free(Input::Restart(id)));
                }
                continue;
            }
            if !part.writes.is_empty() {
                add(Move { is_urgent: self.world.disks.sync_latency(id).is_none(), ..Move::free(Input::Write(id)) });
            }
            for (timer, _) in part.node.timers.iter().enumerate().filter(|(_, slot)| slot.is_armed()) {
                add(Move { budget: Some(TIMERS), ..Move::free(Input::Timer(id, timer as u8)) });
            }
            add(Move { budget: Some(CRASHES), ..Move::free(Input::Crash(id)) });
        }
        if self.has_urgent_events && moves.iter().any(|step| step.is_urgent) {
            moves.retain(|step| step.is_urgent);
        }
    }

    pub(super) fn is_liar(&self, node: NodeId) -> bool {
        self.world.byzantine.ever_byzantine().contains(&node)
    }

    /// The action that performs a move in `world`, if there is one.
    pub(super) fn action_in(&self, world: &SearchWorld, step: &Move) -> Option<Action> {
        let find_message = |id: PartId| {
            let wanted = &self.parts.message(id).sent;
            let mut sent_by_sender = world.schedule.messages.range((wanted.from, 0)..=(wanted.from, u32::MAX));
            sent_by_sender.find(|(_, sent)| sent.to == wanted.to && sent.message == wanted.message).map(|(key, _)| *key)
        };
        let find_event = |is_wanted: &dyn Fn(NodeId, Event) -> bool| {
            let found = world.schedule.events.keys().find(|&&(at, event)| world.is_relevant(event) && is_wanted(at, event));
            found.map(|&(at, event)| Action::HandleEvent(at, event))
        };
        match step.input {
            Input::Deliver(id) if step.budget.is_some() => find_message(id).map(|key| Action::DeliverDuplicate(key.0, key.1)),
            Input::Deliver(id) => find_message(id).map(|key| Action::Deliver(key.0, key.1)),
            Input::Forge(id, choice) => find_message(id).map(|key| Action::DeliverForged(key.0, key.1, choice)),
            Input::Lose(id) => find_message(id).map(|key| Action::Lose(key.0, key.1)),
            Input::Timer(node, timer) => Some(Action::FireTimer(node, timer)),
            Input::Write(node) => find_event(&|at, event| at == node && matches!(event, Event::Synced(..))),
            Input::Invoke => world.operations.next_planned().map(Action::InvokeOperation),
            Input::Client(digest) => find_event(&|at, event| world.event_digest(at, event) == digest),
            Input::Crash(node) => Some(Action::Crash(node)),
            Input::Restart(node) => Some(Action::Restart(node)),
            Input::Expire(_) => None,
        }
    }
}
