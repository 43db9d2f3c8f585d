//! Parses the `degrade` fault, which adds delay, loss or other errors to selected links. Most options match those of `[network]`.

use crate::text::error::ParseResult;
use crate::text::schema::faults::DEGRADE;
use crate::text::spanned_value::SpannedValue;
use crate::text::targets::TargetParser;
use quorate_engine::fault::Degradation;

/// Parses the effects on messages and adds them to `links`, a degradation that selects links but has no effect yet.
pub(crate) fn parse_link_effects(value: &SpannedValue<'_>, links: Degradation) -> ParseResult<Degradation> {
    let mut degradation = links.clone();
    DEGRADE.read_into(value, &mut degradation)?;
    if degradation == links {
        return Err(value.problem("has no effect; write delay, loss, bursts, duplication, reordering or corruption"));
    }
    Ok(degradation)
}

/// Parses which links are degraded. [`parse_link_effects`] adds the effects to the result.
pub(super) fn parse_degraded_links(value: &SpannedValue<'_>, targets: &mut TargetParser<'_>) -> ParseResult<Degradation> {
    let selections = ["from", "to", "between", "within", "around"].map(|name| value.get(name));
    let (sides, both_ways) = match &selections {
        [None, None, None, None, None] => return Err(value.problem(LINK_SELECTION_MESSAGE)),
        [_, _, None, None, None] => (targets.parse_sides(value)?, false),
        [None, None, Some(between), None, None] => {
            let [first, second] = between.pair("[\"0..2\", \"3..5\"]")?;
            ([targets.parse_set(&first)?, targets.parse_set(&second)?], true)
        }
        [None, None, None, Some(within), None] => {
            let set = targets.parse_set(within)?;
            ([set.clone(), set], true)
        }
        [None, None, None, None, Some(around)] => {
            let set = targets.parse_set(around)?;
            let all_nodes = set.with_nodes(targets.cluster.all_nodes());
            ([set, all_nodes], true)
        }
        _ => return Err(value.problem(LINK_SELECTION_MESSAGE)),
    };
    let [from, to] = targets.finish_pair(value, sides, "a node has no link to itself")?;
    Ok(Degradation { both_ways, ..Degradation::without_effect(from, to) })
}

const LINK_SELECTION_MESSAGE: &str =
    "select the links in exactly one way: from = SET and/or to = SET, between = [SET, SET], within = SET, or around = SET";
