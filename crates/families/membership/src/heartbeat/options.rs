//! The options and planted mistakes of the heartbeat detector.

use super::phi::normal_quantile;
use crate::detection::{ACCURACY, COMPLETENESS, VIEWS_CONVERGE, founders};
use quorate::options::conditions::{Condition, is_any};
use quorate::prelude::*;
use quorate_engine::time::format_duration;
use std::f64::consts::LN_10;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::finalize)]
pub(crate) struct Options {
    /// The rule by which a member convicts a peer.
    #[option(default = Rule::Timeout)]
    pub(super) detector: Rule,
    /// Time between two heartbeats or health checks of a member.
    #[option(default = "1s", range = "1ms"..="1h")]
    pub(super) interval: Nanos,
    /// For "timeout": the silence after which a peer is convicted.
    #[option(default = "5s", range = "1ms"..="24h", when = is("detector", "timeout"))]
    pub(super) timeout: Nanos,
    /// For phi: a peer is convicted when the probability of its silence falls to 10 to the power of minus this number.
    #[option(default = 8.0, range = 0.5..=100.0, when = uses_phi())]
    phi_convict_threshold: f64,
    /// For phi: the number of recent gaps between heartbeats from which their distribution is estimated.
    #[option(default = 1_000, range = 1..=131_072, when = uses_phi())]
    pub(super) sample_size: u32,
    /// For phi: a gap of more than this many intervals counts as an outage, and stays out of the estimate.
    #[option(default = 2, range = 2..=1_000, when = uses_phi())]
    pub(super) max_gap_intervals: u64,
    /// For "phi-normal": the lowest estimate of the standard deviation of the gaps.
    #[option(default = "100ms", range = "1us"..="1h", when = is("detector", "phi-normal"))]
    min_std_deviation: Nanos,
    /// For phi: further silence that is tolerated.
    #[option(default = "0s", range = "0ns"..="1h", when = uses_phi())]
    acceptable_heartbeat_pause: Nanos,
    /// For health checks: the number of recent checks that count.
    #[option(default = 10, range = 1..=64, when = uses_health_checks())]
    pub(super) check_window: u32,
    /// For health checks: a peer is convicted while at least this share of the recent checks has failed.
    #[option(default = 0.5, range = 0.01..=1.0, when = uses_health_checks().and(above("check-window", 1)))]
    pub(super) failure_share: f64,
    /// For "slowness": a check fails if its answer takes longer than this.
    #[option(default = "100ms", range = "1us"..="1h", when = is("detector", "slowness"))]
    pub(super) slow_threshold: Nanos,
    /// A member whose own timer is late by more than this suspends its verdicts for as long, and for at least one interval.
    #[option(default = "5s", range = "1ms"..="24h")]
    pub(super) max_local_pause: Nanos,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
    /// The threshold of "phi-normal" in standard deviations.
    #[option(computed)]
    threshold_deviations: f64,
    #[option(computed)]
    pub(super) founders: NodeSet,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(crate) enum Rule {
    /// No heartbeat has arrived for a fixed time.
    Timeout,
    /// Phi accrual with exponential gaps between heartbeats, as in Cassandra.
    PhiExponential,
    /// Phi accrual with normally distributed gaps, as published.
    PhiNormal,
    /// Too many health checks got no answer within an interval.
    ErrorRate,
    /// Too many health checks got a slow answer, or none.
    Slowness,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A member counts its own pause as the silence of its peers.
    #[variant(caught_by = ACCURACY.name)]
    #[exempt(worlds = "needs a long pause on links without loss", search = "shows only at the end of a run")]
    OwnPause,
    /// A member measures silence on its wall clock, which can jump.
    #[variant(caught_by = ACCURACY.name)]
    #[exempt(worlds = "needs a large jump on links without loss", search = "shows only at the end of a run")]
    WallClockSilence,
    /// A member starts to time a peer only at its first heartbeat, and so never convicts a peer that was already down.
    #[variant(caught_by = COMPLETENESS.name)]
    #[exempt(worlds = "needs a permanent crash", search = "shows only at the end of a run")]
    AwaitsFirstHeartbeat,
    /// A member never lists a convicted peer again, even if the peer has recovered.
    #[variant(caught_by = VIEWS_CONVERGE.name)]
    #[exempt(search = "shows only at the end of a run")]
    FinalConviction,
}

fn uses_phi() -> Condition {
    is_any("detector", &["phi-exponential", "phi-normal"])
}

fn uses_health_checks() -> Condition {
    is_any("detector", &["error-rate", "slowness"])
}

impl Options {
    fn finalize(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.threshold_deviations = normal_quantile(self.phi_convict_threshold);
        self.founders = founders(job.setup);
        if self.detector == Rule::Slowness && self.slow_threshold > self.interval {
            let interval = format_duration(self.interval);
            let message = format!("a check ends when the next one begins; write at most the interval of {interval}");
            return Err(OptionError { field: "slow-threshold", message });
        }
        Ok(())
    }

    pub(super) fn uses_health_checks(&self) -> bool {
        matches!(self.detector, Rule::ErrorRate | Rule::Slowness)
    }

    /// The silence after which a peer is convicted, if the gaps between its heartbeats have this mean and deviation in ns.
    pub(super) fn tolerated_silence(&self, mean: f64, deviation: f64) -> Nanos {
        // Heartbeats that waited in a queue arrive in a burst, which must not make the estimate collapse.
        let mean = mean.max(self.interval as f64 / 2.0);
        let silence = match self.detector {
            Rule::Timeout => return self.timeout,
            Rule::ErrorRate | Rule::Slowness => return self.interval * u64::from(self.check_window),
            Rule::PhiExponential => mean * self.phi_convict_threshold * LN_10,
            Rule::PhiNormal => mean + self.threshold_deviations * deviation.max(self.min_std_deviation as f64),
        };
        silence as Nanos + self.acceptable_heartbeat_pause
    }
}
