//! Finds the controls under which the original run holds: those that the user's command implies, or else guessed ones.

use super::cause::Cause;
use super::control::Control;
use super::failure::{Symptom, run};
use super::{FindFirst, Request, guess, has_closed_loop, is_listed};
use quorate_run::run::RunFailure;
use quorate_scenario::expect::VerdictStatus;
use quorate_scenario::metrics::Kind;
use quorate_scenario::plan::Plan;
use quorate_scenario::text::short_keys::with_full_keys;
use quorate_scenario::text::{Override, RIGHT_VARIANT, parse_tree, scenario_as_written};
use serde_json::Value;

/// Any change gives another run, and so may cure one seed by chance. A guess must also cure all further seeds up to the one
/// with which the scenario has failed this many times. A change without effect passes that test less than once in 50 times.
const FAILING_SEEDS: u64 = 6;

/// This many further seeds suffice if the scenario fails with each of them.
const FAILING_SEEDS_IN_A_ROW: u64 = 3;

/// A failure is rare if this many further seeds do not have [`FAILING_SEEDS`].
const SEEDS_MAX: u64 = 48;

/// A control, and how the original run fares under it.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Cure {
    pub(super) control: Control,
    /// The overall verdict.
    pub(super) verdict: VerdictStatus,
    /// False if the property is undecided, for example because its check sees no case.
    pub(super) is_judged: bool,
}

impl Cause {
    /// Finds the controls, and returns the starting point to which they apply. `starts` begins with the most explicit one.
    pub(super) fn choose_controls(
        &mut self,
        mut starts: Vec<Plan>,
        request: &Request<'_>,
        find_first: &FindFirst<'_>,
    ) -> Result<Plan, RunFailure> {
        let is_planted = starts[0].variant != RIGHT_VARIANT;
        if is_planted && !self.failure.is_bound && request.holds_with.is_empty() {
            // A planted mistake explains a violation that the correct protocol does not have, however early the run ends.
            let depends_on_end = std::mem::replace(&mut self.failure.depends_on_end, false);
            self.cures = self.cures_among(&starts[0], &[Control::right_variant()]);
            if !self.cures.is_empty() {
                return Ok(starts.swap_remove(0));
            }
            self.failure.depends_on_end = depends_on_end;
        }
        // Listed operations do not wait for answers, so they would measure another load than a closed loop does.
        if self.failure.is_about_progress && starts.iter().any(has_closed_loop) {
            starts.retain(has_closed_loop);
        }
        let mut known = self.known_controls(request);
        known.extend((is_planted && request.holds_with.is_empty()).then(Control::right_variant));
        // A later starting point is larger, so it is chosen only if more controls hold for it.
        let mut best = 0;
        for (index, start) in starts.iter().enumerate() {
            if self.cures.len() == known.len() || index > 0 && !self.failure.is_bound && !self.cures.is_empty() {
                break;
            }
            let cures = self.cures_among(start, &known);
            if cures.len() > self.cures.len() {
                (best, self.cures) = (index, cures);
            }
        }
        if self.cures.is_empty() && !request.holds_with.is_empty() {
            let message = format!("\"{}\" does not hold with the values of --holds-with either", self.failure.property);
            return Err(RunFailure::new("--holds-with", message));
        }
        // An integration test may also fail because shrinking removed a node that it needs. It then fails without faults too.
        if self.cures.is_empty() && !self.failure.is_bound && !starts[0].integration_tests().is_empty() {
            self.cures = self.cures_among(&starts[0], &guess::of_all_faults(&starts[0]).concat());
        }
        // The runs of real programs are too slow for guesses about a check.
        self.is_guessed = self.cures.is_empty() && (self.failure.is_bound || !starts[0].protocol.is_slow);
        // What cures a program's late convergence is in its code. A guess would only find that a single node agrees at once.
        let mut metrics = starts[0].expectations.iter().flat_map(|expectation| expectation.claim.inputs());
        let is_program_late = starts[0].protocol.is_opaque && metrics.any(|metric| metric.meaning.kind == Kind::Convergence);
        if self.is_guessed && !is_program_late {
            best = self.guess_controls(&starts, request.runs_max, find_first);
        }
        Ok(starts.swap_remove(best))
    }

    /// The control that the user named, or else those that undo the overrides.
    fn known_controls(&self, request: &Request<'_>) -> Vec<Control> {
        let Some(source) = &request.source else { return Vec::new() };
        let in_full = |overrides: &[Override]| {
            parse_tree(source, request.overrides).map_or_else(|_| overrides.to_vec(), |root| with_full_keys(&root, overrides))
        };
        if !request.holds_with.is_empty() {
            let scenario = scenario_as_written(source, &request.overrides_that_hold()).unwrap_or_default();
            let control = Control::restoring(&in_full(request.holds_with), &scenario);
            return vec![match request.other_protocol {
                Some(other) => control.with_protocol_of(other, &scenario),
                None => control,
            }];
        }
        let (of_cases, others) = quorate_scenario::text::cases::split_overrides(&in_full(request.overrides));
        let mut controls = Control::undoing(&others, &scenario_as_written(source, &of_cases).unwrap_or_default());
        // A few scripted messages explain a violation better than a lossy network does.
        controls.retain(|control| self.failure.depends_on_end || !control.changes_only("network"));
        // The small run draws nothing.
        controls.retain(|control| !control.changes_only("draw"));
        controls
    }

