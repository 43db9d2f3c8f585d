//! Everything that a protocol usually needs: `use quorate::prelude::*;`.

pub use crate::declaration::Declaration;
pub use crate::hash_ring::HashRing;
pub use crate::history::HistoryAdapter;
pub use crate::links::{LinkKinds, LinkOptions, Links, Packet};
pub use crate::objects::{self, Object};
pub use crate::outbox::Outbox;
pub use crate::registry::{Check, CheckInfo, ClientOperation, MetricInfo, Protocol, Registry, Report};
pub use crate::rounds::{Quorum, Rounds, majority};
pub use crate::run::RunView;
pub use crate::unique::IdGenerator;
pub use crate::version_vector::VersionVector;
pub use quorate_check::Verdict;
pub use quorate_check::history::{Answer, Call, Model, Value, ValueTable};
pub use quorate_derive::{Choice, Fact, Message, Options, Timer, Variant, Wire};
pub use quorate_engine::{
    Actor, Certificate, ClientStep, Context, Embeds, Fact, Forger, Message, MessageKind, MessagePurpose, Monitor, Nanos,
    NoMessage, NoTimer, NodeId, OpId, PropertyViolation, SignatureCosts, Signed, Sink, StateSummary, Time, Timer, UpdateId, Wire,
};
pub use std::collections::{BTreeMap, BTreeSet};
