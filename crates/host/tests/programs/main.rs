//! Runs small programs under both hosts. This binary is also each of the programs, when `TEST_PROGRAM` names one.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "the programs use real clocks, threads and hash seeds")]

mod driver;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux_programs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod machine_programs;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod machines;
mod programs;
mod real_time;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod supervised;

use libtest_mimic::{Arguments, Trial};
use std::process::ExitCode;

type Named = (&'static str, fn());

/// Lists functions with their names.
macro_rules! named {
    ($($function:ident),* $(,)?) => { &[$((stringify!($function), $function)),*] };
}
use named;

fn main() -> ExitCode {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    let (programs, tests) = (
        [programs::ALL, linux_programs::ALL, machine_programs::ALL].concat(),
        [real_time::ALL, supervised::ALL, machines::ALL].concat(),
    );
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    let (programs, tests) = (programs::ALL, real_time::ALL);
    if let Ok(wanted) = std::env::var("TEST_PROGRAM") {
        programs.iter().find(|(name, _)| *name == wanted).expect("a known program").1();
        return ExitCode::SUCCESS;
    }
    let mut arguments = Arguments::from_args();
    // All tests run at once, as the simulations of several seeds do.
    arguments.test_threads.get_or_insert(tests.len());
    let trial = |&(name, test): &Named| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
    };
    libtest_mimic::run(&arguments, tests.iter().map(trial).collect()).exit_code()
}
