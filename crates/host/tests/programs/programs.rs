//! Programs that run on every system.

use std::fs::File;
use std::io::{self, BufRead, Write};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use quorate_host::{Launch, Process};

use crate::driver::{Driver, launch};
use crate::{Named, named};

pub(crate) const ALL: &[Named] = named![echo, deaf, fail, family, holder, host_family_in_real_time];

fn echo() {
    io::stdin().lock().lines().for_each(|line| println!("{}", line.unwrap()));
}

fn deaf() {
    std::thread::sleep(Duration::from_secs(3600));
}

fn fail() {
    print!("last words");
    eprint!("reason");
    io::stdout().flush().unwrap();
    std::process::exit(3);
}

pub(crate) fn myself(program: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.env("TEST_PROGRAM", program).args(std::env::args_os().skip(1));
    command
}

/// Starts a child that holds a lock on the file in the first argument.
fn family() {
    myself("holder").stdin(Stdio::null()).status().unwrap();
}

pub(crate) fn holder() {
    let file = File::open(std::env::args_os().nth(1).unwrap()).unwrap();
    file.lock_shared().unwrap();
    println!("locked");
    deaf();
}

/// Hosts a program until it holds its lock, prints its folder, and waits to be killed.
pub(crate) fn host(program: &str, start: impl Fn(&Launch) -> io::Result<Box<dyn Process>>) {
    let (mut launch, folder) = launch(program, 1);
    launch.arguments.extend(std::env::args_os().skip(1));
    let mut driver = Driver::new(start(&launch).unwrap(), folder);
    driver.lines(1);
    println!("{}", launch.folder.display());
    echo();
}

fn host_family_in_real_time() {
    host("family", |launch| quorate_host::start_in_real_time(launch, Instant::now()));
}
