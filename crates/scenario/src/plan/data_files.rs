//! What the parser has understood of each data file, for reports.

use quorate_engine::time::Nanos;
use std::sync::Arc;

/// The data files of a plan. They never make two plans differ: a copy that lists the content of a file is the same plan.
#[derive(Clone, Default, Debug)]
pub struct DataFiles(pub Arc<[DataFile]>);

impl PartialEq for DataFiles {
    fn eq(&self, _: &DataFiles) -> bool {
        true
    }
}

#[derive(Clone, Debug)]
pub struct DataFile {
    /// The path of the scenario's key, such as `workload.trace`.
    pub key: String,
    /// As the scenario writes it. `None` if the scenario holds the rows.
    pub path: Option<String>,
    pub reading: Reading,
}

/// The lines of a file that are skipped without a warning.
#[derive(Clone, Default, Debug)]
pub struct Skipped {
    /// The first line of a title.
    pub title: Option<String>,
    pub comments: usize,
}

#[derive(Clone, Debug)]
pub struct Reading {
    /// The number of rows with data, without those that were skipped.
    pub rows: usize,
    pub columns: ColumnUsage,
    pub skipped: Skipped,
    pub content: DataContent,
}

/// Columns have their names in the header, or else `column N`. Both lists are empty unless the rows are records.
#[derive(Clone, Default, Debug)]
pub struct ColumnUsage {
    /// The key that would choose each column, and its name.
    pub used: Vec<(&'static str, String)>,
    pub ignored: Vec<String>,
}

#[derive(Clone, Debug)]
pub enum DataContent {
    /// `direction` is `None` for durations other than the latencies of links.
    Samples { direction: Option<Direction>, range: DurationRange },
    /// `repeats` says how the rows of one pair were combined, if a pair has several.
    Matrix { regions: usize, direction: Direction, range: Option<DurationRange>, repeats: Option<&'static str> },
    /// `span` is at the speed of the replay. `mix` counts reads, updates and removals. Each is `None` without its column.
    Requests { span: Option<Nanos>, mix: Option<[u64; 3]>, keys: Option<usize> },
    /// `span` is at the speed of the replay. `replayed` counts the crashes within the run, after overlapping outages are joined.
    /// `names` has the node of each name that is neither a node's number nor a region.
    Outages { span: Nanos, replayed: usize, nodes: u64, names: Vec<(String, u32)> },
}

/// What the values of a file measure, and how a link uses them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    OneWay,
    /// Each direction takes half.
    RoundTrip,
    /// Each direction takes a whole round trip.
    RoundTripAsOneWay,
}

/// Describes the durations that the run uses, after any halving.
#[derive(Clone, Copy, Debug)]
pub struct DurationRange {
    pub min: Nanos,
    pub median: Nanos,
    pub max: Nanos,
}

impl DurationRange {
    pub(crate) fn of(mut values: Vec<Nanos>) -> Option<DurationRange> {
        values.sort_unstable();
        let (min, max) = (*values.first()?, *values.last()?);
        Some(DurationRange { min, median: values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]), max })
    }
}
