//! Released names and paths. Each module here holds the aliases, and the items of higher layers, that the public module of the same
//! name re-exports. Each method forwards to its current name. `crates/lab/tests/released.rs` uses the old names.

use crate::arithmetic::{Quantity, Rational};
use crate::expect::{Claim, MetricRef, RunResults, SequentialTest, Statistic, StoppingRule};
use crate::metrics::Unit;
use crate::plan::{Plan, Region};
use crate::run::{SeedResult, SequentialRuns};
use crate::text::{Files, Origin, Override, Source};
use quorate_engine::{Nanos, NodeSet};
use quorate_harness::options::Values;
use quorate_harness::registry::MetricInfo;

pub(crate) mod arithmetic {
    pub use crate::arithmetic::{ExpressionError as Mistake, Quantity as Measure};
}

pub(crate) mod expect {
    pub use crate::expect::{
        ExpectationVerdict as Judged, ExpressionError as Mistake, MessageFilter as Slice, MetricRef as Reading,
        MetricSource as Of, RunResults as Seen, SequentialTest as Decision, StoppingRule as Looks, VerdictStatus as Standing,
    };
}

pub(crate) mod metrics {
    pub use crate::metrics::for_protocol as of;
}

pub(crate) mod plan {
    pub use crate::plan::{
        FaultAction as What, LinkEntry as SpecialLinks, LinkSelection as Ends, NodeSelection as Members,
        OperationEntry as AskEntry, PopulationEntry as ClientsEntry, SessionEntry as TraceEntry,
    };
}

pub(crate) mod run {
    pub use crate::run::{
        CheckSummary as Tallied, MultiRunReport as ManyReport, ReportDetail as Keep, SequentialRuns as Sequential,
        check_with_protocol as try_out, run_seed_result as run_briefly, run_seed_with_detail as run_seed_keeping,
        simulate as outcome,
    };
}

pub(crate) mod text {
    pub use crate::scenario::{
        BUILT_IN_PREFIX, idle_options, parse_with, parse_with_warnings, risky_options, unused_settings, warnings, with_defaults,
        with_paths,
    };
    pub use crate::table::parse::{is_table, parse_table_file};
    #[doc(hidden)]
    pub use crate::text::{
        EditingSession as Trace, PathBase as Base, RequiredFile as Needed, SessionTransaction as Transaction,
        parse_edge_list as edge_list, required_files as files_needed,
    };
}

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

#[doc(hidden)]
impl SequentialRuns<'_> {
    pub fn take(&mut self, result: SeedResult) {
        self.add_run(result);
    }
}
