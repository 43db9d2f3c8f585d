//! The options and planted mistakes of `ant-routing`.

use super::report::{LOOP_FREE, ROUTES_FOUND};
use quorate::prelude::*;

#[derive(Clone, Debug, Options)]
#[options(finalize = validate)]
pub(crate) struct Settings {
    /// The first nodes are the destinations. A client's packet goes to its key modulo this number.
    #[option(default = 1, range = 1..=1_000)]
    pub(super) destinations: u32,
    /// Once per interval, each node sends an ant to each destination.
    #[option(default = "100ms")]
    pub(super) interval: Nanos,
    /// The share of the pheromone that vanishes in each interval.
    #[option(default = 0.1, range = 0.0..=0.99)]
    pub(super) evaporation: f64,
    /// The probability that an ant ignores the pheromone at a hop.
    #[option(default = 0.1, range = 0.0..=1.0)]
    pub(super) exploration: f64,
    /// An ant picks a link in proportion to this power of its pheromone. Above 1, a busy trail can outlast a faster one.
    #[option(default = 1.0, range = 0.0..=8.0, when = below("exploration", 1))]
    pub(super) trail_exponent: f64,
    /// A returning ant deposits the inverse of its round trip, raised to this power.
    #[option(default = 2.0, range = 0.0..=8.0)]
    pub(super) speed_exponent: f64,
    /// Ants and packets are dropped after this many hops.
    #[option(default = 64, range = 1..=10_000)]
    pub(super) hop_limit: usize,
    #[option(mistake)]
    pub(super) mistake: Option<Mistake>,
}

fn validate(settings: &mut Settings, job: &Job<'_>) -> Result<(), OptionError> {
    if settings.destinations > job.setup.nodes {
        let message = format!("each destination is a node; write at most {}, or add nodes", job.setup.nodes);
        return Err(OptionError { field: "destinations", message });
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Variant)]
pub(crate) enum Mistake {
    /// Ants and packets avoid only the node that they came from, so they can walk in circles.
    #[variant(caught_by = LOOP_FREE.name)]
    #[exempt(search = "needs four nodes")]
    RemembersOneHop,
    /// An ant marks a link when it leaves instead of when it returns, so a trail into a failed link stays strong.
    #[variant(caught_by = ROUTES_FOUND.name)]
    #[exempt(worlds = "every walk through an intact mesh arrives", search = "shows only at the end of a run")]
    DepositsOnDeparture,
    /// A node answers its client when the packet leaves, although the packet may never arrive.
    #[variant(caught_by = "trips-retraced")]
    #[exempt(search = "a search judges no invariants")]
    AnswersOnDeparture,
}
