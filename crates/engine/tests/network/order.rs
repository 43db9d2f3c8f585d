//! Tests of links that keep the order of messages.

use super::messenger::*;
use crate::support::{constant_ms, probability};
use quorate_engine::exploration::SearchBounds;
use quorate_engine::explore::explore;
use quorate_engine::latency::Distribution;
use quorate_engine::setup::{Reordering, Settings, Setup};
use quorate_engine::time::MILLISECOND;
use quorate_engine::{NodeId, Time};

/// Sends 200 messages over a link with jitter, late messages and duplicates. Returns their arrivals as (time, number).
fn arrivals(seed: u64, settings: Settings) -> Vec<(Time, u32)> {
    let mut setup = Setup { seed, settings, ..cluster_setup(2, 10) };
    let link = &mut setup.network.links[0];
    link.latency = Distribution::Exponential { mean_ns: 5 * MILLISECOND };
    link.reordering = Some(Reordering { probability: probability(0.05), extra: constant_ms(30).into() });
    link.duplication = probability(if seed.is_multiple_of(2) { 0.0 } else { 0.1 });
    let run = run_checked(&setup, 0, (0..200).map(|at_ms| send(at_ms, 0, 1)).collect());
    let arrival = |(at, _, event): &(Time, NodeId, Event)| match event {
        Event::Received { number, .. } => Some((*at, *number)),
        Event::ClocksRead { .. } => None,
    };
    run.facts.iter().filter_map(arrival).collect()
}

fn with_plain_class(is_ordered: bool) -> Settings {
    Settings { ordered_classes: [("plain".to_string(), is_ordered)].into(), ..Settings::default() }
}

#[test]
fn a_message_arrives_when_it_and_all_earlier_ones_would_have() {
    for seed in (0..20).step_by(2) {
        let mut expected = arrivals(seed, Settings::default());
        assert!(!expected.is_sorted_by_key(|(_, number)| *number), "seed {seed} reorders nothing");
        expected.sort_by_key(|(_, number)| *number);
        (1..expected.len()).for_each(|index| expected[index].0 = expected[index].0.max(expected[index - 1].0));
        assert_eq!(arrivals(seed, Settings { ordered_links: true, ..Settings::default() }), expected, "seed {seed}");
    }
}

#[test]
fn a_duplicate_directly_follows_its_original() {
    let arrivals = arrivals(1, with_plain_class(true));
    assert!(arrivals.len() > 200 && arrivals.is_sorted_by_key(|(_, number)| *number), "{arrivals:?}");
}

#[test]
fn a_class_can_opt_out() {
    let settings = Settings { ordered_links: true, ..with_plain_class(false) };
    assert_eq!(arrivals(0, settings), arrivals(0, Settings::default()));
}

#[test]
fn exploration_tries_only_the_order_of_sending() {
    let count_states = |is_ordered| {
        let mut setup = cluster_setup(2, 10);
        setup.settings.ordered_links = is_ordered;
        let bounds = SearchBounds { depth: 10, states: 1_000, losses: 0, duplications: 0, crashes: 0 };
        explore::<Messenger>(&setup, &0, vec![send(0, 0, 1), send(0, 0, 1)], &bounds).states
    };
    // With 0, 1 and 2 messages sent, 1, 2 and 3 prefixes can have arrived. Without order, so can [1] and [1, 0].
    assert_eq!((count_states(true), count_states(false)), (6, 8));
}
