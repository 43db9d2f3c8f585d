//! What a run is given: the setup, with its topology, faults, workload and settings.

pub(crate) mod branch;
pub(crate) mod clock_draws;
pub mod connectivity;
pub mod cuts;
pub mod event_queries;
pub mod exploration;
pub mod fault;
pub(crate) mod host_group;
pub(crate) mod leader_quorum;
pub(crate) mod link_rules;
pub(crate) mod link_tables;
pub mod moment_watcher;
pub mod monitoring_settings;
pub mod named_steps;
pub mod nemesis;
pub(crate) mod partitions;
pub mod script;
pub(crate) mod settings;
pub mod setup;
pub mod state;
pub mod stored;
pub mod storm_limits;
pub mod timetable;
pub mod topology;
pub mod transport;
pub mod workload;
