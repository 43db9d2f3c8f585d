//! Turns the scenarios, tables and results that a command names into plans.

mod class_tree;
mod comparison;
pub(crate) mod figures;
mod input;
mod links;
pub(crate) mod originals;
pub(crate) mod program_test;
pub(crate) mod programs;
pub(crate) mod python;
pub(crate) mod resolved_paths;
pub(crate) mod scenario_file;
mod server_version;
pub(crate) mod stored_run;
pub(crate) mod stored_scenario;
pub(crate) mod subject;
pub(crate) mod table_plan;
pub(crate) mod tables;
pub(crate) mod unpack;
pub(crate) mod written_keys;

pub(crate) use input::{Generated, ScenarioInput};
pub(crate) use programs::Permission;
pub(crate) use scenario_file::{Loader, Parser};
pub(crate) use stored_run::RunResult;
