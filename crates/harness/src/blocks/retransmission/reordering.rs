//! Tells an overtaken message from a lost one by waiting for it, like the reordering window of RACK (RFC 8985).

use super::limits::GapLimit;
use super::round_trip::initial_timeout;
use crate::jobs::options::Field;
use quorate_engine::actions::costs::{judge_wait, judges_waits};
use quorate_engine::{Actor, Context, Nanos};
use std::collections::VecDeque;

pub const TOLERATE_REORDERING: Field = Field::flag(
    "tolerate-reordering",
    true,
    "Whether a node that sees a gap waits for the overtaken messages before it reports them as lost. The wait grows to twice the \
     observed reordering, and shrinks with each loss.",
);

/// A receiver's patience with the gaps in one stream of numbered messages. It keeps no state and reads no clock until the first
/// call of [`ReorderWindow::patience`].
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ReorderWindow {
    /// `None` until the first gap.
    width: Option<Nanos>,
    /// Ascending in `upto` and `at`.
    sightings: VecDeque<Sighting>,
    /// The last position for which the receiver has stopped waiting.
    given_up: Option<u64>,
    /// `None` unless the run judges `no-late-retries`.
    limit: Option<Box<GapLimit>>,
}

/// At the time `at`, the receiver learned that all positions up to `upto` had been sent.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Sighting {
    upto: u64,
    at: Nanos,
}

impl ReorderWindow {
    /// How much longer to wait for the position `first_missing`; 0 if it counts as lost. `highest_known` is the highest position
    /// that is known to have been sent, and `least` is the protocol's interval between repeats.
    pub fn patience<A: Actor>(
        &mut self,
        ctx: &mut Context<'_, A>,
        first_missing: u64,
        highest_known: u64,
        least: Nanos,
    ) -> Nanos {
        let now = ctx.monotonic_clock();
        let patience = self.patience_at(now, first_missing, highest_known, least);
        if judges_waits(ctx) {
            let limit = self.limit.get_or_insert_with(|| Box::new(GapLimit::new(least)));
            limit.note_gap(first_missing, highest_known, now);
            judge_wait(ctx, limit.check_patience(first_missing, patience, now, least));
        }
        patience
    }

    fn patience_at(&mut self, now: Nanos, first_missing: u64, highest_known: u64, least: Nanos) -> Nanos {
        self.sightings.drain(..self.sighting_index(first_missing));
        if self.sightings.back().is_none_or(|last| last.upto < highest_known) {
            self.sightings.push_back(Sighting { upto: highest_known.max(first_missing), at: now });
        }
        if self.given_up == Some(first_missing) {
            return 0;
        }
        let mut width = self.width.unwrap_or(least / 4).min(initial_timeout(least));
        let patience = width.saturating_sub(now.saturating_sub(self.sightings[0].at));
        if patience == 0 {
            self.given_up = Some(first_missing);
            width -= width / 8;
        }
        self.width = Some(width);
        patience
    }

    /// Notes that the first transmission of `position` has arrived. A repeat says nothing about reordering.
    pub fn arrived<A: Actor>(&mut self, ctx: &mut Context<'_, A>, position: u64) {
        if let Some(limit) = &mut self.limit {
            limit.arrived(position, ctx.monotonic_clock());
        }
        if !self.sightings.is_empty() {
            self.arrived_at(ctx.monotonic_clock(), position);
        }
    }

    fn arrived_at(&mut self, now: Nanos, position: u64) {
        if let Some(sighting) = self.sightings.get(self.sighting_index(position)) {
            self.width = self.width.max(Some(now.saturating_sub(sighting.at).saturating_mul(2)));
        }
    }

    /// The index of the first sighting that covers `position`.
    fn sighting_index(&self, position: u64) -> usize {
        self.sightings.partition_point(|sighting| sighting.upto < position)
    }

    /// Forgets the gaps, for example when another leader numbers the messages.
    pub fn restart(&mut self) {
        self.limit.iter_mut().for_each(|limit| limit.restart());
        *self = ReorderWindow { width: self.width, limit: self.limit.take(), ..ReorderWindow::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::ReorderWindow;

    const LEAST: u64 = 320;

    #[test]
    fn each_gap_ages_from_the_time_when_it_appeared() {
        let mut window = ReorderWindow::default();
        let steps = [(0, 1, 2), (30, 1, 4), (40, 3, 4), (110, 3, 4), (111, 3, 4), (200, 5, 6)];
        let waits = steps.map(|(now, missing, known)| window.patience_at(now, missing, known, LEAST));
        assert_eq!(waits, [80, 50, 70, 0, 0, 70]);
    }

    #[test]
    fn a_late_message_widens_the_window_up_to_a_limit() {
        for (lateness, width) in [(10, 80), (300, 600), (50_000, 10 * LEAST)] {
            let mut window = ReorderWindow::default();
            window.patience_at(0, 1, 2, LEAST);
            window.arrived_at(lateness, 1);
            window.restart();
            assert_eq!(window.patience_at(lateness, 1, 2, LEAST), width);
        }
    }
}
