//! Tests the broadcast properties on fixed runs, and on random runs against their definitions.

use super::*;
use crate::testing::{Random, SETTLED, UNSETTLED, assert_verdict, test_many_seeds};

use Property::{Agreement, Causal, Fifo, NoCreation, NoDuplication, Numbers, Prefix, TotalOrder, Validity};

/// Parses events: `a!1` means that process a broadcasts message 1, `a1` that it delivers the message, `a1#7` that it delivers it
/// with number 7. Processes are a, b and c.
fn events(text: &str) -> Vec<Event> {
    let event = |word: &str| {
        let process = u32::from(word.as_bytes()[0] - b'a');
        let (text, number) = word[1..].split_once('#').map_or((&word[1..], None), |(text, number)| (text, number.parse().ok()));
        match text.strip_prefix('!') {
            Some(text) => Event { process, message: text.parse().expect("a number"), action: Action::Broadcast },
            None => Event { process, message: text.parse().expect("a number"), action: Action::Deliver { number } },
        }
    };
    text.split_whitespace().map(event).collect()
}

/// Returns the processes a, b and c. The letters in `crashed` name those that crashed.
fn processes_with_crashed(crashed: &str) -> [Process; 3] {
    [0, 1, 2].map(|process| Process { process, correct: !crashed.contains((b'a' + process as u8) as char) })
}

fn check(property: Property, crashed: &str, text: &str, expected: &str) {
    let run = Run { processes: &processes_with_crashed(crashed), events: &events(text), settled: SETTLED };
    assert_verdict(&judge(&run, &[property]), expected);
}

const ALL: Scope = Scope::All;
const CORRECT: Scope = Scope::Correct;
const ALL_PROPERTIES: [Property; 14] = [
    Validity,
    Agreement(CORRECT),
    Agreement(ALL),
    NoCreation,
    NoDuplication,
    Fifo(CORRECT),
    Fifo(ALL),
    Causal(CORRECT),
    Causal(ALL),
    TotalOrder(CORRECT),
    TotalOrder(ALL),
    Prefix(CORRECT),
    Prefix(ALL),
    Numbers(ALL),
];

#[test]
fn correct_runs_pass() {
    for property in ALL_PROPERTIES {
        check(property, "", "", "ok");
        check(property, "", "a!1 a1#5 b1#5 b!2 b2#6 a2#6 c1#5 c2#6", "ok");
        check(property, "c", "a!1 c!3 a1#5 b1#5 b!2 b2#6 a2#6 c1#5", "ok");
    }
    check(TotalOrder(ALL), "", "a!1 a!2 a!3 a1 a3 b2 b3 c1 c2", "ok");
    let run = Run { processes: &processes_with_crashed(""), events: &events("a!1 b1"), settled: UNSETTLED };
    assert_verdict(&judge(&run, &ALL_PROPERTIES), "unknown: the run ended while deliveries were still pending");
    assert_verdict(&judge(&run, &[NoCreation]), "ok");
}

