//! [`Outcome`] has only public fields, so its additions travel in a private field of its [`Ledger`], whose released methods also
//! return some of them.

use crate::additions::{HasAdditions, OutcomeAdditions};
use crate::id::{NodeId, OpId};
use crate::ledger::{ContestedAnswer, Ledger};
use crate::meter::MeteredLoad;
use crate::monitoring::Sample;
use crate::observations::Observations;
use crate::outcome::Outcome;
use crate::time::Time;
use std::collections::BTreeMap;

impl HasAdditions for Outcome {
    type Additions = OutcomeAdditions;

    fn additions(&self) -> &OutcomeAdditions {
        &self.ledger.carried
    }

    fn additions_mut(&mut self) -> &mut OutcomeAdditions {
        &mut self.ledger.carried
    }
}

impl Ledger {
    /// The intervals of a finished run with [`crate::setup::Settings::monitoring`], in order of time.
    pub fn samples(&self) -> &[Sample] {
        &self.carried.samples
    }

    /// The values that handlers passed to [`crate::Context::observe`]. Empty until the run is finished.
    pub fn observations(&self) -> &Observations {
        &self.carried.observations
    }

    /// Lists these marks in [`Observations::marks`], even if the run did not reach them.
    #[doc(hidden)]
    pub fn declare_marks(&mut self, marks: &[&'static str]) {
        marks.iter().for_each(|mark| _ = self.carried.observations.count_of(mark));
    }

    /// The answers that a leader gave while another running node also led, in order of time. Includes only each leader's first
    /// answer after a node became leader, or resumed as one.
    pub fn contested_answers(&self) -> &[ContestedAnswer] {
        &self.carried.contested_answers
    }

    /// The first node that announced itself as a leader, and when it did.
    pub fn first_leader(&self) -> Option<(NodeId, Time)> {
        self.carried.first_leader
    }

    /// The load on hosts with a service time, within [`crate::setup::Settings::metered_periods`].
    pub fn host_load(&self) -> &MeteredLoad {
        &self.carried.host_load
    }

    /// Like [`Ledger::host_load`], for the time that hosts spend on signing and verifying, which has a queue of its own.
    pub fn signature_load(&self) -> &MeteredLoad {
        &self.carried.signature_load
    }

    /// Like [`Ledger::host_load`], for links and network interfaces with a limited bandwidth.
    pub fn link_load(&self) -> &MeteredLoad {
        &self.carried.link_load
    }

    /// Like [`Ledger::host_load`], for the queues that the protocol keeps itself.carried.
    #[doc(hidden)]
    pub fn protocol_load(&self) -> &MeteredLoad {
        &self.carried.protocol_load
    }

    /// For each operation that got a response after its client had given up, the time of the first such response.
    pub fn late_responses(&self) -> &BTreeMap<OpId, Time> {
        &self.carried.late_responses
    }
}
