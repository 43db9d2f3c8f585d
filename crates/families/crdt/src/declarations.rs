//! Declares each data type as a protocol, with its name, options, checks, metrics and planted mistakes (deliberately buggy
//! variants that the checks must catch). All these protocols run the same actor, [`Replica`].

use super::data::CrdtKind;
use super::judge::{NEVER_OVERDRAWN_CHECK, NO_LOST_UPDATE_CHECK};
use super::mistakes::Mistake;
use super::monitor::Rule;
use super::replica::Replica;
use super::replica::message::Request;
use super::replica::options::{Options, REPAIR, Refinements, declare_refinements, declare_repair};
use super::types::laws::RequestKind::{self, Add, Clear, Edit, Move, Remove, TransferRights, Write};
use super::types::numbers::{BoundedCounter, EventLog, ReadModifyWrite, ResettableCounter};
use super::types::registers::{LwwRegisters, MvRegisters};
use super::types::sets::{AddWinsSet, GrowSet, RemoveWinsSet, TwoPhaseSet};
use super::types::{Cart, CounterMap, CrdtConfig, PnCounter, Text, Tree};
use super::{law_tests, object, report};
use quorate::options::conditions::{is, is_not};
use quorate::options::{Options as _, Variants as _};
use quorate::prelude::*;
use quorate::run::CONVERGES;
use quorate_epidemic::gossip::options::Rounds;

pub const G_COUNTER: Protocol = Protocol::fast::<Replicated<GCounter>>();
pub const PN_COUNTER: Protocol = Protocol::fast::<Replicated<PnCounter>>();
pub const BOUNDED_COUNTER: Protocol = Protocol::fast::<Replicated<BoundedCounter>>();
pub const RESETTABLE_COUNTER: Protocol = Protocol::fast::<Replicated<ResettableCounter>>();
pub const EVENT_LOG: Protocol = Protocol::fast::<Replicated<EventLog>>();
pub const READ_ADD_WRITE: Protocol = Protocol::fast::<Replicated<ReadModifyWrite>>();
pub const LWW_REGISTER: Protocol = Protocol::fast::<Replicated<LwwRegisters>>();
pub const MV_REGISTER: Protocol = Protocol::fast::<Replicated<MvRegisters>>();
pub const G_SET: Protocol = Protocol::fast::<Replicated<GrowSet>>();
pub const TWO_PHASE_SET: Protocol = Protocol::fast::<Replicated<TwoPhaseSet>>();
pub const OR_SET: Protocol = Protocol::fast::<Replicated<AddWinsSet>>();
pub const REMOVE_WINS_SET: Protocol = Protocol::fast::<Replicated<RemoveWinsSet>>();
pub const OR_MAP: Protocol = Protocol::fast::<Replicated<CounterMap>>();
pub const SHOPPING_CART: Protocol = Protocol::fast::<Replicated<Cart>>();
pub const TEXT: Protocol = Protocol::fast::<Replicated<Text>>();
pub const REPLICATED_TREE: Protocol = Protocol::fast::<Replicated<Tree>>();

/// The part of a protocol declaration that differs between data types. [`Replicated`] supplies the rest.
pub(super) trait CrdtDeclaration: 'static {
    const NAME: &'static str;
    const SUMMARY: &'static str;
    const SOURCE: &'static str = "";
    const SCENARIOS: &'static [&'static str];
    const KIND: CrdtKind;
    /// Whether clients write values, to which a scenario can give a size.
    const HAS_VALUES: bool = false;
    /// Whether the type has the option [`REPAIR`].
    const MAY_OMIT_REPAIR: bool = false;
    /// The kinds of request from which the tests of the CRDT laws (commutativity, idempotence, ...) generate histories.
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add, Remove];
    const MISTAKES: &'static [Mistake] = &[Mistake::DeltaGap, Mistake::ActorIdReuse];
    /// Type-specific options, checks and metrics, which are appended to the common ones.
    const OPTIONS: &'static [Field] = &[];
    const CHECKS: &'static [CheckInfo] = &[];
    const CASES: &'static [CasesOfChecks] = &[];
    const METRICS: &'static [MetricInfo] = &[];

    /// Converts a scenario's client operation to a request, or explains why this data type does not support the operation.
    fn request(operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        object::to_request(Self::KIND, operation_number, operation)
    }

    /// Refuses an `[initial]` that only the refused requests could reach.
    fn check_initial(_: &Job<'_>) -> Result<(), OptionError> {
        Ok(())
    }
}

