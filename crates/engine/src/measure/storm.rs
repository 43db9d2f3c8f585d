//! Detects a *storm*: messages that cause ever more messages, so that the run could never reach its end.
//!
//! A census of the messages in flight is taken whenever the queue has doubled. A large run also has many messages, and a flood also
//! grows exponentially. But a flood sends each message over each link only a few times, and a burst has few generations.

use crate::base::collections::ChunkMap;
use crate::base::time::{Nanos, Time};
use std::ops::Range;

/// How often the simulator asks whether a census is due.
pub(crate) const ENTRIES_PER_STORM_CHECK: u64 = 128;

const FIRST_CENSUS: u64 = 256;
/// Copies of the same messages are a storm only in a queue of this length, and only if each link carries this many copies of each.
const COPIES_MIN: u64 = 1 << 16;
const COPIES_PER_LINK_MIN: u64 = 8;
const CONTENTS_MAX: usize = 4_096;
/// A storm has grown by this factor, while its chains have become longer by this many messages.
const GROWTH_MIN: u64 = 16;
const GENERATIONS_MIN: f64 = 1.5;
/// The rate of growth is measured over an increase by this factor.
const STAGE_GROWTH: u64 = 8;
/// After a burst, or after crashes have ended a storm, the censuses start again. A run of many bursts should not pay for each.
const RESTARTS_MAX: u32 = 16;
/// No run ends with this many times [`StormDetector::queue_max`] in its queue.
const HOPELESS_FACTOR: u64 = 16;

/// The state in which a storm has ended a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Storm {
    /// The most frequent kind of message, and how many of that kind are in flight.
    pub kind: &'static str,
    pub count: u64,
    /// Whether they are copies of messages that were in flight generations ago.
    pub has_copies: bool,
}

/// The messages in flight at one moment.
pub(crate) struct Census {
    at: Time,
    queue_length: u64,
    count: u64,
    depth_sum: u64,
    counts_by_kind: Vec<u64>,
    /// The number of copies of each message, by its digest. `None` if too many differ.
    contents: Option<ChunkMap<u64, u64>>,
}

impl Census {
    pub(crate) fn new(at: Time, queue_length: usize) -> Census {
        let (queue_length, contents) = (queue_length as u64, Some(ChunkMap::new()));
        Census { at, queue_length, count: 0, depth_sum: 0, counts_by_kind: Vec::new(), contents }
    }

    #[inline(never)]
    pub(crate) fn add(&mut self, kind: usize, depth: u16, digest: &dyn Fn() -> u64) {
        self.count += 1;
        self.depth_sum += u64::from(depth);
        self.counts_by_kind.resize(self.counts_by_kind.len().max(kind + 1), 0);
        self.counts_by_kind[kind] += 1;
        if let Some(contents) = &mut self.contents {
            *contents.entry(digest()).or_default() += 1;
        }
        self.contents.take_if(|contents| contents.len() > CONTENTS_MAX);
    }

    fn mean_depth(&self) -> f64 {
        self.depth_sum as f64 / self.count as f64
    }

    fn descends_from(&self, earlier: &Census, growth: u64) -> bool {
        let has_grown = earlier.count > 0 && self.count / earlier.count >= growth;
        has_grown && self.mean_depth() - earlier.mean_depth() >= GENERATIONS_MIN
    }

    /// Whether most messages were in flight earlier too, and now fill every link with copies. A hop count makes each generation differ.
    fn repeats(&self, earlier: &Census, links: u64) -> bool {
        let (Some(contents), Some(earlier)) = (&self.contents, &earlier.contents) else { return false };
        let is_repeated =
            |(digest, copies): &(&u64, &u64)| **copies / links >= COPIES_PER_LINK_MIN && earlier.contains_key(*digest);
        let repeated_count: u64 = contents.iter().filter(is_repeated).map(|(_, copies)| copies).sum();
        4 * repeated_count >= 3 * self.count
    }
}

pub(crate) struct StormDetector {
    /// A census is due if the length of the queue is outside this range.
    calm_lengths: Range<u64>,
    restart_count: u32,
    links: u64,
    /// From this length of the queue on, messages that multiply are a storm even if they differ.
    queue_max: u64,
    end: Time,
    censuses: Vec<Census>,
}

impl StormDetector {
    /// Without a `queue_max`, it never asks for a census.
    pub(crate) fn new(nodes: u32, duration: Nanos, queue_max: Option<u64>) -> StormDetector {
        let links = u64::from(nodes).pow(2).max(1);
        let queue_max = queue_max.filter(|queue_max| links <= queue_max * HOPELESS_FACTOR);
        let next_census = if queue_max.is_some() { FIRST_CENSUS } else { u64::MAX };
        StormDetector {
            calm_lengths: 0..next_census,
            restart_count: 0,
            links,
            queue_max: queue_max.unwrap_or(0),
            end: Time(duration),
            censuses: Vec::new(),
        }
    }

    #[inline]
    pub(crate) fn wants_census(&self, queue_length: usize) -> bool {
        !self.calm_lengths.contains(&(queue_length as u64))
    }

