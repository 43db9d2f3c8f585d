//! Runs scenarios as `cargo test` tests of a protocol.

use super::{CheckedFile, VerdictCounts, check_file, load_plans, print};
use crate::flags::{CheckFlags, Format};
use quorate_harness::registry::{Protocol, Registry};
use quorate_lab::expect::VerdictStatus;
use std::path::Path;
use std::slice;

/// A builder for a test that runs a scenario. Created by [`scenario`].
#[must_use = "the scenario does not run until you call `assert_holds` or `assert_finds`"]
pub struct ScenarioTest {
    registry: Registry,
    flags: CheckFlags,
}

/// Runs a scenario file as a test:
///
/// ```ignore
/// #[test]
/// fn agrees_within_two_seconds() {
///     quorate::scenario("spread.toml").with(&spread::PROTOCOL).seeds(500).assert_holds();
/// }
/// ```
///
/// The path is relative to the package root. The built-in protocols are already registered.
pub fn scenario(path: impl AsRef<Path>) -> ScenarioTest {
    let flags = CheckFlags {
        paths: vec![path.as_ref().to_path_buf()],
        seeds: None,
        all: false,
        set: Vec::new(),
        junit: None,
        summary: None,
        report: None,
        format: Format::Text,
        threads: None,
    };
    ScenarioTest { registry: crate::bundle::registry(), flags }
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

    /// Sets the maximum number of seeds. The test stops early once every expectation is decided. Default: `seeds` in `[ci]`.
    pub fn seeds(mut self, seeds: u32) -> ScenarioTest {
        self.flags.seeds = Some(seeds);
        self
    }

    /// Overrides a key of the scenario, as `--set` does: `.set("network.loss=0.1")`.
    pub fn set(mut self, change: &str) -> ScenarioTest {
        self.flags.set.push(change.to_string());
        self
    }

    /// Asserts that all expectations and all checks of the protocol hold.
    ///
    /// # Panics
    /// If any of them fails or is undecided, or if the scenario is invalid. The message shows the observed value, the worst seed
    /// and the command that replays it.
    #[track_caller]
    pub fn assert_holds(self) {
        let checked = self.run();
        assert!(checked.verdict == VerdictStatus::Held, "\n{}", describe(checked));
    }

    /// Asserts that the named check or expectation fails for at least one seed. Use this to test deliberate bugs.
    ///
    /// # Panics
    /// If it does not fail, or if the scenario is invalid.
    #[track_caller]
    pub fn assert_finds(self, check: &str) {
        let checked = self.run();
        let has_failed = checked.cases.iter().map(|checked| &checked.case).any(|case| {
            case.standing == VerdictStatus::Failed && (case.text == check || case.expectation.as_deref() == Some(check))
        });
        assert!(has_failed, "{check} did not fail\n{}", describe(checked));
    }

    #[track_caller]
    fn run(&self) -> CheckedFile {
        let checked = load_plans(&self.registry, &self.flags)
            .and_then(|plans| check_file(&self.flags, &plans[0].0, &plans[0].1).map(|(checked, _)| checked));
        match checked {
            Ok(checked) => checked,
            Err(error) => panic!("\n{}", error.text()),
        }
    }
}

fn describe(checked: CheckedFile) -> String {
    let checked = [checked];
    print::text(&checked, &VerdictCounts::of(&checked))
}
