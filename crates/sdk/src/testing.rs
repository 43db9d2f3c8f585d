//! Runs scenarios as `cargo test` tests of a protocol.

use crate::experiment::subjects::{Subject, check_collection, load_subjects};
use crate::flags::CheckFlags;
use crate::loading::{Loader, Permission, ScenarioInput, programs};
use crate::resources::executor::collect;
use crate::running::verdicts::{CheckedFile, VerdictCounts, print};
use crate::terminal::{CliError, PathText, print_to_stderr};
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::run::run_seed_row;
use quorate_scenario::expect::VerdictStatus;
pub use quorate_test::ScenarioRun;
use std::path::Path;
use std::slice;

/// A builder for a test that runs a scenario. Created by [`scenario`].
#[must_use = "the scenario does not run until you call `assert_holds`, `assert_finds`, `run` or `runs`"]
pub struct ScenarioTest {
    registry: Registry,
    flags: CheckFlags,
}

/// Runs a scenario file as a test:
///
/// ```text
/// #[test]
/// fn agrees_within_two_seconds() {
///     quorate::scenario("spread.toml").with(&spread::PROTOCOL).seeds(500).assert_holds();
/// }
///
/// #[test]
/// fn a_run_takes_few_messages() {
///     let run = quorate::scenario("spread.toml").with(&spread::PROTOCOL).seed(7).run();
///     assert!(run.metric("messages.total") < 1000.0);
/// }
/// ```
///
/// The path is relative to the package root. The built-in protocols are already registered.
pub fn scenario(path: impl AsRef<Path>) -> ScenarioTest {
    let flags = CheckFlags { paths: vec![path.as_ref().to_path_buf()], ..CheckFlags::default() };
    ScenarioTest { registry: crate::built_in::bundle::registry(), flags }
}

impl ScenarioTest {
    /// Registers a protocol, so that the scenario can use it.
    ///
    /// # Panics
    /// If another protocol has the same name.
    #[track_caller]
    pub fn with(mut self, protocol: &'static Protocol) -> ScenarioTest {
        self.registry = self.registry.and(slice::from_ref(protocol));
        self
    }

    /// Lets this scenario, and all others of this process, start the programs that they name, as `--allow-programs` does.
    pub fn allow_programs(mut self) -> ScenarioTest {
        quorate_program::allow_programs();
        self.registry = programs::register(self.registry);
        self
    }

    /// Sets the first seed. Default: the scenario's `seed`.
    pub fn seed(self, seed: u64) -> ScenarioTest {
        self.set(&format!("seed={seed}"))
    }

    /// Sets the number of seeds. An assertion stops early once every expectation is decided. Default: `seeds` in `[ci]`.
    ///
    /// # Panics
    /// If `seeds` is 0.
    #[track_caller]
    pub fn seeds(mut self, seeds: u32) -> ScenarioTest {
        assert!(seeds > 0, "a test needs at least one seed");
        self.flags.seeds = Some(seeds);
        self
    }

    /// Overrides a key of the scenario, as `--set` does: `.set("network.loss=0.1")`.
    pub fn set(mut self, change: &str) -> ScenarioTest {
        self.flags.set.push(change.to_string());
        self
    }

    /// Compares the runs with a base, as `check --against` does. Only a result that the earlier code has stored, with
    /// `run --seeds N --out DIR`, can show a change of the code.
    pub fn against(mut self, base: impl AsRef<Path>) -> ScenarioTest {
        self.flags.against = Some(base.as_ref().to_path_buf());
        self
    }

    /// Accepts that a scenario, case, check or expectation of the base is gone, as `--accept-removed` does.
    pub fn accept_removed(mut self, name: &str) -> ScenarioTest {
        self.flags.accept_removed.push(name.to_string());
        self
    }

