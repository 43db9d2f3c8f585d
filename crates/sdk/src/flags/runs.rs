//! The flags of the commands that run scenarios, or show their results.

use super::{AppearanceFlags, SummaryFlags, scenario_path};
use crate::terminal::Format;
use clap::{Args, ValueEnum, ValueHint};
use quorate_engine::NodeSet;
use quorate_lab_core::figures::SweepFigureOptions;
use quorate_lab_core::sweep::Shard;
use quorate_lab_core::why::bill::BillSubject;
use quorate_scenario::units::{parse_duration, parse_node_set};
use std::path::PathBuf;

#[derive(Args, Clone, Default)]
pub(crate) struct RunFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Seed to run. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Run N consecutive seeds and summarise them. Default for a table: the number in [ci].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seeds: Option<u32>,
    /// Stop at the first failure that further seeds cannot undo, and summarise the seeds up to it. Does not depend on --threads.
    #[arg(long, requires = "seeds")]
    pub(crate) fail_fast: bool,
    /// Search for a failing run: spend half of the N runs on branches from rare moments of earlier runs, and stop at a failure.
    #[arg(long, requires = "seeds", conflicts_with_all = ["out", "twice"])]
    pub(crate) guided: bool,
    /// Override a key of the file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Run with each of these values of a key, and print a table: a list such as nodes=3,5,9, or a range such as
    /// 'network.loss=0..0.4 step 0.1'. Repeat to run every combination.
    #[arg(long, value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// The measures to tabulate, such as "cost.messages,p99(op.latency)". Default: those in [experiment], or the headline measures (cost, idle traffic, propagation, failover, catch-up) and a few others.
    #[arg(long, value_name = "MEASURES")]
    pub(crate) columns: Vec<String>,
    /// Count how often each value of this occurs: leader, a declared variable such as log or chosen.0, or a measure.
    #[arg(long, value_name = "EXPR", conflicts_with_all = ["columns", "guided", "fail_fast", "full", "out", "record", "verify", "twice", "playground", "junit"])]
    pub(crate) outcomes: Option<String>,
    /// With --outcomes, read the nodes' states after every event. Default: only at the end of a run.
    #[arg(long, requires = "outcomes")]
    pub(crate) any_moment: bool,
    /// With --any-moment, begin when this condition first holds, such as 'state(role, is = leader) > 0'.
    #[arg(long, value_name = "EXPR", requires = "any_moment")]
    pub(crate) after: Option<String>,
    /// Print the full report: costs by message kind, and every fault, check and metric. Default: one screen.
    #[arg(long)]
    pub(crate) full: bool,
    /// Output format. JSON always contains the full report; md, csv and latex are a table.
    #[arg(long, value_enum, default_value_t = TableFormat::Text)]
    pub(crate) format: TableFormat,
    /// Also write the JSON report and the client histories to this folder. With --seeds, also write runs.jsonl, one line per run.
    /// With a table, write the folder of a sweep.
    #[arg(short, long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) out: Option<PathBuf>,
    /// Also record the run in this file, for quorate replay. The file is a scenario with every random choice written out.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "seeds")]
    pub(crate) record: Option<PathBuf>,
    /// Number of threads for --seeds. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
    /// Open Python's debugger at the first exception or violated property of a protocol in Python. Needs a terminal.
    #[arg(long, conflicts_with_all = ["seeds", "vary", "columns", "outcomes"])]
    pub(crate) debug: bool,
    /// Verify the state digests that replicas report, by recomputing them at sampled events and at the end. Slower.
    #[arg(long)]
    pub(crate) verify: bool,
    /// Run every seed twice and fail if the results differ.
    #[arg(long)]
    pub(crate) twice: bool,
    /// Also print a link that opens the run in the playground hosted at this URL. Default: the value of QUORATE_PLAYGROUND.
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url)]
    pub(crate) playground: Option<String>,
    /// Also write the verdicts to this file, as JUnit XML.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, conflicts_with = "guided")]
    pub(crate) junit: Option<PathBuf>,
}

