//! A family under test, with the options under which its protocols face the shared tests.

use crate::script::{Overrides, job};
use quorate_engine::setup::Setup;
use quorate_engine::time::MILLISECOND;
use quorate_harness::job::{Report, ScheduledOperation};
use quorate_harness::options::{OptionType, OptionValue, Values};
use quorate_harness::registry::{Family, Protocol};
use std::path::{Path, PathBuf};

/// Options that a protocol does not have are ignored in all lists.
#[derive(Clone, Copy)]
pub struct Suite {
    pub family: &'static Family,
    /// Replace the defaults, for example with timeouts that are short enough to fire during a run.
    pub options: &'static Overrides,
    /// Apply in addition when a search has only two nodes.
    pub options_for_two_nodes: &'static Overrides,
    /// Apply in addition when the named mistake is planted.
    pub options_for_mistakes: &'static [(&'static str, &'static Overrides)],
    /// Checks that apply only with other options, or only without faults.
    pub conditional_checks: &'static [&'static str],
    /// Scenarios that take seconds or minutes. Only the full size compares or updates their digests.
    pub slow_scenarios: &'static [&'static str],
    /// The scenario whose digest and first listed mistake the small size runs. Set it if the default takes over half a second.
    pub quick_scenario: Option<&'static str>,
    /// Completes options in which one choice or flag differs from the default. Returns false if the protocol then need not
    /// survive the worlds.
    pub complete_variation: fn(&mut Values) -> bool,
}

/// The checks of lists and locks, which a state machine offers only with the option `object`.
const OTHER_OBJECTS_CHECKS: [&str; 3] = ["strict-serializable", "mutual-exclusion", "fencing-tokens"];

impl Suite {
    pub const fn of(family: &'static Family) -> Suite {
        Suite {
            family,
            options: &[],
            options_for_two_nodes: &[],
            options_for_mistakes: &[],
            conditional_checks: &[],
            slow_scenarios: &[],
            quick_scenario: None,
            complete_variation: |_| true,
        }
    }

    pub fn protocol_named(&self, name: &str) -> &'static Protocol {
        self.family.protocols.iter().find(|protocol| protocol.name == name).expect("the protocol must be in the family")
    }

    /// The protocol's own defaults, and the overrides.
    pub fn options_with(&self, protocol: &str, overrides: &Overrides) -> Values {
        let mut options = Values::defaults(self.protocol_named(protocol).options);
        overrides.iter().for_each(|(name, value)| options.set_value(name, value.clone()));
        options
    }

    pub fn run_protocol(&self, protocol: &str, overrides: &Overrides, setup: &Setup, workload: &[ScheduledOperation]) -> Report {
        let options = self.options_with(protocol, overrides);
        (self.protocol_named(protocol).run)(&job(setup, &options, workload)).expect("the job must be valid")
    }

    /// Whether a check may be "not-judged" with [`Suite::default_options`].
    pub fn is_conditional(&self, check: &str) -> bool {
        OTHER_OBJECTS_CHECKS.contains(&check) || self.conditional_checks.contains(&check)
    }

    /// The protocol's defaults, except for 200 ms intervals and [`Suite::options`].
    pub fn default_options(&self, protocol: &Protocol) -> Values {
        let mut values = Values::defaults(protocol.options);
        set_existing(&mut values, &[("interval", OptionValue::Duration(200 * MILLISECOND))]);
        set_existing(&mut values, self.options);
        values
    }

    /// Returns [`Suite::default_options`], and every variation that sets one choice or flag option to another value.
    pub(crate) fn option_variations(&self, protocol: &Protocol) -> Vec<Values> {
        let defaults = self.default_options(protocol);
        let mut variations = vec![defaults.clone()];
        for field in protocol.options.iter().filter(|field| field.table_key().is_none()) {
            let values: Vec<OptionValue> = match field.kind {
                OptionType::Choice { choices, .. } => choices.iter().map(|choice| OptionValue::Choice(choice.name)).collect(),
                OptionType::Flag { .. } => vec![OptionValue::Flag(true), OptionValue::Flag(false)],
                _ => continue,
            };
            for value in values {
                let mut variation = defaults.clone();
                variation.set_value(field.name, value);
                if variation != defaults && (self.complete_variation)(&mut variation) {
                    variations.push(variation);
                }
            }
        }
        variations
    }

    /// [`Suite::quick_scenario`] without its extension. The default is the scenario that catches the first mistake of the protocol
    /// with the fewest scenarios, or the first scenario of a family without mistakes.
    pub(crate) fn quick_scenario_name(&self) -> &'static str {
        let family = self.family;
        let first_catches = family.protocols.iter().filter_map(|protocol| {
            let run = family.planted_run(protocol.name, protocol.variants.first()?.name)?;
            Some((protocol.scenarios.len(), run.scenario))
        });
        let default = match first_catches.min() {
            Some((_, scenario)) => scenario,
            None => family.protocols[0].scenarios.first().copied().expect("every protocol needs a scenario"),
        };
        self.quick_scenario.unwrap_or(default).trim_end_matches(".toml")
    }

    /// The folder of the family's crate.
    pub(crate) fn folder(&self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../families").join(self.family.name)
    }
}

/// Applies those overrides that name an option of the protocol.
pub(crate) fn set_existing(values: &mut Values, overrides: &Overrides) {
    for (name, value) in overrides {
        if values.iter().any(|(existing, _)| existing == *name) {
            values.set_value(name, value.clone());
        }
    }
}
