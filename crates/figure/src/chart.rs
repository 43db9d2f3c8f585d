//! The model that is drawn: a chart has plots, a plot has axes and curves, and a curve has points.

use crate::{Unit, csv, layout};

/// A title, a legend, and plots, which are stacked unless they are [`Panel`]s.
#[derive(Clone, PartialEq, Debug)]
pub struct Chart {
    /// One or two lines that state what the chart shows.
    pub title: String,
    /// Small print below the plots.
    pub note: String,
    /// The plots from top to bottom. Must not be empty.
    pub plots: Vec<Plot>,
    /// Printed in the lower right corner, such as a digest of the results.
    pub corner_text: Option<String>,
    pub width: Width,
    /// Pairs of an entry of [`Chart::legend`] and the text that replaces it. An empty text removes the entry.
    pub renamed: Vec<(String, String)>,
    /// What is amiss with the runs behind all curves; see [`Chart::add_caveats`].
    pub caveats: Vec<String>,
}

/// The width of a figure in a paper with two columns.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Width {
    /// One column: 3.4 inches.
    #[default]
    Single,
    /// Both columns: 7 inches.
    Double,
}

/// One plot area: a pair of axes with curves and shaded periods.
#[derive(Clone, PartialEq, Debug)]
pub struct Plot {
    pub x: Axis,
    pub y: Axis,
    /// In drawing order.
    pub curves: Vec<Curve>,
    /// Periods to shade in the plot area. Each lane also has its own row of bars above the plot area.
    pub lanes: Vec<Lane>,
    pub bounds: Vec<Bound>,
    /// Whether the plot has half the usual height, which suits a stack of time series.
    pub is_flat: bool,
    /// Either all plots of a chart have this, or none.
    pub panel: Option<Panel>,
}

/// The two texts for one thing.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Caption {
    /// In the CSV.
    pub name: String,
    /// In the figure.
    pub label: String,
}

/// The place of a plot in a grid of plots that differ in one respect, such as the size of messages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Panel {
    pub caption: Caption,
    /// Plots with the same number stand side by side, and share their axes. The numbers count from 0.
    pub axes_index: usize,
}

/// The label, unit and scale of an axis.
#[derive(Clone, PartialEq, Debug)]
pub struct Axis {
    /// The name of the quantity, without the unit.
    pub label: String,
    pub unit: Unit,
    pub scale: Scale,
    /// Values that the axis must contain, besides those of the curves.
    pub included_values: Vec<f64>,
    /// Whether the axis ends at its outermost values instead of at ticks.
    pub is_tight: bool,
    /// Explicit ticks as (value, label). If empty, ticks are placed at round numbers.
    pub ticks: Vec<(f64, String)>,
    /// Set if the values are per second. For a count, the text says what is counted, such as `ops`, and may be empty.
    pub per_second: Option<&'static str>,
    /// Whether the values are results of runs, not their settings. Such an axis may leave out overloaded points.
    pub is_measured: bool,
    /// Fixed values for the lower and the upper end.
    pub limits: [Option<f64>; 2],
}

/// How the values of an axis are converted to positions.
#[derive(Clone, PartialEq, Debug)]
pub enum Scale {
    /// Equal distances for equal differences.
    Linear,
    /// Equal distances for equal ratios. Values must be positive.
    Log,
    /// A scale for fractions close to 1, on which 90 %, 99 % and 99.9 % are equally far apart.
    Nines,
    /// A categorical axis with evenly spaced names. A value is an index into the list.
    Names(Vec<String>),
}

/// Points that share a name and a style.
#[derive(Clone, PartialEq, Debug)]
pub struct Curve {
    /// The name in the CSV.
    pub name: String,
    /// The entry in the legend. Curves with the same text share one entry.
    pub legend: Option<String>,
    /// An index that selects the colour, the marker and, by default, the dash pattern.
    pub style: usize,
    /// An index that selects the dash pattern. 0 is a solid line.
    pub dashes: Option<usize>,
    pub mark: Mark,
    pub points: Vec<Point>,
    /// The x of each point that has no finite value. Such points are marked above the plot, and interrupt the line.
    pub missing: Vec<f64>,
    /// Empty, or one for each of `points` and then of `missing`.
    pub bases: Vec<Basis>,
}

/// The runs behind a point that is a statistic over runs.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Basis {
    /// Stands beside the marker, such as `*` or `> 3.5 s`.
    pub label: String,
    pub runs: u64,
    /// Whether the value falls on an unfinished run.
    pub is_infinite: bool,
    /// The cells of the CSV from `exceeds` to `undefined`.
    pub cells: [String; 3],
    /// `None` for those of the whole chart.
    pub caveats: Option<Vec<String>>,
}

