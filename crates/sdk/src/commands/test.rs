//! `quorate test`: writes its flags as a scenario of the protocol `program`, and runs that as `quorate run` would.

use crate::flags::{ProgramTest, RunFlags, TestFlags};
use crate::loading::program_test::scenario_text;
use crate::loading::{Generated, Loader, ScenarioInput, scenario_file};
use crate::running::run::run_scenario;
use crate::terminal::{CliError, PathText, Status, print, warn_once};
use quorate_program::{Logging, locate, log_to_stderr};
use quorate_scenario::scenario::with_defaults;
use std::path::Path;

/// What messages call the scenario.
const NAME: &str = "<quorate test --show>";

/// Puts the names of `--nodes-file` before those of `--nodes`, as Jepsen does.
fn with_listed_nodes(test: &ProgramTest) -> Result<ProgramTest, CliError> {
    let Some(path) = &test.nodes_file else { return Ok(test.clone()) };
    let bytes = scenario_file::read(path)?;
    let text = String::from_utf8_lossy(&bytes);
    let listed = text.lines().map(str::trim).filter(|name| !name.is_empty()).map(String::from);
    let nodes: Vec<String> = listed.chain(test.nodes.iter().cloned()).collect();
    if nodes.is_empty() {
        return Err(CliError::Input(format!("--nodes-file: {} is empty; write one name of a node per line", path.to_text())));
    }
    Ok(ProgramTest { nodes, ..test.clone() })
}

pub(crate) fn test_program(loader: &Loader, flags: &TestFlags) -> Result<Status, CliError> {
    let (text, mut warnings) = scenario_text(&with_listed_nodes(&flags.test)?, flags.seed.filter(|_| flags.show))?;
    warnings.extend(flags.ignored.warnings());
    warn_once(&warnings);
    let (sets, generated) = (&flags.test.set, Generated { text: &text, words: &flags.words });
    let scenario = ScenarioInput { loader, path: Path::new(NAME), sets, generated: Some(&generated), texts: None };
    if flags.show {
        let (plan, texts) = scenario.load_with_texts()?;
        let changed = || with_defaults(&plan, &texts.source(), &scenario_file::overrides(sets).ok()?).ok();
        return print(&if sets.is_empty() { text.clone() } else { changed().expect("the scenario was parsed above") })
            .map(|()| Status::Held);
    }
    locate(&flags.test.bin, Path::new("")).map_err(|reason| CliError::Input(format!("--bin: {reason}")))?;
    let selection =
        [(flags.log_stderr, Logging::Errors), (flags.log_net_send, Logging::Sends), (flags.log_net_recv, Logging::Receipts)];
    log_to_stderr(&selection.into_iter().filter_map(|(is_set, logging)| is_set.then_some(logging)).collect::<Vec<_>>());
    let run = RunFlags {
        seed: flags.seed,
        seeds: flags.seeds,
        fail_fast: flags.fail_fast,
        out: flags.out.clone(),
        junit: flags.junit.clone(),
        threads: flags.threads,
        twice: flags.twice,
        full: flags.full,
        format: flags.format.into(),
        ..RunFlags::default()
    };
    run_scenario(scenario, &run)
}
