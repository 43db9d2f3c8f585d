//! Draws the space-time diagram: each node has a horizontal line (its lane), time runs left to right, and each message is an
//! arrow. Roles appear as bands, long gaps are compressed, and the legend counts messages by kind.

pub(crate) mod contents;
pub mod emphasis;
mod faults;
mod labels;
mod legend;
mod messages;
mod nodes;
pub mod operations;
mod overview;
mod stalls;
mod time;
pub(crate) mod variables;

use crate::arrows::{Arrow, collect_arrows};
use crate::axis::{Axis, Period};
use crate::colours::{MUTED_COLOUR, TEXT_COLOUR};
use crate::describe::{format_period, format_rounded_duration, shorten};
use crate::evidence::{Evidence, select_evidence};
use crate::excerpt::{ArrowChoice, Excerpt, choose_excerpt};
use crate::lanes::{choose_replicas, order_lanes, partition_bars};
use crate::node_states::role_name;
use crate::program::focus::{failure_point, named_operations};
use crate::program::{describe_clocks, has_programs, widest_gap};
use crate::states::{has_epoch, highlighted_roles, is_status_change, state_labels};
use crate::svg::{Anchor, Svg, bold_text_width, text_width, wrap_to_width};
use crate::twins::{original_of, with_twin_lanes};
use crate::words::without_debug_text;
use crate::{RunInfo, node_name, with_reported_violations};
use emphasis::{Emphasis, align_arrows};
pub(crate) use faults::is_drawn_elsewhere;
use labels::{Label, TextBox};
use nodes::StateTag;
use overview::View;
pub use overview::overview_svg;
use quorate_check::visible::one_line;
use quorate_engine::collections::{ChunkMap, ChunkSet};
use quorate_engine::time::Nanos;
use quorate_engine::trace::{Trace, TraceEventKind, TracedOperation};
use quorate_engine::{NodeId, PropertyViolation, Time};

/// The width of the diagram in pixels.
const WIDTH: f64 = 1200.0;
/// The left and right margin, in pixels.
const MARGIN: f64 = 24.0;
/// The width of the title and of other lines of text.
const TEXT_WIDTH: f64 = WIDTH - 2.0 * MARGIN;
/// The number of characters from which the details of a title move to the subtitle.
const TITLE_LENGTH_MAX: usize = 108;
const ROLE_LENGTH_MAX: usize = 14;

/// The maximum number of clients that get a lane each. With more clients, all share a single line.
pub(crate) const CLIENT_LANES_MAX: usize = 4;

struct Diagram<'a> {
    trace: &'a Trace,
    /// The operations of programs that the evidence of a failure names.
    named_operations: Vec<&'a TracedOperation>,
    /// The time range and the messages to show.
    excerpt: Excerpt,
    arrows: Vec<Arrow>,
    /// The nodes that have a lane, from top to bottom.
    lanes: Vec<NodeId>,
    /// The index of each node in `lanes`.
    lane_indices: ChunkMap<NodeId, usize>,
    /// Whether clients run on the same machines as their replicas, so that their messages take no time.
    has_local_clients: bool,
    axis: Axis,
    /// The y coordinate of the top lane.
    top: f64,
    /// The vertical distance between lanes, in pixels.
    spacing: f64,
    /// The x coordinate at which the lanes begin.
    left: f64,
    svg: Svg,
    /// Whether lanes are coloured by replicated state.
    shows_states: bool,
    /// Whether messages that had no effect are faint.
    fades_messages: bool,
    /// If set, all other arrows are faint.
    marked_arrows: Option<ChunkSet<usize>>,
    /// The queued labels, which are drawn after everything else.
    labels: Vec<Label>,
    /// The queued states, which are drawn after the messages.
    state_tags: Vec<StateTag>,
    /// The labels of compressed periods, as (centre x, baseline y, text). They are dropped if they overlap another label.
    idle_labels: Vec<(f64, f64, String)>,
    /// The boxes of the states on the lines, which labels must not cover.
    occupied: Vec<TextBox>,
    /// The lines of the messages, bars and marks drawn so far, which label placement avoids.
    drawn_lines: Vec<Line>,
    /// The message lines with the index of their arrow, for placing the labels of messages.
    arrow_lines: Vec<(usize, Line)>,
    /// Messages with a negative answer whose labels found no room. The legend names them.
    unlabelled_refusals: Vec<String>,
}

type Line = ((f64, f64), (f64, f64));

