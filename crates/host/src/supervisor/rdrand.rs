//! Keeps C++'s `std::random_device` from using the instructions RDRAND and RDSEED, which cannot be trapped.
//!
//! libstdc++ uses them only if CPUID names Intel or AMD, and otherwise asks the kernel. So the supervisor changes the names with
//! which the loaded library compares. The file stays as it is.

use quorate_collections::ChunkMap;
use std::sync::{Mutex, PoisonError};

use super::mappings::{Mapping, mappings};
use super::tracee::Tracee;

pub(super) fn is_library(path: &str) -> bool {
    path.contains("/libstdc++.so")
}

pub(super) fn hide(tracee: Tracee) {
    /// The places of the names in the code of each library, by inode and offset.
    static PLACES: Mutex<ChunkMap<(u64, u64), Vec<u64>>> = Mutex::new(ChunkMap::new());
    for code in mappings(tracee).iter().filter(|mapping| mapping.executable && is_library(&mapping.name)) {
        let mut places = PLACES.lock().unwrap_or_else(PoisonError::into_inner);
        let places = match places.get(&(code.inode, code.offset)) {
            Some(places) => places,
            None => match find_names(tracee, code) {
                Some(found) => &*places.entry((code.inode, code.offset)).or_insert(found),
                None => continue,
            },
        };
        for address in places.iter().map(|place| code.start + place) {
            if let Ok(word) = tracee.read::<u64>(address) {
                tracee.patch(address, word | 0xffff_ffff);
            }
        }
    }
}

/// Finds `cmp` instructions with the first four letters of "GenuineIntel" or "AuthenticAMD".
fn find_names(tracee: Tracee, code: &Mapping) -> Option<Vec<u64>> {
    let bytes = tracee.read_all::<u8>(code.start, (code.end - code.start) as usize).ok()?;
    let compares =
        |window: &[u8]| matches!(window[..2], [0x81, 0xf8..=0xff] | [_, 0x3d]) && matches!(&window[2..], b"Genu" | b"Auth");
    Some((2..).zip(bytes.windows(6)).filter(|(_, window)| compares(window)).map(|(place, _)| place).collect())
}
