//! The options of the calls from one service to another.

use super::presets::Preset;
use super::{needs, require};
use crate::services::messages::Access;
use quorate::prelude::*;

const GRPC_ATTEMPTS_MAX: u32 = 5;
/// Without `max-ejection-time`, an ejection lasts at most this many times `base-ejection-time`.
const EJECTION_FACTOR_MAX: u64 = 10;
/// 100 µs, as for the other periodic timers.
const SWEEP_INTERVAL_MIN: Nanos = 100_000;
/// The balancers that compare loads or response times.
const LOAD_AWARE: &[&str] =
    &["least-connections", "least-response-time", "two-choices", "consistent-hash", "adaptive", "predictive"];

#[derive(Clone, Debug, Options)]
#[options(table = "service.NAME.call.NAME", finalize = validate)]
pub(crate) struct CallOptions {
    /// Replaces the defaults of this table, whose name is the service to call. Keys that the table sets take precedence.
    #[option(default = Preset::None, preset = super::presets::defaults)]
    preset: Preset,
    /// The share of requests that make this call, such as the misses of a cache.
    #[option(default = 1.0, range = 0.0..=1.0)]
    pub(crate) probability: f64,
    /// The number of such calls that a request makes at once.
    #[option(default = 1, range = 1..=10_000)]
    pub(crate) fanout: u32,
    /// Whether the request succeeds even if this call fails.
    #[option(default = false)]
    pub(crate) optional: bool,
    /// Whether the call may take effect twice. If not, it is retried only after a refusal.
    #[option(default = true)]
    pub(crate) idempotent: bool,
    /// Whether each attempt reads the version of its key, and then writes unless that version has changed.
    #[option(default = false)]
    pub(crate) optimistic: bool,

    /// How the caller chooses a replica.
    #[option(default = Balancer::RoundRobin, when = needs::choice_of_replicas())]
    pub(crate) balancer: Balancer,
    /// What the balancer takes as the load of a replica.
    #[option(default = LoadSignal::Connections)]
    pub(crate) load: LoadSignal,
    /// The number of replicas that two-choices compares.
    #[option(default = 2, range = 1..=100, when = is("balancer", "two-choices").and(needs::choice_of_replicas()))]
    pub(crate) choice_count: usize,
    /// Whether those replicas are drawn without replacement.
    #[option(default = true, when = is("balancer", "two-choices").and(above("choice-count", 1)))]
    pub(crate) distinct_choices: bool,
    /// Consistent hashing skips a replica whose load would exceed the mean times this factor, rounded up.
    #[option(default = 1.25, range = 1.0..=1000000.0, when = is("balancer", "consistent-hash").and(needs::several_replicas()))]
    pub(crate) balance_factor: f64,
    /// The time for which a failed attempt still counts as load, and the least response time that it counts with.
    #[option(default = "1s", range = "0s"..="1h", when = is_any("balancer", LOAD_AWARE).and(needs::several_replicas()))]
    pub(crate) error_penalty: Nanos,

    /// The time after which the caller gives up one attempt, and ignores its reply; 0 for never.
    #[option(default = "0s", range = "0s"..="1000h", when = needs::timeout_before_deadline(), tunes = Timeout)]
    pub(crate) timeout: Nanos,
    /// The time after which the caller gives up the whole call; 0 for never.
    #[option(default = "0s", range = "0s"..="1000h")]
    pub(crate) deadline: Nanos,
    /// The largest number of attempts, including the first and the hedges.
    #[option(default = 1, range = 1..=10_000)]
    pub(crate) attempts: u32,
    /// The failures after which the caller makes a further attempt.
    #[option(default = RetryOn::Any, when = needs::retries())]
    pub(crate) retry_on: RetryOn,
    /// The replicas that a retry or a hedge avoids, as long as another one is left.
    #[option(default = RetryAvoids::Previous, when = needs::retries().and(needs::several_replicas()))]
    pub(crate) retry_avoids: RetryAvoids,
    /// The time without a reply after which the caller sends a further attempt and takes the first success; 0 for never.
    #[option(default = "0s", range = "0s"..="1h", when = needs::retries().and(needs::hedge_in_time()))]
    pub(crate) hedging_delay: Nanos,
    /// Whether a failed attempt sends the next hedge at once, as in gRPC. If not, the call backs off once all its attempts have failed.
    #[option(default = false, when = above("hedging-delay", 0))]
    hedge_on_failure: bool,
    /// The wait before the first retry.
    #[option(default = "0s", range = "0s"..="1h", when = needs::backoff())]
    pub(crate) backoff: Nanos,
    /// The factor by which each further wait is longer.
    #[option(default = 2.0, range = 1.0..=100.0, when = needs::growing_waits())]
    pub(crate) backoff_multiplier: f64,
    /// The longest wait, before jitter.
    #[option(default = "1h", range = "0s"..="1h", when = needs::waits_beyond_backoff())]
    pub(crate) max_backoff: Nanos,
    /// How chance changes the wait.
    #[option(default = Jitter::None, when = needs::backoff().and(above("backoff", 0)))]
    pub(crate) jitter: Jitter,