#[test]
fn violations_are_named() {
    check(Validity, "", "a!1 b1", "violation: validity: n0 broadcast message 1 and never delivered it");
    check(Agreement(CORRECT), "", "a!1 a1 b1", "violation: agreement: n0 delivered message 1, but n2 never did");
    check(Agreement(CORRECT), "a", "a!1 a1", "ok");
    check(Agreement(ALL), "a", "a!1 a1", "violation: agreement: n0 delivered message 1 before it crashed, but n1 never did");
    check(NoCreation, "", "a!1 a1 b2", "violation: no creation: n1 delivered message 2, which was never broadcast");
    check(NoCreation, "", "b1 a!1", "violation: no creation: n1 delivered message 1, which n0 had not yet broadcast");
    let expected = "violation: no duplication: n1 delivered message 1 twice, at positions 1 and 3";
    check(NoDuplication, "", "a!1 a!2 b1 b2 b1", expected);
    check(Fifo(CORRECT), "", "a!1 a!2 b2 b1", "violation: FIFO: n0 broadcast message 1 before 2, but n1 delivered 2 before 1");
    check(Fifo(CORRECT), "", "a!1 a!2 b2", "violation: FIFO: n0 broadcast message 1 before 2, but n1 delivered 2 without 1");
    check(Fifo(CORRECT), "b", "a!1 a!2 b2 b1", "ok");
    check(Fifo(ALL), "b", "a!1 a!2 b2 b1", "violation");
    let expected = "violation: causal order: n1 had delivered message 1 before it broadcast 2, but n2 delivered 2 before 1";
    check(Causal(CORRECT), "", "a!1 b1 b!2 c2 c1", expected);
    let expected = "violation: causal order: n0 had broadcast message 1 before it broadcast 2, but n2 delivered 2 without 1";
    check(Causal(CORRECT), "", "a!1 a!2 c2", expected);
    check(Fifo(ALL), "", "a!1 b1 b!2 c2 c1", "ok");
    let expected = "violation: total order: n1 delivered message 2 before 1, but n0 delivered 1 before 2";
    check(TotalOrder(CORRECT), "", "a!1 b!2 a1 a2 b2 b1", expected);
    check(TotalOrder(CORRECT), "b", "a!1 b!2 a1 a2 b2 b1", "ok");
    check(TotalOrder(ALL), "b", "a!1 b!2 a1 a2 b2 b1", "violation");
    let expected = "violation: prefix: n1 delivered message 2 at position 1, but n0 delivered message 1 there";
    check(Prefix(ALL), "", "a!1 a!2 a1 a2 b2", expected);
    for (text, expected) in [
        ("a!1 a!2 a1#1 b2#1", "n0 gave sequence number 1 to message 1, but n1 gave it to message 2"),
        ("a!1 a1#1 b1#2", "message 1 has sequence number 1 at n0, but 2 at n1"),
        ("a!1 a!2 a1#1 a3#3", "n0 delivered sequence number 3 after a gap; expected 2"),
        ("a1#1 a2#2 b2#2", "n1 delivered sequence number 2 after a gap; expected 1"),
        ("a1#1 a1#1", "n0 delivered sequence number 1 again or out of order; expected 2"),
    ] {
        check(Numbers(ALL), "", text, &format!("violation: numbers: {expected}"));
    }
}

