//! What a declaration says beyond the fields of [`Protocol`](crate::registry::Protocol).

#[doc(hidden)]
pub use crate::compat::inquiry::{ANSWERS, answer};
use crate::declaration::Declaration;
use crate::judge::CasesOfChecks;
use crate::judge::SESSION_GUARANTEES;
use crate::objects::Object;
use crate::options::OptionRules;
use crate::parts::PartTable;
use crate::registry::{CheckInfo, Job};
use quorate_check::history::Model;
use quorate_engine::state::StateVariable;
use quorate_engine::{Actor, FactKind, MessageKind};

/// Further facts about a protocol.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Extension {
    /// When its options apply, and what its presets set.
    pub options: OptionRules,
    /// What its checks judge.
    pub cases: &'static [CasesOfChecks],
    /// See [`Actor::COST_CHECKS`]. They are not among the protocol's other checks, which every run judges.
    pub cost_checks: &'static [CheckInfo],
    /// The tables of its parts.
    pub parts: &'static [PartTable],
    /// See [`Declaration::TIMED_CHECKS`].
    pub timed_checks: &'static [&'static str],
    /// See [`Declaration::UNDECIDED_METRIC`].
    pub undecided_metric: Option<&'static str>,
    /// See [`Declaration::IS_QUIESCENT`].
    pub is_quiescent: bool,
    /// See [`Declaration::UPDATES_WAIT_FOR_TIMER`].
    pub updates_wait_for_timer: bool,
    /// See [`Declaration::USES_RECORDED_SERVICE_TIMES`].
    pub uses_recorded_service_times: bool,
    /// Evaluates [`Declaration::counts_values`] for a job. `None` means `false`.
    #[doc(hidden)]
    pub counts_values: Option<fn(&Job<'_>) -> bool>,
    /// See [`Declaration::UNTARGETED_EVENTS`].
    pub untargeted_events: &'static [&'static str],
    /// The names of the [checks of actions](quorate_engine::actions).
    pub action_checks: Vec<&'static str>,
    pub(crate) is_set: bool,
    pub(crate) is_broadcast: bool,
    pub(crate) read_checks: &'static [CheckInfo],
    pub(crate) first_leader_refusal: Option<&'static str>,
    pub(crate) launcher: Option<crate::entry::Launcher>,
    /// See [`Actor::STATE`].
    pub state: &'static [StateVariable],
}

const FINAL_READS_ARE_COMPLETE: CheckInfo =
    CheckInfo::new("nothing-lost", "the final reads contain all elements that were added, and no others");

impl Extension {
    pub(crate) fn of<D: Declaration>() -> Extension {
        let mut options = OptionRules::default();
        D::declare_rules(&mut options);
        Extension {
            options,
            state: D::Actor::STATE,
            is_set: <D::Object as Object>::KEYS_ARE_ELEMENTS,
            is_broadcast: <D::Object as Object>::MODEL == Model::Broadcast,
            read_checks: match <D::Object as Object>::MODEL {
                Model::Broadcast => &[FINAL_READS_ARE_COMPLETE],
                Model::Register | Model::MultiRegister => &[SESSION_GUARANTEES],
                _ => &[],
            },
            first_leader_refusal: D::FIRST_LEADER_REFUSAL,
            launcher: None,
            cases: D::CASES,
            cost_checks: crate::declaration::cost_checks::<D>(),
            parts: D::PARTS,
            timed_checks: D::TIMED_CHECKS,
            undecided_metric: D::UNDECIDED_METRIC,
            is_quiescent: D::IS_QUIESCENT,
            updates_wait_for_timer: D::UPDATES_WAIT_FOR_TIMER,
            uses_recorded_service_times: D::USES_RECORDED_SERVICE_TIMES,
            counts_values: Some(crate::run::counts_values::<D>),
            untargeted_events: D::UNTARGETED_EVENTS,
            action_checks: D::Actor::ACTION_CHECKS.iter().map(|check| check.name()).collect(),
        }
    }
}

/// The facts and kinds of message before the first of the `untargeted` ones.
#[doc(hidden)]
pub fn targeted_events<'k>(
    facts: &'k [FactKind],
    messages: &'k [MessageKind],
    untargeted: &[&str],
) -> (&'k [FactKind], &'k [MessageKind]) {
    let fact_count = facts.iter().take_while(|fact| !untargeted.contains(&fact.name)).count();
    let message_count = messages.iter().take_while(|kind| !untargeted.contains(&kind.name)).count();
    (&facts[..fact_count], &messages[..message_count])
}
