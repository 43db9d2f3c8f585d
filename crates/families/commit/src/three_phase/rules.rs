//! The termination rules of three-phase commit, which decide a transaction without its coordinator. They are pure functions of
//! the undecided participants' states: *ready* (voted yes), *precommitted* (knows that all voted yes) and *preaborted* (promised
//! never to precommit). A node that knows the decision responds with the decision, so no rule is needed in that case.

use super::message::State;

/// What the node that leads the termination does after it has collected the states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextStep {
    /// Abort immediately.
    Abort,
    /// Ask the ready participants to precommit, then commit.
    Precommit,
    /// Ask the ready participants to preabort, then abort.
    Preabort,
    /// Too few participants have responded to decide.
    Blocked,
}

/// The rule of Skeen ("A quorum-based commit protocol", 1982, §4). A commit needs at least one precommitted participant, as proof
/// that all voted yes.
pub fn next_step_with_quorum(states: &[State], [commit_quorum, abort_quorum]: [usize; 2]) -> NextStep {
    let count = |wanted: State| states.iter().filter(|state| **state == wanted).count();
    let [ready, precommitted, preaborted] = [State::Ready, State::Precommitted, State::Preaborted].map(count);
    if precommitted > 0 && precommitted + ready >= commit_quorum {
        return NextStep::Precommit;
    }
    if preaborted + ready >= abort_quorum { NextStep::Preabort } else { NextStep::Blocked }
}

/// The rule without quorums (Bernstein, Hadzilacos and Goodman 1987, §7.5, termination rules TR3 and TR4): if no responding
/// participant has precommitted, no node can have committed, so abort. Otherwise, precommit the other participants and commit.
pub fn next_step_without_quorum(states: &[State]) -> NextStep {
    match states {
        [] => NextStep::Blocked,
        _ if states.contains(&State::Precommitted) => NextStep::Precommit,
        _ => NextStep::Abort,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies the quorum-based rule to the given numbers of participants in each state.
    fn next_step(ready: usize, precommitted: usize, preaborted: usize, quorums: [usize; 2]) -> NextStep {
        let states = [(State::Ready, ready), (State::Precommitted, precommitted), (State::Preaborted, preaborted)];
        let states: Vec<State> = states.into_iter().flat_map(|(state, count)| std::iter::repeat_n(state, count)).collect();
        next_step_with_quorum(&states, quorums)
    }

    #[test]
    fn a_leader_that_reaches_all_participants_is_never_blocked() {
        for participant_count in 1..=6 {
            for commit_quorum in 1..=participant_count {
                let quorums = [commit_quorum, participant_count + 1 - commit_quorum];
                for precommitted in 0..=participant_count {
                    for preaborted in 0..=participant_count - precommitted {
                        let ready = participant_count - precommitted - preaborted;
                        let step = next_step(ready, precommitted, preaborted, quorums);
                        // If a commit quorum has precommitted, an earlier leader may have committed, so this leader must commit
                        // too. The same holds for an abort quorum and aborts.
                        if precommitted >= quorums[0] {
                            assert_eq!(step, NextStep::Precommit);
                        } else if preaborted >= quorums[1] {
                            assert_eq!(step, NextStep::Preabort);
                        } else {
                            assert_ne!(step, NextStep::Blocked, "{:?}", (ready, precommitted, preaborted));
                        }
                    }
                }
            }
        }
    }

    #[test]
    fn minorities_wait_and_commits_need_a_precommit() {
        assert_eq!(next_step(1, 0, 0, [2, 2]), NextStep::Blocked);
        assert_eq!(next_step(0, 1, 0, [2, 2]), NextStep::Blocked);
        assert_eq!(next_step(3, 0, 0, [2, 2]), NextStep::Preabort);
        assert_eq!(next_step(1, 1, 0, [2, 2]), NextStep::Precommit);
        assert_eq!(next_step(1, 1, 0, [3, 1]), NextStep::Preabort, "no commit quorum can have formed");
        assert_eq!(next_step_without_quorum(&[State::Ready, State::Ready]), NextStep::Abort);
        assert_eq!(next_step_without_quorum(&[State::Ready, State::Precommitted]), NextStep::Precommit);
    }
}
