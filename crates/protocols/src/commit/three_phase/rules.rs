//! The termination rules as pure functions of the participants' states. A node that knows the decision answers with it instead of
//! its state, so known decisions need no rule.

use super::message::State;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextStep {
    Abort,
    /// `Move(true)`: precommit the ready participants, then commit. `Move(false)`: preabort them, then abort.
    Move(bool),
    /// No decision is possible.
    Blocked,
}

fn count(states: &[State], wanted: State) -> usize {
    states.iter().filter(|state| **state == wanted).count()
}

/// The quorum-based rule (Skeen 1982, §4). A commit needs at least one precommitted participant, as proof that all voted yes.
pub fn next_step_by_quorum(states: &[State], [commit_size, abort_size]: [usize; 2]) -> NextStep {
    let [ready, precommitted, preaborted] =
        [State::Ready, State::Precommitted, State::Preaborted].map(|state| count(states, state));
    if precommitted > 0 && precommitted + ready >= commit_size {
        return NextStep::Move(true);
    }
    match preaborted + ready >= abort_size {
        true => NextStep::Move(false),
        false => NextStep::Blocked,
    }
}

/// The rule without quorums (Bernstein, Hadzilacos and Goodman 1987, §7.5, termination rules TR3 and TR4): if no responding
/// participant has precommitted, nobody can have committed, so abort. TR1 and TR2 cover known decisions and are not needed here.
pub fn next_step_by_states(states: &[State]) -> NextStep {
    match count(states, State::Precommitted) {
        _ if states.is_empty() => NextStep::Blocked,
        0 => NextStep::Abort,
        _ => NextStep::Move(true),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Applies the quorum-based rule to the given numbers of participants in each state.
    fn next_step(ready: usize, precommitted: usize, preaborted: usize, quorums: [usize; 2]) -> NextStep {
        let states = [(State::Ready, ready), (State::Precommitted, precommitted), (State::Preaborted, preaborted)];
        let states: Vec<State> = states.into_iter().flat_map(|(state, count)| std::iter::repeat_n(state, count)).collect();
        next_step_by_quorum(&states, quorums)
    }

    #[test]
    fn a_fully_connected_leader_is_never_blocked() {
        for participants in 1..=6 {
            for commit_size in 1..=participants {
                let quorums = [commit_size, participants + 1 - commit_size];
                for precommitted in 0..=participants {
                    for preaborted in 0..=participants - precommitted {
                        let ready = participants - precommitted - preaborted;
                        let step = next_step(ready, precommitted, preaborted, quorums);
                        // If a quorum has precommitted (or preaborted), an earlier leader may already have committed (or
                        // aborted), so this leader must choose the same outcome.
                        if precommitted >= quorums[0] {
                            assert_eq!(step, NextStep::Move(true));
                        } else if preaborted >= quorums[1] {
                            assert_eq!(step, NextStep::Move(false));
                        } else {
                            assert_ne!(
                                step,
                                NextStep::Blocked,
                                "{ready} ready, {precommitted} and {preaborted} of {participants}"
                            );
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
        assert_eq!(next_step(3, 0, 0, [2, 2]), NextStep::Move(false));
        assert_eq!(next_step(1, 1, 0, [2, 2]), NextStep::Move(true));
        assert_eq!(next_step(1, 1, 0, [3, 1]), NextStep::Move(false), "no commit quorum can have formed");
        assert_eq!(next_step_by_states(&[State::Ready, State::Ready]), NextStep::Abort);
        assert_eq!(next_step_by_states(&[State::Ready, State::Precommitted]), NextStep::Move(true));
    }
}
