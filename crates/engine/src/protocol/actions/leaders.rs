//! The check that only an announced leader acts as one. Checks of unique leadership look at the announcements
//! ([`Fact::leadership`](crate::Fact::leadership)); with this check, they cover every node that acts as a leader.

use super::{Checker, Reply, entry_of};
use crate::base::fact::Leadership;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::protocol::actor::Actor;
use std::hash::Hasher;
use std::marker::PhantomData;

/// What a node claims by sending a message or a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LeaderClaim {
    /// The node leads: it has announced so, and has neither stepped down nor crashed since. It may have been replaced.
    Leader,
    /// Like [`LeaderClaim::Leader`], and the node has announced this term.
    LeaderOf(u128),
    /// Like [`LeaderClaim::Leader`], and no successor had been elected when the client began the operation. This is the claim of
    /// a reply that relies on a lease. A successor is another node that announces a higher term, or the same term later. For a
    /// message, this is the same as [`LeaderClaim::Leader`].
    LatestLeader,
    /// Like [`LeaderClaim::LatestLeader`], and this many other nodes have sent it a message since the client began the operation.
    /// This is the claim of a reply that relies on a quorum's confirmation: an earlier message cannot rule out a successor.
    ConfirmedBy(u32),
}

/// Marks the messages and replies that only a leader may send.
pub trait LeaderActions<A: Actor>: 'static {
    /// What the sender of `message` claims; `None` if any node may send it.
    fn claim_of_message(_options: &A::Options, _message: &A::Message) -> Option<LeaderClaim> {
        None
    }

    /// What the sender of `reply` claims; `None` if any node may send it.
    fn claim_of_reply(_options: &A::Options, _reply: &Reply<'_, A>) -> Option<LeaderClaim> {
        None
    }
}

pub(super) struct LeaderChecker<L> {
    /// For each node, the leadership that it has announced and not ended.
    tenures: Vec<Option<Tenure>>,
    /// In order of time, the elections whose term was at least that of all earlier ones.
    elections: Vec<Election>,
    /// For each node, when each other node last sent it a message while it led.
    last_sent: Vec<Vec<Option<Time>>>,
    marks: PhantomData<L>,
}

#[derive(Clone, Copy)]
struct Tenure {
    term: u128,
    /// The index in `elections` that the successor has or will have.
    successor_index: usize,
}

#[derive(Clone, Copy)]
struct Election {
    at: Time,
    winner: NodeId,
    term: u128,
}

impl<L> LeaderChecker<L> {
    pub(super) fn new() -> LeaderChecker<L> {
        LeaderChecker { tenures: Vec::new(), elections: Vec::new(), last_sent: Vec::new(), marks: PhantomData }
    }

    #[inline]
    fn check_claim(&self, node: NodeId, claim: LeaderClaim) -> Result<Tenure, String> {
        match (self.tenures.get(node.index()).copied().flatten(), claim) {
            (None, _) => Err("only a leader may, and it has not been elected or has stepped down".to_string()),
            (Some(Tenure { term, .. }), LeaderClaim::LeaderOf(claimed)) if claimed != term => {
                Err(format!("only the leader of term {claimed} may, and it leads term {term}"))
            }
            (Some(tenure), _) => Ok(tenure),
        }
    }
}

impl<A: Actor, L: LeaderActions<A>> Checker<A> for LeaderChecker<L> {
    fn boxed_clone(&self) -> Box<dyn Checker<A>> {
        let (tenures, elections, last_sent) = (self.tenures.clone(), self.elections.clone(), self.last_sent.clone());
        Box::new(LeaderChecker { tenures, elections, last_sent, marks: self.marks })
    }

    fn on_restart(&mut self, node: NodeId, _: usize) {
        *entry_of(&mut self.tenures, node) = None;
    }

    fn on_leadership(&mut self, now: Time, node: NodeId, change: Leadership) {
        *entry_of(&mut self.tenures, node) = match change {
            Leadership::Begins { term } => {
                if self.elections.last().is_none_or(|latest| latest.term <= term) {
                    self.elections.push(Election { at: now, winner: node, term });
                }
                Some(Tenure { term, successor_index: self.elections.partition_point(|election| election.term <= term) })
            }
            Leadership::Ends => None,
        };
    }

    fn check_message(
        &mut self,
        options: &A::Options,
        now: Time,
        from: NodeId,
        to: NodeId,
        message: &A::Message,
    ) -> Result<(), String> {
        if from != to && self.tenures.get(to.index()).is_some_and(Option::is_some) {
            *entry_of(entry_of(&mut self.last_sent, to), from) = Some(now);
        }
        L::claim_of_message(options, message).map_or(Ok(()), |claim| self.check_claim(from, claim).map(drop))
    }

    fn check_reply(&self, options: &A::Options, reply: &Reply<'_, A>) -> Result<(), String> {
        let Some(claim) = L::claim_of_reply(options, reply) else { return Ok(()) };
        let tenure = self.check_claim(reply.from, claim)?;
        if let LeaderClaim::ConfirmedBy(needed) = claim {
            let times = self.last_sent.get(reply.from.index()).into_iter().flatten();
            let count = times.filter(|time| **time >= Some(reply.invoked_at)).count();
            if count < needed as usize {
                let began = reply.invoked_at;
                return Err(format!("it needs {needed} confirmations, and has had {count} since the operation began at {began}"));
            }
        }
        let must_be_latest = matches!(claim, LeaderClaim::LatestLeader | LeaderClaim::ConfirmedBy(_));
        match self.elections.get(tenure.successor_index) {
            Some(&Election { at, winner, .. }) if must_be_latest && winner != reply.from && at < reply.invoked_at => {
                Err(format!("its successor {winner} was elected at {at}, before the operation began at {}", reply.invoked_at))
            }
            _ => Ok(()),
        }
    }

    fn hash_state(&self, hasher: &mut dyn Hasher) {
        for (node, tenure) in self.tenures.iter().enumerate().filter_map(|(node, tenure)| Some((node, (*tenure)?))) {
            hasher.write_usize(node);
            hasher.write_u128(tenure.term);
        }
    }
}
