//! Undoes address space randomization where it cannot be turned off, as under Docker's default seccomp profile.
//!
//! Before the first instruction, nothing but the stack refers to the program or its loader. Both move to fixed places, and the
//! stack is built anew. An inaccessible mapping then covers all addresses at which the kernel may begin its search for free space.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use libc::*;
use linux_raw_sys::prctl::prctl_mm_map;

use super::Errno;
use super::abi::zeroed;
use super::aliases::Aliases;
use super::exec::{StartStack, Starter};
use super::mappings::{Mapping, mappings};
use super::node::Node;
use super::vdso::{self, PAGE_SIZE};

// With 32 random bits, the kernel puts a program between 0x5555… and 0x6556…, and all else above 0x6ffb….
const PROGRAM: u64 = 0x5400_0000_0000;
const HEAP: u64 = 0x5480_0000_0000;
const LOADER: u64 = 0x5500_0000_0000;
const STACK_TOP: u64 = 0x5540_0000_0000;
const COVERED_FROM: u64 = 0x6f00_0000_0000;
const ADDRESS_SPACE_END: u64 = 0x7fff_ffff_f000;
/// A program below this address is not position-independent, and so is in a fixed place already.
const FIXED_BELOW: u64 = 1 << 40;
const STACK_SIZE_AT_START: u64 = 128 << 10;
/// The strings of a portable program take a multiple of this, so that its stack does not move with the length of a variable.
const STRINGS_UNIT: usize = 32 << 10;

impl Node {
    pub(super) fn relocate(&mut self, thread: usize, stack: &mut StartStack, starter: &Starter) -> Result<(), Errno> {
        let tracee = self.threads[thread].tracee;
        let all = mappings(tracee);
        let program = self.move_object(thread, &all, stack.value(AT_ENTRY), PROGRAM)?;
        let loader =
            if stack.value(AT_BASE) == 0 { program } else { self.move_object(thread, &all, stack.value(AT_BASE), LOADER)? };

        // The strings end with the stack. The kernel leaves a random gap between them and its two other items.
        let first_string = stack.arguments.first().copied().ok_or(Errno(EINVAL))?;
        let old_top = all.iter().find(|mapping| mapping.contains(first_string)).ok_or(Errno(EFAULT))?.end;
        let mut strings = tracee.read_all::<u8>(first_string, (old_top - first_string) as usize)?;
        if let Some(aliases) = &self.aliases {
            strings = disguise_strings(&strings, stack, aliases, starter);
        }
        let items = [tracee.read::<[u8; 16]>(stack.value(AT_RANDOM))?, *b"x86_64\0\0\0\0\0\0\0\0\0\0"];
        let strings_at = STACK_TOP - strings.len() as u64;
        let shift = strings_at.wrapping_sub(first_string);
        let items_at = (strings_at & !15) - 32;
        stack.arguments.iter_mut().chain(&mut stack.environment).for_each(|pointer| *pointer = pointer.wrapping_add(shift));
        for [key, value] in &mut stack.auxiliary {
            match *key {
                AT_PHDR | AT_ENTRY => *value = value.wrapping_add(program),
                AT_BASE if *value != 0 => *value = value.wrapping_add(loader),
                AT_EXECFN => *value = value.wrapping_add(shift),
                AT_RANDOM => *value = items_at,
                AT_PLATFORM => *value = items_at + 16,
                _ => {}
            }
        }
        let pointer = (items_at - 8 * stack.words().len() as u64) & !15;
        let bottom = (pointer - STACK_SIZE_AT_START) & !(PAGE_SIZE - 1);
        self.map_anonymous(thread, bottom, STACK_TOP - bottom, PROT_READ | PROT_WRITE, MAP_FIXED | MAP_GROWSDOWN)?;
        tracee.write_all(strings_at, &strings)?;
        tracee.write(items_at, items)?;
        let registers = &mut self.threads[thread].registers;
        (registers.rip, registers.rsp) = (registers.rip.wrapping_add(loader), pointer);

        // prctl(2): PR_SET_MM_MAP sets all addresses at once. The auxiliary vector stays, and with -1 so does the executable.
        let (entry, end) = (stack.value(AT_ENTRY), stack.value(AT_EXECFN));
        let environment = stack.environment.first().copied().unwrap_or(end);
        let mut map = prctl_mm_map { start_brk: HEAP, brk: HEAP, start_stack: pointer, exe_fd: u32::MAX, ..zeroed() };
        (map.start_code, map.end_code, map.start_data, map.end_data) = (entry, entry + 1, entry, entry);
        (map.arg_start, map.arg_end, map.env_start, map.env_end) = (strings_at, environment, environment, end);
        tracee.write(vdso::SCRATCH, map)?;
        self.inject(thread, SYS_prctl, &[PR_SET_MM as u64, PR_SET_MM_MAP as u64, vdso::SCRATCH, size_of_val(&map) as u64, 0])?;
        self.cover(thread)
    }

