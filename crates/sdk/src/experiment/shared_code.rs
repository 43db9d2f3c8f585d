//! Tells whether a base scenario runs the very code that is being checked, so that no change of that code can show.

use crate::running::repetition::is_own_crate;
use quorate_engine::collections::ChunkSet;
use quorate_harness::hosted::{FOLDER, PYTHON};
use quorate_harness::options::OptionValue;
use quorate_scenario::plan::Plan;
use std::path::{Path, PathBuf};

/// A built-in protocol is not the user's code.
pub(super) fn runs_same_code(base: &Plan, checked: &Plan) -> bool {
    if base.protocol.name != checked.protocol.name {
        return false;
    }
    match checked.protocol.has_outside_code {
        true => files_of_code(base) == files_of_code(checked),
        false => is_own_crate(checked),
    }
}

/// The files that the options name. A program that is found on `PATH` is the same for both sides.
fn files_of_code(plan: &Plan) -> ChunkSet<PathBuf> {
    let folder = Path::new(".").join(plan.options.text(FOLDER));
    let words_of = |(_, value)| if let OptionValue::Words(words) = value { words } else { Vec::new() };
    let words = match plan.is_hosted() {
        true => plan.options.iter().flat_map(words_of).collect(),
        false => Vec::from_iter(plan.options.text(PYTHON).rsplit_once(':').map(|(file, _)| file.to_string())),
    };
    let files = words.iter().filter(|word| !word.is_empty()).filter_map(|word| folder.join(word).canonicalize().ok());
    // The name of a module is looked up in the folder.
    let of_module = (!plan.is_hosted() && words.iter().all(|word| !word.ends_with(".py"))).then(|| folder.canonicalize().ok());
    files.chain(of_module.flatten()).collect()
}
