//! The flags of `validate`, `show`, `new`, `describe`, `list`, `history`, `bench` and `schema`.

use super::scenario_path;
use crate::built_in::{museum, starters};
use crate::terminal::Format;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, ValueEnum, ValueHint};
use quorate_check::checks::{ALIASES, CHECKS, UNCHECKED_MODELS, describe_unchecked_model};
use quorate_check::history::Model;
use quorate_check::history::model::MODELS;
use quorate_check::isolation::KeyOrder;
use quorate_scenario::units::{parse_bytes, parse_duration};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct ValidateFlags {
    /// Scenario and table files, or folders with .toml and .json files.
    #[arg(value_name = "FILE", required = true, value_hint = ValueHint::AnyPath, value_parser = scenario_path())]
    pub(crate) paths: Vec<PathBuf>,
    /// Override a key of every file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args)]
pub(crate) struct ShowFlags {
    /// Scenario file, name of a built-in scenario (see quorate list scenarios), or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, value_parser = scenario_path())]
    pub(crate) file: PathBuf,
    /// Seed to write into the scenario. Default: the seed in the file.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Override a key of the file, such as --set network.loss=0.05. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = ScenarioFormat::Toml)]
    pub(crate) format: ScenarioFormat,
    /// Print the file as it is written, with its comments and without defaults.
    #[arg(long, conflicts_with_all = ["seed", "set", "format"])]
    pub(crate) source: bool,
    /// With --source, take the protocol and its options from this scenario, and the cases, varied values and expectations that only it has. Save the result beside it, to run its code in the experiment of FILE.
    #[arg(long, value_name = "OTHER", value_hint = ValueHint::FilePath, value_parser = scenario_path(), requires = "source")]
    pub(crate) protocol_of: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ScenarioFormat {
    Toml,
    Json,
}

#[derive(Args)]
pub(crate) struct NewFlags {
    /// Name of the scenario or crate. Allowed characters: a-z, 0-9 and -.
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// Protocol to simulate (see quorate list protocols).
    #[arg(long, value_name = "P", hide_possible_values = true, required_unless_present_any = ["from", "crate", "language", "protocol_in", "exercise", "server", "library"], conflicts_with = "crate")]
    pub(crate) protocol: Option<String>,
    /// With --protocol: list every option, check and planted mistake, instead of a scenario that fits one screen.
    #[arg(long, requires = "protocol", conflicts_with_all = ["crate", "language", "protocol_in", "exercise", "server", "library"])]
    pub(crate) full: bool,
    /// Create a Rust crate for your own protocol instead: a folder NAME with an example protocol, a scenario and tests.
    #[arg(long = "crate", id = "crate", conflicts_with = "out")]
    pub(crate) is_crate: bool,
    /// Create a program to test instead: a folder NAME with a small node in this language, and a scenario.
    #[arg(long, value_enum, conflicts_with_all = ["protocol", "crate", "out"])]
    pub(crate) language: Option<Language>,
    /// Create a protocol of your own instead, in this language: a folder NAME with an example, a scenario and tests.
    #[arg(long, value_enum, value_name = "LANGUAGE", conflicts_with_all = ["protocol", "crate", "language", "out"])]
    pub(crate) protocol_in: Option<ProtocolLanguage>,
    /// Start from a copy of this built-in protocol, with a scenario that compares the two: its source with --crate, or a short model with --protocol-in python.
    #[arg(long, value_name = "P", conflicts_with_all = ["protocol", "language", "exercise", "server", "library", "out"])]
    pub(crate) from: Option<String>,
    /// Create an exercise of the course instead: a folder NAME with a protocol in Python to complete, and scenarios that award points.
    #[arg(long, value_parser = PossibleValuesParser::new(starters::exercises()), conflicts_with_all = ["protocol", "crate", "language", "protocol_in", "out"])]
    pub(crate) exercise: Option<String>,
    /// Create a test of this server instead: a folder NAME with a scenario, a client in Python and the server's configuration. Also takes the name of a bug reproduction (see quorate list servers).
    #[arg(long, value_parser = server_names(), conflicts_with_all = ["protocol", "crate", "language", "protocol_in", "exercise", "out"])]
    pub(crate) server: Option<String>,
    /// Create a test of this library instead, to adapt to your own: foca (Rust) and pycrdt (Python) leave the network to you; chitchat (Rust) and pysyncobj (Python) open their own sockets.
    #[arg(long, value_parser = PossibleValuesParser::new(starters::libraries()), conflicts_with_all = ["protocol", "crate", "language", "protocol_in", "exercise", "server", "out"])]
    pub(crate) library: Option<String>,
    /// New file to write to. Existing files are not overwritten. Default: standard output.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
}

fn server_names() -> PossibleValuesParser {
    let entries = museum::names().map(|name| PossibleValue::new(name).hide(true));
    PossibleValuesParser::new(starters::servers().map(PossibleValue::new).chain(entries))
}

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Language {
    Python,
    Go,
    Javascript,
    Rust,
}

#[derive(Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum ProtocolLanguage {
    Python,
    Rust,
}

#[derive(Args)]
pub(crate) struct DescribeFlags {
    /// Names to explain, such as gossip, raft/leader-crash, cost.messages or network.loss; or a protocol in Python, as FILE.py:CLASS. Default: list all names.
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// For a replicated data type: test the algebraic laws that let it converge without coordination.
    #[arg(long, requires = "names")]
    pub(crate) laws: bool,
    /// With --laws: test this planted mistake instead of the correct data type.
    #[arg(long, value_name = "V", requires = "laws")]
    pub(crate) variant: Option<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args)]