    /// The limit on the retries and hedges of one calling replica.
    #[option(default = Budget::None, when = needs::retries())]
    pub(crate) budget: Budget,
    /// The initial and largest number of tokens of a budget.
    #[option(default = 10, range = 1..=1_000, when = is_any("budget", &["tokens", "ratio"]).and(needs::retries()))]
    pub(crate) max_tokens: u64,
    /// The tokens that a success earns in the budget "tokens".
    #[option(default = 0.1, range = 0.001..=1000.0, when = is("budget", "tokens").and(needs::retries()))]
    pub(crate) token_ratio: f64,
    /// The retries for every 100 calls in the budgets "ratio" and "concurrent".
    #[option(default = 20, range = 0..=1_000, when = is_any("budget", &["ratio", "concurrent"]).and(needs::retries()))]
    pub(crate) budget_percent: u64,
    /// What budget-percent refers to in the budget "concurrent".
    #[option(default = BudgetBase::Calls, when = is("budget", "concurrent").and(needs::retries()).and(above("budget-percent", 0)))]
    pub(crate) budget_base: BudgetBase,
    /// The number of calls that may always retry at the same time in the budget "concurrent".
    #[option(default = 3, range = 0..=1_000_000, when = is("budget", "concurrent").and(needs::retries()))]
    pub(crate) concurrent_retries: u64,
    /// The number of unanswered attempts of one calling replica at which further calls fail at once; 0 for no limit.
    #[option(default = 0, range = 0..=1_000_000)]
    pub(crate) max_requests: u32,

    /// Whether each calling replica has a circuit breaker. While it is open, calls fail at once.
    #[option(default = false)]
    pub(crate) breaker: bool,
    /// The percentage of failed attempts at which the breaker opens.
    #[option(default = 50, range = 1..=100, when = is_on("breaker"))]
    pub(crate) failure_rate_threshold: usize,
    /// The number of recent attempts that the breaker judges.
    #[option(default = 100, range = 1..=100_000, when = is_on("breaker"))]
    pub(crate) sliding_window_size: usize,
    /// The number of attempts that the breaker needs to judge, unless its window is smaller.
    #[option(default = 100, range = 1..=100_000, when = is_on("breaker").and(above("sliding-window-size", 1)))]
    pub(crate) minimum_calls: usize,
    /// The time for which the breaker stays open.
    #[option(default = "60s", when = is_on("breaker"))]
    pub(crate) open_duration: Nanos,
    /// The number of attempts after that time whose results close the breaker or open it again.
    #[option(default = 10, range = 1..=100_000, when = is_on("breaker"))]
    pub(crate) half_open_calls: usize,

    /// The number of consecutive failures after which the caller ejects a replica from its balancer; 0 for never.
    #[option(default = 0, range = 0..=1_000_000, when = needs::ejectable_replica())]
    pub(crate) eject_after: u32,
    /// An ejection lasts this long times the number of the replica's recent ejections.
    #[option(default = "30s", when = needs::ejections())]
    pub(crate) base_ejection_time: Nanos,
    /// The longest ejection; 0 for ten times base-ejection-time.
    #[option(default = "0s", range = "0s"..="1000h", when = needs::ejections())]
    pub(crate) max_ejection_time: Nanos,
    /// The largest percentage of ejected replicas.
    #[option(default = 10, range = 0..=100, when = needs::variable_ejections())]
    pub(crate) max_ejection_percent: usize,
    /// Whether one replica may be ejected even if that exceeds max-ejection-percent. Envoy's default is false.
    #[option(default = true, when = needs::ejections())]
    pub(crate) always_eject_one: bool,
    /// Whether the last replica may be ejected too, as in Envoy. Calls then fail at once, unless panic-threshold is above 0.
    #[option(default = false, when = needs::detection())]
    pub(crate) eject_last: bool,
    /// The balancer ignores ejections while less than this percentage of the replicas is left. Envoy's default is 50.
    #[option(default = 0, range = 0..=100, when = needs::ejections())]
    pub(crate) panic_threshold: usize,
    /// The time between two sweeps. A sweep ends the ejections that are due, and forgets one ejection of every other replica.
    /// With 0, ejections end on time, and a success forgets them all. Envoy's default is 10s.
    #[option(default = "0s", range = "0s"..="1h", when = needs::detection())]
    pub(crate) ejection_interval: Nanos,
    /// A sweep ejects the replicas whose success rate is this many standard deviations below the mean; 0 for none. Envoy's
    /// default is 1.9.
    #[option(default = 0.0, range = 0.0..=100.0, when = needs::minimum_hosts())]
    pub(crate) success_rate_stdev_factor: f64,
    /// The number of results since the last sweep that a replica needs for its success rate to count.
    #[option(default = 100, range = 1..=1_000_000, when = above("success-rate-stdev-factor", 0))]
    pub(crate) success_rate_request_volume: u64,
    /// A sweep ejects the replicas at which at least this percentage of the attempts failed; 0 for none.
    #[option(default = 0, range = 0..=100, when = needs::minimum_hosts())]
    pub(crate) failure_percentage_threshold: u64,
    /// The number of results since the last sweep that a replica needs for its failure percentage to count.
    #[option(default = 50, range = 1..=1_000_000, when = above("failure-percentage-threshold", 0))]
    pub(crate) failure_percentage_request_volume: u64,
    /// The number of replicas with that many results that a sweep needs to eject any.
    #[option(default = 5, range = 1..=100_000, when = needs::statistical_detection())]
    pub(crate) minimum_hosts: usize,

