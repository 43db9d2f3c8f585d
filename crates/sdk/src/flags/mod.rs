//! The command-line interface. Parsing, help, usage errors, completions and the manual page are generated from these types.

mod advise;
mod certificate;
mod challenges;
mod explore;
pub(crate) mod figures;
pub(crate) mod help;
mod others;
mod paper;
mod playground;
mod runs;
mod search;
mod test;

use crate::terminal::{Colour, program, set_colour_mode, shell_quoted};
pub(crate) use advise::*;
pub(crate) use certificate::*;
pub(crate) use challenges::{apply_challenge, challenge_test};
use clap::builder::{PathBufValueParser, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, CommandFactory, FromArgMatches, Parser, Subcommand, value_parser};
use clap_complete::Shell;
pub(crate) use explore::*;
pub(crate) use others::*;
pub(crate) use paper::*;
pub(crate) use playground::*;
use quorate_harness::registry::Registry;
use quorate_scenario::text::axes::CASE;
pub(crate) use runs::*;
pub(crate) use search::*;
use std::path::PathBuf;
pub(crate) use test::*;

/// Deterministic simulator of distributed systems. Measures what coordination costs and which guarantees survive faults.
#[derive(Parser)]
#[command(name = "quorate", version = crate::built_in::version::version_text(), max_term_width = 100, disable_help_subcommand = true)]
pub(crate) struct Flags {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Stop with a message if the command needs more memory than this, such as 8GB. Default: 80 % of the machine's memory.
    #[arg(long, global = true, display_order = 900, value_name = "SIZE", value_parser = quorate_scenario::units::parse_bytes)]
    memory_limit: Option<u64>,
    /// Let scenarios start the programs that they name, with your rights. Use it only for files that you trust.
    #[arg(long, global = true, display_order = 901)]
    pub(crate) allow_programs: bool,
}

/// The commands that take `--case NAME`, which stands for `--set case=NAME`.
const WITH_CASES: [&str; 14] = [
    "run",
    "check",
    "report",
    "trace",
    "certify",
    "shrink",
    "why",
    "explore",
    "sweep",
    "search",
    "plot",
    "validate",
    "show",
    "playground",
];

/// The commands that take this flag, which stands for `--set judge-histories=false`.
const NO_JUDGE: (&str, [&str; 4]) = ("no-judge", ["run", "report", "sweep", "plot"]);

/// Builds the clap command, with the registry's protocols as the valid values of `new --protocol`.
pub(crate) fn command(registry: &Registry) -> clap::Command {
    let protocol_names = PossibleValuesParser::new(registry.names());
    let case = Arg::new(CASE).long(CASE).value_name("NAME").help("Take only this one of the scenario's [cases]");
    let command =
        WITH_CASES.iter().fold(Flags::command(), |command, name| command.mut_subcommand(name, |inner| inner.arg(&case)));
    let no_judge =
        Arg::new(NO_JUDGE.0).long(NO_JUDGE.0).action(clap::ArgAction::SetTrue).help("Only measure, and judge no history");
    let command = NO_JUDGE.1.iter().fold(command, |command, name| command.mut_subcommand(name, |inner| inner.arg(&no_judge)));
    // A named figure has all these flags in its scenario.
    let keys = Vec::from_iter(figures::figure_keys(&figures::figure_command()).map(|(_, flag)| flag.get_id().clone()));
    let command = command.mut_subcommand("plot", |plot| plot.mut_arg("figure", |figure| figure.conflicts_with_all(keys)));
    command.mut_subcommand("new", |new| new.mut_arg("protocol", |protocol| protocol.value_parser(protocol_names)))
}

