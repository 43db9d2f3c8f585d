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

pub mod abridge;
pub mod actions;
mod activations;
pub mod actor;
mod branch;
mod chain;
mod choices;
pub mod clock;
mod clock_draws;
mod closed_form;
pub mod collections;
pub mod context;
pub mod convergence;
pub mod counters;
mod coverage;
pub mod cuts;
pub mod datum;
pub mod deliveries;
pub mod disk;
mod draws;
mod drivers;
pub mod erased;
mod erased_values;
pub mod event_log;
pub mod event_queries;
pub mod events;
pub mod exploration;
pub mod fact;
pub mod fact_fields;
mod falsify;
pub mod fault;
pub mod finding;
pub mod groups;
pub mod headlines;
mod hint;
pub mod histogram;
mod host_group;
pub mod id;
pub mod latency;
pub mod leader_quorum;
pub mod leaders;
pub mod ledger;
pub mod link;
mod link_rules;
pub mod link_tables;
pub mod message;
pub mod meter;
pub mod moment_watcher;
pub mod monitor;
pub mod monitoring;
pub mod monitoring_settings;
pub mod named_steps;
pub mod nemesis;
pub mod network;
pub mod observations;
pub mod omissions;
pub mod operation_status;
pub mod outcome;
pub mod partitions;
pub mod queue;
pub mod random;
mod reply;
pub mod retries;
mod rivals;
mod roles;
mod route;
mod schedule;
pub mod script;
mod service;
mod settings;
pub mod setup;
pub mod signature;
pub mod spread;
pub mod stalls;
pub mod state;
pub mod state_summary;
pub mod stored;
pub mod storm;
pub mod storm_limits;
pub mod time;
pub mod timer_storm;
pub mod timers;
pub mod timetable;
pub mod topology;
pub mod trace;
pub mod violation;
pub mod wait_causes;
pub mod waiting;
pub mod waits;
pub mod wire;
pub mod workload;
mod world;

pub use actions::{ActionCheck, DurableState, LeaderActions, LeaderClaim};
pub use actor::{Actor, ClientStep};
pub use closed_form::ClosedForm;
pub use context::{Context, Effect, Embeds, Peers};
pub use drivers::{bench, explore, replay, simulate, stepper};
pub use fact::{Fact, FactKind, Leadership};
pub use id::{NodeId, NodeSet, OpId, UpdateId};
pub use leader_quorum::LeaderQuorum;
pub use message::NoMessage;
pub use message::{Message, MessageKind, MessagePurpose};
pub use monitor::Monitor;
pub use observations::Metric;
pub use roles::Roles;
pub use signature::{Certificate, Forger, SignatureCosts, Signed};
pub use state_summary::StateSummary;
pub use time::{Nanos, Time};
pub use timers::TimerSlot;
pub use timers::{NoTimer, SingleTimer, Timer};
pub use violation::{PropertyViolation, Violation};
pub use wire::{SharedContent, Sink, Wire};

/// Whether the compiler optimised this crate, at any level.
pub const IS_OPTIMISED: bool = !cfg!(unoptimised);
