//! What a declaration says beyond the fields of [`Protocol`], which is released and cannot gain any.
//!
//! The function pointers of an entry are its only link to its declaration. So [`Protocol::extension`] calls `replay` with options
//! that carry an empty slot, and `replay` fills the slot instead of running. The address of `catalogue` tells which entries do so.

use crate::capabilities::Capabilities;
use crate::declaration::Declaration;
use crate::judge::CasesOfChecks;
use crate::options::{Field, OptionRules, Values};
use crate::parts::PartTable;
use crate::registry::{Job, Protocol, ReportDetail};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use quorate_engine::{Actor, FactKind, MessageKind};
use std::sync::{Arc, OnceLock};

static MARK: [&str; 1] = ["this entry answers Protocol::extension"];

/// The empty `catalogue` of an entry whose `replay` calls [`answer`].
#[doc(hidden)]
pub const ANSWERS: &[&str] = MARK.split_at(0).0;

/// Further facts about a protocol.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Extension {
    /// When its options apply, and what its presets set.
    pub options: OptionRules,
    /// What its checks judge.
    pub cases: &'static [CasesOfChecks],
    /// The tables of its parts.
    pub parts: &'static [PartTable],
    /// See [`Declaration::TIMED_CHECKS`].
    pub timed_checks: &'static [&'static str],
    /// See [`Declaration::UNDECIDED_METRIC`].
    pub undecided_metric: Option<&'static str>,
    /// See [`Declaration::USES_RECORDED_SERVICE_TIMES`].
    pub uses_recorded_service_times: bool,
    /// Evaluates [`Declaration::counts_values`] for a job. `None` means `false`.
    #[doc(hidden)]
    pub counts_values: Option<fn(&Job<'_>) -> bool>,
    /// See [`Declaration::ADDED_EVENTS`].
    pub added_events: &'static [&'static str],
    /// The names of the [checks of actions](quorate_engine::actions).
    pub action_checks: Vec<&'static str>,
    /// See [`Protocol::capabilities`].
    capabilities: Capabilities,
}

/// The facts and kinds of message before the first of the `added` ones.
#[doc(hidden)]
pub fn without_added<'k>(
    facts: &'k [FactKind],
    messages: &'k [MessageKind],
    added: &[&str],
) -> (&'k [FactKind], &'k [MessageKind]) {
    let fact_count = facts.iter().take_while(|fact| !added.contains(&fact.name)).count();
    let message_count = messages.iter().take_while(|kind| !added.contains(&kind.name)).count();
    (&facts[..fact_count], &messages[..message_count])
}

/// The slot in [`Values`]. It plays no part in their comparison.
#[derive(Clone, Default, Debug)]
pub(crate) struct Inquiry {
    slot: Option<Arc<OnceLock<Extension>>>,
    /// The rules take long to declare.
    needs_rules: bool,
    /// See [`Values::declaration`].
    declaration: &'static [Field],
}

impl Values {
    /// The default options of a protocol.
    #[doc(hidden)]
    pub fn of(protocol: &Protocol) -> Values {
        let mut values = Values::defaults(protocol.options);
        values.inquiry.declaration = protocol.options;
        values
    }

    /// The [`Protocol::options`] from which [`Values::of`] began. Entries that are made at run time share their functions, which
    /// tell them apart by this address.
    #[doc(hidden)]
    pub fn declaration(&self) -> &'static [Field] {
        self.inquiry.declaration
    }
}

impl PartialEq for Inquiry {
    fn eq(&self, _: &Inquiry) -> bool {
        true
    }
}

impl Eq for Inquiry {}

/// Fills the slot of a job that has one, and returns whether it had.
#[doc(hidden)]
pub fn answer(
    job: &Job<'_>,
    cases: &'static [CasesOfChecks],
    capabilities: Capabilities,
    declare_rules: fn(&mut OptionRules),
) -> bool {
    fill_slot(job, Extension { cases, capabilities, ..Extension::default() }, declare_rules)
}

/// Like [`answer`], with all that a declaration says.
pub(crate) fn answer_for<D: Declaration>(job: &Job<'_>) -> bool {
    let (cases, timed_checks, undecided_metric) = (D::CASES, D::TIMED_CHECKS, D::UNDECIDED_METRIC);
    let extension = Extension {
        cases,
        parts: D::PARTS,
        timed_checks,
        undecided_metric,
        added_events: D::ADDED_EVENTS,
        action_checks: D::Actor::ACTION_CHECKS.iter().map(|check| check.name()).collect(),
        uses_recorded_service_times: D::USES_RECORDED_SERVICE_TIMES,
        counts_values: Some(crate::run::counts_values::<D>),
        ..Extension::default()
    };
    fill_slot(job, extension, D::declare_rules)
}

fn fill_slot(job: &Job<'_>, mut extension: Extension, declare_rules: fn(&mut OptionRules)) -> bool {
    let Inquiry { slot: Some(slot), needs_rules, .. } = &job.options.inquiry else { return false };
    if *needs_rules {
        declare_rules(&mut extension.options);
    }
    _ = slot.set(extension);
    true
}

impl Protocol {
    /// The facts about the protocol that this type has no field for. Empty for an entry that no declaration has built.
    pub fn extension(&self) -> Extension {
        self.inquire(true).unwrap_or_default()
    }

    /// An entry that was written against a release has only its family to say that it hosts programs.
    #[doc(hidden)]
    pub fn capabilities(&self) -> Capabilities {
        match self.inquire(false) {
            Some(extension) => extension.capabilities,
            None if crate::hosted::is_hosted(self) => Capabilities::OF_PROGRAMS,
            None => Capabilities::default(),
        }
    }

    fn inquire(&self, needs_rules: bool) -> Option<Extension> {
        let slot = Arc::new(OnceLock::new());
        if std::ptr::eq(self.catalogue.as_ptr(), MARK.as_ptr()) {
            // An entry answers before it reads any option, so their defaults are left out.
            let (setup, mut options) = (Setup::plain(1, 1, 1, Distribution::Constant { ns: 1 }), Values::default());
            options.inquiry = Inquiry { slot: Some(slot.clone()), needs_rules, declaration: self.options };
            let job = Job {
                setup: &setup,
                options: &options,
                variant: "right",
                workload: &[],
                text: None,
                keep: ReportDetail::Metrics,
            };
            _ = (self.replay)(&job);
        }
        Arc::into_inner(slot)?.into_inner()
    }
}
