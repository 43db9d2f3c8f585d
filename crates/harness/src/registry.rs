//! The registry of protocols. Entries are type-erased into plain data and function pointers, so that higher crates need not be
//! generic over the protocol.

#![warn(missing_docs)]

pub use crate::family::{Exemption, Family, Layout, PlantedRun, SharedTest};
pub use crate::footprint::Footprint;
pub use crate::metric_info::{MetricInfo, Nature};
pub use crate::observed::ObservedMetrics;
use crate::options::{OptionError, Values};
pub use crate::protocol::{Explorer, Launcher, Protocol, Runner, Tracer, Validator};
pub use crate::protocol_ref::ProtocolRef;
use quorate_check::history::History;
use quorate_engine::id::NodeId;
use quorate_engine::outcome::{Outcome, RunError};
use quorate_engine::setup::Setup;
use quorate_engine::time::{Nanos, Time};
use quorate_engine::trace::Trace;
use std::fmt;

/// The report and the trace of one run.
pub type Traced = (Report, Trace);

/// The protocols that scenarios can name, in listing order.
#[derive(Clone, Default)]
pub struct Registry {
    /// Clones of the registry share the entries.
    entries: Vec<ProtocolRef>,
    footprints: Vec<(&'static str, Footprint)>,
    layouts: Vec<(&'static str, Layout)>,
}

impl Registry {
    /// A registry without protocols.
    pub const fn new() -> Registry {
        Registry { entries: Vec::new(), footprints: Vec::new(), layouts: Vec::new() }
    }

    /// Returns the registry with `protocols` added.
    ///
    /// # Panics
    /// If two protocols have the same name, or if a protocol has duplicate names among its options, checks or other items.
    #[must_use]
    #[track_caller]
    pub fn and(mut self, protocols: &'static [Protocol]) -> Registry {
        for protocol in protocols {
            assert!(self.find(protocol.name).is_none(), "two protocols are called {:?}; rename one of them", protocol.name);
            protocol.assert_unique_names();
            self.entries.push(ProtocolRef::new(protocol));
        }
        self
    }

    /// Returns the registry with `protocol` in place of any other of its name.
    #[must_use]
    pub fn replacing(mut self, protocol: &'static Protocol) -> Registry {
        self.entries.retain(|other| other.name != protocol.name);
        self.footprints.retain(|(name, _)| *name != protocol.name);
        self.layouts.retain(|(name, _)| *name != protocol.name);
        self.and(std::slice::from_ref(protocol))
    }

    /// Returns the registry with the protocols of a family added, and their footprints.
    ///
    /// # Panics
    /// In the same cases as [`Registry::and`].
    #[must_use]
    #[track_caller]
    pub fn and_family(mut self, family: &Family) -> Registry {
        self.layouts.extend(family.protocols.iter().map(|protocol| (protocol.name, family.layout)));
        let add_footprint = |registry: Registry, protocol| registry.with_footprint(protocol, (family.footprint)(protocol));
        family.protocols.iter().fold(self.and(family.protocols), add_footprint)
    }

    /// Returns the registry with an estimate of the memory that the nodes of a protocol need. A scenario with more nodes than fit
    /// into memory is then refused before it runs.
    #[must_use]
    pub fn with_footprint(mut self, protocol: &Protocol, footprint: Footprint) -> Registry {
        self.footprints.push((protocol.name, footprint));
        self
    }

    /// The memory that the nodes of a protocol need. Default: [`Footprint::SMALL`].
    pub fn footprint(&self, protocol: &Protocol) -> Footprint {
        self.footprints.iter().rfind(|(name, _)| *name == protocol.name).map_or(Footprint::SMALL, |(_, footprint)| *footprint)
    }

    /// The nodes and roles that follow from a protocol's options, by the [`Layout`] of its family.
    pub fn layout(&self, protocol: &Protocol, options: &Values) -> Option<quorate_engine::Roles> {
        self.layouts.iter().find(|(name, _)| *name == protocol.name).and_then(|(_, layout)| layout(protocol, options))
    }

    /// Finds a protocol by its name.
    pub fn find(&self, name: &str) -> Option<&'static Protocol> {
        self.iter().find(|protocol| protocol.name == name)
    }

    /// Finds a protocol by its name, with its rules.
    pub fn find_ref(&self, name: &str) -> Option<&ProtocolRef> {
        self.entries.iter().find(|protocol| protocol.name == name)
    }

    /// All protocols.
    pub fn iter(&self) -> impl Iterator<Item = &'static Protocol> + Clone + '_ {
        self.entries.iter().map(|entry| entry.0)
    }

    /// The names of all protocols.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + Clone + '_ {
        self.iter().map(|protocol| protocol.name)
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}

/// The result of testing the laws of a data type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Laws {
    /// A description of the histories on which the laws were tested.
    pub tried: String,
    /// One entry per law.
    pub laws: Vec<Law>,
    /// The replication methods (by states, deltas or operations), and whether each works without coordination.
    pub ways: Vec<Way>,
    /// Whether the type satisfies all laws required for convergence without coordination.
    pub coordination_free: bool,
    /// The conclusion in one or two sentences.
    pub meaning: String,
}

