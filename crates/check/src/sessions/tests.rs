//! Tests the session guarantees on fixed histories and against a brute-force oracle. In a test history, `wx1` writes 1 to x,
//! `rx1` reads it, `rx` reads the initial value, and `/` separates sessions. [`parse_sessions`] defines the full notation.

use super::*;
use crate::testing::{Random, Step, assert_verdict, format_steps, parse_sessions, random_steps, unlimited_budget};
use crate::verdict::Verdict;
use quorate_effort::effort;

// The usual abbreviations.
const RYW: Guarantee = Guarantee::ReadYourWrites;
const MR: Guarantee = Guarantee::MonotonicReads;
const MW: Guarantee = Guarantee::MonotonicWrites;
const WFR: Guarantee = Guarantee::WritesFollowReads;

fn check(model: Model, guarantees: &[Guarantee], text: &str, expected: &str) {
    assert_verdict(&judge(&parse_sessions(model, text), guarantees, &mut unlimited_budget()).verdict, expected);
}

#[test]
fn histories_with_the_guarantees_pass() {
    for model in [Model::Register, Model::CasRegister, Model::MultiRegister] {
        check(model, &Guarantee::ALL, "", "ok");
        check(model, &Guarantee::ALL, "wx1 wx2 rx2 / rx rx1 rx2", "ok");
        // Readers see two concurrent writes in the same order, but each writer may see the other's write late.
        check(model, &Guarantee::ALL, "wx1 rx1 rx2 / wx2 rx2 / rx1 rx2", "ok");
        check(model, &Guarantee::ALL, "cx01 fx12 rx1 / rx", "ok");
    }
    // Independent sessions.
    check(Model::MultiRegister, &Guarantee::ALL, "wx1 wy1 / wy2 ry2 rx / ry1 rx1", "ok");
    // Histories that violate one guarantee and satisfy the others.
    check(Model::Register, &[MR, MW, WFR], "wx1 rx", "ok");
    check(Model::Register, &[RYW, MW, WFR], "wx1 / rx1 rx", "ok");
    check(Model::MultiRegister, &[RYW, MR, WFR], "wx1 wy1 / ry1 rx", "ok");
    check(Model::MultiRegister, &[RYW, MR, MW], "wx1 / rx1 wy1 / ry1 rx", "ok");
    check(Model::ListAppend, &Guarantee::ALL, "(wx1,rx1) (wx2,rx132) / (wx3) (rx132)", "ok");
    check(Model::RwRegister, &Guarantee::ALL, "(wx1,wy1) / (rx1,ry1) (wx2) / (rx2,ry1)", "ok");
    // Values written twice do not matter if they are not read.
    check(Model::Register, &Guarantee::ALL, "wx1 wx1 / rx", "ok");
}

#[test]
fn violations_are_found() {
    check(Model::Register, &[RYW], "wx1 rx", "violation: operation 1 (process 0 read nothing from x) did not see operation 0");
    check(Model::Register, &[RYW], "wx1 wx2 rx1 / rx1 rx2", "ok");
    check(Model::Register, &[RYW, MW], "wx1 wx2 rx1", "violation: no order of the writes explains the reads");
    check(Model::Register, &[MR], "wx1 / rx1 rx", "violation");
    check(Model::Register, &[MR], "wx1 / wx2 / rx1 rx2 rx1", "violation: no order of the writes explains the reads");
    check(Model::Register, &[MR], "wx1 / wx2 / rx1 rx2 / rx2 rx1", "violation: no order of the writes explains the reads");
    check(Model::Register, &[MR, MW], "wx1 wx2 / rx2 rx1", "violation");
    check(Model::MultiRegister, &[MR, MW], "wx1 wy1 / ry1 rx", "violation");
    check(Model::MultiRegister, &[MR, WFR], "wx1 / rx1 wy1 / ry1 rx", "violation");
    check(Model::MultiRegister, &[WFR], "rx1 wy1 / ry1 wx1", "violation: operation");
    check(Model::CasRegister, &[MR], "cx01 / rx1 / rx1 rx", "violation");
    check(Model::Register, &[], "wx1 / rx2", "violation: operation 1 (process 1 read 2 from x) saw 2, which was never written");
    let expected = "violation: operation 1 (process 1 read 1 from x) saw 1, which was written only by operation 0";
    check(Model::Register, &[], "wx1! / rx1", expected);
    check(Model::ListAppend, &[RYW], "(wx1) (rx)", "violation");
    check(Model::ListAppend, &[MR], "(wx1) (wx2) / (rx12) (rx1)", "violation");
    check(Model::ListAppend, &[], "(wx1) (wx2) / (rx12) / (rx21)", "violation: no order");
    check(Model::RwRegister, &[MR, MW], "(wx1,wy1) / (ry1,rx)", "violation");
}

