//! The flags of `quorate explore`.

use super::scenario_path;
use crate::terminal::Format;
use clap::{Args, ValueHint};
use quorate_scenario::units::parse_duration;
use std::path::PathBuf;

#[derive(Args, Clone)]
pub(crate) struct ExploreFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Seed that decides random options and the operations of clients. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file, such as --set explore.duplicates=1. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// List the values that this can take: leader, a declared variable such as log or chosen.0, or a measure.
    #[arg(long, value_name = "EXPR")]
    pub(crate) outcomes: Option<String>,
    /// With --outcomes, read the nodes' states after every event. Default: only at the end of a run.
    #[arg(long, requires = "outcomes")]
    pub(crate) any_moment: bool,
    /// With --any-moment, begin when this condition first holds, such as 'state(role, is = leader) > 0'.
    #[arg(long, value_name = "EXPR", requires = "any_moment")]
    pub(crate) after: Option<String>,
    /// Start from the disks at this time of the scenario's run, as if all nodes restarted then.
    #[arg(long, value_name = "T", value_parser = parse_duration)]
    pub(crate) from: Option<u64>,
    /// Maximum number of crashes on a path. Short for --set explore.crashes=N.
    #[arg(long, value_name = "N")]
    pub(crate) crashes: Option<u64>,
    /// Keep crashed nodes down, and look for states in which the live nodes can never decide. Short for --set
    /// explore.restarts=false.
    #[arg(long)]
    pub(crate) no_restarts: bool,
    /// Maximum number of timers that fire on a path. Short for --set explore.timers=N.
    #[arg(long, value_name = "N")]
    pub(crate) timers: Option<u64>,
    /// Give up after this many states. Short for --set explore.states=N.
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<u64>,
    /// Give up after this much real time, such as 10m. Default: no limit.
    #[arg(long, value_name = "T", value_parser = parse_duration)]
    pub(crate) time_limit: Option<u64>,
    /// Test the protocol's hints that messages are obsolete, instead of trusting them.
    #[arg(long)]
    pub(crate) verify_hints: bool,
    /// Try deliveries that change nothing too, and ignore hints.
    #[arg(long, conflicts_with = "verify_hints")]
    pub(crate) no_reductions: bool,
    /// File to write a counterexample to, as a scenario. With --outcomes, a folder for one scenario per value.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}