    /// Moves the mappings of the file at an address, with its zeroed data. Returns the distance.
    fn move_object(&mut self, thread: usize, all: &[Mapping], address: u64, target: u64) -> Result<u64, Errno> {
        if address < FIXED_BELOW {
            return Ok(0);
        }
        let file = &all.iter().find(|mapping| mapping.contains(address)).ok_or(Errno(EFAULT))?.name;
        let mut parts: Vec<&Mapping> = Vec::new();
        for mapping in all {
            if mapping.name == *file
                || mapping.inode == 0
                    && !mapping.name.starts_with("[v")
                    && parts.last().is_some_and(|last| last.end == mapping.start)
            {
                parts.push(mapping);
            }
        }
        let shift = target.wrapping_sub(parts[0].start);
        for part in parts {
            let (size, flags) = (part.end - part.start, (MREMAP_MAYMOVE | MREMAP_FIXED) as u64);
            self.inject(thread, SYS_mremap, &[part.start, size, size, flags, part.start.wrapping_add(shift)])?;
        }
        Ok(shift)
    }

    /// Covers the top of the address space, except what is in use. The old stack and the kernel's vDSO vanish.
    fn cover(&mut self, thread: usize) -> Result<(), Errno> {
        for (start, end) in [(COVERED_FROM, vdso::ADDRESS), (vdso::ADDRESS + vdso::SIZE, ADDRESS_SPACE_END)] {
            self.map_anonymous(thread, start, end - start, PROT_NONE, MAP_FIXED)?;
        }
        Ok(())
    }
}

/// Replaces the real paths among the strings of a stack. The first string keeps its address, and the pointers to the others move.
fn disguise_strings(strings: &[u8], stack: &mut StartStack, aliases: &Aliases, starter: &Starter) -> Vec<u8> {
    let (start, mut disguised) = (stack.arguments[0], Vec::new());
    let string_at = |pointer: u64| strings[(pointer - start) as usize..].split(|byte| *byte == 0).next().unwrap_or_default();
    // execve(2): the interpreter of a script gets this path as an argument.
    let executed = string_at(stack.value(AT_EXECFN));
    let named = match starter {
        Starter::Program { path } if !path.is_empty() => path,
        _ => executed,
    };
    let named = Path::new(OsStr::from_bytes(named));
    let alias = aliases.installations.as_ref().and_then(|installations| installations.started_as(named));
    let file_name = stack.auxiliary.iter_mut().filter(|[key, _]| *key == AT_EXECFN).map(|[_, pointer]| pointer);
    for pointer in stack.arguments.iter_mut().chain(&mut stack.environment).chain(file_name) {
        let string = string_at(std::mem::replace(pointer, start + disguised.len() as u64));
        // A runtime looks for its libraries around its first argument, and would find none around a link on the fixed `PATH`.
        let is_own_name = disguised.is_empty() && named.ends_with(OsStr::from_bytes(string));
        match (starter, &alias) {
            (_, Some(alias)) if string == executed || is_own_name => disguised.extend(alias.as_os_str().as_bytes()),
            (Starter::Supervisor, _) => disguised.extend(aliases.shown_in(string)),
            (Starter::Program { path }, _) if string == executed && !path.is_empty() => disguised.extend(path),
            (Starter::Program { .. }, _) => disguised.extend(string),
        }
        disguised.push(0);
    }
    disguised.resize((disguised.len() + size_of::<u64>()).next_multiple_of(STRINGS_UNIT), 0);
    disguised
}