#[test]
fn the_evidence_gives_reasons() {
    check(
        Model::Register,
        &Guarantee::ALL,
        "wx1 / wx2 / rx1 rx2 / rx2 rx1",
        "violation: no order of the writes explains the reads: operation 0 (process 0 wrote 1 to x) comes before operation 1 \
         (process 1 wrote 2 to x), because operation 3 must see both and returned the second: operation 3 must see all that \
         operation 2 saw (monotonic reads); operation 2 saw operation 0. operation 1",
    );
    let history = parse_sessions(Model::MultiRegister, "wx1 / rx1 wy1 / ry1 rx");
    let judgement = judge_all_guarantees(&history, &mut unlimited_budget());
    assert_verdict(
        &judgement.verdict,
        "violation: operation 4 (process 2 read nothing from x) did not see operation 0 (process 0 wrote 1 to x): operation 4 \
         must see all that operation 3 saw (monotonic reads); operation 3 saw operation 2; a read that sees operation 2 must see \
         all that operation 1 saw (writes follow reads); operation 1 saw operation 0",
    );
    assert_eq!(judgement.facts["operations"], serde_json::json!([4, 0]));
}

#[test]
fn ambiguous_reads_give_an_unknown_verdict() {
    check(Model::Register, &[RYW], "wx1 rx1 / wx1", "unknown: operation 1 read 1 from x, and operations 0 and 2 both wrote it");
    check(Model::Kv, &[RYW], "wx1 ax1", "unknown: operation 1 appends");
    // A violation elsewhere is still found.
    check(Model::MultiRegister, &[RYW], "wx1 rx1 wy1 ry / wx1", "violation");
    let history = parse_sessions(Model::Register, "wx1 rx1 / rx1");
    assert_verdict(&judge(&history, &Guarantee::ALL, &mut Budget::new(3, 1 << 20)).verdict, "unknown: the step limit of 3");
    assert_verdict(
        &judge(&history, &Guarantee::ALL, &mut Budget::new(1 << 20, 3)).verdict,
        "unknown: the memory limit of 3 bytes",
    );
}

/// A brute-force oracle: tries every order of the writes, and every set of writes that each read may have seen. If `reads_lists`,
/// a read returns all writes that it saw instead of only the last.
fn satisfies_definition(steps: &[Step], reads_lists: bool, guarantees: &[Guarantee]) -> bool {
    let writes: Vec<usize> = (0..steps.len()).filter(|index| steps[*index].is_write).collect();
    let reads: Vec<usize> = (0..steps.len()).filter(|index| !steps[*index].is_write).collect();
    permutations(&writes).iter().any(|order| {
        let is_explained = |read: usize, seen: u32| {
            let seen_writes = order.iter().filter(|write| seen >> **write & 1 == 1 && steps[**write].key == steps[read].key);
            let mut values = seen_writes.map(|write| steps[*write].value);
            let value =
                if reads_lists { values.fold(0, |list, value| 10 * list + value) } else { values.next_back().unwrap_or(0) };
            value == steps[read].value
        };
        let choices: Vec<Vec<u32>> =
            reads.iter().map(|read| subsets(&writes).into_iter().filter(|seen| is_explained(*read, *seen)).collect()).collect();
        let mut seen = vec![0u32; steps.len()];
        any_choice(&reads, &choices, &mut seen, &mut |seen| satisfies(steps, order, seen, guarantees))
    })
}

fn permutations(items: &[usize]) -> Vec<Vec<usize>> {
    if items.is_empty() {
        return vec![Vec::new()];
    }
    let starting_with = |index: usize| {
        let mut rest = items.to_vec();
        let first = rest.remove(index);
        permutations(&rest).into_iter().map(move |rest| [vec![first], rest].concat())
    };
    (0..items.len()).flat_map(starting_with).collect()
}

/// Returns all subsets of `items` as bitmasks.
fn subsets(items: &[usize]) -> Vec<u32> {
    (0..1u32 << items.len())
        .map(|mask| (0..items.len()).filter(|index| mask >> index & 1 == 1).map(|index| 1 << items[index]).sum())
        .collect()
}

/// Whether `holds` accepts some combination of choices, one for each read.
fn any_choice(reads: &[usize], choices: &[Vec<u32>], seen: &mut [u32], holds: &mut dyn FnMut(&[u32]) -> bool) -> bool {
    let Some((read, rest)) = reads.split_first() else { return holds(seen) };
    choices[0].iter().any(|choice| {
        seen[*read] = *choice;
        any_choice(rest, &choices[1..], seen, holds)
    })
}

