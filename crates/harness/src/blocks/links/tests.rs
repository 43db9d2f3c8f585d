//! Tests the links over a network that reorders, loses and duplicates packets at random.

use super::{Packet, Peer};

/// Simulates one link over an unreliable network. Each step delivers, loses or duplicates a random packet, sends a new message,
/// or retransmits.
fn simulate_link(seed: u64, ordered: bool, message_count: u64) -> Vec<u64> {
    let mut state = seed;
    let mut draw_below = |bound: u64| {
        // Knuth's linear congruential generator (MMIX).
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % bound
    };
    let (mut sender, mut receiver): (Peer<u64>, Peer<u64>) = Default::default();
    // The packets in flight, as (sequence number, body), and the acknowledgements in flight.
    let (mut packets, mut acks): (Vec<(u64, u64)>, Vec<u64>) = Default::default();
    let mut delivered = Vec::new();
    while sender.acknowledged < message_count {
        match draw_below(8) {
            0 if sender.sent < message_count => {
                sender.sent += 1;
                sender.unacknowledged.push_back(sender.sent * 10);
                packets.push((sender.sent, sender.sent * 10));
            }
            1 => packets.extend((sender.acknowledged + 1..).zip(sender.unacknowledged.iter().copied())),
            2 if !packets.is_empty() => drop(packets.swap_remove(draw_below(packets.len() as u64) as usize)),
            3 if !packets.is_empty() => packets.push(packets[draw_below(packets.len() as u64) as usize]),
            4 if !acks.is_empty() => drop(acks.swap_remove(draw_below(acks.len() as u64) as usize)),
            5 if !acks.is_empty() => sender.acknowledge(acks.swap_remove(draw_below(acks.len() as u64) as usize)),
            6 | 7 if !packets.is_empty() => {
                let (number, body) = packets.swap_remove(draw_below(packets.len() as u64) as usize);
                delivered.extend(receiver.accept(ordered, number, body));
                acks.push(receiver.received);
            }
            _ => {}
        }
    }
    delivered
}

#[test]
fn messages_arrive_once_and_in_order() {
    for seed in 0..500 {
        let expected: Vec<u64> = (1..=30).map(|number| number * 10).collect();
        assert_eq!(simulate_link(seed, true, 30), expected, "seed {seed}");
    }
}

#[test]
fn unordered_links_deliver_each_message_once() {
    let mut reordered_runs = 0;
    for seed in 0..500 {
        let mut delivered = simulate_link(seed, false, 30);
        reordered_runs += u32::from(!delivered.is_sorted());
        delivered.sort_unstable();
        let expected: Vec<u64> = (1..=30).map(|number| number * 10).collect();
        assert_eq!(delivered, expected, "seed {seed}");
    }
    assert!(reordered_runs > 400, "only {reordered_runs} of 500 runs were reordered");
}

#[test]
fn an_acknowledgement_confirms_no_more_than_was_sent() {
    let mut peer: Peer<u64> = Peer { sent: 2, unacknowledged: [1, 2].into(), ..Peer::default() };
    peer.acknowledge(9);
    assert_eq!((peer.acknowledged, peer.unacknowledged.len()), (2, 0));
}

#[test]
fn retransmissions_back_off_to_every_sixteenth_tick() {
    let mut peer: Peer<u64> = Peer::default();
    let due: Vec<u32> = (1..=50).filter(|_| peer.tick_backoff()).collect();
    assert_eq!(due, [2, 4, 8, 16, 32, 48]);
}

#[test]
fn packet_size_includes_the_sequence_number() {
    use quorate_engine::Wire;
    assert_eq!(Packet::<u64>::Ack(1).wire_len(), 9);
    assert_eq!(Packet::Numbered { number: 1, body: 7_u64 }.wire_len(), 17);
}