/// Draws the diagram of a trace as SVG.
pub fn svg(trace: &Trace, run_info: &RunInfo) -> String {
    let trace = &*with_reported_violations(trace, run_info);
    let arrows = collect_arrows(trace);
    match select_evidence(trace, &arrows) {
        Some(evidence) => draw(&evidence.trace, collect_arrows(&evidence.trace), run_info, Some(&evidence), None, None),
        None => draw(trace, arrows, run_info, None, None, None),
    }
}

/// Draws a trace. If `evidence` is given, `trace` contains only the events that explain the violation. `view` is given for an
/// overview.
fn draw(
    trace: &Trace,
    mut arrows: Vec<Arrow>,
    run_info: &RunInfo,
    evidence: Option<&Evidence>,
    view: Option<&View<'_>>,
    emphasis: Option<&Emphasis>,
) -> String {
    let is_client = |node: NodeId| node.0 >= trace.nodes;
    let path = emphasis.map_or(&[][..], Emphasis::segments);
    let path_clients: ChunkSet<NodeId> =
        path.iter().flat_map(|segment| [segment.start.0, segment.end.0]).filter(|node| is_client(*node)).collect();
    let has_local_clients = path_clients.is_empty() && has_local_clients(trace, &arrows);
    let mut clients: ChunkSet<NodeId> = trace.operations.iter().map(|operation| NodeId(trace.nodes + operation.client)).collect();
    if has_local_clients || clients.len() > CLIENT_LANES_MAX {
        clients.clear();
        arrows.retain(|arrow| !is_client(arrow.from) && !is_client(arrow.to));
    }
    if !path.is_empty() {
        clients.extend(path_clients);
        arrows.retain(|arrow| [arrow.from, arrow.to].iter().all(|node| !is_client(*node) || clients.contains(node)));
    }
    let replicas = choose_replicas(trace, &arrows);
    arrows.retain(|arrow| [arrow.from, arrow.to].iter().all(|node| is_client(*node) || replicas.nodes.contains(node)));
    let marked_arrows = emphasis.map(|emphasis| emphasis.select(trace, &arrows));
    align_arrows(trace, path, &mut arrows);
    let marked_excerpt =
        emphasis.zip(marked_arrows.as_ref()).and_then(|(emphasis, marked)| emphasis.excerpt(trace, &arrows, marked));
    let excerpt = marked_excerpt.or_else(|| Some(view?.excerpt.clone())).unwrap_or_else(|| choose_excerpt(trace, &arrows));
    let partitions = partition_bars(trace, excerpt.from, excerpt.until);
    let lanes = order_lanes(trace, &clients, &replicas.nodes, partitions.first(), excerpt.from);
    let lanes = with_twin_lanes(trace, lanes, excerpt.from, excerpt.until);
    let spacing = match lanes.len() {
        0..=4 => 92.0,
        5..=8 => 66.0,
        9..=14 => 46.0,
        15..=30 => 26.0,
        _ => (900.0 / lanes.len() as f64).max(3.0),
    };
    // With many clients, one line above the replicas shows all operations.
    let shared_line_height = if has_local_clients || !clients.is_empty() || trace.operations.is_empty() { 0.0 } else { 56.0 };
    let names = lanes.iter().map(|node| node_name(trace, *node)).chain((shared_line_height > 0.0).then(|| "clients".to_string()));
    let names = names.chain(lanes.iter().filter_map(|node| role_name(trace, *node)).map(|role| shorten(role, ROLE_LENGTH_MAX)));
    let left = MARGIN + names.map(|name| bold_text_width(&name, 13)).fold(30.0, f64::max) + 16.0;
    let shows_states = !state_labels(trace, excerpt.until).is_empty();
    let mut times = drawn_times(trace, &excerpt, &arrows, shared_line_height > 0.0);
    times.extend(view.into_iter().flat_map(View::times));
    times.extend(path.iter().map(|segment| segment.end.1));
    let roles = view.map_or_else(|| highlighted_roles(trace, excerpt.from, excerpt.until), |view| view.leaders.clone());
    let axis = match has_programs(trace) {
        true => {
            let gap_max = if view.is_some() { overview::WIDEST_GAP } else { widest_gap(trace, &arrows) };
            Axis::not_to_scale(times, gap_max, left + 10.0, WIDTH - MARGIN - 10.0)
        }
        false => {
            let delivered = excerpt.arrow_indices.iter().map(|index| &arrows[*index]).filter(|arrow| arrow.loss.is_none());
            let flights: Vec<Period> = delivered.map(|arrow| (arrow.sent_at, arrow.ended_at)).collect();
            let waits = if path.is_empty() { waits(trace) } else { vec![(excerpt.from, excerpt.until)] };
            Axis::new(times, &flights, &waits, left + 10.0, WIDTH - MARGIN - 10.0)
        }
    };
    let mut diagram = Diagram {
        trace,
        named_operations: named_operations(trace),
        axis,
        excerpt,
        arrows,
        lane_indices: lanes.iter().enumerate().map(|(lane, node)| (*node, lane)).collect(),
        lanes,
        has_local_clients,
        // An overview has labels of overlapping operations above its top lane.
        top: if view.is_some() { 128.0 } else { 112.0 } + shared_line_height,
        spacing,
        left,
        svg: Svg::default(),
        shows_states,
        fades_messages: shows_states && evidence.is_none() && emphasis.is_none(),
        marked_arrows,
        labels: Vec::new(),
        state_tags: Vec::new(),
        idle_labels: Vec::new(),
        occupied: Vec::new(),
        drawn_lines: Vec::new(),
        arrow_lines: Vec::new(),
        unlabelled_refusals: Vec::new(),
    };
    let (mut title, mut subtitle) = diagram.describe(run_info, evidence);
    if let Some(emphasis) = emphasis {
        (title, subtitle) = (emphasis.title.clone(), format!("{subtitle} {}", emphasis.caption));
    }
    subtitle.extend(view.iter().flat_map(|view| &view.scope).map(|sentence| format!(" {sentence}.")));
    subtitle.extend(replicas.note.map(|note| format!(" {note}.")));
    // Long evidence moves to the subtitle, which wraps.
    let first_part = title.split_once("; ").filter(|(headline, _)| headline.chars().count() <= TITLE_LENGTH_MAX);
    if emphasis.is_none()
        && title.chars().count() > TITLE_LENGTH_MAX
        && let Some((headline, details)) = first_part.or(title.split_once(": "))
    {
        (title, subtitle) = (headline.to_string(), format!("{}. {subtitle}", shorten(details, 3 * TITLE_LENGTH_MAX)));
    }
    let title_size = if bold_text_width(&title, 18) <= TEXT_WIDTH { 18 } else { 16 };
    let mut baseline = 34.0;
    for title_line in wrap_to_width(&shorten(&title, 2 * TITLE_LENGTH_MAX), TEXT_WIDTH, |text| bold_text_width(text, title_size))
    {
        diagram.svg.text((MARGIN, baseline), &title_line, TEXT_COLOUR, title_size, Anchor::Start, " font-weight=\"600\"");
        baseline += 22.0;
    }
    for subtitle_line in wrap(&subtitle, 13) {
        diagram.svg.text((MARGIN, baseline), &subtitle_line, MUTED_COLOUR, 13, Anchor::Start, "");
        baseline += 17.0;
    }
    diagram.top += baseline - 73.0;
    let bottom = diagram.top + diagram.spacing * (diagram.lanes.len().max(1) - 1) as f64;
    let axis_bottom = diagram.draw_time_axis(bottom);
    diagram.label_facts();
    diagram.draw_roles(&roles);
    diagram.draw_node_lines();
    diagram.draw_path(path);
    if shared_line_height > 0.0 {
        diagram.draw_shared_client_line();
    }
    diagram.draw_partitions(&partitions);
    diagram.draw_stalls();
    diagram.draw_messages(&partitions);
    diagram.mark_changes_of_state();
    diagram.draw_state_tags();
    diagram.draw_faults();
    diagram.draw_operations();
    diagram.label_partition(&partitions);
    diagram.draw_events(bottom);
    view.iter().for_each(|view| diagram.draw_marks(view));
    let failure = view.map_or_else(|| failure_point(trace, &diagram.named_operations), |view| view.failure);
    if let (Some((at, node)), Some((check, _))) = (failure, run_info.failures.first()) {
        diagram.draw_violation(at, node, check, bottom);
    }
    diagram.mark_facts();
    if path.is_empty() {
        diagram.label_messages();
    }
    diagram.draw_labels();
    let height = diagram.draw_legend(axis_bottom + 26.0, shared_line_height > 0.0);
    let height = view.map_or(height, |view| diagram.list_marks(view, height));
    let height = diagram.draw_final_states(height);
    diagram.svg.finish(WIDTH, height, &title, &subtitle)
}

