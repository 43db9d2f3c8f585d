//! Generates the documentation of everything that a scenario can name, from the protocol registry, the engine's faults, the
//! metrics and the key schema. Also generates the JSON Schema and scenario templates. The command-line
//! layer formats the output.

pub mod comparison;
pub mod defaults;
mod example;
mod find;
mod glossary;
mod json;
mod json_schema;
mod keys;
mod kind;
mod option;
mod shared_schemas;
pub mod starter;
mod template;
mod topic;

pub use example::{fault_example, latency_example, nemesis_example, topology_example};
pub use find::TopicIndex;
pub use find::{find, nearest};
pub use glossary::explain_types;
pub use json_schema::{json_schema, table_schema};
pub use keys::{KeyEntry, keys};
pub use kind::TopicKind;
pub use option::{option_default, option_needs};
pub use quorate_scenario::resolved::layout::{option_text, plan_to_toml};
pub use quorate_scenario::text::schema::help::{child_keys, meaning_and_default, option_takes};
pub use template::{Template, template_from};
pub use topic::{CheckMeaning, Topic};
