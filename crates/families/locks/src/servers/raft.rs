//! A server of `raft-lock`. Each lock is a register in the state machine of an embedded [`Raft`](EmbeddedRaft). The leader updates registers by
//! compare-and-set, so an update based on stale state fails, and fencing tokens increase regardless of clocks.
//!
//! The log contains no timestamps. Each server starts timing a lease when it applies the grant. The holder started timing
//! earlier, when sending the request, so the lease cannot expire at a server before it expires at the holder. A renewal
//! changes the register too, so every server starts timing again, and a competing grant fails.

use super::{has_lease_expired, lease_start_time};
use crate::fact::Fact;
use crate::message::{Lease, LeaseId, Message, Record};
use crate::node::{Ctx, Node};
use crate::options::{Mistake, RaftOptions, Service};
use crate::renewal::Renewal;
use quorate::machine::{Request, Response};
use quorate::prelude::*;
use quorate_consensus::raft::embedded::EmbeddedRaft;
use quorate_consensus::raft::message as raft;

/// A Raft operation id holds the proposal number in this many low bits, and the leader's term in the remaining bits.
const PROPOSAL_BITS: u32 = 20;

/// A [`LockRegister`] counts the renewals of a lease from this bit upwards. Tokens are below 2^32, like operation ids.
const RENEWAL_SHIFT: u32 = 40;

/// Encodes a lock as twice the token of the latest grant, plus 1 while the lock is held, plus the count of renewals.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct LockRegister(u64);

impl LockRegister {
    fn held(token: u64) -> LockRegister {
        LockRegister(2 * token + 1)
    }

    fn released(token: u64) -> LockRegister {
        LockRegister(2 * token)
    }

    fn token(self) -> u64 {
        self.0 % (1 << RENEWAL_SHIFT) / 2
    }

    fn renewed(self) -> LockRegister {
        LockRegister(self.0.wrapping_add(1 << RENEWAL_SHIFT))
    }

