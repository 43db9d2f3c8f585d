//! The protocol `program`, whose nodes are real programs that speak the protocol of Maelstrom (Kingsbury, jepsen-io/maelstrom): one
//! JSON message per line on standard input and output.
//!
//! `node` is the actor that stands for a process of `quorate-host`. `workloads` has the clients' requests and the checks, and
//! `services` the stores that nodes may use. `own` has the operations and checks that a scenario states itself.
//!
//! A node may also be a machine with a server, a simulated network and a disk. `roles` says what each node runs, and
//! `operator` what is done around its server.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

mod abort;
mod cluster;
mod command;
mod diagnosis;
mod disks;
mod envelope;
mod events;
pub mod fixed_paths;
pub mod folders;
mod foresight;
pub mod input_watch;
pub mod inputs;
mod install;
mod integration;
mod journal;
mod judge;
mod launch;
mod logging;
mod node;
mod operator;
pub mod options;
mod output;
pub mod own;
mod platform;
pub mod portable;
mod process_settings;
mod records;
mod roles;
mod run;
mod services;
mod topology;
mod trace;
mod workloads;

pub use command::locate;
pub use events::YIELDS;
pub use install::INSTALL;
pub use integration::files_of_tests;
pub use journal::{JOURNAL, LOGS};
pub use launch::files_of_nodes;
pub use logging::Logging;
pub use operator::cache_folder;
pub use options::{TOPOLOGIES, WORKLOADS};
pub use own::HISTORY;
pub use process_settings::{allow_programs, are_programs_allowed, log_to_stderr, set_unpacked_folder};
pub use quorate_host::check_supervisor;
pub use quorate_host::stop_count;
pub use run::PROTOCOLS;
