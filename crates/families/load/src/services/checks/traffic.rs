//! Judges the attempts of one replica to one service, since that replica's last start.

use super::{BREAKER_HOLDS, EJECTIONS_HOLD, Judgement, LESS_LOADED, NO_HERD, RETRIES_BOUNDED};
use crate::services::options::{Balancer, Budget, CallOptions, Edge, LoadSignal, Settings};
use quorate::judge::require;
use quorate::prelude::*;
use std::collections::VecDeque;

/// Callers measure durations on their own clocks, which may run this many times too fast or too slow.
const CLOCK_SLACK: u64 = 2;
/// The drift that this slack covers.
pub(super) const SLACK_DRIFT_PERCENT: u64 = 100 - 100 / CLOCK_SLACK;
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
    unanswered_count: usize,
    since_transition: Results,
    last_choice: Option<NodeId>,
    repeat_count: u32,
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Target {
    ejected_at: Option<Time>,
    consecutive_failures: u32,
    unanswered_count: usize,
    failures: VecDeque<Time>,
}

/// The attempts that have ended since the breaker last opened or closed.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Results {
    count: usize,
    failure_count: usize,
    consecutive_failures: usize,
    /// The attempts that were unanswered at that time. The breaker ignores their results.
    earlier_count: usize,
}

impl Target {
    fn is_ejected(&self, options: &CallOptions, now: Time) -> bool {
        self.ejected_at.is_some_and(|at| now.since(at) < options.base_ejection_time / CLOCK_SLACK)
    }

    fn failures_within(&self, period: Nanos, now: Time) -> usize {
        self.failures.len() - self.failures.partition_point(|failure| now.since(*failure) >= period)
    }
}

impl Traffic {
    pub(super) fn new(edge: &Edge) -> Traffic {
        Traffic { targets: vec![Target::default(); edge.nodes.len()], ..Traffic::default() }
    }

    pub(super) fn judge_transition(&mut self, options: &CallOptions, opened: Option<Time>) -> Judgement {
        let was_closed = std::mem::replace(&mut self.breaker_opened, opened).is_none();
        let Results { count, failure_count, .. } = std::mem::take(&mut self.since_transition);
        self.since_transition.earlier_count = self.unanswered_count;
        self.probe_count = 0;
        let needed = if was_closed { options.minimum_calls.min(options.sliding_window_size) } else { options.half_open_calls };
        let (verb, is_founded) = match opened {
            Some(_) => ("opens", 100 * failure_count >= options.failure_rate_threshold * needed),
            None => ("closes", 100 * (count - failure_count) > (100 - options.failure_rate_threshold) * needed),
        };
        require(is_founded && count >= needed, BREAKER_HOLDS, || {
            format!("the breaker {verb} after {count} results, of which {failure_count} were failures")
        })
    }

    pub(super) fn judge_ejection(&mut self, settings: &Settings, edge: &Edge, now: Time, callee: NodeId) -> Judgement {
        let (options, target) = (&edge.options, &mut self.targets[edge.replica(callee)]);
        target.ejected_at = Some(now);
        let failure_count = std::mem::take(&mut target.consecutive_failures);
        require(options.ejection_interval > 0 || failure_count >= options.eject_after, EJECTIONS_HOLD, || {
            format!("{callee} is ejected after {failure_count} failures in a row")
        })?;
        let by_percent = (edge.nodes.len() * options.max_ejection_percent / 100).max(options.always_eject_one.into());
        let limit = by_percent.min(edge.nodes.len() - usize::from(!options.eject_last));
        let count = self.targets.iter().filter(|target| target.is_ejected(options, now)).count();
        // Replicas that scaling has taken away do not count.
        require(count <= limit || edge.scales(settings), EJECTIONS_HOLD, || {
            format!("with {callee}, {count} replicas are ejected, but only {limit} may be")
        })
    }

    pub(super) fn count_unsent_call(&mut self) {
        self.call_count += 1;
    }

    pub(super) fn end_attempt(&mut self, edge: &Edge, now: Time, callee: NodeId, is_success: bool) {
        let target = &mut self.targets[edge.replica(callee)];
        // The monitor does not see the attempts of a byzantine caller.
        target.unanswered_count = target.unanswered_count.saturating_sub(1);
        target.consecutive_failures = if is_success { 0 } else { target.consecutive_failures + 1 };
        self.unanswered_count = self.unanswered_count.saturating_sub(1);
        let results = &mut self.since_transition;
        results.count += 1;
        results.failure_count += usize::from(!is_success);
        results.consecutive_failures = if is_success { 0 } else { results.consecutive_failures + 1 };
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
        let mut judgement = self.judge_breaker(options, now).and(self.judge_ejected(settings, edge, now, to));
        self.call_count += u64::from(is_first);
        // Retries and skipped replicas narrow the balancer's choice, so only the other attempts show whether it works.
        if !is_first {
            judgement = judgement.and(self.judge_retry(options));
        } else if !edge.skips_replicas(settings) {
            let replicas = settings.services[edge.callee].options.replicas as usize;
            judgement = judgement.and(self.judge_load(edge, replicas, now, to)).and(self.judge_herd(options, replicas, to));
        }
        self.targets[edge.replica(to)].unanswered_count += 1;
        self.unanswered_count += 1;
        let (count, limit) = (self.unanswered_count, options.max_requests as usize);
        judgement.and(require(limit == 0 || count <= limit, RETRIES_BOUNDED, || {
            format!("{count} attempts are unanswered, but max-requests is {limit}")
        }))
    }