/// The G-Counter: a [`PnCounter`] that rejects decrements.
struct GCounter;

impl CrdtDeclaration for GCounter {
    const NAME: &'static str = "g-counter";
    const SUMMARY: &'static str = "a grow-only counter, replicated by sending states, deltas or operations";
    const SOURCE: &'static str = "Shapiro et al. 2011, specification 6";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/counter-growing.toml",
        "crdt/counter-of-three.toml",
        "crdt/growing-swarm.toml",
        "museum/delta-gap.toml",
        "crdt/growing-stress-swarm.toml",
        "crdt/growing-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::Counter;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add];
    const MISTAKES: &'static [Mistake] = PnCounter::MISTAKES;
    const METRICS: &'static [MetricInfo] = report::COUNTER_METRICS;

    fn request(operation_number: u64, operation: &ClientOperation) -> Result<Request, String> {
        match *operation {
            ClientOperation::Update { amount, .. } if amount < 0 => Err(format!(
                "a g-counter cannot decrease, but the amount is {amount}; use a pn-counter or an amount of 0 or more"
            )),
            ClientOperation::Remove { .. } => Err("a g-counter cannot decrease; use a pn-counter".to_string()),
            _ => object::to_request(CrdtKind::Counter, operation_number, operation),
        }
    }

    fn check_initial(job: &Job<'_>) -> Result<(), OptionError> {
        let Some(initial) = &job.setup.settings.initial else { return Ok(()) };
        let has_decreased =
            |state: &State| !state.get("decrements").is_empty() || state.get("value").integer().is_ok_and(|value: i64| value < 0);
        if initial.by_node.values().chain([&initial.common]).any(has_decreased) {
            let message = "a g-counter cannot decrease, so it has neither decrements nor a negative value; use a pn-counter";
            return Err(OptionError { field: "initial", message: message.to_string() });
        }
        Ok(())
    }
}

impl CrdtDeclaration for PnCounter {
    const NAME: &'static str = "pn-counter";
    const SUMMARY: &'static str = "a counter with increments and decrements, replicated by states, deltas or operations";
    const SOURCE: &'static str = "Shapiro et al. 2011, specification 7";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/counter-partition.toml",
        "crdt/counter-crash.toml",
        "crdt/plus-one-sent.toml",
        "crdt/counter-swarm.toml",
        "crdt/counter-healthy-swarm.toml",
        "crdt/counter-quiet-swarm.toml",
        "crdt/counter-gossip-swarm.toml",
        "crdt/counter-cost-swarm.toml",
        "crdt/ten-thousand.toml",
        "world/churn.toml",
        "museum/counter-dup-op.toml",
        "crdt/counter-stress-swarm.toml",
        "crdt/counter-initial-swarm.toml",
        "crdt/by-hand.toml",
        "crdt/counter-once-swarm.toml",
    ];
    const MAY_OMIT_REPAIR: bool = true;
    const KIND: CrdtKind = CrdtKind::Counter;
    const MISTAKES: &'static [Mistake] = &[Mistake::SumMerge, Mistake::DeltaGap, Mistake::ApplyTwice, Mistake::ActorIdReuse];
    const OPTIONS: &'static [Field] = &[FLOOR_OPTION];
    const METRICS: &'static [MetricInfo] = report::COUNTER_METRICS;
}

