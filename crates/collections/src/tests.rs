//! Compares the collections with those of the standard library, under random operations.

use super::{ChunkMap, ChunkSet, CompactSort, Entry};
use quorate_effort::effort;
use std::any::TypeId;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::marker::PhantomData;
use std::ops::Bound;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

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

/// Each value holds the token, so its count shows a value that is dropped twice or never.
fn map_of_tokens(len: u32, token: &Rc<()>) -> ChunkMap<String, (Rc<()>, Value)> {
    (0..len).map(|key| (format!("{:03}", key * 7 % len), (token.clone(), Value::default()))).collect()
}

#[test]
fn every_value_is_dropped_once() {
    let token = Rc::new(());
    let held = || Rc::strong_count(&token) - 1;
    for len in [0, 1, 5, 16, 17, 60] {
        for (front, back) in (0..=len).flat_map(|front| (0..=len - front).map(move |back| (front as usize, back as usize))) {
            let mut map = map_of_tokens(len, &token);
            let mut rest = map.clone().into_values();
            assert_eq!(rest.by_ref().take(front).count() + rest.by_ref().rev().take(back).count(), front + back);
            assert_eq!(held(), 2 * map.len() - front - back);
            drop(rest);
            assert_eq!(held(), map.len());
            let tail = map.split_off(&format!("{front:03}"));
            map.retain(|key, _| *key >= format!("{back:03}"));
            assert_eq!((map.len(), held()), (front.saturating_sub(back), map.len() + tail.len()));
            assert_eq!(tail.into_keys().count(), len as usize - front);
            map.pop_first();
            map.clear();
            assert_eq!(held(), 0);
        }
    }
}

#[test]
fn a_panic_in_retain_leaves_the_other_entries() {
    for (len, last) in [(5, "002"), (60, "000"), (60, "030")] {
        let token = Rc::new(());
        let mut map = map_of_tokens(len, &token);
        let keep = |key: &String, _: &mut _| if key == last { panic!("as planned") } else { !key.ends_with('1') };
        assert!(catch_unwind(AssertUnwindSafe(|| map.retain(keep))).is_err());
        let expected = (0..len).map(|key| format!("{key:03}")).filter(|key| key.as_str() >= last || !key.ends_with('1'));
        assert!(map.keys().cloned().eq(expected));
        assert_eq!(Rc::strong_count(&token) - 1, map.len());
    }
}

#[test]
fn a_value_is_dropped_as_the_type_that_wrote_it() {
    struct Dropped<T: 'static>(Rc<Cell<Option<TypeId>>>, PhantomData<T>);
    impl<T> Drop for Dropped<T> {
        fn drop(&mut self) {
            self.0.set(Some(TypeId::of::<T>()));
        }
    }
    type General = Dropped<fn(&'static str)>;
    type Write = fn(&mut ChunkMap<u8, General>, General);
    let writes: [Write; 5] = [
        |map, value| _ = map.insert(1, value),
        |map, value| *map.get_mut(&0).unwrap() = value,
        |map, value| *map.values_mut().next().unwrap() = value,
        |map, value| *map.range_mut(..).next().unwrap().1 = value,
        |map, mut value| {
            map.retain(|_, old| {
                std::mem::swap(old, &mut value);
                true
            })
        },
    ];
    for write in writes {
        let special: ChunkMap<u8, Dropped<for<'a> fn(&'a str)>> = ChunkMap::from([(0, Dropped(Rc::default(), PhantomData))]);
        let (mut map, seen): (ChunkMap<u8, General>, _) = (special, Rc::default());
        write(&mut map, Dropped(Rc::clone(&seen), PhantomData));
        drop(map);
        assert_eq!(seen.get(), Some(TypeId::of::<fn(&'static str)>()));
    }
}

#[test]
fn entries_may_be_empty_or_aligned_or_borrowed() {
    #[derive(Clone, PartialEq, Debug)]
    #[repr(align(64))]
    struct Aligned(u8);
    let mut empty = ChunkSet::from([(), ()]);
    assert_eq!((empty.clone().into_iter().count(), empty.pop_last(), empty.len()), (1, Some(()), 0));
    let aligned = ChunkMap::from_iter((0..200).rev().map(|key| (key, Aligned(key)))).clone();
    assert!(aligned.iter().all(|(key, value)| *value == Aligned(*key) && std::ptr::from_ref(value).is_aligned()));
    // Like a vector, a map may outlive what its keys borrow.
    let mut borrowing = ChunkSet::new();
    let text = String::from("key");
    borrowing.insert(text.as_str());
    assert!(borrowing.contains("key"));
}

#[test]
fn a_search_finds_each_key_and_each_gap() {
    fn check<K: Ord + Copy + std::fmt::Debug>(key_of: fn(u32) -> K) {
        for len in (0..40).chain([600, 1_500]) {
            let set = ChunkSet::from_iter((0..len).map(|index| key_of(2 * index + 1)));
            for number in 0..=2 * len {
                assert_eq!(set.contains(&key_of(number)), number % 2 == 1);
                assert_eq!(set.range(key_of(number)..).next().copied(), (number < 2 * len).then(|| key_of(number | 1)));
            }
        }
    }
    check(|number| number);
    check(u128::from);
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
