//! The options and planted mistakes of `workflow`.

use quorate::options::conditions::{Condition, above, custom, is_zero};
use quorate::prelude::*;
use quorate_engine::time::{MILLISECOND, SECOND, format_duration};
use std::ops::Range;

pub(super) const SERVER: NodeId = NodeId(0);
/// The default `maximum-interval`, in initial intervals.
const INTERVALS_MAX: u64 = 100;
/// The default `MaxHeartbeatThrottleInterval` of Temporal's Go SDK.
const HEARTBEAT_INTERVAL_MAX: Nanos = 60 * SECOND;

#[derive(Clone, Debug, Options)]
#[options(finalize = complete)]
pub(super) struct Settings {
    /// The number of steps of a workflow. An update starts a workflow, a remove cancels the newest open one of its key, and a read
    /// counts the completed ones of its key.
    #[option(default = 3, range = 1..=131_072)]
    pub steps: u32,
    /// How long a step works before it charges the provider.
    #[option(default = "10ms")]
    pub step_time: RandomDuration,
    /// The number of steps in an activity, whose result is a checkpoint. A retry repeats the whole activity. With 0, all steps
    /// form one activity, which takes no checkpoint-time.
    #[option(default = 1, range = 0..=131_072, when = above("steps", 1).or(above("checkpoint-time", 0)))]
    pub checkpoint_every: u32,
    /// How long a worker takes to produce a checkpoint, before the server writes it.
    #[option(default = "0s", range = "0s"..="1000h", when = above("checkpoint-every", 0))]
    pub checkpoint_time: Nanos,
    /// The durable timer between two activities.
    #[option(default = "0s", range = "0s"..="10000h", when = several_activities())]
    pub sleep: Nanos,
    /// The probability that the provider declines a charge, which fails the attempt.
    #[option(default = 0.0, range = 0.0..=1.0)]
    pub decline_probability: f64,
    /// Whether the provider recognises a repeated charge by its workflow and step.
    #[option(default = true)]
    pub idempotency_keys: bool,
    /// How long the server waits for one attempt of an activity. A slower attempt goes on working, but its result is ignored.
    #[option(default = "1s", range = "100us"..="10000h", tunes = Timeout)]
    pub start_to_close_timeout: Nanos,
    /// The time after which an activity fails its workflow, counted over all attempts and waits, or 0s for no limit.
    #[option(default = "0s", range = "0s"..="10000h")]
    pub schedule_to_close_timeout: Nanos,
    /// An attempt fails if its worker sends no heartbeat for this long. A worker whose heartbeat the server rejects abandons the
    /// attempt. With 0s there are no heartbeats.
    #[option(default = "0s", range = "0s"..="10000h")]
    pub heartbeat_timeout: Nanos,
    /// Whether a restarted worker tells the server, which then fails the worker's tasks at once. Temporal waits for their timeouts.
    #[option(default = true)]
    pub report_restarts: bool,
    /// How long the server waits for a workflow's next command before it asks another worker.
    #[option(default = "1s", tunes = Timeout)]
    pub workflow_task_timeout: Nanos,
    /// The wait before the first retry of an activity.
    #[option(default = "1s", range = "100us"..="1000h", when = attempts_above(1))]
    pub initial_interval: Nanos,
    /// The factor by which the wait grows with each retry.
    #[option(default = 2.0, range = 1.0..=1000.0, when = attempts_above(2).and(room_to_grow()))]
    pub backoff_coefficient: f64,
    /// The longest wait before a retry, or 0s for 100 initial intervals.
    #[option(default = "0s", range = "0s"..="1000h", when = attempts_above(2).and(above("backoff-coefficient", 1)))]
    pub maximum_interval: Nanos,
    /// The number of attempts after which an activity fails its workflow, or 0 for no limit.
    #[option(default = 0, range = 0..=1_048_576)]
    pub maximum_attempts: u32,
    /// Whether a worker keeps a workflow's state between its tasks. If false, each task replays the whole history.
    #[option(default = true)]
    pub sticky_execution: bool,
    #[option(computed, default = 0)]
    pub node_count: u32,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A step charges without an idempotency key, and so charges again if its result was not recorded.
    #[variant(caught_by = "charged-once")]
    #[exempt(search = "is judged after the run")]
    ChargeBeforeRecord,
    /// A replay delivers signals before the results of activities, whatever their order in the first run.
    #[variant(caught_by = "replay-matches")]
    #[exempt(worlds = "needs removes", search = "is judged after the run")]
    SignalsFirst,
    /// The server takes the late result of an earlier activity for that of the current one.
    #[variant(caught_by = "history-true")]
    #[exempt(search = "is judged after the run")]
    StaleResult,
    /// A restarted server does not restore the timers of sleeping workflows.
    #[variant(caught_by = "workflows-close")]
    #[exempt(worlds = "needs a sleep", search = "is judged after the run")]
    VolatileTimer,
    /// A restarted server fires all timers at once.
    #[variant(caught_by = "waits-kept")]
    #[exempt(search = "is judged after the run")]
    FireOnRestart,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// With fewer than three nodes, the last one has several roles.
    pub(super) fn provider(&self) -> NodeId {
        NodeId(1.min(self.node_count - 1))
    }

