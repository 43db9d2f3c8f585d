//! Differential tests: for many patterns of event times, the wheel must pop entries in the same order as std's binary heap.

use super::{Entry, Heap, Hold, Key, Payload, Queue, Tag, Wheel};
use proptest::prelude::*;
use quorate_effort::effort;

/// A wheel and a heap with the same entries.
#[derive(Default)]
struct WheelAndHeap {
    wheel: Wheel,
    heap: Heap,
    push_count: u32,
    now: u64,
    /// The sum of the serial numbers of pending entries. Detects lost or repeated entries even if their keys are equal.
    pending_number_sum: u64,
}

impl WheelAndHeap {
    fn push_key(&mut self, key: Key) {
        self.push_count += 1;
        self.pending_number_sum += u64::from(self.push_count);
        let entry = Entry { key, destination: self.push_count, tag: Tag::default(), payload: Payload::EMPTY };
        self.wheel.push(entry);
        self.heap.push(entry);
    }

    /// Pushes an entry at `time`, with a pseudo-random rank.
    fn push(&mut self, time: u64) {
        self.push_key(Key::new(time, self.push_count.wrapping_mul(0x9e37_79b9), self.push_count));
    }

    fn push_after(&mut self, delay: u64) {
        self.push(self.now.saturating_add(delay));
    }

    fn pop(&mut self) -> Option<Key> {
        let expected = self.heap.pop();
        let actual = self.wheel.pop();
        assert_eq!(actual.map(|entry| entry.key), expected.map(|entry| entry.key), "after {} pushes", self.push_count);
        if let Some(entry) = actual {
            self.now = entry.key.time();
            self.pending_number_sum -= u64::from(entry.destination);
        }
        actual.map(|entry| entry.key)
    }

    /// Pops all entries, and checks that each was popped exactly once.
    fn drain(mut self) {
        let pending = self.wheel.len();
        assert_eq!(self.wheel.iter().count(), pending);
        for _ in 0..pending {
            assert!(self.pop().is_some());
        }
        assert_eq!((self.pop(), self.wheel.len(), self.wheel.peek()), (None, 0, None));
        assert_eq!(self.pending_number_sum, 0, "one entry was popped twice and another was lost");
    }
}

/// A minimal pseudo-random generator.
struct Rng(u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        self.0 ^ self.0 >> 29
    }

    fn below(&mut self, bound: u64) -> u64 {
        (self.next() >> 8) % bound
    }
}

const SECOND: u64 = 1_000_000_000;
const YEAR: u64 = 365 * 86_400 * SECOND;

#[test]
fn wheel_and_heap_agree_in_the_hold_model() {
    for pending in [1, 2, 3, 10, 100, 1_000, effort(3_000, 30_000)] {
        for delta_max in [1, 2, 1_000, 10_000_000, YEAR] {
            let operations = u64::from(pending) * 4 + 1_000;
            let wheel = Hold::new(Wheel::new(), pending, delta_max, 5).run(operations);
            let heap = Hold::new(Heap::default(), pending, delta_max, 5).run(operations);
            assert_eq!(wheel, heap, "{pending} pending, deltas up to {delta_max} ns");
        }
    }
}

#[test]
fn the_digest_of_the_hold_model_matches_its_golden_value() {
    let mut hold = Hold::new(Wheel::new(), 1_000, 10_000_000, 42);
    let digests = (hold.run(5_000), hold.run(5_000));
    assert_eq!(digests.1, Hold::new(Wheel::new(), 1_000, 10_000_000, 42).run(10_000), "two halves must equal one run");
    assert_eq!(digests.1, GOLDEN_DIGEST);
}

const GOLDEN_DIGEST: u64 = 13_416_015_057_729_559_959;

#[test]
fn a_million_entries_at_one_instant_are_popped_in_order() {
    let mut wheel = Wheel::new();
    let count = 1_000_000_u32;
    for number in 0..count {
        // 7,919 is odd, so this is a permutation of the ranks below 2^20.
        let key = Key::new(SECOND, number.wrapping_mul(7_919) % (1 << 20), number);
        wheel.push(Entry { key, destination: number, tag: Tag::default(), payload: Payload::EMPTY });
    }
    let mut last = Key::default();
    for _ in 0..count {
        let key = wheel.pop().expect("a million entries were pushed").key;
        assert!(last < key);
        last = key;
    }
    assert!(wheel.pop().is_none());
    assert!(wheel.footprint_bytes() < 40 << 20, "{} bytes", wheel.footprint_bytes());
}