/// How a curve is drawn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mark {
    /// A line, with a marker at each point if there are few. Intervals are error bars.
    Line,
    /// A line without markers. Intervals form a band.
    Band,
    /// Like [`Mark::Band`], but each value holds until the next point.
    Steps,
    /// Filled markers without a line. Intervals are error bars.
    Dots,
    /// Hollow markers without a line, larger than [`Mark::Dots`].
    Rings,
    /// Crosses that are visible around a dot at the same position.
    Crosses,
    /// A thin dashed line, for a formula instead of measured values.
    Formula,
}

/// A value of a curve, with its confidence interval or range if there is one.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Point {
    pub x: f64,
    pub y: f64,
    /// The lower and upper end of an interval around the value, which may be infinite. The interval lies along the vertical axis,
    /// or along the horizontal one if the vertical axis has names.
    pub interval: Option<(f64, f64)>,
    /// An interval along the horizontal axis, in addition to `interval`.
    pub x_interval: Option<(f64, f64)>,
    /// Whether the backlog grew in the runs, so that a latency depends on their duration. The marker is then hollow.
    pub is_overloaded: bool,
    /// The value of the key that varies along the curve, with the name of its unit.
    pub varied: Option<(f64, &'static str)>,
}

/// The periods during which a condition held, such as a node being down.
#[derive(Clone, PartialEq, Debug)]
pub struct Lane {
    /// The name of the condition.
    pub name: String,
    /// The start and end of each period on the horizontal axis.
    pub spans: Vec<(f64, f64)>,
}

/// A straight line across a plot.
#[derive(Clone, PartialEq, Debug)]
pub struct Bound {
    /// The name in the CSV and the legend, which adds the value.
    pub name: String,
    pub value: f64,
    /// Whether the value lies on the horizontal axis.
    pub is_vertical: bool,
}

impl Chart {
    /// The entry of the legend that explains hollow markers.
    pub const OVERLOADED: &'static str = "overloaded";

    /// The entry of the legend that explains the marks above a plot.
    pub const NO_VALUE: &'static str = "no value";

    pub fn new(title: impl Into<String>, note: String, plots: Vec<Plot>) -> Chart {
        let title = title.into();
        Chart { title, note, plots, corner_text: None, width: Width::Single, renamed: Vec::new(), caveats: Vec::new() }
    }

    /// Joins charts of one kind, each as the panel with its caption. A single chart without a caption stays as it is.
    pub fn of_panels(charts: Vec<(Caption, Chart)>) -> Chart {
        let (_, first) = charts.first().expect("a chart has at least one panel");
        let mut joined = Chart { plots: Vec::new(), ..first.clone() };
        if charts.iter().any(|(_, chart)| chart.note != first.note) {
            joined.note =
                Vec::from_iter(charts.iter().map(|(caption, chart)| format!("{}: {}", caption.label, chart.note))).join(" ");
        }
        for (caption, chart) in charts {
            if joined.caveats.is_empty() && !chart.caveats.is_empty() {
                joined.title = chart.title;
            }
            joined.caveats.extend(Vec::from_iter(chart.caveats.into_iter().filter(|caveat| !joined.caveats.contains(caveat))));
            joined.plots.extend(chart.plots.into_iter().zip(0..).map(|(plot, index)| plot.in_panel(&caption, index)));
        }
        joined
    }

    /// Marks the title, and explains the mark in the note and in the CSV.
    pub fn add_caveats(&mut self, caveats: Vec<String>) {
        if !caveats.is_empty() {
            self.title.push('*');
            self.note += &format!(" *\u{a0}{}.", caveats.join("; "));
            self.caveats = caveats;
        }
    }

    /// For each plot, the number of its pair of axes.
    pub fn axes_indices(&self) -> Vec<usize> {
        self.plots.iter().zip(0..).map(|(plot, index)| plot.panel.as_ref().map_or(index, |panel| panel.axes_index)).collect()
    }

    /// The width that suits the plots: both columns if panels stand side by side.
    pub fn natural_width(&self) -> Width {
        let indices = self.axes_indices();
        if indices.iter().max().is_some_and(|last| last + 1 < indices.len()) { Width::Double } else { Width::Single }
    }

    /// The entries of the legend, before any is renamed.
    pub fn legend(&self) -> Vec<String> {
        crate::legend::entries(self).into_iter().map(|entry| entry.text).collect()
    }

    /// The chart as an SVG document with a white background.
    pub fn to_svg(&self) -> String {
        let (canvas, height) = layout::draw_chart(self);
        canvas.document(height, &self.title)
    }

