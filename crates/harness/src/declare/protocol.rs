//! All that is known about a protocol, as plain data and functions.

#![warn(missing_docs)]

#[cfg(doc)]
use crate::declare::declaration::Declaration;
use crate::jobs::check_info::CheckInfo;
use crate::jobs::hosted::{FOLDER, INVARIANTS, PYTHON};
use crate::jobs::job::{Job, JobError, Replayed, Report, Traced};
use crate::jobs::laws::Laws;
use crate::jobs::metric_info::MetricInfo;
use crate::jobs::mistakes::Variant;
use crate::jobs::options::{Field, OptionRules, Values};
use crate::judging::judge::CasesOfChecks;
use crate::judging::parts::PartTable;
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::SearchResult;
use quorate_engine::fact::FactKind;
use quorate_engine::message::MessageKind;
use quorate_engine::state::StateVariable;
use quorate_engine::trace::TraceSelection;
use std::panic::RefUnwindSafe;

/// Runs a job. This and the following types are closures, so that those of a class in Python can hold the class.
pub type Runner<T> = &'static (dyn Fn(&Job<'_>) -> Result<T, JobError> + Sync + RefUnwindSafe);

/// The type of [`Protocol::explore`].
pub type Explorer = &'static (dyn Fn(&Job<'_>, &SearchBounds) -> Result<SearchResult, JobError> + Sync + RefUnwindSafe);

/// The type of [`Protocol::trace`].
pub type Tracer = &'static (dyn Fn(&Job<'_>, TraceSelection) -> Result<Traced, JobError> + Sync + RefUnwindSafe);

/// Runs a job with the help of another process, which builds it again from the scenario that the second argument gives in JSON.
/// Returns what [`Protocol::run`] would.
pub type Launcher = &'static (dyn Fn(&Job<'_>, &dyn Fn() -> String) -> Result<Report, JobError> + Sync + RefUnwindSafe);

