//! Compares [`Arrivals`] with an oracle that keeps the updates of every replica at every instant.

use super::arrivals::{Arrivals, HEADLINE_CATCH_UP, HeadlineWaits, Input};
use crate::base::id::{NodeId, NodeSet, OpId};
use crate::base::random::StreamKey;
use crate::base::time::Time;
use crate::config::event_queries::{EventSource, Query, Selection};
use crate::measure::events::EventValues;
use quorate_effort::effort;
use std::ops::Range;

const NODES: usize = 4;
const END: Time = Time(240);

#[derive(Clone, Copy, Default, PartialEq)]
struct Replica {
    is_down: bool,
    digest: Option<u64>,
    /// One bit for each update.
    held: u128,
}

#[derive(Default)]
struct Oracle {
    replicas: [Replica; NODES],
    replacements: Vec<(u32, u32)>,
    /// For each update, its operation and its start.
    updates: Vec<(OpId, Time)>,
    acknowledged: Vec<(OpId, Time)>,
    /// Each with the length of `acknowledged` at that moment.
    catch_ups: Vec<(Time, usize)>,
    /// Indexed by time.
    history: Vec<[Replica; NODES]>,
}

impl Oracle {
    fn add(&mut self, now: Time, input: Input) {
        match input {
            Input::Accepted(operation, _) => {
                let acknowledged = self.acknowledged.iter().find(|(other, _)| *other == operation);
                self.updates.push(acknowledged.copied().unwrap_or((operation, now)));
            }
            Input::Applied(node, update) => self.replicas[node.index()].held |= 1 << update,
            Input::Replaced { old, new } => self.replacements.push((old, new)),
            Input::Published(node, digest) => self.replicas[node.index()].digest = Some(digest),
            Input::Joined(node) => self.replicas[node.index()].is_down = false,
            Input::Left(node) => self.replicas[node.index()] = Replica { is_down: true, ..Replica::default() },
            Input::CatchUp(_) | Input::Connected(..) => {
                self.catch_ups.retain(|(at, _)| *at != now);
                self.catch_ups.push((now, self.acknowledged.len()));
            }
        }
    }

    fn end_instant(&mut self, compares_states: bool) {
        loop {
            let before = self.replicas;
            for replica in &mut self.replicas {
                for (old, new) in &self.replacements {
                    replica.held |= (replica.held >> new & 1) << old;
                }
                for other in before.iter().filter(|other| compares_states && other.digest.is_some()) {
                    replica.held |= if other.digest == replica.digest { other.held } else { 0 };
                }
            }
            if before == self.replicas {
                return self.history.push(before);
            }
        }
    }

    /// The updates of the first `count` acknowledged operations.
    fn acknowledged_updates(&self, count: usize) -> impl Iterator<Item = usize> {
        self.acknowledged[..count]
            .iter()
            .filter_map(|(operation, _)| self.updates.iter().position(|(other, _)| other == operation))
    }

    fn arrivals(&self, replicas: usize, period: &Range<Time>) -> EventValues {
        let mut values = EventValues::default();
        for update in self.acknowledged_updates(self.acknowledged.len()) {
            let start = self.updates[update].1;
            for node in (0..replicas).filter(|_| period.contains(&start)) {
                let holds = |instant: &[Replica; NODES]| !instant[node].is_down && instant[node].held >> update & 1 == 1;
                match self.history.iter().position(holds) {
                    Some(at) => values.add_wait(start, Some(Time(at as u64))),
                    None => values.add_open_waits(start, END, u64::from(!self.replicas[node].is_down)),
                }
            }
        }
        values
    }

