//! The longest waits that a node's own observations justify, for the check `no-late-retries`.
//!
//! Only a handler knows which message answers which request, so these judges sit beside the estimators that they judge. They keep
//! their own record, and call none of the estimators' functions: a mistake there would otherwise change its own limit.

use quorate_engine::collections::ChunkMap;
use quorate_engine::time::{MILLISECOND, SECOND, format_duration};
use quorate_engine::{Nanos, NodeId};

/// The limit of a backoff before any measurement. `least` is the protocol's configured interval.
fn unmeasured_limit(least: Nanos) -> Nanos {
    least.saturating_mul(10).min(SECOND).max(least)
}

/// The requests of one node to one peer, and the times that their answers took.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct ResendLimit<K> {
    open: ChunkMap<K, Request>,
    /// SRTT and RTTVAR of RFC 6298, from the requests that were not repeated.
    smoothed: Option<(Nanos, Nanos)>,
    /// What the answers to repeated requests justify, until a request is measured again.
    after_repeats: Nanos,
    /// The time of the latest answer, as far as the earlier ones make that plausible for the link.
    pace: Option<Nanos>,
    /// Until a measurement, the other requests may wait for the outcome of a repeat.
    has_repeated: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Request {
    sent_at: Nanos,
    repeated_at: Option<Nanos>,
    /// The longest answer that the node found plausible, and the pace, at the time `sent_at`.
    timeout: Nanos,
    pace: Nanos,
}

impl<K: Ord + Copy> ResendLimit<K> {
    pub(super) fn new() -> ResendLimit<K> {
        ResendLimit { open: ChunkMap::new(), smoothed: None, after_repeats: 0, pace: None, has_repeated: false }
    }

    pub(super) fn sent(&mut self, key: K, now: Nanos, timeout: Nanos) {
        self.open.entry(key).or_insert(Request { sent_at: now, repeated_at: None, timeout, pace: self.pace.unwrap_or(0) });
    }

    pub(super) fn repeated(&mut self, key: K, now: Nanos) {
        self.has_repeated = true;
        self.open.get_mut(&key).into_iter().for_each(|request| request.repeated_at = Some(now));
    }

    pub(super) fn received(&mut self, key: K, now: Nanos) {
        if let Some(request) = self.open.get(&key) {
            let elapsed = now.saturating_sub(request.sent_at).max(MILLISECOND);
            self.pace = Some(elapsed.min(self.pace.unwrap_or(request.timeout)));
        }
    }

    pub(super) fn answered(&mut self, key: K, now: Nanos) {
        let Some(request) = self.open.remove(&key) else { return };
        let elapsed = now.saturating_sub(request.sent_at);
        let pace_max = self.pace.map_or(request.timeout.max(SECOND / 4), |pace| pace.max(request.pace.saturating_mul(2)));
        self.pace = Some(elapsed.min(pace_max).max(MILLISECOND));
        // An outage makes an answer arbitrarily late, so one answer counts as at most two timeouts.
        let counted_max = request.timeout.saturating_mul(2).min(60 * SECOND);
        if request.repeated_at.is_some() {
            self.after_repeats = self.after_repeats.max(elapsed.saturating_add(elapsed / 8).min(counted_max));
            return;
        }
        let sample = elapsed.min(counted_max);
        let smooth = |(mean, deviation): (Nanos, Nanos)| ((7 * mean + sample) / 8, (3 * deviation + mean.abs_diff(sample)) / 4);
        self.smoothed = Some(self.smoothed.map_or((sample, sample / 2), smooth));
        self.after_repeats = 0;
    }

    /// The later requests may have waited for the first, so they say nothing about the link.
    pub(super) fn answered_upto(&mut self, last: K, now: Nanos) {
        if let Some(first) = self.open.first_key_value().map(|(key, _)| *key).filter(|first| *first <= last) {
            self.answered(first, now);
        }
        while self.open.first_key_value().is_some_and(|(key, _)| *key <= last) {
            self.open.pop_first();
        }
    }

    pub(super) fn forget(&mut self, key: K) {
        self.open.remove(&key);
    }

    pub(super) fn retain(&mut self, keep: impl Fn(K) -> bool) {
        self.open.retain(|key, _| keep(*key));
    }

    fn longest_wait(&self, is_repeated: bool, least: Nanos) -> Nanos {
        let measured = self.smoothed.map(|(mean, deviation)| mean + (4 * deviation).max(mean / 2));
        let first_wait = if self.has_repeated { unmeasured_limit(least) } else { least };
        let wait = match is_repeated {
            true => measured.map_or(unmeasured_limit(least), |timeout| 2 * timeout),
            false => measured.unwrap_or(first_wait).max(self.after_repeats),
        };
        wait.min(self.pace.unwrap_or(0).saturating_mul(4).max(SECOND)).max(least)
    }

    /// Judges the timeout that the node gives a request.
    pub(super) fn check_timeout(&self, peer: Option<NodeId>, timeout: Nanos, least: Nanos) -> Result<(), String> {
        let limit = self.longest_wait(false, least);
        if timeout <= limit {
            return Ok(());
        }
        Err(format!("will wait {} for an answer{}", format_duration(timeout), self.explain(peer, limit)))
    }

    /// Judges the node's decision not to repeat a request yet.
    pub(super) fn check_patience(&self, peer: Option<NodeId>, key: K, now: Nanos, least: Nanos) -> Result<(), String> {
        let Some(request) = self.open.get(&key) else {
            return Err("holds back a request, but awaits no answer to it".to_string());
        };
        let waited = now.saturating_sub(request.repeated_at.unwrap_or(request.sent_at));
        let limit = self.longest_wait(request.repeated_at.is_some(), least);
        if waited < limit {
            return Ok(());
        }
        Err(format!(
            "has not repeated a request after {} without an answer{}",
            format_duration(waited),
            self.explain(peer, limit)
        ))
    }

