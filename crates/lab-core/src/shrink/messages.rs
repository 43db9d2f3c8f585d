//! Shrinking passes that replace a random network with a quiet one (constant delay, no faults) plus a few scripted messages. A
//! message's scripted *fate* states its delay and whether it is lost, duplicated or corrupted.

use super::simplify::quiet_network;
use super::{Shrinker, is_degradation};
use quorate_engine::latency::Distribution;
use quorate_engine::link::Transit;
use quorate_engine::script::{Fate, Script};
use quorate_engine::time::Nanos;
use quorate_run::run::record_seed;
use quorate_scenario::plan::{Plan, Schedule};
use std::sync::Arc;

/// A message counts as late if it takes this many times the usual delay.
const LATE_FACTOR: Nanos = 4;

/// How many failing seeds to try, at most, in search of the one that needs the fewest scripted fates.
const FAILING_SEEDS_MAX: u64 = 8;

/// The number of seeds scanned to find each additional failing seed.
const SEEDS_PER_SEARCH: u64 = 256;

impl Shrinker<'_> {
    /// Replaces a random network by a quiet one with as few scripted fates as possible. The minimum depends on the seed, so
    /// several failing seeds are tried.
    pub(super) fn script_message_fates(&mut self, seed_count: u64) {
        let original = self.plan.clone();
        if quiet_network(&original.network) == original.network
            && !original.faults.iter().any(|entry| is_degradation(&entry.action))
        {
            return;
        }
        let mut best: Option<Plan> = None;
        let mut next_seed = Some(original.seed);
        for search in 1..=FAILING_SEEDS_MAX {
            let Some(seed) = next_seed else { break };
            self.plan = Plan { seed, ..original.clone() };
            if self.replace_network_with_script(seed_count) {
                self.remove_fates(seed_count);
                if best.as_ref().is_none_or(|best| count_fates(&self.plan) < count_fates(best)) {
                    best = Some(self.plan.clone());
                }
            }
            // A program's runs are too slow for the search.
            if original.protocol.is_slow {
                break;
            }
            next_seed = self.find_seed(&original, (search * SEEDS_PER_SEARCH)..(search + 1) * SEEDS_PER_SEARCH);
        }
        self.plan = best.unwrap_or(original);
    }

    /// Makes the network quiet and scripts the messages that were lost, late, duplicated or corrupted in this run. If the failure
    /// disappears, scripts every message instead. Returns whether either attempt succeeded.
    fn replace_network_with_script(&mut self, seed_count: u64) -> bool {
        let plan = &self.plan;
        let Distribution::Constant { ns: usual_delay } = quiet_network(&plan.network).link.latency else { return false };
        let Ok((_, record)) = record_seed(plan, plan.seed) else { return false };
        let is_abnormal = |fate: &Fate| !matches!(fate, Ok(transit) if *transit == Transit::after(transit.delay) && transit.delay < LATE_FACTOR * usual_delay);
        let all_fates = record.script.messages;
        let mut abnormal_fates = all_fates.clone();
        abnormal_fates.values_mut().for_each(|fates| fates.retain(|_, fate| is_abnormal(fate)));
        abnormal_fates.retain(|_, fates| !fates.is_empty());
        [abnormal_fates, all_fates].into_iter().any(|messages| {
            self.try_change(seed_count, |plan| {
                plan.network = quiet_network(&plan.network);
                plan.regions.clear();
                plan.faults.retain(|entry| !is_degradation(&entry.action));
                plan.schedule = Schedule::of_script(Script { messages, ..Script::default() });
            })
        })
    }

    /// Removes as many scripted fates as possible.
    pub(super) fn remove_fates(&mut self, seed_count: u64) -> bool {
        self.remove_items(seed_count, count_fates, |plan, range| {
            let script = Arc::make_mut(&mut plan.schedule.script);
            let mut index = 0;
            for fates in script.messages.values_mut() {
                fates.retain(|_, _| {
                    index += 1;
                    !range.contains(&(index - 1))
                });
            }
            script.messages.retain(|_, fates| !fates.is_empty());
        })
    }
}

pub(super) fn count_fates(plan: &Plan) -> usize {
    plan.schedule.script.messages.values().map(|fates| fates.len()).sum()
}
