//! The simulation engine of quorate: time, randomness, links, disks, clocks, faults, and the drivers that execute a run.
//!
//! A protocol is an [`Actor`]: its handlers read their input and push [`Effect`]s to a [`Context`]. A [`setup::Setup`] describes
//! the simulated system and the faults. A driver decides which pending event happens next: [`simulate::simulate`] takes events in
//! order of time, [`explore::explore`] tries every order within bounds, [`replay::replay`] repeats a recorded run, and
//! [`bench::Bench`], a test bench, lets the caller decide. The same setup and seed give byte-identical results on every platform.
//!
//! This crate contains no protocols or reports, and uses no files, threads or real clocks. Nothing in it depends on a random hash
//! seed or on the platform's maths library.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// Imports point down, and name the layer: `crate::base::…`. scripts/check-layers tests that.

// Layer: time, randomness, messages and their encoding
mod base;

// Layer: the setup of a run
mod config;

// Layer: clocks, disks and the network
mod devices;

// Layer: actors and their context
mod protocol;

// Layer: measures and the outcome
mod measure;

// Layer: traces
mod record;

// Layer: what each event does
mod world;

// Layer: which event happens next
mod drivers;

// The modules that other crates use.
pub use base::{
    abridge, collections, datum, fact, fact_fields, groups, histogram, id, latency, link, message, meter, operation_status,
    panics, queue, random, signature, spread, time, timers, wire,
};
pub use config::{
    connectivity, cuts, event_queries, exploration, fault, moment_watcher, monitoring_settings, named_steps, nemesis, script,
    setup, state, stored, storm_limits, timetable, topology, transport, workload,
};
pub use devices::{clock, disk};
pub use drivers::erased;
pub use measure::{
    convergence, deliveries, events, headlines, leaders, ledger, monitoring, notes, outcome, periods, retries, timer_storm,
    waiting,
};
pub use protocol::{
    actions, actor, context, counters, finding, monitor, observations, rules, stalls, state_summary, wait_causes,
};
pub use record::{event_log, trace, waits};

pub use base::closed_form::ClosedForm;
pub use base::fact::{Fact, FactKind, Leadership};
pub use base::id::{NodeId, NodeSet, OpId, UpdateId};
pub use base::message::{Message, MessageKind, MessagePurpose, NoMessage};
pub use base::roles::Roles;
pub use base::signature::{Certificate, Forger, SignatureCosts, Signed};
pub use base::time::{Nanos, Time};
pub use base::timers::{NoTimer, SingleTimer, Timer, TimerSlot};
pub use base::violation::{PropertyViolation, Violation};
pub use base::wire::{SharedContent, Sink, Wire};
pub use config::leader_quorum::LeaderQuorum;
pub use drivers::{bench, explore, replay, simulate, stepper};
pub use protocol::actions::{ActionCheck, DurableState, LeaderActions, LeaderClaim};
pub use protocol::actor::{Actor, ClientStep};
pub use protocol::context::{Context, Effect, Embeds, Peers};
pub use protocol::monitor::Monitor;
pub use protocol::observations::Metric;
pub use protocol::state_summary::StateSummary;

/// Whether the compiler optimised this crate, at any level.
pub const IS_OPTIMISED: bool = !cfg!(unoptimised);