impl CrdtDeclaration for BoundedCounter {
    const NAME: &'static str = "bounded-counter";
    const SUMMARY: &'static str = "a counter that never goes below zero: each replica may subtract only its own share (escrow)";
    const SOURCE: &'static str = "Balegas et al. 2015";
    const SCENARIOS: &'static [&'static str] =
        &["crdt/overdraft.toml", "crdt/bounded-swarm.toml", "crdt/bounded-stress-swarm.toml", "crdt/bounded-initial-swarm.toml"];
    const KIND: CrdtKind = CrdtKind::Bounded;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add, Remove, TransferRights];
    const OPTIONS: &'static [Field] = &[RIGHTS_OPTION];
    const CHECKS: &'static [CheckInfo] = &[NEVER_OVERDRAWN_CHECK];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["did"]), &[NEVER_OVERDRAWN_CHECK.name])];
    const METRICS: &'static [MetricInfo] = report::COUNTER_METRICS;
}

impl CrdtDeclaration for ResettableCounter {
    const NAME: &'static str = "resettable-counter";
    const SUMMARY: &'static str = "a counter that can be reset; concurrent increments survive the reset";
    const SOURCE: &'static str = "Baquero, Almeida and Lerche 2016";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/reset-swarm.toml",
        "museum/pncounter-reset.toml",
        "crdt/reset-stress-swarm.toml",
        "crdt/reset-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::Resettable;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add, Remove, Clear];
    const MISTAKES: &'static [Mistake] = &[Mistake::ResetToZero];
    const OPTIONS: &'static [Field] = &[FLOOR_OPTION];
}

impl CrdtDeclaration for EventLog {
    const NAME: &'static str = "event-log";
    const SUMMARY: &'static str = "an account stored as a log of events; the balance is the sum of their amounts";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/account.toml",
        "crdt/log-swarm.toml",
        "course/kitty.toml",
        "crdt/log-stress-swarm.toml",
        "crdt/log-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::Log;
    const OPTIONS: &'static [Field] = &[FLOOR_OPTION];
    const METRICS: &'static [MetricInfo] = report::COUNTER_METRICS;
}

impl CrdtDeclaration for ReadModifyWrite {
    const NAME: &'static str = "read-add-write";
    const SUMMARY: &'static str = "a naive read-modify-write counter: it loses concurrent updates, and the report counts them";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/plus-one.toml",
        "crdt/read-add-write-swarm.toml",
        "crdt/read-add-write-stress-swarm.toml",
        "crdt/read-add-write-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::ReadModifyWrite;
    const OPTIONS: &'static [Field] = &[CLOCK_OPTION, FLOOR_OPTION];
    const METRICS: &'static [MetricInfo] = report::COUNTER_METRICS;
}

impl CrdtDeclaration for LwwRegisters {
    const NAME: &'static str = "lww-register";
    const HAS_VALUES: bool = true;
    const SUMMARY: &'static str = "last-writer-wins (or first-writer-wins) registers with wall, Lamport or hybrid clocks";
    const SOURCE: &'static str = "Shapiro et al. 2011, specifications 8 and 9";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/clocks.toml",
        "crdt/register-swarm.toml",
        "crdt/first-writer-swarm.toml",
        "museum/lww-skew.toml",
        "museum/lww-tie.toml",
        "crdt/register-stress-swarm.toml",
        "crdt/register-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::LastWriterWins;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add];
    const MISTAKES: &'static [Mistake] = &[Mistake::WallClock, Mistake::NoTieBreak, Mistake::DeltaGap];
    const OPTIONS: &'static [Field] = &[CLOCK_OPTION, WINS_OPTION];
    const CHECKS: &'static [CheckInfo] = &[NO_LOST_UPDATE_CHECK];
    const CASES: &'static [CasesOfChecks] = &[(Cases::Facts(&["did"]), &[NO_LOST_UPDATE_CHECK.name])];
    const METRICS: &'static [MetricInfo] = report::LWW_METRICS;
}

