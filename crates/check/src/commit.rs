//! Checks atomic commitment by the five conditions of Bernstein, Hadzilacos and Goodman ("Concurrency Control and Recovery in
//! Database Systems", 1987, §7.3):
//!
//! - **AC1** all processes that reach a decision reach the same one;
//! - **AC2** a process cannot reverse its decision, not even after a restart;
//! - **AC3** commit is decided only if all participants voted yes;
//! - **AC4** if there are no failures and all participants voted yes, the decision is commit;
//! - **AC5** once all failures are repaired for long enough, all processes decide.
//!
//! AC1 to AC3 are checked at each decision, so a commit before the last vote violates AC3. AC4 is checked if a process decided.
//! AC5 is checked only if the run is `settled`, and only for processes that are up at the end. Votes must not change either,
//! because AC3 relies on them. Latency and durability are not checked. The check runs in O(n log n) time.

use crate::verdict::Verdict;
use quorate_collections::ChunkMap;

/// A vote or decision of a process in a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Event {
    pub process: u32,
    /// Increases with each restart of the process.
    pub incarnation: u32,
    pub time_ns: u64,
    pub action: Action,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    Vote {
        yes: bool,
    },
    /// The process decided, or acted on a decision.
    Decide {
        /// Whether the decision was commit (otherwise abort).
        commit: bool,
    },
}

/// The observations of one transaction.
#[derive(Clone, Copy, Debug)]
pub struct Transaction<'a> {
    /// Identifies the transaction in violation messages.
    pub name: &'a str,
    pub participants: &'a [u32],
    /// The processes that must eventually decide: the participants and coordinators that are up at the end.
    pub live: &'a [u32],
    /// The votes and decisions, sorted by time.
    pub events: &'a [Event],
    /// Whether there was any failure: a crash, a lost or late message, a timeout.
    pub had_failures: bool,
    /// Whether all failures have been repaired for long enough.
    pub settled: bool,
}

/// Checks the conditions AC1 to AC5 for one transaction.
pub fn judge(transaction: &Transaction<'_>) -> Verdict {
    let name = transaction.name;
    // Track each process's first vote and first decision, and the earliest decision overall. The flag means "yes" or "commit".
    let mut votes: ChunkMap<u32, (bool, &Event)> = ChunkMap::new();
    let mut decisions: ChunkMap<u32, (bool, &Event)> = ChunkMap::new();
    let mut first_decision: Option<(bool, &Event)> = None;
    for event in transaction.events {
        match event.action {
            Action::Vote { yes } => {
                let (first_vote, first_event) = *votes.entry(event.process).or_insert((yes, event));
                if first_vote != yes {
                    return Verdict::Violation(format!(
                        "{name}: n{} voted {} at {} and {} at {}",
                        event.process,
                        describe_vote(first_vote),
                        first_event.time_ns,
                        describe_vote(yes),
                        event.time_ns
                    ));
                }
            }
            Action::Decide { commit } => {
                if let Some(evidence) = check_decision(transaction, &votes, &mut decisions, first_decision, commit, event) {
                    return Verdict::Violation(format!("{name}: {evidence}"));
                }
                first_decision.get_or_insert((commit, event));
            }
        }
    }
    check_end(transaction, &votes, &decisions)
}

/// Checks AC1 to AC3 at a decision. Returns the evidence of a violation.
fn check_decision<'a>(
    transaction: &Transaction<'_>,
    votes: &ChunkMap<u32, (bool, &Event)>,
    decisions: &mut ChunkMap<u32, (bool, &'a Event)>,
    earliest_decision: Option<(bool, &Event)>,
    commit: bool,
    event: &'a Event,
) -> Option<String> {
    let &Event { process, time_ns, incarnation, .. } = event;
    let decision = describe_decision(commit);
    let (own_first_decision, own_first_event) = *decisions.entry(process).or_insert((commit, event));
    if own_first_decision != commit {
        let restart_note = match incarnation.wrapping_sub(own_first_event.incarnation) {
            0 => String::new(),
            1 => ", after a restart".to_string(),
            count => format!(", after {count} restarts"),
        };
        return Some(format!(
            "AC2: n{process} decided to {} at {} and to {decision} at {time_ns}{restart_note}",
            describe_decision(own_first_decision),
            own_first_event.time_ns
        ));
    }
    if let Some((first_decision, first_event)) = earliest_decision.filter(|(earlier, _)| *earlier != commit) {
        return Some(format!(
            "AC1: n{} decided to {} at {}, but n{process} decided to {decision} at {time_ns}",
            first_event.process,
            describe_decision(first_decision),
            first_event.time_ns
        ));
    }
    if !commit {
        return None;
    }
    let without_yes_vote =
        transaction.participants.iter().find(|participant| votes.get(participant).is_none_or(|(yes, _)| !yes))?;
    let vote_description = if votes.contains_key(without_yes_vote) { "had voted no" } else { "had not voted" };
    Some(format!("AC3: n{process} decided to commit at {time_ns}, but n{without_yes_vote} {vote_description}"))
}

