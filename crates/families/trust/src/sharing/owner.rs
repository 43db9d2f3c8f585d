//! The node that deals a key, and recovers it.

use super::shamir::{evaluate, interpolate};
use super::{Bytes, Ctx, Dealing, Fact, Message, Mistake, Record, Resend, Share};
use crate::requests::Response;
use quorate::prelude::*;
use quorate::retransmission::ResendTimer;
use quorate_engine::random::StreamKey;

/// An owner gives up after this many periods. Undelivered shares would otherwise keep the key in its memory for good.
const PERIODS_MAX: u32 = 20;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Owner {
    /// The confirmed dealing of each name.
    pub(super) latest: ChunkMap<u32, Dealing>,
    deliveries: ChunkMap<Dealing, Delivery>,
    recoveries: ChunkMap<Dealing, Recovery>,
    dealing_numbers: IdGenerator,
    resend_timer: ResendTimer,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Delivery {
    operation: OpId,
    name: u32,
    response: Response,
    unacknowledged: ChunkMap<NodeId, Signed<Share>>,
    period_count: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Recovery {
    operations: Vec<OpId>,
    points: Vec<(u8, Vec<u8>)>,
    answered: ChunkSet<NodeId>,
    period_count: u32,
}

/// The key, and the other coefficients of its polynomials. One draw seeds them all, so that exploration need not try every byte.
fn draw_coefficients(ctx: &mut Ctx<'_>, dealing: Dealing) -> Vec<Vec<u8>> {
    let settings = ctx.options();
    let stream = StreamKey::new(ctx.draw_fraction().to_bits(), dealing.wire_digest());
    let count =
        if settings.mistake == Some(Mistake::DegreeTooLow) { (settings.threshold - 1).max(1) } else { settings.threshold };
    let coefficient = |power| {
        let lowest = u64::from(power > 0 && settings.mistake == Some(Mistake::NonzeroCoefficients));
        (0..settings.key_bytes).map(|byte| (lowest + stream.below(power, byte, 256 - lowest)) as u8).collect()
    };
    (0..count).map(coefficient).collect()
}

impl Owner {
    pub(super) fn deal(&mut self, ctx: &mut Ctx<'_>, operation: OpId, name: u32) {
        let dealing = Dealing { owner: ctx.node(), number: self.dealing_numbers.next(ctx) };
        let coefficients = draw_coefficients(ctx, dealing);
        let key = Bytes(coefficients[0].clone());
        let response = Response::Value(key.abbreviate());
        ctx.fact(Fact::Generated { dealing, key });
        let mut unacknowledged = ChunkMap::new();
        for (holder, x) in ctx.options().holder_nodes.iter().zip(1..=u8::MAX) {
            let share = ctx.sign(Share { dealing, x, y: Bytes(evaluate(&coefficients, x)) });
            ctx.send(holder, Message::Deal(share.clone()));
            unacknowledged.insert(holder, share);
        }
        self.deliveries.insert(dealing, Delivery { operation, name, response, unacknowledged, period_count: 0 });
        self.arm_timer(ctx);
    }

    pub(super) fn handle_stored(
        &mut self,
        ctx: &mut Ctx<'_>,
        outbox: &mut Outbox<Message, Response>,
        from: NodeId,
        dealing: Dealing,
    ) {
        let Some(delivery) = self.deliveries.get_mut(&dealing) else { return };
        let spare_count = (ctx.options().holders - ctx.options().threshold) as usize;
        if delivery.unacknowledged.remove(&from).is_some() && delivery.unacknowledged.len() == spare_count {
            ctx.fact(Fact::Confirmed { dealing });
            self.latest.insert(delivery.name, dealing);
            outbox.append(ctx, Record::Dealt(delivery.name, dealing));
            outbox.reply(ctx, delivery.operation, delivery.response);
        }
        if delivery.unacknowledged.is_empty() {
            self.deliveries.remove(&dealing);
        }
    }

    pub(super) fn collect(&mut self, ctx: &mut Ctx<'_>, operation: OpId, name: u32) {
        let Some(&dealing) = self.latest.get(&name) else { return ctx.reply(operation, Response::Nothing) };
        let recovery = self.recoveries.entry(dealing).or_default();
        recovery.operations.push(operation);
        recovery.period_count = 0;
        recovery.ask(ctx, dealing);
        self.arm_timer(ctx);
    }

    pub(super) fn handle_share(
        &mut self,
        ctx: &mut Ctx<'_>,
        outbox: &mut Outbox<Message, Response>,
        holder: NodeId,
        share: &Signed<Share>,
    ) {
        let (settings, dealing) = (ctx.options(), share.dealing);
        let Some(recovery) = self.recoveries.get_mut(&dealing) else { return };
        if !recovery.answered.insert(holder) && settings.mistake != Some(Mistake::CountsShareTwice) {
            return;
        }
        if settings.verify_shares && !(share.signer() == ctx.node() && ctx.verify(share)) {
            return ctx.fact(Fact::Discarded { holder });
        }
        // A lying holder may return the genuine share of another.
        if recovery.points.iter().any(|(x, _)| *x == share.x) && settings.mistake != Some(Mistake::CountsShareTwice) {
            return;
        }
        recovery.points.push(share.to_point());
        if recovery.points.len() == settings.threshold as usize {
            let key = Bytes(interpolate(&recovery.points, settings.key_bytes as usize));
            let response = Response::Value(key.abbreviate());
            ctx.fact(Fact::Recovered { dealing, key });
            recovery.operations.iter().for_each(|operation| outbox.reply(ctx, *operation, response));
            self.recoveries.remove(&dealing);
        }
    }

    fn arm_timer(&mut self, ctx: &mut Ctx<'_>) {
        self.resend_timer.arm(ctx, Resend, ctx.options().resend);
    }

    /// Repeats the messages that have waited for a whole period.
    pub(super) fn resend(&mut self, ctx: &mut Ctx<'_>) {
        self.deliveries.retain(|_, delivery| {
            for (holder, share) in delivery.unacknowledged.iter().filter(|_| delivery.period_count > 0) {
                ctx.send(*holder, Message::Deal(share.clone()));
            }
            delivery.period_count += 1;
            delivery.period_count < PERIODS_MAX
        });
        self.recoveries.retain(|dealing, recovery| {
            if recovery.period_count > 0 {
                recovery.ask(ctx, *dealing);
            }
            recovery.period_count += 1;
            recovery.period_count < PERIODS_MAX
        });
        self.resend_timer.fired();
        if !(self.deliveries.is_empty() && self.recoveries.is_empty()) {
            self.arm_timer(ctx);
        }
    }
}

impl Recovery {
    fn ask(&self, ctx: &mut Ctx<'_>, dealing: Dealing) {
        for holder in ctx.options().holder_nodes.iter().filter(|holder| !self.answered.contains(holder)) {
            ctx.send(holder, Message::Collect(dealing));
        }
    }
}
