//! Memory that all processes of a node share with the supervisor: a replacement vDSO, then a page of data.
//!
//! With this vDSO a program reads the virtual clock without a stop. Each reading adds a tick, and after a budget of readings
//! the code makes the real system call, so that a thread that spins on the clock stops now and then.

use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::FileExt;

use libc::*;

use super::checked;

pub(super) const PAGE_SIZE: u64 = 4096;
/// Far from what the kernel, runtimes and sanitizers choose.
pub(super) const ADDRESS: u64 = 0x7e80_0000_0000;
pub(super) const SIZE: u64 = 3 * PAGE_SIZE;
/// Room for the arguments of injected calls.
pub(super) const SCRATCH: u64 = ADDRESS + PAGE_SIZE + 64;
/// The code that makes an injected call.
pub(super) const STUB: u64 = ADDRESS + CODE_OFFSET as u64;
/// The number of the call with which the stub reports its result.
pub(super) const STUB_DONE: u64 = 0x7fff;

const CODE_OFFSET: usize = 1024;
const CODE_SIZE: usize = 512;
/// The exported functions, with their offsets in the code.
const SYMBOLS: [(&str, usize); 4] =
    [("__vdso_gettimeofday", 16), ("__vdso_time", 128), ("__vdso_clock_gettime", 192), ("__vdso_getcpu", 384)];

/// The start of the data page.
#[repr(C)]
#[derive(Clone, Copy)]
pub(super) struct Readings {
    pub(super) now: u64,
    pub(super) tick: u64,
    pub(super) budget: u64,
    pub(super) wall_offset: i64,
    pub(super) monotonic_offset: i64,
}

// The functions use no stack, because Go gives them little.
std::arch::global_asm!(
    ".pushsection .rodata.quorate_vdso, \"a\"",
    ".globl quorate_vdso_code",
    ".hidden quorate_vdso_code",
    "quorate_vdso_code:",
    // The stub takes the number in ebx, because the kernel overwrites rax when it leaves the call in which the thread stopped.
    // The result goes to r9, where it replaces PASS, so that the second call stops.
    "mov eax, ebx; syscall; mov r9, rax; mov eax, {done}; syscall",
    //
    // Leaves seconds in rax and ns in rdx, or jumps to `trap`.
    ".macro quorate_read_clock offset, trap",
    "movabs r8, {data}",
    "cmp qword ptr [r8 + {budget}], 0; je \\trap",
    "dec qword ptr [r8 + {budget}]",
    "mov rax, [r8 + {now}]; add rax, [r8 + {tick}]; mov [r8 + {now}], rax",
    "add rax, [r8 + \\offset]",
    "xor edx, edx; mov ecx, 1000000000; div rcx",
    ".endm",
    //
    ".org quorate_vdso_code + {gettimeofday}",
    "test rdi, rdi; jz 2f; test rsi, rsi; jnz 2f",
    "quorate_read_clock {wall}, 2f",
    "mov [rdi], rax; mov eax, edx; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax; xor eax, eax; ret",
    "2: mov eax, {sys_gettimeofday}; syscall; ret",
    //
    ".org quorate_vdso_code + {time}",
    "test rdi, rdi; jnz 3f",
    "quorate_read_clock {wall}, 3f",
    "ret",
    "3: mov eax, {sys_time}; syscall; ret",
    //
    ".org quorate_vdso_code + {clock_gettime}",
    "cmp edi, 7; ja 5f",
    "mov r9d, {wall}; mov eax, {wall_clocks}; bt eax, edi; jc 4f",
    "mov r9d, {monotonic}; mov eax, {monotonic_clocks}; bt eax, edi; jnc 5f",
    "4: quorate_read_clock r9, 5f",
    "mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",
    "5: mov eax, {sys_clock_gettime}; syscall; ret",
    //
    ".org quorate_vdso_code + {getcpu}",
    "xor eax, eax; test rdi, rdi; jz 6f; mov [rdi], eax",
    "6: test rsi, rsi; jz 7f; mov [rsi], eax",
    "7: ret",
    //
    ".org quorate_vdso_code + {size}",
    ".popsection",
    done = const STUB_DONE,
    data = const ADDRESS + PAGE_SIZE,
    now = const offset_of!(Readings, now),
    tick = const offset_of!(Readings, tick),
    budget = const offset_of!(Readings, budget),
    wall = const offset_of!(Readings, wall_offset),
    monotonic = const offset_of!(Readings, monotonic_offset),
    wall_clocks = const 1 << CLOCK_REALTIME | 1 << CLOCK_REALTIME_COARSE,
    monotonic_clocks = const 1 << CLOCK_MONOTONIC | 1 << CLOCK_MONOTONIC_RAW | 1 << CLOCK_MONOTONIC_COARSE | 1 << CLOCK_BOOTTIME,
    gettimeofday = const SYMBOLS[0].1,
    time = const SYMBOLS[1].1,
    clock_gettime = const SYMBOLS[2].1,
    getcpu = const SYMBOLS[3].1,
    sys_gettimeofday = const SYS_gettimeofday,
    sys_time = const SYS_time,
    sys_clock_gettime = const SYS_clock_gettime,
    size = const CODE_SIZE,
);

// SAFETY: the assembly above defines the symbol with this size, in read-only data.
unsafe extern "C" {
    safe static quorate_vdso_code: [u8; CODE_SIZE];
}

/// The machine code of the stub, which runs at any address.
pub(super) fn stub_words() -> [u64; 2] {
    let (words, _) = quorate_vdso_code.as_chunks();
    [u64::from_le_bytes(words[0]), u64::from_le_bytes(words[1])]
}