    /// A panic, or scaling down to ejected replicas, makes the balancer ignore ejections.
    fn judge_ejected(&self, settings: &Settings, edge: &Edge, now: Time, to: NodeId) -> Judgement {
        let may_ignore = edge.options.panic_threshold > 0 || edge.scales(settings);
        require(may_ignore || !self.targets[edge.replica(to)].is_ejected(&edge.options, now), EJECTIONS_HOLD, || {
            format!("an attempt goes to {to}, which is ejected")
        })
    }

    fn judge_breaker(&mut self, options: &CallOptions, now: Time) -> Judgement {
        let Some(opened) = self.breaker_opened else {
            let Results { consecutive_failures, earlier_count, .. } = self.since_transition;
            let must_open = options.breaker && consecutive_failures >= options.sliding_window_size + earlier_count;
            return require(!must_open, BREAKER_HOLDS, || {
                format!("the breaker is closed after {consecutive_failures} failures in a row")
            });
        };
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

#[cfg(test)]
mod tests {
    use super::*;
    use quorate::options::{OptionValue, Options};
    use quorate_engine::time::MILLISECOND;
    use quorate_testkit::script::{job, setup_with_faults};

    const SERVER: NodeId = NodeId(1);

    /// The check that a caller with these options violates if it takes the step after two failures at [`SERVER`].
    fn violation(options: &[(&str, OptionValue)], step: fn(&mut Traffic, &Settings, &Edge) -> Judgement) -> Option<&'static str> {
        let mut values = Values::defaults(Settings::FIELDS);
        ["service.api", "service.api.call.db", "service.db"].into_iter().for_each(|table| values.add_table(table));
        values.set_value("service.db.replicas", OptionValue::Integer(2));
        for (name, value) in options {
            values.set_value(quorate::hosted::intern(&format!("service.api.call.db.{name}")), value.clone());
        }
        let settings = Settings::from_job(&job(&setup_with_faults(3, Vec::new()), &values, &[])).unwrap();
        let edge = &settings.services[0].edges[0];
        let mut traffic = Traffic::new(edge);
        (0..2).for_each(|_| traffic.end_attempt(edge, Time::ZERO, SERVER, false));
        step(&mut traffic, &settings, edge).err().map(|violation| violation.property)
    }

    fn attempt(traffic: &mut Traffic, settings: &Settings, edge: &Edge) -> Judgement {
        traffic.judge_attempt(settings, edge, Time(MILLISECOND), SERVER, true)
    }

    fn eject(traffic: &mut Traffic, settings: &Settings, edge: &Edge) -> Judgement {
        traffic.judge_ejection(settings, edge, Time::ZERO, SERVER)
    }

    #[test]
    fn each_limit_holds_at_its_threshold_and_fails_beyond() {
        let window = |size| [("breaker", OptionValue::Flag(true)), ("sliding-window-size", OptionValue::Integer(size))];
        let open = |size| violation(&window(size), |traffic, _, edge| traffic.judge_transition(&edge.options, Some(Time::ZERO)));
        assert_eq!([2, 3].map(open), [None, Some(BREAKER_HOLDS)]);
        assert_eq!([3, 2].map(|size| violation(&window(size), attempt)), [None, Some(BREAKER_HOLDS)]);

        let after = |count| [("eject-after", OptionValue::Integer(count))];
        assert_eq!([2, 3].map(|count| violation(&after(count), eject)), [None, Some(EJECTIONS_HOLD)]);
        let uses_ejected =
            violation(&after(2), |traffic, settings, edge| eject(traffic, settings, edge).and(attempt(traffic, settings, edge)));
        assert_eq!(uses_ejected, Some(EJECTIONS_HOLD));

        let twice =
            |traffic: &mut Traffic, settings: &Settings, edge: &Edge| (0..2).try_for_each(|_| attempt(traffic, settings, edge));
        assert_eq!(
            [2, 1].map(|limit| violation(&[("max-requests", OptionValue::Integer(limit))], twice)),
            [None, Some(RETRIES_BOUNDED)]
        );
    }
}