    /// `name_of` gives the name of a kind of message.
    pub(crate) fn judge(&mut self, census: Census, name_of: &dyn Fn(usize) -> &'static str) -> Option<Storm> {
        let length = census.queue_length;
        assert!(!self.calm_lengths.contains(&length), "a census of {length} entries is not due");
        if length < self.calm_lengths.start {
            self.censuses.clear();
            self.restart_count += 1;
        }
        let may_restart = length >= COPIES_MIN / GROWTH_MIN && self.restart_count < RESTARTS_MAX;
        let shortest = if may_restart { length / STAGE_GROWTH } else { 0 };
        self.calm_lengths = shortest..(length + 1).next_power_of_two().max(FIRST_CENSUS);
        let mut ancestors = self.censuses.iter().filter(|earlier| census.descends_from(earlier, GROWTH_MIN));
        let has_copies = census.queue_length >= COPIES_MIN && ancestors.any(|earlier| census.repeats(earlier, self.links));
        let exceeds_flood = self.censuses.iter().any(|earlier| census.descends_from(earlier, self.links.max(GROWTH_MIN)));
        let multiplies = has_copies || census.queue_length >= self.queue_max && exceeds_flood;
        if multiplies && self.is_hopeless(&census) {
            let (kind, &count) = census.counts_by_kind.iter().enumerate().max_by_key(|(_, count)| **count)?;
            return Some(Storm { kind: name_of(kind), count, has_copies });
        }
        self.censuses.push(census);
        None
    }

    /// Whether the growth leaves no chance to reach the end. Slow links or hosts make it linear, and such a run may well end.
    fn is_hopeless(&self, census: &Census) -> bool {
        let stage_before = |later: &Census| self.censuses.iter().rfind(|earlier| earlier.count <= later.count / STAGE_GROWTH);
        let Some(previous) = stage_before(census) else { return false };
        let (stage, remaining) = (u128::from(census.at.since(previous.at)), u128::from(self.end.since(census.at)));
        let is_exponential = stage_before(previous).is_some_and(|first| stage <= 3 * u128::from(previous.at.since(first.at)));
        let linear_growth = u128::from(census.count - previous.count) * remaining;
        is_exponential && remaining >= 3 * stage || linear_growth >= u128::from(self.queue_max * HOPELESS_FACTOR) * stage
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::{MILLISECOND, SECOND};

    const NODES: u32 = 4;
    const QUEUE_MAX: u64 = 1 << 17;

    /// A generation of messages: its time, its depth, its size, and the content of each message by its number.
    type Generation = (Nanos, u16, u64, Box<dyn Fn(u64) -> u64>);

    /// The size of the first generation that is taken for a storm.
    fn storm_at(duration: Nanos, generations: impl Iterator<Item = Generation>) -> Option<u64> {
        let mut detector = StormDetector::new(NODES, duration, Some(QUEUE_MAX));
        for (at, depth, size, content) in generations {
            if detector.wants_census(size as usize) {
                let mut census = Census::new(Time(at), size as usize);
                (0..size).for_each(|number| census.add(0, depth, &|| content(number)));
                if let Some(storm) = detector.judge(census, &|_| "rumor") {
                    return Some(storm.count);
                }
            }
        }
        None
    }

    /// Doubles the messages in each generation, up to [`QUEUE_MAX`].
    fn doubling(time_of: fn(u16) -> Nanos, content: fn(u16, u64) -> u64) -> impl Iterator<Item = Generation> {
        (1..=17).map(move |depth| (time_of(depth), depth, 1 << depth, Box::new(move |number| content(depth, number)) as _))
    }

    fn each_millisecond(depth: u16) -> Nanos {
        u64::from(depth) * MILLISECOND
    }

    #[test]
    fn copies_are_a_storm_sooner_than_messages_that_differ() {
        assert_eq!(storm_at(SECOND, doubling(each_millisecond, |_, _| 0)), Some(COPIES_MIN));
        assert_eq!(storm_at(SECOND, doubling(each_millisecond, |depth, _| depth.into())), Some(QUEUE_MAX));
    }

    #[test]
    fn a_few_new_messages_do_not_hide_the_copies() {
        let content = |depth: u16, number| if number < 9 { u64::from(depth) * 9 + number } else { 0 };
        assert_eq!(storm_at(SECOND, doubling(each_millisecond, content)), Some(COPIES_MIN));
    }

    #[test]
    fn an_earlier_flood_does_not_hide_a_storm() {
        let flood = doubling(each_millisecond, |depth, _| depth.into()).take(15);
        let storm = doubling(|depth| SECOND + each_millisecond(depth), |_, _| 0);
        assert_eq!(storm_at(2 * SECOND, flood.chain(storm)), Some(COPIES_MIN));
    }

    #[test]
    fn a_run_that_can_end_has_no_storm() {
        assert_eq!(storm_at(18 * MILLISECOND, doubling(each_millisecond, |_, _| 0)), None);
        // Links that carry a message each 10 µs.
        assert_eq!(storm_at(10 * SECOND, doubling(|depth| 10_000 << depth, |_, _| 0)), None);
        let burst = doubling(each_millisecond, |_, _| 0).map(|(at, _, size, content)| (at, 1, size, content));
        assert_eq!(storm_at(SECOND, burst), None);
    }
}
