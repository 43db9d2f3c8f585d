//! A `Claim` can only bound a [`MetricRef`], and [`MetricSource`] has no variant for an expression. The reference to a derived metric
//! therefore holds its [`Derivation`] as JSON, in the place of a registered name. Sweeps store that text with their expectations.

use crate::expect::{Derivation, MetricRef, MetricSource};
use crate::metrics::{Unit, parse_unit, unit_name};
use quorate_harness::hosted::intern;

/// The three flags, and the name, unit and check of each input.
type Encoded = ([bool; 3], Vec<(String, String, Option<String>)>);

impl MetricRef {
    pub(crate) fn derived(name: &str, unit: Unit, derivation: &Derivation) -> MetricRef {
        let Derivation { is_condition, is_per_second, is_signed, inputs } = derivation;
        let inputs: Vec<_> = inputs.iter().map(|input| (&*input.name, unit_name(input.unit), input.check())).collect();
        let encoded = serde_json::json!([[is_condition, is_per_second, is_signed], inputs]);
        MetricRef { name: name.into(), unit, of: MetricSource::Metric(intern(&encoded.to_string())) }
    }

    pub(crate) fn encoded_derivation(&self) -> Option<&'static str> {
        let MetricSource::Metric(source) = self.of else { return None };
        source.starts_with('[').then_some(source)
    }

    pub(crate) fn is_derived(&self) -> bool {
        self.encoded_derivation().is_some()
    }

    /// The inputs of the result can look up values, but cannot measure a run.
    pub(crate) fn derivation(&self) -> Option<Derivation> {
        let ([is_condition, is_per_second, is_signed], inputs): Encoded =
            serde_json::from_str(self.encoded_derivation()?).ok()?;
        let inputs = inputs.iter().map(|(name, unit, check)| match check {
            Some(check) => Some(MetricRef::of_check(intern(check))),
            None => Some(MetricRef::metric(intern(name), parse_unit(unit)?)),
        });
        Some(Derivation { is_condition, is_per_second, is_signed, inputs: inputs.collect::<Option<_>>()? })
    }
}
