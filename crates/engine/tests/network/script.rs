//! Tests of scripts, which replace random draws by given outcomes. The fate of a message is its delay, or the cause of its loss.

use super::messenger::*;
use crate::support::{probability, simulate};
use quorate_engine::latency::Distribution;
use quorate_engine::link::{DropCause, Transit};
use quorate_engine::script::{Fate, Script};
use quorate_engine::setup::{Link, Network, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_engine::*;
use std::sync::Arc;

/// A script that sets the fate of the message with index `number` on the link from node 0 to node 1.
fn script_with_fate(number: u32, fate: Fate) -> Arc<Script> {
    let mut script = Script::default();
    script.messages.entry((NodeId(0), NodeId(1))).or_default().insert(number, fate);
    Arc::new(script)
}

#[test]
fn a_script_sets_the_fate_of_individual_messages() {
    let commands = || (0..3).map(|index| command(index * 100 * MILLISECOND, 0, Command::Broadcast)).collect();
    let arrivals_at_node_1_ms = |script| {
        let run = run_checked(&Setup { script, ..cluster_setup(3, 2) }, 0, commands());
        received(&run).into_iter().filter(|(_, to, _)| *to == 1).map(|(at, ..)| at).collect::<Vec<_>>()
    };
    assert_eq!(arrivals_at_node_1_ms(Arc::default()), [10, 110, 210]);
    assert_eq!(arrivals_at_node_1_ms(script_with_fate(1, Ok(Transit::after(150 * MILLISECOND)))), [10, 210, 250]);
    assert_eq!(arrivals_at_node_1_ms(script_with_fate(0, Err(DropCause::Loss))), [110, 210]);
    let duplicated = Transit { copy_delay: Some(30 * MILLISECOND), ..Transit::after(MILLISECOND) };
    assert_eq!(arrivals_at_node_1_ms(script_with_fate(2, Ok(duplicated))), [10, 110, 201, 230]);
    assert_eq!(arrivals_at_node_1_ms(script_with_fate(3, Err(DropCause::Loss))), [10, 110, 210], "there is no fourth message");
}

#[test]
fn a_recorded_run_does_not_depend_on_the_seed() {
    let latency = Distribution::Lognormal { median_ns: 5 * MILLISECOND, p99_ns: 80 * MILLISECOND };
    let link = Link { loss: probability(0.2), duplication: probability(0.2), ..Link::faultless(latency) };
    let setup = Setup { network: Network::mesh(link), ..cluster_setup(4, 2) };
    let commands =
        || (0..40).map(|number| command(number * 7 * MILLISECOND, number as u32 % 4, Command::Broadcast)).collect::<Vec<_>>();
    let run = |setup: &Setup| simulate::<Messenger>(setup, &0, commands()).unwrap();
    let baseline = run(&setup);
    let recorded = run(&Setup { records: true, ..setup.clone() });
    assert_eq!(recorded.outcome.digest, baseline.outcome.digest, "recording changes nothing");
    let script = Arc::new(recorded.outcome.record.unwrap().script);
    for seed in 2..10 {
        assert_ne!(run(&Setup { seed, ..setup.clone() }).facts, baseline.facts);
        assert_eq!(run(&Setup { seed, script: script.clone(), ..setup.clone() }).facts, baseline.facts, "seed {seed}");
    }
}
