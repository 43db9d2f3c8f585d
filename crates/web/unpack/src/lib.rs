//! Unpacks the playground's files. Browsers unpack only gzip, and with LZMA the files are a quarter smaller.
//!
//! The host copies a file in the `.lzma` format into the buffer of `packed_buffer` and calls `unpack`, which passes the content
//! in pieces to the imported function `host.write`. `web/assets.js` is that host.
#![cfg(target_family = "wasm")]

use lzma_rust2::LzmaReader;
use std::cell::RefCell;
use std::io::{self, Read};

const PIECE_BYTES: usize = 64 * 1024;

thread_local! {
    static PACKED: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    /// The bytes are valid only during the call.
    safe fn write(piece: *const u8, length: usize);
}

/// Returns a buffer of `length` bytes for the next file.
#[unsafe(no_mangle)]
extern "C" fn packed_buffer(length: usize) -> *mut u8 {
    PACKED.with_borrow_mut(|packed| {
        packed.resize(length, 0);
        packed.as_mut_ptr()
    })
}

/// Returns false if the file is damaged or cut off.
#[unsafe(no_mangle)]
extern "C" fn unpack() -> bool {
    write_unpacked(&PACKED.take()).is_ok()
}

fn write_unpacked(packed: &[u8]) -> io::Result<()> {
    let mut reader = LzmaReader::new_mem_limit(packed, u32::MAX, None)?;
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        match reader.read(&mut piece)? {
            0 => return Ok(()),
            length => write(piece.as_ptr(), length),
        }
    }
}
