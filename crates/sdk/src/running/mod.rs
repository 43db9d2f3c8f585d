//! Runs plans and presents their results, for more than one command.

pub(crate) mod cell;
pub(crate) mod embedded;
pub(crate) mod emphasis;
mod finding;
mod guided;
pub(crate) mod inputs;
pub(crate) mod museum;
pub(crate) mod outcomes;
pub(crate) mod overview;
pub(crate) mod page;
pub(crate) mod playground;
pub(crate) mod repetition;
pub(crate) mod reproduction;
pub(crate) mod run;
pub(crate) mod seed_tally;
pub(crate) mod seeds;
mod stored_result;
pub(crate) mod story;
pub(crate) mod table;
pub(crate) mod verdicts;
pub(crate) mod viewer;