impl CrdtDeclaration for MvRegisters {
    const NAME: &'static str = "mv-register";
    const HAS_VALUES: bool = true;
    const SUMMARY: &'static str = "registers that keep concurrent writes as siblings until a client reads and overwrites them";
    const SOURCE: &'static str = "DeCandia et al. 2007; Preguiça et al. 2010; Shapiro et al. 2011, specification 10";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/siblings-swarm.toml",
        "museum/vv-per-server.toml",
        "crdt/siblings-stress-swarm.toml",
        "crdt/siblings-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::MultiValue;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add, Write];
    const MISTAKES: &'static [Mistake] = &[Mistake::PerServerVersions, Mistake::ActorIdReuse];
}

impl CrdtDeclaration for GrowSet {
    const NAME: &'static str = "g-set";
    const SUMMARY: &'static str = "a grow-only set: elements cannot be removed";
    const SOURCE: &'static str = "Shapiro et al. 2011, specification 11";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/merkle.toml",
        "crdt/classic-deltas.toml",
        "crdt/grow-set-swarm.toml",
        "crdt/grow-set-stress-swarm.toml",
        "crdt/grow-set-initial-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::GrowSet;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add];
}

impl CrdtDeclaration for TwoPhaseSet {
    const NAME: &'static str = "two-phase-set";
    const SUMMARY: &'static str = "a set in which a removed element cannot be added again";
    const SOURCE: &'static str = "Shapiro et al. 2011, specification 12";
    const SCENARIOS: &'static [&'static str] =
        &["crdt/two-phase-swarm.toml", "crdt/two-phase-stress-swarm.toml", "crdt/two-phase-initial-swarm.toml"];
    const KIND: CrdtKind = CrdtKind::TwoPhaseSet;
}

/// With `form = "tombstones"`, this protocol stores a [`CrdtKind::TombstoneSet`] instead of an `AddWinsSet`.
impl CrdtDeclaration for AddWinsSet {
    const NAME: &'static str = "or-set";
    const SUMMARY: &'static str = "a set in which an addition wins over a concurrent removal, with or without tombstones";
    const SOURCE: &'static str = "Shapiro et al. 2011, specification 15; Bieniusa et al. 2012";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/alice-and-bob.toml",
        "crdt/set-swarm.toml",
        "crdt/set-tcp-swarm.toml",
        "crdt/set-healthy-swarm.toml",
        "crdt/set-quiet-swarm.toml",
        "crdt/anti-entropy-swarm.toml",
        "crdt/set-cost-swarm.toml",
        "crdt/anti-entropy-cost-swarm.toml",
        "crdt/delta-sizes.toml",
        "crdt/million.toml",
        "museum/actor-id-reuse.toml",
        "museum/orset-no-tombstone.toml",
        "museum/tombstone-doomstone.toml",
        "crdt/set-stress-swarm.toml",
        "crdt/set-initial-swarm.toml",
        "crdt/set-loss-swarm.toml",
        "crdt/set-once-swarm.toml",
    ];
    const MAY_OMIT_REPAIR: bool = true;
    const KIND: CrdtKind = CrdtKind::AddWinsSet;
    const MISTAKES: &'static [Mistake] = &[
        Mistake::MissingTombstone,
        Mistake::EarlyTombstoneRemoval,
        Mistake::DeltaGap,
        Mistake::ActorIdReuse,
        // These only waste. They are the same for all types, so only this one lists them.
        Mistake::StateForDelta,
        Mistake::IgnoresAcks,
        Mistake::EqualSubtrees,
        Mistake::ForcesMerges,
    ];
    const OPTIONS: &'static [Field] = &[FORM_OPTION];
}

impl CrdtDeclaration for RemoveWinsSet {
    const NAME: &'static str = "remove-wins-set";
    const SUMMARY: &'static str = "a set in which a removal wins over a concurrent addition";
    const SOURCE: &'static str = "Bieniusa et al. 2012";
    const SCENARIOS: &'static [&'static str] =
        &["crdt/removes-win-swarm.toml", "crdt/removes-win-stress-swarm.toml", "crdt/removes-win-initial-swarm.toml"];
    const KIND: CrdtKind = CrdtKind::RemoveWinsSet;
}

