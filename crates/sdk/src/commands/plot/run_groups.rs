//! The runs behind the lines of a figure. A stored result lacks most of what figures need, so its runs are repeated.

use super::joined::{Extract, Readings};
use super::{Drawn, SEEDS_DEFAULT, caveat_lines};
use crate::resources::parallel::check_job_count;
use crate::running::repetition::warn_unless_repeating;
use crate::running::seed_tally::SeedRange;
use crate::running::seeds::{RunError, stream_seeds};
use crate::terminal::CliError;
use quorate_engine::outcome::Digest;
use quorate_lab_core::figures::{Chart, Group, Place, combined_digest};
use quorate_run::run::RunReport;
use quorate_run::value::{Caveats, RunRow};
use quorate_scenario::plan::Plan;

/// All lists have one entry for each group, in the order of the figure.
#[derive(Default)]
pub(super) struct RunGroups<'a> {
    /// A figure may make these measure more.
    pub(super) plans: Vec<Plan>,
    origins: Vec<Origin<'a>>,
    /// Those of each run, once it has run.
    pub(super) digests: Vec<Vec<Digest>>,
    /// The readings of each run for a distribution, if its sweep has taken them. May be empty.
    pub(super) known_readings: Vec<Option<Vec<Extract<Readings>>>>,
    caveats: Caveats,
    makes_rows: bool,
}

/// Which runs of a plan a group has.
pub(super) struct Origin<'a> {
    pub(super) place: Place,
    pub(super) first_seed: u64,
    /// `None` for a single run.
    pub(super) seeds: Option<u64>,
    pub(super) run_error: Box<RunError<'a>>,
}

impl<'a> RunGroups<'a> {
    pub(super) fn add(&mut self, plan: Plan, origin: Origin<'a>) {
        self.plans.push(plan);
        self.origins.push(origin);
    }

    /// Makes [`RunGroups::fold`] pass on the row of each run, and gives seeds to the groups that have a single run.
    pub(super) fn prepare_for_statistics(&mut self) {
        self.makes_rows = true;
        self.origins.iter_mut().for_each(|origin| _ = origin.seeds.get_or_insert(SEEDS_DEFAULT));
    }

    /// Runs each group whose extracts are not `known`. `start` and `extract` get the index of the group, and `add` the extracts in the order of their seeds.
    pub(super) fn fold<T: Send, Sum: Send>(
        &mut self,
        threads: Option<u16>,
        mut known: impl Iterator<Item = Option<Vec<Extract<T>>>>,
        start: impl Fn(usize) -> Sum,
        extract: impl Fn(usize, &RunReport<'_>, Option<RunRow>) -> T + Sync,
        add: impl Fn(&mut Sum, T) -> Result<(), CliError> + Sync,
    ) -> Result<Vec<Group<Sum>>, CliError> {
        let (mut groups, mut caveats) = (Vec::new(), Caveats::default());
        self.digests.clear();
        for (index, (plan, Origin { place, first_seed, seeds, run_error })) in self.plans.iter().zip(&self.origins).enumerate() {
            let (count, mut sum, mut digests) = (seeds.unwrap_or(1), start(index), Vec::new());
            check_job_count(count, "seeds")?;
            let extract =
                |report: &RunReport<'_>, row| (extract(index, report, row), report.outcome.digest, report.run_caveats());
            let consume = |(extract, digest, own_caveats): Extract<T>| {
                caveats.add_run(0, &own_caveats);
                digests.push(digest);
                add(&mut sum, extract)
            };
            if let Some(extracts) = known.next().flatten() {
                extracts.into_iter().try_for_each(consume)?;
            } else {
                warn_unless_repeating(seeds.map(|_| plan));
                stream_seeds(
                    plan,
                    SeedRange { first: *first_seed, count },
                    self.makes_rows,
                    threads,
                    run_error,
                    extract,
                    consume,
                )?;
            }
            groups.push(Group { place: place.clone(), runs: sum });
            self.digests.push(digests);
        }
        self.caveats = caveats;
        Ok(groups)
    }

    /// Like [`RunGroups::fold`], but keeps each extract.
    pub(super) fn collect<T: Send>(
        &mut self,
        threads: Option<u16>,
        extract: impl Fn(usize, &RunReport<'_>) -> T + Sync,
    ) -> Result<Vec<Group<Vec<T>>>, CliError> {
        let add = |runs: &mut Vec<T>, run| {
            runs.push(run);
            Ok(())
        };
        self.fold(threads, std::iter::empty(), |_| Vec::new(), |index, report, _| extract(index, report), add)
    }

    /// Adds what is known of the runs to their chart. `measures` are those that it shows, if the user wrote any.
    pub(super) fn finish(&self, mut chart: Chart, measures: &[String], own_caveats: Vec<String>) -> Drawn {
        chart.add_caveats([own_caveats, caveat_lines(&self.caveats, measures)].concat());
        let digests = self.digests.concat();
        // As `quorate run` prints it.
        let is_single = digests.len() == 1 && self.origins[0].seeds.is_none();
        Drawn { chart, data: None, digest: if is_single { digests[0] } else { combined_digest(&digests) } }
    }
}