#[derive(Args)]
pub(crate) struct ReplayFlags {
    /// Recorded run, as written by quorate run --record.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Print the full report. Default: one screen.
    #[arg(long)]
    pub(crate) full: bool,
    /// Output format. JSON always contains the full report.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args, Default)]
pub(crate) struct CheckFlags {
    /// Scenario files, names of built-in scenarios, or folders. In folders, scenarios that set skip in [ci] are ignored.
    #[arg(value_name = "FILE", required = true, value_hint = ValueHint::AnyPath, value_parser = scenario_path())]
    pub(crate) paths: Vec<PathBuf>,
    /// Maximum number of seeds for each file. Default: the number in its [ci] table, or with --against as many as the gate needs.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seeds: Option<u32>,
    /// Run all seeds instead of stopping once every expectation is decided.
    #[arg(long)]
    pub(crate) all: bool,
    /// Stop at the first file that fails, and in it at the first failure that further seeds cannot undo. Does not depend on --threads.
    #[arg(long)]
    pub(crate) fail_fast: bool,
    /// Override a key of every file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Run with each of these values of a key, and print a table: a list such as nodes=3,5,9, or a range such as
    /// 'network.loss=0..0.4 step 0.1'. Repeat to run every combination.
    #[arg(long, value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// The measures to tabulate, such as "cost.messages,p99(op.latency)". Default: those in [experiment], or the headline measures (cost, idle traffic, propagation, failover, catch-up) and a few others.
    #[arg(long, value_name = "MEASURES")]
    pub(crate) columns: Vec<String>,
    /// Compare with this baseline, seed by seed: a scenario, a stored result, or a folder with one of these for each file. --vary also
    /// applies to a baseline scenario, and --set does not.
    #[arg(long, value_name = "BASE", value_hint = ValueHint::AnyPath, value_parser = scenario_path())]
    pub(crate) against: Option<PathBuf>,
    /// By how much the main costs and times may exceed those of the baseline. Default: 10%.
    #[arg(long, value_name = "PART", value_parser = unambiguous_margin, requires = "against")]
    pub(crate) margin: Option<f64>,
    /// Accept that the baseline has a scenario, case, check, expectation or measure of this name, which is now gone,
    /// or that the baseline of this scenario is of no use. Can be repeated.
    #[arg(long, value_name = "NAME", requires = "against")]
    pub(crate) accept_removed: Vec<String>,
    /// Grade each subfolder and each Python file in this folder: run its protocol in the scenarios that have points in [ci], and print a
    /// table of the points.
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, conflicts_with_all = ["against", "columns", "fail_fast", "report", "vary"])]
    pub(crate) submissions: Option<PathBuf>,
    /// The real time that one submission may take for one scenario. Default: 2m.
    #[arg(long, value_name = "T", value_parser = parse_duration, requires = "submissions")]
    pub(crate) time_limit: Option<u64>,
    /// Also write the verdicts to this file, as JUnit XML.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) junit: Option<PathBuf>,
    /// Also write a summary to this file, in Markdown.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) summary: Option<PathBuf>,
    /// Also write an HTML page to this folder for each failing scenario, with a diagram of a failing run.
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) report: Option<PathBuf>,
    /// Output format: md is the summary, and csv and latex are the table of each file.
    #[arg(long, value_enum, default_value_t = TableFormat::Text)]
    pub(crate) format: TableFormat,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

