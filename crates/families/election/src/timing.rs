//! The timing options that all election protocols share.

use quorate::job::Job;
use quorate::options::OptionError;
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = TimingOptions::validate)]
pub struct TimingOptions {
    /// Interval between the leader's heartbeats.
    #[option(name = "heartbeat", default = "100ms")]
    pub heartbeat_interval: Nanos,
    /// How long a node waits for a heartbeat before it suspects the leader. In `lease-election`, this is the lease duration.
    #[option(default = "500ms")]
    pub leader_timeout: Nanos,
    /// How long a node waits for answers in an election. This timeout should exceed the longest round trip.
    #[option(default = "100ms", tunes = Timeout)]
    pub answer_timeout: Nanos,
}

impl TimingOptions {
    fn validate(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        if self.leader_timeout <= 2 * self.heartbeat_interval {
            let message =
                "one late heartbeat would depose a leader; make `leader-timeout` more than twice `heartbeat`".to_string();
            return Err(OptionError { field: "leader-timeout", message });
        }
        Ok(())
    }
}
