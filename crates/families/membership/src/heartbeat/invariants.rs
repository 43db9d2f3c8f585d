//! Bounds each member's view by the heartbeats and the answers that have reached it.

use super::options::{Options, Rule};
use super::{Message, Observer, Sequence};
use crate::timing::{at_least, at_most};
use quorate::invariants::{Input, Reply, Step};
use quorate::prelude::*;

pub(super) const VIEWS_JUSTIFIED: &str = "views-justified";
pub(super) const CHECK: ActionCheck<Observer> = ActionCheck::invariant::<Views>(
    VIEWS_JUSTIFIED,
    "a member numbers its messages in order, and counts the peers that its rule accepts, given what it has heard from them",
);

/// The messages that a member has received from one peer since its start.
#[derive(Clone, Default)]
struct Evidence {
    number: Sequence,
    heard_at: Option<Time>,
    /// Bounds on the gaps between heartbeats that the member's estimate may include.
    gap_min: Nanos,
    gap_max: Nanos,
    /// Whether the peer had been silent for too long when the member last judged it.
    is_overdue: bool,
    /// The round trip of the current health check.
    round_trip: Option<Nanos>,
    /// One bit for each recent health check. The lowest bit is the latest.
    surely_failed: u64,
    possibly_failed: u64,
}

#[derive(Default)]
struct Watch {
    /// Indexed by node.
    peers: Vec<Evidence>,
    started_at: Time,
    number: Sequence,
    /// When the member's first and latest interval began.
    intervals: Option<(Time, Time)>,
    /// Until this time the member may suspend its verdicts, because it was late itself.
    suspended_until: Time,
}

#[derive(Default)]
struct Views(ChunkMap<NodeId, Watch>);

impl Views {
    fn watch(&mut self, step: &Step<'_, Observer>) -> &mut Watch {
        let watch = self.0.entry(step.node).or_default();
        let interval = step.options.interval;
        watch.peers.resize(step.nodes as usize, Evidence { gap_min: interval, gap_max: interval, ..Evidence::default() });
        watch
    }
}

impl Evidence {
    fn add_heartbeat(&mut self, options: &Options, at: Time, number: Sequence) {
        if let Some(gap) = self.heard_at.replace(at).map(|before| at.since(before))
            && at_least(gap) <= options.max_gap_intervals * options.interval
        {
            self.gap_min = self.gap_min.min(at_least(gap));
            self.gap_max = self.gap_max.max(at_most(gap));
        }
        self.number = number;
        self.is_overdue = false;
    }

    fn conclude_check(&mut self, options: &Options) {
        let limit = if options.detector == Rule::Slowness { options.slow_threshold } else { Nanos::MAX };
        let has_failed = |bound: fn(Nanos) -> Nanos| u64::from(self.round_trip.is_none_or(|time| bound(time) > limit));
        self.surely_failed = self.surely_failed << 1 | has_failed(at_least);
        self.possibly_failed = self.possibly_failed << 1 | has_failed(at_most);
    }
}

impl Watch {
    /// A member judges its peers just before it begins an interval.
    fn begin_interval(&mut self, options: &Options, at: Time) {
        let (first, previous) = self.intervals.unwrap_or((at, self.started_at));
        if at_most(at.since(previous)) > options.interval + options.max_local_pause {
            self.suspended_until = at + at_most(options.max_local_pause.max(options.interval));
        }
        for peer in &mut self.peers {
            if at < self.suspended_until {
                peer.surely_failed = 0;
                peer.possibly_failed = u64::MAX;
            } else if !options.uses_health_checks() {
                let silence_max = options.tolerated_silence(peer.gap_max as f64, (peer.gap_max - peer.gap_min) as f64 / 2.0);
                peer.is_overdue |= at.since(peer.heard_at.unwrap_or(first)) > at_most(silence_max);
            } else if self.intervals.is_some() {
                peer.conclude_check(options);
            }
            peer.round_trip = None;
        }
        self.intervals = Some((first, at));
    }

    /// Whether the member must list the peer, and whether it may.
    fn bounds(&self, options: &Options, now: Time, peer: &Evidence) -> (bool, bool) {
        if options.uses_health_checks() {
            let count = |failed: u64| f64::from((failed << (u64::BITS - options.check_window)).count_ones());
            let passes = |failed| count(failed) / f64::from(options.check_window) < options.failure_share;
            return (passes(peer.possibly_failed), passes(peer.surely_failed));
        }
        let silence = now.since(peer.heard_at.unwrap_or(self.started_at));
        (silence < at_least(options.tolerated_silence(peer.gap_min as f64, 0.0)), !peer.is_overdue)
    }
}

impl Invariant<Observer> for Views {
    fn note(&mut self, step: &Step<'_, Observer>, input: &Input<'_, Observer>) {
        let watch = self.watch(step);
        match *input {
            Input::Restart { .. } => *watch = Watch { started_at: step.at, number: watch.number, ..Watch::default() },
            Input::Message(from, &Message::Heartbeat { number }) if number > watch.peers[from.index()].number => {
                watch.peers[from.index()].add_heartbeat(step.options, step.at, number);
            }
            Input::Message(from, &Message::Healthy { number }) if number == watch.number => {
                let round_trip = &mut watch.peers[from.index()].round_trip;
                *round_trip = round_trip.or(watch.intervals.map(|(_, latest)| step.at.since(latest)));
            }
            _ => {}
        }
    }

    fn check_message(&mut self, step: &Step<'_, Observer>, _: NodeId, message: &Message) -> Result<(), String> {
        let (Message::Heartbeat { number } | Message::HealthCheck { number }) = *message else { return Ok(()) };
        let watch = self.watch(step);
        // The copies of a broadcast leave at the same time.
        if number == watch.number && watch.intervals.is_some_and(|(_, latest)| latest == step.at) {
            return Ok(());
        }
        watch.begin_interval(step.options, step.at);
        let previous = std::mem::replace(&mut watch.number, number);
        if number > previous { Ok(()) } else { Err(format!("it has already used the number {previous:?}")) }
    }

    fn check_reply(&mut self, step: &Step<'_, Observer>, reply: &Reply<'_, Observer>) -> Result<(), String> {
        let watch = &*self.watch(step);
        let (mut fewest, mut most) = (1, 1);
        for (_, peer) in watch.peers.iter().enumerate().filter(|(index, _)| *index != step.node.index()) {
            let (must_list, may_list) = watch.bounds(step.options, step.at, peer);
            fewest += u32::from(must_list);
            most += u32::from(may_list);
        }
        match reply.response.0 {
            _ if !step.byzantine.is_empty() => Ok(()),
            count if count < fewest => Err(format!("by what it has heard, its rule accepts at least {fewest} members")),
            count if count > most => Err(format!("by what it has heard, its rule accepts at most {most} members")),
            _ => Ok(()),
        }
    }
}
