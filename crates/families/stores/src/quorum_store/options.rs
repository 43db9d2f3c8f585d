//! The options of the quorum store, and its planted mistakes.

use super::checks::{FRESH_READS, NOTHING_LOST};
use super::level::{Level, Quorum};
use super::object::Request;
use super::placement::{Placement, Strategy};
use crate::conditions::{has_operation, job_has_operation, several_regions};
use crate::regions::find_regions;
use quorate::judge::{LINEARIZABLE, READS_WERE_WRITTEN};
use quorate::options::conditions::{Condition, custom, is, is_any};
use quorate::prelude::*;
use quorate_engine::actions::DURABLE_PROMISES;

#[derive(Clone, Debug, Options)]
#[options(finalize = Settings::resolve_and_validate)]
pub(super) struct Settings {
    /// N, the number of replicas of each key. With the strategy network-topology, each region has this many.
    #[option(default = 3, range = 1..=1_000)]
    pub replication_factor: u32,
    /// Where the replicas of a key are.
    #[option(default = Strategy::Simple, when = several_regions())]
    pub strategy: Strategy,
    /// The positions of each node on the hash ring.
    #[option(default = 16, range = 1..=1_024, when = has_spare_nodes())]
    pub num_tokens: u32,
    /// This many nodes, those with the highest numbers, are replicas of no key and only coordinate.
    #[option(default = 0, range = 0..=1_000_000)]
    pub coordinators: u32,
    /// The replicas that must answer a read.
    #[option(default = Level::Quorum, when = is_zero("r"))]
    pub read_level: Level,
    /// The replicas that must have a write, or the result of a compare-and-set, on disk.
    #[option(default = Level::Quorum, when = is_zero("w"))]
    pub write_level: Level,
    /// R as a number, in place of read-level. With 0, the level applies.
    #[option(default = 0, range = 0..=1_000)]
    pub r: u32,
    /// W as a number, in place of write-level. With 0, the level applies.
    #[option(default = 0, range = 0..=1_000)]
    pub w: u32,
    /// The replicas that decide a compare-and-set.
    #[option(default = SerialLevel::Serial, when = has_cas().and(several_regions()))]
    pub serial_level: SerialLevel,
    /// How the versions of a key are ordered. Except with clock, the coordinator reads the key before it writes.
    #[option(default = Versioning::Clock)]
    pub versioning: Versioning,
    /// What a read does about replicas that answer with an old version.
    #[option(default = ReadRepair::Blocking)]
    pub read_repair: ReadRepair,
    /// Whether the next nodes on the ring stand in for silent replicas, and count towards R and W.
    #[option(default = false)]
    pub sloppy_quorum: bool,
    /// Whether a write for a silent replica is kept as a hint, and delivered later.
    #[option(default = true)]
    pub hinted_handoff: bool,
    /// A coordinator keeps no further hints for a replica that has been silent for this long: since its first missed answer, or
    /// with heartbeats, since its first missed heartbeat.
    #[option(default = "3h", range = "1ms"..="8760h", when = is_on("hinted-handoff"))]
    pub max_hint_window: Nanos,
    /// Whether each storage node sends a heartbeat to all others every interval, so that max-hint-window counts from the start of
    /// an outage, as in Cassandra.
    #[option(default = false, when = is_on("hinted-handoff"))]
    pub heartbeats: bool,
    /// Whether replicas compare hashes of the keys that they share, and exchange the ranges that differ.
    #[option(default = true)]
    pub anti_entropy: bool,
    /// The age at which a tombstone, the record of a removal, is purged, and at which a hint is dropped.
    #[option(default = "240h", range = "0s"..="8760h", when = forgets_versions().or(is_on("hinted-handoff")))]
    pub gc_grace: Nanos,
    /// How long a tombstone stays after gc-grace, until a compaction purges it. Meanwhile it hides older values at its replica,
    /// but neither reads nor repairs carry it to others.
    #[option(default = "0s", range = "0s"..="8760h", when = has_removes())]
    pub compaction_delay: Nanos,
    /// How often a node delivers hints, starts anti-entropy and purges tombstones.
    #[option(default = "1s")]
    pub interval: Nanos,
    /// A replica that has not answered for this long counts as silent, and is asked again.
    #[option(default = "500ms", tunes = ResendInterval)]
    pub silent_after: Nanos,
    /// After this time, a coordinator refuses a read.
    #[option(default = "5s", tunes = Timeout)]
    pub read_request_timeout: Nanos,
    /// After this time, a coordinator abandons a write. If a replica may have it, the client gets no answer.
    #[option(default = "2s", tunes = Timeout)]
    pub write_request_timeout: Nanos,
    /// How long a coordinator waits before it tries Paxos again, after it lost to a higher ballot.
    #[option(default = uniform("1ms", "100ms"), when = runs_paxos())]
    pub contention_backoff: RandomDuration,
    #[option(computed)]
    pub placement: Placement,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum SerialLevel {
    /// A majority of all replicas.
    Serial,
    /// A majority of the replicas in the coordinator's region.
    LocalSerial,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum Versioning {
    /// The last writer wins, by the wall clock of its coordinator, as in Cassandra.
    Clock,
    /// The last writer wins, by a timestamp that also exceeds the one that its coordinator has read.
    Hybrid,
    /// Concurrent writes remain as siblings. A key has one version vector, so a conflict also keeps values that were overwritten.
    VersionVector,
    /// Dotted version vectors: only concurrent writes remain as siblings.
    Dotted,
}

impl Versioning {
    pub(super) fn has_siblings(self) -> bool {
        matches!(self, Versioning::VersionVector | Versioning::Dotted)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub(super) enum ReadRepair {
    /// Nothing.
    None,
    /// The read answers at once, and then updates all replicas that were behind, as in Dynamo.
    Background,
    /// The read writes its result back, and answers when R replicas have it, as in Cassandra.
    Blocking,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// A quorum is half of the replicas, rounded down, so two quorums need not overlap.
    #[variant(caught_by = FRESH_READS.name)]
    #[exempt(search = "needs a read")]
    HalfQuorum,
    /// A read answers without writing its result back, so a later read may return an older value.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(search = "needs two reads")]
    NoWriteBack,
    /// The coordinator's own hints count towards W, although no read sees them.
    #[variant(caught_by = FRESH_READS.name)]
    #[exempt(search = "needs a read")]
    CountsHints,
    /// A replica answers before its records are on disk.
    #[variant(caught_by = DURABLE_PROMISES)]
    AckBeforeSync,
    /// A write that timed out is reported as failed, although some replicas have it.
    #[variant(caught_by = READS_WERE_WRITTEN.name)]
    #[exempt(search = "needs a read")]
    TimeoutAsFailure,
    /// A removal leaves no tombstone, so a replica that missed it brings the value back.
    #[variant(caught_by = FRESH_READS.name)]
    #[exempt(worlds = "needs a removal", search = "needs a removal")]
    NoTombstone,
    /// With version vectors, a write replaces all earlier writes of its coordinator, even those that it has not read.
    #[variant(caught_by = NOTHING_LOST.name)]
    #[exempt(worlds = "needs version vectors", search = "needs version vectors")]
    VvPerServer,
    /// With version vectors, a restarted coordinator keeps its id but not its counter, so new writes look like old ones.
    #[variant(caught_by = NOTHING_LOST.name)]
    #[exempt(worlds = "needs version vectors", search = "needs version vectors")]
    ActorIdReuse,
    /// Paxos ignores a value that was accepted but not yet committed.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(worlds = "needs compare-and-set", search = "needs compare-and-set")]
    IgnoresAccepted,
    /// A serial read or a failed compare-and-set answers without a proposal, so the value that it saw may never be chosen.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(worlds = "needs compare-and-set", search = "needs compare-and-set")]
    ReadsWithoutProposal,
    /// A compare-and-set that lost its ballot compares again, although a rival may have completed it.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(worlds = "needs compare-and-set", search = "needs compare-and-set")]
    ComparesTwice,
    /// A hint is delivered although it is older than gc-grace, so a value can return after its tombstone was purged.
    #[variant(caught_by = FRESH_READS.name)]
    #[exempt(worlds = "needs a removal", search = "needs a removal")]
    DeliversExpiredHints,
}

impl Settings {
    pub(super) fn has(&self, mistake: Mistake) -> bool {
        self.mistake == Some(mistake)
    }

    pub(super) fn sends_heartbeats(&self) -> bool {
        self.heartbeats && self.hinted_handoff
    }

    pub(super) fn read_quorum(&self) -> Quorum {
        if self.r > 0 { Quorum::Total(self.r) } else { self.read_level.quorum(&self.placement) }
    }

    pub(super) fn write_quorum(&self) -> Quorum {
        if self.w > 0 { Quorum::Total(self.w) } else { self.write_level.quorum(&self.placement) }
    }

    /// The quorum of Paxos, if the request goes through it.
    pub(super) fn serial_quorum(&self, request: Request) -> Option<Quorum> {
        let level = match (request, self.serial_level) {
            (Request::Read(_), _) => self.read_level,
            (Request::Write(..), _) => self.write_level,
            (Request::Cas { .. }, SerialLevel::Serial) => Level::Serial,
            (Request::Cas { .. }, SerialLevel::LocalSerial) => Level::LocalSerial,
        };
        level.is_serial().then(|| level.quorum(&self.placement))
    }

    /// Whether hints can take the place of replicas in a write's quorum.
    pub(super) fn counts_hints(&self) -> bool {
        self.sloppy_quorum || self.write_level == Level::Any
    }

    /// Whether every read hears from a replica of every acknowledged write.
    pub(super) fn reads_meet_writes(&self) -> bool {
        !self.counts_hints() && self.read_quorum().overlaps(self.write_quorum(), &self.placement)
    }

    fn resolve_and_validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        self.placement = Placement::new(self, job.setup)?;
        self.validate_level(("read-level", self.read_level), ("r", self.r), self.read_quorum())?;
        self.validate_level(("write-level", self.write_level), ("w", self.w), self.write_quorum())?;
        if self.counts_hints() && !self.hinted_handoff {
            let message = "a sloppy quorum and the level \"any\" store hints; set hinted-handoff = true".to_string();
            return Err(OptionError { field: "hinted-handoff", message });
        }
        Ok(())
    }

    /// The level and the number come with the names of their options.
    fn validate_level(
        &self,
        (level_field, level): (&'static str, Level),
        (number_field, number): (&'static str, u32),
        quorum: Quorum,
    ) -> Result<(), OptionError> {
        let (size, replica_count) = (quorum.size(&self.placement), self.placement.replica_count());
        let message = if number > 0 && level != Level::Quorum {
            format!("{number_field} and {level_field} both set the size of the quorum; remove one of them")
        } else if size > replica_count {
            format!("this needs {size} replicas, but a key has {replica_count}; ask for fewer, or raise replication-factor")
        } else if level.is_serial() && self.versioning.has_siblings() {
            "Paxos needs a single value for each key; set versioning to \"clock\" or \"hybrid\"".to_string()
        } else {
            return Ok(());
        };
        Err(OptionError { field: if number > 0 { number_field } else { level_field }, message })
    }
}

/// Without spare nodes, every storage node has every key, and no node can stand in for another.
fn has_spare_nodes() -> Condition {
    custom("more storage nodes than replicas of a key", |scope| {
        let (setup, is_regional) = (scope.job.setup, is("strategy", "network-topology").is_met(scope));
        let ring_count = if is_regional { find_regions(setup, "strategy").map_or(1, |regions| regions.len()) } else { 1 };
        f64::from(setup.nodes) - scope.number("coordinators") > scope.number("replication-factor") * ring_count as f64
    })
}

pub(super) fn has_cas() -> Condition {
    custom("compare-and-set in the workload", |scope| has_operation(scope, is_cas, |mix| mix.cas))
}

fn is_cas(operation: &ClientOperation) -> bool {
    matches!(operation, ClientOperation::CompareAndSet { .. })
}

fn runs_paxos() -> Condition {
    let is_serial = |level| is_any(level, &["serial", "local-serial"]);
    has_cas().or(is_serial("read-level")).or(is_serial("write-level"))
}

/// Replicas purge old tombstones. With version vectors, a coordinator also forgets its old writes.
fn forgets_versions() -> Condition {
    has_removes().or(is_any("versioning", &["version-vector", "dotted"]))
}

pub(super) fn has_removes() -> Condition {
    custom("removes in the workload", |scope| {
        has_operation(scope, |operation| matches!(operation, ClientOperation::Remove { .. }), |mix| mix.removes)
    })
}

pub(super) fn find_read_at_any(job: &Job<'_>) -> Option<OptionError> {
    let message = "Cassandra allows ANY only for writes; these reads wait for one replica, so write \"one\"";
    (job.options.choice("read-level") == "any").then(|| OptionError { field: "read-level", message: message.to_string() })
}

/// Beside compare-and-set, a serial level has a purpose: it keeps the other writes from bypassing Paxos.
pub(super) fn find_serial_write_level(job: &Job<'_>) -> Option<OptionError> {
    let is_plain =
        |operation: &ClientOperation| matches!(operation, ClientOperation::Update { .. } | ClientOperation::Remove { .. });
    let is_mixed =
        job_has_operation(job, is_cas, |mix| mix.cas) && job_has_operation(job, is_plain, |mix| mix.updates.max(mix.removes));
    let message = "Cassandra refuses SERIAL and LOCAL_SERIAL as the level of a write; here every write runs as a lightweight \
        transaction, which in Cassandra needs a condition";
    (matches!(job.options.choice("write-level"), "serial" | "local-serial") && !is_mixed)
        .then(|| OptionError { field: "write-level", message: message.to_string() })
}
