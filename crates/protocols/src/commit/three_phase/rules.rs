//! The termination rules of three-phase commit, as pure functions of the participants' states. A node that knows the decision
//! responds with the decision instead of its state, so the rules only cover undecided participants.

use super::message::State;

/// What the leader of a termination attempt does after it has collected the states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextStep {
    /// Abort immediately.
    Abort,
    /// Ask the ready participants to precommit, then commit.
    Precommit,
    /// Ask the ready participants to preabort, then abort.
    Preabort,
    /// No decision is possible.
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
/// participant has precommitted, no node can have committed, so abort. Otherwise, precommit the rest and commit.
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
    fn a_fully_connected_leader_is_never_blocked() {
        for participants in 1..=6 {
            for commit_quorum in 1..=participants {
                let quorums = [commit_quorum, participants + 1 - commit_quorum];
                for precommitted in 0..=participants {
                    for preaborted in 0..=participants - precommitted {
                        let ready = participants - precommitted - preaborted;
                        let step = next_step(ready, precommitted, preaborted, quorums);
                        // If a quorum has precommitted (or preaborted), an earlier leader may already have committed (or
                        // aborted), so this leader must choose the same outcome.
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