/// The result for one law.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Law {
    /// The law's name.
    pub name: &'static str,
    /// What the law states.
    pub summary: &'static str,
    /// Whether the law is mandatory. Optional laws only enable cheaper replication.
    pub required: bool,
    /// Whether no counterexample was found.
    pub holds: bool,
    /// The number of test cases.
    pub tried: u64,
    /// The number of histories tested.
    pub histories: u64,
    /// The first counterexample; short histories are tested first.
    pub counterexample: Option<String>,
}

/// A replication method for a data type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Way {
    /// What replicas send: states, deltas or operations.
    pub sends: &'static str,
    /// Whether replicas converge without coordination.
    pub works: bool,
    /// The network faults that this method tolerates or, if it does not work, the reason why replicas may diverge.
    pub network: String,
}

/// A planted mistake: a variant of a protocol with one deliberate bug.
#[derive(Clone, Copy, Debug)]
pub struct Variant {
    /// The name in scenario files: `variant = NAME`.
    pub name: &'static str,
    /// A description of the mistake.
    pub summary: &'static str,
    /// The check that must catch the mistake. For a mistake that only delays responses, this names a metric instead, and the
    /// scenario's bound on that metric must fail.
    pub caught_by: &'static str,
}

/// The name and description of a check.
#[derive(Clone, Copy, Debug)]
pub struct CheckInfo {
    /// The name in expectations and reports.
    pub name: &'static str,
    /// The property that the check verifies.
    pub summary: &'static str,
}

impl CheckInfo {
    /// Declares a check. `summary` states the property, such as `no id is issued twice`.
    pub const fn new(name: &'static str, summary: &'static str) -> CheckInfo {
        CheckInfo { name, summary }
    }
}

/// Concatenates two arrays at compile time.
pub const fn concat_arrays<T: Copy, const FIRST: usize, const SECOND: usize, const TOTAL: usize>(
    first: [T; FIRST],
    second: [T; SECOND],
) -> [T; TOTAL] {
    let mut result = [first[0]; TOTAL];
    let mut index = 0;
    while index < TOTAL {
        result[index] = if index < FIRST { first[index] } else { second[index - FIRST] };
        index += 1;
    }
    result
}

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
        crate::hosted::parse_bodies(&self.setup.settings.request_bodies)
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

pub use quorate_engine::workload::ClientOperation;

/// The result of one run.
#[derive(Clone, Debug)]
pub struct Report {
    /// The engine's measurements: traffic counts, convergence, operations, faults and the digest of the run.
    pub outcome: Outcome,
    /// One verdict per check of the protocol.
    pub checks: Vec<Check>,
    /// The protocol's own metrics.
    pub metrics: Vec<(&'static str, f64)>,
    /// The protocol's own section of the report, or null if the job does not ask for it.
    pub evidence: serde_json::Value,
    /// The history of the clients' operations, if the job asks for it.
    pub history: Option<History>,
}

/// The verdict of one check.
#[derive(Clone, Debug)]
pub struct Check {
    /// The name of the check.
    pub name: &'static str,
    /// The verdict with its evidence.
    pub verdict: quorate_check::Verdict,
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