impl CrdtDeclaration for CounterMap {
    const NAME: &'static str = "or-map";
    const SUMMARY: &'static str =
        "a map of counters; removing an entry removes only the increments that the replica had observed";
    const SOURCE: &'static str = "Almeida, Shoker and Baquero 2018, §7.4";
    const SCENARIOS: &'static [&'static str] = &["crdt/map-swarm.toml", "crdt/map-stress-swarm.toml"];
    const KIND: CrdtKind = CrdtKind::Map;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Add, Remove, Clear];
}

impl CrdtDeclaration for Cart {
    const NAME: &'static str = "shopping-cart";
    const SUMMARY: &'static str = "a shopping cart with a counter per item";
    const SCENARIOS: &'static [&'static str] = &["crdt/book-cart.toml", "crdt/cart-swarm.toml", "crdt/cart-stress-swarm.toml"];
    const KIND: CrdtKind = CrdtKind::Cart;
    const MISTAKES: &'static [Mistake] = &[Mistake::SharedReplicaId, Mistake::DropEarlyRemoval, Mistake::ClampNegative];
}

impl CrdtDeclaration for Text {
    const NAME: &'static str = "text";
    const SUMMARY: &'static str = "collaborative text editing with RGA or Fugue";
    const SOURCE: &'static str = "Roh et al. 2011; Attiya et al. 2016; Weidner and Kleppmann 2023";
    const SCENARIOS: &'static [&'static str] = &[
        "crdt/three-editors.toml",
        "crdt/interleaving.toml",
        "crdt/text-swarm.toml",
        "crdt/text-trace.toml",
        "museum/rga-no-skip.toml",
        "museum/text-three-writers.toml",
        "crdt/text-stress-swarm.toml",
    ];
    const KIND: CrdtKind = CrdtKind::Text;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Edit];
    const MISTAKES: &'static [Mistake] = &[Mistake::IgnoreConcurrentInserts, Mistake::SortById, Mistake::ActorIdReuse];
    const OPTIONS: &'static [Field] = &[ORDER_OPTION];
    const METRICS: &'static [MetricInfo] = report::TEXT_METRICS;
}

impl CrdtDeclaration for Tree {
    const NAME: &'static str = "replicated-tree";
    const SUMMARY: &'static str = "a tree whose nodes can be moved concurrently without creating cycles";
    const SOURCE: &'static str = "Kleppmann, Mulligan, Gomes and Beresford 2022";
    const SCENARIOS: &'static [&'static str] =
        &["crdt/tree.toml", "crdt/tree-swarm.toml", "museum/tree-move-cycle.toml", "crdt/tree-stress-swarm.toml"];
    const KIND: CrdtKind = CrdtKind::Tree;
    const LAW_TEST_REQUESTS: &'static [RequestKind] = &[Move];
    const MISTAKES: &'static [Mistake] = &[Mistake::UncheckedMove, Mistake::ActorIdReuse];
}

// The options that `CrdtConfig` declares. The indices follow the order of its fields.
const CLOCK_OPTION: Field = CrdtConfig::FIELDS[0];
const FLOOR_OPTION: Field = CrdtConfig::FIELDS[1];
const WINS_OPTION: Field = CrdtConfig::FIELDS[2];
const RIGHTS_OPTION: Field = CrdtConfig::FIELDS[3];
const FORM_OPTION: Field = CrdtConfig::FIELDS[4];
const ORDER_OPTION: Field = CrdtConfig::FIELDS[5];

/// The replication options that all types share: the fields of [`Options`] that precede the fields of [`CrdtConfig`].
const COMMON_OPTIONS: &[Field] =
    Options::FIELDS.split_at(Options::FIELDS.len() - CrdtConfig::FIELDS.len() - Refinements::FIELDS.len() - [REPAIR].len()).0;

/// The protocol that replicates the data type `T`.
pub(super) struct Replicated<T>(T);

impl<T: CrdtDeclaration> Replicated<T> {
    const FIELDS: &'static [Field] =
        concat_padded(COMMON_OPTIONS, T::OPTIONS).split_at(COMMON_OPTIONS.len() + T::OPTIONS.len()).0;
    const LAST_FIELDS: &'static [Field] =
        concat_padded(Refinements::FIELDS, &[REPAIR]).split_at(Refinements::FIELDS.len() + T::MAY_OMIT_REPAIR as usize).0;
}

