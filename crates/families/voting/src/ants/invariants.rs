//! Each hop of a trip continues the one that the node has just received.

use super::{Message, Router, Trip};
use crate::verdicts::ensure;
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const CHECKS: &[ActionCheck<Router>] = &[ActionCheck::invariant::<Trips>(
    "trips-retraced",
    "a trip grows by one hop at a time up to hop-limit, turns only at its destination, and returns the same way before a client is answered",
)];

/// The hop that may follow the last input of each node.
#[derive(Default)]
struct Trips(ChunkMap<NodeId, Leg>);

#[derive(Clone, Copy, PartialEq)]
struct Leg {
    is_outbound: bool,
    destination: NodeId,
    operation: Option<OpId>,
    length: usize,
}

fn leg_of(message: &Message) -> (Leg, &Trip) {
    let (Message::Ant(trip) | Message::Packet(trip) | Message::AntBack(trip) | Message::Ack(trip)) = message;
    let is_outbound = matches!(message, Message::Ant(_) | Message::Packet(_));
    (Leg { is_outbound, destination: trip.destination, operation: trip.operation, length: trip.path.len() }, trip)
}

impl Invariant<Router> for Trips {
    fn note(&mut self, step: &Step<'_, Router>, input: &Input<'_, Router>) {
        let leg = match *input {
            Input::Message(_, message) => leg_of(message).0,
            Input::Request(operation, request) => {
                let destination = NodeId(request.key % step.options.destinations);
                Leg { is_outbound: true, destination, operation: Some(operation), length: 0 }
            }
            _ => return,
        };
        let next = match leg.is_outbound {
            true if leg.destination == step.node => Leg { is_outbound: false, ..leg },
            true => Leg { length: leg.length + 1, ..leg },
            false => Leg { length: leg.length.wrapping_sub(1), ..leg },
        };
        self.0.insert(step.node, next);
    }

    fn check_message(&mut self, step: &Step<'_, Router>, to: NodeId, message: &Message) -> Result<(), String> {
        let (leg, trip) = leg_of(message);
        let is_launch = leg.is_outbound && leg.operation.is_none() && leg.length == 1;
        ensure(is_launch || self.0.remove(&step.node) == Some(leg), "that does not continue the trip that it has received")?;
        ensure(!leg.is_outbound || leg.length <= step.options.hop_limit, "that exceeds hop-limit")?;
        let last = if leg.is_outbound { step.node } else { to };
        ensure(trip.path.last().is_some_and(|hop| hop.node == last), format_args!("the path does not end with {last}"))
    }

    fn check_reply(&mut self, step: &Step<'_, Router>, reply: &Reply<'_, Router>) -> Result<(), String> {
        let is_home = |leg: &Leg| !leg.is_outbound && leg.length == 0 && leg.operation == Some(reply.operation);
        ensure(self.0.get(&step.node).is_some_and(is_home), "the packet has not returned from its destination")
    }
}
