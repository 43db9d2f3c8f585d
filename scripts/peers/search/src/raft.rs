use crate::model::{Config, Node, Output};

/// Raft on three nodes. Each leader appends one entry, whose value is its term, and sends one entry per message.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Raft {
    term: u8,
    has_voted: bool,
    role: Role,
    log: Vec<u8>,
    commit: u8,
    decided: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RaftBody {
    AskVote { last_term: u8, length: u8 },
    Vote,
    Append { previous: u8, previous_term: u8, entry: u8, commit: u8 },
    Matched(u8),
    Mismatch(u8),
}

impl Raft {
    fn term_at(&self, index: u8) -> u8 {
        if index == 0 { 0 } else { self.log[usize::from(index) - 1] }
    }

    fn append_after(&self, previous: u8) -> (u8, RaftBody) {
        let (previous_term, entry) = (self.term_at(previous), self.term_at(previous + 1));
        (self.term, RaftBody::Append { previous, previous_term, entry, commit: self.commit })
    }

    fn commit_up_to(&mut self, index: u8) {
        self.commit = self.commit.max(index);
        for (slot, term) in self.log.iter().take(usize::from(index)).enumerate() {
            self.decided |= 1 << (8 * slot + usize::from(*term) - 1);
        }
    }
}

impl Node for Raft {
    type Message = (u8, RaftBody);
    const NODES: u8 = 3;

    fn new(_: u8) -> Self {
        Raft { term: 0, has_voted: false, role: Role::Follower, log: Vec::new(), commit: 0, decided: 0 }
    }

    fn starts_armed(id: u8, config: &Config) -> bool {
        config.limits[usize::from(id / 2)] > 0
    }

    fn message(&mut self, id: u8, from: u8, (term, body): Self::Message, out: &mut Output<Self::Message>) {
        if term < self.term {
            return;
        }
        if term > self.term {
            (self.term, self.has_voted, self.role) = (term, false, Role::Follower);
        }
        let own_length = self.log.len() as u8;
        match body {
            RaftBody::AskVote { last_term, length } => {
                let is_current = (last_term, length) >= (self.term_at(own_length), own_length);
                if is_current && !self.has_voted {
                    self.has_voted = true;
                    out.sends.push((from, (term, RaftBody::Vote)));
                }
            }
            RaftBody::Vote if self.role == Role::Candidate => {
                self.role = Role::Leader;
                self.log.push(term);
                out.sends.extend((0..3).filter(|to| *to != id).map(|to| (to, self.append_after(own_length))));
            }
            RaftBody::Append { previous, previous_term, entry, commit } => {
                self.role = Role::Follower;
                if previous > own_length || self.term_at(previous) != previous_term {
                    return out.sends.push((from, (term, RaftBody::Mismatch(previous))));
                }
                if previous == own_length || self.term_at(previous + 1) != entry {
                    self.log.truncate(usize::from(previous));
                    self.log.push(entry);
                }
                self.commit_up_to(commit.min(previous + 1));
                out.sends.push((from, (term, RaftBody::Matched(previous + 1))));
            }
            RaftBody::Matched(index) if self.role == Role::Leader => {
                if self.term_at(index) == term {
                    self.commit_up_to(index);
                }
                if index < own_length {
                    out.sends.push((from, self.append_after(index)));
                }
            }
            RaftBody::Mismatch(previous) if self.role == Role::Leader => out.sends.push((from, self.append_after(previous - 1))),
            _ => {}
        }
    }

    fn timer(&mut self, id: u8, config: &Config, out: &mut Output<Self::Message>) {
        let limit = config.limits[usize::from(id / 2)];
        if self.term < limit {
            (self.term, self.has_voted, self.role) = (self.term + 1, true, Role::Candidate);
            let length = self.log.len() as u8;
            let ask = (self.term, RaftBody::AskVote { last_term: self.term_at(length), length });
            out.sends.extend((0..3).filter(|to| *to != id).map(|to| (to, ask)));
        }
        out.arms_timer = self.term < limit;
    }

    fn decided(&self) -> u64 {
        self.decided
    }

    fn ignores_forever(&self, &(term, body): &Self::Message) -> bool {
        let is_spent = match body {
            RaftBody::AskVote { .. } => self.has_voted,
            RaftBody::Vote => self.role != Role::Candidate,
            _ => false,
        };
        term < self.term || (term == self.term && is_spent)
    }
}
