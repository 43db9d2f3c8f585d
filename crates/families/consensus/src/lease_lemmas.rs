//! The lemmas of a leader's lease (Ongaro's thesis, §6.4.1), in true time. A follower that answers a round refuses other candidates for
//! `election-min` on its clock, and the leader counts a little less from the start of the round on its own.

use crate::reads::lease_duration_ns;
use quorate::assumptions::planned_drift_ppb_max;
use quorate::invariants::require;
use quorate::prelude::*;
use quorate_engine::time::format_duration;
use std::collections::VecDeque;

/// The bounds in true time. They hold in the worst case of the drift that the run has, and not of the drift that it may have.
#[derive(Clone, Copy)]
pub(crate) struct LeaseTerms {
    lease_max: Nanos,
    refusal_min: Nanos,
}

impl LeaseTerms {
    pub(crate) fn new(run: &Setup, election_min: Nanos, drift_ppm: u64) -> LeaseTerms {
        let drift = planned_drift_ppb_max(run) as f64 / 1e9;
        let lease = lease_duration_ns(election_min, drift_ppm) as f64;
        // The microsecond covers the rounding of clocks.
        LeaseTerms {
            lease_max: (lease / (1.0 - drift).max(0.0) + 1e3) as Nanos,
            refusal_min: (election_min as f64 / (1.0 + drift) - 1e3) as Nanos,
        }
    }
}

/// The rounds of one term of one leader.
pub(crate) struct LeaseRounds {
    terms: LeaseTerms,
    /// When each round that may still grant a lease was first sent.
    recent: VecDeque<(u64, Time)>,
    expired_round: u64,
}

impl LeaseRounds {
    pub(crate) fn new(terms: LeaseTerms) -> LeaseRounds {
        LeaseRounds { terms, recent: VecDeque::new(), expired_round: 0 }
    }

    /// Call this once for each round, in order.
    pub(crate) fn note_sent(&mut self, round: u64, now: Time) {
        self.first_valid_round(now);
        self.recent.push_back((round, now));
    }

    /// The earliest round whose answers may still grant a lease.
    pub(crate) fn first_valid_round(&mut self, now: Time) -> u64 {
        while let Some((round, _)) = self.recent.pop_front_if(|(_, sent)| now.since(*sent) > self.terms.lease_max) {
            self.expired_round = round;
        }
        self.expired_round + 1
    }
}

/// The latest lease that a follower has granted. A restart does not end it.
#[derive(Clone, Copy)]
pub(crate) struct Grant {
    pub(crate) leader: NodeId,
    pub(crate) at: Time,
}

impl Grant {
    pub(crate) fn check_support(self, terms: LeaseTerms, now: Time) -> Result<(), String> {
        let age = now.since(self.at);
        let reason = format_args!("it renewed the lease of {} only {} ago", self.leader, format_duration(age));
        require(age >= terms.refusal_min, reason)
    }
}
