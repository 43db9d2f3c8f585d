//! Re-exports the items that the derive macros refer to in generated code.

pub use crate::base::constants::const_str_eq;
pub use crate::jobs::job::Job;
pub use crate::jobs::metric_info::{MetricInfo, Nature, ObservedMetrics};
pub use crate::jobs::mistakes::{Exemption, SharedTest, Variant};
pub use crate::jobs::options::{
    Choice, Choices, Field, OptionError, OptionRules, OptionType, OptionalMistake, Options, Tuning, Variants, choice_named,
    conditions, count_fields, join_fields, planted_mistake, read_choice,
};
pub use crate::judging::judge::derived::{Judging, kinds_of};
pub use crate::judging::judge::{Cases, CheckName};
pub use crate::judging::measurements::measured::{TakesGroup, TakesValue, count_facts};
pub use crate::judging::measurements::{add_measurement, count_metrics, join_metrics};
pub use quorate_engine::actions::{ActionCheck, DURABLE_PROMISES, LEADER_ACTIONS};
pub use quorate_engine::datum::Datum;
pub use quorate_engine::fact_fields::{FactField, ReadFactField};
pub use quorate_engine::latency::Distribution;
pub use quorate_engine::rules::{CheckInfo, Checks, Rules};
pub use quorate_engine::state::derived::{ConvertStateField, StateField};
pub use quorate_engine::state::{NodeState, State, StateVariable};
pub use quorate_engine::timers::count as timer_count;
pub use quorate_engine::wire::{Copier, FieldVisitor, ValueField};
pub use quorate_engine::{
    Actor, Fact, FactKind, Leadership, Message, MessageKind, MessagePurpose, Metric, PropertyViolation, Sink, Timer, TimerSlot,
    Wire,
};
