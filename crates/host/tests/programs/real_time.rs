//! Tests of the host that runs in real time.

use std::time::Instant;

use crate::driver::{Driver, MS, SECOND, exited, launch};
use crate::{Named, named};

pub(crate) const ALL: &[Named] = named![
    real_time_passes_a_large_line,
    real_time_reports_the_end_with_the_last_output,
    real_time_counts_the_backlog_and_waits,
    real_time_reports_a_missing_program,
    real_time_leaves_no_process,
];

fn real_time_passes_a_large_line() {
    let line = "x".repeat(1 << 20);
    let mut driver = Driver::in_real_time("echo");
    driver.process.write(format!("{line}\nend\n").as_bytes());
    assert!(driver.lines(2) == [&line, "end"]);
}

fn real_time_reports_the_end_with_the_last_output() {
    let mut driver = Driver::in_real_time("fail");
    assert_eq!(driver.run_for(600 * SECOND), exited(3));
    assert_eq!((&driver.output[..], &driver.errors[..]), (&b"last words"[..], &b"reason"[..]));
}

fn real_time_counts_the_backlog_and_waits() {
    let began = Instant::now();
    let mut driver = Driver::in_real_time("deaf");
    driver.process.write(&vec![0; 8 << 20]);
    driver.run_for(20 * MS);
    assert!(began.elapsed().as_millis() >= 20);
    assert!(driver.backlog > 6 << 20);
}

fn real_time_reports_a_missing_program() {
    let (mut launch, folder) = launch("", 0);
    launch.program = folder.path().join("missing");
    let error = quorate_host::start_in_real_time(&launch, Instant::now()).err().unwrap();
    assert_eq!(error.kind(), std::io::ErrorKind::NotFound);
}

fn real_time_leaves_no_process() {
    let lock = tempfile::NamedTempFile::new().unwrap();
    let (mut launch, folder) = launch(if cfg!(unix) { "family" } else { "holder" }, 0);
    launch.arguments.push(lock.path().into());
    let mut driver = Driver::new(quorate_host::start_in_real_time(&launch, Instant::now()).unwrap(), folder);
    driver.lines(1);
    assert!(lock.as_file().try_lock().is_err());
    drop(driver);
    crate::driver::assert_released(lock.as_file());
    #[cfg(unix)]
    crate::driver::check_kill_of("host_family_in_real_time");
}
