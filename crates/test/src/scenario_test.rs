//! The builder of a test.

use crate::ScenarioRun;
use crate::loading::load;
use quorate_harness::registry::{Protocol, Registry};
use quorate_run::report::cases::Case;
use quorate_run::run::reservations::reservations;
use quorate_run::run::{RunFailure, RunSummary, StoppingTest, run_seed_row, simulate};
use quorate_run::value::RunRow;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::Override;
use std::io::Write;
use std::path::{Path, PathBuf};

/// A builder for a test that runs a scenario. Created by [`scenario`].
#[must_use = "the scenario does not run until you call `assert_holds`, `assert_finds`, `run` or `runs`"]
pub struct ScenarioTest {
    path: PathBuf,
    registry: Registry,
    overrides: Vec<Override>,
    seeds: Option<u32>,
}

/// Runs a scenario file as a test, on the test's own thread. The path is relative to the package root.
pub fn scenario(path: impl AsRef<Path>) -> ScenarioTest {
    ScenarioTest { path: path.as_ref().to_path_buf(), registry: Registry::new(), overrides: Vec::new(), seeds: None }
}

impl ScenarioTest {
    /// Registers a protocol, so that the scenario can use it.
    ///
    /// # Panics
    /// If another protocol has the same name.
    #[track_caller]
    pub fn with(mut self, protocol: &'static Protocol) -> ScenarioTest {
        self.registry = self.registry.and(std::slice::from_ref(protocol));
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
        self.seeds = Some(seeds);
        self
    }

    /// Overrides a key of the scenario: `.set("network.loss=0.1")`.
    ///
    /// # Panics
    /// If the text has another form.
    #[track_caller]
    pub fn set(mut self, change: &str) -> ScenarioTest {
        let Some(change) = Override::parse(change) else { panic!("{change}: write KEY=VALUE, such as network.loss=0.05") };
        self.overrides.push(change);
        self
    }

    /// Asserts that all expectations and all checks of the protocol hold. Warns of each bound on a base or a case, which it cannot judge.
    ///
    /// # Panics
    /// If any of them fails or is undecided, or if the scenario is invalid. The message shows the observed value and the worst seed.
    #[track_caller]
    pub fn assert_holds(self) {
        let cases = self.check();
        assert!(cases.iter().all(|case| case.standing == VerdictStatus::Held), "\n{}", self.describe(&cases));
    }

    /// Asserts that the named check or expectation fails for at least one seed. Use this to test deliberate bugs.
    ///
    /// # Panics
    /// If it does not fail, or if the scenario is invalid.
    #[track_caller]
    pub fn assert_finds(self, check: &str) {
        let cases = self.check();
        let is_named = |case: &&Case| case.text == check || case.expectation.as_deref() == Some(check);
        let has_failed = cases.iter().filter(is_named).any(|case| case.standing == VerdictStatus::Failed);
        assert!(has_failed, "{check} did not fail\n{}", self.describe(&cases));
    }

    /// Runs one seed and returns its metrics, whether or not the expectations hold.
    ///
    /// # Panics
    /// If the scenario is invalid, if the protocol panics, or if [`seeds`](Self::seeds) asked for several runs.
    #[track_caller]
    #[must_use = "a run asserts nothing by itself"]
    pub fn run(self) -> ScenarioRun {
        assert!(self.seeds.is_none_or(|seeds| seeds == 1), "run() runs one seed; call runs() for several");
        self.seeds(1).runs().remove(0)
    }

    /// Runs all seeds and returns their metrics in the order of the seeds, whether or not the expectations hold.
    ///
    /// # Panics
    /// If the scenario is invalid, or if the protocol panics.
    #[track_caller]
    #[must_use = "runs assert nothing by themselves"]
    pub fn runs(self) -> Vec<ScenarioRun> {
        let plan = self.plan();
        self.seeds_of(&plan).map(|seed| self.expect_run(seed, run_seed_row(&plan, seed).and_then(ScenarioRun::new))).collect()
    }

    #[track_caller]
    fn plan(&self) -> Plan {
        match load(&self.registry, &self.path, &self.overrides) {
            Ok((plan, warnings)) => {
                warnings.iter().for_each(|warning| warn(warning));
                plan
            }
            Err(problem) => panic!("\n{problem}"),
        }
    }

    fn seed_count(&self, plan: &Plan) -> u64 {
        self.seeds.unwrap_or(plan.ci.seeds).into()
    }

    #[track_caller]
    fn seeds_of(&self, plan: &Plan) -> std::ops::RangeInclusive<u64> {
        let last = plan.seed.checked_add(self.seed_count(plan) - 1);
        plan.seed..=last.unwrap_or_else(|| panic!("the seeds after {} exceed the largest possible seed", plan.seed))
    }

    fn expect_run<T>(&self, seed: u64, result: Result<T, RunFailure>) -> T {
        result.unwrap_or_else(|failure| panic!("\n{}, seed {seed}: {failure}", self.path.display()))
    }

    #[track_caller]
    fn check(&self) -> Vec<Case> {
        let plan = self.plan();
        let mut stopping = StoppingTest::new(&plan, self.seed_count(&plan), false);
        let mut runs = Vec::new();
        let mut seeds = *self.seeds_of(&plan).start()..=u64::MAX;
        let summary = loop {
            while let Some(seed) = (runs.is_empty() || !stopping.is_decided()).then(|| seeds.next()).flatten() {
                let run = self.expect_run(seed, run_seed_row(&plan, seed));
                stopping.add_run(&run);
                runs.push(run);
            }
            let summary = RunSummary::of(&plan, &runs, stopping.rule());
            if self.seeds.is_some() || !stopping.extend_if_close(&summary) {
                break summary.into_test();
            }
        };
        let unjudged = plan.relative_bounds.iter().map(|bound| format!("not compared: {} (it needs quorate-sdk)", bound.text));
        let is_other_run = |run: &&RunRow| simulate(&plan, run.seed).is_ok_and(|outcome| outcome.digest != run.digest);
        let doubt = runs
            .first()
            .filter(is_other_run)
            .map(|run| format!("the protocol's code does not repeat: seed {} gave another run the second time", run.seed));
        for note in doubt.into_iter().chain(unjudged).chain(reservations(&summary)).chain(summary.caveats.lines()) {
            warn(&format!("{}: warning: {note}", self.path.display()));
        }
        summary.cases()
    }

    fn describe(&self, cases: &[Case]) -> String {
        let line = |case: &Case| {
            let replay = case.seed.map_or_else(String::new, |seed| format!("; replay it with .seed({seed}).seeds(1)"));
            format!("  {}: {}; observed {}{replay}\n", case.standing.name(), case.text, case.observed)
        };
        format!("{}\n{}", self.path.display(), cases.iter().map(line).collect::<String>())
    }
}

/// `cargo test` would hide the output of `eprintln!` if the test passes.
fn warn(line: &str) {
    let _ = writeln!(std::io::stderr(), "{line}");
}