/// Whether the guarantees hold if the writes have this order and each read saw the writes in `seen`.
fn satisfies(steps: &[Step], order: &[usize], seen: &[u32], guarantees: &[Guarantee]) -> bool {
    let indices = 0..steps.len();
    let is_earlier_in_session = |a: usize, b: usize| steps[a].session == steps[b].session && a < b;
    let position_of = |write: usize| order.iter().position(|other| *other == write);
    let sees = |read: usize, write: usize| seen[read] >> write & 1 == 1;
    // Whether every read that sees the write `c` also sees the write `a`.
    let is_always_seen_with =
        |a: usize, c: usize| indices.clone().filter(|d| !steps[*d].is_write).all(|d| !sees(d, c) || sees(d, a));
    guarantees.iter().all(|guarantee| {
        indices.clone().all(|b| {
            indices.clone().filter(|c| is_earlier_in_session(b, *c)).all(|c| {
                match (*guarantee, steps[b].is_write, steps[c].is_write) {
                    (RYW, true, false) => sees(c, b),
                    (MR, false, false) => seen[b] & !seen[c] == 0,
                    (MW, true, true) => position_of(b) < position_of(c) && is_always_seen_with(b, c),
                    (WFR, false, true) => order
                        .iter()
                        .filter(|a| sees(b, **a))
                        .all(|a| position_of(*a) < position_of(c) && is_always_seen_with(*a, c)),
                    _ => true,
                }
            })
        })
    })
}

const GUARANTEE_SETS: [&[Guarantee]; 9] =
    [&[RYW], &[MR], &[MW], &[WFR], &Guarantee::ALL, &[RYW, MR], &[MR, MW], &[MR, WFR], &[MW, WFR]];

/// Turns each read of a register into a read of a list, as a single store would return it, and corrupts some of the lists.
fn convert_to_lists(random: &mut Random, steps: &mut [Step]) {
    let written: Vec<Step> = steps.iter().copied().filter(|step| step.is_write).collect();
    let is_consistent = random.one_in(2);
    for step in steps.iter_mut().filter(|step| !step.is_write) {
        let mut list: Vec<u32> = written.iter().filter(|write| write.key == step.key).map(|write| write.value).collect();
        list.truncate(random.below(list.len() as u64 + 1) as usize);
        if !is_consistent && list.len() > 1 && random.one_in(3) {
            list.swap(0, 1);
        }
        if !is_consistent && !list.is_empty() && random.one_in(4) {
            list.remove(0);
        }
        step.value = list.into_iter().fold(0, |list, value| 10 * list + value);
    }
}

/// Returns `[violations, passes]` for each set of guarantees.
fn compare_with_definition(seeds: std::ops::Range<u64>, reads_lists: bool) -> [[u64; 2]; GUARANTEE_SETS.len()] {
    let mut counts = [[0; 2]; GUARANTEE_SETS.len()];
    for seed in seeds {
        let mut random = Random::new(seed);
        let lengths = *random.pick(&[&[2, 2, 2][..], &[3, 3], &[4, 2], &[2, 3, 1], &[1, 1, 2, 2], &[6], &[2, 2, 3]]);
        let keys = 1 + random.below(2);
        let mut steps = random_steps(&mut random, lengths, keys);
        if reads_lists {
            convert_to_lists(&mut random, &mut steps);
        }
        let text = format_steps(&steps);
        let history = match reads_lists {
            true => {
                let word = |word: &str| if word == "/" { word.to_string() } else { format!("({word})") };
                parse_sessions(Model::ListAppend, &text.split_whitespace().map(word).collect::<Vec<_>>().join(" "))
            }
            false => parse_sessions(Model::MultiRegister, &text),
        };
        for (set, count) in GUARANTEE_SETS.iter().zip(&mut counts) {
            let verdict = judge(&history, set, &mut unlimited_budget()).verdict;
            let expected = satisfies_definition(&steps, reads_lists, set);
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}, {set:?}, {text}: {verdict:?}");
            count[usize::from(expected)] += 1;
        }
    }
    counts
}

#[test]
fn small_histories_agree_with_the_definition() {
    let counts = compare_with_definition(0..effort(200, 2_000), false);
    for (set, count) in GUARANTEE_SETS.iter().zip(counts) {
        // On its own, monotonic writes forbids nothing if every read covers a single key.
        assert!(count[1] > effort(10, 100) && (count[0] > effort(1, 10) || *set == [MW]), "{set:?}: {count:?}");
    }
}

#[test]
fn small_histories_of_lists_agree_with_the_definition() {
    let counts = compare_with_definition(0..effort(100, 2_000), true);
    assert!(counts.iter().flatten().all(|count| *count > effort(5, 100)), "{counts:?}");
}

#[test]
#[ignore = "checks 100,000 histories: scripts/test-thoroughly --oracles"]
fn many_small_histories_agree_with_the_definition() {
    println!("[violation, ok] of {GUARANTEE_SETS:?}: {:?}", compare_with_definition(0..100_000, false));
    println!("of lists: {:?}", compare_with_definition(0..100_000, true));
}

#[test]
fn large_histories_of_a_single_store_pass() {
    let history = crate::causal::tests::single_store_history(7, 1_500, 8);
    let mut budget = Budget::new(200_000_000, 1 << 30);
    assert_verdict(&judge(&history, &Guarantee::ALL, &mut budget).verdict, "ok");
}
