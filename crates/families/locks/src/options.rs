//! Options and planted mistakes (deliberate bugs) of the lock services. A *holder* acquires a lease on a lock from the servers,
//! and then reads and writes the protected *resource*.

use super::checks::{FENCING_TOKENS, MUTUAL_EXCLUSION, SECTIONS_DISJOINT};
use super::clocks::{Clock, MILLION};
use quorate::job::Job;
use quorate::options::{Field, OptionError, OptionValue};
use quorate::prelude::*;
use quorate_consensus::raft::host_options::LogOptions;
use quorate_consensus::raft::options as raft;

/// The options that all lock services share. Each service's declaration sets the fields marked `computed`.
#[derive(Clone, Debug, Options)]
#[options(finalize = Options::validate)]
pub struct Options {
    /// How long a server keeps a lock for its holder, measured on the server's clock.
    #[option(name = "lease", default = "1s")]
    pub lease_duration: Nanos,
    /// How long a lock holder works between its read and its write. The holder checks its lease before the work, but not after.
    /// The work may outlast the lease.
    #[option(name = "hold", default = "10ms", tunes = NoTimer)]
    pub work_duration: Nanos,
    /// How long a lock holder waits for a reply. It then abandons its attempt to acquire, or resends its read or write.
    #[option(name = "timeout", default = "200ms", tunes = Timeout)]
    pub reply_timeout: Nanos,
    /// Maximum delay between attempts to acquire a lock. Each delay is random, between 50% and 100% of this value.
    #[option(name = "backoff", default = "100ms")]
    pub backoff_max: Nanos,
    /// Assumed bound on clock drift, in parts per million. Lock holders shorten their leases by about twice this fraction.
    #[option(default = 10_000, range = 0..=500_000)]
    pub drift_ppm: u64,
    /// The clock that servers use to expire leases. Lock holders always use their elapsed (monotonic) clocks.
    #[option(name = "clock", default = Clock::Elapsed)]
    pub expiry_clock: Clock,
    /// The time after which a holder renews its lease; 0 means never.
    #[option(computed)]
    pub renew_interval: Nanos,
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

/// How the resource protects itself against a lock holder whose lease has expired.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Guard {
    /// The resource accepts every read and write.
    None,
    /// The resource rejects a read or a write whose token is lower than one that it has already accepted (Kleppmann).
    Fencing,
    /// The resource accepts a write only if no other lease has read the value since the writer's own read (Sanfilippo).
    CheckAndSet,
}

/// When a restarted Redlock server resumes granting locks. A crash erases the server's locks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum RestartPolicy {
    /// A restarted server waits for one lease duration before it grants locks.
    Delayed,
    /// A restarted server grants locks at once.
    Immediate,
}

#[derive(Clone, Copy, Debug, Options)]
#[options(finalize = FailoverOptions::validate)]
pub struct FailoverOptions {
    /// Interval between the primary's heartbeats. Each heartbeat contains all locks.
    #[option(name = "heartbeat", default = "50ms")]
    pub heartbeat_interval: Nanos,
    /// How long the first backup in line waits for a silent primary before it takes over. The second waits twice as long.
    #[option(default = "300ms")]
    pub failover_timeout: Nanos,
}

