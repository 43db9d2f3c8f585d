//! The nature of a metric: what kind of number it is.

/// What kind of number a metric is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Nature {
    /// A number of events or things, which a rate can be taken of.
    Count,
    /// Another number without a unit, such as a mean, a maximum or a factor.
    Number,
    /// A fraction between 0 and 1.
    Share,
    /// An amount of data in bytes.
    Size,
    /// A duration in seconds.
    Duration,
    /// The time that operations took, which leaves out those that never ended.
    Latency,
}

impl Nature {
    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Nature::Count => "count",
            Nature::Number => "number",
            Nature::Share => "share",
            Nature::Size => "size",
            Nature::Duration => "duration",
            Nature::Latency => "latency",
        }
    }
}