pub(crate) struct ListFlags {
    /// What to list.
    #[arg(value_enum, value_name = "WHAT")]
    pub(crate) topic: ListTopic,
    /// List only the entries that have all these words in their name or description, in upper or lower case.
    #[arg(value_name = "WORD")]
    pub(crate) words: Vec<String>,
    /// List only what belongs to this family of protocols. For protocols, scenarios, tables, checks and metrics.
    #[arg(long, value_name = "NAME")]
    pub(crate) family: Option<String>,
    /// Print the whole list on a terminal too.
    #[arg(long)]
    pub(crate) all: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ListTopic {
    Protocols,
    Faults,
    /// Patterns of random faults.
    Nemeses,
    /// Network graphs.
    Topologies,
    /// Latency distributions.
    Latencies,
    /// Measured latencies between regions.
    Matrices,
    /// Correctness checks of runs.
    Checks,
    /// Measured quantities.
    Metrics,
    /// Data models of histories.
    Models,
    /// Correctness checks of histories.
    HistoryChecks,
    /// Keys of scenario files.
    Keys,
    /// Published findings about real servers.
    Servers,
    /// Tables that compare published figures and common claims with measurements.
    Tables,
    /// Built-in scenarios.
    Scenarios,
}

#[derive(Subcommand)]
pub(crate) enum HistoryCommand {
    /// Check history files for violations of a consistency model.
    Check(HistoryFlags),
    /// Convert a history between the quorate/1 format and the event logs of Jepsen, Maelstrom, Elle and Porcupine.
    Convert(ConvertFlags),
}

#[derive(Args)]
pub(crate) struct ConvertFlags {
    /// History file, Jepsen test folder, or - for standard input.
    #[arg(value_name = "FILE", value_hint = ValueHint::AnyPath)]
    pub(crate) path: PathBuf,
    /// Output format.
    #[arg(long, value_enum, default_value_t = HistoryFormat::Quorate)]
    pub(crate) to: HistoryFormat,
    /// File to write to. Default: standard output.
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) out: Option<PathBuf>,
    /// Data model of the history. Default: taken from the header, or inferred from the operations.
    #[arg(long, value_name = "M", value_parser = model_parser(), hide_possible_values = true)]
    pub(crate) model: Option<Model>,
    /// Initial value, as JSON. Default: taken from the header.
    #[arg(long, value_name = "JSON", value_parser = json_text)]
    pub(crate) init: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum HistoryFormat {
    /// The quorate/1 format: JSON Lines, one operation per line.
    Quorate,
    /// Events in EDN, as in history.edn.
    Edn,
    /// Events as JSON Lines.
    Json,
    /// Events as plain text, as in Jepsen's history.txt.
    Text,
    /// Events as log lines, as in a Jepsen test log.
    Log,
}

/// A value parser that accepts any valid JSON text.
fn json_text(text: &str) -> Result<String, String> {
    match serde_json::from_str::<serde_json::Value>(text) {
        Ok(_) => Ok(text.to_string()),
        Err(_) => Err("write a JSON value, such as 0 or '\"a\"'".to_string()),
    }
}

fn check_parser() -> impl TypedValueParser<Value = String> {
    let unchecked = UNCHECKED_MODELS.iter().flat_map(|model| model.names).copied();
    let hidden = ALIASES.iter().map(|alias| alias.name).chain(unchecked).map(|name| PossibleValue::new(name).hide(true));
    let names = PossibleValuesParser::new(CHECKS.iter().map(|check| PossibleValue::new(check.name)).chain(hidden));
    names.try_map(|name| describe_unchecked_model(&name).map_or(Ok(name), Err))
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum NilReads {
    /// The register was empty.
    Empty,
    /// The register may have held any value, as Knossos assumes.
    Any,
}

fn model_parser() -> impl TypedValueParser<Value = Model> {
    PossibleValuesParser::new(MODELS.iter().map(|model| model.name)).map(|name| Model::named(&name).unwrap_or(Model::Register))
}

#[derive(Args)]
pub(crate) struct HistoryFlags {
    /// History files, folders with such files, or - for standard input.
    #[arg(value_name = "FILE", required = true, value_hint = ValueHint::AnyPath)]
    pub(crate) paths: Vec<PathBuf>,
    /// Data model of the histories (see quorate list models). Default: taken from each header, or inferred from the operations.
    #[arg(long, value_name = "M", value_parser = model_parser(), hide_possible_values = true)]
    pub(crate) model: Option<Model>,
    /// Initial value, as JSON. Default: taken from the header of each file.
    #[arg(long, value_name = "JSON", value_parser = json_text)]
    pub(crate) init: Option<String>,
    /// Checks to run, separated by commas (see quorate list history-checks). Default: the model's standard check.
    #[arg(long = "check", value_name = "C", value_delimiter = ',', value_parser = check_parser(), hide_possible_values = true)]
    pub(crate) checks: Vec<String>,
    /// For register transactions: what to assume about the order of each key's versions, as Elle does.
    #[arg(long = "keys", value_name = "ORDER", value_parser = PossibleValuesParser::new(KeyOrder::ALL.iter().map(|order| order.name())).map(|name| KeyOrder::named(&name).unwrap_or_default()), default_value = "open")]
    pub(crate) key_order: KeyOrder,
    /// What it means if a read of a register returned nil.
    #[arg(long, value_name = "MEANING", value_enum, default_value_t = NilReads::Empty)]
    pub(crate) nil_reads: NilReads,
    /// Also write the verdicts to an HTML page, with a diagram of each violation.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) html: Option<PathBuf>,
    /// Time limit for each file, such as 30s; the verdict is unknown if it is exceeded. Default: no limit.
    #[arg(long, value_name = "T", value_parser = parse_duration)]
    pub(crate) budget: Option<u64>,
    /// Maximum number of search steps per check; the verdict is unknown if it is exceeded. Does not depend on machine speed.
    #[arg(long, value_name = "N", default_value_t = 2_000_000_000)]
    pub(crate) steps: u64,
    /// Memory limit for each file, including the parsed history; the verdict is unknown if it is exceeded.
    #[arg(long, value_name = "SIZE", value_parser = parse_bytes, default_value = "4GB")]
    pub(crate) memory: u64,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args)]
pub(crate) struct BenchFlags {
    /// Benchmark to run: swarms, W1, W2-1e5, W2-1e6, W3, queue, gossip, check, raft, commit, crdt, coverage, sweep, programs or
    /// python. Default: all but the last two. Swarms are the scenarios with random faults and configurations.
    pub(crate) name: Option<String>,
    /// For the programs benchmark: a scenario's file, a server of `new --server`, or the challenge 3a, 3b, 3c or 3e with the node of
    /// `new --language python`. Default: 3e etcd nats zookeeper rabbitmq. For the python benchmark: a scenario with a protocol in Python.
    #[arg(value_name = "SCENARIO")]
    pub(crate) subjects: Vec<String>,
    /// Use tiny sizes, to test that the benchmarks work. The results are not meaningful.
    #[arg(long)]
    pub(crate) quick: bool,
    /// For the sweep benchmark: number of runs. Default: 200,000. For the python benchmark: number of seeds. Default: 10.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(2..))]
    pub(crate) runs: Option<u64>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
}

#[derive(Args)]
pub(crate) struct SchemaFlags {
    /// Kind of file that the schema describes.
    #[arg(value_enum, default_value_t = FileKind::Scenario)]
    pub(crate) of: FileKind,
    /// Print JSON Schema, or a reference page that lists every key.
    #[arg(long, value_enum, default_value_t = SchemaFormat::Json)]
    pub(crate) format: SchemaFormat,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum FileKind {
    Scenario,
    Table,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaFormat {
    /// JSON Schema, draft 2020-12.
    Json,
    /// A reference page in Markdown.
    Markdown,
}
