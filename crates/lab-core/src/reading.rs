//! What one run says about a value, beyond its number: why there is none, or what the number leaves out.

use serde_json::{Value, json};

/// The value of a metric or of a formula in one run. The metric decides which kind it is, and every command treats a kind alike.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Reading {
    Number(f64),
    /// The run ended while it was still waiting. This ranks above every number, and exceeds the given one. For a check or a
    /// condition, it means that the run was undecided.
    Never(Option<f64>),
    /// The run had nothing to measure. Statistics leave it out.
    Undefined,
    /// Like `Undefined`, for a time. A comparison never takes it for a short one.
    NoTime,
}

/// What a run knows about one of its values, which the number in its list of metrics does not show.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Qualifier {
    /// Replaces the listed value.
    Reading(Reading),
    /// The end of the run cut off what the value measures.
    LowerBound,
    /// The value is the largest of some samples, and so misses peaks between them.
    Estimate,
    /// Of the waits behind the value, `count` outlasted the run.
    UnfinishedWaits { count: u64, total: u64 },
    /// The run does not show the value in the way that its name suggests.
    Limited(Limit),
}

/// What a headline measure of one run leaves out, or why it is not exact.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Limit {
    OmitsCutOff,
    RarelyIdle,
    ClientsPaused,
    TooManyOverwrites,
}

impl Limit {
    pub(crate) const ALL: [Limit; 4] = [Limit::OmitsCutOff, Limit::RarelyIdle, Limit::ClientsPaused, Limit::TooManyOverwrites];

    fn name(self) -> &'static str {
        match self {
            Limit::OmitsCutOff => "omits-cut-off",
            Limit::RarelyIdle => "rarely-idle",
            Limit::ClientsPaused => "clients-paused",
            Limit::TooManyOverwrites => "too-many-overwrites",
        }
    }

    /// Follows a number of runs.
    pub(crate) fn remark(self) -> &'static str {
        match self {
            Limit::OmitsCutOff => "without the traffic of nodes that were down or cut off",
            Limit::RarelyIdle => "with only an upper bound, because there was nearly always work",
            Limit::ClientsPaused => "in which clients paused after a fault, so that the service may have been down for longer",
            Limit::TooManyOverwrites => "with too many overwrites to follow unasked; name spread(since = request) in [measures]",
        }
    }
}

impl Reading {
    pub(crate) fn number(self) -> Option<f64> {
        if let Reading::Number(number) = self { Some(number) } else { None }
    }

    pub(crate) fn is_never(self) -> bool {
        matches!(self, Reading::Never(_))
    }

    /// The value as an operand of a comparison.
    pub(crate) fn compared(self) -> Option<f64> {
        match self {
            Reading::Number(number) => Some(number),
            Reading::Never(_) | Reading::NoTime => Some(f64::INFINITY),
            Reading::Undefined => None,
        }
    }
}

impl Qualifier {
    pub(crate) fn to_json(self) -> Value {
        match self {
            Qualifier::Reading(Reading::Number(number)) => json!({ "is": "number", "value": number }),
            Qualifier::Reading(Reading::Never(exceeded)) => json!({ "is": "never", "exceeds": exceeded }),
            Qualifier::Reading(Reading::Undefined) => json!({ "is": "undefined" }),
            Qualifier::Reading(Reading::NoTime) => json!({ "is": "undefined-time" }),
            Qualifier::LowerBound => json!({ "is": "lower-bound" }),
            Qualifier::Estimate => json!({ "is": "estimate" }),
            Qualifier::UnfinishedWaits { count, total } => json!({ "is": "partial", "unfinished": count, "waits": total }),
            Qualifier::Limited(limit) => json!({ "is": limit.name() }),
        }
    }

    pub(crate) fn from_json(stored: &Value) -> Option<Qualifier> {
        Some(match stored["is"].as_str()? {
            "number" => Qualifier::Reading(Reading::Number(stored["value"].as_f64()?)),
            "never" => Qualifier::Reading(Reading::Never(stored["exceeds"].as_f64())),
            "undefined" => Qualifier::Reading(Reading::Undefined),
            "undefined-time" => Qualifier::Reading(Reading::NoTime),
            "lower-bound" => Qualifier::LowerBound,
            "estimate" => Qualifier::Estimate,
            "partial" => Qualifier::UnfinishedWaits { count: stored["unfinished"].as_u64()?, total: stored["waits"].as_u64()? },
            name => Qualifier::Limited(Limit::ALL.into_iter().find(|limit| limit.name() == name)?),
        })
    }
}
