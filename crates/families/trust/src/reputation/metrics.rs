//! What the attackers gain, and when they are detected.

use super::eigentrust::distance;
use super::options::{Attack, Settings};
use super::{Fact, Peer};
use quorate::measurements::mean_of;
use quorate::prelude::*;

pub(super) fn attackers_share(settings: &Settings, trust: &[f64]) -> f64 {
    trust[settings.honest_count as usize..].iter().fold(0.0, |sum, value| sum + value).min(1.0)
}

/// Whether a table is full of attackers that withhold.
pub(super) fn is_eclipse(settings: &Settings, contacts: &[NodeId]) -> bool {
    contacts.len() == settings.contacts as usize && contacts.iter().all(|contact| settings.withholds(*contact))
}

#[metrics(pub(super) METRICS)]
pub(super) fn measure(
    run: &RunView<'_, Peer>,
    honest: &[(NodeId, &Peer)],
    views: &[(NodeId, Vec<f64>)],
    report: &Report,
) -> MetricSet {
    let settings = run.options;
    /// The attackers' share of the trust in the end: the mean of up to 16 honest peers' views
    share!("trust.attackers", mean_of(views.iter().map(|(_, trust)| attackers_share(settings, trust))));
    /// The largest share of the trust that one of those views assigns unlike the first
    share!("trust.disagreement", views.iter().map(|(_, trust)| distance(trust, &views[0].1).min(1.0)).reduce(f64::max));
    let (victim_count, detection_times, false_alarm_count) = follow_eclipses(run, report);
    /// Share of the honest peers that were eclipsed at some time
    #[harm]
    share!("eclipse.victims", victim_count as f64 / f64::from(settings.honest_count));
    /// Share of the running honest peers that are eclipsed in the end
    share!("eclipse.remaining", mean_of(honest.iter().map(|(_, peer)| is_eclipse(settings, &peer.table.contacts))));
    /// Mean time from an eclipse until its victim suspects it, of the detected ones
    seconds!("eclipse.detection_time", detection_times.mean());
    /// Suspicions of peers that were not eclipsed, for example behind a partition
    count!("eclipse.false_alarms", false_alarm_count);
    if settings.attack == Attack::Equivocate {
        let attackers = || (settings.honest_count..settings.peer_count).map(NodeId);
        let bans = || honest.iter().flat_map(|(_, peer)| attackers().map(|attacker| peer.view.is_banned(attacker)));
        let times = || run.facts.iter().filter(|(.., fact)| matches!(fact, Fact::Banned { .. })).map(|(at, ..)| at.seconds());
        /// Share of the equivocators that a running honest peer has banned in the end
        share!("equivocation.banned", mean_of(bans()));
        /// Time from the start of the run until the first ban
        seconds!("equivocation.detection_time", times().next());
        /// Time from the start of the run until all running honest peers have banned all equivocators
        seconds!("equivocation.response_time", times().next_back().filter(|_| bans().all(|is_banned| is_banned)));
    }
}

/// Returns the number of victims, their waits for a detection, and the number of false alarms.
fn follow_eclipses(run: &RunView<'_, Peer>, report: &Report) -> (usize, Waits, u64) {
    let (mut victims, mut eclipsed_since) = (ChunkSet::new(), ChunkMap::new());
    let (mut detection_times, mut false_alarm_count) = (Waits::new(&report.outcome), 0);
    for (at, node, fact) in run.facts {
        match fact {
            Fact::Connected { contacts } if is_eclipse(run.options, contacts) => {
                victims.insert(*node);
                eclipsed_since.insert(*node, *at);
            }
            Fact::Connected { .. } => _ = eclipsed_since.remove(node),
            Fact::Suspected => match eclipsed_since.remove(node) {
                Some(since) => detection_times.add(since, Some(*at)),
                None => false_alarm_count += 1,
            },
            _ => {}
        }
    }
    detection_times.add_unfinished(eclipsed_since.into_values());
    (victims.len(), detection_times, false_alarm_count)
}
