//! Options of consensus-based broadcast: the retry interval for proposals, and the timeouts of the embedded Raft server.

use crate::checks::ORDERED;
use quorate::prelude::*;
use quorate_consensus::raft::host_options::LogOptions;
use quorate_consensus::raft::options as raft;

#[derive(Clone, Debug, Options)]
pub struct Options {
    /// How long a process waits for its message to be delivered before proposing the message again.
    #[option(name = "retry", default = "200ms")]
    pub retry_interval: Nanos,
    #[option(group)]
    pub raft: RaftOptions,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// Options of the embedded Raft server. Scenarios can set only the timeouts; all other options are fixed.
#[derive(Clone, Debug)]
pub struct RaftOptions(pub raft::Options);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The leader delivers a message as soon as it has appended the message, although a later leader may overwrite that entry.
    #[variant("delivers-before-commit", caught_by = ORDERED)]
    #[exempt(search = "a first delivery takes acks or an election")]
    DeliversBeforeCommit,
    /// A process sends its proposal to all others, although only the leader uses it.
    #[variant(caught_by = Cost::Messages.name())]
    ProposesToAll,
}

impl quorate::options::Options for RaftOptions {
    const FIELDS: &'static [Field] = LogOptions::ALL.fields;

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        if job.setup.settings.amounts_are_values {
            let message = "this protocol finds an operation by the value that it broadcasts; remove the key value".to_string();
            return Err(OptionError { field: "workload.updates", message });
        }
        // Each channel is a list in Raft's state machine.
        LogOptions::ALL.read(job, &[("object", OptionValue::Choice("list-append"))]).map(RaftOptions)
    }

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        LogOptions::ALL.declare_rules(rules);
    }
}
