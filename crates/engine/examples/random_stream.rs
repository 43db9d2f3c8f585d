//! Writes the engine's raw random numbers to standard output, for the statistical tests of `scripts/dieharder`.
//!
//! Usage: `random_stream ORDER [SEED]`. A random number is a function of a seed, a node, a counter and a lane (the index of a
//! derived value). ORDER selects which of these changes fastest. This example is the only code in the crate that does I/O.

use std::io::{self, Write};
use std::process::ExitCode;

use quorate_engine::random::{Purpose, RandomStreams, StreamKey, lane};

const USAGE: &str = "usage: random_stream nodes|counters|lanes|lanes-of-nodes|seeds [SEED]";
/// The number of values per write. Large enough that the cost of the system call does not matter.
const BATCH_SIZE: usize = 8_192;

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let order = arguments.next().unwrap_or_default();
    let seed = match arguments.next().unwrap_or_else(|| "1".to_owned()).parse() {
        Ok(seed) => seed,
        Err(_) => return usage_error(),
    };
    let key = RandomStreams::from_seed(seed).stream(Purpose::Network);
    match order.as_str() {
        "nodes" => write_all((0..).flat_map(|counter| (0..1_000).map(move |node| key.draw(node, counter)))),
        "counters" => write_all((0..).flat_map(|node| (0..=u32::MAX).map(move |counter| key.draw(node, counter)))),
        "lanes" => write_all((0..).flat_map(|counter| with_lanes(key, 0, counter))),
        "lanes-of-nodes" => write_all((0..).flat_map(|counter| (0..1_000).flat_map(move |node| with_lanes(key, node, counter)))),
        "seeds" => write_all((seed..).map(|seed| RandomStreams::from_seed(seed).stream(Purpose::Network).draw(0, 0))),
        _ => usage_error(),
    }
}

/// A draw followed by its first four lanes, which is how the network uses a draw for one message.
fn with_lanes(key: StreamKey, node: u32, counter: u32) -> impl Iterator<Item = u64> {
    let draw = key.draw(node, counter);
    std::iter::once(draw).chain((0..4).map(move |number| lane(draw, number)))
}

fn usage_error() -> ExitCode {
    eprintln!("{USAGE}");
    ExitCode::from(2)
}

/// Writes the draws in little-endian order, so that the stream is the same on every machine. Stops when the pipe closes.
fn write_all(mut draws: impl Iterator<Item = u64>) -> ExitCode {
    let mut output = io::stdout().lock();
    let mut batch = Vec::with_capacity(BATCH_SIZE * 8);
    loop {
        batch.clear();
        draws.by_ref().take(BATCH_SIZE).for_each(|draw| batch.extend_from_slice(&draw.to_le_bytes()));
        if batch.is_empty() || output.write_all(&batch).is_err() {
            return ExitCode::SUCCESS;
        }
    }
}