    /// Asserts that all expectations and all checks of the protocol hold. Warns of each comparison that it has not judged.
    ///
    /// # Panics
    /// If any of them fails or is undecided, or if the scenario is invalid. The message shows the observed value, the worst seed
    /// and the command that replays it.
    #[track_caller]
    pub fn assert_holds(self) {
        let checked = self.check();
        assert!(checked.iter().all(CheckedFile::has_held), "\n{}", describe(&checked));
        for point in &checked {
            let notes = point.warnings.iter().chain(&point.remarks);
            notes.for_each(|note| print_to_stderr(&format!("{}: warning: {note}\n", point.file.to_text())));
        }
    }

    /// Asserts that the named check or expectation fails for at least one seed. Use this to test deliberate bugs.
    ///
    /// # Panics
    /// If it does not fail, or if the scenario is invalid.
    #[track_caller]
    pub fn assert_finds(self, check: &str) {
        let checked = self.check();
        let has_failed = checked.iter().flat_map(|point| &point.cases).map(|checked| &checked.case).any(|case| {
            case.standing == VerdictStatus::Failed && (case.text == check || case.expectation.as_deref() == Some(check))
        });
        assert!(has_failed, "{check} did not fail\n{}", describe(&checked));
    }

    /// Runs one seed and returns its metrics, whether or not the expectations hold.
    ///
    /// # Panics
    /// If the scenario is invalid, if the protocol panics, or if [`seeds`](Self::seeds) asked for several runs.
    #[track_caller]
    #[must_use = "a run asserts nothing by itself"]
    pub fn run(self) -> ScenarioRun {
        assert!(self.flags.seeds.is_none_or(|seeds| seeds == 1), "run() runs one seed; call runs() for several");
        self.seeds(1).runs().remove(0)
    }

    /// Runs all seeds in parallel and returns their metrics in the order of the seeds, whether or not the expectations hold.
    ///
    /// # Panics
    /// If the scenario is invalid, or if the protocol panics.
    #[track_caller]
    #[must_use = "runs assert nothing by themselves"]
    pub fn runs(self) -> Vec<ScenarioRun> {
        let loader = self.loader();
        let subjects = expect_success(load_subjects(&loader, &self.flags));
        let [subject] = &subjects[..] else { panic!("the folder has {} scenarios; name one file", subjects.len()) };
        let Subject::Scenario(file, plan) = subject else {
            panic!("the scenario has several points; choose one, as with set(\"case=NAME\") or set(\"AXIS=NAME\")")
        };
        let scenario = ScenarioInput::new(&loader, file, &self.flags.set);
        let run = |index: u64| -> Result<ScenarioRun, CliError> {
            let too_large = || CliError::Input(format!("the seeds after {} exceed the largest possible seed", plan.seed));
            let seed = plan.seed.checked_add(index).ok_or_else(too_large)?;
            run_seed_row(plan, seed).and_then(ScenarioRun::new).map_err(|failure| scenario.run_error(seed, &failure))
        };
        expect_success(collect(self.flags.seeds.unwrap_or(plan.ci.seeds).into(), run))
    }

    fn loader(&self) -> Loader {
        let permission = if quorate_program::are_programs_allowed() { Permission::Granted } else { Permission::Missing };
        Loader { registry: self.registry.clone(), permission, runs_seeds: true, stored_code: None }
    }

    #[track_caller]
    fn check(&self) -> Vec<CheckedFile> {
        let loader = self.loader();
        let subjects = expect_success(load_subjects(&loader, &self.flags));
        let mut checked = Vec::new();
        for subject in &subjects {
            checked.extend(expect_success(subject.check(&loader, &self.flags)).into_iter().map(|(point, _)| point));
        }
        checked.extend(check_collection(&self.flags, &subjects));
        checked
    }
}

#[track_caller]
fn expect_success<T>(result: Result<T, CliError>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("\n{}", error.text()),
    }
}

fn describe(checked: &[CheckedFile]) -> String {
    print::text(checked, &VerdictCounts::of(checked), false)
}