/// Applies the definition of a property to all pairs of events.
fn satisfies_definition(run: &Run<'_>, property: Property) -> bool {
    let events = run.events;
    let is_correct = |process: u32| run.processes.iter().any(|other| other.process == process && other.correct);
    let is_in_scope = |scope: Scope, process: u32| scope == ALL || is_correct(process);
    let all_processes: Vec<u32> = run.processes.iter().map(|process| process.process).collect();
    let processes_in = |scope: Scope| all_processes.iter().copied().filter(move |process| is_in_scope(scope, *process));
    let is_delivery = |index: usize| events[index].action != Action::Broadcast;
    let (deliveries, broadcasts): (Vec<usize>, Vec<usize>) = (0..events.len()).partition(|index| is_delivery(*index));
    let delivery_of = |process: u32, message: u64| {
        deliveries.iter().copied().find(|index| events[*index].process == process && events[*index].message == message)
    };
    let broadcast_of = |message: u64| broadcasts.iter().copied().find(|index| events[*index].message == message);
    // Whether every process in the scope that delivers `after` has delivered `before` first.
    let is_in_order = |scope: Scope, before: u64, after: u64| {
        processes_in(scope).all(|process| {
            delivery_of(process, after).is_none_or(|after| delivery_of(process, before).is_some_and(|before| before < after))
        })
    };
    let number_of = |index: usize| match events[index].action {
        Action::Deliver { number } => number,
        Action::Broadcast => None,
    };
    let delivery_sequence = |process: u32| -> Vec<u64> {
        let own_messages = deliveries.iter().map(|index| (*index, events[*index].message));
        own_messages
            .filter(|(index, message)| delivery_of(process, *message) == Some(*index))
            .map(|(_, message)| message)
            .collect()
    };
    match property {
        Validity => broadcasts.iter().all(|index| {
            !is_correct(events[*index].process) || delivery_of(events[*index].process, events[*index].message).is_some()
        }),
        Agreement(scope) => deliveries.iter().map(|index| events[*index]).all(|delivery| {
            !is_in_scope(scope, delivery.process)
                || processes_in(CORRECT).all(|process| delivery_of(process, delivery.message).is_some())
        }),
        NoCreation => deliveries.iter().all(|index| broadcast_of(events[*index].message).is_some_and(|sent| sent < *index)),
        NoDuplication => {
            deliveries.iter().all(|index| delivery_of(events[*index].process, events[*index].message) == Some(*index))
        }
        Fifo(scope) => broadcasts.iter().all(|a| {
            broadcasts.iter().all(|b| {
                a >= b || events[*a].process != events[*b].process || is_in_order(scope, events[*a].message, events[*b].message)
            })
        }),
        Causal(scope) => {
            // Compute happens-before: the transitive closure of process order and the edges from broadcast to delivery.
            let mut before = vec![vec![false; events.len()]; events.len()];
            for a in 0..events.len() {
                for b in a + 1..events.len() {
                    before[a][b] =
                        events[a].process == events[b].process || broadcast_of(events[b].message) == Some(a) && is_delivery(b);
                }
            }
            for middle in 0..events.len() {
                for a in 0..events.len() {
                    for b in 0..events.len() {
                        before[a][b] |= before[a][middle] && before[middle][b];
                    }
                }
            }
            broadcasts
                .iter()
                .all(|a| broadcasts.iter().all(|b| !before[*a][*b] || is_in_order(scope, events[*a].message, events[*b].message)))
        }
        TotalOrder(scope) => processes_in(scope).all(|p| {
            let messages = delivery_sequence(p);
            processes_in(scope).all(|q| {
                messages.iter().all(|m| {
                    messages.iter().all(|n| match (delivery_of(q, *m), delivery_of(q, *n)) {
                        (Some(m_at_q), Some(n_at_q)) => (delivery_of(p, *m) < delivery_of(p, *n)) == (m_at_q < n_at_q),
                        _ => true,
                    })
                })
            })
        }),
        Prefix(scope) => processes_in(scope).all(|p| {
            processes_in(scope).all(|q| {
                let (messages_of_p, messages_of_q) = (delivery_sequence(p), delivery_sequence(q));
                messages_of_p.starts_with(&messages_of_q) || messages_of_q.starts_with(&messages_of_p)
            })
        }),
        Numbers(scope) => {
            let numbered_deliveries: Vec<usize> = deliveries
                .iter()
                .copied()
                .filter(|index| number_of(*index).is_some() && is_in_scope(scope, events[*index].process))
                .collect();
            let lowest = numbered_deliveries.iter().filter_map(|index| number_of(*index)).min().unwrap_or(0);
            let is_one_to_one = numbered_deliveries.iter().all(|a| {
                numbered_deliveries.iter().all(|b| (number_of(*a) == number_of(*b)) == (events[*a].message == events[*b].message))
            });
            is_one_to_one
                && all_processes.iter().all(|process| {
                    let process_deliveries: Vec<u64> = numbered_deliveries
                        .iter()
                        .filter(|index| events[**index].process == *process)
                        .filter_map(|index| number_of(*index))
                        .collect();
                    process_deliveries.iter().zip(lowest..).all(|(number, expected)| *number == expected)
                })
        }
    }
}

