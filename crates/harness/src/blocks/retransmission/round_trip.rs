//! The retransmission timeout for one peer (RFC 6298; Karn and Partridge, "Improving Round-Trip Time Estimates in Reliable
//! Transport Protocols", 1987).
//!
//! Before the first measurement, a request waits for the configured interval, and twice as long after each repeat. As in TCP, only
//! one request does so at a time, because a busy peer would otherwise get copies of its whole queue. The others follow if the
//! peer answers that one and then falls silent, or when no answer can be so late.
//!
//! Unlike TCP, the timeout does not keep doubling while the peer is silent, because a healed partition would then go unnoticed
//! for as long as it had lasted. It grows when a repeated request is answered: only then may it have been too short.
//!
//! In all functions, `least` is the protocol's configured interval. No timeout is shorter.

use quorate_engine::Nanos;
use quorate_engine::time::{MILLISECOND, SECOND};

/// RFC 6298, §2.5.
const TIMEOUT_MAX: Nanos = 60 * SECOND;

/// How long an answer may take on a link without a measurement: the second of RFC 6298, §2.1, or less if `least` suggests a fast
/// network.
pub(super) fn initial_timeout(least: Nanos) -> Nanos {
    least.saturating_mul(10).min(SECOND).max(least)
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct RoundTrip {
    estimate: Option<Estimate>,
    /// The least timeout of new requests until one of them has been measured.
    backed_off: Nanos,
    /// The time of a recent fast answer. It falls at once, and at most doubles in a round trip.
    fastest: Option<Nanos>,
    /// How long the latest request took.
    latest: Nanos,
    /// When that request was answered.
    answered_at: Option<Nanos>,
}

/// SRTT and RTTVAR.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Estimate {
    mean: Nanos,
    deviation: Nanos,
}

impl Estimate {
    /// The deviation of a steady link tends to 0, so half of the mean remains as a margin, for example for a busy disk.
    fn timeout(self) -> Nanos {
        (self.mean + (4 * self.deviation).max(self.mean / 2)).min(TIMEOUT_MAX)
    }
}

/// A request that awaits its answer. Times are readings of the monotonic clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct OpenRequest {
    first_sent_at: Nanos,
    /// The timeout at the time of the first transmission.
    first_timeout: Nanos,
    /// [`RoundTrip::plausible_time`] at that time.
    plausible_time: Nanos,
    /// [`RoundTrip::fastest`] at that time, or 0.
    fastest: Nanos,
    pub(super) repeated_at: Option<Nanos>,
    /// The wait before the first repeat if it was far above the configured interval, and otherwise 0.
    stretched_wait: Nanos,
}

impl OpenRequest {
    pub(super) fn note_repeat(&mut self, now: Nanos, least: Nanos) {
        let wait = now.saturating_sub(self.first_sent_at).min(self.first_timeout);
        if self.repeated_at.is_none() && wait > least.saturating_add(least / 2) {
            self.stretched_wait = wait;
        }
        self.repeated_at = Some(now);
    }

    /// The stretched wait of a request that is answered now, unless an outage took far longer anyway.
    pub(super) fn notable_stretch(self, now: Nanos) -> Option<Nanos> {
        Some(self.stretched_wait).filter(|wait| *wait > now.saturating_sub(self.first_sent_at) / 4)
    }
}

impl RoundTrip {
    /// How long a request waits before its first repeat.
    pub(super) fn timeout(self, least: Nanos) -> Nanos {
        self.estimate_or(least, least)
    }

    /// How long an answer may take without suggesting an outage. It equals the timeout once the link has been measured.
    pub(super) fn plausible_time(self, least: Nanos) -> Nanos {
        self.estimate_or(initial_timeout(least), least)
    }

    fn estimate_or(self, unmeasured: Nanos, least: Nanos) -> Nanos {
        self.estimate.map_or(unmeasured, Estimate::timeout).max(self.backed_off).min(self.ceiling()).max(least)
    }

    /// An answer may be late because it had to wait for the repeat of another message, so long timeouts would breed longer ones.
    /// Only a link on which all answers are slow justifies more than a second.
    fn ceiling(self) -> Nanos {
        self.fastest.unwrap_or(0).saturating_mul(4).max(SECOND)
    }

    pub(super) fn open(self, now: Nanos, least: Nanos) -> OpenRequest {
        OpenRequest {
            first_sent_at: now,
            first_timeout: self.timeout(least),
            plausible_time: self.plausible_time(least),
            fastest: self.fastest.unwrap_or(0),
            repeated_at: None,
            stretched_wait: 0,
        }
    }

