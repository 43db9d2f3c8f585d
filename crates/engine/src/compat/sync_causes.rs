//! Version 0.1.0 linked a completed forced write to a request from before a crash, if both covered as many records. Its
//! certificates hash those links.

use crate::setup::Settings;

/// Makes a trace have the links of version 0.1.0.
pub fn link_syncs_across_crashes(settings: &mut Settings) {
    settings.links_syncs_across_crashes = true;
}