#[test]
fn ties_and_delayed_entries_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    for _ in 0..3_000 {
        queues.push(SECOND);
    }
    for step in 0..30_000 {
        queues.pop();
        // One in three new entries is due at the current instant, and may sort before the entry that was just popped.
        queues.push_after([0, SECOND, SECOND / 2][step % 3]);
    }
    queues.drain();
}

#[test]
fn entries_with_equal_keys_are_all_popped() {
    let mut queues = WheelAndHeap::default();
    for step in 0..5_000_u64 {
        queues.push_key(Key::new(step / 2_000, 3, 3));
        if step % 3 == 0 {
            queues.pop();
        }
    }
    queues.drain();
}

#[test]
fn entries_without_delay_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    for start in 0..50 {
        queues.push(start * 1_000);
    }
    for _ in 0..20_000 {
        queues.pop();
        queues.push_after(0);
    }
    // Repeat with some entries further in the future.
    for step in 0..20_000 {
        queues.pop();
        queues.push_after(if step % 10 == 0 { 700 } else { 0 });
    }
    queues.drain();
}

#[test]
fn times_up_to_the_maximum_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    let mut rng = Rng(1);
    for step in 0..200 {
        queues.push(u64::MAX - step);
        queues.push(u64::MAX);
        queues.push(step * YEAR);
        queues.push(rng.next());
    }
    for _ in 0..2_000 {
        queues.pop();
        let delay = [1, SECOND, 3 * YEAR, 300 * YEAR][rng.below(4) as usize];
        queues.push_after(delay);
    }
    queues.drain();
}

#[test]
fn many_entries_at_few_distant_times_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    let mut rng = Rng(2);
    // Heartbeats re-arm timeouts without removing the old entries: many entries at few times, most of them far in the future.
    for _ in 0..40_000 {
        if queues.wheel.len() > 5_000 {
            for _ in 0..3 {
                queues.pop();
            }
        }
        queues.push_after(SECOND / 10);
        queues.push_after(SECOND / 3 + rng.below(2) * SECOND / 3);
        queues.pop();
    }
    queues.drain();
}

#[test]
fn entries_before_the_last_popped_one_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    let mut rng = Rng(3);
    for _ in 0..20_000 {
        let earlier_time = queues.now.saturating_sub(1 << rng.below(24));
        queues.push(earlier_time + rng.below(1 << 23));
        if rng.below(3) > 0 {
            queues.pop();
        }
    }
    for step in 0..3_000 {
        queues.push(5_000_000 - step * 1_000);
    }
    queues.drain();
}

#[test]
fn bursts_into_a_wide_bucket_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    let mut rng = Rng(4);
    for round in 0..6 {
        queues.push_after(SECOND);
        for _ in 0..40 {
            queues.push_after(rng.below(20 * SECOND));
        }
        for _ in 0..2_000 {
            queues.pop();
            queues.push_after(rng.below(20 * SECOND));
        }
        // The open bucket now spans a long time, and all these entries fall into it.
        for _ in 0..20_000 {
            queues.push_after(SECOND / 100 + rng.below(SECOND >> (4 * round)));
        }
        for _ in 0..20_000 {
            queues.pop();
            if rng.below(2) == 0 {
                queues.push_after(rng.below(SECOND / 100));
            }
        }
        while queues.wheel.len() > 30 {
            queues.pop();
        }
    }
    queues.drain();
}

#[test]
fn entries_of_uneven_density_are_popped_in_order() {
    let mut queues = WheelAndHeap::default();
    let mut rng = Rng(5);
    for _ in 0..60_000 {
        // Half of the entries fall into the first microsecond of a millisecond. The others are spread evenly.
        let time = queues.now + rng.below(20_000_000);
        queues.push(if rng.below(2) == 0 { time } else { time / 1_000_000 * 1_000_000 + rng.below(1_000) });
        if queues.wheel.len() > 6_000 {
            queues.pop();
        }
    }
    queues.drain();
}

