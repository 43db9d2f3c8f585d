//! The colours, dash patterns and arrowheads of diagrams. Message kinds remain distinguishable in greyscale.

use crate::arrows::Arrow;
use quorate_engine::MessagePurpose;
use quorate_engine::collections::ChunkSet;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::trace::Trace;

pub(crate) const TEXT_COLOUR: &str = "#1f2933";
/// The colour of secondary text.
pub(crate) const MUTED_COLOUR: &str = "#52606d";
/// The colour of the line of a node that is down.
pub(crate) const DOWN_COLOUR: &str = "#9aa5b1";
pub(crate) const FAULT_COLOUR: &str = "#c81e1e";
pub(crate) const STALL_COLOUR: &str = "#875a00";

/// The colours of message kinds: the colour-blind-safe palette of Okabe and Ito, darkened where it would be too faint on white.
const KIND_COLOURS: [&str; 7] = ["#0072b2", "#009473", "#d55e00", "#cc79a7", "#3a99d6", "#c08a00", "#5a2d82"];
/// Variants of [`KIND_COLOURS`] that are dark enough for text on white.
const KIND_TEXT_COLOURS: [&str; 7] = ["#0067a1", "#006e56", "#a84900", "#97416f", "#1c6ca0", "#7d5a00", "#5a2d82"];
const CLIENT_COLOUR: &str = "#6b7280";
/// SVG attributes: a solid line and two dash patterns.
const DASHES: [&str; 3] = ["", " stroke-dasharray=\"9 3\"", " stroke-dasharray=\"9 3 2 3\""];
/// The colours of role bands, as (fill, outline and label).
pub(crate) const ROLE_COLOURS: [(&str, &str); 3] = [("#f0e442", "#6b5d00"), ("#56b4e9", "#0b4f79"), ("#cc79a7", "#7d2a57")];

/// The colour and name of an operation's outcome.
pub(crate) fn outcome_style(status: OperationStatus) -> (&'static str, &'static str) {
    match status {
        OperationStatus::Ok => ("#2f855a", "ok"),
        OperationStatus::Refused => ("#d55e00", "refused"),
        OperationStatus::Unknown | OperationStatus::Unsent => ("#e69f00", "no answer"),
    }
}

/// How a message kind is drawn. The first nine kinds differ in arrowhead or dashes as well as in colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ArrowStyle {
    pub(crate) colour: &'static str,
    pub(crate) text_colour: &'static str,
    /// A `stroke-dasharray` attribute, or empty for a solid line.
    pub(crate) dashes: &'static str,
    pub(crate) head: ArrowHead,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ArrowHead {
    Filled,
    Hollow,
    Open,
}

const PLAIN_STYLE: ArrowStyle =
    ArrowStyle { colour: CLIENT_COLOUR, text_colour: MUTED_COLOUR, dashes: "", head: ArrowHead::Filled };

/// Returns a style for each message kind. Client messages and kinds that do not occur in `used` get a plain grey style.
pub(crate) fn arrow_styles<'a>(trace: &Trace, used: impl Iterator<Item = &'a Arrow>) -> Vec<ArrowStyle> {
    let used_kinds: ChunkSet<usize> = used.map(|arrow| arrow.kind).collect();
    let mut styles = vec![PLAIN_STYLE; trace.kinds.len()];
    assign_styles(trace, &mut styles, &|kind| used_kinds.contains(&kind));
    styles
}

/// Like [`arrow_styles`], but the unused kinds get the next styles, because steering may bring them about.
pub(crate) fn all_arrow_styles(trace: &Trace, used: &[Arrow]) -> Vec<ArrowStyle> {
    let mut styles = arrow_styles(trace, used.iter());
    assign_styles(trace, &mut styles, &|_| true);
    styles
}

fn assign_styles(trace: &Trace, styles: &mut [ArrowStyle], is_wanted: &dyn Fn(usize) -> bool) {
    let mut style_index = styles.iter().filter(|style| **style != PLAIN_STYLE).count();
    for (kind_index, (kind, style)) in trace.kinds.iter().zip(styles).enumerate() {
        if *style == PLAIN_STYLE && kind.role != MessagePurpose::Client && is_wanted(kind_index) {
            *style = ArrowStyle {
                colour: KIND_COLOURS[style_index % KIND_COLOURS.len()],
                text_colour: KIND_TEXT_COLOURS[style_index % KIND_TEXT_COLOURS.len()],
                dashes: DASHES[style_index / 3 % DASHES.len()],
                head: [ArrowHead::Filled, ArrowHead::Hollow, ArrowHead::Open][style_index % 3],
            };
            style_index += 1;
        }
    }
}
