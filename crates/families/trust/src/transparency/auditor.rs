//! A client of the log that keeps only a head, verifies the log's proofs, and gossips with other auditors.

use super::tree::Head;
use super::{Audit, Ctx, Entry, Fact, Flaw, LOG, Message, Mistake, Proofs, Query, Record};
use crate::requests::{Request, Response};
use quorate::prelude::*;

/// A query has only the oldest entries, so that an auditor's work stays linear in time while the log is down.
const BATCH_SIZE_MAX: usize = 256;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Auditor {
    pub(super) trusted: Option<Signed<Head>>,
    pub(super) evidence: Option<Signed<Proofs>>,
    unconfirmed: ChunkSet<Entry>,
    /// The latest head of each peer, until the log has proved that it extends that head.
    gossiped: ChunkMap<NodeId, Signed<Head>>,
    /// The indexes of the spot checks that the log has not answered yet.
    spot_checks: Vec<u64>,
    /// Only a query with the trusted head can advance it, so an auditor waits for each answer until the next audit.
    is_waiting: bool,
    pub(super) outbox: Outbox<Message, Response>,
}

fn is_from_log<T: Clone + 'static>(ctx: &mut Ctx<'_>, signed: &Signed<T>) -> bool {
    signed.signer() == LOG && ctx.verify(signed)
}

/// An old head counts only with the log's signature. Otherwise an auditor could frame the log with an invented one.
fn find_flaw(ctx: &mut Ctx<'_>, proofs: &Proofs) -> Option<Flaw> {
    let Proofs { head, extends, includes, .. } = proofs;
    if !ctx.options().verify_proofs {
        return None;
    }
    if extends.iter().any(|(old, proof)| !head.extends(**old, proof) && is_from_log(ctx, old)) {
        return Some(Flaw::InconsistentHeads);
    }
    let is_checked = ctx.options().mistake != Some(Mistake::SkipsInclusionProof);
    if is_checked && includes.iter().any(|(entry, index, proof)| !head.includes(entry, *index, proof)) {
        return Some(Flaw::EntryNotIncluded);
    }
    lacks_spot_check(ctx.options().mistake, proofs).then_some(Flaw::SpotCheckUnanswered)
}

/// An index beyond the head does not count. Otherwise an auditor could frame the log by asking for one.
fn lacks_spot_check(mistake: Option<Mistake>, Proofs { head, includes, spot_checks, .. }: &Proofs) -> bool {
    let mut owed = spot_checks.iter().filter(|index| **index < head.size);
    match mistake {
        Some(Mistake::IgnoresMissingProof) => false,
        Some(Mistake::CountsProofs) => includes.len() < owed.count(),
        _ => {
            let served: ChunkSet<u64> = includes.iter().map(|(_, index, _)| *index).collect();
            owed.any(|index| !served.contains(index))
        }
    }
}

impl Auditor {
    pub(super) fn recover(&mut self, ctx: &mut Ctx<'_>, records: &[Record]) {
        let settings = ctx.options();
        self.outbox = Outbox::recovered(records);
        for record in records {
            match record {
                Record::Head(head) if settings.mistake != Some(Mistake::ForgetsHead) => self.trusted = Some(head.clone()),
                Record::Evidence(proofs) => self.evidence = Some(proofs.clone()),
                _ => {}
            }
        }
        if ctx.restarts() > 0 {
            ctx.fact(Fact::Restarted);
        }
        self.query(ctx);
        ctx.set_timer_within(Audit, settings.interval / 2, settings.interval);
    }

    pub(super) fn handle_request(&mut self, ctx: &mut Ctx<'_>, operation: OpId, request: Request) {
        match request {
            _ if self.evidence.is_some() => ctx.refuse(operation),
            Request::Read { .. } => self.outbox.reply(ctx, operation, Response::Value(self.trusted_size())),
            Request::Update { amount, .. } => {
                self.unconfirmed.insert(Entry { operation, auditor: ctx.node(), value: amount });
                self.query_if_needed(ctx);
            }
        }
    }

    fn trusted_size(&self) -> u64 {
        self.trusted.as_ref().map_or(0, |head| head.size)
    }

