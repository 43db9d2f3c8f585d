//! The flags of `quorate test`. Those of Maelstrom keep their names and meanings.

use crate::terminal::Format;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::{ContextKind, ContextValue};
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, ValueEnum, ValueHint, value_parser};
use quorate_engine::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::options::Choice;
use quorate_scenario::units::parse_duration;
use std::ffi::OsStr;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct TestFlags {
    #[command(flatten)]
    pub(crate) test: ProgramTest,
    /// Seed to run. Default: 1.
    #[arg(long, value_name = "N", help_heading = RUNS)]
    pub(crate) seed: Option<u64>,
    /// Run N consecutive seeds, on all cores, and summarise them.
    #[arg(long, visible_alias = "test-count", value_name = "N", value_parser = value_parser!(u32).range(1..), help_heading = RUNS)]
    pub(crate) seeds: Option<u32>,
    /// Stop at the first seed that fails.
    #[arg(long, requires = "seeds", help_heading = RUNS)]
    pub(crate) fail_fast: bool,
    /// Print the test as a scenario, and run nothing. The other commands take that file with --allow-programs.
    #[arg(long, conflicts_with_all = ["seeds", "out", "junit", "full", "twice", "format"], help_heading = RUNS)]
    pub(crate) show: bool,
    /// Print the full report: messages by type, and every fault, check and metric.
    #[arg(long, help_heading = RUNS)]
    pub(crate) full: bool,
    /// Output format. JSON always contains the full report.
    #[arg(long, value_enum, default_value_t = Format::Text, help_heading = RUNS)]
    pub(crate) format: Format,
    /// Also write the JSON report and the client histories to this folder.
    #[arg(short, long, value_name = "DIR", value_hint = ValueHint::DirPath, help_heading = RUNS)]
    pub(crate) out: Option<PathBuf>,
    /// Also write the verdicts to this file, as JUnit XML.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = RUNS)]
    pub(crate) junit: Option<PathBuf>,
    /// Number of threads for --seeds. Does not affect results. Default: one per core.
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=4096), help_heading = RUNS)]
    pub(crate) threads: Option<u16>,
    /// Run every seed twice and fail if the results differ.
    #[arg(long, help_heading = RUNS)]
    pub(crate) twice: bool,
    /// Copy the nodes' standard error to that of quorate, each line with the node's monotonic clock.
    #[arg(long, help_heading = RUNS)]
    pub(crate) log_stderr: bool,
    /// Likewise log each message that a node sends.
    #[arg(long, help_heading = RUNS)]
    pub(crate) log_net_send: bool,
    /// Likewise log each message that a node receives.
    #[arg(long, help_heading = RUNS)]
    pub(crate) log_net_recv: bool,
    #[command(flatten)]
    pub(crate) ignored: JepsenFlags,
    /// The flags of `test` as they were given, for suggested commands.
    #[arg(skip)]
    pub(crate) words: Vec<String>,
}

const RUNS: &str = "Runs and output";

/// The flags that Maelstrom inherits from Jepsen, and that mean nothing here.
#[derive(Args)]
pub(crate) struct JepsenFlags {
    #[arg(long, hide = true)]
    no_ssh: bool,
    #[arg(long, hide = true)]
    strict_host_key_checking: bool,
    #[arg(long, hide = true)]
    leave_db_running: bool,
    #[arg(long, hide = true)]
    logging_json: bool,
    #[arg(long, hide = true)]
    username: Option<String>,
    #[arg(long, hide = true)]
    password: Option<String>,
    #[arg(long, hide = true)]
    ssh_private_key: Option<String>,
}

impl JepsenFlags {
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        const NO_SSH: &str = "all nodes run on this machine";
        let flags = [
            ("--no-ssh", self.no_ssh, NO_SSH),
            ("--strict-host-key-checking", self.strict_host_key_checking, NO_SSH),
            ("--username", self.username.is_some(), NO_SSH),
            ("--password", self.password.is_some(), NO_SSH),
            ("--ssh-private-key", self.ssh_private_key.is_some(), NO_SSH),
            ("--leave-db-running", self.leave_db_running, "no process outlives the command"),
            ("--logging-json", self.logging_json, "--format json prints the report as JSON"),
        ];
        flags
            .into_iter()
            .filter(|(_, is_given, _)| *is_given)
            .map(|(flag, _, why)| format!("warning: {flag} has no effect; {why}"))
    }
}

