//! The built-in scenarios, benchmarks and commit of this process. They come from above, so that this crate does not depend on them.

pub(crate) use crate::compat::bundle::get;
use quorate_harness::registry::Registry;

pub(crate) fn registry() -> Registry {
    get().families.iter().fold(Registry::new(), |registry, family| registry.and_family(family))
}
