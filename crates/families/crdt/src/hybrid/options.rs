//! Options of the hybrid counter: how often replicas commit their local totals, how reads are served, and Raft's timeouts.

use super::monitor::Rule;
use quorate::costs::Cost;
use quorate::job::Job;
use quorate::options::{Field, OptionError};
use quorate_consensus::raft;
use quorate_consensus::raft::host_options::LogOptions;
use quorate_derive::{Choice, Options, Variant};
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// Interval at which each replica proposes its local total to Raft (the slow path).
    #[option(default = "60s", range = "1ms"..="24h")]
    pub sync_interval: Nanos,
    /// How long a replica waits for a proposal to be committed before it retries.
    #[option(name = "retry", default = "500ms", tunes = ResendInterval)]
    pub retry_interval: Nanos,
    /// How a replica answers reads.
    #[option(name = "reads", default = ReadMode::Fast)]
    pub read_mode: ReadMode,
    #[option(group)]
    pub raft: RaftOptions,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// How a replica answers reads.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum ReadMode {
    /// Answer immediately with the last committed value plus the replica's own later increments.
    Fast,
    /// Answer after every replica has committed its local total. Blocks while any replica is down.
    Linearizable,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// Each commit resets the local counter to zero, which loses the increments that arrived during the proposal.
    #[variant(caught_by = Rule::IncrementsKept)]
    #[exempt(search = "shows only at the end of a run")]
    ResetLoses,
    /// Each read and proposal restarts the running retry timer, so frequent linearizable reads put off all repeats.
    #[variant(caught_by = Cost::Waits.name())]
    RestartsRetryTimer,
}

/// The options of the embedded Raft cluster. Scenarios can set only the timeouts; all other Raft options keep their defaults.
#[derive(Clone, Debug)]
pub struct RaftOptions(pub raft::options::Options);

impl quorate::options::Options for RaftOptions {
    const FIELDS: &'static [Field] = LogOptions::ALL.fields;

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        LogOptions::ALL.read(job, &[]).map(RaftOptions)
    }

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        LogOptions::ALL.declare_rules(rules);
    }
}
