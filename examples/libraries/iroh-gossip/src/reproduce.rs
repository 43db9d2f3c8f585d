//! Shows without quorate that simultaneous joins leave a peer of iroh-gossip with neighbours that do not know it.

use iroh_gossip::proto::{Command, Config, Event, InEvent, OutEvent, PeerData, State, TopicId};
use rand::{SeedableRng, rngs::StdRng};
use std::collections::{BTreeSet, VecDeque};

/// One more than a peer and its full active view.
const PEERS: usize = 7;

fn main() {
    let create = |id| State::new(id, PeerData::default(), Config::default(), StdRng::seed_from_u64(id as u64));
    let mut peers = Vec::from_iter((0..PEERS).map(create));
    let join = |id| (id, InEvent::Command(TopicId::from_bytes([0; 32]), Command::Join(if id == 0 { vec![] } else { vec![0] })));
    let mut events = VecDeque::from_iter((0..PEERS).map(join));
    let mut neighbours = BTreeSet::new();
    // All messages arrive in order, and before any timer is due.
    while let Some((id, event)) = events.pop_front() {
        for output in peers[id].handle(event, std::time::Instant::now().into(), None) {
            match output {
                OutEvent::SendMessage(to, message) => events.push_back((to, InEvent::RecvMessage(id, message))),
                OutEvent::EmitEvent(_, Event::NeighborUp(other)) => _ = neighbours.insert((id, other)),
                OutEvent::EmitEvent(_, Event::NeighborDown(other)) => _ = neighbours.remove(&(id, other)),
                _ => {}
            }
        }
    }
    let one_way = Vec::from_iter(neighbours.iter().filter(|(from, to)| !neighbours.contains(&(*to, *from))));
    assert!(one_way.is_empty(), "these neighbours are one-way: {one_way:?}");
}
