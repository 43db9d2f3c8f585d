//! Shared with the other crates of quorate. Not offered to users: any release may change it.

pub use crate::compat::descriptions::is_success;
pub use crate::hosting::{
    BYTECODE_FOLDER, FIXED_PATH, Hosting, Installation, InstalledPrograms, NODES_FOLDER, Observations, Portable, SCENARIO_FOLDER,
    visible_properties,
};
