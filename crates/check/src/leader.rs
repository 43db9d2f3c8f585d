//! Checks elections: there is at most one leader per term (election safety; Ongaro and Ousterhout, "In search of an
//! understandable consensus algorithm", USENIX ATC 2014, figure 3), and at most one leader with a valid lease at any time (Gray
//! and Cheriton, "Leases", SOSP 1989). Liveness is not checked.

use crate::exclusion::{HoldInterval, find_overlap};
use crate::verdict::Verdict;
use quorate_collections::{ChunkMap, CompactSort};

/// An observation that a node became leader, or claimed to be the leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Election {
    /// The term, ballot or view.
    pub term: u64,
    pub leader: u32,
    /// When the node became leader, in ns.
    pub time_ns: u64,
}

/// An interval in which a node believed that it was the leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LeadershipBelief {
    pub leader: u32,
    /// The start, in ns of simulated time (not of the node's clock).
    pub from: u64,
    /// The end, in ns, or `None` if the node still believed it when the run ended.
    pub until: Option<u64>,
}

/// Checks that no term has two leaders. The same node may be reported repeatedly for its term.
pub fn judge_terms(elections: &[Election]) -> Verdict {
    let mut leaders: ChunkMap<u64, &Election> = ChunkMap::new();
    for election in elections {
        let first_election = leaders.entry(election.term).or_insert(election);
        if first_election.leader != election.leader {
            return Verdict::Violation(format!(
                "term {} has two leaders: n{} (elected at {}) and n{} (elected at {})",
                election.term, first_election.leader, first_election.time_ns, election.leader, election.time_ns
            ));
        }
    }
    Verdict::Ok
}

/// Checks that no two nodes believed that they were the leader at the same time. A lease may begin at the instant when another
/// ends.
pub fn judge_leases(beliefs: &[LeadershipBelief]) -> Verdict {
    let mut sorted_beliefs: Vec<&LeadershipBelief> = beliefs.iter().collect();
    sorted_beliefs.compact_sort_by_key(|belief| (belief.leader, belief.from));
    // Merge the overlapping leases of each node, which result from early renewal.
    let mut intervals: Vec<HoldInterval> = Vec::new();
    for belief in sorted_beliefs {
        let (holder, from) = (i128::from(belief.leader), i128::from(belief.from));
        let to = belief.until.map_or(i128::MAX, i128::from);
        match intervals.last_mut().filter(|previous| previous.holder == holder && from <= previous.to) {
            Some(previous) => previous.to = previous.to.max(to),
            None => intervals.push(HoldInterval { holder, from, to, id: 0 }),
        }
    }
    match find_overlap(intervals) {
        None => Verdict::Ok,
        Some((first, second)) => Verdict::Violation(format!(
            "two leaders at once: n{} considered itself leader from {}, but so did n{} from {} {}",
            second.holder,
            second.from,
            first.holder,
            first.from,
            if first.to == i128::MAX { "until the end".to_string() } else { format!("until {}", first.to) }
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Random, assert_verdict, test_many_seeds};

    fn check_terms(elections: &[(u64, u32)], expected: &str) {
        let elections: Vec<Election> =
            elections.iter().zip(1..).map(|(&(term, leader), time_ns)| Election { term, leader, time_ns }).collect();
        assert_verdict(&judge_terms(&elections), expected);
    }

    fn check_leases(beliefs: &[(u32, u64, Option<u64>)], expected: &str) {
        let beliefs: Vec<LeadershipBelief> =
            beliefs.iter().map(|&(leader, from, until)| LeadershipBelief { leader, from, until }).collect();
        assert_verdict(&judge_leases(&beliefs), expected);
    }

    #[test]
    fn valid_elections_pass() {
        check_terms(&[], "ok");
        check_terms(&[(1, 0), (2, 1), (2, 1), (5, 0), (4, 2)], "ok");
        check_leases(&[], "ok");
        check_leases(&[(0, 0, Some(5)), (0, 4, Some(9)), (1, 9, None)], "ok");
    }

    #[test]
    fn violations_are_found() {
        check_terms(&[(1, 0), (2, 1), (2, 0)], "violation: term 2 has two leaders: n1 (elected at 2) and n0 (elected at 3)");
        check_leases(
            &[(0, 0, Some(5)), (1, 4, Some(9))],
            "violation: two leaders at once: n1 considered itself leader from 4, but so did n0 from 0 until 5",
        );
        check_leases(
            &[(0, 0, None), (1, 4, Some(9))],
            "violation: two leaders at once: n1 considered itself leader from 4, but so did n0 from 0 until the end",
        );
        check_leases(&[(0, 0, Some(4)), (0, 4, Some(9)), (1, 4, Some(5))], "violation");
    }

    /// Returns the number of violations and of correct cases, first for terms and then for leases.
    fn compare_with_all_pairs(seeds: std::ops::Range<u64>) -> [u64; 4] {
        let mut counts = [0; 4];
        for seed in seeds {
            let mut random = Random::new(seed);
            let elections: Vec<Election> = (0..random.below(6))
                .map(|time_ns| Election { term: random.below(6), leader: random.below(3) as u32, time_ns })
                .collect();
            let have_two_leaders = |a: &Election, b: &Election| a.term == b.term && a.leader != b.leader;
            let expected = !elections.iter().any(|a| elections.iter().any(|b| have_two_leaders(a, b)));
            assert_eq!(judge_terms(&elections) == Verdict::Ok, expected, "seed {seed}: {elections:?}");
            counts[usize::from(expected)] += 1;
            let beliefs: Vec<LeadershipBelief> = (0..random.below(5))
                .map(|_| {
                    let (from, leader) = (random.below(20), random.below(3) as u32);
                    LeadershipBelief { leader, from, until: (!random.one_in(8)).then(|| from + 1 + random.below(6)) }
                })
                .collect();
            let is_leader = |belief: &LeadershipBelief, at: u64| belief.from <= at && belief.until.is_none_or(|until| at < until);
            let expected = (0..30).all(|at| {
                let mut leaders: Vec<u32> =
                    beliefs.iter().filter(|belief| is_leader(belief, at)).map(|belief| belief.leader).collect();
                leaders.dedup();
                leaders.iter().all(|leader| *leader == leaders[0])
            });
            assert_eq!(judge_leases(&beliefs) == Verdict::Ok, expected, "seed {seed}: {beliefs:?}");
            counts[2 + usize::from(expected)] += 1;
        }
        counts
    }

    test_many_seeds!(compare_with_all_pairs, each_count_above 300);
}
