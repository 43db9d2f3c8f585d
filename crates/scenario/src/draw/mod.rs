//! Lets each seed draw the scenario itself: its options, sizes, topology and workload.
//!
//! [`Plan::for_seed`] gives the plan that the scenario would have with the drawn values written in (`template`). A value is left
//! out if the scenario or the protocol refuses it, or if it would break a promise (`admission`).

mod admission;
mod bounds;
mod change;
pub(crate) mod keys;
mod node_sets;
mod parse;
mod template;
#[cfg(test)]
mod tests;
mod values;

use crate::document;
pub use crate::plan::DrawnValue;
use crate::plan::{Draws, Memo, Plan};
use crate::resolved::layout::format_inline;
use crate::text::{Errors, Files, parse_value};
use admission::Admission;
pub use admission::broken_promises;
pub use admission::kept_promises;
use change::{Change, Edit, Selection, with_options};
use keys::{DrawableKey, drawable_keys};
pub(crate) use parse::add_draws;
use quorate_engine::collections::CompactSort;
use quorate_engine::setup::Setup;
use quorate_harness::options::Values;
use quorate_harness::registry::Registry;
use serde_json::Value;
use std::borrow::Cow;
use std::cell::LazyCell;
use template::Template;
use values::Dice;

/// The quarters of the keys that a seed draws, by its remainder modulo 4. The default seed, 1, runs the scenario as written.
const QUARTERS_DRAWN: [u64; 4] = [3, 0, 1, 2];

/// The key without `protocol.NAME.` or `workload.`, and the value.
pub fn assignment(drawn: &DrawnValue) -> String {
    format!("{} = {}", short_key(&drawn.key), format_value(&drawn.value))
}

/// The assignment, with the value that it replaces.
pub fn comparison(drawn: &DrawnValue) -> String {
    match &drawn.instead_of {
        Value::Null => assignment(drawn),
        other => format!("{} instead of {}", assignment(drawn), format_value(other)),
    }
}

pub fn short_key(key: &str) -> &str {
    let option = key.strip_prefix("protocol.").and_then(|rest| Some(rest.split_once('.')?.1));
    option.or(key.strip_prefix("workload.")).unwrap_or(key)
}

pub fn format_value(value: &Value) -> String {
    value.as_str().map_or_else(|| format_inline(value), str::to_string)
}

impl Plan {
    /// The scenario that this seed runs: the plan itself, unless it has the key `draw`, or a range of times for a fault.
    /// The result draws nothing more.
    ///
    /// The functions that run a seed call this themselves. Call it before [`Plan::setup`], or before you change the plan of one seed.
    pub fn for_seed(&self, seed: u64) -> Cow<'_, Plan> {
        if !self.differs_by_seed() {
            return Cow::Borrowed(self);
        }
        let mut plan = match self.draws.as_deref() {
            Some(draws) => draw(draws, self, seed).unwrap_or_else(|| self.without_draws()),
            None => self.clone(),
        };
        plan.is_drawn |= self.draws.is_some();
        plan.fix_fault_times(|index, width| Dice::new(seed, &format!("faults[{index}].at.uniform")).between(0, width));
        Cow::Owned(plan)
    }

    /// A copy for one seed.
    fn without_draws(&self) -> Plan {
        let mut plan = self.clone();
        plan.draws = None;
        bounds::use_written_values(&mut plan);
        plan.draw_template = Memo::default();
        plan.nemesis_faults = Memo::enabled();
        plan
    }

    /// Whether [`Plan::for_seed`] has anything to draw.
    pub fn differs_by_seed(&self) -> bool {
        self.draws.is_some() || self.fault_ranges.is_some()
    }
}

/// Returns `None` if the seed changes nothing.
fn draw(draws: &Draws, written: &Plan, seed: u64) -> Option<Plan> {
    let quarters = QUARTERS_DRAWN[(seed % 4) as usize];
    if quarters == 0 {
        return None;
    }
    let mut base = written.without_draws();
    // A branch must start from the scenario that the seed has without it.
    base.set_branches(Vec::new());
    let memo = &written.draw_template;
    let template = memo.get_or_compute(|known: &Template| known.written == base, || Template::new(draws, &base));
    template.make_current();
    base.options = base.options_of(seed);
    base.drawn.clear();
    let changes = propose(draws, &base, &template, seed, quarters);
    if changes.is_empty() {
        return None;
    }
    let admission = Admission::new(&base, &written.drawn_bounds, seed);
    let (mut kept, (mut plan, setup)) = select(draws, &changes, &base, &template, &admission)?;
    bounds::measure_conditions(&mut plan, &written.drawn_bounds);
    plan.measure_like(written);
    plan.data_files = written.data_files.clone();
    // An expression has already taken the drawn value of an option that it reads.
    let drawn_options =
        kept.iter().filter_map(|change| Some(change.option.as_ref()?.0)).filter(|path| !template.is_read(path)).collect();
    let undone = admission.undo_idle_options(&mut plan, &setup, drawn_options);
    kept.retain(|change| change.option.as_ref().is_none_or(|(path, _)| !undone.contains(path)));
    plan.set_branches(written.branches().to_vec());
    let is_kept = |drawn: &&DrawnValue| kept.iter().any(|change| change.drawn.key == drawn.key);
    plan.drawn_values = changes.iter().map(|change| &change.drawn).filter(is_kept).cloned().collect();
    Some(plan)
}

