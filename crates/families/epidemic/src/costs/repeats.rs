//! The cost of retransmission: a node repeats only unanswered requests, and only after a timeout.

use quorate::costs::no_longer;
use quorate::prelude::*;
use quorate_engine::time::format_duration;
use std::ops::RangeBounds;

/// The unanswered requests of one node to one peer, since the node's last start.
pub struct RepeatAudit<K> {
    open: ChunkMap<K, Open>,
}

struct Open {
    opened_at: Time,
    sent_at: Time,
    is_repeated: bool,
}

impl<K> Default for RepeatAudit<K> {
    fn default() -> RepeatAudit<K> {
        RepeatAudit { open: ChunkMap::new() }
    }
}

impl<K: Ord + Copy> RepeatAudit<K> {
    /// Notes a transmission that no timeout has caused. If the request is open already, its timeout keeps running.
    pub fn open(&mut self, key: K, at: Time) {
        self.open.entry(key).or_insert(Open { opened_at: at, sent_at: at, is_repeated: false }).opened_at = at;
    }

    pub fn is_open(&self, key: K) -> bool {
        self.open.contains_key(&key)
    }

    /// Notes the answer to these requests.
    pub fn close(&mut self, keys: impl RangeBounds<K>) {
        for key in Vec::from_iter(self.open.range(keys).map(|(key, _)| *key)) {
            self.open.remove(&key);
        }
    }

    /// When the request that has waited longest was last sent.
    pub fn oldest_transmission(&self) -> Option<Time> {
        self.open.values().map(|open| open.sent_at).min()
    }

    /// Call this before [`RepeatAudit::judge_repeat`], if the protocol repeats a request after at most `limit`. With
    /// `adaptive-resend`, the limit follows from the round trips instead.
    pub fn judge_lateness<A: Actor>(&self, step: &Step<'_, A>, key: K, limit: Nanos, source: &str, audit: &mut Audit) {
        let is_judged = audit.has_punctual_timers() && !A::adapts_resends(step.options);
        let open = if is_judged { self.open.get(&key) } else { None };
        audit.judge(Cost::Waits, open.map(|open| no_longer(step.at.since(open.sent_at.max(open.opened_at)), limit, source)));
    }

    /// Judges a repeat. `interval` is the period of the protocol's timer.
    pub fn judge_repeat<A: Actor>(&mut self, step: &Step<'_, A>, key: K, interval: Nanos, audit: &mut Audit) {
        let Some(open) = self.open.get_mut(&key) else {
            return audit.judge(Cost::Messages, Err("it has the answer already".to_string()));
        };
        let timeout = if A::adapts_resends(step.options) || open.is_repeated {
            interval
        } else {
            0 // Requests share the timer, so its first tick can come at any time.
        };
        let age = step.at.since(std::mem::replace(&mut open.sent_at, step.at));
        open.is_repeated = true;
        if audit.has_exact_clocks() {
            let error = || format!("it sent that only {} ago, and must wait {}", format_duration(age), format_duration(timeout));
            audit.judge(Cost::Retries, if age < timeout { Err(error()) } else { Ok(()) });
        }
    }
}