    fn query(&mut self, ctx: &mut Ctx<'_>) {
        if self.evidence.is_none() {
            let entries = self.unconfirmed.iter().take(BATCH_SIZE_MAX).copied().collect();
            let heads = self.trusted.iter().chain(self.gossiped.values()).cloned().collect();
            ctx.send(LOG, Message::Query(Query { entries, heads, spot_checks: self.spot_checks.clone() }));
            self.is_waiting = true;
        }
    }

    fn query_if_needed(&mut self, ctx: &mut Ctx<'_>) {
        if !(self.is_waiting || self.unconfirmed.is_empty() && self.gossiped.is_empty()) {
            self.query(ctx);
        }
    }

    pub(super) fn audit(&mut self, ctx: &mut Ctx<'_>) {
        let (settings, size) = (ctx.options(), self.trusted_size());
        let is_due = self.spot_checks.is_empty() || settings.mistake == Some(Mistake::RedrawsSpotChecks);
        if is_due && settings.spot_checks > 0 && size > 0 {
            self.spot_checks = (0..settings.spot_checks).map(|_| ctx.choose(size)).collect();
            ctx.fact(Fact::Sampled { indexes: self.spot_checks.clone() });
        }
        self.query(ctx);
        let news = self.evidence.clone().map(Message::Evidence).or_else(|| self.trusted.clone().map(Message::Gossip));
        if let Some(message) = news.filter(|_| settings.gossip && ctx.nodes() > 2) {
            // The first of the other nodes is the log.
            let peer = ctx.others().get(1 + ctx.choose(u64::from(ctx.nodes() - 2)) as u32);
            ctx.send(peer, message);
        }
        ctx.set_timer(Audit, settings.interval);
    }

    pub(super) fn handle_gossip(&mut self, ctx: &mut Ctx<'_>, peer: NodeId, head: Signed<Head>) {
        let is_skipped = ctx.options().mistake == Some(Mistake::ComparesEqualSizes) && head.size != self.trusted_size();
        if !is_skipped && self.trusted.as_ref() != Some(&head) && is_from_log(ctx, &head) {
            self.gossiped.insert(peer, head);
            self.query_if_needed(ctx);
        }
    }

    /// Keeps an answer of the log as evidence if one of its proofs is false or missing. Returns whether the auditor may use it.
    pub(super) fn examine(&mut self, ctx: &mut Ctx<'_>, proofs: &Signed<Proofs>) -> bool {
        if self.evidence.is_some() {
            return false;
        }
        let Some(flaw) = find_flaw(ctx, proofs) else { return true };
        if is_from_log(ctx, proofs) {
            ctx.fact(Fact::Exposed { flaw });
            self.outbox.append(ctx, Record::Evidence(proofs.clone()));
            self.evidence = Some(proofs.clone());
        }
        false
    }

    pub(super) fn handle_proofs(&mut self, ctx: &mut Ctx<'_>, proofs: &Signed<Proofs>) {
        let is_usable = self.examine(ctx, proofs);
        let is_extended = |head: &Signed<Head>| proofs.extends.iter().any(|(old, _)| old == head);
        // An answer to an older query says nothing about the head that is trusted now.
        let is_current = is_usable && self.trusted.as_ref().is_none_or(is_extended);
        if !is_current || !is_from_log(ctx, &proofs.head) {
            return;
        }
        if !self.spot_checks.is_empty() {
            // A late answer to an older query looks the same as a denial, so neither is evidence.
            if proofs.spot_checks != self.spot_checks && ctx.options().verify_proofs {
                return ctx.fact(Fact::Ignored);
            }
            self.spot_checks.clear();
            ctx.fact(Fact::SpotChecked { served: proofs.includes.iter().map(|(_, index, _)| *index).collect() });
        }
        let head = *proofs.head;
        if self.trusted.replace(proofs.head.clone()).as_ref() != Some(&proofs.head) {
            ctx.fact(Fact::Trusted { head });
            self.outbox.append(ctx, Record::Head(proofs.head.clone()));
        }
        for &(entry, index, _) in &proofs.includes {
            if self.unconfirmed.remove(&entry) {
                ctx.fact(Fact::Confirmed { entry, index, head });
                self.outbox.reply(ctx, entry.operation, Response::Done);
            }
        }
        self.gossiped.retain(|_, gossiped| !is_extended(gossiped));
        self.is_waiting = false;
        self.query_if_needed(ctx);
    }
}
