//! [`Protocol`] is exhaustive, and `Registry::and` takes nothing else, so its function pointers are the only link to a declaration.
//! To make an [`Entry`], [`ask`] calls `replay` with options that carry an empty slot, and `replay` fills the slot instead of running.
//! The address of `catalogue` tells which protocols do so.

use crate::capabilities::Capabilities;
use crate::declaration::Declaration;
use crate::entry::Entry;
use crate::extension::Extension;
use crate::judge::CasesOfChecks;
use crate::options::{OptionRules, Values};
use crate::registry::{Job, Protocol, ReportDetail};
use quorate_engine::latency::Distribution;
use quorate_engine::setup::Setup;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

static MARK: [&str; 1] = ["this entry answers Protocol::extension"];

/// The empty `catalogue` of a protocol whose `replay` calls [`answer`].
pub const ANSWERS: &[&str] = MARK.split_at(0).0;

pub(super) type Slot = Arc<OnceLock<(Extension, Capabilities)>>;

/// Fills the slot of a job that has one, and returns whether it had.
pub fn answer(
    job: &Job<'_>,
    cases: &'static [CasesOfChecks],
    capabilities: Capabilities,
    declare_rules: fn(&mut OptionRules),
) -> bool {
    let Some(slot) = &job.options.carried.inquiry else { return false };
    let mut extension = Extension { cases, ..Extension::default() };
    declare_rules(&mut extension.options);
    _ = slot.set((extension, capabilities));
    true
}

/// Like [`answer`], for a class in Python.
pub fn answer_for_class(
    job: &Job<'_>,
    is_set: bool,
    launcher: crate::entry::Launcher,
    extension: Extension,
    capabilities: Capabilities,
) {
    if let Some(slot) = &job.options.carried.inquiry {
        _ = slot.set((Extension { is_set, launcher: Some(launcher), ..extension }, capabilities));
    }
}

/// Like [`answer`], with all that a declaration says.
pub(crate) fn answer_for<D: Declaration>(job: &Job<'_>) -> bool {
    let Some(slot) = &job.options.carried.inquiry else { return false };
    _ = slot.set((Extension::of::<D>(), Capabilities::default()));
    true
}

pub(crate) fn ask(protocol: &Protocol) -> (Extension, Capabilities) {
    let slot = Slot::default();
    if std::ptr::eq(protocol.catalogue.as_ptr(), MARK.as_ptr()) {
        // A protocol answers before it reads any option, so their defaults are left out.
        let (setup, mut options) = (&Setup::plain(1, 1, 1, Distribution::Constant { ns: 1 }), Values::default());
        options.carried.inquiry = Some(slot.clone());
        options.carried.declaration = protocol.options;
        let job = Job { setup, options: &options, variant: "right", workload: &[], text: None, keep: ReportDetail::Metrics };
        _ = (protocol.replay)(&job);
    }
    // A protocol that was written against a release has only its family to say that it hosts programs.
    let capabilities = if super::hosted::is_hosted(protocol) { Capabilities::OF_PROGRAMS } else { Capabilities::default() };
    Arc::into_inner(slot).and_then(OnceLock::into_inner).unwrap_or((Extension::default(), capabilities))
}

/// The entry of a protocol that a program has put into a public field, such as `Plan::protocol`. Each is made once.
pub fn entry_outside_registry(protocol: &'static Protocol) -> &'static Entry {
    static ENTRIES: Mutex<Vec<&Entry>> = Mutex::new(Vec::new());
    let entries = || ENTRIES.lock().unwrap_or_else(PoisonError::into_inner);
    let known = entries().iter().copied().find(|entry| entry.describes(protocol));
    known.unwrap_or_else(|| {
        let entry = &*Box::leak(Box::new(Entry::new(protocol)));
        entries().push(entry);
        entry
    })
}

impl Entry {
    /// Whether this is the entry of a protocol that came through a released signature. Its name need not be unique.
    pub fn describes(&self, protocol: &Protocol) -> bool {
        std::ptr::eq(self.protocol, protocol)
    }
}

impl Protocol {
    /// The facts about the protocol that this type has no field for. Empty for an entry that no declaration has built.
    pub fn extension(&self) -> Extension {
        ask(self).0
    }

    #[doc(hidden)]
    pub fn capabilities(&self) -> Capabilities {
        ask(self).1
    }
}