impl<T: CrdtDeclaration> Declaration for Replicated<T> {
    type Actor = Replica;
    type Object = Replicated<T>;

    const NAME: &'static str = T::NAME;
    const FAMILY: &'static str = "crdt";
    const SUMMARY: &'static str = T::SUMMARY;
    const SOURCE: &'static str = T::SOURCE;
    const CONVERGES: bool = true;
    const CHECKS: &'static [CheckInfo] = T::CHECKS;
    const CASES: &'static [CasesOfChecks] = T::CASES;
    const LEFTOVERS: Option<CountLeftovers<Self::Actor>> = Some(Self::Actor::leftovers);
    const METRICS: &'static [MetricInfo] =
        concat_padded(report::COMMON_METRICS, T::METRICS).split_at(report::COMMON_METRICS.len() + T::METRICS.len()).0;
    const SCENARIOS: &'static [&'static str] = T::SCENARIOS;
    const OPTIONS: &'static [Field] =
        concat_padded(Self::FIELDS, Self::LAST_FIELDS).split_at(Self::FIELDS.len() + Self::LAST_FIELDS.len()).0;
    const VARIANTS: &'static [Variant] = variants_padded(T::MISTAKES).split_at(T::MISTAKES.len()).0;
    const LAWS: Option<fn(&str) -> Laws> = Some(test_laws::<T>);

    fn options(job: &Job<'_>) -> Result<Options, OptionError> {
        T::check_initial(job)?;
        Options::for_type(T::KIND, job)
    }

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Options>();
        Options::restrict_rounds(rules);
        declare_refinements(rules, T::KIND);
        rules.promise(&[CONVERGES.name, Rule::NothingLost.name()], Rounds::suffice_to_converge());
        if T::MAY_OMIT_REPAIR {
            let with_rounds = declare_repair(rules);
            rules.promise(&[CONVERGES.name, Rule::NothingLost.name()], with_rounds);
        }
        if T::KIND == CrdtKind::LastWriterWins {
            rules.promise(&[NO_LOST_UPDATE_CHECK.name], is("wins", "last").and(is_not("clock", "wall")));
        }
        rules.allow_any_topology();
    }

    fn report(run: &RunView<'_, Replica>, report: &mut Report) {
        report::report(T::NAME, run, report);
    }

    fn describe_requests(requests: &[&Request]) -> Option<Vec<String>> {
        object::describe_requests(T::KIND, requests)
    }

    fn counts_values(_: &Options) -> bool {
        T::HAS_VALUES
    }

    fn needs_past(check: &str) -> bool {
        check != Rule::StronglyConverges.name()
    }
}

/// The capacity of the lists that are built at compile time. A `const fn` cannot return a slice of computed length, so the
/// functions below return a padded array, and their callers cut off the padding.
const PADDED_LENGTH: usize = 24;

const fn concat_padded<I: Copy>(common: &[I], specific: &[I]) -> [I; PADDED_LENGTH] {
    let mut joined = [common[0]; PADDED_LENGTH];
    let mut index = 0;
    while index < common.len() + specific.len() {
        joined[index] = if index < common.len() { common[index] } else { specific[index - common.len()] };
        index += 1;
    }
    joined
}

const fn variants_padded(mistakes: &[Mistake]) -> [Variant; PADDED_LENGTH] {
    let mut variants = [Mistake::VARIANTS[0]; PADDED_LENGTH];
    let mut index = 0;
    while index < mistakes.len() {
        variants[index] = Mistake::VARIANTS[mistakes[index] as usize];
        index += 1;
    }
    variants
}

/// Never inlined, like the other functions of a registry entry, so that only this crate compiles it.
#[inline(never)]
fn test_laws<T: CrdtDeclaration>(variant: &str) -> Laws {
    law_tests::test_laws(T::KIND, T::LAW_TEST_REQUESTS, variant)
}
