//! What the files of earlier versions need from the engine.

use crate::config::setup::Settings;

/// Version 0.1.0 linked a completed forced write to a request from before a crash, if both covered as many records. Its
/// certificates hash those links. This makes a trace have them.
pub fn link_syncs_across_crashes(settings: &mut Settings) {
    settings.links_syncs_across_crashes = true;
}
