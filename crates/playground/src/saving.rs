//! Writes the file that repeats the page's run by itself: in any folder, and without flags.

use crate::scenario::Scenario;
use quorate_lab_core::shrink::concise::concise_toml;
use quorate_scenario::document::{Step, parse_path};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::required_files;
use toml_edit::{DocumentMut, Item, Value};

/// The user's own text with the seed and the overrides written into it. Where that would give another run, the resolved scenario.
pub(crate) fn text_to_save(scenario: &Scenario<'_>, seed: u64) -> String {
    let mut plan = scenario.plan.clone();
    plan.seed = seed;
    let source = scenario.request.source();
    // These files would not be found from the folder of downloads. The resolved scenario includes their contents.
    let names_files = required_files(&source, &scenario.overrides).is_ok_and(|files| !files.is_empty());
    if scenario.request.is_steered() || plan.protocol.has_outside_code || names_files {
        return concise_toml(&plan);
    }
    // An override may be a short key or choose a case, so only the parser can tell whether the edits mean the same.
    let is_faithful = |text: &String| scenario.parse_text(text).is_some_and(|saved| saved.to_json() == plan.to_json());
    let unchanged = Some(scenario.request.text().to_string()).filter(is_faithful);
    unchanged.or_else(|| edited_text(scenario, &plan).filter(is_faithful)).unwrap_or_else(|| concise_toml(&plan))
}

fn edited_text(scenario: &Scenario<'_>, plan: &Plan) -> Option<String> {
    let mut document: DocumentMut = scenario.request.text().parse().ok()?;
    for set in &scenario.overrides {
        let value = set.value.trim().parse().unwrap_or_else(|_| Value::from(set.value.trim()));
        replace(document.as_item_mut(), &parse_path(set.key.trim()), value)?;
    }
    replace(document.as_item_mut(), &parse_path("seed"), i64::try_from(plan.seed).ok()?.into())?;
    // `if unchanged` refers to the values of the file, which are now other ones. The resolved proviso records that.
    let resolved = plan.to_json();
    for name in plan.not_applied().into_iter().map(|entry| entry.name) {
        let text = resolved["expect"][&name].as_str()?;
        replace(document.as_item_mut(), &[Step::Key("expect".to_string()), Step::Key(name)], text.into())?;
    }
    Some(document.to_string())
}

/// Adds the tables that the path lacks, and keeps the comment beside an earlier value.
fn replace(root: &mut Item, path: &[Step], mut value: Value) -> Option<()> {
    let item = path.iter().try_fold(root, |item, step| match step {
        Step::Key(key) => item.get_mut(key.as_str()),
        Step::Index(index) => item.get_mut(*index),
    })?;
    if let Some(earlier) = item.as_value() {
        *value.decor_mut() = earlier.decor().clone();
    }
    *item = Item::Value(value);
    Some(())
}