    fn explain(&self, peer: Option<NodeId>, limit: Nanos) -> String {
        let from = peer.map_or_else(String::new, |peer| format!(" from {peer}"));
        let basis = match self.smoothed {
            Some((mean, _)) => format!("its mean round trip of {} allows", format_duration(mean)),
            None => "without a measurement the limit is".to_string(),
        };
        format!("{from}, but {basis} {}", format_duration(limit))
    }
}

/// The gaps in one stream of numbered messages, and how late the overtaken messages came.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct GapLimit {
    /// When the receiver learned that all positions up to the key had been sent.
    known_since: ChunkMap<u64, Nanos>,
    longest_wait: Nanos,
    last_lost: Option<u64>,
}

impl GapLimit {
    pub(super) fn new(least: Nanos) -> GapLimit {
        GapLimit { known_since: ChunkMap::new(), longest_wait: least / 4, last_lost: None }
    }

    fn age(&self, position: u64, now: Nanos) -> Option<Nanos> {
        self.known_since.range(position..).next().map(|(_, since)| now.saturating_sub(*since))
    }

    pub(super) fn note_gap(&mut self, first_missing: u64, highest_known: u64, now: Nanos) {
        self.known_since.retain(|upto, _| *upto >= first_missing);
        if self.known_since.last_key_value().is_none_or(|(upto, _)| *upto < highest_known) {
            self.known_since.insert(highest_known.max(first_missing), now);
        }
    }

    /// Judges how much longer the receiver waits for the first missing position. Each loss shortens later waits by an eighth.
    pub(super) fn check_patience(&mut self, first_missing: u64, patience: Nanos, now: Nanos, least: Nanos) -> Result<(), String> {
        if patience == 0 && self.last_lost == Some(first_missing) {
            return Ok(());
        }
        self.longest_wait = self.longest_wait.min(unmeasured_limit(least));
        if patience == 0 {
            self.last_lost = Some(first_missing);
            self.longest_wait -= self.longest_wait / 8;
            return Ok(());
        }
        let wait = self.age(first_missing, now).unwrap_or(0).saturating_add(patience);
        if wait <= self.longest_wait {
            return Ok(());
        }
        let [wait, limit] = [wait, self.longest_wait].map(format_duration);
        Err(format!("will wait {wait} for a missing message, but the reordering that it has seen allows {limit}"))
    }

    pub(super) fn arrived(&mut self, position: u64, now: Nanos) {
        self.longest_wait = self.longest_wait.max(self.age(position, now).unwrap_or(0).saturating_mul(2));
    }

    pub(super) fn restart(&mut self) {
        self.known_since.clear();
        self.last_lost = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Nanos = MILLISECOND;
    const LEAST: Nanos = 10 * MS;

    /// The limits of a first repeat and of a further one, in ms, after requests that each took so many ms and were repeated or not.
    fn limits_after(answers: &[(u64, bool)]) -> [u64; 2] {
        let mut limit = ResendLimit::new();
        for (elapsed_ms, is_repeated) in answers {
            limit.sent(0, 0, limit.longest_wait(limit.smoothed.is_none(), LEAST));
            if *is_repeated {
                limit.repeated(0, 0);
            }
            limit.answered(0, elapsed_ms * MS);
        }
        [false, true].map(|is_repeated| limit.longest_wait(is_repeated, LEAST) / MS)
    }

    #[test]
    fn the_limit_follows_the_answers() {
        assert_eq!(limits_after(&[]), [10, 100]);
        assert_eq!(limits_after(&[(1, false)]), [10, 10]);
        assert_eq!(limits_after(&[(20, false)]), [60, 120]);
        assert_eq!(limits_after(&[(20, false); 50]), [30, 60]);
        // An outage doubles the limit, and the next measurement ends that.
        assert_eq!(limits_after(&[(20, false), (9_000, true)]), [120, 120]);
        assert_eq!(limits_after(&[(20, false), (9_000, true), (20, false)]), [50, 100]);
    }

    #[test]
    fn a_request_must_be_repeated_at_its_limit() {
        let mut limit = ResendLimit::new();
        limit.sent(7, 0, 100 * MS);
        assert_eq!(limit.check_patience(None, 7, 9 * MS, LEAST), Ok(()));
        let error =
            "has not repeated a request after 10ms without an answer from n2, but without a measurement the limit is 10ms";
        assert_eq!(limit.check_patience(Some(NodeId(2)), 7, 10 * MS, LEAST), Err(error.to_string()));
        assert!(limit.check_timeout(None, 10 * MS, LEAST).is_ok() && limit.check_timeout(None, 11 * MS, LEAST).is_err());
    }

    #[test]
    fn late_messages_raise_the_limit_of_a_gap_and_losses_lower_it() {
        let mut limit = GapLimit::new(320);
        let allows = |limit: &GapLimit, patience| limit.clone().check_patience(3, patience, 500, 320).is_ok();
        limit.note_gap(1, 2, 0);
        limit.arrived(1, 400);
        limit.note_gap(3, 4, 500);
        assert!(allows(&limit, 800) && !allows(&limit, 801));
        assert_eq!(limit.check_patience(2, 0, 500, 320), Ok(()));
        assert!(allows(&limit, 700) && !allows(&limit, 701));
    }
}
