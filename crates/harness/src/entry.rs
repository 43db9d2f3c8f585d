//! The registry's full entry of a protocol, be it written in Rust, a class in Python, or a program.

use crate::capabilities::Capabilities;
use crate::compat;
use crate::extension::Extension;
use crate::hosted::{CHECK, OWN_CHECK};
use crate::options::{OptionRules, OptionValue, Values};
use crate::registry::{CheckInfo, Protocol, Registry};
use crate::registry::{Job, JobError, Report};
use quorate_engine::FactKind;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

/// All that is known about a protocol. It dereferences to the released part.
#[derive(Clone)]
pub struct Entry {
    pub protocol: &'static Protocol,
    pub capabilities: Capabilities,
    pub declared: Extension,
    /// The last of the protocol's checks, which the scenario declares. See [`Entry::for_options`].
    pub own_checks: Vec<CheckInfo>,
}

/// Runs a measured job with the help of another process, which builds it again from the scenario that the second argument gives in
/// JSON. Returns what the protocol's own function `run` would, or `None` to leave the job to that function.
pub type Launcher = fn(&Job<'_>, &dyn Fn() -> String) -> Option<Result<Report, JobError>>;

impl Entry {
    pub(crate) fn new(protocol: &'static Protocol) -> Entry {
        let (declared, capabilities) = compat::inquiry::ask(protocol);
        Entry { protocol, capabilities, declared, own_checks: compat::hosted::own_checks(protocol) }
    }

    /// The checks that every run judges, and then those on request.
    pub fn all_checks(&self) -> impl Iterator<Item = &'static CheckInfo> + use<> {
        self.protocol.checks.iter().chain(self.checks_on_request())
    }

    /// The checks of cost, of order and of reads, which run only if a scenario names them.
    pub fn checks_on_request(&self) -> impl Iterator<Item = &'static CheckInfo> + use<> {
        self.declared.cost_checks.iter().chain(self.order_checks()).chain(self.read_checks())
    }

    /// The check of the clients' history that a scenario can expect, although the protocol's reads may be stale.
    pub fn read_checks(&self) -> &'static [CheckInfo] {
        let checks = self.declared.read_checks;
        if self.protocol.checks.iter().any(|own| checks.iter().any(|check| check.name == own.name)) { &[] } else { checks }
    }

    /// The orders of delivery that a scenario can expect.
    pub fn order_checks(&self) -> &'static [CheckInfo] {
        if self.declared.is_broadcast { crate::orders::CHECKS } else { &[] }
    }

    /// See [`Declaration::FIRST_LEADER_REFUSAL`](crate::declaration::Declaration::FIRST_LEADER_REFUSAL).
    pub fn first_leader_refusal(&self) -> Option<&'static str> {
        self.declared.first_leader_refusal
    }

    pub fn is_cost_check(&self, name: &str) -> bool {
        self.declared.cost_checks.iter().any(|check| check.name == name)
    }

    /// See [`Object::KEYS_ARE_ELEMENTS`](crate::objects::Object::KEYS_ARE_ELEMENTS).
    pub fn is_set(&self) -> bool {
        self.declared.is_set
    }

    pub fn launcher(&self) -> Option<Launcher> {
        self.declared.launcher
    }

    pub fn rules(&self) -> &OptionRules {
        &self.declared.options
    }

    /// The entry in a scenario with these options. A program or a class gains the scenario's checks. A program loses the fact that announces a leader,
    /// unless a command finds the leader: reports would otherwise count the whole run as time without one.
    #[must_use]
    pub fn for_options(self: Arc<Entry>, options: &Values) -> Arc<Entry> {
        let finds_leader = |(path, value): (&str, OptionValue)| {
            path.rsplit('.').next() == Some("leader") && value != OptionValue::Words(Vec::new())
        };
        let facts = match self.facts.split_last() {
            Some((last, rest)) if last.leads && self.capabilities.starts_programs && !options.iter_all().any(finds_leader) => {
                rest
            }
            _ => self.facts,
        };
        let adds_checks = self.capabilities.has_outside_code && options.table_names(CHECK).next().is_some();
        if !self.capabilities.options_define_test && !adds_checks && facts.len() == self.facts.len() {
            return self;
        }
        Arc::new(self.altered(options, facts))
    }

    /// The entry with these facts, whose own checks are those that the options declare.
    pub(crate) fn altered(&self, options: &Values, facts: &'static [FactKind]) -> Entry {
        let built_in = &self.checks[..self.checks.len() - self.own_checks.len()];
        let is_own = |name: &&str| self.capabilities.has_outside_code && built_in.iter().all(|check| check.name != *name);
        let own_checks: Vec<_> = options.table_names(CHECK).filter(is_own).map(|name| CheckInfo::new(name, OWN_CHECK)).collect();
        let protocol = compat::hosted::stored(self.protocol, [built_in, &own_checks].concat(), facts);
        Entry { protocol, own_checks, ..self.clone() }
    }
}

/// The entry of the protocol with this name. The first call makes it, because the playground loads the code of a protocol on demand.
pub fn find_entry<'r>(registry: &'r Registry, name: &str) -> Option<&'r Arc<Entry>> {
    let (protocol, entry) = registry.entries.iter().find(|(protocol, _)| protocol.name == name)?;
    Some(entry.get_or_init(|| Arc::new(Entry::new(protocol))))
}

/// The entry of a protocol that a released signature has passed beside the registry.
pub fn registered_entry<'r>(registry: &'r Registry, protocol: &'static Protocol) -> &'r Entry {
    match find_entry(registry, protocol.name) {
        Some(entry) if entry.describes(protocol) => entry,
        _ => compat::inquiry::entry_outside_registry(protocol),
    }
}

impl Deref for Entry {
    type Target = Protocol;

    fn deref(&self) -> &Protocol {
        self.protocol
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Entry").field(&self.name).finish()
    }
}
