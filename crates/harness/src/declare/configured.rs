//! A declared protocol without its types.
//!
//! The compiler builds a generic function again for every protocol, and with it the code that copies and drops each value that the
//! function owns. So the functions here only forward to the declaration, and own no setup, outcome, report or trace.

use crate::declare::declaration::{CheckList, Declaration, OptionsOf};
use crate::declare::report;
use crate::jobs::check_info::CheckInfo;
use crate::jobs::job::{ClientOperation, Job, Report};
use crate::jobs::metric_info::ObservedMetrics;
use crate::jobs::options::OptionError;
use crate::judging::history;
use crate::judging::judge::CasesOfChecks;
use crate::judging::judge::derived::Judging;
use crate::judging::objects::Object;
use quorate_check::history::Model;
use quorate_engine::erased::{ErasedAnswers, ErasedProtocol, ErasedState, ErasedValue};
use quorate_engine::nemesis::ProtocolProfile;
use quorate_engine::rules::{action_check_names, monitored_checks};
use quorate_engine::setup::Setup;
use quorate_engine::state::{InitialError, State};
use quorate_engine::trace::OperationTexts;
use quorate_engine::{Actor, LeaderQuorum};
use std::any::Any;
use std::rc::Rc;

/// The items of a [`Declaration`] that need no options, under the same names.
pub(super) struct Declared {
    pub(super) name: &'static str,
    pub(super) roles: &'static [&'static str],
    pub(super) is_quiescent: bool,
    pub(super) answers_for_panics: bool,
    pub(super) first_leader_refusal: Option<&'static str>,
    pub(super) unexplorable: Option<&'static str>,
    pub(super) guarantees: &'static [&'static str],
    pub(super) observed: &'static [&'static [ObservedMetrics]],
    pub(super) marks: &'static [&'static str],
    pub(super) needs_past: fn(&str) -> bool,
    pub(super) all_checks: &'static [CheckInfo],
    pub(super) own_checks: &'static [CheckInfo],
    pub(super) action_checks: &'static [CheckInfo],
    pub(super) action_check_names: fn(of_invariants: bool) -> Vec<&'static str>,
    pub(super) monitored_checks: fn() -> Vec<&'static str>,
    pub(super) cases: fn() -> Vec<CasesOfChecks>,
    pub(super) configure: fn(&Job<'_>) -> Result<Rc<dyn Configured>, OptionError>,
}

pub(super) fn declared<D: Declaration>() -> &'static Declared {
    &const {
        Declared {
            name: D::NAME,
            roles: D::ROLES,
            is_quiescent: D::IS_QUIESCENT,
            answers_for_panics: D::ANSWERS_FOR_PANICS,
            first_leader_refusal: D::FIRST_LEADER_REFUSAL,
            unexplorable: D::UNEXPLORABLE,
            guarantees: D::GUARANTEES,
            observed: D::OBSERVED,
            marks: D::MARKS,
            needs_past: D::needs_past,
            all_checks: CheckList::<D>::ALL,
            own_checks: CheckList::<D>::OWN,
            action_checks: CheckList::<D>::ACTIONS,
            action_check_names: action_check_names::<D::Actor>,
            monitored_checks: monitored_checks::<D::Actor>,
            cases: cases::<D>,
            configure: |job| D::options(job).map(with_options::<D>),
        }
    }
}

/// What each check of the protocol judges.
#[inline(never)]
pub(crate) fn cases<D: Declaration>() -> Vec<CasesOfChecks> {
    [Judging::<D::Actor>::of_actor().map_or(&[][..], |judging| judging.cases), D::CASES].concat()
}

/// A protocol with the options of one job.
pub(super) trait Configured {
    /// The actor's options.
    fn options(&self) -> &dyn Any;
    fn erase(&self) -> ErasedProtocol;
    fn profile(&self, node_count: u32) -> ProtocolProfile<'static>;
    fn counts_values(&self) -> bool;
    /// Whether the clients add to a counter or a set, and so write no values.
    fn is_sum_or_set(&self) -> bool;
    fn request(&self, number: u64, operation: &ClientOperation) -> Result<ErasedValue, String>;
    fn check_initial(&self, states: &[State]) -> Result<(), InitialError>;
    fn leader_quorum(&self, run: &Setup) -> LeaderQuorum;
    fn describe_operations(&self, answers: ErasedAnswers) -> Vec<OperationTexts>;
    /// Applies all checks to a run. `state` is the actor's `RunState`.
    fn judge(&self, job: &Job<'_>, state: &dyn Any, report: &mut Report);
    fn judge_erased(&self, job: &Job<'_>, state: ErasedState, report: &mut Report);
}

pub(super) fn with_options<D: Declaration>(options: OptionsOf<D>) -> Rc<dyn Configured> {
    Rc::new(WithOptions::<D>(options))
}

struct WithOptions<D: Declaration>(OptionsOf<D>);

impl<D: Declaration> Configured for WithOptions<D> {
    fn options(&self) -> &dyn Any {
        &self.0
    }

    fn erase(&self) -> ErasedProtocol {
        ErasedProtocol::new::<D::Actor>(self.0.clone())
    }

    fn profile(&self, node_count: u32) -> ProtocolProfile<'static> {
        let (facts, messages) = D::nemesis_events(&self.0);
        ProtocolProfile::new(facts, messages, D::writes_records(&self.0), D::fault_model(&self.0, node_count))
    }

    fn counts_values(&self) -> bool {
        D::counts_values(&self.0)
    }

    fn is_sum_or_set(&self) -> bool {
        D::Object::KEYS_ARE_ELEMENTS || D::history(&self.0).model == Model::Counter
    }

    fn request(&self, number: u64, operation: &ClientOperation) -> Result<ErasedValue, String> {
        Ok(ErasedValue::of_request::<D::Actor>(D::request(&self.0, number, operation)?))
    }

    fn check_initial(&self, states: &[State]) -> Result<(), InitialError> {
        D::Actor::initial_disks(&self.0, states).map(drop)
    }

    fn leader_quorum(&self, run: &Setup) -> LeaderQuorum {
        D::leader_quorum(&self.0, run)
    }

    fn describe_operations(&self, answers: ErasedAnswers) -> Vec<OperationTexts> {
        let client_calls = answers.restore();
        let mut texts = history::describe_operations(&D::history(&self.0), &client_calls);
        replace_requests(&mut texts, D::describe_requests(&requests_of(&client_calls)));
        texts
    }

    fn judge(&self, job: &Job<'_>, state: &dyn Any, report: &mut Report) {
        let state = state.downcast_ref().expect("the state is that of the protocol's actor");
        report::judge_run::<D>(job, &self.0, state, report);
    }

    fn judge_erased(&self, job: &Job<'_>, state: ErasedState, report: &mut Report) {
        report::judge_run::<D>(job, &self.0, &state.restore(), report);
    }
}

fn requests_of<Request, Response>(client_calls: &[(Request, Option<Response>)]) -> Vec<&Request> {
    client_calls.iter().map(|(request, _)| request).collect()
}

fn replace_requests(texts: &mut [OperationTexts], own_texts: Option<Vec<String>>) {
    for ((text, _), own) in texts.iter_mut().zip(own_texts.unwrap_or_default()) {
        *text = own;
    }
}