/// The type of [`Protocol::validate`].
pub type Validator = fn(&Job<'_>) -> Result<(), JobError>;

const NO_NODES: JobError = JobError::Unexplorable("the protocol has no nodes");

/// An entry of the registry: a protocol in Rust, a class in Python, or the protocol whose nodes are programs. Commands read its
/// fields, and never ask which protocol it is.
pub struct Protocol {
    /// The name in scenario files: `[protocol.NAME]`.
    pub name: &'static str,
    /// The protocol's family, which is also the name of its crate's folder.
    pub family: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// The papers that define the protocol, or empty.
    pub source: &'static str,
    /// The options that a scenario can set.
    pub options: &'static [Field],
    /// The planted mistakes: variants with one deliberate bug each, which a check must catch.
    pub variants: &'static [Variant],
    /// The checks that are applied to every run.
    pub checks: &'static [CheckInfo],
    /// The last of `checks`, if the scenario declares them. See [`ProtocolRef::for_options`](crate::registry::ProtocolRef::for_options).
    pub own_checks: &'static [CheckInfo],
    /// Those of `checks` that are [checks of actions](quorate_engine::actions).
    pub action_checks: &'static [CheckInfo],
    /// The [checks of cost](quorate_engine::Actor::COST_CHECKS). They run only if a scenario names them.
    pub cost_checks: &'static [CheckInfo],
    /// The orders of delivery that a scenario can expect.
    pub order_checks: &'static [CheckInfo],
    /// The check of the clients' history that a scenario can expect, although the protocol's reads may be stale.
    pub read_checks: &'static [CheckInfo],
    /// What each check judges.
    pub cases: fn() -> Vec<CasesOfChecks>,
    /// The checks whose result depends on when things happen. An exhaustive search tries only orders, so it does not cover them.
    pub timed_checks: &'static [&'static str],
    /// The kinds of message between replicas.
    pub kinds: &'static [MessageKind],
    /// Whether replicas write records to disk.
    pub records: bool,
    /// The kinds of fact (events such as "elected") that replicas report to monitors, triggers and traces.
    pub facts: &'static [FactKind],
    /// See [`Declaration::UNTARGETED_EVENTS`].
    pub untargeted_events: &'static [&'static str],
    /// See [`Actor::STATE`](quorate_engine::Actor::STATE).
    pub state: &'static [StateVariable],
    /// The protocol's own metrics, in addition to those that every run has.
    pub metrics: &'static [MetricInfo],
    /// See [`Declaration::PARTS`].
    pub parts: &'static [PartTable],
    /// See [`Declaration::UNDECIDED_METRIC`].
    pub undecided_metric: Option<&'static str>,
    /// The scenario files that run the protocol, relative to `scenarios/`.
    pub scenarios: &'static [&'static str],

    /// See [`Declaration::IS_QUIESCENT`].
    pub is_quiescent: bool,
    /// See [`Declaration::UPDATES_WAIT_FOR_TIMER`].
    pub updates_wait_for_timer: bool,
    /// See [`Declaration::USES_RECORDED_SERVICE_TIMES`].
    pub uses_recorded_service_times: bool,
    /// See [`Declaration::FIRST_LEADER_REFUSAL`].
    pub first_leader_refusal: Option<&'static str>,
    /// See [`Object::KEYS_ARE_ELEMENTS`](crate::objects::Object::KEYS_ARE_ELEMENTS).
    pub is_set: bool,

    /// A run costs thousands of times as much as one of actors in Rust, so searches try few.
    pub is_slow: bool,
    /// The option [`FOLDER`] holds the user's code. Running it needs permission, and it can change between two runs.
    pub has_outside_code: bool,
    /// That code is a program, which the option [`COMMAND`](crate::hosted::COMMAND) names. It has logs.
    pub starts_programs: bool,
    /// Only a run knows the kinds of message, the assertions and some metrics, so scenarios may use any such name.
    pub has_open_names: bool,
    /// The states of nodes are seen only through reads, and their forced writes are not declared. Checks judge only the reads
    /// that came late enough.
    pub is_opaque: bool,
    /// The options say what is tested, so neither draws nor shrinking change them. They declare checks and a workload.
    pub options_define_test: bool,
    /// The options declare operations, and the workload may spell out requests.
    pub has_own_operations: bool,
    /// Only the node that accepts an update is known to hold it, and only until it crashes.
    pub hides_updates: bool,

    /// See [`Declaration::declare_rules`].
    pub declare_rules: fn(&mut OptionRules),
    /// Whether a seed gives another run each time, with these options.
    pub is_unrepeatable: fn(&Values) -> bool,
    /// Evaluates [`Declaration::counts_values`] for a job.
    pub counts_values: fn(&Job<'_>) -> bool,
    /// Finds the errors for which `run` would refuse a job, and starts no node. `None` if only a run finds them.
    pub validate: Option<Validator>,
    /// Takes the place of `run` for a measured job.
    pub launcher: Option<Launcher>,
    /// Simulates a job.
    pub run: Runner<Report>,
    /// Exhaustively explores the schedules of a job, up to the given bounds.
    pub explore: Explorer,
    /// Simulates a job, replays its schedule step by step without an event queue, and compares the final states.
    pub replay: Runner<Replayed>,
    /// Simulates a job and records the selected events.
    pub trace: Tracer,
    /// Tests the algebraic laws of the protocol's data type, with default options. The argument names a variant, or is `right`
    /// for the correct protocol. `None` if the protocol replicates no data type.
    pub laws: Option<fn(&str) -> Laws>,
}

