//! The built-in scenarios, benchmarks and commit of this process. They come from above, so that this crate does not depend on them.

use quorate_harness::registry::Registry;
use quorate_lab_core::bundle::Bundle;
use std::sync::OnceLock;

static INSTALLED: OnceLock<&Bundle> = OnceLock::new();

/// Makes the built-in parts available to all subcommands. The package `quorate` calls this.
pub fn install_bundle(bundle: &'static Bundle) {
    INSTALLED.get_or_init(|| bundle);
}

pub(crate) fn get() -> &'static Bundle {
    #[cfg(feature = "protocols")]
    install_bundle(&quorate_builtin::BUNDLE);
    INSTALLED.get().copied().unwrap_or(&Bundle::EMPTY)
}

pub(crate) fn registry() -> Registry {
    get().families.iter().fold(Registry::new(), |registry, family| registry.and_family(family))
}
