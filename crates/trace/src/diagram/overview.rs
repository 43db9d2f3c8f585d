//! Draws the overview of a run of servers. It has no messages. Notes and log lines are numbered marks, with their words in a list
//! below.

use super::{Diagram, MARGIN, TEXT_WIDTH, WIDTH, draw};
use crate::colours::{FAULT_COLOUR, MUTED_COLOUR, TEXT_COLOUR};
use crate::describe::{format_period, format_rounded_duration, separate_unit};
use crate::excerpt::{ArrowChoice, Excerpt};
use crate::overview::{Overview, Remark, RemarkKind};
use crate::program::focus::named_operations;
use crate::svg::{Anchor, bold_text_width, text_width, wrap_to_width};
use crate::{RunInfo, node_name};
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_engine::fault::Fault;
use quorate_engine::state_summary::StateSummary;
use quorate_engine::time::{MILLISECOND, Nanos, format_duration};
use quorate_engine::{NodeId, Time};

/// With more operations before its failure, a run is shown only from the last faults before the evidence, and with the
/// operations that are nearest to the evidence.
const OPERATIONS_MAX: usize = 12;

const NOTES_MAX: usize = 12;
const MARK_RADIUS: f64 = 8.0;

/// The duration from which gaps between events all have the same width.
pub(super) const WIDEST_GAP: Nanos = 300 * MILLISECOND;

/// What a diagram shows of an overview.
pub(super) struct View<'o> {
    pub(super) excerpt: Excerpt,
    pub(super) failure: Option<(Time, NodeId)>,
    /// As (node, role, from, until).
    pub(super) leaders: Vec<(NodeId, StateSummary, Time, Time)>,
    /// Sentences for the subtitle.
    pub(super) scope: Vec<String>,
    marks: Vec<&'o Remark>,
}

/// Like [`super::svg`], but with log lines and leaders in the place of packets.
pub fn overview_svg(overview: &Overview, run_info: &RunInfo) -> String {
    let (mut trace, until) = (overview.trace.clone(), overview.until);
    let is_chosen = trace.selection.from > Time::ZERO || trace.selection.until != Time::NEVER;
    let is_short = trace.operations.iter().filter(|operation| operation.invoked <= until).count() <= OPERATIONS_MAX;
    let from = if is_chosen || is_short { trace.selection.from } else { overview.trouble_since };
    let mut scope = vec![format!("Shown: {} of {}", format_period(from.0, until.0), format_rounded_duration(trace.ended.0))];
    trace.operations.retain(|operation| operation.invoked <= until && operation.completed.unwrap_or(operation.invoked) >= from);
    let named = named_operations(&overview.trace);
    if !is_chosen && trace.operations.len() > OPERATIONS_MAX && !named.is_empty() {
        let count = trace.operations.len();
        trace.operations.compact_sort_by_key(|operation| {
            named.iter().map(|other| (other.id != operation.id, other.invoked.0.abs_diff(operation.invoked.0))).min()
        });
        trace.operations.truncate(OPERATIONS_MAX);
        trace.operations.compact_sort_by_key(|operation| operation.id);
        scope[0] += &format!(", with the {OPERATIONS_MAX} of {count} operations that are nearest to the evidence");
    }
    let is_marked =
        |remark: &&Remark| matches!(remark.kind, RemarkKind::Note | RemarkKind::Log) && (from..=until).contains(&remark.at);
    let mut marks: Vec<&Remark> = overview.remarks.iter().filter(is_marked).collect();
    let notes: Vec<usize> = marks.iter().filter(|mark| mark.kind == RemarkKind::Note).map(|note| note.order).collect();
    if notes.len() > NOTES_MAX {
        // The first notes are nearest to the cause, and the last ones to the failure.
        let left_out = notes[NOTES_MAX / 2]..notes[notes.len() - NOTES_MAX / 2];
        marks.retain(|mark| mark.kind != RemarkKind::Note || !left_out.contains(&mark.order));
        scope.push(format!("{} notes are left out", notes.len() - NOTES_MAX));
    }
    scope.push("--packets draws the packets instead of the log".to_string());
    let excerpt = Excerpt { from, until, arrow_indices: Vec::new(), focus_name: None, choice: ArrowChoice::All };
    let view = View { excerpt, failure: overview.failure, leaders: leaders(overview, from), scope, marks };
    draw(&trace, Vec::new(), run_info, None, Some(&view), None)
}

