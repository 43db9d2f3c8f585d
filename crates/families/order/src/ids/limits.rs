//! What the schemes for unique ids may cost.

use super::message::{AllocationRequest, Message, Request, Timer};
use super::node::{ALLOCATOR, Node};
use super::options::Scheme;
use crate::limits::{self, Judge, Limits, PerNode};
use quorate::prelude::*;

pub(super) const CHECKS: CostChecks<Node> = CostChecks::of::<PerNode<Observed>>(&[
    (Cost::Messages, "one request and one grant per id, or per block that is used up; none with snowflake"),
    limits::BYTES,
    (Cost::Syncs, "one record per reservation or block that is used up; with snowflake, one per half of the time reserved ahead"),
    limits::RETRIES,
    limits::WAITS,
]);

#[derive(Default)]
struct Observed {
    client_requests: u64,
    peer_requests: u64,
    last_mark: Option<u64>,
    ticks: u64,
    /// The value of `ticks` when each request was first sent.
    sent_at_tick: ChunkMap<AllocationRequest, u64>,
    /// The ticks from then to its latest repeat.
    repeated_after: ChunkMap<AllocationRequest, u64>,
}

impl Observed {
    fn check_message(&mut self, step: &Step<'_, Node>, to: NodeId, message: Message, judge: &mut Judge<'_>) {
        let (Message::Allocate { request, .. } | Message::Allocated(request, _)) = message;
        let (options, item) = (step.options, request.wire_digest());
        let request_bytes = if options.scheme == Scheme::Blocks { 12 } else { 4 };
        let Message::Allocate { is_retry, .. } = message else {
            judge.size(&message, request_bytes + 8);
            return judge.spend(to, "grants", item);
        };
        judge.size(&message, request_bytes);
        judge.require(Cost::Messages, to == ALLOCATOR && step.node != ALLOCATOR, "only other nodes ask, and only the allocator");
        if is_retry {
            let ticks = self.sent_at_tick.get(&request).map_or(0, |tick| self.ticks - tick);
            judge.backs_off(ticks);
            judge.skips_no_repeat(self.repeated_after.insert(request, ticks).unwrap_or(0), ticks);
            return judge.repeat_at_tick(options.resend_interval, to, "copies", item);
        }
        let limit = match options.scheme {
            Scheme::CounterService => self.client_requests,
            Scheme::Blocks => self.client_requests.div_ceil(options.block_size),
            Scheme::Snowflake => 0,
        };
        judge.at_most(limit, to, "requests", ());
        judge.require(Cost::Messages, self.sent_at_tick.insert(request, self.ticks).is_none(), "that request is under way");
        judge.open(to, "copies", item);
    }

    fn check_mark(&mut self, step: &Step<'_, Node>, mark: u64, judge: &mut Judge<'_>) {
        let (options, requests) = (step.options, self.client_requests + self.peer_requests);
        let (limit, least_rise) = match options.scheme {
            Scheme::Snowflake => (u64::MAX, options.reserve_ahead / MILLISECOND / 2),
            _ if step.node != ALLOCATOR => (0, 0),
            Scheme::CounterService => (requests.div_ceil(options.reservation_size), options.reservation_size),
            Scheme::Blocks => (self.peer_requests + self.client_requests.div_ceil(options.block_size), options.block_size),
        };
        judge.records(limit, "reservations", ());
        let rises_enough = self.last_mark.replace(mark).is_none_or(|last| mark >= last + least_rise);
        judge.require(Cost::Syncs, rises_enough, "that reserves less than its options say");
    }
}

impl Limits<Node> for Observed {
    fn observe(&mut self, step: &Step<'_, Node>, event: CostEvent<'_, Node>, judge: &mut Judge<'_>) {
        match event {
            CostEvent::Request(_, Request::Generate) => self.client_requests += 1,
            CostEvent::Received(from, Message::Allocate { request, .. }) => {
                self.peer_requests += 1;
                judge.allow(from, "grants", request.wire_digest());
            }
            CostEvent::Received(from, Message::Allocated(request, _)) => {
                self.sent_at_tick.remove(request);
                self.repeated_after.remove(request);
                judge.close(from, "copies", request.wire_digest());
            }
            CostEvent::Timer(Timer::Resend) => {
                self.ticks += 1;
                judge.periodic(Cost::Retries, step.options.resend_interval, step.node, "rounds of repeats", ());
            }
            CostEvent::TimerSet(Timer::Resend, delay) => judge.no_longer(delay, step.options.resend_interval, "resend"),
            CostEvent::Sent(to, message) => self.check_message(step, to, *message, judge),
            CostEvent::Appended(mark) => self.check_mark(step, *mark, judge),
            _ => {}
        }
    }
}
