//! Colours, dash patterns and markers. The colours are the colour-blind-safe palette of Okabe and Ito. Dashes and markers keep
//! series distinguishable in greyscale. In dark mode, CSS swaps each colour for its counterpart.

/// An sRGB colour as (red, green, blue).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Colour(pub(crate) u8, pub(crate) u8, pub(crate) u8);

/// A colour on light pages with its replacement on dark pages.
struct ThemedColour {
    light: Colour,
    dark: &'static str,
}

const fn themed(red: u8, green: u8, blue: u8, dark: &'static str) -> ThemedColour {
    ThemedColour { light: Colour(red, green, blue), dark }
}

/// The colours of series: blue, vermilion, bluish green, reddish purple, orange, sky blue.
const SERIES_COLOURS: [ThemedColour; 6] = [
    themed(0x00, 0x72, 0xb2, "#4DA9E8"),
    themed(0xd5, 0x5e, 0x00, "#FF8B3D"),
    themed(0x00, 0x9e, 0x73, "#33C9A0"),
    themed(0xcc, 0x79, 0xa7, "#EBA0CB"),
    themed(0xe6, 0x9f, 0x00, "#FFC233"),
    themed(0x56, 0xb4, 0xe9, "#A6DBFA"),
];
/// The colours of everything else, in the order of the constants below.
const OTHER_COLOURS: [ThemedColour; 6] = [
    themed(0xff, 0xff, 0xff, "#0D1117"),
    themed(0x1a, 0x1a, 0x1a, "#E6EDF3"),
    themed(0x59, 0x59, 0x59, "#A9B4C0"),
    themed(0xe3, 0xe3, 0xe3, "#2D333B"),
    themed(0xec, 0xec, 0xec, "#262C34"),
    themed(0x8c, 0x8c, 0x8c, "#808A96"),
];

pub(crate) const BACKGROUND_COLOUR: Colour = OTHER_COLOURS[0].light;
/// The colour of text and axes.
pub(crate) const TEXT_COLOUR: Colour = OTHER_COLOURS[1].light;
/// The colour of secondary text.
pub(crate) const MUTED_COLOUR: Colour = OTHER_COLOURS[2].light;
pub(crate) const GRID_COLOUR: Colour = OTHER_COLOURS[3].light;
/// The fill of shaded periods within the plot area.
pub(crate) const SHADE_COLOUR: Colour = OTHER_COLOURS[4].light;
/// The fill of the bars that mark the same periods above the plot area.
pub(crate) const LANE_COLOUR: Colour = OTHER_COLOURS[5].light;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Marker {
    Circle,
    Square,
    Triangle,
    Diamond,
    InvertedTriangle,
}

const MARKERS: [Marker; 5] = [Marker::Circle, Marker::Square, Marker::Triangle, Marker::Diamond, Marker::InvertedTriangle];
/// SVG dash patterns in twentieths of a point. The first is a solid line.
const DASHES: [&str; 5] = ["", "110 45", "35 35", "150 40 30 40", "60 30"];
/// The dash patterns of bounds.
pub(crate) const BOUND_DASHES: [&str; 3] = ["15 30", "200 30 15 30 15 30", "260 60"];

/// The series style for legend entries that explain a kind of marker: a circle in the text colour.
pub const NEUTRAL: usize = usize::MAX;

pub(crate) fn colour(series_style: usize) -> Colour {
    if series_style == NEUTRAL { TEXT_COLOUR } else { SERIES_COLOURS[series_style % SERIES_COLOURS.len()].light }
}

/// The marker of a series. Together with the colours there are 30 different styles.
pub(crate) fn marker(series_style: usize) -> Marker {
    if series_style == NEUTRAL { Marker::Circle } else { MARKERS[series_style % MARKERS.len()] }
}

pub(crate) fn dashes(series_style: usize) -> &'static str {
    DASHES[series_style % DASHES.len()]
}

/// Returns CSS that swaps in the dark-mode colours for figures within `selector`, or for all figures if `selector` is empty.
/// Viewers without CSS support show the light colours.
pub(crate) fn dark_page_css(selector: &str) -> String {
    let rule = |ThemedColour { light: Colour(red, green, blue), dark }: &ThemedColour| {
        let light = format!("#{red:02X}{green:02X}{blue:02X}");
        format!("{selector}[fill=\"{light}\"]{{fill:{dark}}}{selector}[stroke=\"{light}\"]{{stroke:{dark}}}")
    };
    let rules: String = SERIES_COLOURS.iter().chain(&OTHER_COLOURS).map(rule).collect();
    format!("@media (prefers-color-scheme:dark){{{rules}}}")
}
