//! [`Plan`] and [`Scope`] are exhaustive. Their options carry the protocol's entry and the [`Additions`]. The draws, the request bodies
//! and the settings stay where released fields and functions show them.

use crate::expect::Scope;
use crate::plan::{Additions, Plan};
use quorate_engine::setup::Settings;
use quorate_harness::compat::inquiry::entry_outside_registry;
use quorate_harness::compat::values::{Attachment, attachment, attachment_mut, request_bodies};
use quorate_harness::draws::{DrawnValue, Draws};
use quorate_harness::entry::Entry;
use quorate_harness::options::Values;
use quorate_harness::registry::Protocol;
use std::any::Any;
use std::sync::{Arc, LazyLock};

#[derive(Clone, Default, Debug)]
struct Attached {
    entry: Option<Arc<Entry>>,
    additions: Additions,
}

static NOTHING: LazyLock<Attached> = LazyLock::new(Attached::default);

impl Attached {
    fn to(options: &Values) -> &Attached {
        attachment(options).unwrap_or_else(|| &*NOTHING)
    }

    /// A program may have replaced the protocol or the options.
    fn entry_of(&self, protocol: &'static Protocol) -> &Entry {
        self.entry.as_deref().filter(|entry| entry.describes(protocol)).unwrap_or_else(|| entry_outside_registry(protocol))
    }
}

impl Attachment for Attached {
    fn equals(&self, other: Option<&dyn Attachment>) -> bool {
        self.additions == other.and_then(|other| <dyn Any>::downcast_ref(other)).unwrap_or(&*NOTHING).additions
    }
}

impl Additions {
    /// Makes `options` those of a plan with these additions and this entry.
    pub(crate) fn attach(self, entry: Arc<Entry>, options: &mut Values) {
        *attachment_mut(options) = Attached { entry: Some(entry), additions: self };
    }
}

impl<'a> Scope<'a> {
    pub(crate) fn entry(&self) -> &'a Entry {
        Attached::to(self.options).entry_of(self.protocol)
    }
}

impl Plan {
    /// The settings that the plan has no field for. Each run starts from them.
    pub fn settings(&self) -> &Settings {
        self.links.settings()
    }

    pub fn settings_mut(&mut self) -> &mut Settings {
        self.links.settings_mut()
    }

    pub(crate) fn set_draws(&mut self, draws: Option<Draws>) {
        self.options.draws = draws.map(Arc::new);
    }

    /// The values that [`Plan::for_seed`] has drawn for this plan.
    pub fn drawn_values(&self) -> &[DrawnValue] {
        &self.options.drawn
    }

    pub(crate) fn set_drawn_values(&mut self, values: Arc<[DrawnValue]>) {
        self.options.drawn = values;
    }

    pub fn entry(&self) -> &Entry {
        Attached::to(&self.options).entry_of(self.protocol.0)
    }

    pub fn additions(&self) -> &Additions {
        &Attached::to(&self.options).additions
    }

    /// The bodies of the requests that the workload spells out.
    pub fn request_bodies(&self) -> &[serde_json::Value] {
        request_bodies(&self.options)
    }

    pub fn draws(&self) -> Option<&Draws> {
        self.options.draws.as_deref()
    }

    pub fn additions_mut(&mut self) -> &mut Additions {
        &mut attachment_mut::<Attached>(&mut self.options).additions
    }
}
