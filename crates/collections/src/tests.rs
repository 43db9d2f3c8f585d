//! Compares the collections with those of the standard library, under random operations.

use super::{ChunkMap, ChunkSet, CompactSort, Entry};
use quorate_effort::effort;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Bound;

/// So large that 16 entries fill a chunk, and a few hundred make many chunks.
type Value = [u64; 16];

/// Returns numbers below its argument.
fn generator(seed: u64) -> impl FnMut(u64) -> u64 {
    let mut count = 0_u64;
    move |end| {
        count += 1;
        hash(&(seed, count)) % end
    }
}

fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Takes items from both ends, as the bits of `ends` say, and checks the hints of the size on the way.
fn from_both_ends<T>(mut items: impl DoubleEndedIterator<Item = T>, ends: u64) -> Vec<T> {
    let (mut taken, mut hints) = (Vec::new(), vec![items.size_hint()]);
    while let Some(item) = if ends >> (taken.len() % 64) & 1 == 0 { items.next() } else { items.next_back() } {
        taken.push(item);
        hints.push(items.size_hint());
    }
    assert!(items.next().is_none() && items.next_back().is_none());
    for (left, (low, high)) in hints.into_iter().rev().enumerate() {
        assert!(low <= left && high.is_none_or(|high| left <= high), "{left} items are left, not {low} to {high:?}");
    }
    taken
}

#[track_caller]
fn assert_same(map: &ChunkMap<u64, Value>, oracle: &BTreeMap<u64, Value>, ends: u64) {
    assert_eq!(from_both_ends(map.iter(), ends), from_both_ends(oracle.iter(), ends));
    assert_eq!(from_both_ends(map.clone().iter_mut(), ends), from_both_ends(oracle.clone().iter_mut(), ends));
    assert_eq!(from_both_ends(map.clone().into_iter(), ends), from_both_ends(oracle.clone().into_iter(), ends));
    assert_eq!((map.len(), map.is_empty(), hash(map)), (oracle.len(), oracle.is_empty(), hash(oracle)));
    assert_eq!((map.first_key_value(), map.last_key_value()), (oracle.first_key_value(), oracle.last_key_value()));
    assert_eq!((map.keys().min(), map.keys().max()), (oracle.keys().min(), oracle.keys().max()));
    assert_eq!((map.values().max(), map.values().last()), (oracle.values().max(), oracle.values().last()));
    // These have other chunks.
    assert_eq!(*map, oracle.clone().into_iter().collect());
    assert_eq!(*map, oracle.clone().into_iter().rev().collect());
}

