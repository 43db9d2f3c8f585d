//! Generates the documentation of everything that a scenario can name, from the protocol registry, the engine's faults, the
//! metrics and the key schema. Also generates the JSON Schema, scenario templates, and the TOML form of a plan. The command-line
//! layer formats the output.

mod example;
mod find;
mod glossary;
mod json;
mod json_schema;
mod keys;
mod kind;
mod layout;
mod option;
mod shared_schemas;
mod template;
mod topic;

pub use example::{fault_example, latency_example, nemesis_example, topology_example};
pub use find::{find, nearest};
pub use glossary::explain_types;
pub use json_schema::{json_schema, table_schema};
pub use keys::{KeyEntry, child_keys, keys, meaning_and_default};
pub use kind::TopicKind;
pub(crate) use layout::format_inline;
pub(crate) use layout::format_scenario;
pub use layout::plan_to_toml;
pub use option::{option_default, option_needs, option_takes, option_text};
pub use template::{Template, template, template_from};
pub use topic::{CheckMeaning, Topic};