/// A node leads until it resigns or crashes, even if another has been elected.
fn leaders(overview: &Overview, from: Time) -> Vec<(NodeId, StateSummary, Time, Time)> {
    let role = StateSummary::new("leader", []).highlighted_if(true);
    let (mut periods, mut busy_until) = (Vec::new(), ChunkMap::new());
    for (index, Remark { at, node, .. }) in
        overview.remarks.iter().enumerate().filter(|(_, remark)| remark.kind == RemarkKind::Elected)
    {
        let resignation =
            overview.remarks[index..].iter().find(|later| later.node == *node && later.kind == RemarkKind::Resigned);
        let is_crash = |fault: &Fault| matches!(fault, Fault::Crash(nodes, _) | Fault::Leave(nodes) if nodes.contains(*node));
        let crash = overview.trace.faults.iter().find(|(fault_at, fault)| fault_at > at && is_crash(fault));
        let ends = resignation.map(|remark| remark.at).into_iter().chain(crash.map(|(at, _)| *at));
        let until = ends.fold(overview.until, Time::min);
        if from.max(*at) < until && busy_until.insert(*node, until) != Some(until) {
            periods.push((*node, role, from.max(*at), until));
        }
    }
    periods
}

impl View<'_> {
    pub(super) fn times(&self) -> impl Iterator<Item = Time> {
        self.marks.iter().map(|mark| mark.at).chain(self.leaders.iter().flat_map(|(.., from, until)| [*from, *until]))
    }
}

fn colour_of(mark: &Remark) -> &'static str {
    if mark.kind == RemarkKind::Note { FAULT_COLOUR } else { MUTED_COLOUR }
}

impl Diagram<'_> {
    /// Draws the marks below their nodes' lines. A mark that would cover the previous one moves to the right.
    pub(super) fn draw_marks(&mut self, view: &View<'_>) {
        const DISTANCE: f64 = 2.0 * MARK_RADIUS + 2.0;
        let mut last_xs: ChunkMap<NodeId, f64> = ChunkMap::new();
        for (index, mark) in view.marks.iter().enumerate() {
            let (x, Some(y)) = (self.x(mark.at), self.y(mark.node)) else { continue };
            let later_count = view.marks[index + 1..].iter().filter(|later| later.node == mark.node).count();
            let x_max = WIDTH - MARGIN - DISTANCE * later_count as f64;
            let centre = (last_xs.get(&mark.node).map_or(x, |last| x.max(last + DISTANCE)).min(x_max), y + 20.0);
            last_xs.insert(mark.node, centre.0);
            self.svg.line((x, y), centre, colour_of(mark), 1.0, "");
            self.svg.begin_tooltip_group(&mark.words);
            self.draw_number(centre, index + 1, colour_of(mark));
            self.svg.end_tooltip_group();
            self.occupied.push((centre.0 - MARK_RADIUS, centre.1 - MARK_RADIUS, centre.0 + MARK_RADIUS, centre.1 + MARK_RADIUS));
        }
    }

    fn draw_number(&mut self, (x, y): (f64, f64), number: usize, colour: &str) {
        self.svg.circle((x, y), MARK_RADIUS, &format!(" fill=\"#ffffff\" stroke=\"{colour}\""));
        self.svg.text((x, y + 3.5), &number.to_string(), colour, 10, Anchor::Middle, "");
    }

    /// Lists the words of the marks from `top` on. Returns the height of the whole diagram.
    pub(super) fn list_marks(&mut self, view: &View<'_>, top: f64) -> f64 {
        let names: Vec<String> = view.marks.iter().map(|mark| node_name(self.trace, mark.node)).collect();
        let (time_x, name_x) = (MARGIN + 24.0, MARGIN + 100.0);
        let words_x = name_x + names.iter().map(|name| bold_text_width(name, 12)).fold(0.0, f64::max) + 8.0;
        let mut y = top;
        for (index, (mark, name)) in view.marks.iter().zip(&names).enumerate() {
            self.draw_number((MARGIN + MARK_RADIUS, y - 4.0), index + 1, colour_of(mark));
            let time = separate_unit(&format_duration(mark.at.0 / MILLISECOND * MILLISECOND));
            self.svg.text((time_x, y), &time, MUTED_COLOUR, 12, Anchor::Start, "");
            self.svg.text((name_x, y), name, TEXT_COLOUR, 12, Anchor::Start, " font-weight=\"600\"");
            for line in wrap_to_width(&mark.words, TEXT_WIDTH + MARGIN - words_x, |text| text_width(text, 12)) {
                self.svg.text((words_x, y), &line, TEXT_COLOUR, 12, Anchor::Start, "");
                y += 19.0;
            }
        }
        y
    }
}