/// Generates a totally ordered run, and then applies up to three random mutations.
fn random_run(seed: u64) -> (Vec<Event>, [Process; 3]) {
    let mut random = Random::new(seed);
    let mut events: Vec<Event> = Vec::new();
    let (mut broadcast_count, mut next_messages) = (0, [0u64; 3]);
    for _ in 0..random.below(16) {
        let process = random.below(3) as u32;
        if broadcast_count < 4 && random.one_in(3) {
            broadcast_count += 1;
            events.push(Event { process, message: broadcast_count, action: Action::Broadcast });
        } else if next_messages[process as usize] < broadcast_count {
            next_messages[process as usize] += 1;
            let message = next_messages[process as usize];
            events.push(Event { process, message, action: Action::Deliver { number: Some(message) } });
        }
    }
    for process in 0..3 {
        if random.one_in(4) {
            continue;
        }
        for message in next_messages[process as usize] + 1..=broadcast_count {
            events.push(Event { process, message, action: Action::Deliver { number: Some(message) } });
        }
    }
    for _ in 0..random.below(4) {
        if events.is_empty() {
            break;
        }
        let index = random.below(events.len() as u64) as usize;
        match random.below(4) {
            0 => drop(events.remove(index)),
            1 => {
                let copy = events[index];
                events.push(copy);
            }
            2 => {
                let event = events.remove(index);
                events.insert(random.below(events.len() as u64 + 1) as usize, event);
            }
            _ => {
                if let Action::Deliver { number } = &mut events[index].action {
                    *number = Some(random.below(5));
                }
            }
        }
    }
    // Keep only the first broadcast of each message.
    let mut seen = ChunkSet::new();
    events.retain(|event| event.action != Action::Broadcast || seen.insert(event.message));
    let processes = [0, 1, 2].map(|process| Process { process, correct: !random.one_in(4) });
    (events, processes)
}

/// Returns two counts for each property: the runs that violate it, and the runs that satisfy it.
fn compare_with_definitions(seeds: std::ops::Range<u64>) -> Vec<u64> {
    let mut counts = [[0; 2]; ALL_PROPERTIES.len()];
    for seed in seeds {
        let (events, processes) = random_run(seed);
        let run = Run { processes: &processes, events: &events, settled: SETTLED };
        for (property, count) in ALL_PROPERTIES.into_iter().zip(&mut counts) {
            // Causality is defined only if each broadcast precedes its deliveries.
            if matches!(property, Causal(_)) && !satisfies_definition(&run, NoCreation) {
                continue;
            }
            let expected = satisfies_definition(&run, property);
            let verdict = judge(&run, &[property]);
            assert_eq!(verdict == Verdict::Ok, expected, "seed {seed}, {property:?}: {verdict:?}, {events:?} {processes:?}");
            count[usize::from(expected)] += 1;
        }
    }
    counts.concat()
}

test_many_seeds!(compare_with_definitions, each_count_above 50);

#[test]
fn a_late_delivery_in_a_long_run_is_found() {
    let processes: Vec<Process> = (0..8).map(|process| Process { process, correct: true }).collect();
    let mut events: Vec<Event> = Vec::new();
    for message in 0..2_000 {
        events.push(Event { process: message as u32 % 8, message, action: Action::Broadcast });
        events.extend((0..8).map(|process| Event { process, message, action: Action::Deliver { number: Some(message) } }));
    }
    let ordered = [Fifo(ALL), Causal(ALL), TotalOrder(ALL), Prefix(ALL)];
    let judge_events =
        |events: &[Event], properties: &[Property]| judge(&Run { processes: &processes, events, settled: SETTLED }, properties);
    assert_verdict(&judge_events(&events, &ALL_PROPERTIES), "ok");
    // Process 3 delivers message 1,000 late, after message 1,008 of the same sender.
    let late_index = events.iter().position(|event| event.process == 3 && event.message == 1_000).expect("a delivery");
    let event = events.remove(late_index);
    let later_index = events.iter().rposition(|event| event.process == 3 && event.message == 1_008).expect("a delivery");
    events.insert(later_index + 1, event);
    for property in ordered {
        let verdict = judge_events(&events, &[property]);
        assert!(verdict.name() == "violation" && verdict.evidence().contains("n3"), "{property:?}: {verdict:?}");
    }
    assert_eq!(judge_events(&events, &[Validity, Agreement(ALL), NoCreation, NoDuplication]), Verdict::Ok);
}
