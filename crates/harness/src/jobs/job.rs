//! One run to simulate, and its result, as plain data.

#![warn(missing_docs)]

pub use crate::jobs::findings::{Check, Findings};
use crate::jobs::options::{OptionError, Values};
pub use crate::jobs::paused::PausedRun;
use quorate_check::history::History;
use quorate_engine::id::NodeId;
use quorate_engine::outcome::{Outcome, RunError};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time};
use quorate_engine::trace::Trace;
pub use quorate_engine::workload::ClientOperation;

/// The report and the trace of one run.
pub type Traced = (Report, Trace);

/// One run to simulate: the engine's setup, the protocol's options and the workload.
#[derive(Clone, Debug)]
pub struct Job<'a> {
    /// Nodes, network, clocks, faults and duration.
    pub setup: &'a Setup,
    /// The protocol's options.
    pub options: &'a Values,
    /// The name of a planted mistake, or `right` for the correct protocol.
    pub variant: &'a str,
    /// The scheduled operations, ordered by number. Client populations generate further operations during the run.
    pub workload: &'a [ScheduledOperation],
    /// If the workload replays a recorded editing session: the final text of that session, which every replica must reach.
    pub text: Option<&'a str>,
    /// The level of detail of the report.
    pub keep: ReportDetail,
}

impl Job<'_> {
    /// The bodies of the requests that the workload spells out. See [`ClientOperation::Body`].
    pub fn request_bodies(&self) -> Vec<serde_json::Value> {
        crate::jobs::hosted::parse_bodies(&self.setup.settings.request_bodies)
    }
}

/// How much of a run to report. Each level includes the previous ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ReportDetail {
    /// The outcome, the verdicts and the metrics.
    Metrics,
    /// Adds the protocol's own section of the report.
    Evidence,
    /// Adds the history of the clients' operations.
    History,
}

/// A client operation with its start time, before the protocol converts it to its own request type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScheduledOperation {
    /// When the client invokes the operation.
    pub at: Time,
    /// The client's number, below the number of clients in the setup.
    pub client: u32,
    /// The node to contact.
    pub to: NodeId,
    /// The operation that the client requests.
    pub ask: ClientOperation,
    /// How long the client waits before it gives up, in ns.
    pub timeout: Option<Nanos>,
}

/// The result of one run.
#[derive(Debug)]
pub struct Report {
    /// The engine's measurements: traffic counts, convergence, operations, faults and the digest of the run.
    pub outcome: Outcome,
    /// The result of each check.
    pub checks: Findings,
    /// The protocol's own metrics.
    pub metrics: Vec<(&'static str, f64)>,
    /// The protocol's own section of the report, or null if the job does not ask for it.
    pub evidence: serde_json::Value,
    /// The history of the clients' operations, if the job asks for it.
    pub history: Option<History>,
    /// The simulation, if the job asks for it and the protocol can be copied.
    #[doc(hidden)]
    pub paused: Option<Box<dyn PausedRun>>,
}

/// The result of a replay.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The number of replayed steps.
    pub steps: u64,
    /// The first difference between the run and its replay, if there is one.
    pub difference: Option<String>,
}

/// The reason why a job has no result.
#[derive(Clone, Debug)]
pub enum JobError {
    /// The options contradict each other.
    Options(OptionError),
    /// The protocol does not support a scheduled operation: its index, and an explanation.
    Workload(usize, String),
    /// The protocol does not support an operation of a client population: the population's index, and an explanation.
    Population(usize, String),
    /// The exhaustive search cannot run the protocol, for this reason.
    Unexplorable(&'static str),
    /// The simulation could not be completed.
    Run(RunError),
    /// The machine is at fault, not the scenario: it cannot start a process, for example.
    Machine(String),
}
