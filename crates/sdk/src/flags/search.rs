//! The flags of `quorate search`.

use super::scenario_path;
use crate::terminal::Format;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{ArgGroup, Args, ValueHint};
use quorate_lab_core::search::{Method, RUNS};
use std::path::PathBuf;

#[derive(Args)]
#[command(group = ArgGroup::new("question").required(true), group = ArgGroup::new("goal").args(["minimise", "maximise"]).requires("vary"))]
pub(crate) struct SearchFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Find the largest value of a key at which the expectations hold, such as --largest network.loss=0..0.2.
    #[arg(long, value_name = "KEY=LOW..HIGH", group = "question", conflicts_with_all = ["vary", "method"])]
    pub(crate) largest: Option<String>,
    /// Find the smallest value of a key at which the expectations hold, such as --smallest "parameters.timeout=10ms..5s log".
    #[arg(long, value_name = "KEY=LOW..HIGH", group = "question", conflicts_with_all = ["vary", "method"])]
    pub(crate) smallest: Option<String>,
    /// Confidence of the bracket of --largest or --smallest. Default: the highest that an expectation states, or 95%.
    #[arg(long, value_name = "PERCENT", value_parser = confidence, conflicts_with = "vary")]
    pub(crate) confidence: Option<f64>,
    /// Tune this key: KEY=LOW..HIGH, "KEY=LOW..HIGH log" or KEY=A,B,C. Can be repeated.
    #[arg(long = "vary", value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// Make this measure as small as the expectations allow, such as --minimise "p99(failover.time)".
    #[arg(long, alias = "minimize", value_name = "EXPR", group = "question")]
    pub(crate) minimise: Option<String>,
    /// Make this measure as large as the expectations allow, such as --maximise ops.goodput.
    #[arg(long, alias = "maximize", value_name = "EXPR", group = "question")]
    pub(crate) maximise: Option<String>,
    /// How to choose the values of --vary.
    #[arg(long, value_parser = method(), default_value = Method::DEFAULT.name())]
    pub(crate) method: Method,
    /// Maximum number of runs, including those that confirm the result.
    #[arg(long, value_name = "N", default_value_t = 4_000,
        value_parser = clap::value_parser!(u32).range(i64::from(*RUNS.start())..=i64::from(*RUNS.end())))]
    pub(crate) runs: u32,
    /// Number of seeds that a value needs to count as holding, or with which each setting of --vary starts. Default: a share of
    /// --runs.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(2..))]
    pub(crate) seeds: Option<u32>,
    /// First seed. Default: the seed in the file.
    #[arg(long, value_name = "FIRST")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file in every run, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

fn method() -> impl TypedValueParser<Value = Method> {
    let find = |name: String| Method::ALL.iter().find(|(known, _)| *known == name).map_or(Method::DEFAULT, |(_, method)| *method);
    PossibleValuesParser::new(Method::ALL.iter().map(|(name, _)| *name)).map(find)
}

fn confidence(text: &str) -> Result<f64, String> {
    let level = match text.strip_suffix('%') {
        Some(percent) => percent.trim().parse::<f64>().map(|percent| percent / 100.0),
        None => text.parse(),
    };
    level
        .ok()
        .filter(|level| (0.5..1.0).contains(level))
        .ok_or_else(|| "write a level from 50% to below 100%, such as 99%".to_string())
}
