//! The samplers of the links in a setup, which all its runs share.

use crate::base::latency::Sampler;
use crate::base::link::LinkClass;
use crate::base::time::Nanos;
use crate::config::link_rules::LinkRules;
use crate::config::setup;
use crate::config::setup::Packets;
use crate::config::transport::Tcp;
use std::sync::{Arc, OnceLock};

/// Caches the links' sampling tables across runs. A cloud latency matrix has many links, and building one table costs as much as
/// simulating thousands of events.
#[derive(Clone, Default, Debug)]
pub struct LinkTables(Arc<OnceLock<CachedTables>>);

/// The links for which the tables were built, and the tables.
type CachedTables = (Vec<setup::Link>, Arc<[LinkKind]>);

impl LinkTables {
    /// Returns the cached tables if they were built for `links`, and builds new tables otherwise.
    pub(crate) fn get_or_build(&self, links: &[setup::Link]) -> Arc<[LinkKind]> {
        let build = || {
            let has_tcp = links.iter().any(|link| link.transport.is_tcp());
            links.iter().map(|link| LinkKind::new(link, has_tcp)).collect()
        };
        let (cached_links, kinds) = self.0.get_or_init(|| (links.to_vec(), build()));
        // The links of a cloned setup may have been changed after the cache was filled.
        if cached_links == links { kinds.clone() } else { build() }
    }
}

/// The cached tables do not affect the comparison of setups.
impl PartialEq for LinkTables {
    fn eq(&self, _: &LinkTables) -> bool {
        true
    }
}

/// A link definition from the setup, with its samplers built.
#[derive(Clone, Debug)]
pub(crate) struct LinkKind {
    pub(crate) class: LinkClass,
    pub(crate) delay: Sampler,
    pub(crate) rules: LinkRules,
    pub(crate) packets: Option<Packets>,
    pub(crate) bandwidth: Option<setup::Bandwidth>,
    pub(crate) tcp: Option<Tcp>,
    /// Of the latency. Only TCP needs it, so it is 0 in a network without.
    pub(crate) median: Nanos,
}

impl LinkKind {
    fn new(link: &setup::Link, has_tcp: bool) -> LinkKind {
        LinkKind {
            class: LinkClass::of(link.class),
            delay: Sampler::new(&link.latency),
            rules: LinkRules::of_link(link),
            packets: link.packets,
            bandwidth: link.bandwidth,
            tcp: link.transport.tcp(),
            median: if has_tcp { link.latency.median() } else { 0 },
        }
    }
}
