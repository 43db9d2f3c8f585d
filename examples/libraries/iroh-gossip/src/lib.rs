//! Each node runs the sans-io core of iroh-gossip with its default settings, joins one topic, and broadcasts its updates.

use iroh_gossip::proto::{Command, Config, Event, InEvent, OutEvent, PeerData, Scope, State, Timer, TopicId};
use quorate::library::{Io, Library};
use quorate::prelude::{BTreeSet, NodeId, Protocol};
use rand::{SeedableRng, rngs::StdRng};
use std::{fmt::Debug, time::Instant};

const TOPIC: TopicId = TopicId::from_bytes([0; 32]);
pub const PROTOCOL: Protocol = Protocol::of_library::<Peer>();

pub struct Peer {
    gossip: State<u32, StdRng>,
    /// The library only compares instants, so their origin does not matter.
    origin: Instant,
    received: BTreeSet<u64>,
}

impl Peer {
    fn handle(&mut self, io: &mut Io<'_, '_, Self>, event: InEvent<u32>) {
        for event in self.gossip.handle(event, (self.origin + io.now()).into(), None) {
            match event {
                OutEvent::SendMessage(to, message) => io.send_reliably(NodeId(to), &postcard::to_vec(&message).unwrap()),
                OutEvent::ScheduleTimer(delay, timer) => io.set_timer(timer, delay),
                OutEvent::EmitEvent(_, Event::Received(message)) => {
                    self.received.insert(u64::from_le_bytes(message.content[..].try_into().unwrap()));
                }
                // The library's own runtime does not tell the peer of a `DisconnectPeer` either.
                _ => {}
            }
        }
    }
}

impl Library for Peer {
    const NAME: &'static str = "iroh-gossip";
    type Timer = Timer<u32>;

    fn start(io: &mut Io<'_, '_, Self>) -> Self {
        let gossip = State::new(io.node().0, PeerData::default(), Config::default(), StdRng::seed_from_u64(io.random()));
        let mut peer = Peer { gossip, origin: Instant::now(), received: BTreeSet::new() };
        let contacts = if io.node().0 == 0 { vec![] } else { vec![0] };
        peer.handle(io, InEvent::Command(TOPIC, Command::Join(contacts)));
        peer
    }

    fn receive(&mut self, io: &mut Io<'_, '_, Self>, from: NodeId, bytes: &[u8]) {
        self.handle(io, InEvent::RecvMessage(from.0, postcard::from_bytes(bytes).unwrap()));
    }

    fn connection_lost(&mut self, io: &mut Io<'_, '_, Self>, peer: NodeId) {
        self.handle(io, InEvent::PeerDisconnected(peer.0));
    }

    fn timer(&mut self, io: &mut Io<'_, '_, Self>, timer: Timer<u32>) {
        self.handle(io, InEvent::TimerExpired(timer));
    }

    fn update(&mut self, io: &mut Io<'_, '_, Self>, _: u32, value: u64) -> bool {
        self.handle(io, InEvent::Command(TOPIC, Command::Broadcast(value.to_le_bytes().to_vec().into(), Scope::Swarm)));
        self.received.insert(value)
    }

    fn state(&self) -> impl Debug {
        &self.received
    }

    fn held_updates(&self) -> impl IntoIterator<Item = u64> {
        self.received.iter().copied()
    }
}

#[test]
fn every_broadcast_reaches_every_peer() {
    quorate::scenario("scenario.toml").with(&PROTOCOL).assert_holds();
}
