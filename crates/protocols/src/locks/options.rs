//! Options and planted mistakes of the lock services.

use super::checks::{FENCING_TOKENS, MUTUAL_EXCLUSION, SECTIONS_DISJOINT};
use super::clocks::{Clock, MILLION};
use crate::consensus::raft::options as raft;
use crate::options::{Field, OptionError, Value, Values};
use crate::registry::Job;
use quorate::prelude::*;
use quorate_engine::time::format_duration;

/// The options that all services share. The declaration of each service fills in the computed ones.
#[derive(Clone, Debug, Options)]
#[options(complete = Options::validate)]
pub struct Options {
    /// How long a server keeps a lock for its holder, on the server's clock.
    #[option(name = "lease", default = "1s")]
    pub lease_duration: Nanos,
    /// How long a holder works between its read and its write. It checks its lease before the work, not after it.
    #[option(name = "hold", default = "10ms")]
    pub work_duration: Nanos,
    /// How long a holder waits for an answer. Then it gives up its attempt to acquire, or asks the resource again.
    #[option(name = "timeout", default = "200ms")]
    pub reply_timeout: Nanos,
    /// Longest wait of a holder between two attempts to acquire. Each wait is drawn between half of it and all of it.
    #[option(name = "backoff", default = "100ms")]
    pub backoff_max: Nanos,
    /// Largest deviation of any clock's rate from real time, in parts per million. Holders shorten their leases by about twice as
    /// much.
    #[option(default = 10_000, range = 0..=500_000)]
    pub drift_ppm: u64,
    /// The clock on which servers let leases expire. Holders use their elapsed clocks.
    #[option(name = "clock", default = Clock::Elapsed)]
    pub expiry_clock: Clock,
    #[option(computed, default = Guard::Fencing)]
    pub guard: Guard,
    /// The nodes `0..server_count` are the lock servers.
    #[option(computed, default = 1)]
    pub server_count: u32,
    #[option(computed, default = Service::Single)]
    pub service: Service,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

/// The kind of lock service, with its own options.
#[derive(Clone, Debug)]
pub enum Service {
    Single,
    Replicated(FailoverOptions),
    Raft(RaftOptions),
    Redlock(RestartPolicy),
}

/// How the resource protects itself against a holder whose lease has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Guard {
    /// The resource accepts every read and write.
    None,
    /// The resource rejects a read or a write whose token is lower than one that it has accepted (Kleppmann).
    Fencing,
    /// A read marks the value with its lease, and the resource rejects a write if the mark has changed (Sanfilippo).
    CheckAndSet,
}

/// What a Redlock server does after a crash, in which it has forgotten its locks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum RestartPolicy {
    /// It grants nothing for the time of a lease.
    Delayed,
    /// It grants locks at once.
    Immediate,
}

#[derive(Clone, Copy, Debug, Options)]
#[options(complete = FailoverOptions::validate)]
pub struct FailoverOptions {
    /// Time between two heartbeats of the primary. Each contains all locks.
    #[option(name = "heartbeat", default = "50ms")]
    pub heartbeat_interval: Nanos,
    /// How long the next backup waits for a silent primary before it takes over. The backup after it waits twice as long.
    #[option(name = "failover-timeout", default = "300ms")]
    pub failover_timeout: Nanos,
}

/// The options of the embedded Raft. Scenarios set its timeouts only.
#[derive(Clone, Debug)]
pub struct RaftOptions(pub raft::Options);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The resource does not check tokens, so a holder that was paused for longer than its lease overwrites the next holder's
    /// value.
    #[variant(caught_by = SECTIONS_DISJOINT.name)]
    NoFencing,
    /// The resource checks and records the tokens of writes only, so an old holder can write after the new holder has read.
    #[variant(caught_by = SECTIONS_DISJOINT.name)]
    UnfencedReads,
    /// The resource forgets the highest token in a crash.
    #[variant(caught_by = SECTIONS_DISJOINT.name)]
    ResourceForgetsToken,
    /// The resource executes a duplicate of a read again, which restores the mark of an old holder.
    #[variant("duplicate-read-marks", caught_by = SECTIONS_DISJOINT.name)]
    ReexecutesDuplicateRead,
    /// A holder counts its lease from the arrival of the grant, not from its request.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    ValidityFromGrant,
    /// A holder relies on the full length of its lease, however clocks drift.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    NoDriftAllowance,
    /// A release frees the lock whoever holds it, so a late release ends the next holder's lease.
    #[variant("release-any", caught_by = MUTUAL_EXCLUSION.name)]
    ReleaseIgnoresOwner,
    /// The server answers before the grant is on disk, and issues the same token again after a crash.
    #[variant(caught_by = FENCING_TOKENS.name)]
    GrantBeforeSync,
    /// A backup grants locks from its own copy.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    BackupGrants,
    /// The leader answers before the grant is committed, so that the next leader may issue the same token.
    #[variant(caught_by = FENCING_TOKENS.name)]
    GrantBeforeCommit,
    /// A new leader treats the leases of its predecessors as expired.
    #[variant("new-leader-expires", caught_by = MUTUAL_EXCLUSION.name)]
    NewLeaderIgnoresLeases,
    /// A holder counts grants instead of the servers that sent them, so duplicates complete a majority.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    CountsDuplicates,
    /// A server counts the delay of its restart from the start of its clock, not from the restart.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    DelayFromBoot,
}

impl Options {
    pub fn has_mistake(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// How long a holder may rely on a lease, in ns on its own clock, from its request.
    pub fn usable_lease_duration(&self) -> Nanos {
        if self.has_mistake(Mistake::NoDriftAllowance) {
            return self.lease_duration;
        }
        // The server's clock may be fast by the drift, and the holder's slow by as much.
        (u128::from(self.lease_duration) * u128::from(MILLION - self.drift_ppm) / u128::from(MILLION + self.drift_ppm)) as Nanos
    }

    fn validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        if job.setup.nodes < 2 {
            let message = "a lease needs a node for the server and another for the resource; set nodes to at least 2".into();
            return Err(OptionError { field: "lease", message });
        }
        if self.work_duration >= self.usable_lease_duration() {
            let validity = format_duration(self.usable_lease_duration());
            let message = format!("a holder can rely on its lease for only {validity}; make hold shorter, or lease longer");
            return Err(OptionError { field: "hold", message });
        }
        Ok(())
    }
}

/// Limits the option `servers` so that the last node is no server. That node is the resource, which cannot share its log.
pub(super) fn limit_server_count(requested: u32, job: &Job<'_>) -> u32 {
    requested.min(job.setup.nodes - 1)
}

impl FailoverOptions {
    fn validate(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        if self.heartbeat_interval >= self.failover_timeout {
            let message = "it is not below failover-timeout, so backups would replace a primary that is well; make it shorter";
            return Err(OptionError { field: "heartbeat", message: message.into() });
        }
        Ok(())
    }
}

impl crate::options::Options for RaftOptions {
    const FIELDS: &'static [Field] = &[raft::ELECTION_MIN, raft::ELECTION_MAX, raft::HEARTBEAT];

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        let mut values = Values::defaults(raft::FIELDS);
        for field in Self::FIELDS {
            values.set(field.name, Value::Duration(job.options.duration(field.name)));
        }
        let members = limit_server_count(job.options.integer("servers") as u32, job);
        values.set("members", Value::Integer(members.into()));
        raft::options(&Job { options: &values, variant: "right", ..job.clone() }).map(RaftOptions)
    }
}
