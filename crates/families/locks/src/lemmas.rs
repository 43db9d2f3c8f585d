//! The check `lemmas`: the steps on which mutual exclusion relies (Gray and Cheriton 1989, §2 and §5). Each is judged by what the node
//! has received, and by its own clock. So they hold even where a faulty clock or a failover excuses two holders.
//!
//! | a node that | must have |
//! |---|---|
//! | acquires or extends a lease | grants of this very lease from enough servers; it counts from the request, less the drift |
//! | accesses the resource | acquired that lease, and not released it |
//! | grants a lock from its table | seen the release of its last grant, or waited for a whole lease since that or its restart |
//! | grants a token that must rise | sent only lower ones |

use super::clocks::MILLION;
use super::fact::Fact;
use super::holder::servers_per_attempt;
use super::message::{Lease, LeaseId, Message};
use super::options::{Options, RestartPolicy, Service};
use super::renewal::{self, RenewingNode};
use quorate::invariants::{PerNode, Step, require, require_quorum};
use quorate::prelude::*;

pub(super) const CHECK: ActionCheck<RenewingNode> = ActionCheck::invariant::<PerNode<Lemmas>>(
    "lemmas",
    "a holder relies only on grants that it has received, for no longer than its clock allows, and a server keeps its grants",
);

#[derive(Default)]
struct Lemmas {
    attempt: Attempt,
    /// The latest grant of each lock, unless it was released.
    grants: ChunkMap<u32, Grant>,
    highest_sent_tokens: ChunkMap<u32, u64>,
    /// The latest reading of the clock by which leases expire.
    now: i64,
    /// Whether the node has not read that clock since its restart.
    has_restarted: bool,
}

/// The holder's latest request.
#[derive(Default)]
struct Attempt {
    id: Option<LeaseId>,
    requested_at: u64,
    /// For each server, when the holder sent the latest request that the server has granted or renewed.
    starts: ChunkMap<NodeId, u64>,
    is_held: bool,
}

struct Grant {
    id: LeaseId,
    since: i64,
    is_sent: bool,
}

impl Invariant<RenewingNode> for Lemmas {
    fn note(&mut self, step: &Step<'_, RenewingNode>, input: &Input<'_, RenewingNode>) {
        match *input {
            Input::Message(from, renewal::Message::Lock(Message::Granted(lease))) => {
                self.attempt.note_grant(from, lease.id, self.attempt.requested_at);
            }
            Input::Message(from, renewal::Message::Renewed(renewal)) => {
                self.attempt.note_grant(from, renewal.lease.id, renewal.requested_at);
            }
            Input::Message(_, renewal::Message::Lock(Message::Release(lease))) if self.grant_of(lease).is_some() => {
                self.grants.remove(&lease.key);
            }
            Input::Restart { .. } => {
                let keeps_grants = matches!(step.options.service, Service::Single | Service::Redlock(RestartPolicy::Delayed));
                self.grants.retain(|_, grant| keeps_grants && grant.is_sent);
                self.has_restarted = true;
                self.attempt = Attempt::default();
            }
            _ => {}
        }
    }

    fn check_message(&mut self, _: &Step<'_, RenewingNode>, _: NodeId, message: &renewal::Message) -> Result<(), String> {
        let message = match message {
            renewal::Message::Lock(message) => message,
            renewal::Message::Renew(_) => return Ok(()),
            renewal::Message::Renewed(renewal) => {
                let now = self.now;
                self.grant_of(&renewal.lease).into_iter().for_each(|grant| grant.since = now);
                return Ok(());
            }
        };
        match *message {
            Message::Acquire { id, .. } => self.attempt.id = Some(id),
            Message::Release(lease) => self.attempt.is_held &= self.attempt.id != Some(lease.id),
            Message::Read(lease) | Message::Write { lease, .. } => {
                return require(self.attempt.is_held && self.attempt.id == Some(lease.id), "it does not hold this lease");
            }
            Message::Granted(lease) => {
                self.grant_of(&lease).into_iter().for_each(|grant| grant.is_sent = true);
                let highest = self.highest_sent_tokens.entry(lease.key).or_default();
                *highest = lease.token.max(*highest);
            }
            _ => {}
        }
        Ok(())
    }

    fn check_fact(&mut self, step: &Step<'_, RenewingNode>, fact: &Fact) -> Result<(), String> {
        match *fact {
            Fact::Requested { elapsed, .. } => self.attempt = Attempt { requested_at: elapsed, ..Attempt::default() },
            Fact::Acquired { lease, valid_until } => return self.attempt.check_validity(step.options, lease.id, valid_until),
            Fact::ClockRead(clock, now) if clock == step.options.expiry_clock => {
                self.now = now;
                if std::mem::take(&mut self.has_restarted) {
                    self.grants.values_mut().for_each(|grant| grant.since = now);
                }
            }
            Fact::Granted(lease) => return self.check_grant(step.options, lease),
            // The next primary's table replaces this one.
            Fact::Deposed => self.grants.clear(),
            _ => {}
        }
        Ok(())
    }
}

impl Lemmas {
    fn grant_of(&mut self, lease: &Lease) -> Option<&mut Grant> {
        self.grants.get_mut(&lease.key).filter(|grant| grant.id == lease.id)
    }

    fn check_grant(&mut self, options: &Options, lease: Lease) -> Result<(), String> {
        if let Some(highest) = self.highest_sent_tokens.get(&lease.key)
            && matches!(options.service, Service::Single | Service::Raft(_))
        {
            require(lease.token > *highest, format_args!("it has already sent token {highest}"))?;
        }
        // A Raft leader announces a grant only at its commit, when its clock may have been set back.
        if matches!(options.service, Service::Raft(_)) {
            return Ok(());
        }
        let grant = Grant { id: lease.id, since: self.now, is_sent: false };
        let Some(Grant { id, since, .. }) = self.grants.insert(lease.key, grant) else { return Ok(()) };
        let has_expired = self.now - since >= options.lease_duration.cast_signed();
        require(has_expired, format_args!("the lease of {} has neither been released, nor expired on its clock", id.holder))
    }
}

impl Attempt {
    fn note_grant(&mut self, server: NodeId, id: LeaseId, requested_at: u64) {
        if self.id == Some(id) {
            let start = self.starts.entry(server).or_default();
            *start = requested_at.max(*start);
        }
    }

    fn check_validity(&mut self, options: &Options, id: LeaseId, valid_until: u64) -> Result<(), String> {
        self.is_held = true;
        require(self.id == Some(id), "it has since requested another lease")?;
        let quorum = servers_per_attempt(options) / 2 + 1;
        require_quorum(self.starts.len(), quorum, "a grant of this lease")?;
        // At worst, the holder's clock is slow by the drift, and the server's is fast by it.
        let shortest = u128::from(options.lease_duration) * u128::from(MILLION - options.drift_ppm);
        let lasts =
            |start: &&u64| u128::from(valid_until.saturating_sub(**start)) * u128::from(MILLION + options.drift_ppm) <= shortest;
        require(self.starts.values().filter(lasts).count() >= quorum, "the lease may end earlier on the servers' clocks")
    }
}