/// Parses the command line of this process, and applies `--color` and `--memory-limit`.
pub(crate) fn parse(registry: &Registry) -> Result<Flags, clap::Error> {
    let matches = help::add_help(command(registry), &program()).try_get_matches().map_err(explain_unquoted_range)?;
    let colour = matches.subcommand().and_then(|(_, flags)| flags.try_get_one("color").ok().flatten());
    set_colour_mode(colour.copied().unwrap_or(Colour::Never));
    let mut flags = Flags::from_arg_matches(&matches)?;
    crate::resources::memory::enforce_limit(flags.memory_limit);
    if let (Command::Test(test), Some((_, matches))) = (&mut flags.command, matches.subcommand()) {
        test.words = test::given_words(matches);
    }
    if let Some(case) = matches.subcommand().and_then(|(_, flags)| flags.try_get_one::<String>(CASE).ok().flatten()) {
        overrides_of(&mut flags.command).insert(0, format!("{CASE}={case}"));
    }
    if matches.subcommand().is_some_and(|(name, flags)| NO_JUDGE.1.contains(&name) && flags.get_flag(NO_JUDGE.0)) {
        overrides_of(&mut flags.command).push("judge-histories=false".to_string());
    }
    if let Command::Sweep(sweep) = &mut flags.command {
        sweep.out = Some(sweep.folder());
    }
    Ok(flags)
}

fn overrides_of(command: &mut Command) -> &mut Vec<String> {
    match command {
        Command::Run(flags) => &mut flags.set,
        Command::Check(flags) => &mut flags.set,
        Command::Report(flags) => &mut flags.set,
        Command::Trace(flags) => &mut flags.set,
        Command::Playground(flags) => &mut flags.set,
        Command::Certify(flags) => &mut flags.set,
        Command::Shrink(flags) => &mut flags.set,
        Command::Why(flags) => &mut flags.set,
        Command::Explore(flags) => &mut flags.set,
        Command::Sweep(flags) => &mut flags.set,
        Command::Search(flags) => &mut flags.set,
        Command::Plot(flags) => &mut flags.set,
        Command::Validate(flags) => &mut flags.set,
        Command::Show(flags) => &mut flags.set,
        _ => unreachable!("only the commands of WITH_CASES have --case"),
    }
}

/// Parses a command line without running it, for tests of the examples in the help. The first word is the program.
///
/// # Errors
/// Returns the message that the user would get.
pub fn check_command_line(registry: &Registry, words: &[String]) -> Result<(), String> {
    let flags = command(registry).try_get_matches_from(words).and_then(|matches| Flags::from_arg_matches(&matches));
    flags.map(drop).map_err(|error| error.to_string())
}

/// Replaces the error about an unexpected argument if the shell has split a range, as in `--vary nodes=3..9 step 2`.
fn explain_unquoted_range(error: clap::Error) -> clap::Error {
    let words: Vec<String> = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let is_keyword = |word: &String| word == "step" || word == "log";
    let start = words.windows(2).position(|pair| pair[0].contains('=') && pair[0].contains("..") && is_keyword(&pair[1]));
    let is_varied =
        |start: &usize| words[*start].starts_with("--vary=") || words[..*start].last().is_some_and(|flag| flag == "--vary");
    let Some(start) = start.filter(is_varied).filter(|_| error.kind() == ErrorKind::UnknownArgument) else { return error };
    let mut range = words[start].trim_start_matches("--vary=").to_string();
    for pair in words[start + 1..].chunks(2).take_while(|pair| is_keyword(&pair[0])) {
        range += &format!(" {}", pair.join(" "));
    }
    let message = format!("a range contains spaces, so it needs quotes: --vary {}\n", shell_quoted(&range));
    clap::Error::raw(ErrorKind::UnknownArgument, message)
}

/// Builds the `--color` flag. It is not a field of any flags struct, because only [`parse`] reads it.
fn colour_flag(coloured_output: &str) -> Arg {
    let help = format!("When to use {coloured_output}; auto uses them on a terminal, unless NO_COLOR is set");
    Arg::new("color").long("color").value_name("COLOR").value_parser(value_parser!(Colour)).default_value("auto").help(help)
}

