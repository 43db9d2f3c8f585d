//! Ends the command with a message before it uses so much memory that the system would kill it.

use crate::terminal::CliError;
use quorate_harness::registry::Registry;
use quorate_scenario::plan::Plan;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, Once};
use std::time::Duration;
use sysinfo::{Pid, ProcessRefreshKind, ProcessesToUpdate, System};

/// A process cannot touch more than about 100 MB of new memory between two measurements.
const MEASUREMENT_INTERVAL: Duration = Duration::from_millis(25);

/// The value of `--memory-limit`, or 0 for the default.
static CHOSEN_LIMIT: AtomicU64 = AtomicU64::new(0);

/// Four fifths of the memory of the machine or container.
static DEFAULT_LIMIT: LazyLock<u64> = LazyLock::new(|| {
    let Ok(mut system) = System::new() else { return u64::MAX };
    system.refresh_memory();
    let container = system.cgroup_limits().map(|limits| limits.total_memory);
    container.into_iter().chain([system.total_memory()]).filter(|bytes| *bytes > 0).min().unwrap_or(u64::MAX) / 5 * 4
});

fn limit() -> u64 {
    Some(CHOSEN_LIMIT.load(Ordering::Relaxed)).filter(|bytes| *bytes > 0).unwrap_or_else(|| *DEFAULT_LIMIT)
}

/// Measures the resident memory of this process and of its workers in Python.
#[derive(Default)]
pub(crate) struct Gauge(Option<System>);

impl Gauge {
    /// 0 if the system does not tell.
    fn resident_bytes(&mut self) -> u64 {
        let Ok(pid) = sysinfo::get_current_pid() else { return 0 };
        let memory_only = ProcessRefreshKind::nothing().without_tasks().with_memory();
        let ids: Vec<Pid> = quorate_python::process::worker_ids().into_iter().map(Pid::from_u32).chain([pid]).collect();
        // The system keeps a file open for each process that it has seen.
        if self.0.as_ref().is_none_or(|system| system.processes().keys().any(|known| !ids.contains(known))) {
            self.0 = System::new().ok();
        }
        let Some(system) = &mut self.0 else { return 0 };
        system.refresh_processes_specifics(ProcessesToUpdate::Some(&ids), true, memory_only);
        system.processes().values().map(|process| process.memory()).sum()
    }

    /// Whether so much memory is in use that the growth of one large table could exceed the limit.
    pub(crate) fn is_scarce(&mut self) -> bool {
        self.resident_bytes() > limit() / 2
    }
}

/// Starts a thread that ends the process once its resident memory exceeds the limit. A thread works with any allocator, and costs
/// the runs nothing.
pub(crate) fn enforce_limit(chosen_limit: Option<u64>) {
    static WATCHER: Once = Once::new();
    CHOSEN_LIMIT.store(chosen_limit.map_or(0, |bytes| bytes.max(1)), Ordering::Relaxed);
    // If the thread cannot start, the worker threads cannot either, and they report it.
    WATCHER.call_once(|| drop(std::thread::Builder::new().name("memory".to_string()).spawn(watch)));
}

fn watch() {
    let mut gauge = Gauge::default();
    loop {
        std::thread::sleep(MEASUREMENT_INTERVAL);
        if gauge.resident_bytes() > limit() && !quorate_python::embedded::end_embedded_workers() {
            // Only the main thread could return that status.
            _ = CliError::System(format!(
                "out of memory: the command needs more than the limit of {}; use fewer nodes, operations or --threads, or raise \
                 --memory-limit",
                megabytes(limit().into())
            ))
            .report();
            std::process::exit(4);
        }
    }
}

/// Fails if the nodes of a scenario alone would exceed the memory limit or the limit of `ulimit -v`.
pub(crate) fn check_nodes(registry: &Registry, plan: &Plan) -> Result<(), CliError> {
    /// Smaller scenarios skip the system calls.
    const UNCHECKED_BYTES_MAX: u128 = 50_000_000;
    let footprint = registry.footprint(plan.protocol.0);
    let needed = footprint.bytes(plan.nodes.into());
    if needed <= UNCHECKED_BYTES_MAX {
        return Ok(());
    }
    #[cfg(unix)]
    let available = rustix::process::getrlimit(rustix::process::Resource::As).current.unwrap_or(u64::MAX).min(limit());
    #[cfg(not(unix))]
    let available = limit();
    if needed <= available.into() {
        return Ok(());
    }
    Err(CliError::Input(format!(
        "{} nodes of {} need about {}, but the memory is limited to {}; use at most {} nodes, or raise --memory-limit or ulimit -v",
        plan.nodes,
        plan.protocol.name,
        megabytes(needed),
        megabytes(available.into()),
        footprint.nodes_within(available)
    )))
}

fn megabytes(bytes: u128) -> String {
    format!("{} MB", bytes / 1_000_000)
}
