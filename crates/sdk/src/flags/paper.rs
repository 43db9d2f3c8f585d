//! The flags that prepare figures and tables for a paper.

use super::TableFormat;
use clap::{Args, ValueEnum};
use quorate_lab_core::figures::{Appearance, AxisRange, BoundRequest};

#[derive(Args)]
pub(crate) struct AppearanceFlags {
    /// Title of the figure. Use "" for no title.
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Small print below the figure. Use "" for none.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    /// Label of the horizontal axis. The unit is added, unless the label ends with one, such as "Throughput (kops/s)".
    #[arg(long, value_name = "TEXT")]
    x_label: Option<String>,
    /// Label of the vertical axis. Repeat it for the further panels.
    #[arg(long, value_name = "TEXT")]
    y_label: Vec<String>,
    /// Rename entries of the legend or panels, such as --legend raft=Raft,pbft=PBFT. An empty new name removes the entry, and "" the legend.
    /// Can be repeated.
    #[arg(long, value_name = "OLD=NEW")]
    legend: Vec<String>,
    /// Draw a line at a value, such as 200ms or SLO=200ms, or for a sweep at the bound of the expectation with this name. Can be
    /// repeated.
    #[arg(long, value_name = "VALUE", value_parser = BoundRequest::parse, allow_negative_numbers = true)]
    bound: Vec<BoundRequest>,
    /// Scale of the horizontal axis. Default: chosen to suit the values.
    #[arg(long, value_enum, value_name = "SCALE")]
    x_scale: Option<AxisScale>,
    /// Scale of the vertical axis. Default: chosen to suit the values.
    #[arg(long, value_enum, value_name = "SCALE")]
    y_scale: Option<AxisScale>,
    /// Ends of the horizontal axis, such as 0..2000/s. One may be left out.
    #[arg(long, value_name = "LOW..HIGH", value_parser = AxisRange::parse, allow_hyphen_values = true)]
    x_range: Option<AxisRange>,
    /// Ends of the vertical axis, such as 100ms..2s or ..2s. Repeat it for panels with other units.
    #[arg(long, value_name = "LOW..HIGH", value_parser = AxisRange::parse, allow_hyphen_values = true)]
    y_range: Vec<AxisRange>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum AxisScale {
    Linear,
    Log,
}

impl AppearanceFlags {
    pub(crate) fn appearance(&self) -> Appearance {
        let mut appearance = Appearance::default();
        (appearance.title, appearance.note) = (self.title.clone(), self.note.clone());
        (appearance.legend, appearance.bounds) = (self.legend.clone(), self.bound.clone());
        (appearance.x.labels, appearance.y.labels) = (Vec::from_iter(self.x_label.clone()), self.y_label.clone());
        (appearance.x.ranges, appearance.y.ranges) = (Vec::from_iter(self.x_range.clone()), self.y_range.clone());
        appearance.x.is_logarithmic = self.x_scale.map(|scale| scale == AxisScale::Log);
        appearance.y.is_logarithmic = self.y_scale.map(|scale| scale == AxisScale::Log);
        appearance
    }
}

#[derive(Args, Default)]
pub(crate) struct SummaryFlags {
    /// Output format of the summary; md, csv and latex are a table with a row for each point.
    #[arg(long, value_enum, default_value_t = TableFormat::Text)]
    pub(crate) format: TableFormat,
    /// The measures or expectations to tabulate, such as "ops.goodput,max(op.latency_p99)". Default: those in [experiment], or
    /// up to three, starting with those that the scenario expects.
    #[arg(long, value_name = "MEASURES")]
    pub(crate) columns: Vec<String>,
}
