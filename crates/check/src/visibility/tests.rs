//! Tests each specification on small examples, and on random operations against its definition.

use super::*;
use crate::testing::{Random, assert_verdict};
use quorate_effort::effort;

/// Parses events: `a:+5` means that origin a adds element 5 (or 1 to key 5), `a:+5*3` that it adds 3 to key 5, `a:-5` that it
/// removes element 5, `a:w5=7@3` that it writes 7 to key 5 with timestamp 3, and `a:m5<2@3` that it moves node 5 below node
/// 2. `b:x5(a1)` resets key 5, after origin b has seen the first operation of a.
fn events(text: &str) -> Vec<Event> {
    let number_of = |text: &str| text.parse::<i64>().expect("a number");
    let key_of = |text: &str| text.parse::<u32>().expect("a key");
    let mut counts: ChunkMap<u64, u32> = ChunkMap::new();
    let mut events = Vec::new();
    for word in text.split_whitespace() {
        let (word, seen_operations) = word.split_once('(').unwrap_or((word, ""));
        let (origin, action) = word.split_once(':').expect("an origin");
        let origin = u64::from(origin.as_bytes()[0]);
        let mut past: ChunkMap<u64, u32> = counts.get(&origin).map(|count| (origin, *count)).into_iter().collect();
        for seen in seen_operations.trim_end_matches(')').split(',').filter(|seen| !seen.is_empty()) {
            past.insert(u64::from(seen.as_bytes()[0]), seen[1..].parse().expect("a number"));
        }
        let number = *counts.entry(origin).and_modify(|count| *count += 1).or_insert(1);
        let (rest, stamp) = action[1..].split_once('@').unwrap_or((&action[1..], "0"));
        let stamp = number_of(stamp);
        let kind = match action.as_bytes()[0] {
            b'+' => {
                let (key, amount) = rest.split_once('*').unwrap_or((rest, "1"));
                EventKind::Add { key: key_of(key), amount: number_of(amount) }
            }
            b'-' => EventKind::Remove { key: key_of(rest) },
            b'x' => EventKind::Clear { key: key_of(rest) },
            b'w' => {
                let (key, value) = rest.split_once('=').expect("a value");
                EventKind::Write { key: key_of(key), value: number_of(value) as u64, stamp, replaced: None }
            }
            _ => {
                let (node, parent) = rest.split_once('<').expect("a parent");
                EventKind::Move { node: key_of(node), parent: key_of(parent), stamp }
            }
        };
        events.push(Event { origin, number, past: past.into_iter().collect(), kind });
    }
    events
}

fn check(specification: Specification, text: &str, expected: &str) {
    let events = events(text);
    let visible: Vec<&Event> = events.iter().collect();
    assert_eq!(specification.expected_value(&visible).to_string(), expected, "{specification:?} of {text}");
}

#[test]
fn specifications_determine_the_value() {
    check(Specification::Sum, "a:+1*5 b:+2*-3", "2");
    check(Specification::ClearableSum, "a:+0*5 b:x0(a1) a:+0*2", "2");
    check(Specification::ClearableSum, "a:+0*5 b:x0", "5");
    check(Specification::Sums, "a:+1*2 b:+1*3 a:+1*-1 b:+2", "{1: 4, 2: 1}");
    check(Specification::ClearableSums, "a:+1*2 b:+2*3 b:x1(a1)", "{2: 3}");
    check(Specification::GrowOnly, "a:+1 b:+2", "{1, 2}");
    check(Specification::TwoPhase, "a:+1 a:-1 a:+1 b:+2", "{2}");
    // A removal affects only the additions that it had seen, not concurrent ones.
    check(Specification::AddWins, "a:+1 b:+1 a:-1", "{1}");
    check(Specification::AddWins, "a:+1 b:+1 a:-1(b1)", "{}");
    check(Specification::RemoveWins, "a:+1 b:+1 a:-1", "{}");
    check(Specification::RemoveWins, "a:+1 a:-1 b:+1(a2)", "{1}");
    check(Specification::LastWriter, "a:w1=7@3 b:w1=8@3 b:w2=9@1", "{1: [8], 2: [9]}");
    check(Specification::FirstWriter, "a:w1=7@3 b:w1=8@3", "{1: [7]}");
    check(Specification::MultiValue, "a:w1=7@0 b:w1=8@0 c:w1=9@0(a1)", "{1: [8, 9]}");
    // Of two moves that together would create a cycle, the later one is skipped.
    check(Specification::Tree, "a:m1<0@1 a:m2<0@2 a:m1<2@3 b:m2<1@4(a2)", "{1 below 2, 2 below 0}");
}

