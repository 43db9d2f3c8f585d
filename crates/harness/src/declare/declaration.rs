//! The [`Declaration`] trait, which describes a protocol to the registry, to scenarios and to reports.

use crate::base::constants::{ConstList, const_str_eq};
use crate::declare::observed::MetricList;
use crate::declare::registry::Protocol;
use crate::declare::run::{CONVERGES, DIGESTS_MATCH_STATES};
use crate::declare::{configured, run};
use crate::jobs::check_info::{CheckInfo, CheckKind};
use crate::jobs::job::{ClientOperation, Job, Report};
use crate::jobs::laws::Laws;
use crate::jobs::metric_info::{MetricInfo, ObservedMetrics};
use crate::jobs::mistakes::Variant;
use crate::jobs::options::{Field, OptionError, OptionRules, Options};
use crate::judging::history::HistoryAdapter;
use crate::judging::judge::info_of_history_check;
use crate::judging::judge::{CasesOfChecks, CountLeftovers, NOTHING_LEFT_OVER, SESSION_GUARANTEES};
use crate::judging::objects::Object;
use crate::judging::parts::PartTable;
use crate::judging::run_view::RunView;
use quorate_check::checks::CHECKS;
use quorate_check::history::Model;
use quorate_engine::nemesis::FaultModel;
use quorate_engine::setup::Setup;
use quorate_engine::{ActionCheck, Actor, Fact, FactKind, LeaderQuorum, Message, MessageKind, Monitor};

/// The options type of a declared protocol.
pub(crate) type OptionsOf<D> = <<D as Declaration>::Actor as Actor>::Options;
pub(crate) type RequestOf<D> = <<D as Declaration>::Actor as Actor>::Request;

