//! Tests of the supervisor.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::time::Duration;

use quorate_effort::{effort, sample};
use quorate_host::{Clocks, CountingLoops, Ending, Launch, Next};

use crate::driver::{Driver, MS, SECOND, check_kill_of, exited, launch};
use crate::programs::myself;
use crate::{Named, named};

pub(crate) const ALL: &[Named] = named![
    a_seed_repeats,
    seeds_differ_in_everything,
    a_race_is_found_and_requests_stay_fast,
    timers_locks_and_signals_wait_in_virtual_time,
    a_jump_of_the_wall_clock_leaves_sleeps_alone,
    spinning_is_cheap,
    a_call_costs_one_injection_and_waiting_none,
    shortcuts_give_the_answers_of_linux,
    a_main_thread_can_end_without_a_stop,
    an_endless_loop_is_stuck,
    a_loop_lets_others_end_it,
    endings_are_described,
    children_pipes_and_exec_work,
    a_shell_script_can_launch_the_program,
    a_named_pipe_waits_for_its_other_end,
    a_child_process_can_start_threads,
    files_have_the_times_of_linux,
    a_child_stops_and_continues,
    large_input_and_output_pass,
    the_output_of_a_slice_is_bounded,
    each_input_is_an_edge,
    the_network_and_other_processes_are_out_of_reach,
    nothing_survives,
    a_failed_start_has_the_error_of_execve,
    containers_work_or_get_a_reason,
];

impl Driver {
    /// Runs the program to a successful end, and returns its output.
    #[track_caller]
    fn finish(&mut self) -> String {
        assert_eq!(self.run_for(600 * SECOND), exited(0), "{}", String::from_utf8_lossy(&self.errors));
        self.text()
    }
}

fn start_with(program: &str, seed: u64, change: impl FnOnce(&mut Launch)) -> Driver {
    let (mut launch, folder) = launch(program, seed);
    change(&mut launch);
    Driver::new(quorate_host::start_supervised(&launch, &Default::default()).unwrap(), folder)
}

fn start(program: &str, seed: u64) -> Driver {
    start_with(program, seed, |_| {})
}

/// The script gets the program as `$0`.
fn in_shell(launch: &mut Launch, script: &str) {
    launch.arguments = vec!["-c".into(), script.into(), launch.program.clone().into()];
    launch.program = "/bin/sh".into();
}

fn run_alone(program: &str) {
    assert!(myself(program).status().unwrap().success());
}

pub(crate) fn a_seed_repeats() {
    for seed in 0..effort(1, 4) {
        let observe = || {
            let mut driver = start("observe", seed);
            (driver.finish(), driver.slices)
        };
        let first = observe();
        (0..4).for_each(|_| assert_eq!(observe(), first));
    }
}

fn seeds_differ_in_everything() {
    let (one, other) = (start("observe", 1).finish(), start("observe", 2).finish());
    assert_eq!(one.lines().count(), 11);
    one.lines().zip(other.lines()).for_each(|(one, other)| assert_ne!(one, other));
}

fn a_race_is_found_and_requests_stay_fast() {
    const REQUESTS: usize = 500;
    let loses_an_update = |seed| {
        let mut driver = start("race", seed);
        driver.run_for(10 * MS);
        let mut fast = 0;
        for _ in 0..REQUESTS {
            let before = driver.output.len();
            driver.process.write(b"\n");
            driver.run_for(MS / 4);
            fast += usize::from(driver.output.len() > before);
            driver.run_for(3 * MS / 4);
        }
        assert!(fast > REQUESTS * 3 / 4, "{fast}");
        driver.lines(REQUESTS).iter().collect::<BTreeSet<_>>().len() < REQUESTS
    };
    assert!((0..5).any(loses_an_update));
}

fn a_call_costs_one_injection_and_waiting_none() {
    let before = quorate_host::stop_count();
    start("idle_waiters", 1).finish();
    // Each round has a stop for each of its calls, and one more for each of the two that move bytes. The rest is the program's start.
    let stops = quorate_host::stop_count() - before;
    assert!((5_000..5_500).contains(&stops), "{stops}");
}

fn shortcuts_give_the_answers_of_linux() {
    for program in ["renumbered_members", "file_status"] {
        run_alone(program);
        start(program, 1).finish();
    }
}

fn a_main_thread_can_end_without_a_stop() {
    // A kernel without 32-bit calls sends SIGSEGV.
    let endings = [libc::SIGSYS, libc::SIGSEGV].map(|signal| Next::Ended(Ending::Killed(signal)));
    let end = start("sudden_end", 1).run_for(SECOND);
    assert!(endings.contains(&end), "{end:?}");
}

fn timers_locks_and_signals_wait_in_virtual_time() {
    for seed in 0..4 {
        start("timers", seed).finish();
        start("lock_and_wait", seed).finish();
        start("signal_descriptor", seed).finish();
    }
}

fn a_jump_of_the_wall_clock_leaves_sleeps_alone() {
    let mut driver = start("wall_clock", 0);
    driver.run_for(SECOND);
    driver.wall_jump = -3600 * SECOND.cast_signed();
    assert_eq!(driver.finish(), "1735689600\n1735686010\n");
}

fn files_have_the_times_of_linux() {
    start("file_times", 0).finish();
}

fn a_child_stops_and_continues() {
    (0..4).for_each(|seed| drop(start("job_control", seed).finish()));
}

fn spinning_is_cheap() {
    let mut driver = start("spin", 0);
    driver.finish();
    assert!(driver.slices.len() < 3000, "{}", driver.slices.len());
}

