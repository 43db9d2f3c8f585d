//! Everything that a protocol usually needs: `use quorate::prelude::*;`.

pub use crate::check_info::CheckInfo;
pub use crate::declaration::Declaration;
pub use crate::hash_ring::HashRing;
pub use crate::history::HistoryAdapter;
pub use crate::job::{Check, ClientOperation, Job, Report};
pub use crate::judge::{Cases, CasesOfChecks, IntoFinding};
pub use crate::laws::{Law, Laws, Way};
pub use crate::links::{LinkKinds, LinkOptions, Links, Packet};
pub use crate::measurements::{Measured, Measurements, MetricSet, Units, Waits};
pub use crate::metric_info::{MetricInfo, ObservedMetrics};
pub use crate::mistakes::Variant;
pub use crate::objects::{self, Object};
pub use crate::options::{Field, OptionError, OptionValue, Options, Tuning, Values};
pub use crate::outbox::Outbox;
pub use crate::parts::{PartColumn, PartTable};
pub use crate::registry::{Protocol, Registry};
pub use crate::rounds::{Quorum, Rounds, majority};
pub use crate::run_view::RunView;
pub use crate::unique::IdGenerator;
pub use crate::version_vector::VersionVector;
pub use quorate_check::Verdict;
pub use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
pub use quorate_derive::{Choice, Fact, Message, Metric, Options, Timer, Variant, Wire, metrics};
pub use quorate_engine::actions::{
    ActionCheck, DurableState, Invariant, LeaderActions, LeaderClaim, PromiseResult, require_durable,
};
pub use quorate_engine::actor::UpdateGuarantee;
pub use quorate_engine::collections::{ChunkMap, ChunkSet, CompactSort};
pub use quorate_engine::disk::Damage;
pub use quorate_engine::finding::Finding;
pub use quorate_engine::latency::{Distribution, RandomDuration};
pub use quorate_engine::nemesis::{FaultClass, FaultModel};
pub use quorate_engine::{
    Actor, Certificate, ClientStep, ClosedForm, Context, Embeds, Fact, FactKind, Forger, LeaderQuorum, Leadership, Message,
    MessageKind, MessagePurpose, Metric, Monitor, Nanos, NoMessage, NoTimer, NodeId, NodeSet, OpId, PropertyViolation, Roles,
    SignatureCosts, Signed, SingleTimer, Sink, StateSummary, Time, Timer, UpdateId, Wire,
};
#[doc(no_inline)]
pub use serde_json::{self, json};
#[doc(no_inline)]
pub use std::collections::{BTreeMap, BTreeSet};