    fn answer(&self, query: &Query) -> EventValues {
        let (replicas, share, waits): (_, _, Vec<(Time, u128)>) = match query {
            Query::Spread { replicas, share, period, .. } => {
                let waits =
                    self.acknowledged_updates(self.acknowledged.len()).map(|update| (self.updates[update].1, 1 << update));
                (replicas, *share, waits.filter(|(start, _)| period.contains(start)).collect())
            }
            Query::CatchUp { replicas, .. } => {
                let needed = |count| self.acknowledged_updates(count).map(|update| 1u128 << update).sum();
                (replicas, (1, 1), self.catch_ups.iter().map(|(start, count)| (*start, needed(*count))).collect())
            }
            Query::Arrivals { replicas, period, .. } => {
                return self.arrivals(replicas.as_ref().map_or(NODES, |nodes| nodes.len() as usize), period);
            }
            _ => unreachable!(),
        };
        let mut values = EventValues::default();
        for (start, needed) in waits {
            let end = (start.0..self.history.len() as u64).find(|at| {
                let counted = &self.history[*at as usize][..replicas.as_ref().map_or(NODES, |nodes| nodes.len() as usize)];
                let live = counted.iter().filter(|replica| !replica.is_down);
                let holders = live.clone().filter(|replica| replica.held & needed == needed).count() as u64;
                holders > 0 && holders * share.1 >= live.count() as u64 * share.0
            });
            values.add_wait(start, end.map(Time));
        }
        values
    }
}

fn random_inputs(oracle: &Oracle, operation: OpId, draw: &mut impl FnMut(usize) -> u32) -> Vec<Input> {
    let (node, count) = (NodeId(draw(NODES)), oracle.updates.len());
    let is_down = oracle.replicas[node.index()].is_down;
    match draw(20) {
        0..7 if oracle.updates.iter().all(|(other, _)| *other != operation) => {
            vec![Input::Accepted(operation, count as u32), Input::Applied(node, count as u32)]
        }
        7 => vec![Input::Left(node)],
        8..12 if is_down => vec![Input::Joined(node)],
        8..12 => vec![Input::Published(node, draw(3).into())],
        12 => vec![Input::CatchUp(0), Input::CatchUp(1)],
        _ if count == 0 => Vec::new(),
        13 | 14 => vec![Input::Replaced { old: draw(count), new: draw(count) }],
        15 | 16 => (0..count as u32).map(|update| Input::Applied(node, update)).collect(),
        _ => vec![Input::Applied(node, draw(count))],
    }
}

#[test]
fn spreads_arrivals_and_catch_ups_agree_with_the_oracle() {
    let (period, some) = (Time::ZERO..Time::NEVER, Some(NodeSet::range(0, 2)));
    let (statuses, kinds, node, from, to) = Default::default();
    let since = Selection {
        source: EventSource::Faults,
        statuses,
        kinds,
        roles: None,
        client: None,
        links: None,
        period: period.clone(),
        node,
        from,
        to,
    };
    let queries = [
        Query::CatchUp { replicas: None, since: since.clone() },
        Query::CatchUp { replicas: some.clone(), since },
        Query::Spread { replicas: None, share: (1, 1), period: period.clone(), is_since_request: false },
        Query::Spread { replicas: None, share: (2, 3), period: Time(10)..Time(90), is_since_request: false },
        Query::Spread { replicas: some.clone(), share: (1, 1), period: period.clone(), is_since_request: false },
        Query::Arrivals { replicas: None, period, is_since_request: false },
        Query::Arrivals { replicas: some, period: Time(10)..Time(90), is_since_request: false },
    ];
    for seed in 0..effort(20, 2_000) {
        let (mut counter, compares_states) = (0, seed % 2 == 0);
        let mut draw = |bound: usize| {
            counter += 1;
            (StreamKey::new(1, 2).draw(seed, counter) % bound as u64) as u32
        };
        // A query of first arrivals keeps updates from being retired.
        let queries = &queries[..if seed % 4 < 2 { queries.len() } else { 5 }];
        let (mut arrivals, mut oracle) =
            (Arrivals::new(queries, false, NODES as u32, compares_states).unwrap(), Oracle::default());
        // Below 512, the summaries keep every value.
        for now in (0..END.0).map(Time) {
            for _ in 0..draw(5) {
                let operation = OpId(now.0 as u32 / 2 + draw(8));
                for input in random_inputs(&oracle, operation, &mut draw) {
                    arrivals.add(now, input);
                    oracle.add(now, input);
                }
                if draw(3) == 0 && oracle.acknowledged.iter().all(|(other, _)| *other != operation) {
                    let update = oracle.updates.iter().position(|(other, _)| *other == operation).map(|index| index as u32);
                    arrivals.acknowledge(now, operation, update.into_iter());
                    oracle.acknowledged.push((operation, now));
                }
            }
            oracle.end_instant(compares_states);
        }
        let mut answers = vec![EventValues::default(); queries.len()];
        arrivals.finish(&mut answers, &[], END);
        assert!(oracle.updates.len() > 64, "the updates must fill more than one row of bits");
        for (query, answer) in queries.iter().zip(answers) {
            assert_eq!(answer, oracle.answer(query), "seed {seed}: {query:?}");
        }
    }
}