    pub(super) fn workers(&self) -> Range<u32> {
        2.min(self.node_count - 1)..self.node_count
    }

    pub(super) fn activity_count(&self) -> u32 {
        self.steps.div_ceil(self.activity_size())
    }

    pub(super) fn steps_of(&self, activity: u32) -> Range<u32> {
        activity * self.activity_size()..self.steps.min((activity + 1) * self.activity_size())
    }

    fn activity_size(&self) -> u32 {
        if self.checkpoint_every == 0 { self.steps } else { self.checkpoint_every }
    }

    /// Temporal's Go SDK sends a heartbeat after 80 % of the timeout.
    pub(super) fn heartbeat_interval(&self) -> Nanos {
        (self.heartbeat_timeout / 5 * 4).min(HEARTBEAT_INTERVAL_MAX)
    }

    /// The wait before the next attempt of an activity.
    pub(super) fn backoff(&self, failure_count: u32) -> Nanos {
        let Some(exponent) = failure_count.checked_sub(1) else { return 0 };
        let interval = self.initial_interval as f64 * libm::pow(self.backoff_coefficient, f64::from(exponent));
        self.maximum_interval.min(interval as Nanos)
    }
}

fn several_activities() -> Condition {
    let is_split = custom("steps above checkpoint-every", |scope| scope.number("steps") > scope.number("checkpoint-every"));
    above("checkpoint-every", 0).and(is_split)
}

fn attempts_above(count: u32) -> Condition {
    is_zero("maximum-attempts").or(above("maximum-attempts", count))
}

fn room_to_grow() -> Condition {
    custom("maximum-interval above initial-interval", |scope| scope.value("maximum-interval") != scope.value("initial-interval"))
}

/// Otherwise an activity may be retried for ever.
pub(super) fn attempts_in_time() -> Condition {
    custom("start-to-close-timeout above the mean time of an attempt, and any heartbeat-timeout above a round trip", |scope| {
        let round_trip = scope.job.setup.network.links.iter().map(|link| 2.0 * link.latency.mean()).fold(0.0, f64::max);
        let (steps, checkpoint_time) = match scope.number("checkpoint-every") {
            0.0 => (scope.number("steps"), 0.0),
            every => (scope.number("steps").min(every), scope.number("checkpoint-time")),
        };
        let attempt_time = steps * (scope.number("step-time") + round_trip) + checkpoint_time + round_trip;
        let heartbeat_timeout = scope.number("heartbeat-timeout");
        attempt_time < scope.number("start-to-close-timeout") && (heartbeat_timeout == 0.0 || round_trip < heartbeat_timeout)
    })
}

fn complete(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    settings.node_count = job.setup.nodes;
    if settings.maximum_interval == 0 {
        settings.maximum_interval = INTERVALS_MAX * settings.initial_interval;
    }
    if settings.checkpoint_every == 0 {
        settings.checkpoint_time = 0;
    }
    if settings.maximum_interval < settings.initial_interval {
        let message = format!("it is below initial-interval; write at least \"{}\"", format_duration(settings.initial_interval));
        return Err(OptionError { field: "maximum-interval", message });
    }
    if (1..MILLISECOND).contains(&settings.heartbeat_timeout) {
        let message = "the timeout is too short; write at least 1ms, or 0s for no heartbeats".to_string();
        return Err(OptionError { field: "heartbeat-timeout", message });
    }
    if settings.schedule_to_close_timeout > 0 {
        settings.start_to_close_timeout = settings.start_to_close_timeout.min(settings.schedule_to_close_timeout);
    }
    Ok(())
}
