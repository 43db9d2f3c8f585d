//! quorate as a library, including the built-in protocols. The following program offers every subcommand of `quorate`. To use
//! your own protocols too, add them to the registry that `builtin` returns.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     quorate::command(quorate::builtin())
//! }
//! ```
//!
//! This crate takes minutes to compile. If you need no built-in protocol, depend on `quorate-sdk`, the same library without them.
//!
//! # Examples of the derives
//!
//! The [`prelude`] has the derives, and their pages list all attributes. The methods of [`Context`](prelude::Context) have
//! examples of handlers.
//!
//! ## Messages
//!
//! Reports count messages and their bytes by kind. Each variant is a kind.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, Message)]
//! enum RaftMessage {
//!     RequestVote { term: u64 },
//!     #[kind("beat", heartbeat)]
//!     Heartbeat,
//! }
//!
//! let vote = RaftMessage::RequestVote { term: 4 };
//! assert_eq!(RaftMessage::KINDS[vote.kind()], MessageKind::protocol("request-vote"));
//! assert_eq!(RaftMessage::KINDS[1], MessageKind { name: "beat", role: MessagePurpose::Heartbeat });
//! // One byte for the kind, and eight for the term.
//! assert_eq!(vote.wire_len(), 9);
//! ```
//!
//! ## Records and parts of messages
//!
//! `Wire` gives a type the encoding whose bytes the network and the disk count.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, Wire)]
//! struct Entry {
//!     term: u32,
//!     #[wire(value)]
//!     value: u64,
//! }
//!
//! let entry = Entry { term: 4, value: 7 };
//! assert_eq!(entry.wire_len(), 4 + 8);
//! // A scenario's `workload.value-size` applies to the one marked field.
//! assert_eq!(entry.value_count(), 1);
//! ```
//!
//! ## Timers
//!
//! Each variant is a timer of its own, so arming one does not move another.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
//! enum RaftTimer {
//!     Election,
//!     Heartbeat,
//! }
//!
//! #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Timer)]
//! enum StoreTimer {
//!     Compaction,
//!     #[timer(embedded)]
//!     Raft(RaftTimer),
//! }
//!
//! // The embedded timers are numbered first.
//! assert_eq!(StoreTimer::Raft(RaftTimer::Heartbeat).index(), 1);
//! assert_eq!(StoreTimer::Compaction.index(), 2);
//! ```
//!
//! ## Facts
//!
//! A scenario can trigger a fault by the name of a fact. A fact can also tell the simulator which node leads.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
//! enum RaftFact {
//!     /// has won an election
//!     #[fact(becomes_leader, term_field = term)]
//!     Elected { term: u64 },
//!     /// has seen a later term
//!     #[fact(steps_down)]
//!     SteppedDown,
//! }
//!
//! assert_eq!([RaftFact::KINDS[0].name, RaftFact::KINDS[1].name], ["elected", "stepped-down"]);
//! assert_eq!(RaftFact::Elected { term: 4 }.leadership(), Some(Leadership::Begins { term: 4 }));
//! assert_eq!(RaftFact::SteppedDown.leadership(), Some(Leadership::Ends));
//! ```
//!
//! ## Options and planted mistakes
//!
//! Each field is a key under `[protocol.NAME]` in a scenario. The scenario's `variant` selects a planted mistake.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, Options)]
//! struct Settings {
//!     /// How long a node waits before it resends a message.
//!     #[option(default = "100ms")]
//!     resend_after: Nanos,
//!     /// The number of peers to which a node forwards a message.
//!     #[option(default = 3, range = 1..=10)]
//!     fanout: u32,
//!     #[option(mistake)]
//!     mistake: Option<Mistake>,
//! }
//!
//! #[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
//! enum Mistake {
//!     /// Nodes never resend a message.
//!     #[variant(caught_by = "nothing-lost")]
//!     NoResend,
//! }
//!
//! assert_eq!(Settings::FIELDS[0].name, "resend-after");
//!
//! // A scenario sets `variant = "no-resend"`, and no option.
//! # let setup = quorate::engine::setup::Setup::plain(1, 3, 1, Distribution::Constant { ns: 1 });
//! # let (options, keep) = (Values::defaults(Settings::FIELDS), quorate::harness::registry::ReportDetail::Metrics);
//! # let job = Job { setup: &setup, options: &options, variant: "no-resend", workload: &[], text: None, keep };
//! let settings = Settings::from_job(&job).unwrap();
//! assert_eq!((settings.resend_after, settings.fanout), (100_000_000, 3));
//! assert_eq!(settings.mistake, Some(Mistake::NoResend));
//! ```
//!
//! ## Checks and state
//!
//! Each check names its judge, and each variable is a field. The compiler rejects a misspelt event, and checks that no actor uses.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, Fact)]
//! enum Event {
//!     /// has won an election
//!     Elected { term: u64 },
//! }
//!
//! #[derive(Clone, Copy, Checks)]
//! #[checks(of = Node)]
//! enum Rule {
//!     /// No term has two leaders.
//!     #[check(monitor, facts = [Event::Elected])]
//!     OneLeader,
//! }
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
//! struct Terms(BTreeSet<u64>);
//!
//! impl Monitor<Node> for Terms {
//!     fn fact(&mut self, _: &(), node: NodeId, event: &Event) -> Result<(), PropertyViolation> {
//!         let Event::Elected { term } = *event;
//!         require(self.0.insert(term), Rule::OneLeader, || format!("{node} is the second leader of term {term}"))
//!     }
//! }
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug, NodeState)]
//! struct Node {
//!     /// The nodes that have voted for this one.
//!     #[state]
//!     votes: BTreeSet<NodeId>,
//! }
//!
//! impl Actor for Node {
//!     type Fact = Event;
//!     type Monitor = Terms;
//!     const RULES: Rules<Self> = Rule::ALL;
//!     show_state!();
//!     // …
//! #   type Options = ();
//! #   type Message = NoMessage;
//! #   type Timer = NoTimer;
//! #   type Record = ();
//! #   type Request = ();
//! #   type Response = ();
//! #   fn new(node: NodeId, _: u32, _: &()) -> Node { Node { votes: BTreeSet::from([node]) } }
//! #   fn recover(&mut self, _: &mut Context<'_, Node>, _: &[()]) {}
//! #   fn message(&mut self, _: &mut Context<'_, Node>, _: NodeId, _: NoMessage) {}
//! #   fn timer(&mut self, _: &mut Context<'_, Node>, _: NoTimer) {}
//! #   fn request(&mut self, _: &mut Context<'_, Node>, _: OpId, _: ()) {}
//! }
//!
//! assert_eq!(Rule::OneLeader.name(), "one-leader");
//! assert_eq!(Node::new(NodeId(2), 3, &()).declared_state(&()).to_string(), "votes [n2]");
//! ```
//!
//! ## Metrics that handlers observe
//!
//! Handlers pass values to [`Context::observe`](prelude::Context::observe). Each variant gives eight metrics.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[derive(Clone, Copy, Metric)]
//! enum Measure {
//!     /// The time that a job waits for a server.
//!     #[metric("wait", duration)]
//!     Wait,
//! }
//!
//! let names = Measure::METRICS[0].map(|metric| metric.name);
//! assert_eq!(names, ["wait", "wait_p50", "wait_p90", "wait_p99", "wait_p999", "wait_max", "wait_count", "wait_sum"]);
//! ```
//!
//! ## Metrics of a finished run
//!
//! `#[metrics]` declares each metric where a function computes it. [`Declaration::report`](prelude::Declaration::report) calls
//! that function.
//!
//! ```
//! use quorate::prelude::*;
//!
//! #[metrics(METRICS)]
//! fn measure(decisions: &[Option<u64>]) -> Measurements {
//!     /// The nodes that have decided
//!     count!("vote.decided", decisions.iter().flatten().count());
//!     /// The largest decided value
//!     number!("vote.largest", decisions.iter().flatten().max().copied());
//! }
//!
//! assert_eq!(METRICS[0].summary, "The nodes that have decided");
//! assert_eq!(measure(&[Some(7), None, Some(7)]), [("vote.decided", 2.0), ("vote.largest", 7.0)]);
//! // A metric without a value is left out.
//! assert_eq!(measure(&[None]), [("vote.decided", 0.0)]);
//! ```

#[doc(hidden)]
pub use quorate_sdk::derived;
use quorate_sdk::install_bundle;
#[doc(no_inline)]
pub use quorate_sdk::serde_json;
#[doc(inline)]
pub use quorate_sdk::{
    Footprint, Registry, ScenarioRun, ScenarioTest, checkers, costs, engine, harness, invariants, judge, library, objects,
    options, prelude, problems, registry, retransmission,
};
use std::path::Path;
use std::process::ExitCode;

/// Returns a registry of the built-in protocols.
pub fn builtin() -> Registry {
    quorate_builtin::registry()
}

/// Runs the command line of this process with the protocols in `registry`, and returns the exit status.
pub fn command(registry: Registry) -> ExitCode {
    install_bundle(&quorate_builtin::BUNDLE);
    quorate_sdk::command(registry)
}

/// Runs a scenario file as a test; see [`quorate_sdk::scenario`]. The built-in protocols are already registered.
pub fn scenario(path: impl AsRef<Path>) -> ScenarioTest {
    install_bundle(&quorate_builtin::BUNDLE);
    quorate_sdk::scenario(path)
}
