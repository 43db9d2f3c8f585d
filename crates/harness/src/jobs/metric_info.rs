//! The declaration of a metric.

/// The name, nature and description of a protocol-specific metric.
#[derive(Clone, Copy, Debug)]
pub struct MetricInfo {
    /// The name, such as `commit.messages`.
    pub name: &'static str,
    /// What the metric measures.
    pub summary: &'static str,
    /// What kind of number the metric is.
    pub nature: Nature,
    /// Whether the short report shows the metric whenever it is not 0.
    pub is_harm: bool,
    /// Whether a time is a total or a sample, and no wait. It then covers only the duration of a run.
    pub is_total: bool,
    /// Whether the value can be negative.
    pub is_signed: bool,
    /// Whether this is one of the [`ObservedMetrics`].
    pub is_observed: bool,
}

impl MetricInfo {
    const fn new(nature: Nature, name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo { name, summary, nature, is_harm: false, is_total: false, is_signed: false, is_observed: false }
    }

    /// Declares a number of events or things.
    pub const fn count(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo::new(Nature::Count, name, summary)
    }

    /// Declares a number without a unit that counts no events, such as a mean, a maximum or a factor.
    pub const fn number(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo::new(Nature::Number, name, summary)
    }

    /// Declares a fraction between 0 and 1.
    pub const fn ratio(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo::new(Nature::Share, name, summary)
    }

    /// Declares an amount of data in bytes.
    pub const fn bytes(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo::new(Nature::Size, name, summary)
    }

    /// Declares a duration in seconds.
    pub const fn seconds(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo::new(Nature::Duration, name, summary)
    }

    /// Declares the time that operations took, in seconds. Reports show the share of unanswered operations beside it.
    pub const fn latency(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo::new(Nature::Latency, name, summary)
    }

    /// Declares a metric of harm, such as lost writes. The short report shows it whenever it is not 0.
    pub const fn harm(nature: Nature, name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo { is_harm: true, ..MetricInfo::new(nature, name, summary) }
    }

    /// Sets [`MetricInfo::is_total`].
    #[must_use]
    pub const fn total(self) -> MetricInfo {
        MetricInfo { is_total: true, ..self }
    }

    /// Sets [`MetricInfo::is_signed`].
    #[must_use]
    pub const fn signed(self) -> MetricInfo {
        MetricInfo { is_signed: true, ..self }
    }

    /// Sets [`MetricInfo::is_observed`].
    #[must_use]
    pub const fn observed(self) -> MetricInfo {
        MetricInfo { is_observed: true, ..self }
    }

    /// `s`, `bytes`, `ratio`, or empty for a plain number.
    pub const fn unit(&self) -> &'static str {
        match self.nature {
            Nature::Count | Nature::Number => "",
            Nature::Share => "ratio",
            Nature::Size => "bytes",
            Nature::Duration | Nature::Latency => "s",
        }
    }
}

/// What kind of number a metric is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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

/// The metrics of one observed quantity, as `#[derive(Metric)]` declares them: the mean, under the quantity's own name, and those
/// with the suffixes `_p50`, `_p90`, `_p99`, `_p999`, `_max`, `_count` and `_sum`.
pub type ObservedMetrics = [MetricInfo; STATISTICS];

const STATISTICS: usize = 8;
