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
use linux_raw_sys::elf::{self, Elf_Dyn, Elf_Dyn_Union, Elf_Ehdr, Elf_Phdr, Elf_Sym, Elf_Verdaux, Elf_Verdef};

use super::abi::{from_bytes, to_bytes, zeroed};
use super::checked;

pub(super) const PAGE_SIZE: u64 = 4096;
/// Far from what the kernel, runtimes and sanitizers choose.
pub(super) const ADDRESS: u64 = 0x7e80_0000_0000;
pub(super) const SIZE: u64 = 3 * PAGE_SIZE;
/// Room for the arguments of injected calls.
pub(super) const SCRATCH: u64 = ADDRESS + PAGE_SIZE + 64;
/// The code that makes injected calls.
pub(super) const STUBS: std::ops::Range<u64> = STUB..ADDRESS + (CODE_OFFSET + CODE_SIZE) as u64;
pub(super) const STUB: u64 = ADDRESS + (CODE_OFFSET + STUB_OFFSET) as u64;
/// Sets O_NONBLOCK for the descriptor in the first argument, makes the call, and restores the flags in r12.
pub(super) const STUB_WITHOUT_BLOCKING: u64 = STUB + STUB_SIZE as u64;
/// The number of the call with which the stub reports its result.
pub(super) const STUB_DONE: u64 = 0x7fff;

const CODE_OFFSET: usize = 1024;
const CODE_SIZE: usize = 512;
const STUB_OFFSET: usize = 416;
const STUB_SIZE: usize = 16;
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
    // A stub takes the number in ebx, because the kernel overwrites rax when it leaves the call in which the thread stopped.
    // The result goes to r9, where it replaces PASS, so that the last call stops.
    ".org quorate_vdso_code + {stub}",
    "mov eax, ebx; syscall; mov r9, rax; mov eax, {done}; syscall",
    //
    ".org quorate_vdso_code + {stub} + {stub_size}",
    "mov r13, rsi; mov r14, rdx",
    "mov esi, {set_flags}; mov edx, r12d; or edx, {nonblock}; mov eax, {sys_fcntl}; syscall; test rax, rax; jnz 8f",
    "mov rsi, r13; mov rdx, r14; mov eax, ebx; syscall",
    "8: mov r9, rax; mov esi, {set_flags}; mov edx, r12d; mov eax, {sys_fcntl}; syscall; mov eax, {done}; syscall",
    //
    ".org quorate_vdso_code + {size}",
    ".popsection",
    stub = const STUB_OFFSET,
    stub_size = const STUB_SIZE,
    done = const STUB_DONE,
    set_flags = const F_SETFL,
    nonblock = const O_NONBLOCK,
    sys_fcntl = const SYS_fcntl,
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
    from_bytes(&quorate_vdso_code[STUB_OFFSET..])
}

/// A shared object of elf(5), with the least that glibc, musl and Go need to find a symbol.
fn image() -> Vec<u8> {
    const DYNAMIC: usize = 256;
    const HASH: usize = 448;
    const SYMBOL_TABLE: usize = 512;
    const VERSIONS: usize = 640;
    const VERSION_DEFINITIONS: usize = 672;
    const STRINGS: usize = 768;
    const DT_STRSZ: usize = 10;
    const DT_SONAME: usize = 14;
    const DT_VERDEFNUM: usize = 0x6fff_fffd;
    let mut image = vec![0; CODE_OFFSET];
    let mut put = |offset: usize, bytes: &[u8]| image[offset..][..bytes.len()].copy_from_slice(bytes);
    let header = Elf_Ehdr {
        e_ident: from_bytes(&[ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, elf::EV_CURRENT]),
        e_type: ET_DYN,
        e_machine: EM_X86_64,
        e_version: EV_CURRENT,
        e_phoff: size_of::<Elf_Ehdr>(),
        e_ehsize: size_of::<Elf_Ehdr>() as u16,
        e_phentsize: size_of::<Elf_Phdr>() as u16,
        e_phnum: 2,
        e_shentsize: size_of::<Elf64_Shdr>() as u16,
        ..zeroed()
    };
    put(0, to_bytes(&[header]));
    let segment = |at, size| Elf_Phdr { p_offset: at, p_vaddr: at, p_paddr: at, p_filesz: size, p_memsz: size, ..zeroed() };
    let code = Elf_Phdr { p_type: PT_LOAD, p_flags: PF_R | PF_X, p_align: PAGE_SIZE as usize, ..segment(0, PAGE_SIZE as usize) };
    let dynamic = Elf_Phdr { p_type: PT_DYNAMIC, p_flags: PF_R, p_align: 8, ..segment(DYNAMIC, HASH - DYNAMIC) };
    put(size_of::<Elf_Ehdr>(), to_bytes(&[code, dynamic]));
    let mut strings = b"\0linux-vdso.so.1\0LINUX_2.6\0".to_vec();
    // Version 1 names the object, and version 2 is that of all symbols. Each has the ELF hash and the offset of its name.
    let (vd_aux, size) = (size_of::<Elf_Verdef>() as u32, size_of::<Elf_Verdef>() + size_of::<Elf_Verdaux>());
    let version =
        |vd_ndx, vd_hash| Elf_Verdef { vd_version: elf::VER_DEF_CURRENT, vd_ndx, vd_cnt: 1, vd_hash, vd_aux, ..zeroed() };
    let base = Elf_Verdef { vd_flags: elf::VER_FLG_BASE, vd_next: size as u32, ..version(1, 0x0dee_bfa1) };
    for (offset, version, vda_name) in [(0, base, 1), (size, version(2, 0x03ae_75f6), 17)] {
        put(VERSION_DEFINITIONS + offset, &[to_bytes(&[version]), to_bytes(&[Elf_Verdaux { vda_name, ..zeroed() }])].concat());
    }
    // The hash table has one bucket, whose chain runs from the last symbol down to the first. Symbol 0 is empty.
    let count = SYMBOLS.len() as u32;
    put(HASH, to_bytes(&[1, count + 1, count, 0].into_iter().chain(0..count).collect::<Vec<_>>()));
    for (index, (name, offset)) in (1..).zip(SYMBOLS) {
        let (st_name, st_info) = (strings.len() as u32, elf::STB_GLOBAL << 4 | elf::STT_FUNC);
        let symbol = Elf_Sym { st_name, st_info, st_shndx: 1, st_value: CODE_OFFSET + offset, ..zeroed() };
        put(SYMBOL_TABLE + size_of::<Elf_Sym>() * index, to_bytes(&[symbol]));
        put(VERSIONS + size_of::<u16>() * index, to_bytes(&[2_u16]));
        strings.extend(name.bytes().chain([0]));
    }
    let tables = [(elf::DT_HASH, HASH), (elf::DT_STRTAB, STRINGS), (elf::DT_SYMTAB, SYMBOL_TABLE)];
    let details = [(DT_STRSZ, strings.len()), (elf::DT_SYMENT, size_of::<Elf_Sym>()), (DT_SONAME, 1)];
    let versions = [(elf::DT_VERSYM, VERSIONS), (elf::DT_VERDEF, VERSION_DEFINITIONS), (DT_VERDEFNUM, 2)];
    let entry = |(d_tag, d_ptr)| Elf_Dyn { d_tag, d_un: Elf_Dyn_Union { d_ptr } };
    put(DYNAMIC, to_bytes(&[tables, details, versions].map(|entries| entries.map(entry))));
    put(STRINGS, &strings);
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
