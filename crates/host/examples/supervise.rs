//! Runs a program alone in virtual time, until it ends or waits for more input than standard input held.
//!
//! `cargo run -p quorate-host --example supervise -- SEED /path/to/program ARGUMENTS < input`
//!
//! Each line of the input arrives 1 ms after the one before. With `QUORATE_LOG_CALLS=1`, standard error shows the system calls.

use std::error::Error;
use std::io::{BufRead, Write, stderr, stdin, stdout};
use std::time::Duration;

use quorate_host::{Clocks, Launch, Next};

const LINE_INTERVAL_NS: u64 = 1_000_000;
const TIME_LIMIT_NS: u64 = 60_000_000_000;

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args_os().skip(1);
    let (Some(seed), Some(program)) = (arguments.next(), arguments.next()) else {
        return Err("usage: supervise SEED PROGRAM [ARGUMENTS]".into());
    };
    let launch = Launch {
        program: program.into(),
        arguments: arguments.collect(),
        environment: std::env::vars_os().filter(|(key, _)| key == "PATH" || key == "HOME").collect(),
        folder: std::env::current_dir()?,
        seed: seed.to_string_lossy().parse()?,
        compute_limit: Duration::from_secs(5),
    };
    let mut process = quorate_host::start_supervised(&launch, &Default::default())?;
    let mut lines = stdin().lock().lines().peekable();
    let (mut now, mut next_line) = (0, 0);
    loop {
        if now >= next_line
            && let Some(line) = lines.next()
        {
            process.write((line? + "\n").as_bytes());
            next_line += LINE_INTERVAL_NS;
        }
        let slice = process.run(Clocks { monotonic: now, wall: now.cast_signed() })?;
        stdout().write_all(&slice.output)?;
        stderr().write_all(&slice.errors)?;
        let input_at = lines.peek().map_or(u64::MAX, |_| next_line.max(slice.until));
        now = match slice.next {
            Next::Busy => slice.until,
            Next::Sleeps(until) => until.min(input_at),
            Next::Waits => input_at,
            _ => u64::MAX,
        };
        if now > TIME_LIMIT_NS {
            eprintln!("{:?} at {} ns", slice.next, slice.until);
            return Ok(());
        }
    }
}