/// Returns a title that says what happened, and a subtitle that identifies the protocol, scenario and seed.
pub(crate) fn describe_run(trace: &Trace, run_info: &RunInfo) -> (String, String) {
    let first_violation = trace.events.iter().find_map(|event| match event.kind {
        TraceEventKind::Violation(violation) => Some(trace.violation(violation)),
        _ => None,
    });
    let title = match (first_violation, run_info.failures.first()) {
        (Some(PropertyViolation { property, evidence }), _) => {
            format!("{property} is violated: {}", headline(trace, evidence))
        }
        (_, Some((check, evidence))) => format!("{check} fails: {}", headline(trace, evidence)),
        _ if run_info.summary.is_empty() => run_info.name.clone(),
        _ => run_info.summary.trim_end_matches('.').to_string(),
    };
    (title, format!("{}, {}, seed {}.", run_info.protocol, run_info.name, run_info.seed))
}

/// The evidence of a failure for a title. Of a program's, this is the first line and either the cycle of transactions or the last
/// quoted line, which has the error if there is one.
fn headline(trace: &Trace, evidence: &str) -> String {
    if !has_programs(trace) {
        return without_debug_text(evidence);
    }
    let mut lines = evidence.lines();
    let first = lines.next().unwrap_or("");
    let detail = if trace.first_violation().is_some() { lines.last() } else { lines.next().filter(|line| is_cycle(line)) };
    let detail = detail.map_or(String::new(), |line| format!(": {}", line.trim_start_matches([' ', '|'])));
    one_line(&format!("{}{detail}", first.trim_end_matches(['.', ':']))).into_owned()
}

