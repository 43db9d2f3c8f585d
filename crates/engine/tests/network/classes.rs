//! Tests of networks whose links differ by site. A site is a group of nodes with the same links, such as a region.

use super::messenger::*;
use crate::support::single_node;
use quorate_effort::effort;
use quorate_engine::latency::Distribution;
use quorate_engine::random::Probability;
use quorate_engine::setup::{Link, NetworkChange, Packets, ScheduledChange, Setup, Sites};
use quorate_engine::time::{MILLISECOND, SECOND};
use quorate_engine::*;

/// Three sites with two nodes each. Each ordered pair of sites has its own latency distribution.
fn three_sites_setup() -> (Setup, Vec<Distribution>) {
    let ms = MILLISECOND;
    let distributions = vec![
        Distribution::Constant { ns: ms },
        Distribution::Uniform { low_ns: 10 * ms, high_ns: 20 * ms },
        Distribution::Lognormal { median_ns: 40 * ms, p99_ns: 90 * ms },
        Distribution::Exponential { mean_ns: 5 * ms },
        Distribution::Uniform { low_ns: 0, high_ns: ms },
        Distribution::Lognormal { median_ns: 7 * ms, p99_ns: 8 * ms },
        Distribution::Exponential { mean_ns: 80 * ms },
        Distribution::Lognormal { median_ns: 100 * ms, p99_ns: 400 * ms },
        Distribution::Constant { ns: 2 * ms },
    ];
    let mut setup = cluster_setup(6, 1_000);
    setup.network.links = distributions.iter().map(|distribution| Link::faultless(distribution.clone())).collect();
    setup.network.links.iter_mut().enumerate().for_each(|(index, link)| link.class = index as u8);
    setup.network.classes = (0..9).map(|index| format!("{} to {}", index / 3, index % 3)).collect();
    let members = (0..3).map(|site| NodeSet::range(2 * site, 2 * site + 2)).collect();
    setup.network.sites = Sites { members, between: (0..9).collect() };
    (setup, distributions)
}

#[test]
fn latencies_of_each_link_match_their_distribution() {
    let (setup, distributions) = three_sites_setup();
    for (index, distribution) in distributions.iter().enumerate() {
        // The first node of one site sends messages to the second node of another.
        let (from, to) = (2 * (index as u32 / 3), 2 * (index as u32 % 3) + 1);
        let message_count = effort(1_000, 8_000);
        let commands: Vec<_> = (0..message_count).map(|index| send(index * 100, from, to)).collect();
        let run = simulate::simulate::<Messenger>(&setup, &0, commands).unwrap();
        let delay_of = |(at, _, event): &(Time, NodeId, Event)| {
            let Event::Received { number, .. } = event else { panic!("{event:?}") };
            at.0 - u64::from(*number) * 100 * MILLISECOND
        };
        let delays: Vec<u64> = run.facts.iter().map(delay_of).collect();
        assert_eq!(delays.len() as u64, message_count);
        for probability in [0.01, 0.1, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999] {
            let quantile = distribution.quantile(probability);
            let count_below = delays.iter().filter(|delay| (**delay as f64) <= quantile + 0.5).count() as f64;
            let mean = message_count as f64 * probability;
            // Allow 4.9 standard deviations (significance level 1e-6), plus 3 because the binomial distribution is skewed at
            // extreme quantiles.
            let is_near_mean = (count_below - mean).abs() <= 4.9 * (mean * (1.0 - probability)).sqrt() + 3.0;
            let is_constant = matches!(distribution, Distribution::Constant { .. });
            let matches_distribution = if is_constant { count_below == message_count as f64 } else { is_near_mean };
            assert!(matches_distribution, "{distribution:?} at {probability}: {count_below} of {message_count}");
        }
        let (class, counts) = run.outcome.ledger.of(0).find(|(_, counts)| counts.sent > 0).unwrap();
        assert_eq!((run.outcome.ledger.name(class), counts.sent), (setup.network.classes[index].as_str(), message_count));
        assert_eq!(run.outcome.ledger.delays_over(class).count(), message_count);
    }
}

#[test]
fn nodes_that_move_use_the_links_of_their_new_site() {
    let (mut setup, _) = three_sites_setup();
    let move_at =
        |at_s: u64, site| ScheduledChange { at: Time(at_s * SECOND), change: NetworkChange::Move(single_node(0), site) };
    setup.network.changes = vec![move_at(2, Some(2)), move_at(4, None)];
    let run = run_checked(&setup, 0, vec![send(3_000, 0, 5), send(5_000, 0, 5)]);
    // A message within site 2 takes 2 ms. For nodes without a site, the first link applies, with 1 ms.
    assert_eq!(received(&run), [(3_002, 5, 0), (5_001, 5, 0)]);
}

#[test]
fn loss_can_affect_a_single_direction() {
    let mut setup = cluster_setup(2, 10);
    let lossy = Link { loss: Probability::always(), ..setup.network.links[0].clone() };
    setup.network.links.push(lossy);
    setup.network.sites = Sites { members: (0..2).map(single_node).collect(), between: vec![0, 1, 0, 0] };
    let run = run_checked(&setup, 0, vec![send(1_000, 0, 1), send(1_000, 1, 0)]);
    assert_eq!(received(&run), [(1_010, 0, 1)]);
}

#[test]
fn packet_headers_count_as_bytes() {
    let count_bytes = |packets, padding| {
        let mut setup = cluster_setup(2, 2);
        setup.network.links[0].packets = packets;
        run_checked(&setup, padding, vec![send(1_000, 0, 1)]).outcome.ledger.between_replicas().bytes
    };
    let packets = Some(Packets { payload_bytes: 100, header_bytes: 40 });
    assert_eq!(count_bytes(None, 96), 100);
    assert_eq!((count_bytes(packets, 96), count_bytes(packets, 97)), (140, 181), "one more byte requires another packet");
}
