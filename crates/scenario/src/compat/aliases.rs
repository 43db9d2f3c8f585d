//! Released names of methods and variants. Each forwards to its current name. `crates/lab/tests/released.rs` uses the old names.

use crate::arithmetic::{Quantity, Rational};
use crate::expect::{Claim, MetricRef, RunResults, SequentialTest, Statistic, StoppingRule};
use crate::metrics::Unit;
use crate::plan::{Plan, Region};
use crate::text::{Files, Origin, Override, Source};
use quorate_engine::{Nanos, NodeSet};
use quorate_harness::options::Values;
use quorate_harness::registry::MetricInfo;

#[doc(hidden)]
impl Override {
    pub fn of(text: &str) -> Option<Override> {
        Self::parse(text)
    }
}

#[doc(hidden)]
impl Files {
    pub fn of<'a>(&'a self, origin: &Origin, scenario: &Source<'a>) -> (String, &'a [u8]) {
        self.source_of(origin, scenario)
    }
}

#[doc(hidden)]
impl Plan {
    pub fn round(&self, seed: u64) -> Nanos {
        self.round_length(seed)
    }

    pub fn ways(&self) -> u64 {
        self.option_combinations()
    }

    pub fn options_by(&self, combination: u64) -> Values {
        self.options_of_combination(combination)
    }
}

#[doc(hidden)]
impl Region {
    pub fn of(name: &str) -> &str {
        Self::region_part(name)
    }

    pub fn whole(regions: &[Region]) -> Vec<NodeSet> {
        Self::with_zones(regions)
    }

    pub fn goes_by(&self, name: &str) -> bool {
        self.matches(name)
    }
}

#[doc(hidden)]
impl Quantity {
    pub fn written(self) -> String {
        self.to_literal()
    }
}

#[doc(hidden)]
impl Rational {
    pub fn of(numerator: i128, denominator: i128) -> Option<Rational> {
        Self::new(numerator, denominator)
    }

    pub fn whole(value: i128) -> Option<Rational> {
        Self::from_integer(value)
    }

    pub fn to_whole(self) -> Option<i128> {
        self.to_integer()
    }
}

#[doc(hidden)]
impl Claim {
    pub fn reading(&self) -> Option<&MetricRef> {
        self.metric()
    }
}

#[doc(hidden)]
impl Statistic {
    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Deviation: Statistic = Statistic::StandardDeviation;
}

#[doc(hidden)]
impl StoppingRule {
    #[expect(non_upper_case_globals, reason = "an alias of an enum variant")]
    pub const Once: StoppingRule = StoppingRule::FixedSample;
}

#[doc(hidden)]
impl Unit {
    pub fn of(metric: &MetricInfo) -> Unit {
        Self::of_metric(metric)
    }
}

#[doc(hidden)]
impl SequentialTest<'_> {
    pub fn is_made(&self) -> bool {
        self.is_decided()
    }

    pub fn take(&mut self, run: &impl RunResults) {
        self.add_run(run);
    }
}
