//! Draws declared state: a mark where it changes, logs as rows of cells, and a table of the states at the end.

use super::{Diagram, MARGIN, WIDTH};
use crate::colours::{MUTED_COLOUR, TEXT_COLOUR};
use crate::describe::{separate_unit, shorten};
use crate::node_states::{changes, describe_change, known_until, states_at};
use crate::states::state_intervals;
use crate::svg::{Anchor, text_width, wrap_to_width};
use quorate_engine::collections::ChunkMap;
use quorate_engine::state::log::StateChange;
use quorate_engine::state::{Datum, State};
use quorate_engine::time::format_duration;

/// The variable that is drawn as cells.
pub(crate) const LOG: &str = "log";
const CELL_COLOURS: [&str; 6] = ["#e4e7eb", "#cfe8f7", "#fbe3b0", "#c8ebdd", "#f2d5e5", "#f7f2b0"];
const CELL_WIDTH: f64 = 17.0;
const CELL_HEIGHT: f64 = 14.0;
const CELLS_ON_LANE_MAX: usize = 12;
const CELLS_IN_TABLE_MAX: usize = 30;
const MARKS_MAX: usize = 120;
const ROWS_MAX: usize = 10;

/// The entries of the state's log, if each fits a cell.
fn cells_of(state: &State) -> Option<&[Datum]> {
    state.get(LOG).items().ok().filter(|items| items.iter().all(|item| matches!(item, Datum::Integer(0..100) | Datum::Opaque)))
}

impl Diagram<'_> {
    fn draw_cells(&mut self, (left, top): (f64, f64), cells: &[Datum]) {
        for (index, cell) in cells.iter().enumerate() {
            let (x, colour) =
                (left + index as f64 * CELL_WIDTH, CELL_COLOURS[cell.integer::<usize>().unwrap_or(0) % CELL_COLOURS.len()]);
            self.svg.rect(
                (x, top),
                (CELL_WIDTH, CELL_HEIGHT),
                colour,
                &format!(" stroke=\"{MUTED_COLOUR}\" stroke-width=\"0.6\""),
            );
            self.svg.text((x + CELL_WIDTH / 2.0, top + 11.0), &cell.to_string(), TEXT_COLOUR, 10, Anchor::Middle, "");
        }
    }

    /// A short log stands below its change, unless the next one takes the room.
    pub(super) fn mark_changes_of_state(&mut self) {
        let is_shown = |at, is_start: bool| {
            self.is_in_excerpt(at)
                || is_start && changes(self.trace).iter().all(|other| other.event.is_none() || other.at >= self.excerpt.from)
        };
        let shown = Vec::from_iter(
            changes(self.trace).iter().filter(|change| !change.state.is_empty() && is_shown(change.at, change.event.is_none())),
        );
        if shown.len() > MARKS_MAX || self.lanes.len() > ROWS_MAX {
            return;
        }
        let mut room_until = ChunkMap::new();
        let is_news = |change: &&StateChange| change.event.is_some() || !change.state.get(LOG).is_empty();
        for change in shown.into_iter().rev().filter(is_news) {
            let (x, Some(y)) = (self.x(change.at.max(self.excerpt.from)), self.y(change.node)) else { continue };
            self.svg.begin_tooltip_group(&format!("{} has {}", change.node, describe_change(&change.state)));
            self.svg.rect((x - 2.5, y - 2.5), (5.0, 5.0), "#ffffff", &format!(" stroke=\"{TEXT_COLOUR}\""));
            self.svg.end_tooltip_group();
            let Some(cells) = cells_of(&change.state).filter(|cells| (1..=CELLS_ON_LANE_MAX).contains(&cells.len())) else {
                continue;
            };
            let (right, limit) = (x + cells.len() as f64 * CELL_WIDTH, room_until.entry(change.node).or_insert(WIDTH));
            if right + 4.0 <= *limit {
                *limit = x;
                self.draw_cells((x, y + 10.0), cells);
                self.occupied.push((x, y + 10.0, right, y + 10.0 + CELL_HEIGHT));
            }
        }
    }

    /// Returns the new height of the picture.
    pub(super) fn draw_final_states(&mut self, top: f64) -> f64 {
        let until = self.excerpt.until;
        let mut states = states_at(self.trace, until);
        states.retain(|node, _| self.y(*node).is_some());
        if !(1..=ROWS_MAX).contains(&states.len()) || known_until(self.trace).is_some_and(|known| known <= until) {
            return top;
        }
        let longest = states.values().filter_map(cells_of).map(<[Datum]>::len).max().unwrap_or(0);
        let skipped = longest.saturating_sub(CELLS_IN_TABLE_MAX);
        let logs = if longest > 0 { format!(", with the logs from entry {}", skipped + 1) } else { String::new() };
        let heading = format!("State at {}{logs}", separate_unit(&format_duration(until.0.div_ceil(1_000) * 1_000)));
        self.svg.text((MARGIN, top + 10.0), &heading, TEXT_COLOUR, 13, Anchor::Start, " font-weight=\"600\"");
        let (mut y, left) = (top + 32.0, self.left + (longest - skipped) as f64 * CELL_WIDTH + 10.0);
        let intervals = state_intervals(self.trace, &self.lanes, self.excerpt.from, until);
        for (node, state) in states {
            self.svg.text((MARGIN, y), &format!("{node}:"), MUTED_COLOUR, 12, Anchor::Start, "");
            let cells = cells_of(&state);
            self.draw_cells((self.left, y - 11.0), cells.and_then(|cells| cells.get(skipped..)).unwrap_or_default());
            let rest = if cells.is_some() { state.with(LOG, Datum::Null) } else { state };
            let is_down = intervals.get(&node).and_then(|intervals| intervals.last()).is_some_and(|last| last.is_down);
            let rest = Some(format!("{rest:.6}")).filter(|text| !text.is_empty()).unwrap_or_else(|| "nothing".to_string());
            let text = shorten(&format!("{}{rest}", if is_down { "down; before its crash: " } else { "" }), 400);
            for line in wrap_to_width(&text, WIDTH - MARGIN - left, |text| text_width(text, 12)) {
                self.svg.text((left, y), &line, TEXT_COLOUR, 12, Anchor::Start, "");
                y += 18.0;
            }
        }
        y
    }
}
