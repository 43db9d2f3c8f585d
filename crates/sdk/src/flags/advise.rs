//! The flags of `quorate advise`.

use crate::terminal::Format;
use clap::{Args, ValueEnum};

#[derive(Args)]
pub(crate) struct AdviseFlags {
    /// Whether changes give the same result in any order, as additions to a counter do.
    #[arg(long, value_enum, value_name = "ANSWER")]
    pub(crate) commutes: Option<YesNo>,
    /// Whether a read must see every change that was acknowledged before it.
    #[arg(long, value_enum, value_name = "ANSWER")]
    pub(crate) fresh_reads: Option<YesNo>,
    /// Whether each operation touches a single key, such as a user ID, by which the data can be sharded. Default: no.
    #[arg(long, value_enum, value_name = "ANSWER")]
    pub(crate) natural_key: Option<YesNo>,
    /// Whether nodes that are cut off from the majority must still accept changes. Default: no.
    #[arg(long, value_enum, value_name = "ANSWER")]
    pub(crate) offline_writes: Option<YesNo>,
    /// Whether a node can be malicious (byzantine). Default: no.
    #[arg(long, value_enum, value_name = "ANSWER")]
    pub(crate) liars: Option<YesNo>,
    /// Number of nodes. Default: 5.
    #[arg(long, value_name = "N")]
    pub(crate) nodes: Option<String>,
    /// Where the nodes run: one-region, three-zones, five-regions, or a one-way latency such as 20ms. Default: one-region.
    #[arg(long, value_name = "NETWORK")]
    pub(crate) network: Option<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum YesNo {
    Yes,
    No,
}