/// Checks AC4 and AC5 after the last event.
fn check_end(
    transaction: &Transaction<'_>,
    votes: &ChunkMap<u32, (bool, &Event)>,
    decisions: &ChunkMap<u32, (bool, &Event)>,
) -> Verdict {
    let name = transaction.name;
    let all_voted_yes = transaction.participants.iter().all(|participant| votes.get(participant).is_some_and(|(yes, _)| *yes));
    if all_voted_yes
        && !transaction.had_failures
        && let Some((process, (_, event))) = decisions.iter().find(|(_, (commit, _))| !commit)
    {
        return Verdict::Violation(format!(
            "{name}: AC4: there were no failures and all voted yes, but n{process} decided to abort at {}",
            event.time_ns
        ));
    }
    let undecided = transaction.live.iter().filter(|process| !decisions.contains_key(process));
    let undecided = undecided.map(|process| format!("n{process}")).collect::<Vec<_>>().join(", ");
    match (undecided.is_empty(), transaction.settled) {
        (true, _) => Verdict::Ok,
        (false, true) => Verdict::Violation(format!("{name}: AC5: {undecided} never decided")),
        (false, false) => {
            Verdict::Unknown(format!("{name}: {undecided} had not decided when the run ended, but the run had not settled"))
        }
    }
}

fn describe_vote(yes: bool) -> &'static str {
    if yes { "yes" } else { "no" }
}

