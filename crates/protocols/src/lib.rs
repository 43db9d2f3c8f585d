//! The list of the built-in families of protocols. Each family is a crate in `crates/families`, and a module here. Other crates
//! use protocols only through the registry. Protocols do no I/O and have no random number generator: all input, including
//! randomness, comes from the `Context` that the simulator passes to each handler.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

pub use quorate_harness::{options, sorted_map};
use registry::{Family, Protocol};

/// Re-exports each crate as a module, and lists its family.
macro_rules! families {
    ($($package:ident as $module:ident,)*) => {
        $(pub use $package as $module;)*

        /// All built-in families, in the order in which `quorate list` shows them.
        pub static FAMILIES: &[&Family] = LISTED_FAMILIES;
        const LISTED_FAMILIES: &[&Family] = &[$(&$package::FAMILY),*];
    };
}

families! {
    quorate_local as local,
    quorate_epidemic as epidemic,
    quorate_crdt as crdt,
    quorate_replication as replication,
    quorate_commit as commit,
    quorate_consensus as consensus,
    quorate_byzantine as byzantine,
    quorate_election as election,
    quorate_locks as locks,
    quorate_order as order,
    quorate_patterns as patterns,
    quorate_stores as stores,
    quorate_membership as membership,
    quorate_clocks as clocks,
    quorate_load as load,
    quorate_workflows as workflows,
    quorate_operations as operations,
    quorate_voting as voting,
    quorate_ledgers as ledgers,
    quorate_trust as trust,
}

/// The registry of the built-in protocols.
pub mod registry {
    pub use quorate_harness::registry::*;

    /// A registry with all built-in protocols. Callers can add their own protocols to it.
    pub fn builtin() -> Registry {
        // Checking the names of all protocols takes longer than parsing a scenario.
        static BUILTIN: std::sync::LazyLock<Registry> = std::sync::LazyLock::new(|| {
            crate::FAMILIES.iter().fold(Registry::new(), |registry, family| registry.and_family(family))
        });
        BUILTIN.clone()
    }

    /// All built-in protocols, in the order in which `quorate list` shows them.
    pub fn protocols() -> &'static [Protocol] {
        crate::PROTOCOLS
    }

    /// Finds a built-in protocol by its name.
    pub fn find(name: &str) -> Option<&'static Protocol> {
        protocols().iter().find(|protocol| protocol.name == name)
    }
}

/// The protocols of all families.
pub static PROTOCOLS: &[Protocol] = &{
    let mut protocols = [const { nth_protocol(0) }; PROTOCOL_COUNT];
    let mut index = 0;
    while index < PROTOCOL_COUNT {
        protocols[index] = nth_protocol(index);
        index += 1;
    }
    protocols
};

const PROTOCOL_COUNT: usize = {
    let (mut count, mut family) = (0, 0);
    while family < LISTED_FAMILIES.len() {
        count += LISTED_FAMILIES[family].protocols.len();
        family += 1;
    }
    count
};

const fn nth_protocol(mut index: usize) -> Protocol {
    let mut family = 0;
    while index >= LISTED_FAMILIES[family].protocols.len() {
        index -= LISTED_FAMILIES[family].protocols.len();
        family += 1;
    }
    Protocol { ..LISTED_FAMILIES[family].protocols[index] }
}
