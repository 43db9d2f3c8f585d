//! Tests the add-wins check on examples, and on simulated replicas with the right rule and with planted mistakes.

use super::*;
use crate::history::{Init, Model, Outcome};
use crate::testing::{HistoryBuilder, Random, assert_verdict, parse_set_or_counter, unlimited_budget};
use quorate_effort::effort;

fn verdict(history: &History) -> Verdict {
    judge(history, &FinalMarks::new(), &mut unlimited_budget()).verdict
}

#[test]
fn examples_get_their_verdicts() {
    for (lines, expected) in [
        // The removal may or may not have seen the addition.
        (&["0 1-2 add 1", "1 3-4 remove 1", "0 5-6 read 1", "1 5-6 read 1"][..], "ok"),
        (&["0 1-2 add 1", "1 3-4 remove 1", "0 5-6 read", "1 5-6 read"], "ok"),
        (&["0 1-2 add 1", "1 3-4 remove 1"], "unknown: the reads of each process agree"),
        (&["1 1-2 remove 1", "0 3-4 add 1", "2 5-6 read"], "violation: lost: operation 2 (process 2) did not find 1, although"),
        (&["1 1-? remove 1", "0 3-4 add 1", "2 5-6 read"], "ok"),
        (&["0 1-2 add 1", "0 3-4 lacks 1", "0 5-6 add 2"], "violation: lost"),
        // The read after the removal shows that the addition survived it.
        (&["0 1-2 add 1", "1 3-4 remove 1", "1 5-6 has 1", "1 7-8 add 2", "2 9-10 read 2"], "violation: lost"),
        (&["0 1-2 add 1", "0 3-4 remove 1", "1 5-6 read 1"], "violation: resurrected: operation 2 (process 1) found 1"),
        (&["0 1-2 add 1", "1 3-4 read 1", "1 5-6 remove 1", "0 7-8 read 1"], "violation: resurrected"),
        (&["0 1-2 add 1", "1 3-4 read 1", "1 5-? remove 1", "0 7-8 read 1"], "ok"),
        (&["0 1-2 add 1", "2 1-2 add 1", "1 3-4 read 1", "1 5-6 remove 1", "0 7-8 read 1"], "ok"),
        (&["0 1-2 add 1", "1 3-4 read 1,2"], "violation: phantom"),
        (&["0 1-2 add 1", "1 3-4 read 1,1"], "violation: duplicate"),
    ] {
        assert_verdict(&verdict(&parse_set_or_counter(Model::Set, lines)), expected);
    }
    for (lines, expected) in [
        (&["0 1-2 read"][..], "violation: lost"),
        (&["0 1-2 remove 1", "1 3-4 read"], "ok"),
        (&["0 1-2 remove 1", "1 3-4 read 1"], "violation: resurrected"),
    ] {
        let mut history = parse_set_or_counter(Model::Set, lines);
        history.init = Init::Values(vec![history.names.int(1)]);
        assert_verdict(&verdict(&history), expected);
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Rule {
    AddWins,
    /// A removal cancels all additions, as in a two-phase set.
    RemovalIsForever,
    /// An addition survives only if it has seen every removal.
    RemoveWins,
    /// A removal has an effect only at its own replica.
    RemovalStaysLocal,
}

struct Update {
    element: Value,
    is_addition: bool,
    replica: usize,
    /// The updates that the replica had received.
    seen: ChunkSet<usize>,
}

fn is_present(rule: Rule, updates: &[Update], replica: usize, received: &ChunkSet<usize>, element: Value) -> bool {
    let of_kind = |is_addition: bool| {
        received.iter().filter(move |index| (updates[**index].element, updates[**index].is_addition) == (element, is_addition))
    };
    let cancels = |removal: &usize, addition: &usize| match rule {
        Rule::AddWins => updates[*removal].seen.contains(addition),
        Rule::RemovalIsForever => true,
        Rule::RemoveWins => !updates[*addition].seen.contains(removal),
        Rule::RemovalStaysLocal => updates[*removal].seen.contains(addition) && updates[*removal].replica == replica,
    };
    of_kind(true).any(|addition| !of_kind(false).any(|removal| cancels(removal, addition)))
}

/// Runs three replicas, each with one client. Updates arrive in any order, and some get no response.
fn replicated_history(seed: u64, rule: Rule) -> History {
    let mut random = Random::new(seed);
    let mut builder = HistoryBuilder::new(Model::Set);
    let elements = [builder.int(1), builder.int(2)];
    let (mut updates, mut received, mut processes) = (Vec::<Update>::new(), [const { ChunkSet::new() }; 3], [0, 1, 2]);
    let (mut acknowledged, has_flags, count) = (Vec::new(), random.one_in(2), random.within(4, 16));
    for step in 0..count + 3 {
        let is_final = step >= count;
        let replica = if is_final { (step - count) as usize } else { random.below(3) as usize };
        received[replica].extend((0..updates.len()).filter(|index| is_final && acknowledged.contains(index) || random.one_in(4)));
        let has = |element: &Value| is_present(rule, &updates, replica, &received[replica], *element);
        let element = *random.pick(&elements);
        let changed = |has_changed: bool| if has_flags { Answer::Flag(has_changed) } else { Answer::Done };
        let (call, answer) = match if is_final { 0 } else { random.below(6) } {
            0 => (Call::Read, Answer::Values(elements.into_iter().filter(has).collect())),
            1 => (Call::Contains(element), Answer::Flag(has(&element))),
            2 | 3 => (Call::Add(element), changed(!has(&element))),
            _ => (Call::Remove(element), changed(has(&element))),
        };
        let is_unknown = !is_final && random.one_in(12);
        if matches!(call, Call::Add(_)) || matches!(call, Call::Remove(_)) && has(&element) {
            acknowledged.extend((!is_unknown).then_some(updates.len()));
            updates.push(Update { element, is_addition: matches!(call, Call::Add(_)), replica, seen: received[replica].clone() });
            received[replica].insert(updates.len() - 1);
        }
        let outcome = if is_unknown { Outcome::Unknown } else { Outcome::Ok(answer) };
        builder.push(processes[replica], Value::NULL, call, outcome, 2 * step, 2 * step + 1);
        processes[replica] += if is_unknown { 3 } else { 0 };
    }
    builder.finish()
}

#[test]
fn add_wins_replicas_pass_and_other_rules_are_caught() {
    for seed in 0..effort(200, 20_000) {
        let history = replicated_history(seed, Rule::AddWins);
        assert_eq!(verdict(&history), Verdict::Ok, "seed {seed}\n{}", crate::history::write::text(&history));
    }
    for rule in [Rule::RemovalIsForever, Rule::RemoveWins, Rule::RemovalStaysLocal] {
        let caught = (0..effort(100, 1_000))
            .filter(|seed| matches!(verdict(&replicated_history(*seed, rule)), Verdict::Violation(_)))
            .count();
        assert!(caught > effort(3, 30), "{rule:?}: {caught}");
    }
}