fn describe_decision(commit: bool) -> &'static str {
    if commit { "commit" } else { "abort" }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Random, assert_verdict, test_many_seeds};

    /// Parses a list of events. For process 1, `1y` and `1n` are votes, `1c` and `1a` are commit and abort decisions, and `1r` is
    /// a restart.
    fn events(text: &str) -> Vec<Event> {
        let mut incarnations = [0; 10];
        let mut events = Vec::new();
        for (word, time_ns) in text.split_whitespace().zip(1..) {
            let process = u32::from(word.as_bytes()[0] - b'0');
            let action = match word.as_bytes()[1] {
                b'y' => Action::Vote { yes: true },
                b'n' => Action::Vote { yes: false },
                b'c' => Action::Decide { commit: true },
                b'a' => Action::Decide { commit: false },
                _ => {
                    incarnations[process as usize] += 1;
                    continue;
                }
            };
            events.push(Event { process, incarnation: incarnations[process as usize], time_ns, action });
        }
        events
    }

    /// Asserts the verdict for coordinator 0 and participants 1 and 2, all of which are up. The words "failures" and "settled" in
    /// `circumstances` set the corresponding flags.
    fn check(text: &str, circumstances: &str, expected: &str) {
        let transaction = Transaction {
            name: "t7",
            participants: &[1, 2],
            live: &[0, 1, 2],
            events: &events(text),
            had_failures: circumstances.contains("failures"),
            settled: circumstances.contains("settled"),
        };
        assert_verdict(&judge(&transaction), expected);
    }

    #[test]
    fn correct_transactions_pass() {
        check("1y 2y 0c 1c 2c", "settled", "ok");
        check("1y 2n 2a 0a 1a", "settled", "ok");
        check("1y 2y 0a 1a 2a", "failures, settled", "ok");
        check("0a 1a 2a", "failures, settled", "ok");
        check("1y 2y 0c 1c 1r 1c 2c", "failures, settled", "ok");
        check("1y 2y 0c", "", "unknown: t7: n1, n2 had not decided when the run ended");
    }

    #[test]
    fn violations_name_the_broken_condition() {
        check("1y 2y 0c 1c 2a", "failures", "violation: t7: AC1: n0 decided to commit at 3, but n2 decided to abort at 5");
        let expected = "violation: t7: AC2: n0 decided to commit at 3 and to abort at ";
        check("1y 2y 0c 0a", "failures", &format!("{expected}4"));
        check("1y 2y 0c 0r 0a", "failures", &format!("{expected}5, after a restart"));
        check("1y 2y 0c 0r 0r 0a", "failures", &format!("{expected}6, after 2 restarts"));
        check("1y 0c 2y", "", "violation: t7: AC3: n0 decided to commit at 2, but n2 had not voted");
        check("1y 2n 0c", "", "violation: t7: AC3: n0 decided to commit at 3, but n2 had voted no");
        let expected = "violation: t7: AC4: there were no failures and all voted yes, but n0 decided to abort at 3";
        check("1y 2y 0a 1a 2a", "", expected);
        check("1y 2y 0c 2c", "failures, settled", "violation: t7: AC5: n1 never decided");
        check("1y 2y 1n", "failures", "violation: t7: n1 voted yes at 1 and no at 3");
    }

    /// Checks each condition separately over all pairs of events. Returns whether each is violated: AC1 and AC2 together, AC3,
    /// AC4, AC5, and that votes do not change.
    fn find_violations(transaction: &Transaction<'_>) -> Vec<bool> {
        let events = transaction.events;
        let commits = |event: &Event| event.action == Action::Decide { commit: true };
        let aborts = |event: &Event| event.action == Action::Decide { commit: false };
        let votes = |event: &Event, yes: bool| event.action == Action::Vote { yes };
        let all_voted_yes = |time_ns: u64| {
            transaction.participants.iter().all(|participant| {
                events.iter().any(|event| event.process == *participant && event.time_ns < time_ns && votes(event, true))
            })
        };
        let has_both = |first: &dyn Fn(&Event) -> bool, second: &dyn Fn(&Event) -> bool| {
            events.iter().any(|a| events.iter().any(|b| a.process == b.process && first(a) && second(b)))
        };
        let has_decided =
            |process: &u32| events.iter().any(|event| event.process == *process && (commits(event) || aborts(event)));
        vec![
            events.iter().any(commits) && events.iter().any(aborts),
            events.iter().any(|event| commits(event) && !all_voted_yes(event.time_ns)),
            !transaction.had_failures && all_voted_yes(u64::MAX) && events.iter().any(aborts),
            transaction.settled && !transaction.live.iter().all(has_decided),
            has_both(&|event| votes(event, true), &|event| votes(event, false)),
        ]
    }

    /// Returns the number of violations, correct transactions and unknown verdicts.
    fn compare_with_conditions(seeds: std::ops::Range<u64>) -> [u64; 3] {
        let mut counts = [0; 3];
        for seed in seeds {
            let mut random = Random::new(seed);
            let (had_failures, settled) = (random.one_in(2), random.one_in(2));
            let text = if random.one_in(2) { "1y 2y 0c 1c 2c" } else { "2n 1y 0a 2a 1a" };
            let mut events = events(text);
            for _ in 0..random.below(4) {
                let position = random.below(events.len() as u64) as usize;
                match random.below(3) {
                    0 if events.len() > 1 => drop(events.remove(position)),
                    1 => {
                        let event = events.remove(position);
                        events.insert(random.below(events.len() as u64 + 1) as usize, event);
                    }
                    _ => {
                        let yes = random.one_in(2);
                        let action = if random.one_in(2) { Action::Vote { yes } } else { Action::Decide { commit: yes } };
                        events[position].action = action;
                    }
                }
            }
            events.iter_mut().zip(1..).for_each(|(event, time_ns)| event.time_ns = time_ns);
            let live = *random.pick(&[&[0, 1, 2][..], &[1, 2]]);
            let transaction = Transaction { name: "t", participants: &[1, 2], live, events: &events, had_failures, settled };
            let expected = find_violations(&transaction);
            let verdict = judge(&transaction);
            let is_violation = matches!(verdict, Verdict::Violation(_));
            assert_eq!(is_violation, expected.contains(&true), "seed {seed}: {events:?}, {expected:?}, {verdict:?}");
            counts[match verdict {
                Verdict::Violation(_) => 0,
                Verdict::Ok => 1,
                Verdict::Unknown(_) | Verdict::NotJudged(_) => 2,
            }] += 1;
        }
        counts
    }

    test_many_seeds!(compare_with_conditions, each_count_above 30);
}
