//! Warns about the options that a scenario sets although they cannot have an effect, or although the protocol advises against them.

use crate::escape::one_line;
use crate::plan::Plan;
use crate::resolved::layout::option_text;
use crate::text::error::{Origin, line_column};
use crate::text::spanned_value::SpannedValue;
use crate::text::stored::is_old_default;
use crate::text::{Override, Source, parse_tree_of_case, with_empty_context};
use quorate_engine::latency::RandomDuration;
use quorate_engine::nemesis::{FaultKind, Nemesis};
use quorate_engine::setup::Setup;
use quorate_harness::options::{Caution, IdleOption};

/// Begins the names of the scenarios that are embedded in the command.
pub const BUILT_IN_PREFIX: &str = "built-in:";

/// If a scenario draws its options, one that has no effect in this many seeds gets a warning.
const DRAWN_SEEDS: u64 = 64;

/// Returns the path and the warning of each option that is written, and whose condition no seed meets. A built-in scenario may
/// have options for its variants, which the user cannot remove.
pub fn idle_options(plan: &Plan, source: &Source<'_>, overrides: &[Override]) -> Vec<(&'static str, String)> {
    let (Ok(root), rules) = (parse_tree_of_case(source, overrides), plan.protocol.rules()) else { return Vec::new() };
    with_empty_context(&root, |root| {
        let Some(section) = root.get("protocol").and_then(|section| section.get(plan.protocol.name)) else { return Vec::new() };
        let setup = setup_with_all_populations(plan);
        let idle_in =
            |combination| rules.idle_options(plan.protocol.options, &plan.job(&setup, &plan.options_of_combination(combination)));
        let mut idle = idle_in(0);
        idle.retain(|option| is_deliberate(option, root, &section, plan));
        for combination in 1..plan.option_combinations() {
            let others = if idle.is_empty() { break } else { idle_in(combination) };
            idle.retain(|option| others.iter().any(|other| other.path == option.path));
        }
        // A drawn option may meet the condition of another.
        for seed in (0..DRAWN_SEEDS).filter(|_| plan.draws.is_some()) {
            let drawn = if idle.is_empty() { break } else { plan.for_seed(seed) };
            let others = rules
                .idle_options(plan.protocol.options, &drawn.job(&setup_with_all_populations(&drawn), &drawn.options_of(seed)));
            idle.retain(|option| others.iter().any(|other| other.path == option.path));
        }
        // A rare pattern of the nemesis may meet a condition in another seed.
        for eager in with_each_pattern(plan) {
            let setup = if idle.is_empty() { break } else { setup_with_all_populations(&eager) };
            let others = rules.idle_options(plan.protocol.options, &eager.job(&setup, &eager.options_of_combination(0)));
            idle.retain(|option| others.iter().any(|other| other.path == option.path));
        }
        let warning = |IdleOption { path, needs, .. }: &IdleOption| {
            if find(&section, path)?.problem("").origin == Origin::File && source.name.starts_with(BUILT_IN_PREFIX) {
                return None;
            }
            Some((*path, format_warning(plan, source, &section, path, &format!("this has no effect without {needs}"))?))
        };
        idle.iter().filter_map(warning).collect()
    })
}

/// Returns a warning for each caution of the protocol that applies to any seed.
pub fn risky_options(plan: &Plan, source: &Source<'_>, overrides: &[Override]) -> Vec<String> {
    let rules = plan.protocol.rules();
    if rules.cautions().is_empty() {
        return Vec::new();
    }
    let setup = setup_with_all_populations(plan);
    let find_risk = |caution: &Caution| {
        let mut combinations = 0..plan.option_combinations();
        let risk = combinations.find_map(|combination| caution(&plan.job(&setup, &plan.options_of_combination(combination))))?;
        with_empty_context(&parse_tree_of_case(source, overrides).ok()?, |root| {
            format_warning(plan, source, &root.get("protocol")?.get(plan.protocol.name)?, risk.field, &risk.message)
        })
    };
    rules.cautions().iter().filter_map(find_risk).collect()
}

/// For each timed pattern of the nemesis, a plan in which only that pattern strikes, and does so in every seed.
fn with_each_pattern(plan: &Plan) -> impl Iterator<Item = Plan> {
    plan.nemesis.iter().flat_map(move |nemesis| {
        let interval = RandomDuration::constant(((nemesis.until.0 - nemesis.from.0) / 8).max(1));
        nemesis.kinds.iter().map(move |kind| {
            let kinds = vec![FaultKind { interval: interval.clone(), ..kind.clone() }];
            Plan { nemesis: Some(Nemesis { swarm: false, max_unavailable: None, kinds, ..*nemesis }), ..plan.clone() }
        })
    })
}

/// A seed may leave out some populations.
fn setup_with_all_populations(plan: &Plan) -> Setup {
    let mut setup = plan.setup(plan.seed);
    setup.populations = plan.populations.iter().map(|entry| entry.population.clone()).collect();
    setup
}

/// `None` unless the scenario or an override sets the option.
fn format_warning(plan: &Plan, source: &Source<'_>, section: &SpannedValue<'_>, path: &str, message: &str) -> Option<String> {
    let place = find(section, path)?.problem("");
    let span = place.span.filter(|_| place.origin == Origin::File);
    let line = span.map_or(String::new(), |span| format!(":{}", line_column(source.bytes, span.start).0));
    let key = format!("protocol.{}.{path}", plan.protocol.name);
    Some(format!("{}{line}: warning: {}: {message}", source.name, one_line(&key)))
}

fn find<'a>(section: &SpannedValue<'a>, path: &str) -> Option<SpannedValue<'a>> {
    path.split('.').try_fold(section.clone(), |table, key| table.get(key))
}

/// `quorate show` and recorded runs write every option. In such a file, a value that equals the default is no request.
fn is_deliberate(option: &IdleOption, root: &SpannedValue<'_>, section: &SpannedValue<'_>, plan: &Plan) -> bool {
    let Some(written) = find(section, option.path) else { return false };
    let is_drawn = plan.drawn.iter().any(|(path, _)| *path == option.path);
    let field = plan.protocol.options.iter().find(|field| field.name == option.path);
    let default = field.map_or_else(|| option.default.clone(), |field| plan.option_default(field));
    let is_default = !is_drawn && plan.options.get(option.path).is_some_and(|value| option_text(&value) == option_text(&default))
        || is_old_default(plan.protocol.0, option.path, written.node);
    let mut own_options = plan.protocol.options.iter().filter(|field| field.table_key().is_none());
    // The listing of an earlier version lacks the options that came later, but also spells out the keys that nobody writes together.
    let is_listing = own_options.all(|field| section.get(field.name).is_some())
        || ["until", "variant", "ties"].iter().all(|key| root.get(key).is_some());
    !(is_default && is_listing && written.problem("").origin == Origin::File)
}
