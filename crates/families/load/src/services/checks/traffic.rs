//! Judges the attempts of one replica to one service, since that replica's last start.

use super::{BREAKER_HOLDS, Judgement, LESS_LOADED, NO_HERD, RETRIES_BOUNDED};
use crate::services::options::{Balancer, Budget, CallOptions, Edge, LoadSignal, Settings};
use quorate::judge::require;
use quorate::prelude::*;
use std::collections::VecDeque;

/// Callers measure durations on their own clocks, which may run this many times too fast or too slow.
const CLOCK_SLACK: u64 = 2;
/// A series of equal choices with a lower probability is a herd.
const HERD_PROBABILITY: f64 = 1e-14;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Traffic {
    targets: Vec<Target>,
    call_count: u64,
    retry_count: u64,
    success_count: u64,
    breaker_opened: Option<Time>,
    probe_count: usize,
    last_choice: Option<NodeId>,
    repeat_count: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Target {
    unanswered_count: usize,
    failures: VecDeque<Time>,
}

impl Target {
    fn failures_within(&self, period: Nanos, now: Time) -> usize {
        self.failures.len() - self.failures.partition_point(|failure| now.since(*failure) >= period)
    }
}

impl Traffic {
    pub(super) fn new(edge: &Edge) -> Traffic {
        Traffic { targets: vec![Target::default(); edge.nodes.len()], ..Traffic::default() }
    }

    pub(super) fn set_breaker(&mut self, opened: Option<Time>) {
        (self.breaker_opened, self.probe_count) = (opened, 0);
    }

    pub(super) fn count_unsent_call(&mut self) {
        self.call_count += 1;
    }

    pub(super) fn end_attempt(&mut self, edge: &Edge, now: Time, callee: NodeId, is_success: bool) {
        let target = &mut self.targets[edge.replica(callee)];
        // The monitor does not see the attempts of a byzantine caller.
        target.unanswered_count = target.unanswered_count.saturating_sub(1);
        if is_success {
            self.success_count += 1;
        } else {
            let recent_count = target.failures_within(edge.options.error_penalty * CLOCK_SLACK, now);
            target.failures.drain(..target.failures.len() - recent_count);
            target.failures.push_back(now);
        }
    }

    pub(super) fn judge_attempt(&mut self, settings: &Settings, edge: &Edge, now: Time, to: NodeId, is_first: bool) -> Judgement {
        let options = &edge.options;
        let mut judgement = self.judge_breaker(options, now);
        self.call_count += u64::from(is_first);
        let callee = &settings.services[edge.callee].options;
        let skips_replicas = options.ejects() || callee.drains() || callee.connections && options.skip_disconnected;
        // Retries and skipped replicas narrow the balancer's choice, so only the other attempts show whether it works.
        if !is_first {
            judgement = judgement.and(self.judge_retry(options));
        } else if !skips_replicas {
            let replicas = callee.replicas as usize;
            judgement = judgement.and(self.judge_load(edge, replicas, now, to)).and(self.judge_herd(options, replicas, to));
        }
        self.targets[edge.replica(to)].unanswered_count += 1;
        judgement
    }

    fn judge_breaker(&mut self, options: &CallOptions, now: Time) -> Judgement {
        let Some(opened) = self.breaker_opened else { return Ok(()) };
        self.probe_count += 1;
        let limit = if now.since(opened) < options.open_duration / CLOCK_SLACK { 0 } else { options.half_open_calls };
        require(self.probe_count <= limit, BREAKER_HOLDS, || {
            format!("{} attempts have passed the breaker that opened at {opened}, but only {limit} may", self.probe_count)
        })
    }

    fn judge_retry(&mut self, options: &CallOptions) -> Judgement {
        self.retry_count += 1;
        let limit = match options.budget {
            Budget::Ratio => options.max_tokens + self.call_count * options.budget_percent / 100,
            // A hedge follows no failure, so it costs no token.
            Budget::Tokens if options.hedging_delay == 0 => {
                (options.max_tokens as f64 / 2.0 + self.success_count as f64 * options.token_ratio) as u64
            }
            _ => return Ok(()),
        };
        require(self.retry_count <= limit, RETRIES_BOUNDED, || {
            format!("{} calls have made {} retries, but the budget pays for {limit}", self.call_count, self.retry_count)
        })
    }

    /// The lowest of `d` distinct choices is no busier than `d` replicas, itself included.
    fn judge_load(&self, edge: &Edge, replicas: usize, now: Time, to: NodeId) -> Judgement {
        let options = &edge.options;
        let choice_count = match (options.balancer, options.load) {
            (Balancer::LeastConnections, LoadSignal::Connections) => replicas,
            (Balancer::TwoChoices, LoadSignal::Connections) if options.distinct_choices => options.choice_count.min(replicas),
            _ => return Ok(()),
        };
        let chosen = &self.targets[edge.replica(to)];
        let (unanswered, failures) = (chosen.unanswered_count, chosen.failures_within(options.error_penalty / CLOCK_SLACK, now));
        let load_max = |other: &Target| other.unanswered_count + other.failures_within(options.error_penalty * CLOCK_SLACK, now);
        let as_busy = self.targets.iter().filter(|other| load_max(other) >= unanswered + failures).take(choice_count).count();
        require(as_busy == choice_count, LESS_LOADED, || {
            format!(
                "the balancer chooses {to} (unanswered attempts: {unanswered}, recent errors: {failures}), although any \
                 {choice_count} replicas include one with less load"
            )
        })
    }

    /// A replica is among `d` random choices of `n` with a probability of at most `d / n`, whatever the loads.
    fn judge_herd(&mut self, options: &CallOptions, replicas: usize, to: NodeId) -> Judgement {
        if options.balancer != Balancer::TwoChoices {
            return Ok(());
        }
        self.repeat_count = if self.last_choice.replace(to) == Some(to) { self.repeat_count + 1 } else { 0 };
        let probability = libm::pow(options.choice_count as f64 / replicas as f64, self.repeat_count.into());
        require(probability >= HERD_PROBABILITY, NO_HERD, || {
            format!("{} calls in a row go to {to}, one of {replicas} replicas", self.repeat_count + 1)
        })
    }
}
