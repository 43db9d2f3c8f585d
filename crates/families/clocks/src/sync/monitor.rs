//! The checks of `clock-sync` that need no true time.

use super::actor::Node;
use super::message::{Fact, Message, Reading};
use super::options::{Algorithm, Settings};
use crate::estimate::ROUNDING;
use crate::ns::{MILLION, Ns};
use quorate::prelude::*;

pub(super) const SLEW_LIMITED: CheckInfo = CheckInfo::new(
    "slew-limited",
    "a running node corrects its clock no faster than it may slew, except by the steps that its options allow",
);
pub(super) const NO_NEGATIVE_DURATION: CheckInfo = CheckInfo::new("no-negative-duration", "no measured round trip is negative");

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct ClockMonitor {
    /// The last reading of each node since its start.
    readings: ChunkMap<NodeId, Reading>,
    /// The adjustments of each node since its start.
    adjustment_counts: ChunkMap<NodeId, u32>,
    /// The pairs of nodes between which a message was sent, with the lower node first.
    pub links: ChunkSet<(NodeId, NodeId)>,
}

fn check_slew(
    settings: &Settings,
    node: NodeId,
    before: Reading,
    after: Reading,
    adjustment: u32,
) -> Result<(), PropertyViolation> {
    let (change, elapsed) = ((after.time - after.wall) - (before.time - before.wall), after.monotonic - before.monotonic);
    let rate_ppm = settings.maxslewrate + if settings.algorithm == Algorithm::Ntp { settings.drift_ppm } else { 0 };
    let is_allowed_step = elapsed == Ns::ZERO && settings.allows_step(change, adjustment);
    if is_allowed_step || change.abs() <= elapsed.scale(rate_ppm.into(), MILLION) + ROUNDING {
        return Ok(());
    }
    let evidence = format!("{node} moves its clock by {change:?} within {elapsed:?}, but may only slew it by {rate_ppm} ppm");
    Err(PropertyViolation { property: SLEW_LIMITED.name, evidence })
}

impl Monitor<Node> for ClockMonitor {
    const PROPERTIES: &'static [&'static str] = &[SLEW_LIMITED.name, NO_NEGATIVE_DURATION.name];
    const SEES_MESSAGES: bool = true;

    fn fact(&mut self, settings: &Settings, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match *fact {
            Fact::Started => {
                self.readings.remove(&node);
                self.adjustment_counts.remove(&node);
                Ok(())
            }
            Fact::Stepped { .. } | Fact::Slewing { .. } => {
                *self.adjustment_counts.entry(node).or_default() += 1;
                Ok(())
            }
            Fact::Read(after) => {
                let adjustment = self.adjustment_counts.get(&node).copied().unwrap_or(0);
                self.readings.insert(node, after).map_or(Ok(()), |before| check_slew(settings, node, before, after, adjustment))
            }
            Fact::Measured { source, round_trip } if round_trip < Ns::ZERO => {
                let evidence = format!("{node} measures a round trip of {round_trip:?} to {source}");
                Err(PropertyViolation { property: NO_NEGATIVE_DURATION.name, evidence })
            }
            _ => Ok(()),
        }
    }

    fn message_sent(&mut self, _: Time, from: NodeId, to: NodeId, _: &Message) {
        self.links.insert((from.min(to), from.max(to)));
    }
}
