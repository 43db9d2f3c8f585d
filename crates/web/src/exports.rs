//! The C interface of the WebAssembly module. The host copies a request into the buffer of [`quorate_request_buffer`] and calls
//! [`quorate_answer`], which passes each message to the imported function `host.emit`.

use quorate_harness::registry::{Family, Protocol};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::mem::offset_of;

thread_local! {
    static REQUEST: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    /// Receives a message as UTF-8 JSON. The bytes are valid only during the call.
    safe fn emit(message: *const u8, length: usize);
}

/// Tells `scripts/web-split.py` how to find the code of each protocol. Nothing reads it at run time.
#[unsafe(no_mangle)]
static QUORATE_REGISTRY_LAYOUT: RegistryLayout = RegistryLayout {
    families: &quorate_protocols::FAMILIES,
    protocols_offset: offset_of!(Family, protocols),
    entry_bytes: size_of::<Protocol>(),
    name_offset: offset_of!(Protocol, name),
    running_offsets: [offset_of!(Protocol, run), offset_of!(Protocol, trace)],
    unused_offsets: [offset_of!(Protocol, explore), offset_of!(Protocol, replay)],
    validate_offset: offset_of!(Protocol, validate),
    parsing_offsets: [
        offset_of!(Protocol, cases),
        offset_of!(Protocol, declare_rules),
        offset_of!(Protocol, counts_values),
        offset_of!(Protocol, is_unrepeatable),
    ],
};

#[repr(C)]
struct RegistryLayout {
    families: &'static &'static [&'static Family],
    protocols_offset: usize,
    entry_bytes: usize,
    name_offset: usize,
    /// The closures that the page calls once it has the protocol's parts.
    running_offsets: [usize; 2],
    /// The closures that the page never calls.
    unused_offsets: [usize; 2],
    validate_offset: usize,
    /// The functions that the parser calls, perhaps before the page knows which protocol it needs.
    parsing_offsets: [usize; 4],
}

/// Returns a buffer of `length` bytes for the next request.
#[unsafe(no_mangle)]
extern "C" fn quorate_request_buffer(length: usize) -> *mut u8 {
    REQUEST.with_borrow_mut(|request| {
        request.resize(length, 0);
        request.as_mut_ptr()
    })
}

/// Answers the request in the buffer. A panic emits a message of the kind `panic` and then traps, because WebAssembly cannot
/// unwind. The instance must not be used after a trap.
#[unsafe(no_mangle)]
extern "C" fn quorate_answer() {
    std::panic::set_hook(Box::new(|panic| emit_json(json!({ "kind": "panic", "message": panic.to_string() }))));
    crate::answer(&REQUEST.take(), &mut emit_json);
}

fn emit_json(message: Value) {
    let text = message.to_string();
    emit(text.as_ptr(), text.len());
}
