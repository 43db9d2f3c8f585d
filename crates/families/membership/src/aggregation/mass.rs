//! The quantities that nodes exchange.

use super::options::Function;
use quorate::prelude::*;
use std::fmt;

/// The bits of a float, which states can compare and hash.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Wire)]
pub(crate) struct Real(u64);

impl Real {
    pub(super) fn new(value: f64) -> Real {
        Real(value.to_bits())
    }

    pub(super) fn get(self) -> f64 {
        f64::from_bits(self.0)
    }
}

/// Rounded for diagrams.
impl fmt::Debug for Real {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", (self.get() * 1e3).round() / 1e3)
    }
}

impl Function {
    pub(super) fn evaluate(self, sum: f64, count: f64) -> f64 {
        match self {
            Function::Mean => sum / count,
            Function::Sum => sum,
            Function::Count => count,
        }
    }
}

/// A node's part of the totals in gossip. Exchanges keep the totals, and even out the ratios between the fields.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Wire)]
pub(crate) struct Mass {
    pub(super) sum: Real,
    pub(super) weight: Real,
    /// Sums and counts need a quantity whose total is 1. Each node starts one, and that of the lowest node displaces the others.
    unit: Option<(NodeId, Real)>,
}

impl Mass {
    pub(super) fn of(node: NodeId, value: f64, function: Function) -> Mass {
        let one = Real::new(1.0);
        Mass { sum: Real::new(value), weight: one, unit: (function != Function::Mean).then_some((node, one)) }
    }

    pub(super) fn scaled(self, factor: f64) -> Mass {
        let scale = |real: Real| Real::new(real.get() * factor);
        Mass { sum: scale(self.sum), weight: scale(self.weight), unit: self.unit.map(|(origin, part)| (origin, scale(part))) }
    }

    pub(super) fn plus(self, other: Mass) -> Mass {
        let add = |left: Real, right: Real| Real::new(left.get() + right.get());
        let unit = match (self.unit, other.unit) {
            (Some((ours, left)), Some((theirs, right))) if ours == theirs => Some((ours, add(left, right))),
            (ours, theirs) => ours.into_iter().chain(theirs).min_by_key(|(origin, _)| *origin),
        };
        Mass { sum: add(self.sum, other.sum), weight: add(self.weight, other.weight), unit }
    }

    pub(super) fn estimate(self, function: Function) -> Option<f64> {
        let unit = self.unit.map_or(1.0, |(_, part)| part.get());
        Some(function.evaluate(self.sum.get() / unit, self.weight.get() / unit)).filter(|estimate| estimate.is_finite())
    }
}