    /// Whether the balancer skips a replica that has reset or refused a connection, as in gRPC. It always skips a draining one.
    #[option(default = false, when = needs::callee_with_connections())]
    pub(crate) skip_disconnected: bool,
    /// The time between two attempts to connect to a replica that the balancer skips.
    #[option(default = "1s", when = needs::skipped_replicas())]
    pub(crate) reconnect_every: Nanos,
}

impl CallOptions {
    pub(crate) fn ejects(&self) -> bool {
        self.eject_after > 0 || self.success_rate_stdev_factor > 0.0 || self.failure_percentage_threshold > 0
    }

    pub(crate) fn ejection_time_max(&self) -> Nanos {
        if self.max_ejection_time > 0 { self.max_ejection_time } else { EJECTION_FACTOR_MAX * self.base_ejection_time }
    }

    pub(crate) fn hedges_on_failure(&self) -> bool {
        self.hedging_delay > 0 && self.hedge_on_failure
    }

    pub(crate) fn first_access(&self) -> Access {
        if self.optimistic { Access::Read } else { Access::Plain }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Balancer {
    /// any replica
    Random,
    /// each in turn
    RoundRobin,
    /// in turn, in proportion to the weights of their groups
    Weighted,
    /// the lowest load
    LeastConnections,
    /// the lowest average response time, times the load plus one
    LeastResponseTime,
    /// the lowest load among a few random replicas
    TwoChoices,
    /// the owner of the key on a ring, or the next replica with room
    ConsistentHash,
    /// at random, with learned weights: the inverses of the average response times
    Adaptive,
    /// the earliest predicted reply: the learned time for one request, times the load plus one
    Predictive,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum LoadSignal {
    /// the caller's own unanswered attempts
    Connections,
    /// the requests that the replica had at its last report, which may be stale
    Reports,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum RetryOn {
    /// every failure
    Any,
    /// every failure but a timeout
    Error,
    /// only a refused connection, or an attempt that a draining replica declined
    ConnectFailure,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum RetryAvoids {
    /// no replica, as in gRPC, and in Envoy without previous_hosts
    None,
    /// that of the previous attempt
    Previous,
    /// those of all earlier attempts
    Tried,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum BudgetBase {
    /// the calls in progress
    Calls,
    /// the unanswered attempts, as in Envoy; a call that has just failed or backs off has none
    Attempts,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Jitter {
    /// not at all
    None,
    /// from 0 to the whole wait
    Full,
    /// from half to the whole wait
    Equal,
    /// from 80 % to 120 % of the wait, as in gRPC
    Proportional,
    /// from the first wait to three times the previous one
    Decorrelated,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Budget {
    /// no limit
    None,
    /// a failure costs a token, and a retry needs more than half of the tokens, as in gRPC
    Tokens,
    /// each call earns part of a token, and a retry costs one
    Ratio,
    /// only some of the calls in progress may retry, as in Envoy
    Concurrent,
}

fn validate(call: &mut CallOptions, _: &Job<'_>) -> Result<(), OptionError> {
    if call.hedging_delay > 0 {
        require(call.attempts > 1, "hedging-delay", "a hedge is a further attempt; write attempts = 2 or more")?;
        require(call.idempotent, "hedging-delay", "a hedged call may take effect twice; remove this key or idempotent = false")?;
    }
    let is_capped = call.preset == Preset::Grpc && call.attempts > GRPC_ATTEMPTS_MAX;
    require(!is_capped, "attempts", "gRPC makes at most 5 attempts; write fewer, or remove the preset")?;
    let is_statistical = call.success_rate_stdev_factor > 0.0 || call.failure_percentage_threshold > 0;
    let message = "ejection by success rate or failure percentage needs sweeps; write ejection-interval = \"10s\"";
    require(!is_statistical || call.ejection_interval > 0, "ejection-interval", message)?;
    let is_too_short = (1..SWEEP_INTERVAL_MIN).contains(&call.ejection_interval);
    require(!is_too_short, "ejection-interval", "this is too short; write at least 100us, or 0 for no sweeps")?;
    let is_long_enough = call.max_ejection_time == 0 || call.max_ejection_time >= call.base_ejection_time;
    require(is_long_enough, "max-ejection-time", "this is shorter than base-ejection-time; raise it, or lower that")?;
    require(call.backoff <= call.max_backoff, "backoff", "this wait is longer than max-backoff; raise max-backoff")
}
