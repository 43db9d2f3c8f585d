//! The options that a report names when they make a run slow or costly.

use super::OptionRules;

/// How an option affects the cost of a run. The first four are durations that must exceed a round trip, and the fifth is a number.
/// The next five are flags that cure: a report proposes `true` if the run has `false` and shows the symptom.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Tuning {
    /// After this time without an answer, a node sends a message again. If a scenario omits the option, its default rises with
    /// the network's round trip.
    ResendInterval,
    /// A period or a timeout with a job of its own, such as a heartbeat, which also paces repeats.
    Period,
    /// After this time without an answer, a node gives up, aborts or suspects its peer.
    Timeout,
    /// A bound of the time after which a node starts an election.
    ElectionTimeout,
    /// Limits the work in flight, and so the throughput at a given round trip.
    InFlightLimit,
    /// Makes repeats wait for the measured round trip.
    AdaptiveResend,
    /// Makes a node wait for a message that another has overtaken.
    Patience,
    /// Makes a candidate wait longer after each failed election.
    Backoff,
    /// Lets the records that arrive during a forced write share the next one.
    GroupCommit,
    /// Frees the disk space of records that a snapshot replaces.
    FreesDisk,
    /// A time that describes the machine or its work, such as that of a signature. The key `timer-scale` leaves it as it is.
    NoTimer,
}

impl OptionRules {
    /// Declares how an option affects the cost of a run.
    pub fn tunes(&mut self, option: &'static str, tuning: Tuning) {
        if !self.tunings.contains(&(option, tuning)) {
            self.tunings.push((option, tuning));
        }
    }

    /// Whether the option's default rises with the network's round trip.
    pub fn follows_round_trip(&self, option: &str) -> bool {
        self.tunings.contains(&(option, Tuning::ResendInterval))
    }
}

pub fn tunings(rules: &OptionRules) -> &[(&'static str, Tuning)] {
    &rules.tunings
}
