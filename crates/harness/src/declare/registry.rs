//! The registry of protocols. Entries are type-erased into plain data and function pointers, so that higher crates need not be
//! generic over the protocol.

#![warn(missing_docs)]

pub use crate::base::footprint::Footprint;
pub use crate::declare::family::{Family, Layout, PlantedRun};
pub use crate::declare::protocol::{Explorer, Launcher, Protocol, Runner, Tracer, Validator};
pub use crate::declare::protocol_ref::ProtocolRef;
use crate::jobs::options::Values;
use std::fmt;

/// The protocols that scenarios can name, in listing order.
#[derive(Clone, Default)]
pub struct Registry {
    /// Clones of the registry share the entries.
    entries: Vec<ProtocolRef>,
    footprints: Vec<(&'static str, Footprint)>,
    layouts: Vec<(&'static str, Layout)>,
}

impl Registry {
    /// A registry without protocols.
    pub const fn new() -> Registry {
        Registry { entries: Vec::new(), footprints: Vec::new(), layouts: Vec::new() }
    }

    /// Returns the registry with `protocols` added.
    ///
    /// # Panics
    /// If two protocols have the same name, or if a protocol has duplicate names among its options, checks or other items.
    #[must_use]
    #[track_caller]
    pub fn and(mut self, protocols: &'static [Protocol]) -> Registry {
        for protocol in protocols {
            assert!(self.find(protocol.name).is_none(), "two protocols are called {:?}; rename one of them", protocol.name);
            protocol.assert_unique_names();
            self.entries.push(ProtocolRef::new(protocol));
        }
        self
    }

    /// Returns the registry with `protocol` in place of any other of its name.
    #[must_use]
    pub fn replacing(mut self, protocol: &'static Protocol) -> Registry {
        self.entries.retain(|other| other.name != protocol.name);
        self.footprints.retain(|(name, _)| *name != protocol.name);
        self.layouts.retain(|(name, _)| *name != protocol.name);
        self.and(std::slice::from_ref(protocol))
    }

    /// Returns the registry with the protocols of a family added, and their footprints.
    ///
    /// # Panics
    /// In the same cases as [`Registry::and`].
    #[must_use]
    #[track_caller]
    pub fn and_family(mut self, family: &Family) -> Registry {
        self.layouts.extend(family.protocols.iter().map(|protocol| (protocol.name, family.layout)));
        let add_footprint = |registry: Registry, protocol| registry.with_footprint(protocol, (family.footprint)(protocol));
        family.protocols.iter().fold(self.and(family.protocols), add_footprint)
    }

    /// Returns the registry with an estimate of the memory that the nodes of a protocol need. A scenario with more nodes than fit
    /// into memory is then refused before it runs.
    #[must_use]
    pub fn with_footprint(mut self, protocol: &Protocol, footprint: Footprint) -> Registry {
        self.footprints.push((protocol.name, footprint));
        self
    }

    /// The memory that the nodes of a protocol need. Default: [`Footprint::SMALL`].
    pub fn footprint(&self, protocol: &Protocol) -> Footprint {
        self.footprints.iter().rfind(|(name, _)| *name == protocol.name).map_or(Footprint::SMALL, |(_, footprint)| *footprint)
    }

    /// The nodes and roles that follow from a protocol's options, by the [`Layout`] of its family.
    pub fn layout(&self, protocol: &Protocol, options: &Values) -> Option<quorate_engine::Roles> {
        self.layouts.iter().find(|(name, _)| *name == protocol.name).and_then(|(_, layout)| layout(protocol, options))
    }

    /// Finds a protocol by its name.
    pub fn find(&self, name: &str) -> Option<&'static Protocol> {
        self.iter().find(|protocol| protocol.name == name)
    }

    /// Finds a protocol by its name, with its rules.
    pub fn find_ref(&self, name: &str) -> Option<&ProtocolRef> {
        self.entries.iter().find(|protocol| protocol.name == name)
    }

    /// All protocols.
    pub fn iter(&self) -> impl Iterator<Item = &'static Protocol> + Clone + '_ {
        self.entries.iter().map(|entry| entry.0)
    }

    /// The names of all protocols.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + Clone + '_ {
        self.iter().map(|protocol| protocol.name)
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}