    /// `is_probing` says whether the repeat of any request still awaits its answer.
    pub(super) fn is_overdue(self, request: OpenRequest, now: Nanos, least: Nanos, is_probing: bool) -> bool {
        let Some(repeated_at) = request.repeated_at else {
            let is_silent = self.answered_at.is_none_or(|at| now.saturating_sub(at) >= least);
            let is_overtaken = self.answered_at.is_some_and(|at| at > request.first_sent_at);
            let seems_lost = is_silent && (is_overtaken || !is_probing);
            let wait = if seems_lost { self.timeout(least) } else { self.plausible_time(least) };
            return now.saturating_sub(request.first_sent_at) >= wait;
        };
        // A wait that equals the sum of the earlier ones plus the first is twice the last.
        let doubled = repeated_at.saturating_sub(request.first_sent_at).saturating_add(request.first_timeout);
        let wait = self.estimate.map_or(doubled.min(initial_timeout(least)), |estimate| 2 * estimate.timeout());
        now.saturating_sub(repeated_at) >= wait.min(self.ceiling()).max(least)
    }

    /// Learns from a sign that the request has arrived, which bounds the round trip.
    pub(super) fn note_receipt(&mut self, request: OpenRequest, now: Nanos) {
        let elapsed = now.saturating_sub(request.first_sent_at).max(MILLISECOND);
        self.fastest = Some(elapsed.min(self.fastest.unwrap_or(request.plausible_time)));
    }

    /// Learns from the answer to a request.
    pub(super) fn close(&mut self, request: OpenRequest, now: Nanos) {
        let elapsed = now.saturating_sub(request.first_sent_at);
        // A pause of this node or a partition can make `elapsed` arbitrarily long, and says nothing about the link.
        let limit = request.plausible_time.saturating_mul(2).min(TIMEOUT_MAX);
        let allowed = self.fastest.map_or(limit / 2, |fastest| fastest.max(request.fastest.saturating_mul(2)));
        let allowed = if self.suggests_loss(request, now) { self.fastest_after_loss() } else { allowed };
        self.fastest = Some(elapsed.min(allowed).max(MILLISECOND));
        self.latest = elapsed;
        self.answered_at = Some(now);
        if request.repeated_at.is_some() {
            // Karn's rule: the answer may belong to any copy, so `elapsed` is only an upper bound on the round trip.
            self.backed_off = self.backed_off.max(elapsed.saturating_add(elapsed / 8).min(limit));
        } else {
            self.measure(elapsed.min(limit));
        }
    }

    /// An answer that closely follows a repeat probably belongs to it. On a slow link that can be a coincidence, but then the
    /// previous request has taken as long.
    fn suggests_loss(self, request: OpenRequest, now: Nanos) -> bool {
        let elapsed = now.saturating_sub(request.first_sent_at);
        let is_prompt = request.repeated_at.is_some_and(|at| now.saturating_sub(at) < request.plausible_time.min(SECOND) / 8);
        is_prompt && elapsed.abs_diff(self.latest) > elapsed / 16
    }

    /// Halves the [ceiling](RoundTrip::ceiling), unless it is at its least.
    fn fastest_after_loss(self) -> Nanos {
        self.fastest.map_or(SECOND / 4, |fastest| fastest.min((fastest / 2).max(SECOND / 4)))
    }

