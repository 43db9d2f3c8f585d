//! The checks of `clock-sync` that need no true time.

use super::actor::Node;
use super::message::{Fact, Message, Reading};
use super::options::{Adjust, Algorithm, Settings};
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
    /// The pairs of nodes between which a message was sent, with the lower node first.
    pub links: ChunkSet<(NodeId, NodeId)>,
}

fn check_slew(settings: &Settings, node: NodeId, before: Reading, after: Reading) -> Result<(), PropertyViolation> {
    let (change, elapsed) = ((after.time - after.wall) - (before.time - before.wall), after.monotonic - before.monotonic);
    let rate_ppm = settings.maxslewrate + if settings.algorithm == Algorithm::Ntp { settings.drift_ppm } else { 0 };
    let may_step = match settings.adjust {
        Adjust::SlewOrStep => change.abs() > Ns::of(settings.step_threshold),
        Adjust::Slew => false,
        Adjust::Step => true,
    };
    if (may_step && elapsed == Ns::ZERO) || change.abs() <= elapsed.scale(rate_ppm.into(), MILLION) + ROUNDING {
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
                Ok(())
            }
            Fact::Read(after) => {
                self.readings.insert(node, after).map_or(Ok(()), |before| check_slew(settings, node, before, after))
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
