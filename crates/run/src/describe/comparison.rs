//! Generates the scenario that compares the copy of a protocol with its original.

use super::starter::{load, try_out};
use super::template::{Base, Template};
use quorate_scenario::plan::SCENARIO_SCHEMA;
use quorate_scenario::resolved::layout::{format_inline, format_text};
use serde_json::Value;

/// The copy is called `template.name`. `examples` are the original's scenarios. `None` if no trial run holds.
pub fn comparison_with_original(template: &Template<'_>, examples: &[&[u8]]) -> Option<String> {
    let Template { name, protocol, .. } = template;
    let has_leader = protocol.facts.iter().any(|fact| fact.leads);
    let mut bases = [Base::crash(has_leader)].into_iter().chain(Base::candidates(protocol, examples));
    let base = bases.find(|base| load(template, base).is_some_and(|plan| try_out(&plan, base).is_some()))?;
    let options = format_inline(&Value::Object(base.options));
    let head = format!("schema = {}\nname = {}\n{}", SCENARIO_SCHEMA, format_text(name), base.head);
    let cases = format!("original.protocol.{} = {options}\nmine.protocol.{name} = {options}", protocol.name);
    Some(format!("{head}\n# For a fair comparison, give both the same options.\n[cases]\n{cases}\n\n{}", base.world))
}
