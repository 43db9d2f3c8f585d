//! What the seeds of a scenario share, and how a seed's changes become a plan.
//!
//! Most changes replace one value of a plan (`text::edit`). The others, such as the number of nodes, are *structural*: other keys
//! depend on them. The parser turns each combination of those into a *stage*, which later seeds reuse.

use super::change::{Change, Edit};
use super::keys::{DrawableKey, drawable_keys};
use super::parse_changed;
use crate::document::{self, Step};
use crate::plan::{Draws, Plan};
use crate::resolved::option_json;
use crate::text::Errors;
use crate::text::edit::{EditableKey, edit_plan};
use quorate_engine::Roles;
use quorate_harness::options::Field;
use quorate_harness::registry::Registry;
use serde_json::Value;
use std::cell::Cell;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// Together, these two bound the memory. The size of a stage is its number of planned operations, faults and pairs of sites.
const STAGES_MAX: usize = 32;
const STAGE_SIZE_MAX: usize = 2_000;

/// The sections of a resolved scenario that still have expressions. Seeds cannot draw them.
const EXPRESSION_SECTIONS: [&str; 4] = ["measures", "expect", "monitoring", "alerts"];

pub(super) struct Template {
    /// Without draws and branches.
    pub(super) written: Plan,
    pub(super) document: Value,
    /// The keys that seeds draw without a list.
    pub(super) keys: Vec<DrawableKey>,
    /// False if options affect the clients, as those of programs and of recorded workloads do.
    pub(super) allows_edits: bool,
    /// The options that only the protocol reads: the path in the document, the path in the protocol's table, and the field.
    private_options: Vec<(Vec<Step>, &'static str, &'static Field)>,
    /// The paths of the other options.
    read_options: Vec<&'static str>,
    is_network_read: bool,
    is_workload_read: bool,
    /// The most recently used comes last.
    stages: Mutex<Vec<Arc<Stage>>>,
}

pub(super) struct Stage {
    edits: Vec<Edit>,
    /// The roles before the edits.
    layout: Option<Roles>,
    plan: Result<Plan, Errors>,
}

impl Template {
    pub(super) fn new(draws: &Draws, written: &Plan) -> Template {
        let document = written.to_json();
        let is_read = |name: &str| EXPRESSION_SECTIONS.iter().any(|section| mentions(&document[*section], name));
        let keys = drawable_keys(written);
        let (read, private): (Vec<_>, Vec<_>) = keys.iter().filter_map(DrawableKey::option).partition(|(path, _)| is_read(path));
        let protocol = written.protocol.0;
        Template {
            written: written.clone(),
            allows_edits: !(protocol.has_outside_code || protocol.starts_programs || has_recording(written)),
            private_options: private.into_iter().map(|(path, field)| (option_path(written, path), path, field)).collect(),
            read_options: read.into_iter().map(|(path, _)| path).collect(),
            is_network_read: is_read("network") || is_read("rtt"),
            is_workload_read: is_read("workload"),
            keys: keys.into_iter().filter(|key| draws.keys.contains(&key.name)).collect(),
            stages: Mutex::default(),
            document,
        }
    }

    /// Frees the stages of the template that this thread has used before, so that a sweep does not keep those of all its points.
    pub(super) fn make_current(self: &Arc<Template>) {
        thread_local!(static CURRENT: Cell<Weak<Template>> = const { Cell::new(Weak::new()) });
        let previous = CURRENT.replace(Arc::downgrade(self)).upgrade();
        if let Some(previous) = previous.filter(|previous| !Arc::ptr_eq(previous, self)) {
            previous.stages().clear();
        }
    }

    /// The values that the seed of `base` has chosen from `any`.
    pub(super) fn choices(&self, base: &Plan) -> Vec<Edit> {
        let edit = |path| Some((option_path(base, path), option_json(&base.options.get(path)?)));
        self.written.drawn.iter().filter_map(|(path, _)| edit(*path)).collect()
    }

    /// Whether an expression may read the option.
    pub(super) fn is_read(&self, option: &str) -> bool {
        self.read_options.contains(&option)
    }

    /// Whether a new parse would only copy this option into the plan.
    pub(super) fn is_private(&self, option: &str, plan: &Plan) -> bool {
        self.allows_edits && !has_recording(plan) && self.private_options.iter().any(|(_, path, _)| *path == option)
    }