/// Keeps as many changes as go together. Returns them with their scenario and its setup, or `None` if each is refused.
fn select<'c>(
    draws: &Draws,
    changes: &'c [Change],
    base: &Plan,
    template: &Template,
    admission: &Admission<'_>,
) -> Option<(Vec<&'c Change>, (Plan, Setup))> {
    let layout = |options: &Values| draws.registry.layout(base.protocol.0, options);
    let base_layout = layout(&base.options);
    let is_plain_option = |change: &&Change| {
        change.option.is_some() && (base_layout.is_none() || layout(&with_options(&base.options, &[change])) == base_layout)
    };
    let mut ranked: Vec<&Change> = changes.iter().collect();
    // In a random order, so that no key always loses against another.
    ranked.compact_sort_by_key(|change| Dice::new(admission.seed, &change.drawn.key).rank());
    let (options, others): (Vec<&Change>, Vec<&Change>) = ranked.into_iter().partition(is_plain_option);
    let choices = template.choices(base);
    let admit = |changes: &[&Change]| admission.admit(template.apply(&draws.registry, base, &choices, changes)?);
    let mut selection = Selection::default();
    selection.extend(&others, &admit);
    // Options are many, and the protocol can judge them without a new plan.
    let (stage, setup) = selection.result.as_ref().map_or((base, &admission.setup), |(plan, setup)| (plan, setup));
    let (trial, mut admitted) = (admission.trial(stage, setup), Selection::default());
    admitted.extend(&options, &|changes| trial.admits(&with_options(&stage.options, changes)).then_some(()));
    match &mut selection.result {
        Some((plan, _)) if base_layout.is_none() && can_copy_options(&admitted.kept, plan, template) => {
            plan.options = with_options(&plan.options, &admitted.kept);
            selection.kept.extend(&admitted.kept);
        }
        _ => selection.extend(&admitted.kept, &admit),
    }
    // A size that the written options refuse may suit the drawn ones.
    let is_refused_size = |change: &&Change| change.drawn.key == keys::NODES && !selection.has(&change.drawn.key);
    let sizes: Vec<&Change> = others.into_iter().filter(is_refused_size).filter(|_| !admitted.kept.is_empty()).collect();
    selection.extend(&sizes, &admit);
    Some((selection.kept, selection.result?))
}

/// Whether the plan can take these options as they are. A scaled distribution may be invalid, and a listed value may have removed
/// a named table. The setup has `interval` as the length of a round.
fn can_copy_options(options: &[&Change], plan: &Plan, template: &Template) -> bool {
    options.iter().all(|change| match &change.option {
        Some((path, value)) if value.is_scalar() => *path != "interval" && !path.contains('.') && template.is_private(path, plan),
        _ => false,
    })
}

fn propose(draws: &Draws, base: &Plan, template: &Template, seed: u64, quarters: u64) -> Vec<Change> {
    let dice_of = |key: &str, rarity: u64| {
        let mut dice = Dice::new(seed, key);
        (dice.below(4 * rarity) < quarters).then_some(dice)
    };
    // Only the options differ from those of the template.
    let protocol = LazyCell::new(|| Value::from_iter([("protocol", base.protocol_json())]));
    let listed = draws.listed.iter().filter_map(|(key, values)| {
        let value = dice_of(key, 1)?.pick(values);
        let document = if key.trim_start().starts_with("protocol") { &*protocol } else { &template.document };
        Some(Change::listed(document, key, value))
    });
    let presets = base.protocol.rules().preset_values(base.protocol.options, &base.options);
    let declared = template.keys.iter().filter_map(|key| Some(key.draw(base, &presets, &mut dice_of(&key.name, key.rarity)?)));
    listed.chain(declared).filter(|change| change.drawn.value != change.drawn.instead_of).collect()
}

/// Parses the scenario with one of the listed values.
fn try_listed(draws: &Draws, plan: &Plan, key: &str, value: &Value) -> Result<Plan, Errors> {
    let document = plan.to_json();
    parse_changed(&draws.registry, plan, &document, &[&Change::listed(&document, key, value)])
}

/// Parses the whole scenario with the changes. `document` is the JSON of `base`, apart from its options.
fn parse_changed(registry: &Registry, base: &Plan, document: &Value, changes: &[&Change]) -> Result<Plan, Errors> {
    let mut document = document.clone();
    document["protocol"] = base.protocol_json();
    let nodes = changes.iter().find(|change| change.drawn.key == keys::NODES).and_then(|change| change.drawn.value.as_u64());
    match (registry.layout(base.protocol.0, &base.options), nodes) {
        (Some(roles), _) => node_sets::follow_roles(&mut document, &roles, base.nodes),
        (None, Some(nodes)) => node_sets::follow_size(&mut document, base.nodes, nodes),
        (None, None) => {}
    }
    node_sets::spell_as_lists(&mut document);
    let mut edits: Vec<&Edit> = changes.iter().flat_map(|change| &change.edits).collect();
    edits.compact_sort_by_key(|(path, _)| path.len());
    for (path, value) in edits {
        if value.is_null() {
            document::remove(&mut document, path);
            continue;
        }
        let Some(place) = document::entry(&mut document, path) else {
            return Err(Errors::of_message(&base.name, format!("the scenario has no {}", document::format_path(path))));
        };
        *place = value.clone();
    }
    let mut plan = parse_value(registry, &base.name, document, &Files::of_plan(base))?;
    plan.share_sampling_tables(base);
    Ok(plan)
}
