//! Marks a critical path, or the messages that a cell of a table counts. All other messages are faint.

use super::labels::label_xs_along;
use super::{Diagram, draw};
use crate::RunInfo;
use crate::arrows::{Arrow, collect_arrows};
use crate::excerpt::{ARROWS_MAX, ArrowChoice, Excerpt};
use crate::svg::text_width;
use quorate_engine::collections::{ChunkSet, CompactSort};
use quorate_engine::trace::Trace;
use quorate_engine::{NodeId, OpId, Time};

const PATH_COLOUR: &str = "#f0508c";
const PATH_TEXT_COLOUR: &str = "#a3124d";
/// More unmarked messages would hide the marked ones, so none of them is drawn.
const FAINT_ARROWS_MAX: usize = 80;

pub struct Emphasis {
    pub title: String,
    /// Sentences for the subtitle.
    pub caption: String,
    pub marked: Marked,
}

pub enum Marked {
    Path(Vec<Segment>),
    /// So many messages of each kind, sent in this period. Those that `operation` has caused come first.
    Messages {
        period: (Time, Time),
        counts: Vec<(&'static str, u64)>,
        operation: Option<OpId>,
    },
}

/// A message if the nodes differ, and otherwise a wait.
pub struct Segment {
    pub start: (NodeId, Time),
    pub end: (NodeId, Time),
    /// The kind of a message, and when it was sent.
    pub message: Option<(String, Time)>,
    pub label: String,
}

/// Like [`super::svg`], but shows the marked part of the trace.
pub fn emphasised_svg(trace: &Trace, run_info: &RunInfo, emphasis: &Emphasis) -> String {
    draw(trace, collect_arrows(trace), run_info, None, None, Some(emphasis))
}

impl Emphasis {
    pub(super) fn segments(&self) -> &[Segment] {
        if let Marked::Path(segments) = &self.marked { segments } else { &[] }
    }

    /// The indices of the marked arrows.
    pub(super) fn select(&self, trace: &Trace, arrows: &[Arrow]) -> ChunkSet<usize> {
        let Marked::Messages { period: (from, until), counts, operation } = &self.marked else {
            return self.segments().iter().filter_map(|segment| arrow_of(trace, segment, arrows)).collect();
        };
        let mut marked = ChunkSet::new();
        for (name, count) in counts {
            let is_candidate = |arrow: &Arrow| {
                trace.kinds[arrow.kind].name == *name
                    && arrow.from.0.max(arrow.to.0) < trace.nodes
                    && !arrow.is_duplicate
                    && (from..=until).contains(&&arrow.sent_at)
            };
            let mut candidates: Vec<usize> = (0..arrows.len()).filter(|index| is_candidate(&arrows[*index])).collect();
            candidates.compact_sort_by_key(|index| (trace.events[arrows[*index].event].operation != *operation, *index));
            marked.extend(candidates.into_iter().take(*count as usize));
        }
        marked
    }

    /// The period of the path, or of the first marked messages and their operation. `None` if nothing is marked.
    pub(super) fn excerpt(&self, trace: &Trace, arrows: &[Arrow], marked: &ChunkSet<usize>) -> Option<Excerpt> {
        let mut arrow_indices: Vec<usize> = marked.iter().copied().collect();
        let mut times: Vec<Time> = self.segments().iter().flat_map(|segment| [segment.start.1, segment.end.1]).collect();
        let mut focus_name = "the critical path";
        if let Marked::Messages { operation, .. } = self.marked {
            let count_max = if operation.is_some() { 10 * ARROWS_MAX } else { ARROWS_MAX };
            focus_name = if marked.len() > count_max { "the first counted messages" } else { "the counted messages" };
            arrow_indices.truncate(count_max);
            times.extend(arrow_indices.iter().flat_map(|index| [arrows[*index].sent_at, arrows[*index].ended_at]));
            let measured = trace.operations.iter().filter(|other| Some(other.id) == operation);
            times.extend(measured.flat_map(|operation| [Some(operation.invoked), operation.completed]).flatten());
        }
        let (from, until) = (*times.iter().min()?, *times.iter().max()?);
        let is_shown = |index: &usize| arrows[*index].ended_at >= from && arrows[*index].sent_at <= until;
        let others: Vec<usize> = (0..arrows.len()).filter(|index| is_shown(index) && !marked.contains(index)).collect();
        if others.len() <= FAINT_ARROWS_MAX {
            arrow_indices.splice(..0, others);
        }
        (from < until).then_some(Excerpt {
            from,
            until,
            arrow_indices,
            focus_name: Some(focus_name),
            choice: ArrowChoice::Nearest,
        })
    }
}

/// The arrow of a message also spans its queues, so it may be longer than the segment.
fn arrow_of(trace: &Trace, segment: &Segment, arrows: &[Arrow]) -> Option<usize> {
    let (kind, sent_at) = segment.message.as_ref().map(|(kind, at)| (kind.as_str(), *at))?;
    let first = arrows.partition_point(|arrow| arrow.sent_at < sent_at);
    let mut simultaneous = (first..arrows.len()).take_while(|index| arrows[*index].sent_at == sent_at);
    simultaneous.find(|index| {
        let arrow = &arrows[*index];
        (arrow.from, arrow.to, trace.kinds[arrow.kind].name, arrow.loss) == (segment.start.0, segment.end.0, kind, None)
            && arrow.ended_at >= segment.end.1
    })
}

/// Shortens the arrows of the path to their flights, because their time in queues is marked on the lines of the nodes.
pub(super) fn align_arrows(trace: &Trace, segments: &[Segment], arrows: &mut [Arrow]) {
    let found: Vec<_> = segments.iter().filter_map(|segment| Some((arrow_of(trace, segment, arrows)?, segment))).collect();
    for (index, segment) in found {
        (arrows[index].sent_at, arrows[index].ended_at) = (segment.start.1, segment.end.1);
    }
}

impl Diagram<'_> {
    /// Draws a band along the path, and labels its items, the longest first.
    pub(super) fn draw_path(&mut self, segments: &[Segment]) {
        let mut segments: Vec<&Segment> = segments.iter().collect();
        segments.compact_sort_by_key(|segment| std::cmp::Reverse(segment.end.1.since(segment.start.1)));
        for Segment { start, end, label, .. } in segments {
            let (Some(y1), Some(y2)) = (self.y(start.0), self.y(end.0)) else { continue };
            let (x1, x2) = (self.x(start.1), self.x(end.1));
            self.svg.begin_tooltip_group(label);
            // A wait must stay visible behind the bar of an operation.
            let thickness = if start.0 == end.0 { (self.spacing / 2.0).min(22.0) } else { 10.0 };
            self.svg.line((x1, y1), (x2, y2), PATH_COLOUR, thickness, " opacity=\"0.4\"");
            self.svg.end_tooltip_group();
            let width = text_width(label, 12);
            let positions = if start.0 == end.0 {
                let xs = [(x1 + x2 - width) / 2.0].into_iter().chain(label_xs_along(x1, x2 - x1 - width));
                xs.flat_map(|x| [(x, y1 + 25.0), (x, y1 - 16.0), (x, y1 + 39.0)]).collect()
            } else {
                self.positions_beside(&((x1, y1), (x2, y2)), (width + 8.0, 18.0))
            };
            self.add_label(&positions, label, PATH_TEXT_COLOUR);
        }
    }
}
