//! What a protocol needs to implement any hook: `use quorate::prelude::*;`.

pub use crate::base::hash_ring::HashRing;
pub use crate::base::unique::IdGenerator;
pub use crate::base::version_vector::VersionVector;
pub use crate::blocks::deadlines::TimerQueue;
pub use crate::blocks::links::{LinkKinds, LinkOptions, Links, Packet};
pub use crate::blocks::outbox::Outbox;
pub use crate::blocks::retransmission::Resends;
pub use crate::blocks::rounds::{Quorum, Rounds, majority};
pub use crate::declare::declaration::Declaration;
pub use crate::declare::registry::{Protocol, Registry};
pub use crate::jobs::check_info::CheckInfo;
pub use crate::jobs::job::{Check, ClientOperation, Job, Report};
pub use crate::jobs::laws::{Law, Laws, Way};
pub use crate::jobs::metric_info::{MetricInfo, ObservedMetrics};
pub use crate::jobs::mistakes::Variant;
pub use crate::jobs::options::{Field, OptionError, OptionRules, OptionValue, Options, Tuning, Values, conditions};
pub use crate::judging::history::HistoryAdapter;
pub use crate::judging::judge::{Cases, CasesOfChecks, CountLeftovers, IntoFinding, Leftovers, Rest, overdue, require};
pub use crate::judging::measurements::{Measured, Measurements, MetricSet, Units, Waits};
pub use crate::judging::objects;
pub use crate::judging::objects::Object;
pub use crate::judging::parts::{PartColumn, PartOperations, PartTable};
pub use crate::judging::run_view::RunView;
pub use quorate_check::Verdict;
pub use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
pub use quorate_derive::{Checks, Choice, Fact, Message, Metric, NodeState, Options, Timer, Variant, Wire, metrics};
pub use quorate_engine::actions::{
    ActionCheck, Audit, Cost, CostChecks, CostEvent, CostModel, DurableState, Input, Invariant, LeaderActions, LeaderClaim,
    PromiseResult, Reply, Step, require_durable,
};
pub use quorate_engine::actor::{TimerRole, UpdateGuarantee};
pub use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
pub use quorate_engine::disk::{Damage, Retention};
pub use quorate_engine::finding::Finding;
pub use quorate_engine::latency::{Distribution, RandomDuration};
pub use quorate_engine::nemesis::{FaultClass, FaultModel};
pub use quorate_engine::rules::{Checks, Rules};
pub use quorate_engine::setup::Setup;
pub use quorate_engine::state::{Datum, InitialError, NodeState, State, StateVariable};
pub use quorate_engine::time::{MILLISECOND, SECOND};
pub use quorate_engine::wire::FieldVisitor;
pub use quorate_engine::{
    Actor, Certificate, ClientStep, ClosedForm, Context, Embeds, Fact, FactKind, Forger, LeaderQuorum, Leadership, Message,
    MessageKind, MessagePurpose, Metric, Monitor, Nanos, NoMessage, NoTimer, NodeId, NodeSet, OpId, PropertyViolation, Roles,
    SignatureCosts, Signed, SingleTimer, Sink, StateSummary, Time, Timer, UpdateId, Wire, show_fields, show_state,
};
#[doc(no_inline)]
pub use serde_json::{self, json};
#[doc(no_inline)]
pub use std::collections::{BTreeMap, BTreeSet};