/// An ELF shared object with the least that glibc, musl and Go need to find a symbol.
fn image() -> Vec<u8> {
    const HEADERS: u64 = 64;
    const DYNAMIC: u64 = 256;
    const HASH: u64 = 448;
    const SYMBOL_TABLE: u64 = 512;
    const VERSIONS: u64 = 640;
    const VERSION_DEFINITIONS: u64 = 672;
    const STRINGS: u64 = 768;
    let mut image = vec![0; CODE_OFFSET];
    // Writes fields, given as (size, value), one after another.
    let mut put = |offset: u64, fields: &[(usize, u64)]| {
        let bytes: Vec<u8> = fields.iter().flat_map(|&(size, value)| value.to_le_bytes().into_iter().take(size)).collect();
        image[offset as usize..][..bytes.len()].copy_from_slice(&bytes);
    };
    put(0, &[(8, u64::from_le_bytes(*b"\x7fELF\x02\x01\x01\0")), (8, 0), (2, ET_DYN.into()), (2, EM_X86_64.into()), (4, 1)]);
    put(32, &[(8, HEADERS), (8, 0), (4, 0), (2, 64), (2, 56), (2, 2), (2, 64)]);
    let segments = [(PT_LOAD, PF_R | PF_X, 0, PAGE_SIZE, PAGE_SIZE), (PT_DYNAMIC, PF_R, DYNAMIC, HASH - DYNAMIC, 8)];
    for (index, (kind, flags, start, size, alignment)) in (0..).zip(segments) {
        let place = [(8, start), (8, start), (8, start), (8, size), (8, size), (8, alignment)];
        put(HEADERS + 56 * index, &[&[(4, kind.into()), (4, flags.into())], &place[..]].concat());
    }
    let mut strings = b"\0linux-vdso.so.1\0LINUX_2.6\0".to_vec();
    // Version 1 names the object, and version 2 is that of all symbols. Each has the ELF hash and the offset of its name.
    for (index, is_base, hash, name, next) in [(1, 1, 0x0dee_bfa1, 1, 28), (2, 0, 0x03ae_75f6, 17, 0)] {
        let fields = [(2, 1), (2, is_base), (2, index), (2, 1), (4, hash), (4, 20), (4, next), (4, name)];
        put(VERSION_DEFINITIONS + 28 * (index - 1), &fields);
    }
    // The hash table has one bucket, whose chain runs from the last symbol down to the first.
    let count = SYMBOLS.len() as u64;
    put(HASH, &[(4, 1), (4, count + 1), (4, count)]);
    for (index, (name, offset)) in (1..).zip(SYMBOLS) {
        let (global_function, section) = (0x12, 1);
        let value = (CODE_OFFSET + offset) as u64;
        put(SYMBOL_TABLE + 24 * index, &[(4, strings.len() as u64), (2, global_function), (2, section), (8, value)]);
        put(HASH + 12 + 4 * index, &[(4, index - 1)]);
        put(VERSIONS + 2 * index, &[(2, 2)]);
        strings.extend(name.bytes().chain([0]));
    }
    // DT_HASH, DT_STRTAB, DT_SYMTAB, DT_STRSZ, DT_SYMENT and DT_SONAME.
    let dynamic = [(4, HASH), (5, STRINGS), (6, SYMBOL_TABLE), (10, strings.len() as u64), (11, 24), (14, 1)];
    put(DYNAMIC, dynamic.map(|(tag, value)| [(8, tag), (8, value)]).as_flattened());
    // DT_VERSYM, DT_VERDEF and DT_VERDEFNUM.
    let versions = [(0x6fff_fff0, VERSIONS), (0x6fff_fffc, VERSION_DEFINITIONS), (0x6fff_fffd, 2)];
    put(DYNAMIC + size_of_val(&dynamic) as u64, versions.map(|(tag, value)| [(8, tag), (8, value)]).as_flattened());
    image[STRINGS as usize..][..strings.len()].copy_from_slice(&strings);
    image.extend(quorate_vdso_code);
    image
}

pub(super) struct Vdso {
    file: File,
    readings: *mut Readings,
}

impl Vdso {
    pub(super) fn new() -> io::Result<Vdso> {
        // SAFETY: the name is a C string, and nothing else owns the new descriptor.
        let file = unsafe { File::from_raw_fd(checked(syscall(SYS_memfd_create, c"vdso".as_ptr(), MFD_CLOEXEC))? as c_int) };
        file.set_len(SIZE)?;
        file.write_all_at(&image(), 0)?;
        // SAFETY: maps the data page of the file, at an address that the kernel chooses.
        let page = unsafe {
            mmap(std::ptr::null_mut(), PAGE_SIZE as usize, PROT_READ | PROT_WRITE, MAP_SHARED, file.as_raw_fd(), PAGE_SIZE as i64)
        };
        checked(page as isize)?;
        Ok(Vdso { file, readings: page.cast() })
    }

    /// Where a program can open the memory.
    pub(super) fn path(&self) -> String {
        format!("/proc/{}/fd/{}\0", std::process::id(), self.file.as_raw_fd())
    }

    pub(super) fn readings(&self) -> Readings {
        // SAFETY: the page is mapped, and no thread of the node runs.
        unsafe { self.readings.read_volatile() }
    }

    pub(super) fn set_readings(&mut self, readings: Readings) {
        // SAFETY: the page is mapped, and no thread of the node runs.
        unsafe { self.readings.write_volatile(readings) }
    }
}

impl Drop for Vdso {
    fn drop(&mut self) {
        // SAFETY: `new` mapped the page, and no reference to it exists.
        unsafe { munmap(self.readings.cast(), PAGE_SIZE as usize) };
    }
}