/// The flags that make up the scenario.
#[derive(Args, Clone)]
pub(crate) struct ProgramTest {
    /// The program of a node: a file, or a command on the PATH such as python3.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::ExecutablePath)]
    pub(crate) bin: String,
    /// Arguments for the program. Write -- before them if one begins with a hyphen.
    #[arg(value_name = "ARGUMENT")]
    pub(crate) arguments: Vec<String>,
    /// A further argument for the program, before the others. Can be repeated.
    #[arg(long = "arg", value_name = "ARGUMENT", allow_hyphen_values = true)]
    pub(crate) leading_arguments: Vec<String>,
    /// One of Fly.io's Gossip Glomers, with its flags and limits. Other flags override its own.
    #[arg(long, value_name = "NAME", value_parser = super::challenges::challenge_names())]
    pub(crate) challenge: Option<String>,
    /// What clients ask, and what is checked. Default: lin-kv.
    #[arg(short, long, value_name = "NAME", value_parser = WorkloadParser, conflicts_with = "challenge")]
    pub(crate) workload: Option<String>,
    /// Number of nodes, which are n0, n1 and so on. Default: five, which are n1 to n5, as in Maelstrom.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(crate) node_count: Option<u32>,
    /// Names of the nodes, instead of n0, n1 and so on. --node-count overrides them.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', short = 'n', alias = "node")]
    pub(crate) nodes: Vec<String>,
    /// A file with further names of nodes, one per line.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) nodes_file: Option<PathBuf>,
    /// Simulated seconds during which clients send requests, from when all nodes are ready. Default: 60.
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds)]
    pub(crate) time_limit: Option<Nanos>,
    /// Requests per second, of all clients together. Default: 5.
    #[arg(long, value_name = "N", value_parser = parse_rate)]
    pub(crate) rate: Option<f64>,
    /// Number of clients, each with one open request at a time; 2n means two per node. Default: 1n.
    #[arg(long, value_name = "N", value_parser = parse_concurrency)]
    pub(crate) concurrency: Option<Concurrency>,
    /// Mean delay of messages between nodes, and to services. Default: 0, which stands for 20 to 300 µs, in order.
    #[arg(long, value_name = "MS", value_parser = |text: &str| parse_time(text, MILLISECOND))]
    pub(crate) latency: Option<Nanos>,
    /// Distribution of that delay; uniform is from 0 to twice the mean. Default: constant.
    #[arg(long, value_enum, value_name = "KIND")]
    pub(crate) latency_dist: Option<LatencyKind>,
    /// Faults to inject.
    #[arg(long, value_enum, value_name = "FAULT,…", value_delimiter = ',')]
    pub(crate) nemesis: Vec<NemesisKind>,
    /// Mean duration of a fault, and mean time to the next, which is at most a quarter of the time limit. Default: 10.
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds)]
    pub(crate) nemesis_interval: Option<Nanos>,
    /// The neighbours that the workload broadcast suggests. Default: grid.
    #[arg(long, value_name = "NAME", value_parser = names_of(quorate_program::TOPOLOGIES))]
    pub(crate) topology: Option<String>,
    /// Share of the requests that must succeed: total, or a number from 0 to 1. Default: not checked.
    #[arg(long, value_name = "SHARE", value_parser = parse_availability)]
    pub(crate) availability: Option<f64>,
    /// Isolation levels that transactions must have. Default: strict-serializable.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    pub(crate) consistency_models: Vec<String>,
    /// Number of registers, lists or logs in use at once. Default: 10 for transactions, otherwise 3.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(crate) key_count: Option<u32>,
    /// Maximum number of reads and writes in a transaction. Default: 4.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=1_000))]
    pub(crate) max_txn_length: Option<u32>,
    /// Number of writes after which a key is replaced by a new one. Default: 16.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(crate) max_writes_per_key: Option<u32>,
    /// For sets and counters: read all nodes every 100 ms after the time limit, and require that they agree this soon.
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds)]
    pub(crate) converges_within: Option<Nanos>,
    /// Give the program an environment variable: NAME=VALUE, or NAME for that of quorate. Can be repeated.
    #[arg(long, value_name = "VARIABLE")]
    pub(crate) env: Vec<String>,
    /// Show the program one fixed computer, so that a failing seed also fails with another user or folder. This is the default.
    #[arg(long, conflicts_with = "real_time")]
    pub(crate) portable: bool,
    /// Let the program run freely, in real time, as on systems without the supervisor. The run will not repeat.
    #[arg(long)]
    pub(crate) real_time: bool,
    /// Override a key of the scenario that --show prints, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Concurrency {
    Clients(u32),
    PerNode(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LatencyKind {
    Constant,
    Uniform,
    Exponential,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum NemesisKind {
    /// Cut one node off, split the nodes in halves, or leave each with a different majority.
    Partition,
    /// Kill one node, or all, and start them again in their folders.
    Kill,
    /// Stop one node, or all, and let them go on.
    Pause,
}

/// Like [`names_of`] for the workloads, but tells a user with another kind of service where to go.
#[derive(Clone)]
struct WorkloadParser;

impl TypedValueParser for WorkloadParser {
    type Value = String;

    fn parse_ref(&self, command: &clap::Command, flag: Option<&clap::Arg>, value: &OsStr) -> Result<String, clap::Error> {
        const ADVICE: &str = "for a service of your own, write a scenario with [protocol.program.operation.NAME] and \
                              [protocol.program.check.NAME]; quorate new NAME --language python shows both";
        names_of(quorate_program::WORKLOADS).parse_ref(command, flag, value).map_err(|mut error| {
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![ADVICE.into()]));
            error
        })
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(quorate_program::WORKLOADS.iter().map(|choice| PossibleValue::new(choice.name).help(choice.doc))))
    }
}