#[test]
fn a_replica_with_a_wrong_value_is_a_violation() {
    let events = events("a:+1 b:+1 a:-1");
    let observe = |visible: &[(u64, u32)], elements: &[u32]| Observation {
        replica: 3,
        visible: visible.to_vec(),
        key: None,
        value: TypeValue::Elements(elements.iter().copied().collect()),
    };
    let (a, b) = (u64::from(b'a'), u64::from(b'b'));
    let correct_observations = [observe(&[(a, 1)], &[1]), observe(&[(a, 2)], &[]), observe(&[(a, 2), (b, 1)], &[1])];
    assert_verdict(&judge(Specification::AddWins, &events, &correct_observations), "ok");
    let wrong_observations = [observe(&[(a, 2), (b, 1)], &[])];
    assert_verdict(
        &judge(Specification::AddWins, &events, &wrong_observations),
        "violation: n3 had the value {}, but the 3 operations that it had delivered should give {1}",
    );
    let absent_key = Observation { key: Some(2), ..observe(&[(a, 1)], &[]) };
    assert_verdict(&judge(Specification::AddWins, &events, &[absent_key]), "ok");
}

/// A version vector of three origins, each with at most `count_max` operations. It need not be causally closed.
fn random_vector(random: &mut Random, count_max: u32) -> Vec<(u64, u32)> {
    (0..3).map(|origin| (origin, random.below(u64::from(count_max) + 1) as u32)).filter(|(_, count)| *count > 0).collect()
}

fn random_kind(random: &mut Random) -> EventKind {
    let (key, stamp) = (random.below(3) as u32, random.within(0, 5));
    match random.below(5) {
        0 => EventKind::Add { key, amount: random.within(-3, 3) },
        1 => EventKind::Remove { key },
        2 => EventKind::Clear { key },
        3 => {
            let replaced = random.one_in(2).then(|| vec![random.below(3), random.below(3)]);
            EventKind::Write { key, value: random.below(3), stamp, replaced }
        }
        _ => EventKind::Move { node: key + 1, parent: random.below(4) as u32, stamp },
    }
}

#[test]
fn the_judge_agrees_with_the_definitions() {
    use Specification::*;
    const COUNT: u32 = 8;
    let sums_and_sets = [Sum, ClearableSum, Sums, ClearableSums, GrowOnly, TwoPhase, AddWins, RemoveWins];
    let specifications = sums_and_sets.into_iter().chain([LastWriter, FirstWriter, LastSum, MultiValue, Tree]);
    for (specification, seed) in
        specifications.flat_map(|specification| (0..effort(5, 200)).map(move |seed| (specification, seed)))
    {
        let random = &mut Random::new(seed);
        let ids = (0..3).flat_map(|origin| (1..=COUNT).map(move |number| (origin, number)));
        let events: Vec<Event> = ids
            .map(|(origin, number)| Event { origin, number, past: random_vector(random, number), kind: random_kind(random) })
            .collect();
        let observe = |_| {
            let (visible, key) = (random_vector(random, COUNT), random.one_in(2).then(|| random.below(3) as u32));
            let seen: Vec<&Event> = events.iter().filter(|event| event.number <= count_of(&visible, event.origin)).collect();
            let whole = specification.value_by_definition(&seen);
            let value = key.map_or_else(|| whole.clone(), |key| whole.of_key(key));
            Observation { replica: random.below(2) as u32, visible, key, value }
        };
        let mut observations: Vec<Observation> = (0..30).map(observe).collect();
        assert_eq!(judge(specification, &events, &observations), Verdict::Ok, "{specification:?}, seed {seed}");
        // The first wrong observation is reported, whatever the order of evaluation.
        (observations[10].value, observations[20].value) = (TypeValue::Number(1_000), TypeValue::Number(2_000));
        assert!(judge(specification, &events, &observations).evidence().contains("had the value 1000"), "seed {seed}");
    }
}