#[test]
fn peek_iter_and_clone_agree_with_pop() {
    let mut wheel = Wheel::new();
    let mut rng = Rng(6);
    for number in 0..effort(600, 3_000) {
        let key = Key::new(rng.below(1_000_000), number, number);
        wheel.push(Entry { key, destination: number, tag: Tag::default(), payload: Payload::EMPTY });
        if number % 5 == 0 {
            let peeked = wheel.peek();
            assert_eq!(wheel.clone().pop().map(|entry| entry.key), peeked);
            assert_eq!(wheel.iter().map(|entry| entry.key).min(), peeked);
            assert_eq!(wheel.iter().count(), wheel.len());
        }
        if number % 7 == 0 {
            wheel.pop();
        }
    }
    let mut copy = wheel.clone();
    // Most destinations are out of the table's bounds, as the ids of clients are in a real run.
    copy.prefetch_from(&[0_u64; 10]);
    while let Some(entry) = wheel.pop() {
        copy.prefetch_next();
        assert_eq!(copy.pop().map(|entry| entry.key), Some(entry.key));
        assert_eq!(wheel.peek(), wheel.iter().map(|entry| entry.key).min());
    }
    assert!(copy.is_empty());
}

#[test]
fn memory_stays_close_to_the_size_of_the_entries() {
    let mut hold = Hold::new(Wheel::new(), 300_000, 10_000_000, 1);
    hold.run(600_000);
    let bytes = hold.queue().footprint_bytes();
    assert!(bytes < 300_000 * 32 * 5 / 4, "{bytes} bytes");
    assert!(Wheel::new().footprint_bytes() < 40_000);
}

/// Delays at the edge cases of the wheel's arithmetic.
fn edge_case_delta() -> impl Strategy<Value = u64> {
    prop_oneof![
        Just(0),
        Just(1),
        (0_u32..64).prop_map(|bit| 1 << bit),
        (0_u32..64).prop_map(|bit| (1 << bit) - 1),
        (0_u32..64).prop_map(|bit| (1_u64 << bit) + 1),
        0..1_000_u64,
        0..100_000_000_u64,
        Just(u64::MAX),
    ]
}

#[derive(Debug, Clone)]
enum Action {
    Push(u64),
    PushSameRank(u64),
    PushEarlier(u64),
    Burst(u64, u16),
    Pop(u16),
    Peek,
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        6 => edge_case_delta().prop_map(Action::Push),
        2 => edge_case_delta().prop_map(Action::PushSameRank),
        2 => edge_case_delta().prop_map(Action::PushEarlier),
        1 => (edge_case_delta(), 0_u16..1_200).prop_map(|(delta, count)| Action::Burst(delta, count)),
        6 => (1_u16..4).prop_map(Action::Pop),
        1 => (0_u16..1_200).prop_map(Action::Pop),
        1 => Just(Action::Peek),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: effort(16, 512), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_interleaving_pops_in_order(start in edge_case_delta(), actions in prop::collection::vec(action(), 1..200)) {
        let mut queues = WheelAndHeap { now: start, ..WheelAndHeap::default() };
        let mut rng = Rng(start);
        for action in actions {
            match action {
                Action::Push(delta) => queues.push_after(delta),
                Action::PushSameRank(delta) => queues.push_key(Key::new(queues.now.saturating_add(delta), 7, queues.push_count)),
                Action::PushEarlier(delta) => queues.push(queues.now.saturating_sub(delta)),
                Action::Burst(delta, count) => {
                    for _ in 0..count {
                        queues.push_after(rng.below(delta.max(1)));
                    }
                }
                Action::Pop(count) => {
                    for _ in 0..count {
                        queues.pop();
                    }
                }
                Action::Peek => {
                    let expected = queues.wheel.iter().map(|entry| entry.key).min();
                    prop_assert_eq!(queues.wheel.peek(), expected);
                }
            }
        }
        queues.drain();
    }
}
