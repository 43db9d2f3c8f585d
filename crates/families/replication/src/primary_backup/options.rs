//! Options of primary-backup replication, and its planted mistakes (deliberate bugs that the checks must catch).

use quorate::job::Job;
use quorate::judge::{LINEARIZABLE, NOTHING_LOST};
use quorate::machine::Object;
use quorate::options::OptionError;
use quorate::options::conditions::{Condition, custom, is};
use quorate_derive::{Choice, Options, Variant};
use quorate_engine::NodeId;
use quorate_engine::time::Nanos;

#[derive(Clone, Debug, Options)]
#[options(finalize = Options::resolve_and_validate)]
pub struct Options {
    /// When a write is acknowledged to its client.
    #[option(default = Mode::Synchronous)]
    pub mode: Mode,
    /// How a failed primary is replaced.
    #[option(default = Failover::None)]
    pub failover: Failover,
    /// Interval between a node's heartbeats. The primary's heartbeats also carry its commit index to the backups.
    #[option(name = "heartbeat", default = "100ms")]
    pub heartbeat_interval: Nanos,
    /// Failure timeout: how long a node may be silent before the view server considers it down.
    #[option(name = "patience", default = "500ms", when = detects_failures())]
    pub failure_timeout: Nanos,
    /// How long a primary waits for a backup's answer before it resends a message. The actual wait is up to twice as long.
    #[option(name = "resend", default = "100ms", tunes = ResendInterval)]
    pub resend_interval: Nanos,
    /// The data type that each key stores.
    #[option(default = Object::Kv)]
    pub object: Object,
    /// The node that chooses the primary. If `None`, the primary never changes.
    #[option(computed)]
    pub view_server: Option<NodeId>,
    #[option(mistake)]
    pub mistake: Option<Mistake>,
}

fn detects_failures() -> Condition {
    is("failover", "view-server").or(custom("the mistake two-primaries", |scope| scope.job.variant == "two-primaries"))
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Mode {
    /// Acknowledge a write once the primary and all its backups have it on disk. Backups also confirm reads.
    Synchronous,
    /// Acknowledge a write once the primary has it on disk. A failover loses writes that have not reached the backups.
    Asynchronous,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Choice)]
pub enum Failover {
    /// No failover: node 0, or the scenario's first-leader, is always the primary, and no requests are served while it is down.
    None,
    /// The highest-numbered node acts as a view server: it stores no data, and picks a new primary when the old one fails.
    ViewServer,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub enum Mistake {
    /// A node acknowledges a write before the write is on disk, so the write is lost if all replicas crash.
    #[variant(caught_by = NOTHING_LOST.name)]
    #[exempt(search = "needs at least 19 steps")]
    AnswerBeforeSync,
    /// A node recovers from a crash without replaying its log, but considers itself up to date.
    #[variant(caught_by = NOTHING_LOST.name)]
    #[exempt(search = "needs at least 19 steps")]
    RecoverWithoutReplay,
    /// The old primary is not fenced: when it loses its backups, it keeps serving clients alone.
    #[variant(caught_by = LINEARIZABLE.name)]
    #[exempt(search = "needs at least 19 steps")]
    TwoPrimaries,
}

impl Options {
    /// Number of missed heartbeats after which a node is considered down.
    pub fn missed_heartbeats_max(&self) -> u32 {
        u32::try_from(self.failure_timeout.div_ceil(self.heartbeat_interval)).unwrap_or(u32::MAX)
    }

    /// Fills in `view_server`. Rejects a cluster too small for a view server, and a timeout shorter than the heartbeat interval.
    fn resolve_and_validate(&mut self, job: &Job<'_>) -> Result<(), OptionError> {
        let node_count = job.setup.nodes;
        if self.failover == Failover::ViewServer {
            if node_count < 3 {
                let message = format!(
                    "a view server, a primary and a backup need three nodes, but `nodes` is {node_count}; set `nodes = 3`, or failover to `none`"
                );
                return Err(OptionError { field: "failover", message });
            }
            quorate::settings::check_first_leader(job, node_count - 1, "replicas")?;
            self.view_server = Some(NodeId(node_count - 1));
        }
        if self.failure_timeout < self.heartbeat_interval {
            let message = "must be at least as long as heartbeat, or every node would be considered down";
            return Err(OptionError { field: "patience", message: message.to_string() });
        }
        Ok(())
    }
}
