//! On another computer, a program's seed may schedule its threads differently, as another seed would here. So a small scenario
//! asks `check` for as many seeds as its failure needs to recur.

use super::FindFirst;
use super::failure::{Failure, Recurrence};
use quorate_scenario::plan::Plan;
use std::sync::atomic::{AtomicU32, Ordering};

const TRIED_SEEDS: u64 = 20;
const CHANCE_OF_MISS: f64 = 0.01;

/// Sets `ci.seeds`, and returns a note that explains it.
pub(super) fn choose_seeds(plan: &mut Plan, failure: &Failure, runs_max: u64, find_first: &FindFirst<'_>) -> Option<String> {
    // A bound on a statistic would mean something else for several seeds.
    if !plan.protocol.starts_programs || failure.is_bound || runs_max < TRIED_SEEDS {
        return None;
    }
    let failed = AtomicU32::new(0);
    find_first(TRIED_SEEDS, &|index| {
        let fails = failure.recurrence(plan, plan.seed.wrapping_add(1 + index)) == Recurrence::Fails;
        failed.fetch_add(fails.into(), Ordering::Relaxed);
        false
    });
    let failed = failed.into_inner();
    plan.ci.seeds = seeds_for(failed);
    let doubt = if failed == 0 { " On another computer, even those may miss the failure." } else { "" };
    Some(format!(
        "the small run also fails with {failed} of {TRIED_SEEDS} other seeds, so it has ci.seeds = {}.{doubt}",
        plan.ci.seeds
    ))
}

/// No failure counts as half of one.
fn seeds_for(failed: u32) -> u32 {
    let passes = 1.0 - f64::from(failed).max(0.5) / TRIED_SEEDS as f64;
    std::iter::successors(Some(1.0), |all_pass| Some(all_pass * passes)).take_while(|all_pass| *all_pass > CHANCE_OF_MISS).count()
        as u32
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_seeds_miss_a_failure_at_most_once_in_a_hundred_times() {
        assert_eq!([20, 10, 1, 0].map(super::seeds_for), [1, 7, 90, 182]);
    }
}
