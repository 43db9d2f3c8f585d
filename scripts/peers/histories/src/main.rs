//! Reads a history from standard input, and prints its verdict, the processor seconds of the check, and the evidence.
//! The argument `--no-evidence` asks only for the verdict.

use quorate_check::budget::Budget;
use quorate_check::history::read::Reader;
use quorate_check::linearizable;
use std::io::BufRead;

const BYTES_MAX: u64 = 1 << 30;

fn main() {
    let mut reader = Reader::new(None, BYTES_MAX);
    for line in std::io::stdin().lock().lines() {
        let line = line.expect("standard input must be text") + "\n";
        reader.line(line.as_bytes()).expect("each line must be well-formed");
    }
    let history = reader.finish().expect("the history must be well-formed");
    let mut budget = Budget::new(u64::MAX, BYTES_MAX);
    let start = cpu_time::ProcessTime::now();
    let verdict = match std::env::args().any(|argument| argument == "--no-evidence") {
        true => linearizable::decide(&history, &mut budget),
        false => linearizable::judge(&history, &mut budget).verdict,
    };
    println!("{} {}\n{}", verdict.name(), start.elapsed().as_secs_f64(), verdict.evidence());
}