    fn is_held(self) -> bool {
        self.0 % 2 == 1
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct RaftServer {
    raft: EmbeddedRaft,
    /// Per key: the current register, and the time on this server's clock at which Raft applied that value.
    registers: ChunkMap<u32, (LockRegister, i64)>,
    /// `None` unless this server is the Raft leader.
    leader_state: Option<LeaderState>,
    /// The renewals that Raft has applied, and that this server has yet to confirm.
    pub(crate) committed_renewals: Vec<Renewal>,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct LeaderState {
    term: u64,
    proposal_count: u32,
    /// The proposed grants that are not applied yet, in log order.
    proposed_grants: ChunkMap<OpId, Lease>,
    /// Per key: the proposed renewal that is not applied yet.
    proposed_renewals: ChunkMap<u32, (OpId, Renewal)>,
    /// Per key: the token of the latest proposed release. Lets the leader propose the next grant before the release is
    /// committed.
    released_tokens: ChunkMap<u32, u64>,
    /// For [`Mistake::NewLeaderIgnoresLeases`]: the keys for which this leader has proposed a grant.
    keys_granted: ChunkSet<u32>,
}

impl RaftServer {
    pub(crate) fn new(node: NodeId, node_count: u32, options: &RaftOptions) -> RaftServer {
        RaftServer {
            raft: EmbeddedRaft::new(node, node_count, &options.0),
            registers: ChunkMap::new(),
            leader_state: None,
            committed_renewals: Vec::new(),
        }
    }

    pub(crate) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        self.raft.recover(ctx, records, |record| if let Record::Raft(inner) = record { Some(inner) } else { None });
        self.follow_raft(ctx);
    }

    pub(crate) fn handle_message(&mut self, ctx: &mut Ctx<'_>, from: NodeId, message: Message) {
        match message {
            Message::Raft(inner) => {
                self.raft.message(ctx, from, inner);
                self.follow_raft(ctx);
            }
            Message::Acquire { key, id } => self.handle_acquire(ctx, key, id),
            Message::Release(lease) => self.handle_release(ctx, lease),
            _ => {}
        }
    }

    /// Proposes a grant if the lock is free or its lease has expired.
    fn handle_acquire(&mut self, ctx: &mut Ctx<'_>, key: u32, id: LeaseId) {
        let Some(leader_state) = &mut self.leader_state else {
            return ctx.send(id.holder, Message::NotLeader { id, leader: self.raft.server().leader() });
        };
        // If a grant is already proposed, a second compare-and-set would fail, so answer `Busy`. Ignore a duplicate of the
        // proposed request, which is answered once the grant is applied.
        if let Some(proposed) = leader_state.proposed_grants.values().find(|lease| lease.key == key) {
            if proposed.id != id {
                ctx.send(id.holder, Message::Busy(id));
            }
            return;
        }
        let current = self.registers.get(&key).map(|&(register, applied_at)| {
            let is_released = leader_state.released_tokens.get(&key) == Some(&register.token());
            (if is_released { LockRegister::released(register.token()) } else { register }, applied_at)
        });
        let ignores_lease = ctx.options().has_mistake(Mistake::NewLeaderIgnoresLeases) && leader_state.keys_granted.insert(key);
        if current.is_some_and(|(register, applied_at)| register.is_held() && !has_lease_expired(ctx, applied_at))
            && !ignores_lease
        {
            return ctx.send(id.holder, Message::Busy(id));
        }
        let expected = current.map(|(register, _)| register);
        let lease = Lease { key, id, token: expected.map_or(0, LockRegister::token) + 1 };
        let Some(operation) = leader_state.take_operation_id(ctx) else { return ctx.send(id.holder, Message::Busy(id)) };
        leader_state.proposed_grants.insert(operation, lease);
        if ctx.options().has_mistake(Mistake::GrantBeforeCommit) {
            ctx.send(id.holder, Message::Granted(lease));
        }
        self.propose(ctx, operation, key, expected, LockRegister::held(lease.token));
    }

    fn handle_release(&mut self, ctx: &mut Ctx<'_>, Lease { key, token, .. }: Lease) {
        if let Some((held, _)) = self.held_register(key, token)
            && let Some(leader_state) = &mut self.leader_state
            && let Some(operation) = leader_state.take_operation_id(ctx)
        {
            leader_state.released_tokens.insert(key, token);
            let expected = if leader_state.proposed_renewals.contains_key(&key) { held.renewed() } else { held };
            self.propose(ctx, operation, key, Some(expected), LockRegister::released(token));
        }
    }

    /// Proposes to start a lease again, unless it has expired or another renewal is under way.
    pub(crate) fn propose_renewal(&mut self, ctx: &mut Ctx<'_>, renewal: Renewal) {
        let Lease { key, token, .. } = renewal.lease;
        if let Some((held, applied_at)) = self.held_register(key, token)
            && let Some(leader_state) = &mut self.leader_state
            && !leader_state.proposed_renewals.contains_key(&key)
            && !has_lease_expired(ctx, applied_at)
            && let Some(operation) = leader_state.take_operation_id(ctx)
        {
            leader_state.proposed_renewals.insert(key, (operation, renewal));
            self.propose(ctx, operation, key, Some(held), held.renewed());
        }
    }

    /// The entry of `registers`, if this server leads, the lease with `token` holds the lock, and no release is proposed.
    fn held_register(&self, key: u32, token: u64) -> Option<(LockRegister, i64)> {
        let is_released = self.leader_state.as_ref()?.released_tokens.get(&key) == Some(&token);
        self.registers.get(&key).copied().filter(|(register, _)| register.is_held() && register.token() == token && !is_released)
    }

    fn propose(&mut self, ctx: &mut Ctx<'_>, operation: OpId, key: u32, expected: Option<LockRegister>, new: LockRegister) {
        let request = Request::Cas { key, expected: expected.map(|register| register.0), value: new.0 };
        self.raft.propose(ctx, operation, request);
        self.follow_raft(ctx);
    }

    pub(crate) fn handle_timer(&mut self, ctx: &mut Ctx<'_>, timer: raft::Timer) {
        self.raft.timer(ctx, timer);
        self.follow_raft(ctx);
    }

    pub(crate) fn handle_synced(&mut self, ctx: &mut Ctx<'_>, upto: u64) {
        self.raft.synced(ctx, upto);
        self.follow_raft(ctx);
    }

    /// Processes newly applied entries and any change of leadership, after an event of Raft.
    fn follow_raft(&mut self, ctx: &mut Ctx<'_>) {
        self.update_registers(ctx);
        self.answer_applied_grants(ctx);
        self.collect_applied_renewals();
        // A deposed leader forgets its proposals. If such a grant is committed later, the lease expires unused.
        let term = self.raft.server().leading_term();
        if term != self.leader_state.as_ref().map(|leader_state| leader_state.term) {
            self.leader_state = term.map(|term| LeaderState { term, ..LeaderState::default() });
        }
    }

    /// Copies changed registers from Raft's state machine, and starts timing their leases.
    fn update_registers(&mut self, ctx: &mut Ctx<'_>) {
        if !self.raft.take_change() {
            return;
        }
        let mut copies = self.registers.iter().peekable();
        let changed = self.raft.server().machine().registers().filter(|(key, value)| {
            while copies.next_if(|(other, _)| *other < key).is_some() {}
            copies.next_if(|(other, _)| *other == key).is_none_or(|(_, (register, _))| register.0 != *value)
        });
        for (key, value) in changed.collect::<Vec<_>>() {
            let register = LockRegister(value);
            self.registers.insert(key, (register, lease_start_time(ctx)));
            // A renewal from an earlier term may have made a proposed release fail.
            if let Some(leader_state) = self.leader_state.as_mut().filter(|_| register.is_held()) {
                leader_state.released_tokens.remove(&key);
            }
        }
    }

    /// Tells holders the outcome of the proposed grants that Raft has applied.
    fn answer_applied_grants(&mut self, ctx: &mut Ctx<'_>) {
        let Some(leader_state) = &mut self.leader_state else { return };
        while let Some(entry) = leader_state.proposed_grants.first_entry()
            && let Some(response) = self.raft.server().machine().cached_response(*entry.key())
        {
            let lease = entry.remove();
            if *response == Response::Swapped {
                ctx.fact(Fact::Granted(lease));
                ctx.send(lease.id.holder, Message::Granted(lease));
            } else {
                ctx.send(lease.id.holder, Message::Busy(lease.id));
            }
        }
    }

    fn collect_applied_renewals(&mut self) {
        let Some(leader_state) = &mut self.leader_state else { return };
        leader_state.proposed_renewals.retain(|_, (operation, renewal)| {
            let response = self.raft.server().machine().cached_response(*operation);
            self.committed_renewals.extend((response == Some(&Response::Swapped)).then_some(*renewal));
            response.is_none()
        });
    }

    pub(crate) fn summary(&self) -> StateSummary {
        self.raft.server().summary()
    }
}

impl LeaderState {
    fn take_operation_id(&mut self, ctx: &mut Ctx<'_>) -> Option<OpId> {
        let id = self.next_operation_id();
        if id.is_none() {
            quorate_engine::counters::exhaust(ctx, "ids for proposals");
        }
        id
    }

    /// Returns a new Raft operation id, made of the term and a counter. A term has only one leader, so the id is unique. Returns
    /// `None` if either part overflows: after 4,095 terms, or after about a million proposals in one term.
    fn next_operation_id(&mut self) -> Option<OpId> {
        let count = self.proposal_count + 1;
        if self.term >> (32 - PROPOSAL_BITS) != 0 || count >> PROPOSAL_BITS != 0 {
            return None;
        }
        self.proposal_count = count;
        Some(OpId((self.term as u32) << PROPOSAL_BITS | count))
    }
}

quorate_consensus::embed_raft!(Node, |options| {
    let Service::Raft(raft) = &options.service else { unreachable!("only raft-lock embeds Raft") };
    &raft.0
});

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operation_ids_run_out_instead_of_overflowing() {
        for (term, proposal_count, expected) in
            [(1, 0, Some(0x10_0001)), (4_095, 0xf_fffe, Some(u32::MAX)), (4_096, 0, None), (1, 0xf_ffff, None)]
        {
            let mut leader_state = LeaderState { term, proposal_count, ..LeaderState::default() };
            assert_eq!(leader_state.next_operation_id(), expected.map(OpId), "term {term} after {proposal_count} proposals");
        }
    }
}
