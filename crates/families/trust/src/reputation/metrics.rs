//! What the attackers gain, and when they are detected.

use super::eigentrust::distance;
use super::options::{Attack, Settings};
use super::{Fact, Peer};
use crate::judging::add_mean;
use quorate::prelude::*;
use quorate_engine::time::seconds;

const ATTACKERS_TRUST: MetricInfo = MetricInfo::ratio(
    "trust.attackers",
    "The attackers' share of the trust in the end: the mean of up to 16 honest peers' views",
);
const DISAGREEMENT: MetricInfo =
    MetricInfo::ratio("trust.disagreement", "The largest share of the trust that one of those views assigns unlike the first");
const ECLIPSED: MetricInfo = MetricInfo::ratio("eclipse.victims", "Share of the honest peers that were eclipsed at some time");
const STILL_ECLIPSED: MetricInfo =
    MetricInfo::ratio("eclipse.remaining", "Share of the running honest peers that are eclipsed in the end");
const ECLIPSE_DETECTION_TIME: MetricInfo =
    MetricInfo::seconds("eclipse.detection_time", "Mean time from an eclipse until its victim suspects it, of the detected ones");
const FALSE_ALARMS: MetricInfo =
    MetricInfo::count("eclipse.false_alarms", "Suspicions of peers that were not eclipsed, for example behind a partition");
const BANNED: MetricInfo =
    MetricInfo::ratio("equivocation.banned", "Share of the equivocators that a running honest peer has banned in the end");
const DETECTION_TIME: MetricInfo =
    MetricInfo::seconds("equivocation.detection_time", "Time from the start of the run until the first ban");
const RESPONSE_TIME: MetricInfo = MetricInfo::seconds(
    "equivocation.response_time",
    "Time from the start of the run until all running honest peers have banned all equivocators",
);

pub(super) const METRICS: &[MetricInfo] = &[
    ATTACKERS_TRUST,
    DISAGREEMENT,
    ECLIPSED,
    STILL_ECLIPSED,
    ECLIPSE_DETECTION_TIME,
    FALSE_ALARMS,
    BANNED,
    DETECTION_TIME,
    RESPONSE_TIME,
];

pub(super) fn attackers_share(settings: &Settings, trust: &[f64]) -> f64 {
    trust[settings.honest_count as usize..].iter().fold(0.0, |sum, value| sum + value).min(1.0)
}

/// Whether a table is full of attackers that withhold.
pub(super) fn is_eclipse(settings: &Settings, contacts: &[NodeId]) -> bool {
    contacts.len() == settings.contacts as usize && contacts.iter().all(|contact| settings.withholds(*contact))
}

pub(super) fn add(run: &RunView<'_, Peer>, report: &mut Report, honest: &[(NodeId, &Peer)], views: &[(NodeId, Vec<f64>)]) {
    let settings = run.options;
    add_mean(report, ATTACKERS_TRUST, views.iter().map(|(_, trust)| attackers_share(settings, trust)));
    add_mean(report, DISAGREEMENT, views.iter().map(|(_, trust)| distance(trust, &views[0].1).min(1.0)).reduce(f64::max));
    add_eclipses(run, report);
    add_mean(report, STILL_ECLIPSED, honest.iter().map(|(_, peer)| is_eclipse(settings, &peer.table.contacts)));
    if settings.attack == Attack::Equivocate {
        let attackers = || (settings.honest_count..settings.peer_count).map(NodeId);
        let bans = || honest.iter().flat_map(|(_, peer)| attackers().map(|attacker| peer.view.is_banned(attacker)));
        let times = || run.facts.iter().filter(|(.., fact)| matches!(fact, Fact::Banned { .. })).map(|(at, ..)| at.seconds());
        add_mean(report, BANNED, bans());
        add_mean(report, DETECTION_TIME, times().next());
        add_mean(report, RESPONSE_TIME, times().next_back().filter(|_| bans().all(|is_banned| is_banned)));
    }
}

fn add_eclipses(run: &RunView<'_, Peer>, report: &mut Report) {
    let (mut victims, mut eclipsed_since) = (ChunkSet::new(), ChunkMap::new());
    let (mut detection_times, mut false_alarm_count) = (Vec::new(), 0.0);
    for (at, node, fact) in run.facts {
        match fact {
            Fact::Connected { contacts } if is_eclipse(run.options, contacts) => {
                victims.insert(*node);
                eclipsed_since.insert(*node, *at);
            }
            Fact::Connected { .. } => _ = eclipsed_since.remove(node),
            Fact::Suspected => match eclipsed_since.remove(node) {
                Some(since) => detection_times.push(seconds(at.since(since))),
                None => false_alarm_count += 1.0,
            },
            _ => {}
        }
    }
    report.metrics.push((ECLIPSED.name, victims.len() as f64 / f64::from(run.options.honest_count)));
    add_mean(report, ECLIPSE_DETECTION_TIME, detection_times);
    report.metrics.push((FALSE_ALARMS.name, false_alarm_count));
}
