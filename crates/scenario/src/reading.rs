//! What one run says about a value, beyond its number: why there is none, or what the number leaves out.

use crate::numbers::{count_with_noun, format_count, format_seconds};
pub use quorate_engine::internal::Limit;
use quorate_engine::internal::{Omission, Share, ShareKind};
use quorate_engine::time::seconds;
use serde_json::{Value, json};

/// The value of a metric or of a formula in one run. The metric decides which kind it is, and every command treats a kind alike.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Reading {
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
pub enum Qualifier {
    /// Replaces the listed value.
    Reading(Reading),
    /// The end of the run cut off what the value measures.
    LowerBound,
    /// The value comes from reads or probes, and may be too high by this many seconds.
    UpperBound(f64),
    /// The value is the largest of some samples, and so misses peaks between them.
    Estimate,
    /// Of the waits behind the value, `count` outlasted the run. With the age of the `oldest`, they are worth a remark however few they are.
    UnfinishedWaits {
        count: u64,
        total: u64,
        oldest: Option<f64>,
    },
    Share(Share),
    /// The run does not show the value in the way that its name suggests.
    Limited(Limit),
}

impl Reading {
    pub fn number(self) -> Option<f64> {
        if let Reading::Number(number) = self { Some(number) } else { None }
    }

    pub fn is_never(self) -> bool {
        matches!(self, Reading::Never(_))
    }

    /// The value as an operand of a comparison.
    pub fn compared(self) -> Option<f64> {
        match self {
            Reading::Number(number) => Some(number),
            Reading::Never(_) | Reading::NoTime => Some(f64::INFINITY),
            Reading::Undefined => None,
        }
    }
}

impl Qualifier {
    pub fn to_json(self) -> Value {
        match self {
            Qualifier::Reading(Reading::Number(number)) => json!({ "is": "number", "value": number }),
            Qualifier::Reading(Reading::Never(exceeded)) => json!({ "is": "never", "exceeds": exceeded }),
            Qualifier::Reading(Reading::Undefined) => json!({ "is": "undefined" }),
            Qualifier::Reading(Reading::NoTime) => json!({ "is": "undefined-time" }),
            Qualifier::LowerBound => json!({ "is": "lower-bound" }),
            Qualifier::UpperBound(resolution) => json!({ "is": "upper-bound", "resolution": resolution }),
            Qualifier::Estimate => json!({ "is": "estimate" }),
            Qualifier::UnfinishedWaits { count, total, oldest } => {
                json!({ "is": "partial", "unfinished": count, "waits": total, "oldest": oldest })
            }
            Qualifier::Share(Share { kind, count, total }) => json!({ "is": kind.name(), "count": count, "of": total }),
            Qualifier::Limited(limit) => json!({ "is": limit.name() }),
        }
    }

    pub fn from_json(stored: &Value) -> Option<Qualifier> {
        Some(match stored["is"].as_str()? {
            "number" => Qualifier::Reading(Reading::Number(stored["value"].as_f64()?)),
            "never" => Qualifier::Reading(Reading::Never(stored["exceeds"].as_f64())),
            "undefined" => Qualifier::Reading(Reading::Undefined),
            "undefined-time" => Qualifier::Reading(Reading::NoTime),
            "lower-bound" => Qualifier::LowerBound,
            "upper-bound" => Qualifier::UpperBound(stored["resolution"].as_f64()?),
            "estimate" => Qualifier::Estimate,
            "partial" => Qualifier::UnfinishedWaits {
                count: stored["unfinished"].as_u64()?,
                total: stored["waits"].as_u64()?,
                oldest: stored["oldest"].as_f64(),
            },
            name => match ShareKind::ALL.into_iter().find(|kind| kind.name() == name) {
                Some(kind) => Qualifier::Share(Share { kind, count: stored["count"].as_u64()?, total: stored["of"].as_u64()? }),
                None => Qualifier::Limited(Limit::ALL.into_iter().find(|limit| limit.name() == name)?),
            },
        })
    }

    /// What the report of one run says below a marked value. `None` if the qualifier is about a missing one.
    pub fn remark(self) -> Option<String> {
        Some(match self {
            Qualifier::Reading(_) => return None,
            Qualifier::LowerBound => "only a lower bound, because the run ended first".to_string(),
            Qualifier::UpperBound(resolution) => describe_upper_bound(resolution),
            Qualifier::Estimate => "only the largest sample, which may miss a peak".to_string(),
            Qualifier::UnfinishedWaits { count, total, oldest } => describe_unfinished(count, total, oldest, "the run"),
            Qualifier::Share(share) => describe_share(share),
            Qualifier::Limited(limit) => format!("a run {}", limit.remark()),
        })
    }
}

impl From<Omission> for Qualifier {
    fn from(omission: Omission) -> Qualifier {
        match omission {
            Omission::UnfinishedWaits { count, total, oldest } => {
                Qualifier::UnfinishedWaits { count, total, oldest: Some(seconds(oldest)) }
            }
            Omission::Share(share) => Qualifier::Share(share),
            Omission::Limit(limit) => Qualifier::Limited(limit),
            Omission::UpperBound(resolution) => Qualifier::UpperBound(seconds(resolution)),
        }
    }
}

pub fn describe_unfinished(count: u64, total: u64, oldest: Option<f64>, runs: &str) -> String {
    let age = oldest.map_or_else(String::new, |age| format!(", after up to {}", format_seconds(age)));
    format!("{} of {} outlasted {runs}{age}", format_count(count), count_with_noun(total, "wait"))
}

/// Rounds down, so that 100 % means all.
pub fn describe_share(Share { kind, count, total }: Share) -> String {
    format!("{} % {}", u128::from(count) * 100 / u128::from(total.max(1)), kind.remark())
}

pub fn describe_upper_bound(resolution: f64) -> String {
    format!("only an upper bound from reads or probes, up to {} too high", format_seconds(resolution))
}
