//! The released paths of the items of `quorate-scenario` and `quorate-run`.
//! This crate sees the other items of each module too.

/// Parses expressions, such as `2*(nodes-1)` and `20*rtt + 5ms`.
pub mod arithmetic {
    pub(crate) use quorate_scenario::internal::arithmetic::*;
    pub use quorate_scenario::internal::arithmetic::{Dimension, ExpressionError, Parameters, Quantity, Rational};
}

/// Generates the documentation of everything that a scenario can name, the JSON Schema and templates.
pub mod describe {
    pub(crate) use quorate_run::internal::describe::*;
    pub use quorate_run::internal::describe::{
        CheckMeaning, KeyEntry, Template, Topic, TopicIndex, TopicKind, child_keys, explain_types, fault_example, find,
        json_schema, keys, latency_example, meaning_and_default, nearest, nemesis_example, option_default, option_needs,
        option_takes, option_text, plan_to_toml, table_schema, template, template_from, topology_example,
    };
}

/// Lets each seed draw the scenario itself: its options, sizes, topology and workload.
pub mod draw {
    pub(crate) use quorate_scenario::internal::draw::*;
    pub use quorate_scenario::internal::draw::{DrawnValue, broken_promises};
}

/// Parses and judges expectations, such as `p99(convergence.time) <= 30s`.
pub mod expect {
    pub(crate) use quorate_scenario::internal::expect::*;
    pub use quorate_scenario::internal::expect::{
        Claim, Comparator, Comparison, Expectation, ExpectationVerdict, ExpressionError, Intern, MessageFilter, MetricRef,
        MetricSource, RunResults, Scope, SequentialTest, Statistic, StoppingRule, Subject, VerdictStatus,
    };
}

/// Declares the metrics that all protocols share.
pub mod metrics {
    pub(crate) use quorate_scenario::internal::metrics::*;
    pub use quorate_scenario::internal::metrics::{
        COMMON, Direction, LEADERS, Unit, covers_reads_or_writes_only, direction, for_protocol, is_censored, is_in_every_run,
        leader_metrics, nature_of, support, unit_of,
    };
}

/// Defines [`Plan`](plan::Plan): a validated scenario with all defaults filled in, as plain data.
pub mod plan {
    pub(crate) use quorate_scenario::internal::plan::*;
    pub use quorate_scenario::internal::plan::{
        CI_SEEDS, ChangeEntry, ChangeKind, Ci, FaultAction, FaultEntry, Flapping, LinkEntry, LinkOptions, LinkSelection, Matrix,
        NetworkPlan, NodeSelection, OperationEntry, Plan, PopulationEntry, ProtocolRef, Region, SCHEMA, Schedule, SessionEntry,
    };
}

/// Turns results into JSON, text and HTML. The same run always gives the same bytes.
pub mod report {
    pub(crate) use quorate_run::internal::report::*;

    pub mod access {
        pub use quorate_run::internal::report::access::{OperationCounts, operations};
    }

    pub mod cases {
        pub use quorate_run::internal::report::cases::Case;
    }

    pub mod escape {
        pub use quorate_run::internal::report::escape::{
            csv, escape_hidden, is_hidden, json, log, markdown, markdown_code, one_line, shell_quoted,
        };
    }

    pub mod fault_text {
        pub(crate) use quorate_run::internal::report::fault_text::*;
        pub use quorate_run::internal::report::fault_text::{describe_injected, describe_planned};
    }

    pub mod fault_totals {
        pub use quorate_run::internal::report::fault_totals::{FaultResult, FaultTotals, ends_another_fault, totals_by_kind};
    }

    pub mod html {
        pub use quorate_run::internal::report::html::{STYLE, Source, escape_markup, preformatted, verdicts};
    }

    pub mod json {
        pub use quorate_run::internal::report::json::SCHEMA;
        pub(crate) use quorate_run::internal::report::json::*;
    }

