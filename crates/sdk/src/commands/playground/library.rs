//! The scenarios, lessons and planted mistakes that the page offers. `scripts/web-library.py` writes the same for the published page.

use crate::built_in::bundle;
use crate::built_in::library::{display_name, scenarios};
use crate::loading::scenario_file;
use serde_json::{Value, json};
use std::path::Path;

pub(super) fn library(file: Option<&Path>) -> Value {
    let scenario = |path: &Path| {
        // The user's file stays in the list while it cannot be read. Its run reports the reason.
        let (name, text) =
            (display_name(path), String::from_utf8_lossy(&scenario_file::read(path).unwrap_or_default()).into_owned());
        let keys: toml::Table = text.parse().unwrap_or_default();
        let [summary, teaches] = ["summary", "teaches"].map(|key| keys.get(key).and_then(toml::Value::as_str));
        json!({ "name": name, "summary": summary.unwrap_or(&name), "teaches": teaches, "text": text })
    };
    let lessons = bundle::get().files.iter().filter_map(|(name, text)| {
        Some(json!({ "name": name.strip_prefix("lessons/")?.strip_suffix(".md")?, "text": String::from_utf8_lossy(text) }))
    });
    let mut planted = Vec::new();
    for family in bundle::get().families {
        for (protocol, variant) in
            family.protocols.iter().flat_map(|one| one.variants.iter().map(|variant| (one.name, variant.name)))
        {
            let Some(run) = family.planted_run(protocol, variant) else { continue };
            let set =
                (!run.is_own_scenario).then(|| format!("protocol={protocol}")).into_iter().chain([format!("variant={variant}")]);
            let fields = json!({ "scenario": run.scenario, "seed": run.seed.to_string(), "set": Vec::from_iter(set) });
            planted.push(json!({ "protocol": protocol, "variant": variant, "fields": fields }));
        }
    }
    json!({
        "own": file.map(display_name),
        "scenarios": Vec::from_iter(scenarios().chain(file.map(Path::to_path_buf)).map(|path| scenario(&path))),
        "lessons": Vec::from_iter(lessons),
        "planted": planted,
    })
}