#[derive(Args)]
pub(crate) struct ShrinkFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Seed of the failing run. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Check or expectation that must still fail. Default: the one that failed first.
    #[arg(long, value_name = "NAME")]
    pub(crate) property: Option<String>,
    /// A setting with which the run holds, and with which the small run must hold too. Can be repeated. Default: undo --set, or
    /// else guess.
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) holds_with: Vec<String>,
    /// Shrink the failing ones among N consecutive seeds until one shrinks well, and keep the smallest result.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seeds: u32,
    /// Maximum number of runs to spend on shrinking each seed. Default: 20000, or 1000 for a real program.
    #[arg(long, value_name = "N")]
    pub(crate) runs: Option<u64>,
    /// Finish with the best result after about this much real time, such as 10m. Default: no limit.
    #[arg(long, value_name = "T", value_parser = parse_duration)]
    pub(crate) time_limit: Option<u64>,
    /// Write the scenario to this file, and its diagram next to it. Default: print the scenario.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
    /// For servers: list and draw their packets, instead of their leaders and the relevant lines of their logs.
    #[arg(long)]
    pub(crate) packets: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

#[derive(Args)]
pub(crate) struct WhyFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Seed of the failing run. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Check or expectation to explain. Default: the one that failed first.
    #[arg(long, value_name = "NAME")]
    pub(crate) property: Option<String>,
    /// Number of other seeds to try with the same faults and operations. The seed then affects only messages, timers and disks.
    /// With --when: the number of continuations from each moment. Default: 20, or fewer other seeds if runs are long.
    #[arg(long, value_name = "N")]
    pub(crate) seeds: Option<u32>,
    /// Find out when the failure became inevitable: follow the run up to many moments, and count the continuations that fail.
    #[arg(long)]
    pub(crate) when: bool,
    /// Split the latency of operations into what they waited for: an operation's number, slowest, all, or tail (the slowest
    /// hundredth). The run need not fail.
    #[arg(long, value_name = "WHICH", conflicts_with_all = ["when", "property", "seeds"])]
    pub(crate) operation: Option<BillSubject>,
    /// Also draw the critical path, or the result of --when, to this SVG file.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) plot: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

#[derive(Args)]
pub(crate) struct ReportFlags {
    /// Scenario or table to run, or a folder written by quorate run --out or quorate sweep.
    #[arg(value_name = "DIR|FILE", value_hint = ValueHint::AnyPath)]
    pub(crate) input: PathBuf,
    /// File to write the page to.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: PathBuf,
    /// For a scenario: the seed to run, or the first seed if --seeds is given. Default: the seeds in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// For a scenario or table: maximum number of seeds. Default: the number in the file.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seeds: Option<u32>,
    /// For a scenario or table: override a key, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// For a scenario: run with each of these values of a key, such as nodes=3,5,9. Can be repeated.
    #[arg(long, value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

#[derive(Args)]
pub(crate) struct TraceFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Take FILE as a table, and trace a run of this cell, as in quorate table --cell.
    #[arg(long, value_name = "ROW|COLUMN", allow_hyphen_values = true)]
    pub(crate) cell: Option<String>,
    /// Seed to run. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Output format. Default: html or jsonl if the --out file has that extension, otherwise svg.
    #[arg(long, value_enum)]
    pub(crate) to: Option<TraceFormat>,
    /// File to write to, or the folder for tables. Default: standard output.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
    /// Start of the time range to show, such as 6s.
    #[arg(long, value_name = "T", value_parser = parse_duration)]
    pub(crate) from: Option<u64>,
    /// End of the time range to show, such as 8s.
    #[arg(long, value_name = "T", value_parser = parse_duration)]
    pub(crate) until: Option<u64>,
    /// Show only these nodes and their messages, such as --nodes 0,3..6 for the nodes 0, 3, 4 and 5.
    #[arg(long, value_name = "SET", value_parser = parse_node_set)]
    pub(crate) nodes: Option<NodeSet>,
    /// Show only the events that causally precede the first violation of a check.
    #[arg(long)]
    pub(crate) past: bool,
    /// For an SVG of servers: draw their packets, instead of their leaders and the relevant lines of their logs.
    #[arg(long)]
    pub(crate) packets: bool,
    /// For --to parquet and --to csv: leave out the contents of messages and protocol events.
    #[arg(long)]
    pub(crate) no_fields: bool,
    /// With --to jsonl: add the states of nodes and the contents of messages as JSON values.
    #[arg(long)]
    pub(crate) values: bool,
    /// For --to otlp: the Unix time at which the run starts, in seconds. Default: the start of 2020.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) epoch: Option<u32>,
    /// Override a key of the file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum TraceFormat {
    /// Space-time diagram.
    Svg,
    /// Interactive space-time diagram with zoom, filters and stepping.
    Html,
    /// Text trace, with idle traffic folded, and the states at the end.
    Text,
    /// Tree of the blocks of a blockchain, as SVG.
    Blocks,
    /// Log for ShiViz.
    Shiviz,
    /// Chrome trace events, for Perfetto.
    Chrome,
    /// JSON Lines, one object per event.
    Jsonl,
    /// OpenTelemetry spans as OTLP JSON, with one trace for each operation.
    Otlp,
    /// What real programs and servers have logged, in virtual time, with the faults.
    Logs,
    /// All events as tables: a folder of Parquet files.
    Parquet,
    /// The same tables as CSV files.
    Csv,
}