/// Whether clients run on the same machines as their replicas, so that their messages take no time.
pub(crate) fn has_local_clients(trace: &Trace, arrows: &[Arrow]) -> bool {
    let mut client_arrows = arrows.iter().filter(|arrow| arrow.from.0 >= trace.nodes || arrow.to.0 >= trace.nodes);
    client_arrows.all(|arrow| arrow.sent_at == arrow.ended_at)
}

/// Returns the times at which something is drawn. `has_shared_line` is true if all clients share one line.
pub(crate) fn drawn_times(trace: &Trace, excerpt: &Excerpt, arrows: &[Arrow], has_shared_line: bool) -> Vec<Time> {
    let mut times: Vec<Time> = vec![excerpt.from, excerpt.until];
    times.extend(excerpt.arrow_indices.iter().flat_map(|index| [arrows[*index].sent_at, arrows[*index].ended_at]));
    times.extend(trace.faults.iter().map(|(at, _)| *at));
    let is_drawn = |kind: &TraceEventKind| is_status_change(kind) || matches!(kind, TraceEventKind::Violation(_));
    times.extend(trace.events.iter().filter(|event| is_drawn(&event.kind)).map(|event| event.at));
    times.extend(highlighted_roles(trace, excerpt.from, excerpt.until).into_iter().flat_map(|(_, _, from, until)| [from, until]));
    if !has_shared_line {
        let is_selected = |node: NodeId| trace.selection.nodes.as_ref().is_none_or(|nodes| nodes.contains(node));
        let shown_operations = trace.operations.iter().filter(|operation| is_selected(operation.to));
        times.extend(shown_operations.flat_map(|operation| [Some(operation.invoked), trace.end_of(operation)]).flatten());
    }
    times.retain(|at| (excerpt.from..=excerpt.until).contains(at));
    times
}

/// The periods whose length matters to a reader: those of operations, the time from the first fault on, and all of a failing run.
fn waits(trace: &Trace) -> Vec<Period> {
    let operations = trace.operations.iter().map(|operation| (operation.invoked, trace.end_of(operation).unwrap_or(Time::NEVER)));
    let first_fault = trace.faults.first().map(|(at, _)| *at);
    let trouble_since = trace.first_violation().map(|_| Time::ZERO).or(first_fault);
    trouble_since.map(|since| (since, Time::NEVER)).into_iter().chain(operations).collect()
}

