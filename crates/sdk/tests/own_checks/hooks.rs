//! Compiles only if the types of all hooks, and what their bodies need, are in the prelude or one step from `quorate::`.
#![allow(unused_imports, reason = "the imports are the test")]

use quorate::costs::{Budget, ForcedWrites};
use quorate::invariants::NeverFalls;
use quorate::objects::ObjectWithoutHistory;
use quorate::options::Tables;
use quorate::options::conditions::{above, custom};
use quorate::registry::Nature;
use quorate::retransmission::Backoff;

// `Actor` and `Embeds`
use quorate::prelude::{
    ClientStep, Context, CostChecks, InitialError, NodeId, OpId, Retention, Rules, SignatureCosts, State, StateSummary,
    StateVariable, TimerRole, UpdateGuarantee,
};
// `Declaration` and `Object`
use quorate::prelude::{
    Answer, Call, CheckInfo, ClientOperation, FactKind, FaultModel, Field, HistoryAdapter, Job, Laws, LeaderQuorum, MessageKind,
    MetricInfo, Model, ObservedMetrics, OptionError, OptionRules, PartTable, Report, RunView, Value, ValueTable, Variant,
};
// `Monitor`, `Invariant`, `DurableState`, `LeaderActions` and `CostModel`
use quorate::prelude::{
    Audit, Cost, CostEvent, CostModel, Input, LeaderClaim, PromiseResult, PropertyViolation, Reply, Setup, Step, Time,
};
// `Message`, `Fact` and `Wire`
use quorate::prelude::{Datum, FieldVisitor, Forger, Leadership, Sink};
// The bodies of hooks
use quorate::prelude::{MILLISECOND, PartOperations, Resends, SECOND, TimerQueue, overdue, require, show_fields, show_state};
