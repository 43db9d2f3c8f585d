//! Everything that a protocol usually needs: `use quorate::prelude::*;`.

pub use crate::base::hash_ring::HashRing;
pub use crate::base::unique::IdGenerator;
pub use crate::base::version_vector::VersionVector;
pub use crate::blocks::links::{LinkKinds, LinkOptions, Links, Packet};
pub use crate::blocks::outbox::Outbox;
pub use crate::blocks::rounds::{Quorum, Rounds, majority};
pub use crate::declare::declaration::Declaration;
pub use crate::declare::registry::{Protocol, Registry};
pub use crate::jobs::check_info::CheckInfo;
pub use crate::jobs::job::{Check, ClientOperation, Job, Report};
pub use crate::jobs::laws::{Law, Laws, Way};
pub use crate::jobs::metric_info::{MetricInfo, ObservedMetrics};
pub use crate::jobs::mistakes::Variant;
pub use crate::jobs::options::{Field, OptionError, OptionValue, Options, Tuning, Values};
pub use crate::judging::history::HistoryAdapter;
pub use crate::judging::judge::{Cases, CasesOfChecks, IntoFinding};
pub use crate::judging::measurements::{Measured, Measurements, MetricSet, Units, Waits};
pub use crate::judging::objects;
pub use crate::judging::objects::Object;
pub use crate::judging::parts::{PartColumn, PartTable};
pub use crate::judging::run_view::RunView;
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