impl Diagram<'_> {
    /// The horizontal position of a time.
    fn x(&self, at: Time) -> f64 {
        self.axis.x(at)
    }

    /// The vertical position of a node's line, if it has one.
    fn y(&self, node: NodeId) -> Option<f64> {
        Some(self.top + self.spacing * *self.lane_indices.get(&node)? as f64)
    }

    fn is_in_excerpt(&self, at: Time) -> bool {
        (self.excerpt.from..=self.excerpt.until).contains(&at)
    }

    /// Returns the title, and a subtitle that states which part of the run is shown.
    fn describe(&self, run_info: &RunInfo, evidence: Option<&Evidence>) -> (String, String) {
        let (title, run_description) = describe_run(self.trace, run_info);
        let mut sentences = vec![run_description.trim_end_matches('.').to_string()];
        // By role, and by whether it outlasts the picture.
        let mut longest_roles: ChunkMap<(&str, bool), (ChunkSet<NodeId>, Nanos)> = ChunkMap::new();
        for (node, state, from, until) in highlighted_roles(self.trace, self.excerpt.from, self.excerpt.until + 1) {
            let is_cut_off = until > self.excerpt.until;
            // The duration of a role that lasts throughout would only be that of the excerpt.
            if !has_epoch(&state) && from < self.excerpt.until && (from, is_cut_off) != (self.excerpt.from, true) {
                let (nodes, longest) = longest_roles.entry((state.role, is_cut_off)).or_default();
                nodes.insert(node);
                *longest = until.since(from).max(*longest);
            }
        }
        for ((role, is_cut_off), (nodes, longest)) in longest_roles {
            let names: Vec<String> = nodes.iter().take(6).map(|node| node_name(self.trace, *node)).collect();
            let suffix = if nodes.len() > names.len() { " and others" } else { "" };
            let (names, longest) = (names.join(", "), format_rounded_duration(longest));
            let duration = if is_cut_off { "until the end of the picture".to_string() } else { format!("for up to {longest}") };
            sentences.push(format!("{names}{suffix}: {role} {duration}"));
        }
        let twins = self.lanes.iter().filter_map(|lane| Some((original_of(*lane)?, node_name(self.trace, *lane))));
        sentences.extend(
            twins.take(3).map(|(original, twin)| format!("{twin} is a second copy of {original}, with the same identity")),
        );
        let (from, until) = (self.excerpt.from, self.excerpt.until);
        let ended = format_rounded_duration(self.trace.ended.0);
        let period = self.excerpt.focus_name.map(|name| format!("{} of {ended}, around {name}", format_period(from.0, until.0)));
        let mut scope: Vec<String> = period.into_iter().collect();
        let message_count = self.arrows.iter().filter(|arrow| arrow.ended_at >= from && arrow.sent_at <= until).count();
        let shown_count = self.excerpt.arrow_indices.len();
        if let Some(evidence) = evidence {
            let shown_arrows = self.arrows.iter().filter(|arrow| !arrow.is_duplicate);
            if has_programs(self.trace) {
                let shown_count = shown_arrows.filter(|arrow| arrow.from.0.max(arrow.to.0) < self.trace.nodes).count();
                scope = vec![format!("{} of {ended}, up to the failure", format_period(from.0, until.0))];
                let selection = format!("the {shown_count} of {} messages that bear most on it", evidence.message_count);
                scope.extend((shown_count < evidence.message_count).then_some(selection));
            } else {
                scope.push(format!("the {} of {} messages that led to it", shown_arrows.count(), evidence.message_count));
            }
            if !evidence.uninvolved_nodes.is_empty() {
                let node_names: Vec<String> =
                    evidence.uninvolved_nodes.iter().take(6).map(|node| node_name(self.trace, *node)).collect();
                let suffix = if evidence.uninvolved_nodes.len() > node_names.len() { " and others" } else { "" };
                scope.push(format!("without {}{suffix}", node_names.join(", ")));
            }
        } else if shown_count < message_count && self.excerpt.choice == ArrowChoice::Causes {
            scope.push(match has_programs(self.trace) {
                true => format!("{shown_count} of {message_count} messages"),
                false => format!("{shown_count} of {message_count} messages, chiefly those that led to a change"),
            });
        } else if shown_count < message_count && self.excerpt.choice == ArrowChoice::Nearest {
            scope.push(format!("{shown_count} of {message_count} messages"));
        }
        if !scope.is_empty() {
            sentences.push(format!("Shown: {}", scope.join("; ")));
        }
        if has_programs(self.trace) {
            sentences.push("Time is not to scale".to_string());
            sentences.extend(describe_clocks(self.trace));
        }
        if self.trace.omitted_events > 0 {
            sentences.push(format!("{} events were not recorded", self.trace.omitted_events));
        }
        (title, format!("{}.", sentences.join(". ")))
    }
}

/// Breaks a text into lines that fit between the margins.
fn wrap(text: &str, size: u32) -> Vec<String> {
    wrap_to_width(text, TEXT_WIDTH, |text| text_width(text, size))
}

/// Whether a line of evidence is a cycle of transactions.
fn is_cycle(line: &str) -> bool {
    line.contains(" -> ")
}