/// The static description of a protocol. [`Protocol::of`] turns a declaration into a registry entry.
pub trait Declaration: 'static {
    /// The state machine of each node.
    type Actor: Actor<Options: Options>;
    /// The object that the protocol offers to clients, such as a register. The object defines the requests, their representation
    /// in a history, and the default checks.
    type Object: Object<Request = <Self::Actor as Actor>::Request, Response = <Self::Actor as Actor>::Response>;

    /// The name in scenario files: `[protocol.NAME]`.
    const NAME: &'static str;
    /// A one-line description.
    const SUMMARY: &'static str;
    /// The papers that define the protocol.
    const SOURCE: &'static str = "";
    /// The family under which the protocol is listed. The default, `own`, is for user-defined protocols.
    const FAMILY: &'static str = "own";
    /// The checks that the history of every run must pass. `quorate history check --list` shows the valid names.
    const GUARANTEES: &'static [&'static str] = <Self::Object as Object>::GUARANTEES;
    /// Whether all replicas must end in the same state, and that state must contain every acknowledged update.
    const CONVERGES: bool = false;
    /// Counts what a node should no longer have once clients and faults have stopped. This adds the check `nothing-left-over`.
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = None;
    /// Whether the protocol sends nothing but heartbeats while it has no work. `cost.messages` then also counts what it sends
    /// after an operation seems finished, such as the repeat of a lost decision. Otherwise that is idle traffic.
    const IS_QUIESCENT: bool = false;
    /// The nodes that a leader must reach in order to serve. Declare it if a fact announces a leader.
    const LEADER_QUORUM: LeaderQuorum = LeaderQuorum::Unknown;
    /// Whether a timer interrupts every update, as when a client holds a lock for a time. No chain of messages then leads from the
    /// request to the response, so `op.delays` has no value.
    const UPDATES_WAIT_FOR_TIMER: bool = false;
    /// A ready-made list of checks that [`Declaration::report`] judges, such as that of a problem. The protocol's own checks are
    /// in [`Actor::RULES`].
    const CHECKS: &'static [CheckInfo] = &[];
    /// What the checks judge that are not in [`Actor::RULES`]. A check with several entries judges them all.
    #[doc(hidden)]
    const CASES: &'static [CasesOfChecks] = &[];
    /// Those of these checks whose result depends on when things happen, and not only on their order.
    #[doc(hidden)]
    const TIMED_CHECKS: &'static [&'static str] = &[];
    /// The metric that counts what the live nodes have not decided when a run ends. A search with lasting crashes looks for states
    /// in which it stays above 0.
    const UNDECIDED_METRIC: Option<&'static str> = None;
    /// The protocol's own metrics, which [`Declaration::report`] adds.
    const METRICS: &'static [MetricInfo] = &[];
    /// The tables in which reports compare the protocol's parts, such as its shards. [`Report::add_part`] adds a row.
    const PARTS: &'static [PartTable] = &[];
    /// The quantities that handlers pass to `Context::observe`: the `METRICS` of each enum that derives `Metric`. List those of
    /// embedded actors too, if reports should have them.
    const OBSERVED: &'static [&'static [ObservedMetrics]] = &[];
    /// The marks that handlers pass to `Context::reached`. A swarm reports those that no run reached.
    const MARKS: &'static [&'static str] = &[];
    /// The roles of nodes. A scenario's `[roles]` must give each node one of them, and each role a node. Without that section,
    /// the roles get one node each, in this order, and the last role gets the rest. If the list is empty, any roles are valid.
    const ROLES: &'static [&'static str] = &[];
    /// The options that a scenario can set.
    const OPTIONS: &'static [Field] = OptionsOf::<Self>::FIELDS;
    /// The planted mistakes: variants with a deliberate bug that a check must catch.
    const VARIANTS: &'static [Variant] = OptionsOf::<Self>::VARIANTS;
    /// The scenario files that run the protocol, relative to `scenarios/`.
    const SCENARIOS: &'static [&'static str] = &[];
    /// Tests the algebraic laws of the protocol's data type; see [`Protocol::laws`].
    const LAWS: Option<fn(&str) -> Laws> = None;
    /// Set this to a reason if exhaustive search cannot run the protocol, for example because the actor holds library state that
    /// cannot be cloned. Nothing then copies the actor, and a run that must go on after its duration starts again.
    const UNEXPLORABLE: Option<&'static str> = None;
    /// The reason why a scenario cannot place the protocol's first leader. Set this to `None` if the actor honours
    /// [`quorate_engine::Context::first_leader`]. That is the default in every family except `own`.
    const FIRST_LEADER_REFUSAL: Option<&'static str> =
        if const_str_eq(Self::FAMILY, "own") { Some("its declaration does not set FIRST_LEADER_REFUSAL to None") } else { None };

    /// Whether a panic in the actor or in a check is a failure of the protocol. It is not if they only stand for other code.
    #[doc(hidden)]
    const ANSWERS_FOR_PANICS: bool = true;

    /// Builds the options of a run. Protocols that share an actor can override this to configure the actor differently.
    ///
    /// # Errors
    /// If the options contradict each other.
    fn options(job: &Job<'_>) -> Result<OptionsOf<Self>, OptionError> {
        OptionsOf::<Self>::from_job(job)
    }

    /// States when the options apply. Override this to add the conditions that an options type cannot know, as when protocols share it.
    fn declare_rules(rules: &mut OptionRules) {
        OptionsOf::<Self>::declare_rules(rules);
    }

    /// Whether [`Declaration::CONVERGES`] applies with these options.
    fn converges(_options: &OptionsOf<Self>) -> bool {
        Self::CONVERGES
    }

    /// The faults under which the protocol keeps its guarantees with these options. The nemesis's preset injects no others.
    fn fault_model(_options: &OptionsOf<Self>, _nodes: u32) -> FaultModel {
        FaultModel::CRASH_RECOVERY
    }

    /// The facts and kinds of message to which a nemesis reacts only where it names them. They must be the last of their enums.
    /// Listing a new one here lets each seed keep its faults.
    const UNTARGETED_EVENTS: &'static [&'static str] = &[];

    /// The facts and kinds of message to which the nemesis's preset reacts.
    fn nemesis_events(options: &OptionsOf<Self>) -> (&'static [FactKind], &'static [MessageKind]) {
        targeted_events(Self::Actor::fact_kinds(options), Self::Actor::message_kinds(options), Self::UNTARGETED_EVENTS)
    }

    /// Whether the nemesis's preset aims at disks.
    fn writes_records(_options: &OptionsOf<Self>) -> bool {
        size_of::<<Self::Actor as Actor>::Record>() > 0
    }

    /// Whether the actors use [`quorate_engine::Context::recorded_service_time`]. Otherwise, only hosts use the service times of a
    /// recorded workload.
    const USES_RECORDED_SERVICE_TIMES: bool = false;

    /// Overrides [`Declaration::LEADER_QUORUM`] if that depends on the options.
    fn leader_quorum(_options: &OptionsOf<Self>, _run: &Setup) -> LeaderQuorum {
        Self::LEADER_QUORUM
    }

    /// Whether a scenario may set the size of values. Return `true` if clients write values, and all messages and records mark
    /// them with `#[wire(value)]`.
    fn counts_values(_options: &OptionsOf<Self>) -> bool {
        false
    }

    /// Converts a scenario's operation into a request. `number` is unique within the run.
    ///
    /// # Errors
    /// If the object has no such operation.
    fn request(_options: &OptionsOf<Self>, number: u64, operation: &ClientOperation) -> Result<RequestOf<Self>, String> {
        Self::Object::request(number, operation)
    }

    /// Whether a check needs to have seen how the nodes reached their states. It is not judged in a scenario with `[initial]`.
    /// `converges` and `verified` always are. By default, every other check needs the past.
    fn needs_past(_check: &str) -> bool {
        true
    }

    /// Returns the adapter that translates requests and responses into a history.
    fn history(_options: &OptionsOf<Self>) -> HistoryAdapter<Self::Actor> {
        HistoryAdapter::of::<Self::Object>()
    }

    /// The words with which traces show the requests of a run, one text for each. By default, a trace shows a request as its call in
    /// the history, or else by its fields.
    fn describe_requests(_requests: &[&RequestOf<Self>]) -> Option<Vec<String>> {
        None
    }

    /// Adds metrics and evidence to the report of a run, and may excuse or revise its checks. It runs after all other judges.
    fn report(_run: &RunView<'_, Self::Actor>, _report: &mut Report) {}
}

