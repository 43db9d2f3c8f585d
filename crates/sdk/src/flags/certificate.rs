//! The flags of `quorate certify` and `quorate verify`.

use super::scenario_path;
use crate::terminal::Format;
use clap::{Args, ValueHint};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct CertifyFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Seed to run. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// File to write the certificate to.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: PathBuf,
    /// Also write all events to this file. Each line is a leaf of the tree.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) events: Option<PathBuf>,
    /// Output format. JSON prints the certificate.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args)]
pub(crate) struct VerifyFlags {
    /// Folder written by quorate sweep or quorate run --out, or certificate written by quorate certify.
    #[arg(value_name = "DIR|FILE", value_hint = ValueHint::AnyPath)]
    pub(crate) file: PathBuf,
    /// For a folder: repeat only this many runs, evenly spread over all. Default: all.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) sample: Option<u64>,
    /// For a folder: number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
    /// Do not replay; check only that the event of this proof belongs to the certificate's root.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with_all = ["prove", "out", "events"])]
    pub(crate) proof: Option<PathBuf>,
    /// If the replay verifies the certificate, write a proof for the event with this id to --out.
    #[arg(long, value_name = "ID", requires = "out")]
    pub(crate) prove: Option<u32>,
    /// File to write the proof to.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "prove")]
    pub(crate) out: Option<PathBuf>,
    /// If the replay verifies the certificate, write all events to this file. Each line is a leaf of the tree.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) events: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}
