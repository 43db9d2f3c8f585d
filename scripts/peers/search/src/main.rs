//! Searches a model breadth-first on one thread, and prints the number of states.

mod model;
mod on_quorate;
mod on_stateright;
mod paxos;
mod raft;

use model::{Config, Node};

const USAGE: &str = "usage: search quorate|quorate-reduced|stateright paxos|raft LIMIT LIMIT";

fn search<N: Node>(checker: &str, config: Config) -> u64 {
    match checker {
        "quorate" => on_quorate::search::<N>(config, false),
        "quorate-reduced" => on_quorate::search::<N>(config, true),
        "stateright" => on_stateright::search::<N>(config),
        _ => panic!("{USAGE}"),
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [checker, model, first_limit, second_limit] = &arguments[..] else { panic!("{USAGE}") };
    let config = Config { limits: [first_limit, second_limit].map(|limit| limit.parse().expect(USAGE)) };
    let states = match model.as_str() {
        "paxos" => search::<paxos::Paxos>(checker, config),
        "raft" => search::<raft::Raft>(checker, config),
        _ => panic!("{USAGE}"),
    };
    println!("{states}");
}