fn names_of(choices: &'static [Choice]) -> PossibleValuesParser {
    PossibleValuesParser::new(choices.iter().map(|choice| PossibleValue::new(choice.name).help(choice.doc)))
}

/// Accepts a number of `unit`s, as Maelstrom does, or a duration with a unit of its own.
fn parse_time(text: &str, unit: Nanos) -> Result<Nanos, String> {
    const UNITS_MAX: f64 = 1e7;
    match text.parse::<f64>() {
        Ok(number) if (0.0..=UNITS_MAX).contains(&number) => Ok((number * unit as f64).round() as Nanos),
        Ok(_) => Err(format!("write a number from 0 to {UNITS_MAX}")),
        Err(_) => parse_duration(text).map_err(|error| error.to_string()),
    }
}

fn parse_seconds(text: &str) -> Result<Nanos, String> {
    Some(parse_time(text, SECOND)?).filter(|time| *time >= MILLISECOND).ok_or_else(|| "write at least 0.001".to_string())
}

fn parse_rate(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate| *rate == 0.0 || (0.001..=1e6).contains(rate));
    rate.ok_or_else(|| "write 0, or a number of requests per second from 0.001 to 1000000".to_string())
}

fn parse_concurrency(text: &str) -> Result<Concurrency, String> {
    let count = text.strip_suffix('n').unwrap_or(text).parse().ok().filter(|count| (1..=10_000).contains(count));
    let count = count.ok_or("write a number of clients from 1 to 10000, or a number per node, such as 2n")?;
    Ok(if text.ends_with('n') { Concurrency::PerNode(count) } else { Concurrency::Clients(count) })
}

fn parse_availability(text: &str) -> Result<f64, String> {
    let share = if text == "total" { Some(1.0) } else { text.parse().ok() };
    share.filter(|share| (0.0..=1.0).contains(share)).ok_or_else(|| "write total, or a number from 0 to 1".to_string())
}

/// Writes the given flags of [`ProgramTest`] again, except `--set`, in a form that further flags may follow.
pub(super) fn given_words(matches: &ArgMatches) -> Vec<String> {
    let values = |id: &str| -> Vec<String> {
        let given = matches.get_raw(id).filter(|_| matches.value_source(id) == Some(ValueSource::CommandLine));
        given.into_iter().flatten().map(|value| crate::terminal::shell_quoted(&value.to_string_lossy())).collect()
    };
    let mut arguments = [values("leading_arguments"), values("arguments")].concat();
    if arguments.iter().any(|argument| argument.trim_start_matches(['\'', '$']).starts_with('-')) {
        arguments.iter_mut().for_each(|argument| argument.insert_str(0, "--arg "));
    }
    let mut words = Vec::new();
    for flag in ProgramTest::augment_args(clap::Command::new("test")).get_arguments() {
        let (Some(long), given) = (flag.get_long(), values(flag.get_id().as_str())) else { continue };
        match long {
            "arg" => words.append(&mut arguments),
            _ if given.is_empty() || long == "set" => {}
            "real-time" => words.push(format!("--{long}")),
            "env" => words.extend(given.iter().map(|value| format!("--{long} {value}"))),
            _ => words.push(format!("--{long} {}", given.join(","))),
        }
    }
    words
}
