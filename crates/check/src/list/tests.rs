//! Tests the list monitor on examples, and against a brute-force oracle on random lists.

use super::*;
use crate::testing::{Random, assert_verdict};

/// Feeds observations to a new monitor. `a+2bc`: replica a inserts b and c at index 2, in an edit named b. `a-1`: it deletes the
/// element at index 1. `a<b`: it delivers edit b. `a=bc`: it shows the list b, c. The neighbours of a change come from the
/// replica's last list.
fn monitor(text: &str) -> ListMonitor {
    let (mut monitor, mut lists) = (ListMonitor::default(), ChunkMap::<u32, Vec<u64>>::new());
    for (word, edit_number) in text.split_whitespace().zip(1000..) {
        let bytes = word.as_bytes();
        let replica = u32::from(bytes[0] - b'a');
        let list = lists.entry(replica).or_default();
        let letters = |from: usize| bytes[from..].iter().map(|element| u64::from(*element)).collect::<Vec<_>>();
        match bytes[1] {
            b'=' => {
                *list = letters(2);
                monitor.record_list(replica, list);
            }
            b'<' => letters(2).into_iter().for_each(|edit| monitor.record_delivery(replica, edit)),
            sign => {
                let index = u32::from(bytes[2] - b'0');
                let next = list.get(index as usize).copied();
                let previous = index.checked_sub(1).and_then(|previous_index| list.get(previous_index as usize).copied());
                let (deleted, inserted) = if sign == b'-' { (next.into_iter().collect(), vec![]) } else { (vec![], letters(3)) };
                let edit = inserted.first().copied().unwrap_or(edit_number);
                monitor.record_edit(replica, edit, &[Change { index, previous, next, deleted, inserted }]);
            }
        }
    }
    monitor
}

fn check(text: &str, expected: &str) {
    assert_verdict(&monitor(text).judge(), expected);
}

#[test]
fn correct_lists_pass() {
    check("", "unknown: no list was observed");
    check("a+0x a=x b+0y b=y a<y b<x a=xy b=xy", "ok");
    // One replica deletes y while the other inserts next to it.
    check("a+0xyz a=xyz b<x b=xyz a-1 a=xz b+1w b=xwyz a<w a=xwz", "ok");
    check("a+0x a+1y a=xy", "ok");
}

#[test]
fn wrong_content_is_a_violation() {
    check("a+0x a=", "violation: list 1 of n0 is missing element 120, which was inserted and not deleted");
    check("a+0x a=xx", "violation: list 1 of n0 contains element 120 twice");
    check("a+0x b=x", "violation: list 1 of n1 contains element 120, but the replica has not delivered its insertion");
    check("a+0x a=x a-0 a=x", "violation: list 2 of n0 contains element 120, but the replica has delivered its deletion");
}

#[test]
fn wrong_positions_are_violations() {
    // Replica b sorts by name, although y was inserted before x.
    check(
        "a+0x a=x b<x b=x b+0y b=xy",
        "violation: list 3 of n1 has element 120 at index 0, but the replica has just put 121 there",
    );
    check("a+0x b<x b+0y b=xy", "violation: list 1 of n1 lacks element 121 at index 0, where the replica has just inserted it");
    check("a+0x a=x a+5y a=xy", "violation: n0 edited a position that does not exist in its list");
}

#[test]
fn lists_without_a_common_order_are_a_violation() {
    check(
        "a+0x a=x b+0y b=y a<y b<x a=xy b=yx",
        "violation: no order explains all lists: 120 precedes 121 in list 3 of n0, 121 precedes 120 in list 4 of n1",
    );
    // The contradiction shows only through the deleted element m.
    check(
        "a+0m a=m b<m b=m c<m c=m a+0x a=xm b+1y b=my c-0 c= c<xy c=yx",
        "violation: no order explains all lists: 109 precedes 121 in list 5 of n1, 121 precedes 120 in list 7 of n2, \
         120 precedes 109 in list 4 of n0",
    );
}

#[test]
fn interleaving_is_counted() {
    let check = |text: &str, list: &str, pairs, interleaved| {
        let list: Vec<u64> = list.bytes().map(u64::from).collect();
        assert_eq!(monitor(text).count_interleaving(&list), Interleaving { pairs, interleaved }, "{text}");
    };
    let forwards = "a+0x a=x a+1y a=xy b+0v b=v b+1w b=vw";
    check(forwards, "xyvw", 1, 0);
    check(forwards, "xvyw", 1, 1);
    check(forwards, "xvwy", 1, 1);
    check(forwards, "xy", 0, 0);
    let backwards = "a+0x a=x a+0y a=yx b+0v b=v b+0w b=wv";
    check(backwards, "ywxv", 1, 1);
    check(backwards, "yxwv", 1, 0);
    // The second author had already seen the first run, or typed at another position.
    check("a+0xy a=xy b<x b+0v b=vxy", "xvy", 0, 0);
    check("a+0xy a=xy b<x b=xy a+1m a=xmy b+2n b=xyn", "xmyn", 0, 0);
}

/// Whether some permutation of `elements[from..]` gives an order that all lists respect.
fn permutation_exists(elements: &mut Vec<u64>, lists: &[Vec<u64>], from: usize) -> bool {
    if from == elements.len() {
        let position_of = |element: &u64| elements.iter().position(|other| other == element);
        return lists.iter().all(|list| list.windows(2).all(|pair| position_of(&pair[0]) < position_of(&pair[1])));
    }
    (from..elements.len()).any(|other| {
        elements.swap(from, other);
        let is_found = permutation_exists(elements, lists, from + 1);
        elements.swap(from, other);
        is_found
    })
}

#[test]
fn small_sets_of_lists_agree_with_all_permutations() {
    let mut counts = [0; 2];
    for seed in 0..2_000 {
        let mut random = Random::new(seed);
        let mut monitor = ListMonitor::default();
        // Each replica delivers some of five single-element edits, and sometimes shows two elements swapped.
        (0..5).for_each(|element| {
            let change = Change { inserted: vec![element], ..Change::default() };
            monitor.record_edit(10 + element as u32, element, &[change]);
        });
        let lists: Vec<Vec<u64>> = (0..4)
            .map(|_| {
                let mut list: Vec<u64> = (0..5).filter(|_| random.one_in(2)).collect();
                if random.one_in(3) && list.len() > 1 {
                    let last = list.len() - 1;
                    list.swap(random.below(last as u64) as usize, last);
                }
                list
            })
            .collect();
        for (replica, list) in (0..).zip(&lists) {
            list.iter().for_each(|edit| monitor.record_delivery(replica, *edit));
            assert!(monitor.record_list(replica, list));
        }
        let expected = permutation_exists(&mut (0..5).collect(), &lists, 0);
        assert_eq!(monitor.judge() == Verdict::Ok, expected, "seed {seed}: {lists:?}");
        counts[usize::from(expected)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 200), "{counts:?}");
}