// Each command also has an entry in `help/pages.rs`.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Run a scenario with one seed or many, and print a report.
    #[command(arg = colour_flag("colors"))]
    Run(RunFlags),
    /// Test scenarios in CI: run each with many seeds, and print a verdict per expectation and a seed that reproduces each
    /// failure.
    #[command(arg = colour_flag("colors"))]
    Check(CheckFlags),
    /// Test your own program, in any language, that speaks Maelstrom's protocol. Takes the flags of maelstrom test.
    #[command(arg = colour_flag("colors"), args_override_self = true)]
    Test(Box<TestFlags>),
    /// Write an HTML report on a scenario, result, sweep or table, with verdicts, figures, costs and a diagram of a failing run.
    #[command(arg = colour_flag("colors in error messages"))]
    Report(ReportFlags),
    /// Show one run as a diagram of its messages, faults and operations, or as a log for other tools.
    #[command(arg = colour_flag("colors in error messages"))]
    Trace(TraceFlags),
    /// Serve a page on this machine, in which you step through a run and steer it: lose a message, crash a node, fire a timer.
    Playground(PlaygroundFlags),
    /// Replay a recorded run, and verify that the result is identical.
    #[command(arg = colour_flag("colors"))]
    Replay(ReplayFlags),
    /// Write a certificate of one run: its scenario, seed and results, and a Merkle root over all its events.
    #[command(arg = colour_flag("colors in error messages"))]
    Certify(CertifyFlags),
    /// Verify a result folder or a certificate by repeating its runs, or check the proof that one event belongs to a certificate.
    #[command(arg = colour_flag("colors in error messages"))]
    Verify(VerifyFlags),
    /// Reduce a failing run to a small scenario in which the same check fails, and describe what happens.
    #[command(arg = colour_flag("colors in error messages"))]
    Shrink(ShrinkFlags),
    /// Show which faults of a failing run matter, when its failure became inevitable, or what a latency consists of.
    #[command(arg = colour_flag("colors in error messages"))]
    Why(WhyFlags),
    /// Try every order of messages, timers and crashes within bounds, and write a scenario that shows a violation.
    #[command(arg = colour_flag("colors in error messages"))]
    Explore(ExploreFlags),
    /// Run a scenario over a grid of parameter values and many seeds, and write the results as Parquet files.
    #[command(arg = colour_flag("colors"))]
    Sweep(SweepFlags),
    /// Verify the shards of a sweep, summarise each point, and print the digest of all rows.
    Merge(MergeFlags),
    /// Find the value of a key at which the expectations stop holding, or tune several keys while they hold.
    #[command(arg = colour_flag("colors"))]
    Search(SearchFlags),
    /// Compare two results seed by seed, and show which metrics got better or worse.
    Diff(DiffFlags),
    /// Draw an SVG figure of a scenario, a result, a sweep or a table.
    #[command(arg = colour_flag("colors in error messages"))]
    Plot(PlotFlags),
    /// Compare published figures and common claims with measurements, side by side. Without a name, list the tables.
    #[command(arg = colour_flag("colors in error messages"))]
    Table(TableFlags),
    /// Recommend how to replicate an operation: simulate the alternatives, and show their costs and trade-offs.
    #[command(arg = colour_flag("colors in error messages"))]
    Advise(AdviseFlags),
    /// Check scenario and table files for errors without running them.
    #[command(arg = colour_flag("colors"))]
    Validate(ValidateFlags),
    /// Print a scenario with its defaults filled in. The output is an equivalent scenario file.
    #[command(arg = colour_flag("colors"))]
    Show(ShowFlags),
    /// Generate a commented scenario for a protocol, a small node in one of four languages, a test of a server, or a Rust crate for your own protocol.
    New(NewFlags),
    /// Explain a protocol, scenario, fault, metric, check, table or scenario key, or any other name from a list.
    Describe(DescribeFlags),
    /// List protocols, scenarios, metrics, checks, faults and more.
    List(ListFlags),
    /// Check recorded histories of client operations, from any system.
    History {
        #[command(subcommand)]
        command: HistoryCommand,
    },
    /// Benchmark the simulator and the checkers.
    Bench(BenchFlags),
    /// Print the JSON Schema of scenario or table files, for editors and other tools.
    Schema(SchemaFlags),
    /// Print a shell completion script.
    Completions {
        #[arg(value_enum)]
        shell: Shell,
    },
    /// Print the manual page.
    Man,
}

/// A value parser that accepts the path of a scenario file or the name of a built-in scenario.
fn scenario_path() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().map(crate::built_in::library::resolve)
}
