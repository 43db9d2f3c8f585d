//! The lemmas of a follower. It acknowledges only an entry that the leader of its current term has sent, and that its disk has with
//! the same term. By Log Matching, its log is then the leader's up to that entry. It commits only what the leader has announced
//! as committed, and only as far as their logs are known to match.

use super::stored_log::StoredLog;
use crate::raft::log::{Index, Term};
use crate::raft::message::Append;
use quorate::invariants::require;

/// The appends that a server has received since its start, except those of outdated leaders.
#[derive(Default)]
pub(super) struct Offers {
    /// The highest term of an append.
    term: Term,
    /// The highest index in an append of `term`.
    end_max: Index,
    /// In ascending order of the leaders' terms.
    ends: Vec<Ends>,
    /// How far the latest append allows the server to commit.
    commit_max: Index,
}

/// The last entries of one leader's appends that have one term. Terms never fall along a log, so the entries between have it too.
struct Ends {
    leader_term: Term,
    entry_term: Term,
    first: Index,
    last: Index,
}

impl Offers {
    #[inline]
    pub(super) fn note_append(&mut self, stored_term: Term, append: &Append, tolerates_reordering: bool) {
        if append.term < self.term.max(stored_term) {
            self.commit_max = 0;
            return;
        }
        let end = append.previous.index + append.entries.0.len() as Index;
        self.end_max = if append.term == self.term { self.end_max.max(end) } else { end };
        self.term = append.term;
        // An append may fill the gap before others that have overtaken it.
        self.commit_max = append.commit.min(if tolerates_reordering { self.end_max } else { end });
        let entry_term = append.entries.0.last().map_or(append.previous.term, |entry| entry.term);
        let mut of_leader = self.ends.iter_mut().rev().take_while(|ends| ends.leader_term == append.term);
        match of_leader.find(|ends| ends.entry_term == entry_term) {
            Some(ends) => {
                ends.first = ends.first.min(end);
                ends.last = ends.last.max(end);
            }
            None => self.ends.push(Ends { leader_term: append.term, entry_term, first: end, last: end }),
        }
    }

    #[inline]
    pub(super) fn check_acknowledgement(&self, log: &StoredLog, term: Term, index: Index) -> Result<(), String> {
        let covers = |ends: &&Ends| ends.leader_term == term && (ends.first..=ends.last).contains(&index);
        let Some(Ends { entry_term, .. }) = self.ends.iter().rfind(covers) else {
            return Err(format!("no leader that it may follow has sent it entry {index} in term {term}"));
        };
        // A snapshot has only committed entries, which every later leader has too.
        let is_stored = log.term_at(index) == Some(*entry_term) || log.is_in_snapshot(index);
        require(is_stored, format_args!("its disk lacks the leader's entry {index}, of term {entry_term}"))
    }

    #[inline]
    pub(super) fn check_commit(&self, index: Index) -> Result<(), String> {
        let limit = self.commit_max;
        require(
            index <= limit,
            format_args!("the leader's append shows only the entries up to {limit} to be committed and equal"),
        )
    }
}