    /// Sets the guessed controls, and returns the index of the most explicit starting point for which they all hold.
    fn guess_controls(&mut self, starts: &[Plan], runs_max: u64, find_first: &FindFirst<'_>) -> usize {
        let mut indices = vec![0];
        if self.failure.is_about_progress {
            // A setting of the clients or of the nemesis has an effect only as long as these are random.
            let has_random_clients = |plan: &Plan| !plan.populations.iter().all(|entry| is_listed(&entry.population.load_model));
            indices = vec![starts.iter().position(has_random_clients).unwrap_or(0), starts.len() - 1];
            indices.dedup();
        }
        for index in indices {
            self.cures = self.guessed_cures(&starts[index], runs_max, find_first);
            let controls: Vec<Control> = self.cures.iter().map(|cure| cure.control.clone()).collect();
            if !controls.is_empty() {
                let has_all = |start: &Plan| self.cures_among(start, &controls) == self.cures;
                return starts[..index].iter().position(has_all).unwrap_or(index);
            }
        }
        0
    }

    /// Tries at most `runs_max` changes, and returns the first one of each setting that cures the failure.
    fn guessed_cures(&mut self, plan: &Plan, runs_max: u64, find_first: &FindFirst<'_>) -> Vec<Cure> {
        let seed_count = self.seeds_that_confirm(plan, runs_max, find_first);
        self.is_rare = seed_count.is_none() && runs_max >= SEEDS_MAX;
        let guesses: &[fn(&Plan) -> Vec<guess::Alternatives>] = match seed_count {
            Some(_) => &[guess::of_written_settings, guess::of_single_faults, guess::of_default_options, guess::of_all_faults],
            // Even a cure by chance keeps a small run from missing the bound only because it is idle.
            None if self.failure.is_bound => &[guess::of_written_settings, guess::of_all_faults],
            None => &[],
        };
        let settings = guesses.iter().flat_map(|guesses| guesses(plan)).enumerate();
        let changes = settings.flat_map(|(setting, controls)| controls.into_iter().map(move |control| (setting, control)));
        // The shrinker replaces the network of a violation by scripted messages, and for safety also the clients by a list.
        let is_kept = |control: &Control| {
            (self.failure.is_bound || !control.changes_only("network"))
                && (self.failure.is_about_progress || !control.changes_only("workload"))
        };
        let changes = changes.filter(|(_, control)| is_kept(control));
        let changes: Vec<(usize, Control)> = changes.take(usize::try_from(runs_max).unwrap_or(usize::MAX)).collect();
        let (cause, scenario) = (&*self, self.scenario(plan));
        let confirmed = |control: &Control| {
            let (cure, changed) = cause.cure(plan, &scenario, control).filter(|(cure, _)| cure.is_judged)?;
            let holds = |seed| run(&changed, seed).is_ok_and(|report| !cause.failure.symptom_in(&report).is_failure());
            (1..=seed_count.unwrap_or(0)).all(|offset| holds(plan.seed.wrapping_add(offset))).then_some(cure)
        };
        let (mut cures, mut rest) = (Vec::new(), &changes[..]);
        while let Some(index) = find_first(rest.len() as u64, &|index| confirmed(&rest[index as usize].1).is_some()) {
            let (setting, control) = &rest[index as usize];
            cures.extend(cause.cure(plan, &scenario, control).map(|(cure, _)| cure));
            rest = &rest[rest.partition_point(|(other, _)| other <= setting)..];
        }
        cures
    }

    /// How many further seeds a guess must cure. `None` if too few of them fail.
    fn seeds_that_confirm(&self, plan: &Plan, runs_max: u64, find_first: &FindFirst<'_>) -> Option<u64> {
        let fails = |seed| run(plan, seed).is_ok_and(|report| self.failure.symptom_in(&report).is_failure());
        let mut seed_count = 0;
        for failure_count in 1..=FAILING_SEEDS {
            let first_seed = plan.seed.wrapping_add(seed_count + 1);
            seed_count += 1 + find_first(SEEDS_MAX.min(runs_max) - seed_count, &|index| fails(first_seed.wrapping_add(index)))?;
            if (failure_count, seed_count) == (FAILING_SEEDS_IN_A_ROW, FAILING_SEEDS_IN_A_ROW) {
                break;
            }
        }
        Some(seed_count)
    }

    fn cures_among(&self, plan: &Plan, controls: &[Control]) -> Vec<Cure> {
        let (scenario, mut cures) = (self.scenario(plan), Vec::new());
        for (cure, _) in controls.iter().filter_map(|control| self.cure(plan, &scenario, control)) {
            if !cures.contains(&cure) {
                cures.push(cure);
            }
        }
        cures
    }

    /// Runs the plan under the control. If the failure is gone, also returns the changed plan.
    fn cure(&self, plan: &Plan, scenario: &Value, control: &Control) -> Option<(Cure, Plan)> {
        let changed = control.apply(plan, scenario)?;
        let report = run(&changed, plan.seed).ok()?;
        let is_judged = match self.failure.symptom_in(&report) {
            Symptom::Holds => true,
            // The correct protocol may refuse the very step that violates the check, which then sees no case.
            Symptom::Undecided if !self.failure.depends_on_end && changed.not_applied() == plan.not_applied() => false,
            _ => return None,
        };
        let verdict = report.verdict;
        drop(report);
        Some((Cure { control: control.clone().with_defaults(&changed), verdict, is_judged }, changed))
    }
}