impl Protocol {
    /// The defaults for an entry that no [`Declaration`] builds. It declares nothing, and refuses every job.
    pub const EMPTY: Protocol = Protocol {
        name: "",
        family: "own",
        summary: "",
        source: "",
        options: &[],
        variants: &[],
        checks: &[],
        own_checks: &[],
        action_checks: &[],
        cost_checks: &[],
        order_checks: &[],
        read_checks: &[],
        cases: Vec::new,
        timed_checks: &[],
        kinds: &[],
        records: false,
        facts: &[],
        untargeted_events: &[],
        state: &[],
        metrics: &[],
        parts: &[],
        undecided_metric: None,
        scenarios: &[],
        is_quiescent: false,
        updates_wait_for_timer: false,
        uses_recorded_service_times: false,
        first_leader_refusal: None,
        is_set: false,
        is_slow: false,
        has_outside_code: false,
        starts_programs: false,
        has_open_names: false,
        is_opaque: false,
        options_define_test: false,
        has_own_operations: false,
        hides_updates: false,
        declare_rules: |_| {},
        is_unrepeatable: |_| false,
        counts_values: |_| false,
        validate: None,
        launcher: None,
        run: &|_| Err(NO_NODES),
        explore: &|_, _| Err(NO_NODES),
        replay: &|_| Err(NO_NODES),
        trace: &|_, _| Err(NO_NODES),
        laws: None,
    };

    /// Builds the rules of the options. [`ProtocolRef::rules`](crate::registry::ProtocolRef::rules) does so only once.
    pub fn build_rules(&self) -> OptionRules {
        let mut rules = OptionRules::default();
        (self.declare_rules)(&mut rules);
        rules
    }

    /// The checks that every run judges, and then those on request.
    pub fn all_checks(&self) -> impl Iterator<Item = &'static CheckInfo> + use<> {
        self.checks.iter().chain(self.checks_on_request())
    }

    /// The checks of cost, of order and of reads, which run only if a scenario names them.
    pub fn checks_on_request(&self) -> impl Iterator<Item = &'static CheckInfo> + use<> {
        self.cost_checks.iter().chain(self.order_checks).chain(self.read_checks)
    }

    /// Whether one of the checks of cost has this name.
    pub fn is_cost_check(&self, name: &str) -> bool {
        self.cost_checks.iter().any(|check| check.name == name)
    }

    /// Whether an option says where the code is, and not what it does.
    pub fn locates_code(&self, option: &str) -> bool {
        self.has_outside_code && [PYTHON, FOLDER, INVARIANTS].contains(&option)
    }

    /// Panics on duplicate names, which scenarios and reports could not tell apart. The derive macros catch duplicates only
    /// within a single type.
    #[track_caller]
    pub(crate) fn assert_unique_names(&self) {
        let names_by_category: [(&str, Vec<&str>); 6] = [
            ("options", self.options.iter().map(|option| option.name).collect()),
            ("planted mistakes", self.variants.iter().map(|variant| variant.name).collect()),
            ("checks", self.checks.iter().map(|check| check.name).collect()),
            ("kinds of message", self.kinds.iter().map(|kind| kind.name).collect()),
            ("facts", self.facts.iter().map(|fact| fact.name).collect()),
            ("metrics", self.metrics.iter().map(|metric| metric.name).collect()),
        ];
        for (category, names) in names_by_category {
            if let Some(name) = first_duplicate(&names) {
                panic!("two {category} of the protocol {} are called {name:?}; rename one of them", self.name);
            }
        }
    }
}

/// Every command checks all protocols first, also when it is not optimised. So only names of a known length and end are compared.
fn first_duplicate<'a>(names: &[&'a str]) -> Option<&'a str> {
    let mut ends_by_len = [0_u32; 32];
    for index in 0..names.len() {
        let bytes = names[index].as_bytes();
        let end = if let [.., last] = bytes { 1 << (*last % 32) } else { 1 };
        let known_ends = &mut ends_by_len[bytes.len() % 32];
        if *known_ends & end != 0 && names[..index].contains(&names[index]) {
            return Some(names[index]);
        }
        *known_ends |= end;
    }
    None
}