#[test]
fn a_map_behaves_like_a_btree_map() {
    let mut len_max = 0;
    for seed in 0..effort(4, 40) {
        let mut below = generator(seed);
        let (mut map, mut oracle) = (ChunkMap::new(), BTreeMap::new());
        let key_count = [3, 40, 300, 1_000][seed as usize % 4];
        for step in 0..3_000 {
            let (key, value) = (below(key_count), [below(1_000); 16]);
            // The map grows and shrinks in turn.
            let is_growing = step / 500 % 2 == 0;
            match below(1_000) {
                0..500 if is_growing => assert_eq!(map.insert(key, value), oracle.insert(key, value)),
                0..300 => assert_eq!(map.remove(&key), oracle.remove(&key)),
                300..400 => assert_eq!(map.pop_first(), oracle.pop_first()),
                400..500 => assert_eq!(map.pop_last(), oracle.pop_last()),
                500..600 => assert_eq!(
                    map.entry(key).and_modify(|old| old[0] += 1).or_insert(value),
                    oracle.entry(key).and_modify(|old| old[0] += 1).or_insert(value)
                ),
                600..650 => match map.entry(key) {
                    Entry::Occupied(entry) => assert_eq!(Some(entry.remove_entry()), oracle.remove_entry(&key)),
                    Entry::Vacant(entry) => assert_eq!(entry.insert(value), oracle.entry(key).or_insert(value)),
                },
                650..750 => {
                    assert_eq!(map.get_key_value(&key), oracle.get_key_value(&key));
                    assert_eq!(map.get_mut(&key), oracle.get_mut(&key));
                    assert_eq!(map.contains_key(&key), oracle.contains_key(&key));
                }
                750..950 => {
                    let high = key + 1 + below(key_count);
                    let [start, end] =
                        [key, high].map(|key| [Bound::Included(key), Bound::Excluded(key), Bound::Unbounded][below(3) as usize]);
                    let ends = below(u64::MAX);
                    let expected = from_both_ends(oracle.range_mut((start, end)), ends);
                    assert_eq!(from_both_ends(map.range_mut((start, end)), ends), expected);
                    assert_eq!(from_both_ends(map.range((start, end)), ends), from_both_ends(oracle.range((start, end)), ends));
                    assert_eq!(map.range(high..key).next(), None);
                }
                950..953 => {
                    let keep = |candidate: &u64, _: &mut Value| {
                        !(key..key + key_count / 3).contains(candidate) && !candidate.is_multiple_of(7)
                    };
                    map.retain(keep);
                    oracle.retain(keep);
                }
                953..956 => assert_same(&map.split_off(&key), &oracle.split_off(&key), 0),
                956..960 => {
                    let entries = [key_count + step, key, key_count + step + 1].map(|key| (key, value));
                    map.extend(entries);
                    oracle.extend(entries);
                }
                960 if !is_growing => {
                    map.clear();
                    oracle.clear();
                }
                _ => assert_same(&map, &oracle, below(u64::MAX)),
            }
            len_max = len_max.max(map.len());
        }
    }
    assert!(len_max > 200, "the maps must have many chunks");
}

#[test]
fn all_small_sets_behave_like_btree_sets() {
    let items = |bits: u32| (0..5).filter(move |item| bits >> item & 1 == 1);
    for (left, right) in (0..32).flat_map(|left| (0..32).map(move |right| (left, right))) {
        let [one, other] = [left, right].map(|bits| ChunkSet::from_iter(items(bits)));
        let [one_oracle, other_oracle] = [left, right].map(|bits| BTreeSet::from_iter(items(bits)));
        assert_eq!((format!("{one:?}"), hash(&one)), (format!("{one_oracle:?}"), hash(&one_oracle)));
        assert_eq!((one == other, one.cmp(&other)), (one_oracle == other_oracle, one_oracle.cmp(&other_oracle)));
        assert!(one.difference(&other).eq(one_oracle.difference(&other_oracle)));
        assert!(one.intersection(&other).eq(one_oracle.intersection(&other_oracle)));
        assert_eq!(one.is_subset(&other), one_oracle.is_subset(&other_oracle));
        assert_eq!(one.is_disjoint(&other), one_oracle.is_disjoint(&other_oracle));
    }
}

#[test]
fn a_map_prints_like_a_btree_map_and_is_as_small() {
    let entries = [(2, "b"), (1, "a"), (2, "c")];
    assert_eq!(format!("{:#?}", ChunkMap::from(entries)), format!("{:#?}", BTreeMap::from(entries)));
    assert_eq!(size_of::<ChunkMap<u32, u32>>(), size_of::<BTreeMap<u32, u32>>());
}

#[test]
fn sorting_is_stable_for_every_length() {
    for seed in 0..600 {
        let mut below = generator(seed);
        let key_count = [2, 10, 1_000][below(3) as usize];
        let mut items: Vec<(u64, u64)> = (0..seed / 4).map(|index| (below(key_count), index)).collect();
        // A sorted beginning, which may be all.
        let sorted_len = (below(2) * below(2 * seed + 1)).min(items.len() as u64);
        items[..sorted_len as usize].sort_unstable();
        let mut expected = items.clone();
        expected.sort_by_key(|(key, _)| *key);
        items.compact_sort_by_key(|(key, _)| *key);
        assert_eq!(items, expected, "seed {seed}");
    }
}