impl TraceFlags {
    pub(crate) fn output_format(&self) -> TraceFormat {
        self.to.unwrap_or(match self.out.as_ref().and_then(|path| path.extension()?.to_str()) {
            Some("html") => TraceFormat::Html,
            Some("jsonl") => TraceFormat::Jsonl,
            _ => TraceFormat::Svg,
        })
    }
}

#[derive(Args)]
pub(crate) struct SweepFlags {
    /// Scenario file, or name of a built-in scenario (see quorate list scenarios).
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Run with each of these values of a key: a list such as nodes=3,5,7, or a range with both ends, such as
    /// 'network.loss=0..0.4 step 0.1' or 'network.latency=1ms..1s log 7'. Repeat to run every combination.
    #[arg(long = "vary", value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// Number of seeds for each combination of values. Default: the number in [ci].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) seeds: Option<u64>,
    /// First seed. Default: the seed in the file.
    #[arg(long, value_name = "FIRST")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file in every run, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Folder for the results. Created if it does not exist. Default: NAME-sweep, for the file NAME.toml.
    #[arg(short, long, value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) out: Option<PathBuf>,
    /// Run only one shard of the sweep, such as 3/8 for the third of eight. quorate merge combines the shards.
    #[arg(long, value_name = "K/N", value_parser = Shard::parse)]
    pub(crate) shard: Option<Shard>,
    /// Do not run; print which of N shards are incomplete, in job array syntax such as 3,5-7.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1_000_000), conflicts_with = "shard")]
    pub(crate) missing: Option<u64>,
    #[command(flatten)]
    pub(crate) summary: SummaryFlags,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

impl SweepFlags {
    pub(crate) fn folder(&self) -> PathBuf {
        self.out
            .clone()
            .unwrap_or_else(|| format!("{}-sweep", self.file.file_stem().unwrap_or_default().to_string_lossy()).into())
    }
}

#[derive(Args)]
pub(crate) struct MergeFlags {
    /// Folder of the sweep.
    #[arg(value_name = "DIR", value_hint = ValueHint::DirPath)]
    pub(crate) folder: PathBuf,
    #[command(flatten)]
    pub(crate) summary: SummaryFlags,
}

#[derive(Args)]
pub(crate) struct DiffFlags {
    /// Baseline result: a folder, or the runs.jsonl or report.json in it.
    #[arg(value_name = "A", value_hint = ValueHint::AnyPath)]
    pub(crate) before: PathBuf,
    /// Result to compare with the baseline.
    #[arg(value_name = "B", value_hint = ValueHint::AnyPath)]
    pub(crate) after: PathBuf,
    /// Largest regression to accept, relative to the baseline mean, such as 5%.
    #[arg(long, value_name = "PART", value_parser = margin, default_value = "0%")]
    pub(crate) margin: f64,
    /// Compare only these metrics or measures, such as "op.latency_p99", separated by commas.
    #[arg(long, value_name = "M")]
    pub(crate) metric: Vec<String>,
    /// Treat lower values of these metrics as better. This is already the default for costs, times and failures.
    #[arg(long, value_name = "M")]
    pub(crate) less: Vec<String>,
    /// Treat higher values of these metrics as better.
    #[arg(long, value_name = "M")]
    pub(crate) more: Vec<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args)]