    /// RFC 6298, §2.2 and §2.3.
    fn measure(&mut self, sample: Nanos) {
        self.backed_off = 0;
        self.estimate = Some(match self.estimate {
            None => Estimate { mean: sample, deviation: sample / 2 },
            Some(Estimate { mean, deviation }) => {
                Estimate { mean: (7 * mean + sample) / 8, deviation: (3 * deviation + mean.abs_diff(sample)) / 4 }
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::RoundTrip;
    use quorate_engine::time::MILLISECOND;

    const LEAST: u64 = 100 * MILLISECOND;

    /// Runs a request that is answered after `answer_ms`, with a tick every 100 ms. Returns the times of its repeats, in ms.
    fn repeats(link: &mut RoundTrip, answer_ms: u64) -> Vec<u64> {
        // Each request starts at time 0, long after the previous answer.
        link.answered_at = None;
        let mut request = link.open(0, LEAST);
        let mut repeats = Vec::new();
        for now_ms in (100..answer_ms).step_by(100) {
            if link.is_overdue(request, now_ms * MILLISECOND, LEAST, false) {
                request.repeated_at = Some(now_ms * MILLISECOND);
                repeats.push(now_ms);
            }
        }
        link.close(request, answer_ms * MILLISECOND);
        repeats
    }

    fn measured(round_trip_ms: u64) -> RoundTrip {
        let mut link = RoundTrip::default();
        link.close(link.open(0, LEAST), round_trip_ms * MILLISECOND);
        link
    }

    #[test]
    fn the_first_repeat_follows_the_interval_and_later_ones_back_off() {
        let mut link = RoundTrip::default();
        assert_eq!(repeats(&mut link, 4_000), [100, 300, 700, 1_500, 2_500, 3_500]);
    }

    #[test]
    fn other_requests_wait_until_the_peer_has_answered_the_first_and_fallen_silent() {
        let mut link = RoundTrip::default();
        let [mut first, second] = [link.open(0, LEAST); 2];
        let due_ms = |link: RoundTrip, from_ms| (from_ms..).find(|ms| link.is_overdue(second, ms * MILLISECOND, LEAST, true));
        first.note_repeat(LEAST, LEAST);
        assert_eq!(due_ms(link, 100), Some(1_000));
        link.close(first, 102 * MILLISECOND);
        assert_eq!(due_ms(link, 102), Some(202));
    }

    /// The rule that `no-early-retries` cannot judge, because it does not see which answers a node has counted.
    #[test]
    fn no_repeat_comes_sooner_than_the_fastest_answer_so_far() {
        let times_ms = [2, 90, 250, 600, 999, 5_000];
        for answers_ms in times_ms.iter().flat_map(|a| times_ms.iter().flat_map(move |b| times_ms.map(|c| [*a, *b, c]))) {
            let (mut link, mut fastest_ms) = (RoundTrip::default(), 1_000);
            for answer_ms in answers_ms {
                repeats(&mut link, answer_ms);
                fastest_ms = answer_ms.min(fastest_ms);
                let copies_ms = [vec![0], repeats(&mut link.clone(), 5_000)].concat();
                assert!(copies_ms.windows(2).all(|pair| pair[1] - pair[0] >= fastest_ms), "{answers_ms:?}: {copies_ms:?}");
            }
        }
    }

    #[test]
    fn one_answer_stops_the_repeats_on_a_link_that_is_slower_than_the_interval() {
        let mut link = RoundTrip::default();
        assert_eq!([600; 2].map(|answer_ms| repeats(&mut link, answer_ms).len()), [2, 0]);
    }

    #[test]
    fn timeouts_follow_rfc_6298() {
        let mut link = RoundTrip::default();
        let timeouts_ms = [400, 800, 450].map(|sample_ms| {
            link.close(link.open(0, LEAST), sample_ms * MILLISECOND);
            link.timeout(LEAST) / MILLISECOND
        });
        assert_eq!(timeouts_ms, [400 + 4 * 200, 450 + 4 * 250, 450 + 750]);
    }

    #[test]
    fn a_timeout_that_is_too_short_doubles_until_nothing_is_repeated() {
        for (mut link, doublings) in [(RoundTrip::default(), 3), (measured(2), 10)] {
            let repeated: Vec<u32> = (0..50).filter(|_| !repeats(&mut link, 5_000).is_empty()).collect();
            assert_eq!(repeated, Vec::from_iter(0..doublings));
        }
    }

    #[test]
    fn a_long_partition_slows_neither_repeats_nor_later_requests() {
        let mut link = measured(100);
        let times_ms = repeats(&mut link, 100_000);
        assert!(times_ms.iter().copied().eq((300..100_000).step_by(600)));
        assert_eq!(link.timeout(LEAST), 600 * MILLISECOND);
        repeats(&mut link, 100);
        assert_eq!(link.timeout(LEAST), 250 * MILLISECOND);
    }

    #[test]
    fn a_series_of_outages_does_not_make_a_fast_link_look_slow() {
        let mut link = measured(2);
        for _ in 0..6 {
            repeats(&mut link, 10_000);
        }
        assert_eq!(link.timeout(LEAST), 1_000 * MILLISECOND);
    }

    #[test]
    fn losses_before_the_first_measurement_do_not_make_a_fast_link_look_slow() {
        let mut link = RoundTrip::default();
        for lost_copies in [1, 3, 2, 5, 1] {
            let last_copy_ms = repeats(&mut link.clone(), 10_000)[lost_copies + 2];
            repeats(&mut link, last_copy_ms + 2);
            assert_eq!(link.timeout(LEAST), 1_000 * MILLISECOND);
        }
    }

    #[test]
    fn a_round_trip_just_above_a_multiple_of_the_timeout_is_learned() {
        for round_trip_ms in [1_002, 2_002, 4_002] {
            let mut link = RoundTrip::default();
            let last_repeated = (0..50).filter(|_| !repeats(&mut link, round_trip_ms).is_empty()).max();
            assert!(last_repeated < Some(5), "{round_trip_ms} ms: {last_repeated:?}");
        }
    }

    #[test]
    fn a_pause_is_not_taken_for_a_round_trip() {
        let mut link = measured(2);
        link.close(link.open(0, LEAST), u64::MAX);
        assert!(link.timeout(LEAST) < 3 * LEAST);
    }
}