/// The facts and kinds of message before the first of the `untargeted` ones.
pub fn targeted_events<'k>(
    facts: &'k [FactKind],
    messages: &'k [MessageKind],
    untargeted: &[&str],
) -> (&'k [FactKind], &'k [MessageKind]) {
    let fact_count = facts.iter().take_while(|fact| !untargeted.contains(&fact.name)).count();
    let message_count = messages.iter().take_while(|kind| !untargeted.contains(&kind.name)).count();
    (&facts[..fact_count], &messages[..message_count])
}

impl Protocol {
    /// Builds the registry entry of a declared protocol. The engine is monomorphised for the protocol, which gives the fastest
    /// runs. Traces, searches and checks of cost still take the shared engine.
    pub const fn of<D: Declaration>() -> Protocol {
        Protocol { run: &run::run::<D>, ..Protocol::on_shared_engine::<D>() }
    }

    /// Like [`Protocol::of`], but the protocol runs on the shared, type-erased engine ([`quorate_engine::erased`]). The results
    /// are the same. The protocol compiles several times faster, and each message takes a little longer.
    pub const fn on_shared_engine<D: Declaration>() -> Protocol {
        Protocol {
            name: D::NAME,
            family: D::FAMILY,
            summary: D::SUMMARY,
            source: D::SOURCE,
            options: D::OPTIONS,
            variants: D::VARIANTS,
            checks: CheckList::<D>::ALL,
            action_checks: CheckList::<D>::ACTIONS,
            cost_checks: CheckList::<D>::COSTS,
            order_checks: if matches!(D::Object::MODEL, Model::Broadcast) { crate::jobs::delivery_order::CHECKS } else { &[] },
            read_checks: CheckList::<D>::READS,
            cases: configured::cases::<D>,
            timed_checks: CheckList::<D>::TIMED,
            kinds: <<D::Actor as Actor>::Message as Message>::KINDS,
            records: run::has_disk::<D>(),
            facts: <<D::Actor as Actor>::Fact as Fact>::KINDS,
            untargeted_events: D::UNTARGETED_EVENTS,
            state: D::Actor::STATE,
            metrics: MetricList::<D>::ALL,
            parts: D::PARTS,
            undecided_metric: D::UNDECIDED_METRIC,
            scenarios: D::SCENARIOS,
            is_quiescent: D::IS_QUIESCENT,
            updates_wait_for_timer: D::UPDATES_WAIT_FOR_TIMER,
            uses_recorded_service_times: D::USES_RECORDED_SERVICE_TIMES,
            first_leader_refusal: D::FIRST_LEADER_REFUSAL,
            is_set: D::Object::KEYS_ARE_ELEMENTS,
            declare_rules: D::declare_rules,
            counts_values: run::counts_values::<D>,
            validate: Some(run::validate::<D>),
            run: &run::run_erased::<D>,
            explore: &run::explore::<D>,
            replay: &run::replay::<D>,
            trace: &run::trace::<D>,
            laws: D::LAWS,
            ..Protocol::EMPTY
        }
    }

    /// [`Protocol::of`] in an optimised build. Any other build is slow either way, and takes the shared engine. So does the
    /// playground, which has to download that engine for its traces.
    pub const fn fast<D: Declaration>() -> Protocol {
        if quorate_engine::IS_OPTIMISED && !cfg!(target_family = "wasm") {
            Protocol::of::<D>()
        } else {
            Protocol::on_shared_engine::<D>()
        }
    }
}

/// Concatenates a protocol's checks at compile time: the convergence checks, its own checks, its checks of actions, its
/// history checks, then that of leftovers.
pub(crate) struct CheckList<D>(D);

