//! The subcommands. None imports another of its layer: what two of them share belongs to a layer below.

// Layer: figures
mod figures;
mod plot;

// Layer: commands
mod advise;
mod bench;
mod certify;
mod check;
mod describe;
mod diff;
mod explore;
mod history;
mod list;
mod manual;
mod merge;
mod new;
mod playground;
mod replay;
mod report;
mod run;
mod schema;
mod search;
mod show;
mod shrink;
mod sweep;
mod table;
mod test;
mod trace;
mod validate;
mod verify;
mod why;

use crate::built_in::features::require_parquet;
use crate::flags::{self, Command, Flags, HistoryCommand};
use crate::loading::{Loader, Permission};
use crate::outputs::reserve_outputs;
use crate::resources::slow_build::note_if_slow;
use crate::terminal::{CliError, print_usage};
use quorate_harness::registry::Registry;
use std::process::ExitCode;

/// Parses the command line, runs the command, and returns its exit status.
pub(crate) fn run_command(registry: &Registry) -> ExitCode {
    let Flags { command, allow_programs, .. } = match flags::parse(registry) {
        Ok(flags) => flags,
        Err(error) => return print_usage(&error),
    };
    if let Err(error) = reserve_outputs(&command) {
        return error.report();
    }
    let runs_seeds = match &command {
        Command::Validate(_) | Command::Show(_) | Command::Describe(_) | Command::Merge(_) | Command::Diff(_) => false,
        Command::Test(test) => !test.show,
        _ => true,
    };
    let permission = match &command {
        // The commands that a summary prints then have the flag.
        Command::Merge(_) if allow_programs => Permission::Granted,
        _ if !runs_seeds => Permission::Unneeded,
        Command::Test(_) => Permission::Granted,
        _ if allow_programs || quorate_program::are_programs_allowed() => Permission::Granted,
        _ => Permission::Missing,
    };
    if allow_programs || permission == Permission::Granted {
        quorate_program::allow_programs();
    }
    let loader = &Loader { registry: registry.clone(), permission, runs_seeds, stored_code: None };
    let _running = (!matches!(command, Command::Playground(_))).then(note_if_slow);
    let result = match &command {
        Command::Run(flags) => run::run_file(loader, flags),
        Command::Check(flags) => check::check_scenarios(loader, flags),
        Command::Test(flags) => test::test_program(loader, flags),
        Command::Report(flags) => report::write_report(loader, flags),
        Command::Trace(flags) => trace::write_trace(loader, flags),
        Command::Playground(flags) => playground::serve(loader, flags),
        Command::Replay(flags) => replay::replay_schedule(loader, flags),
        Command::Certify(flags) => certify::certify_run(loader, flags),
        Command::Verify(flags) => verify::verify(loader, flags),
        Command::Why(flags) => why::explain_failure(loader, flags),
        Command::Shrink(flags) => shrink::shrink_run(loader, flags),
        Command::Explore(flags) => explore::explore_scenario(loader, flags),
        Command::Sweep(flags) => require_parquet().and_then(|()| sweep::run_sweep(loader, flags)),
        Command::Merge(flags) => require_parquet().and_then(|()| merge::print_summary(loader, flags)),
        Command::Search(flags) => search::run_search(loader, flags),
        Command::Diff(flags) => diff::compare_results(loader, flags),
        Command::Plot(flags) => figures::write_figure(loader, flags),
        Command::Table(flags) => table::run_table(loader, flags),
        Command::Advise(flags) => advise::advise(loader, flags),
        Command::Validate(flags) => validate::validate_files(loader, flags),
        Command::Show(flags) => show::print_scenario(loader, flags),
        Command::New(flags) => new::write_template(registry, flags),
        Command::Describe(flags) => describe::describe_names(loader, flags),
        Command::List(flags) => list::print_list(loader, flags),
        Command::History { command: HistoryCommand::Check(flags) } => history::check_histories(flags),
        Command::History { command: HistoryCommand::Convert(flags) } => history::convert::convert_history(flags),
        Command::Bench(flags) => bench::run_benchmarks(loader, flags),
        Command::Schema(flags) => schema::print_schema(registry, flags),
        Command::Completions { shell } => manual::print_completions(registry, *shell),
        Command::Man => manual::print_manual(registry),
    };
    result.map_or_else(CliError::report, ExitCode::from)
}
