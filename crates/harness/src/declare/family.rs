//! A family: protocols that solve one problem, and share their checks and a crate.

use crate::base::footprint::Footprint;
use crate::declare::registry::Protocol;
use crate::jobs::mistakes::{Exemption, SharedTest, Variant};
use crate::jobs::options::Values;
use quorate_engine::Roles;

/// Derives the nodes and their roles from the options of a protocol, or returns `None` if the scenario decides them. The roles must
/// cover the nodes from 0 without a gap. A scenario may then write `nodes = "auto"`, and clients contact the first role by default.
pub type Layout = fn(&Protocol, &Values) -> Option<Roles>;

/// Protocols that solve one problem, with the facts about them that [`Protocol`] has no field for.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Family {
    /// The value of [`Protocol::family`] in all its protocols.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// The protocols, in listing order.
    pub protocols: &'static [Protocol],
    /// Estimates the memory that the nodes of a protocol need. The built-in figures are rounded down from the peak memory of
    /// `quorate validate` with 100,000 nodes, or with 1,000 and 2,000 where it grows quadratically.
    pub footprint: fn(&Protocol) -> Footprint,
    /// The `EXEMPTIONS` of the family's enums of planted mistakes.
    pub exemptions: &'static [&'static [Exemption]],
    planted_runs: &'static str,
    pub(crate) layout: Layout,
}

impl Family {
    /// A family whose protocols have small nodes.
    pub const fn new(name: &'static str, summary: &'static str, protocols: &'static [Protocol]) -> Family {
        Family {
            name,
            summary,
            protocols,
            footprint: |_| Footprint::SMALL,
            exemptions: &[],
            planted_runs: "",
            layout: |_, _| None,
        }
    }

    /// Sets [`Family::footprint`].
    #[must_use]
    pub const fn with_footprint(self, footprint: fn(&Protocol) -> Footprint) -> Family {
        Family { footprint, ..self }
    }

    /// Lets the options of the family's protocols decide their nodes.
    #[must_use]
    pub const fn with_layout(self, layout: Layout) -> Family {
        Family { layout, ..self }
    }

    /// Sets [`Family::exemptions`].
    #[must_use]
    pub const fn with_exemptions(self, exemptions: &'static [&'static [Exemption]]) -> Family {
        Family { exemptions, ..self }
    }

    /// Sets the text of the family's `planted.tsv`: a header, and the fields of one [`PlantedRun`] on each line.
    #[must_use]
    pub const fn with_planted_runs(self, planted_runs: &'static str) -> Family {
        Family { planted_runs, ..self }
    }

    /// Looks up the run that exposes a planted mistake.
    pub fn planted_run(&self, protocol: &str, variant: &str) -> Option<PlantedRun> {
        self.planted_runs.lines().skip(1).find_map(|line| {
            let [listed_protocol, listed_variant, scenario, seed, own] = line.split('\t').collect::<Vec<_>>()[..] else {
                return None;
            };
            let run = PlantedRun { scenario, seed: seed.parse().ok()?, is_own_scenario: own == "yes" };
            (listed_protocol == protocol && listed_variant == variant).then_some(run)
        })
    }

    /// Whether a planted mistake of a protocol is declared as exempt from a shared test.
    pub fn is_exempt(&self, protocol: &Protocol, variant: &Variant, test: SharedTest) -> bool {
        self.exemptions.iter().copied().flatten().any(|exemption| exemption.test == test && exemption.covers(protocol, variant))
    }
}

/// A run that exposes a planted mistake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PlantedRun {
    /// The name of a built-in scenario.
    pub scenario: &'static str,
    /// The seed with which the scenario fails.
    pub seed: u64,
    /// Whether the scenario runs the protocol without an override.
    pub is_own_scenario: bool,
}

impl Exemption {
    /// Whether the exemption is about this mistake of this protocol. Different mistakes of a family may have the same name.
    pub fn covers(&self, protocol: &Protocol, variant: &Variant) -> bool {
        (self.variant.name, self.variant.summary) == (variant.name, variant.summary)
            && (self.only.is_empty() || self.only.contains(&protocol.name))
    }
}
