//! Options of consensus-based broadcast: the retry interval for proposals, and the timeouts of the embedded Raft server.

use crate::checks::ORDERED;
use quorate::options::{Field, OptionError, Value, Values};
use quorate::prelude::*;
use quorate::registry::Job;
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
}

impl quorate::options::Options for RaftOptions {
    const FIELDS: &'static [Field] = &[raft::ELECTION_MIN, raft::ELECTION_MAX, raft::HEARTBEAT];

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        let mut values = Values::defaults(raft::FIELDS);
        for field in Self::FIELDS {
            values.set(field.name, Value::Duration(job.options.duration(field.name)));
        }
        // Each channel is a list in Raft's state machine.
        values.set("object", Value::Choice("list-append"));
        raft::options(&Job { options: &values, variant: "right", ..job.clone() }).map(RaftOptions) // "right": no planted mistake
    }
}