/// Overwrites three keys in a log, of which each replica holds a prefix. Replicas restart with an older prefix, and are cut off.
/// Returns the headline measures, and the steps that they took.
fn follow_log(update_count: u32, has_partitions: bool, seed: u32, queries: &[Query]) -> (HeadlineWaits, u64) {
    const KEYS: u32 = 3;
    let mut counter = 0;
    let mut draw = |bound: u32| {
        counter += 1;
        (StreamKey::new(3, 4).draw(seed, counter) % u64::from(bound)) as u32
    };
    let mut arrivals = Arrivals::new(queries, true, NODES as u32, false).unwrap();
    arrivals.keeps_headline_waits = true;
    let mut is_connected = [true; NODES];
    for update in 0..update_count {
        let (now, operation, node) = (Time(update.into()), OpId(update), NodeId(draw(NODES as u32)));
        let mut inputs = vec![Input::Accepted(operation, update)];
        inputs.extend(update.checked_sub(KEYS).map(|old| Input::Replaced { old, new: update }));
        let prefix = match draw(8) {
            0 => {
                inputs.extend([Input::Left(node), Input::Joined(node), Input::CatchUp(HEADLINE_CATCH_UP)]);
                draw(update + 1)
            }
            1 if has_partitions => {
                is_connected[node.index()] ^= true;
                inputs.extend([Input::Connected(node, is_connected[node.index()]), Input::CatchUp(HEADLINE_CATCH_UP)]);
                0
            }
            // Long stretches without progress let all connected replicas fall behind.
            _ if has_partitions && update / 50 % 2 == 1 => draw(update + 1),
            _ => update + 1,
        };
        inputs.extend((prefix.saturating_sub(KEYS)..prefix).map(|held| Input::Applied(node, held)));
        inputs.into_iter().for_each(|input| arrivals.add(now, input));
        if draw(10) > 0 && prefix > update {
            arrivals.acknowledge(now, operation, [update].into_iter());
        }
    }
    let waits = arrivals.finish_headlines(&[], Time(update_count.into()));
    (waits, arrivals.step_count())
}

#[test]
fn retiring_updates_changes_no_headline() {
    let prevents_retirement = [Query::Arrivals { replicas: None, period: Time::ZERO..Time::NEVER, is_since_request: false }];
    for seed in 0..effort(20, 2_000) {
        let [retiring, keeping] = [&[][..], &prevents_retirement].map(|queries| follow_log(400, true, seed, queries).0);
        assert_eq!(retiring, keeping, "seed {seed}");
    }
}

#[test]
fn a_restart_takes_no_steps_for_updates_that_have_spread_and_are_replaced() {
    let [short, long] = [1_000, 10_000].map(|update_count| follow_log(update_count, false, 0, &[]).1);
    assert!(long < 12 * short, "{short} and {long} steps");
}