impl<D: Declaration> CheckList<D> {
    const CONVERGENCE: &'static [CheckInfo] = if D::CONVERGES { &[CONVERGES, DIGESTS_MATCH_STATES] } else { &[] };
    const OWN_COUNT: usize = D::Actor::RULES.checks.len() + D::CHECKS.len();
    const ACTION_COUNT: usize = D::Actor::RULES.actions.len() + D::Actor::ACTION_CHECKS.len();
    pub(crate) const ALL: &'static [CheckInfo] = Self::JOINED.as_slice();
    pub(crate) const OWN: &'static [CheckInfo] = Self::ALL.split_at(Self::CONVERGENCE.len()).1.split_at(Self::OWN_COUNT).0;
    pub(crate) const ACTIONS: &'static [CheckInfo] =
        Self::ALL.split_at(Self::CONVERGENCE.len() + Self::OWN_COUNT).1.split_at(Self::ACTION_COUNT).0;
    const TIMED: &'static [&'static str] =
        if D::Actor::RULES.timed.is_empty() { D::TIMED_CHECKS } else { Self::JOINED_TIMED.as_slice() };
    const COSTS: &'static [CheckInfo] = Self::JOINED_COSTS.as_slice();
    /// Empty if every run judges that check anyway.
    const READS: &'static [CheckInfo] = match D::Object::MODEL {
        Model::Broadcast if !lists(Self::ALL, FINAL_READS_ARE_COMPLETE) => &[FINAL_READS_ARE_COMPLETE],
        Model::Register | Model::MultiRegister | Model::NoHistory if !lists(Self::ALL, SESSION_GUARANTEES) => {
            &[SESSION_GUARANTEES]
        }
        _ => &[],
    };
    const JOINED: &'static ConstList<CheckInfo> = &{
        assert!(
            D::Actor::RULES.monitored.is_empty() || !<<D::Actor as Actor>::Monitor as Monitor<D::Actor>>::IS_ABSENT,
            "a check has the judge `monitor`, but the actor has `type Monitor = ()`"
        );
        let mut joined = ConstList::new(CheckInfo::new("", ""));
        joined.extend(Self::CONVERGENCE);
        joined.extend(D::Actor::RULES.checks);
        joined.extend(D::CHECKS);
        push_action_checks(&mut joined, D::Actor::RULES.actions);
        push_action_checks(&mut joined, D::Actor::ACTION_CHECKS);
        let mut index = 0;
        while index < D::GUARANTEES.len() {
            joined.push(history_check_info(D::GUARANTEES[index], D::Object::MODEL));
            index += 1;
        }
        if D::LEFTOVERS.is_some() {
            joined.push(NOTHING_LEFT_OVER);
        }
        joined
    };
    const JOINED_TIMED: &'static ConstList<&'static str> = &{
        let mut joined = ConstList::new("");
        joined.extend(D::Actor::RULES.timed);
        joined.extend(D::TIMED_CHECKS);
        joined
    };
    const JOINED_COSTS: &'static ConstList<CheckInfo, COST_CHECKS_MAX> = &{
        let (declared, mut joined) = (D::Actor::COST_CHECKS.checks(), ConstList::new(CheckInfo::new("", "")));
        let mut index = 0;
        while index < declared.len() {
            joined.push(CheckInfo::new(declared[index].0.name(), declared[index].1).of_kind(CheckKind::Cost));
            index += 1;
        }
        joined
    };
}

const fn push_action_checks<A: Actor>(list: &mut ConstList<CheckInfo>, checks: &[ActionCheck<A>]) {
    let mut index = 0;
    while index < checks.len() {
        let kind = if checks[index].is_invariant() { CheckKind::General } else { CheckKind::Action };
        list.push(CheckInfo::new(checks[index].name(), checks[index].summary()).of_kind(kind));
        index += 1;
    }
}

const FINAL_READS_ARE_COMPLETE: CheckInfo =
    CheckInfo::new("nothing-lost", "the final reads contain all elements that were added, and no others");

const fn lists(checks: &[CheckInfo], wanted: CheckInfo) -> bool {
    let mut index = 0;
    while index < checks.len() && !const_str_eq(checks[index].name, wanted.name) {
        index += 1;
    }
    index < checks.len()
}

const COST_CHECKS_MAX: usize = 8;

/// Looks up the name and summary of a history check.
///
/// # Panics
/// At compile time, if there is no such check, or if it does not apply to the object.
const fn history_check_info(name: &str, model: Model) -> CheckInfo {
    let mut index = 0;
    while index < CHECKS.len() {
        let check = &CHECKS[index];
        if const_str_eq(check.name, name) {
            let mut model_index = 0;
            while model_index < check.models.len() && check.models[model_index] as u8 != model as u8 {
                model_index += 1;
            }
            assert!(model_index < check.models.len(), "a check in GUARANTEES does not apply to the protocol's object");
            return info_of_history_check(check);
        }
        index += 1;
    }
    panic!("GUARANTEES names an unknown check; see `quorate history check --list`")
}
