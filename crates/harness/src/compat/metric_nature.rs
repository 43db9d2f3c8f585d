//! [`MetricInfo`] is exhaustive, declarations list it in constants, and programs read its `unit`. Natures with the same unit therefore
//! differ in the address of that text.

use crate::registry::{MetricInfo, Nature};

/// Each static has an address of its own, and its text keeps the compiler from merging it with a literal.
static LATENCY: [u8; 9] = *b"s:latency";
static NUMBER: [u8; 7] = *b":number";
/// The tags of the metrics of harm, in the order of [`NATURES`].
static HARM: [[u8; 6]; 6] = [*b":count", *b":other", *b"ratio:", *b"bytes:", *b"s:time", *b"s:wait"];

/// Each nature with the length of its unit, in the order of their declaration.
const NATURES: [(Nature, usize); 6] =
    [(Nature::Count, 0), (Nature::Number, 0), (Nature::Share, 5), (Nature::Size, 5), (Nature::Duration, 1), (Nature::Latency, 1)];

const fn unit(tag: &'static [u8], length: usize) -> &'static str {
    match str::from_utf8(tag.split_at(length).0) {
        Ok(unit) => unit,
        Err(_) => unreachable!(),
    }
}

impl MetricInfo {
    /// Declares the time that operations took, in seconds. Reports show the share of unanswered operations beside it.
    pub const fn latency(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo { name, unit: unit(&LATENCY, 1), summary }
    }

    /// Declares a number without a unit that counts no events, such as a mean, a maximum or a factor.
    pub const fn number(name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo { name, unit: unit(&NUMBER, 0), summary }
    }

    /// Declares a metric of harm, such as lost writes. The short report shows it whenever it is not 0.
    pub const fn harm(nature: Nature, name: &'static str, summary: &'static str) -> MetricInfo {
        MetricInfo { name, unit: unit(&HARM[nature as usize], NATURES[nature as usize].1), summary }
    }

    /// Whether [`MetricInfo::harm`] has declared the metric.
    pub fn is_harm(&self) -> bool {
        self.nature_of_harm().is_some()
    }

    fn nature_of_harm(&self) -> Option<Nature> {
        HARM.iter().position(|tag| std::ptr::eq(self.unit.as_ptr(), tag.as_ptr())).map(|index| NATURES[index].0)
    }

    /// What kind of number the metric is.
    pub fn nature(&self) -> Nature {
        if let Some(nature) = self.nature_of_harm() {
            return nature;
        }
        let has_tag = |tag: &[u8]| std::ptr::eq(self.unit.as_ptr(), tag.as_ptr());
        match self.unit {
            "s" if has_tag(&LATENCY) => Nature::Latency,
            "s" => Nature::Duration,
            "ratio" => Nature::Share,
            "bytes" => Nature::Size,
            _ if has_tag(&NUMBER) => Nature::Number,
            _ => Nature::Count,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_constructor_gives_its_nature_and_a_released_unit() {
        const DECLARED: [(MetricInfo, Nature, &str); 6] = [
            (MetricInfo::count("", ""), Nature::Count, ""),
            (MetricInfo::number("", ""), Nature::Number, ""),
            (MetricInfo::ratio("", ""), Nature::Share, "ratio"),
            (MetricInfo::bytes("", ""), Nature::Size, "bytes"),
            (MetricInfo::seconds("", ""), Nature::Duration, "s"),
            (MetricInfo::latency("", ""), Nature::Latency, "s"),
        ];
        for (metric, nature, unit) in DECLARED {
            assert_eq!((metric.nature(), metric.unit, metric.is_harm()), (nature, unit, false));
            let harm = MetricInfo::harm(nature, "", "");
            assert_eq!((harm.nature(), harm.unit, harm.is_harm()), (nature, unit, true));
        }
    }
}
