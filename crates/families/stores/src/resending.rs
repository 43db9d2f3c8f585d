//! Repeats a node's unanswered requests from one timer, which runs only while a request is open.

use crate::conditions::clients_wait;
use quorate::options::conditions::{Condition, Scope, custom};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
pub(crate) struct Resending {
    /// A node repeats a request after one to two such periods without an answer. Choose more than a round trip.
    #[option(default = "500ms", range = "100us"..="3600s", tunes = ResendInterval)]
    resend: Nanos,
    /// A node abandons a client's operation after about this time, without an answer. The operation may still take effect.
    #[option(default = "15s", range = "1ms"..="86400s")]
    give_up: Nanos,
}

impl Resending {
    pub(crate) fn interval(&self) -> Nanos {
        self.resend
    }
}

/// The number of times that the timer has fired since a request was made.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct Age(u64);

impl Age {
    /// Counts a firing, and returns whether the request has been open for a whole period.
    pub(crate) fn tick(&mut self) -> bool {
        self.0 += 1;
        self.0 > 1
    }

    pub(crate) fn has_expired(self, options: &Resending) -> bool {
        self.0 * options.resend >= options.give_up
    }
}

/// A node or a client that gives up sooner leaves an operation unanswered after a few lost messages.
pub(crate) fn enough_patience() -> Condition {
    custom("a give-up, and clients, that wait for at least 10 periods of resend and 10 slow round trips", |scope| {
        let needed_ns = 10.0 * scope.number("resend").max(slow_round_trip_ns(scope));
        scope.number("give-up") >= needed_ns && clients_wait(scope, needed_ns)
    })
}

/// Twice the 99th percentile of the slowest link.
pub(crate) fn slow_round_trip_ns(scope: &Scope<'_>) -> f64 {
    2.0 * scope.job.setup.network.links.iter().map(|link| link.latency.quantile(0.99)).fold(0.0, f64::max)
}
