//! The released `builtin`, `command` and `scenario` take no bundle, so `install_bundle` keeps it in a static.

use quorate_lab_core::bundle::Bundle;
use std::sync::OnceLock;

static INSTALLED: OnceLock<&Bundle> = OnceLock::new();

/// Makes the built-in parts available to all subcommands. The package `quorate` calls this.
#[doc(hidden)]
pub fn install_bundle(bundle: &'static Bundle) {
    INSTALLED.get_or_init(|| bundle);
}

pub(crate) fn get() -> &'static Bundle {
    #[cfg(feature = "protocols")]
    install_bundle(&quorate_builtin::BUNDLE);
    INSTALLED.get().copied().unwrap_or(&Bundle::EMPTY)
}