    pub mod operations_over_time {
        pub use quorate_run::internal::report::operations_over_time::OperationsOverTime;
    }

    pub mod section {
        pub use quorate_run::internal::report::section::{Part, Section};
    }

    pub mod text {
        pub(crate) use quorate_run::internal::report::text::*;
        pub use quorate_run::internal::report::text::{KeyMetric, Overview, Style, describe_setting, format_value};
    }
}

/// Runs a plan with one seed, and combines the results of many seeds.
pub mod run {
    pub(crate) use quorate_run::internal::run::*;
    pub use quorate_run::internal::run::{
        CheckSummary, MarkTally, MultiRunReport, OperationLatencies, Overloaded, ReportDetail, RunFailure, RunReport, SeedResult,
        SpillFile, StoppingTest, Unanswered, Verify, check_with_protocol, record_seed, run_seed, run_seed_result,
        run_seed_with_detail, simulate, summarise, trace_seed,
    };

    pub mod sides {
        pub use quorate_run::internal::run::sides::{Period, Reachability, Requests, Side, Sides};
    }
}

/// Converts a run to a schedule: a scenario that lists every random decision.
pub mod schedule {
    pub(crate) use quorate_run::internal::schedule::*;
    pub use quorate_run::internal::schedule::{ScheduleScope, write_out};
}

/// Summaries, quantiles and confidence intervals over the values of many runs.
pub mod statistics {
    pub(crate) use quorate_scenario::internal::statistics::*;
    pub use quorate_scenario::internal::statistics::{
        ConfidenceSequence, Interval, Latencies, Moments, PooledLatencies, Quantile, Summary, Support, hoeffding_interval, mean,
        quantile_interval, runs_to_bound, sequential_quantile_interval, share_interval, sorted, standard_deviation,
        standard_error,
    };

    pub mod coverage {
        pub use quorate_scenario::internal::statistics::coverage::{
            Coverage, Family, MeanCoverage, measure_coverages, measure_mean_coverages,
        };
    }
}

/// Parses scenarios into plans. The caller reads the files that [`required_files`](text::required_files) lists.
pub mod text {
    pub use crate::table::parse::{is_table, parse_table_file};
    pub use quorate_scenario::internal::scenario::{
        BUILT_IN_PREFIX, idle_options, parse_with, parse_with_warnings, risky_options, unused_settings, warnings, with_defaults,
        with_paths,
    };
    pub(crate) use quorate_scenario::internal::text::*;
    pub use quorate_scenario::internal::text::{
        BuiltInMatrix, EdgeListError, EditingSession, Errors, Files, INCLUDED_BYTES_MAX, Origin, Override, PathBase, Problem,
        PythonTable, RequiredFile, SOURCE_BYTES_MAX, SessionTransaction, Source, TRACE_BYTES_MAX, belongs_to_other_tool,
        format_branches, line_column, line_of, locate_error, parse_edge_list, required_files, required_traces,
    };

    pub mod schema {
        pub(crate) use quorate_scenario::internal::text::schema::*;
        pub use quorate_scenario::internal::text::schema::{
            BEHAVIOUR, BUG, COLUMN, COMPARISON, FAULT, HOSTS, Key, LATENCY, MUSEUM, NEMESIS, NETWORK, OVERFLOW, ROW, SCENARIO,
            TABLE, TOPOLOGY, ValueShape, WHEN,
        };
    }
}

/// Parses quantities: durations, sizes, rates, bandwidths, probabilities and drifts.
pub mod units {
    pub(crate) use quorate_scenario::internal::units::*;
    pub use quorate_scenario::internal::units::{
        Rate, format_bytes, format_bytes_per_second, format_rate, format_signed_duration, parse_bytes, parse_bytes_per_second,
        parse_duration, parse_node_set, parse_rate, parse_signed_duration, ppm_to_ppb, to_probability,
    };
}
