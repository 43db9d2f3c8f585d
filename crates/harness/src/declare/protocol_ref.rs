//! A registered protocol, with what is derived from it only once for all plans and seeds.

use crate::declare::registry::Protocol;
use crate::jobs::check_info::CheckInfo;
use crate::jobs::hosted::{CHECK, OWN_CHECK};
use crate::jobs::options::{OptionRules, OptionValue, Values};
use quorate_engine::FactKind;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// A reference to a registered protocol. Two references are equal if the protocols have the same name.
#[derive(Clone)]
pub struct ProtocolRef(pub &'static Protocol, Arc<Derived>);

#[derive(Default)]
struct Derived {
    /// Built on first use, because the playground loads the code of a protocol on demand.
    rules: OnceLock<OptionRules>,
    /// The results of [`ProtocolRef::for_options`]. They are never freed.
    adapted: Mutex<Vec<&'static Protocol>>,
}

impl ProtocolRef {
    pub(crate) fn new(protocol: &'static Protocol) -> ProtocolRef {
        ProtocolRef(protocol, Arc::default())
    }

    /// When the options apply, and what the presets set.
    pub fn rules(&self) -> &OptionRules {
        self.1.rules.get_or_init(|| self.build_rules())
    }

    /// The protocol in a scenario with these options. A program or a class gains the scenario's checks.
    #[must_use]
    pub fn for_options(&self, options: &Values) -> ProtocolRef {
        if !self.has_outside_code {
            return self.clone();
        }
        let built_in = &self.checks[..self.checks.len() - self.own_checks.len()];
        let own_names = options.table_names(CHECK).filter(|name| built_in.iter().all(|check| check.name != *name));
        let own_checks: Vec<_> = own_names.map(|name| CheckInfo::new(name, OWN_CHECK)).collect();
        let facts = self.facts_with(options);
        let is_wanted = |known: &&Protocol| {
            let known_names = known.own_checks.iter().map(|check| check.name);
            known.facts.len() == facts.len() && known_names.eq(own_checks.iter().map(|check| check.name))
        };
        let mut adapted = self.1.adapted.lock().unwrap_or_else(PoisonError::into_inner);
        let known = adapted.iter().copied().chain([self.0]).find(is_wanted);
        let protocol = known.unwrap_or_else(|| {
            let checks = &*[built_in, &own_checks].concat().leak();
            let new = &*Box::leak(Box::new(Protocol { checks, own_checks: &checks[built_in.len()..], facts, ..*self.0 }));
            adapted.push(new);
            new
        });
        ProtocolRef(protocol, self.1.clone())
    }

    /// A program loses the fact that announces a leader, unless a command finds the leader. Reports would otherwise count the
    /// whole run as time without one.
    fn facts_with(&self, options: &Values) -> &'static [FactKind] {
        let finds_leader = |(path, value): (&str, OptionValue)| {
            path.rsplit('.').next() == Some("leader") && value != OptionValue::Words(Vec::new())
        };
        match self.facts.split_last() {
            Some((last, rest)) if last.leads && self.starts_programs && !options.iter().any(finds_leader) => rest,
            _ => self.facts,
        }
    }
}

impl Deref for ProtocolRef {
    type Target = Protocol;

    fn deref(&self) -> &Protocol {
        self.0
    }
}

impl PartialEq for ProtocolRef {
    fn eq(&self, other: &ProtocolRef) -> bool {
        self.name == other.name
    }
}

impl fmt::Debug for ProtocolRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ProtocolRef").field(&self.name).finish()
    }
}