/// The options of the Raft inside `raft-lock`. A scenario can set only the election timeouts and the heartbeat interval.
#[derive(Clone, Debug)]
pub struct RaftOptions(pub raft::Options);

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// The resource does not check tokens, so a holder whose lease expired during a pause overwrites the next holder's value.
    #[variant(caught_by = SECTIONS_DISJOINT.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    NoFencing,
    /// The resource checks and records tokens only on writes, so an old holder can write after the new holder has read.
    #[variant(caught_by = SECTIONS_DISJOINT.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    UnfencedReads,
    /// The resource forgets the highest token in a crash.
    #[variant(caught_by = SECTIONS_DISJOINT.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    ResourceForgetsToken,
    /// The resource re-executes a duplicated read, so an old holder counts as the last reader and passes check-and-set.
    #[variant("duplicate-read-marks", caught_by = SECTIONS_DISJOINT.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    ReexecutesDuplicateRead,
    /// A holder counts its lease from when the grant arrives instead of from when the request was sent.
    #[variant("validity-from-grant", caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    CountsLeaseFromGrant,
    /// A holder relies on the full length of its lease, with no margin for clock drift.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    NoDriftAllowance,
    /// A release frees the lock regardless of who holds it, so a late release ends the next holder's lease.
    #[variant("release-any", caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(search = "judged against true time, at the end of a run")]
    ReleaseIgnoresOwner,
    /// The server answers before the grant is on disk, and issues the same token again after a crash.
    #[variant(caught_by = FENCING_TOKENS.name)]
    #[exempt(search = "judged against true time, at the end of a run")]
    GrantBeforeSync,
    /// A backup grants locks from its own copy instead of redirecting to the primary.
    #[variant(caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(search = "judged against true time, at the end of a run")]
    BackupGrants,
    /// The leader answers before the grant is committed, so the next leader may issue the same token.
    #[variant(caught_by = FENCING_TOKENS.name)]
    #[exempt(search = "judged against true time, at the end of a run")]
    GrantBeforeCommit,
    /// A new leader treats the leases of its predecessors as expired.
    #[variant("new-leader-expires", caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(search = "judged against true time, at the end of a run")]
    NewLeaderIgnoresLeases,
    /// A holder counts grants instead of distinct servers, so duplicated messages can complete a majority.
    #[variant("counts-duplicates", caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(search = "judged against true time, at the end of a run")]
    CountsDuplicateGrants,
    /// A server counts its restart delay from time zero on its clock instead of from the restart.
    #[variant("delay-from-boot", caught_by = MUTUAL_EXCLUSION.name)]
    #[exempt(worlds = "needs a delay or an outage that outlasts a lease")]
    #[exempt(search = "judged against true time, at the end of a run")]
    DelayFromZero,
}

impl Options {
    pub fn has_mistake(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    /// How long a holder may rely on a lease, in nanoseconds on its own clock, counted from when it sent the request.
    pub fn usable_lease_duration(&self) -> Nanos {
        if self.has_mistake(Mistake::NoDriftAllowance) {
            return self.lease_duration;
        }
        // In the worst case, the server's clock is fast and the holder's clock is slow, each by `drift_ppm`.
        (u128::from(self.lease_duration) * u128::from(MILLION - self.drift_ppm) / u128::from(MILLION + self.drift_ppm)) as Nanos
    }

    fn validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        if job.setup.nodes < 2 {
            let message = "the lock server and the resource each need a node; set `nodes` to at least 2".into();
            return Err(OptionError { field: "lease", message });
        }
        Ok(())
    }
}

/// Caps the option `servers` so that the last node is not a server. That node runs the resource, which cannot share a log.
pub(super) fn limit_server_count(requested: u32, job: &Job<'_>) -> u32 {
    requested.min(job.setup.nodes - 1)
}

impl FailoverOptions {
    fn validate(&mut self, _: &Job<'_>) -> Result<(), OptionError> {
        if self.heartbeat_interval >= self.failover_timeout {
            let message = "backups would replace a healthy primary; make `heartbeat` shorter than `failover-timeout`";
            return Err(OptionError { field: "heartbeat", message: message.into() });
        }
        Ok(())
    }
}

impl quorate::options::Options for RaftOptions {
    const FIELDS: &'static [Field] = LogOptions::ALL.fields;

    fn from_job(job: &Job<'_>) -> Result<RaftOptions, OptionError> {
        let members = limit_server_count(job.options.integer("servers") as u32, job);
        LogOptions::ALL.read(job, &[("members", OptionValue::Integer(members.into()))]).map(RaftOptions)
    }

    fn declare_rules(rules: &mut quorate::options::OptionRules) {
        LogOptions::ALL.declare_rules(rules);
    }
}