pub(crate) struct PlotFlags {
    /// Scenario or table to run, or a folder written by quorate run --out or quorate sweep.
    #[arg(value_name = "DIR|FILE", value_hint = ValueHint::AnyPath)]
    pub(crate) input: PathBuf,
    /// File to write the figure to. Default: standard output.
    #[arg(short = 'o', long = "out", value_name = "FIGURE.svg", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
    /// Also write the plotted data to this file, as CSV.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) data: Option<PathBuf>,
    /// Draw the figure that the scenario describes under this name, in its table of figures.
    #[arg(long, value_name = "NAME")]
    pub(crate) figure: Option<String>,
    /// Kind of figure. Default: chosen to suit the result.
    #[arg(long, value_enum)]
    pub(crate) kind: Option<PlotKind>,
    /// For a distribution: what has a value each. Default: runs for --kind cdf, and otherwise whatever --y measures.
    #[arg(long, value_enum, value_name = "WHAT")]
    pub(crate) over: Option<PlotIndividuals>,
    /// For a sweep: the key, metric or expression on the horizontal axis, such as ops.goodput. Default: the first key that varies.
    #[arg(long, value_name = "KEY|METRIC")]
    pub(crate) x: Option<String>,
    /// For a sweep: the metric or expression to draw, such as "p90(convergence.time)" or "1 - availability", or the name of an expectation. Can be repeated.
    /// For a distribution: the measures, such as "latency(operations(kind = write))", "arrival()" or bytes.total.
    /// For --kind metrics: a metric over time, or the name of an alert.
    /// For a table: draw only rows whose name contains this text.
    #[arg(long, value_name = "METRIC")]
    pub(crate) y: Vec<String>,
    /// Draw one line for each value of this key. Can be repeated.
    #[arg(long, value_name = "KEY")]
    pub(crate) by: Vec<String>,
    /// Draw one panel for each value of this varied key, or with "measure" for each --y. Panels share their axes. Can be repeated.
    #[arg(long, value_name = "KEY")]
    pub(crate) panel: Vec<String>,
    /// Use only the points with this value of a key, such as --at network.loss=0.01. Can be repeated.
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) at: Vec<String>,
    /// For a count or size by the number of nodes: fit a common growth curve with a constant term, such as 1.69 log2 n + 1.18.
    #[arg(long)]
    pub(crate) fit: bool,
    /// For a scenario: run with each of these values of a key, such as nodes=3,5,7, 'network.loss=0..0.4 step 0.1' or
    /// 'network.latency=1ms..1s log 7'. Can be repeated.
    #[arg(long = "vary", value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// Number of seeds: for a scenario or table, or for a figure that repeats the runs of a sweep.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seeds: Option<u32>,
    /// For a scenario: first seed. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// For a scenario or table: override a key, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Width of the figure. Default: double for panels side by side, and otherwise single.
    #[arg(long, value_enum)]
    pub(crate) width: Option<PlotWidth>,
    #[command(flatten)]
    pub(crate) appearance: Box<AppearanceFlags>,
    /// Print the commit of quorate and the digest of the runs in the lower right corner of the figure.
    #[arg(long)]
    pub(crate) digest: bool,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

impl PlotFlags {
    /// The kind that `--kind` names or `--over` implies.
    pub(crate) fn kind(&self) -> Option<PlotKind> {
        self.kind.or(self.over.map(|_| PlotKind::Cdf))
    }

