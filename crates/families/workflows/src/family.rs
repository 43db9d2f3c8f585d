//! The family's entry in the registry.

use crate::{conflict_resolution, obligations, outbox, saga, speculation, workflow};
use quorate::options::Variants;
use quorate::registry::{Family, Footprint, Protocol};

/// Sagas, durable workflows, outboxes and conflicts.
pub static FAMILY: Family = Family::new("workflows", env!("CARGO_PKG_DESCRIPTION"), PROTOCOLS)
    .with_planted_runs(include_str!("../planted.tsv"))
    .with_exemptions(&[
        saga::Mistake::EXEMPTIONS,
        workflow::Mistake::EXEMPTIONS,
        outbox::Mistake::EXEMPTIONS,
        speculation::Mistake::EXEMPTIONS,
        conflict_resolution::Mistake::EXEMPTIONS,
        obligations::Mistake::EXEMPTIONS,
    ])
    .with_footprint(footprint);

#[cfg(not(test))]
const PROTOCOLS: &[Protocol] = &[
    saga::PROTOCOL,
    workflow::PROTOCOL,
    outbox::PROTOCOL,
    speculation::PROTOCOL,
    conflict_resolution::PROTOCOL,
    obligations::PROTOCOL,
];

/// The unit tests do not use the registry, and compile much faster if the list is empty.
#[cfg(test)]
const PROTOCOLS: &[Protocol] = &[];

fn footprint(protocol: &Protocol) -> Footprint {
    match protocol.name {
        "conflict-resolution" => Footprint::per_node(4_000),
        "speculation" | "obligations" => Footprint::per_node(1_000),
        _ => Footprint::per_node(2_500),
    }
}