/// Runs a program until it ends and no further attempt would differ. Also returns the number of attempts.
fn run_with_loops(program: &str, limit_ms: u64) -> (Driver, Next, usize) {
    let loops = CountingLoops::default();
    let attempt = |number| {
        let mut driver = start_with(program, 1, |launch| launch.compute_limit = Duration::from_millis(limit_ms));
        driver.process.share_loops(&loops);
        let next = driver.run_for(SECOND);
        (!loops.take_news()).then_some((driver, next, number))
    };
    (1..10).find_map(attempt).unwrap()
}

fn an_endless_loop_is_stuck() {
    for program in sample(1, ["endless", "endless_count", "endless_with_calls"]) {
        let (driver, next, _) = run_with_loops(program, 100);
        assert_eq!(next, Next::Stuck);
        assert!(driver.process.spinner().unwrap().program.starts_with("programs-"));
    }
}

fn a_loop_lets_others_end_it() {
    for (program, limit_ms, attempts) in sample(1, [("spin_for_others", 20_000, 1), ("count_for_others", 200, 3)]) {
        let observe = || {
            let (driver, next, count) = run_with_loops(program, limit_ms);
            assert_eq!((next, count), (exited(0), attempts), "{program}");
            (driver.text(), driver.slices)
        };
        assert_eq!(observe(), observe(), "{program}");
    }
    start_with("spin_with_signals", 1, |launch| launch.compute_limit = Duration::from_millis(100)).finish();
    start("compute_beside_others", 1).finish();
}

fn endings_are_described() {
    assert_eq!(start("fail", 0).run_for(SECOND), exited(3));
    assert_eq!(start("crash", 0).run_for(SECOND), Next::Ended(Ending::Killed(libc::SIGABRT)));
    assert_eq!(start("orphaned_threads", 0).finish(), "alone\n");
}

fn children_pipes_and_exec_work() {
    for seed in 0..4 {
        let mut driver = start("pipes", seed);
        assert_eq!(driver.run_for(SECOND), exited(3), "{}", String::from_utf8_lossy(&driver.errors));
        assert_eq!(driver.text(), "last words");
    }
}

fn a_shell_script_can_launch_the_program() {
    for script in ["exec \"$0\"", "\"$0\"; exit", "name=$(echo \"$0\" | \"$0\"); \"$name\" | \"$name\""] {
        let mut driver = start_with("echo", 0, |launch| in_shell(launch, script));
        driver.process.write(b"hello\n");
        assert_eq!((driver.run_for(SECOND), driver.text()), (Next::Waits, "hello\n".to_string()));
    }
}

fn a_named_pipe_waits_for_its_other_end() {
    start("named_pipe", 0).finish();
}

/// A new thread may stop before its creator does.
fn a_child_process_can_start_threads() {
    for seed in 0..8 {
        start_with("observe", seed, |launch| in_shell(launch, "\"$0\"; exit")).finish();
    }
}

fn large_input_and_output_pass() {
    let line = "x".repeat(10 << 20) + "\n";
    let mut driver = start("echo", 0);
    driver.process.write(line.as_bytes());
    assert_eq!((driver.run_for(SECOND), driver.backlog), (Next::Waits, 0));
    assert!(driver.output == line.as_bytes());

    let mut driver = start("deaf", 0);
    driver.process.write(line.as_bytes());
    driver.run_for(SECOND);
    assert_eq!(driver.backlog, line.len() - (64 << 10));
}

fn the_output_of_a_slice_is_bounded() {
    let mut driver = start("flood", 0);
    driver.run_for(MS);
    let slice = driver.process.run(Clocks { monotonic: driver.now, wall: 0 }).unwrap();
    assert!((1..1 << 20).contains(&slice.output.len()) && slice.next == Next::Busy);
}

fn each_input_is_an_edge() {
    let mut driver = start("edges", 0);
    for input in ["a", "bc", "def"] {
        driver.process.write(input.as_bytes());
        assert_eq!(driver.run_for(SECOND), Next::Waits);
    }
    assert_eq!(driver.text(), "1\n2\n3\n");
}

fn the_network_and_other_processes_are_out_of_reach() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("socket");
    let (tcp, unix) = (TcpListener::bind("127.0.0.1:0").unwrap(), UnixListener::bind(&path).unwrap());
    let arguments = vec![tcp.local_addr().unwrap().to_string().into(), path.into(), std::process::id().to_string().into()];
    start_with("trespass", 0, |launch| launch.arguments = arguments).finish();
    tcp.set_nonblocking(true).unwrap();
    unix.set_nonblocking(true).unwrap();
    assert_eq!(tcp.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    assert_eq!(unix.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

fn nothing_survives() {
    let lock = tempfile::NamedTempFile::new().unwrap();
    let mut driver = start_with("daemon", 0, |launch| launch.arguments.push(lock.path().into()));
    driver.lines(1);
    assert!(lock.as_file().try_lock().is_err());
    drop(driver);
    lock.as_file().try_lock().unwrap();
    check_kill_of("host_daemon");
    run_alone("host_many");
}

fn a_failed_start_has_the_error_of_execve() {
    let (mut launch, folder) = launch("", 0);
    launch.program = folder.path().join("program");
    let kind = || quorate_host::start_supervised(&launch, &Default::default()).err().unwrap().kind();
    assert_eq!(kind(), ErrorKind::NotFound);
    std::fs::write(&launch.program, "").unwrap();
    assert_eq!(kind(), ErrorKind::PermissionDenied);
}

fn containers_work_or_get_a_reason() {
    assert_eq!(quorate_host::check_supervisor(), Ok(()));
    run_alone("host_in_container");
    run_alone("check_without_ptrace");
}
