//! The protocols of the playground.

use quorate_harness::registry::Registry;

#[cfg(not(target_family = "wasm"))]
pub(crate) fn registry() -> Registry {
    quorate_protocols::registry::builtin()
}

/// The built-in protocols without the exhaustive search, the stepwise replay and the tests of laws, which the page never calls.
/// The entries are copied at compile time, so that nothing refers to that code and the linker drops it.
#[cfg(target_family = "wasm")]
pub(crate) fn registry() -> Registry {
    use quorate_harness::registry::{JobError, Protocol};
    use quorate_protocols::PROTOCOLS;

    const fn trimmed(protocol: &Protocol) -> Protocol {
        const LEFT_OUT: JobError = JobError::Unexplorable("the playground only simulates");
        Protocol { explore: |_, _| Err(LEFT_OUT), replay: |_| Err(LEFT_OUT), laws: None, ..*protocol }
    }
    const COUNT: usize = PROTOCOLS.len();
    static TRIMMED: [Protocol; COUNT] = {
        let mut protocols = [const { trimmed(&PROTOCOLS[0]) }; COUNT];
        let mut index = 1;
        while index < COUNT {
            protocols[index] = trimmed(&PROTOCOLS[index]);
            index += 1;
        }
        protocols
    };
    Registry::new().and(&TRIMMED)
}
