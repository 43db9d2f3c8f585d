//! Prepares a newly loaded program before its first instruction.

use libc::*;

use super::Errno;
use super::node::Node;
use super::vdso::{self, PAGE_SIZE};

impl Node {
    pub(super) fn prepare_program(&mut self, thread: usize) {
        const CODE_SEGMENT_64: u64 = 0x33;
        if self.threads[thread].registers.cs != CODE_SEGMENT_64 {
            self.unsupported("is a 32-bit program");
        } else if let Err(Errno(number)) = self.map_vdso(thread).and_then(|()| self.seed_program(thread)) {
            self.unsupported(format!("cannot be given a virtual clock: {}", std::io::Error::from_raw_os_error(number)));
        }
    }

    /// The stub is not mapped yet, so a copy briefly replaces the program's first instructions.
    fn map_vdso(&mut self, thread: usize) -> Result<(), Errno> {
        let (tracee, registers) = (self.threads[thread].tracee, self.threads[thread].registers);
        let (entry, path) = (registers.rip, registers.rsp - 64);
        let stub = vdso::stub_words();
        let original = [tracee.patch(entry, stub[0]), tracee.patch(entry + 8, stub[1])];
        tracee.write_all(path, self.vdso.path().as_bytes())?;
        let file = self.inject_at(entry, thread, SYS_open, &[path, O_RDWR as u64])? as u64;
        // The real ids in the path must not stay behind in the stack.
        tracee.write(path, [0_u8; 64])?;
        let (protection, flags) = ((PROT_READ | PROT_WRITE | PROT_EXEC) as u64, (MAP_SHARED | MAP_FIXED) as u64);
        self.inject_at(entry, thread, SYS_mmap, &[vdso::ADDRESS, vdso::SIZE, protection, flags, file, 0])?;
        tracee.patch(entry, original[0]);
        tracee.patch(entry + 8, original[1]);
        self.inject(thread, SYS_close, &[file]).map(drop)
    }

    fn seed_program(&mut self, thread: usize) -> Result<(), Errno> {
        let (tracee, stack) = (self.threads[thread].tracee, self.threads[thread].registers.rsp);
        // The stack holds the count of arguments, two lists that end in null, and then the auxiliary vector.
        let mut address = stack + 8 * (tracee.read::<u64>(stack)? + 2);
        while tracee.read::<u64>(address)? != 0 {
            address += 8;
        }
        address += 8;
        loop {
            match tracee.read::<[u64; 2]>(address)? {
                [AT_NULL, _] => break,
                [AT_SYSINFO_EHDR, _] => tracee.write(address + 8, vdso::ADDRESS)?,
                [AT_RANDOM, bytes] => tracee.write_all(bytes, &self.entropy.bytes(16))?,
                _ => {}
            }
            address += 16;
        }
        // A gap moves all later mappings.
        let gap = PAGE_SIZE * self.entropy.within(1..1 << 16);
        let flags = (MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE) as u64;
        self.inject(thread, SYS_mmap, &[0, gap, PROT_NONE as u64, flags, u64::MAX, 0]).map(drop)
    }
}
