//! Maps scenario keywords to engine values. The parser and the serializer (`resolved`) share these tables.

use quorate_engine::fault::UnsyncedTail;
use quorate_engine::setup::{Routing, StopCondition, TieBreak};
use quorate_engine::topology::GroupLinks;
use quorate_engine::workload::ReplicaChoice;

type Keywords<T> = &'static [(&'static str, T)];

pub(crate) const STOP_CONDITIONS: Keywords<StopCondition> =
    &[("duration", StopCondition::Duration), ("converged", StopCondition::Converged)];
pub(crate) const TIE_BREAKS: Keywords<TieBreak> = &[("permuted", TieBreak::Permuted), ("source", TieBreak::Source)];
pub(crate) const ROUTINGS: Keywords<Routing> = &[("fewest-hops", Routing::FewestHops), ("neighbours", Routing::Neighbours)];
pub(crate) const GROUP_LINKS: Keywords<GroupLinks> = &[("mesh", GroupLinks::Mesh), ("star", GroupLinks::Star)];
pub(crate) const TAILS: Keywords<UnsyncedTail> = &[("lost", UnsyncedTail::Lost), ("torn", UnsyncedTail::Torn)];
pub(crate) const REPLICA_CHOICES: Keywords<ReplicaChoice> = &[
    ("home", ReplicaChoice::Home),
    ("any", ReplicaChoice::Random),
    ("turn", ReplicaChoice::RoundRobin),
    ("sticky", ReplicaChoice::Sticky),
];

/// Returns the keyword for `value`. Panics if the table has none.
pub(crate) fn keyword_for<T: PartialEq>(keywords: Keywords<T>, value: T) -> &'static str {
    keywords.iter().find(|(_, candidate)| *candidate == value).expect("every value has a keyword").0
}
