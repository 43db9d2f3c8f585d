//! Parses shares of a whole: of the nodes, as in `crash = "10%"`, and among weights, as in `mix = { reads = "95%", … }`.

use super::error::ParseResult;
use super::spanned_value::SpannedValue;
use crate::arithmetic::Rational;
use crate::units::{float_to_rational, parse_percentage, quoted};
use std::cell::Cell;

/// Gives nodes to the shares of related sets, such as the groups of a partition. Each share begins where the sets before it end,
/// so that `["60%", "40%"]` divides the nodes.
pub(crate) struct NodeShares {
    /// The start of the next share, in nodes. It is not rounded, so that shares with a sum of 100 % cover all nodes.
    next: Cell<Rational>,
}

impl Default for NodeShares {
    fn default() -> NodeShares {
        NodeShares { next: Cell::new(Rational::ZERO) }
    }
}

impl NodeShares {
    /// Returns the nodes of `"10%"`, `"minority"` or `"majority"`, or `None` for any other value.
    pub(super) fn take(&self, value: &SpannedValue<'_>, node_count: u32) -> ParseResult<Option<(u32, u32)>> {
        let Some(text) = value.text().ok().filter(|text| !value.contains_parameter(text)) else { return Ok(None) };
        let size = match text {
            "minority" => whole((node_count - 1) / 2),
            "majority" => whole(node_count / 2 + 1),
            _ => match share_of(value, text, node_count)? {
                Some(size) => size,
                None => return Ok(None),
            },
        };
        let start = self.next.get();
        let Some(end) = start.checked_add(size).filter(|end| end.ceil().numerator() <= node_count.into()) else {
            return Err(value.problem(format!(
                "a share follows the sets before it, so {} goes past the last node; for sets that overlap, write ranges such as \"0..60%\"",
                quoted(text)
            )));
        };
        let (low, high) = (nearest(start), nearest(end));
        if low == high {
            return Err(value.problem(format!("{} of {node_count} nodes is no node; write one, such as 0", quoted(text))));
        }
        warn_of_rounding(value, size, high - low, node_count);
        self.next.set(end);
        Ok(Some((low, high)))
    }

    /// Lets the next share begin after a range that was given by number, if it would otherwise begin inside and nodes are left.
    pub(super) fn skip(&self, (low, high): (u32, u32), node_count: u32) {
        if (low..high).contains(&nearest(self.next.get())) && high < node_count {
            self.next.set(whole(high));
        }
    }
}

/// Whether [`NodeShares::take`] reads the value.
pub(super) fn is_share_of_nodes(value: &SpannedValue<'_>) -> bool {
    let text = value.text().ok().filter(|text| !value.contains_parameter(text));
    text.is_some_and(|text| ["minority", "majority"].contains(&text) || parse_percentage(text).is_some())
}

/// Returns the exact part of `total` nodes that a percentage stands for, or `None` if the text is no percentage.
pub(super) fn share_of(value: &SpannedValue<'_>, text: &str, total: u32) -> ParseResult<Option<Rational>> {
    let Some(share) = parse_percentage(text) else { return Ok(None) };
    let part = share.checked_mul(whole(total)).filter(|_| is_share(share));
    part.map(Some).ok_or_else(|| value.problem(format!("{} is out of range; write a share from 0% to 100%", quoted(text))))
}

/// Like [`share_of`], for a value that counts nodes. Rounds to the nearest node.
pub(super) fn parse_share_as_count(value: &SpannedValue<'_>, total: u32) -> ParseResult<Option<u32>> {
    let Some(size) = share_of(value, value.text().unwrap_or_default(), total)? else { return Ok(None) };
    if nearest(size) == 0 {
        return Err(value.problem(format!("{} of {total} nodes is no node; write 1 or more", value.describe())));
    }
    warn_of_rounding(value, size, nearest(size), total);
    Ok(Some(nearest(size)))
}

/// Rounds a number of nodes. A half is rounded up.
pub(super) fn nearest(nodes: Rational) -> u32 {
    let (quotient, remainder) = (nodes.numerator() / nodes.denominator(), nodes.numerator() % nodes.denominator());
    (quotient + i128::from(remainder >= nodes.denominator() - remainder)) as u32
}

/// Warns if rounding changes a share by more than a tenth, as it does in a small cluster.
fn warn_of_rounding(value: &SpannedValue<'_>, exact: Rational, rounded: u32, total: u32) {
    if (f64::from(rounded) - exact.to_f64()).abs() > exact.to_f64() / 10.0 {
        value.warn(&format!("{} of {total} nodes is {exact}, which is rounded to {rounded}", value.describe()));
    }
}

/// Reads weights that are percentages or fractions. Fails unless their sum is 1, because a share that is left out, or a relative
/// weight among them, would change what the others mean.
pub(super) fn parse_shares(parent: &SpannedValue<'_>, weights: &[SpannedValue<'_>]) -> ParseResult<Vec<Rational>> {
    let parse_share = |weight: &SpannedValue<'_>| {
        let share = float_to_rational(weight.number()?).filter(|share| is_share(*share));
        share.ok_or_else(|| {
            weight.problem(format!("{} is no share; write all weights as percentages, or none", weight.describe()))
        })
    };
    let shares: Vec<Rational> = weights.iter().map(parse_share).collect::<ParseResult<_>>()?;
    let sum = shares.iter().try_fold(Rational::ZERO, |sum, share| sum.checked_add(*share));
    match sum.and_then(|sum| sum.checked_mul(whole(100))) {
        Some(percent) if percent == whole(100) => Ok(shares),
        Some(percent) => Err(parent.problem(format!("the shares add up to {percent}%; write shares that add up to 100%"))),
        None => Err(parent.problem("the shares have too many digits; write fewer")),
    }
}

fn is_share(number: Rational) -> bool {
    !number.is_negative() && number.ceil().numerator() <= 1
}

fn whole(number: u32) -> Rational {
    Rational::from_integer(number.into()).expect("a fraction holds any u32")
}