    /// How the figure arranges the points of a grid. It has no measure yet.
    pub(crate) fn options(&self) -> SweepFigureOptions {
        SweepFigureOptions { x: self.x.clone(), y: None, by: self.by.clone(), at: self.at.clone(), panel: self.panel.clone() }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum PlotIndividuals {
    /// Any measure of a whole run.
    Runs,
    /// The latency of each operation, or the spread of each update.
    Operations,
    /// The latency or the size of each message.
    Messages,
    /// When each node gets an update, or how much it sends.
    Nodes,
    /// How much is sent to each node.
    Receivers,
    /// Each time of any measure of events, such as catch_up().
    Events,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum PlotKind {
    /// Share of the replicas that have the last update, and of runs that converged, over time.
    Convergence,
    /// Distribution of the latencies of all operations, or of the selections in --y.
    Latency,
    /// A distribution by percentile, with a scale that magnifies the tail. Default: the latency of operations.
    Percentiles,
    /// Cumulative distribution of the measures in --y, over the runs or as --over says.
    Cdf,
    /// Successful operations over time, with the faults marked.
    Availability,
    /// Metrics over time, with the faults and the alerts. --y chooses the metrics.
    Metrics,
    /// A metric as a function of a swept key.
    Sweep,
    /// For a table: published and measured values side by side.
    Claims,
    /// For a table: messages or bytes as a function of the number of nodes, with closed forms and fitted growth rates.
    Costs,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum PlotWidth {
    /// One column of a two-column paper: 3.4 inches.
    Single,
    /// Both columns: 7 inches.
    Double,
}

#[derive(Args)]
pub(crate) struct TableFlags {
    /// Name of a table (see quorate list tables), or table file; servers or servers/ENTRY for the bug reproductions on real servers. Default: list the tables.
    #[arg(value_name = "NAME|FILE", value_hint = ValueHint::FilePath)]
    pub(crate) table: Option<PathBuf>,
    /// Run every table, in alphabetical order.
    #[arg(long, conflicts_with = "table")]
    pub(crate) all: bool,
    /// Run fewer seeds, and skip the most expensive columns and rows.
    #[arg(long)]
    pub(crate) quick: bool,
    /// Print the scenario of this cell instead of running the table. Give names, parts of names or numbers, such as '2 | none down'.
    #[arg(long, value_name = "ROW|COLUMN", allow_hyphen_values = true, requires = "table", conflicts_with_all = ["all", "plot", "format"])]
    pub(crate) cell: Option<String>,
    /// Also plot the table to this SVG file.
    #[arg(long, value_name = "FILE", requires = "table", value_hint = ValueHint::FilePath)]
    pub(crate) plot: Option<PathBuf>,
    /// Number of seeds for each cell. Default: the number in the file.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) seeds: Option<u32>,
    /// Set a parameter, such as nodes=7 or latency=80ms, or a key in the scenario of every cell, such as network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Give a column to each value of a parameter or key, such as nodes=4,7,9. Can be repeated.
    #[arg(long = "vary", value_name = "KEY=VALUES")]
    pub(crate) vary: Vec<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = TableFormat::Text)]
    pub(crate) format: TableFormat,
    /// Number of threads. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) threads: Option<u16>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum TableFormat {
    #[default]
    Text,
    /// Markdown.
    Md,
    Csv,
    Json,
    /// LaTeX with booktabs.
    Latex,
}

impl From<Format> for TableFormat {
    fn from(format: Format) -> TableFormat {
        if format == Format::Json { TableFormat::Json } else { TableFormat::Text }
    }
}

/// Parses a margin, such as `5%` or `0.05`.
fn margin(text: &str) -> Result<f64, String> {
    let (digits, scale) = text.strip_suffix('%').map_or((text, 1.0), |digits| (digits, 100.0));
    let margin = digits.trim().parse::<f64>().ok().map(|value| value / scale);
    margin
        .filter(|margin| (0.0..=10.0).contains(margin))
        .ok_or_else(|| "write a fraction of the old value, such as 5% or 0.05".to_string())
}

/// Refuses `5`, which would mean 500 %.
fn unambiguous_margin(text: &str) -> Result<f64, String> {
    match text.trim().parse::<f64>() {
        Ok(1.0..) => Err(format!("write {text}% for a percentage")),
        _ => margin(text),
    }
}
