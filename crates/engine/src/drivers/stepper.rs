//! Lets a benchmark advance a simulation in steps, whatever its actor and its observer are.

use super::simulate::Simulation;
use crate::config::setup::Setup;
use crate::drivers::erased::ErasedJob;
use crate::measure::ledger::Observer;
use crate::measure::outcome::{Digest, RunError};
use crate::protocol::actor::Actor;

macro_rules! forward {
    ($(fn $name:ident(&self) -> $type:ty;)*) => {
        /// See [`Simulation`] for the methods.
        pub trait Stepper {
            fn run_events(&mut self, events: u64) -> Result<bool, RunError>;
            $(fn $name(&self) -> $type;)*
        }

        impl<A: Actor, O: Observer> Stepper for Simulation<A, O> {
            fn run_events(&mut self, events: u64) -> Result<bool, RunError> {
                Simulation::run_events(self, events)
            }

            $(fn $name(&self) -> $type {
                Simulation::$name(self)
            })*
        }
    };
}

forward! {
    fn events(&self) -> u64;
    fn pending(&self) -> usize;
    fn footprint_bytes(&self) -> usize;
    fn digest(&self) -> Digest;
}

/// Starts a run without clients. An unoptimised build, whose times mean nothing, takes the shared engine and its ledger.
pub fn start_stepper<A: Actor, O: Observer + 'static>(setup: &Setup, options: &A::Options) -> Box<dyn Stepper> {
    if cfg!(unoptimised) {
        ErasedJob::new::<A>(setup.clone(), options, Vec::new().into()).start_stepper()
    } else {
        Box::new(Simulation::<A, O>::new(setup, options, Vec::new()))
    }
}