    /// The plan of `base` with the changes, or `None` if that scenario is invalid.
    pub(super) fn apply(&self, registry: &Registry, base: &Plan, choices: &[Edit], changes: &[&Change]) -> Option<Plan> {
        let parse_all = || parse_changed(registry, base, &self.document, changes).ok();
        let edits = || changes.iter().flat_map(|change| &change.edits);
        let choices = choices.iter().filter(|(path, _)| !edits().any(|(other, _)| path.starts_with(other)));
        if !self.allows_edits || has_overlap(&choices.clone().chain(edits()).collect::<Vec<_>>()) {
            return parse_all();
        }
        let (mut direct, mut structural, mut stage_edits) = (Vec::new(), Vec::new(), Vec::new());
        for choice in choices {
            match self.editable_key(&choice.0) {
                Some(key) => direct.push((key, &choice.1)),
                None => stage_edits.push(choice),
            }
        }
        for &change in changes {
            match self.direct_edits(change) {
                Some(edits) => direct.extend(edits),
                None => structural.push(change),
            }
        }
        stage_edits.extend(structural.iter().flat_map(|change| &change.edits));
        let layout = |plan: &Plan| registry.layout(base.protocol.0, &plan.options);
        let stage = self.stage(&stage_edits, layout(base), &|| parse_changed(registry, base, &self.document, &structural));
        let edited = match &stage.plan {
            Err(errors) if stage.layout.is_none() && !may_be_mended(errors) => return None,
            // New fresh keys would begin above the keys of the clients.
            Ok(plan) if !has_recording(plan) && writes_alike(plan, base) => {
                edit_plan(plan.clone(), &direct).filter(|edited| layout(edited) == layout(plan))
            }
            _ => None,
        };
        edited.or_else(parse_all)
    }

    /// Returns `None` for a structural change.
    fn direct_edits<'c>(&self, change: &'c Change) -> Option<Vec<(EditableKey, &'c Value)>> {
        // A further key of clients may conflict with those that they have.
        let is_new = |key: &EditableKey| matches!(key, EditableKey::Clients(..)) && change.drawn.instead_of.is_null();
        // Only a pause removes a key: its other spelling.
        let assignments = change.edits.iter().filter(|(_, value)| !value.is_null());
        assignments.map(|(path, value)| Some((self.editable_key(path).filter(|key| !is_new(key))?, value))).collect()
    }

    fn editable_key(&self, path: &[Step]) -> Option<EditableKey> {
        match EditableKey::at(path) {
            Some(EditableKey::Network(_)) if self.is_network_read => None,
            Some(EditableKey::Clients(..)) if self.is_workload_read => None,
            Some(key) => Some(key),
            None => {
                let option = self.private_options.iter().find(|(other, ..)| other.iter().rev().eq(path.iter().rev()));
                option.map(|(_, path, field)| EditableKey::Option(path, field))
            }
        }
    }

    fn stage(&self, edits: &[&Edit], layout: Option<Roles>, parse: &dyn Fn() -> Result<Plan, Errors>) -> Arc<Stage> {
        let mut stages = self.stages();
        let is_wanted = |stage: &Arc<Stage>| stage.layout == layout && stage.edits.iter().eq(edits.iter().copied());
        if let Some(index) = stages.iter().rposition(is_wanted) {
            let stage = stages.remove(index);
            stages.push(stage.clone());
            return stage;
        }
        // Other threads must not wait for the parser.
        drop(stages);
        let stage = Arc::new(Stage { edits: edits.iter().copied().cloned().collect(), layout, plan: parse() });
        let size = |plan: &Plan| plan.workload.len() + plan.timeline.len() + plan.links.sites.between.len();
        if stage.plan.as_ref().map_or(0, size) <= STAGE_SIZE_MAX {
            let mut stages = self.stages();
            if stages.len() == STAGES_MAX {
                stages.remove(0);
            }
            stages.push(stage.clone());
        }
        stage
    }

    pub(super) fn stages(&self) -> MutexGuard<'_, Vec<Arc<Stage>>> {
        self.stages.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn option_path(plan: &Plan, option: &str) -> Vec<Step> {
    document::parse_path(&plan.option_key(option))
}

fn writes_alike(one: &Plan, other: &Plan) -> bool {
    fn fresh_populations(plan: &Plan) -> impl Iterator<Item = u32> {
        plan.populations.iter().filter(|entry| entry.population.has_fresh_keys).map(|entry| entry.population.number)
    }
    fresh_populations(one).eq(fresh_populations(other))
        && one.settings.planned_fresh_keys == other.settings.planned_fresh_keys
        && one.settings.amounts_are_values == other.settings.amounts_are_values
}

fn has_recording(plan: &Plan) -> bool {
    plan.trace.is_some() || !plan.settings.request_traces.is_empty()
}

/// Whether one edit lies within the value of another, so that their order matters.
fn has_overlap(edits: &[&Edit]) -> bool {
    // Paths mostly differ at their ends.
    let overlap = |one: &Edit, other: &Edit| one.0.iter().zip(&other.0).rev().all(|(one, other)| one == other);
    edits.iter().enumerate().any(|(index, edit)| edits[..index].iter().any(|earlier| overlap(edit, earlier)))
}

/// Whether other values of the editable keys might remove a problem.
fn may_be_mended(errors: &Errors) -> bool {
    let is_editable = |path: &str| {
        path == "workload"
            || ["workload.clients", "workload.trace", "network", "protocol"].iter().any(|key| path.starts_with(key))
    };
    errors.problems.iter().any(|problem| is_editable(&problem.path))
}

/// Whether a text in the value has the name, other than within a longer word.
fn mentions(value: &Value, name: &str) -> bool {
    match value {
        Value::String(text) => text.match_indices(name).any(|(start, _)| {
            !text[..start].ends_with(char::is_alphabetic) && !text[start + name.len()..].starts_with(char::is_alphabetic)
        }),
        Value::Array(items) => items.iter().any(|item| mentions(item, name)),
        Value::Object(table) => table.values().any(|item| mentions(item, name)),
        _ => false,
    }
}