    /// The chart as an SVG element with a transparent background, for an HTML page that contains [`crate::dark_page_css`] once.
    pub fn to_element(&self) -> String {
        let (canvas, height) = layout::draw_chart(self);
        canvas.element(height, &self.title, "")
    }

    /// All points as CSV, in seconds, bytes, fractions of 1 or plain numbers, or in these per second.
    pub fn to_csv(&self) -> String {
        csv::format_csv(self)
    }
}

impl Plot {
    pub fn new(x: Axis, y: Axis, curves: Vec<Curve>) -> Plot {
        Plot { x, y, curves, lanes: Vec::new(), bounds: Vec::new(), is_flat: false, panel: None }
    }

    /// Makes the plot a panel, unless the caption is empty.
    pub fn in_panel(self, caption: &Caption, axes_index: usize) -> Plot {
        Plot { panel: (!caption.name.is_empty()).then(|| Panel { caption: caption.clone(), axes_index }), ..self }
    }

    /// Whether categories run down the vertical axis and values along the horizontal axis, as in a horizontal bar chart.
    pub(crate) fn is_horizontal(&self) -> bool {
        self.y.has_names()
    }

    pub(crate) fn curves_with_gaps(&self) -> impl Iterator<Item = &Curve> {
        self.curves.iter().filter(|curve| !curve.missing.is_empty())
    }

    pub(crate) fn points(&self) -> impl Iterator<Item = &Point> + Clone {
        self.curves.iter().flat_map(|curve| &curve.points)
    }
}

impl Caption {
    /// A caption with one text.
    pub fn plain(text: &str) -> Caption {
        Caption { name: text.to_string(), label: text.to_string() }
    }

    /// Both captions with `separator` between them. An empty one is left out.
    pub fn join(&self, separator: &str, other: &Caption) -> Caption {
        let join = |one: &str, other: &str| [one, other].join(if one.is_empty() || other.is_empty() { "" } else { separator });
        Caption { name: join(&self.name, &other.name), label: join(&self.label, &other.label) }
    }
}

impl Axis {
    /// Creates an axis with ticks at round numbers.
    pub fn new(label: impl Into<String>, unit: Unit, scale: Scale) -> Axis {
        Axis {
            label: label.into(),
            unit,
            scale,
            included_values: Vec::new(),
            is_tight: false,
            ticks: Vec::new(),
            per_second: None,
            is_measured: false,
            limits: [None; 2],
        }
    }

    /// Ends the axis at its outermost values.
    pub fn with_tight_ends(self) -> Axis {
        Axis { is_tight: true, ..self }
    }

    /// Ensures that the axis contains these values.
    pub fn including(mut self, values: impl IntoIterator<Item = f64>) -> Axis {
        self.included_values.extend(values);
        self
    }

    pub fn has_names(&self) -> bool {
        matches!(self.scale, Scale::Names(_))
    }

    /// The name of the unit in the CSV. It is empty for names and plain numbers.
    pub fn unit_name(&self) -> &'static str {
        match (self.unit, self.per_second) {
            _ if self.has_names() => "",
            (Unit::Bytes, Some(_)) => "bytes/s",
            (_, Some(_)) => "1/s",
            (Unit::Seconds, None) => "s",
            (Unit::Bytes, None) => "bytes",
            (Unit::Share, None) => "ratio",
            (Unit::Count, None) => "",
        }
    }

    /// Like [`crate::format_value`], in the unit of this axis.
    pub fn format_value(&self, value: f64) -> String {
        crate::format_value(value, self.unit) + if self.per_second.is_some() { "/s" } else { "" }
    }
}

impl Curve {
    /// Creates a curve that the legend lists under its name.
    pub fn new(name: String, style: usize, mark: Mark, points: Vec<Point>) -> Curve {
        Curve { legend: Some(name.clone()), name, style, dashes: None, mark, points, missing: Vec::new(), bases: Vec::new() }
    }

    pub fn with_legend(self, legend: Option<String>) -> Curve {
        Curve { legend, ..self }
    }

    /// Leaves the curve out of the legend unless `is_listed`.
    pub fn listed_if(self, is_listed: bool) -> Curve {
        Curve { legend: self.legend.filter(|_| is_listed), ..self }
    }

    pub fn with_dashes(self, dashes: Option<usize>) -> Curve {
        Curve { dashes, ..self }
    }
}

impl Point {
    pub fn new(x: f64, y: f64) -> Point {
        Point { x, y, interval: None, x_interval: None, is_overloaded: false, varied: None }
    }

    pub fn with_interval(self, interval: Option<(f64, f64)>) -> Point {
        Point { interval, ..self }
    }
}

impl Bound {
    pub fn new(name: String, value: f64, is_vertical: bool) -> Bound {
        Bound { name, value, is_vertical }
    }
}
