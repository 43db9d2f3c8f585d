//! The declaration of `reputation`, and its checks.

use super::eigentrust::global_trust;
use super::options::{Attack, Settings};
use super::view::{Ratings, Standing};
use super::{Fact, Peer, metrics};
use crate::judging::{NO_LEADER, dishonesty, slowest_latency};
use crate::requests::Requests;
use quorate::group_commit::declare_group_commit;
use quorate::judge::{FALSE_ALARM_RATE, overdue, require};
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, above, custom, is_any, is_not, is_on};
use quorate::prelude::*;

pub(super) const COLLUSION_BOUNDED: CheckInfo = CheckInfo::new(
    "collusion-bounded",
    "attackers end with at most (1 - a)e / (a + (1 - a)e) of the trust, where e is the most that an honest peer ever gave them",
);
pub(super) const BANS_TRUE: CheckInfo = CheckInfo::new("bans-true", "a peer bans only attackers that equivocate");
pub(super) const ECLIPSE_ESCAPED: CheckInfo =
    CheckInfo::new("eclipse-escaped", "in the end, no honest peer has only contacts that withhold the ratings of others");
const RATINGS_AGREE: CheckInfo = CheckInfo::new(
    "ratings-agree",
    "in the end, the running honest peers hold the same ratings of each running peer, or have all banned it",
);

/// The number of honest peers whose final view of the trust is computed. All of them would take quadratic time.
const JUDGED_VIEWS_MAX: usize = 16;
/// Covers the rounding and the tolerance of the iteration.
const BOUND_SLACK: f64 = 1e-6;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(crate) struct RatingsMonitor {
    /// The honest ratings that gave attackers the largest share.
    most_misplaced: Option<Signed<Ratings>>,
}

fn misplaced_share(settings: &Settings, ratings: Option<&Ratings>) -> f64 {
    let points = || ratings.into_iter().flat_map(|ratings| &ratings.points);
    let misplaced: f64 = points().filter(|(peer, _)| settings.is_attacker(**peer)).map(|(_, points)| *points as f64).sum();
    misplaced / points().map(|(_, points)| *points as f64).sum::<f64>().max(1.0)
}

impl Monitor<Peer> for RatingsMonitor {
    const PROPERTIES: &'static [&'static str] = &[BANS_TRUE.name];

    fn fact(&mut self, settings: &Settings, node: NodeId, fact: &Fact) -> Result<(), PropertyViolation> {
        match fact {
            Fact::Banned { peer } => {
                let is_guilty = settings.is_attacker(*peer) && settings.attack == Attack::Equivocate;
                return require(is_guilty, BANS_TRUE, || format!("{node} banned {peer}, which is no equivocating attacker"));
            }
            Fact::Rated { ratings }
                if !settings.is_attacker(node)
                    && misplaced_share(settings, Some(ratings)) > misplaced_share(settings, self.most_misplaced.as_deref()) =>
            {
                self.most_misplaced = Some(ratings.clone());
            }
            _ => {}
        }
        Ok(())
    }
}

impl Declaration for Peer {
    type Actor = Peer;
    type Object = Requests;

    const NAME: &'static str = "reputation";
    const FAMILY: &'static str = "trust";
    const SUMMARY: &'static str =
        "EigenTrust over gossiped ratings, against colluders and false identities; peers detect equivocation and eclipses";
    const SOURCE: &'static str =
        "Kamvar, Schlosser and Garcia-Molina, \"The EigenTrust algorithm for reputation management in P2P networks\", 2003";
    const CHECKS: &'static [CheckInfo] = &[COLLUSION_BOUNDED, BANS_TRUE, RATINGS_AGREE, ECLIPSE_ESCAPED];
    const CASES: &'static [CasesOfChecks] = &[
        (Cases::Facts(&["rated"]), &["collusion-bounded", "ratings-agree"]),
        (Cases::Messages(&["ping", "pull"]), &["eclipse-escaped", "bans-true"]),
        (Cases::Messages(&["news", "publish"]), &["gossip-verified"]),
    ];
    const METRICS: &'static [MetricInfo] = metrics::METRICS;
    const FIRST_LEADER_REFUSAL: Option<&'static str> = NO_LEADER;
    const SCENARIOS: &'static [&'static str] = &[
        "trust/colluders.toml",
        "trust/equivocation.toml",
        "trust/eclipse.toml",
        "trust/eclipse-odds.toml",
        "trust/reputation-swarm.toml",
        "trust/reputation-liars-swarm.toml",
    ];

    fn declare_rules(rules: &mut OptionRules) {
        rules.include::<Settings>();
        declare_group_commit(rules);
        rules.promise(&[COLLUSION_BOUNDED.name], above("pre-trusted", 0));
        rules.promise(&[RATINGS_AGREE.name], is_on("ban-equivocators").or(is_not("attack", "equivocate")));
        let has_time = custom("a run longer than 20 intervals and 100 latencies", |scope| {
            scope.job.setup.duration as f64 > 20.0 * scope.number("interval") + 100.0 * slowest_latency(scope.job)
        });
        rules.promise(&[RATINGS_AGREE.name, ECLIPSE_ESCAPED.name], has_time);
        let detects_eclipses = above("suspect-rounds", 0).and(above("pre-trusted", 1)).and(custom(
            "more contacts than attackers, or suspect-rounds times contacts of at least 4 and time for many new tables",
            outlasts_eclipses,
        ));
        rules.promise(
            &[RATINGS_AGREE.name, ECLIPSE_ESCAPED.name],
            detects_eclipses.or(is_any("attack", &["collude", "equivocate"])),
        );
    }

    fn report(run: &RunView<'_, Peer>, report: &mut Report) {
        let settings = run.options;
        let running = run.live().map(|(node, peer)| (NodeId(node), peer));
        let honest: Vec<(NodeId, &Peer)> = running.filter(|(node, _)| !settings.is_attacker(*node)).collect();
        let judged = honest.iter().take(JUDGED_VIEWS_MAX);
        let views: Vec<(NodeId, Vec<f64>)> = judged.map(|(node, peer)| (*node, global_trust(settings, &peer.view))).collect();
        let eclipsed = honest.iter().find(|(_, peer)| metrics::is_eclipse(settings, &peer.table.contacts));
        let ended = report.outcome.ended;
        let after_interval = |flaw: Option<String>| flaw.map(|flaw| overdue(flaw, Time::ZERO, settings.interval, ended));
        report.judge(COLLUSION_BOUNDED, find_excess_trust(run, &views));
        report.judge(RATINGS_AGREE, after_interval(find_disagreement(run, &honest)));
        report.judge(ECLIPSE_ESCAPED, after_interval(eclipsed.map(|(node, _)| format!("all contacts of {node} are attackers"))));
        excuse_broken_assumptions(run, report);
        report.add_metrics(metrics::measure(run, &honest, &views, report));
    }
}

/// An impatient peer keeps dropping good contacts. A patient one stays eclipsed only if each table that it draws has only attackers.
fn outlasts_eclipses(scope: &Scope<'_>) -> bool {
    let (others, attackers) = (f64::from(scope.job.setup.nodes) - 1.0, scope.number("attackers"));
    let contacts = scope.number("contacts").min(others);
    let patience = scope.number("suspect-rounds") * contacts;
    let table_count = scope.job.setup.duration as f64 / 2.0 / ((patience + 1.0) * scope.number("interval"));
    let bad_luck: f64 = (0..contacts as u32).map(f64::from).map(|drawn| (attackers - drawn) / (others - drawn)).product();
    attackers < contacts || patience >= 4.0 && libm::pow(bad_luck, table_count) < FALSE_ALARM_RATE
}

fn find_excess_trust(run: &RunView<'_, Peer>, views: &[(NodeId, Vec<f64>)]) -> Option<String> {
    let settings = run.options;
    let misplaced = misplaced_share(settings, run.monitor.most_misplaced.as_deref());
    let inflow = (1.0 - settings.pre_trust_weight) * misplaced;
    let bound = inflow / (settings.pre_trust_weight + inflow);
    let mut shares = views.iter().map(|(node, trust)| (node, metrics::attackers_share(settings, trust)));
    let (node, share) = shares.find(|(_, share)| *share > bound + BOUND_SLACK)?;
    Some(format!("{node} gives the attackers {share:.4} of the trust; ratings of at most {misplaced:.4} allow {bound:.4}"))
}

fn find_disagreement(run: &RunView<'_, Peer>, honest: &[(NodeId, &Peer)]) -> Option<String> {
    let ((first, first_peer), others) = honest.split_first()?;
    let describe = |standing: Option<&Standing>| match standing {
        None => "no ratings".to_string(),
        Some(Standing::Rates(ratings)) => {
            let rated: Vec<String> = ratings.points.keys().map(NodeId::to_string).collect();
            format!("version {} with ratings for {}", ratings.version, rated.join(" "))
        }
        Some(Standing::Banned(..)) => "a ban".to_string(),
    };
    run.live().find_map(|(author, _)| {
        let author = NodeId(author);
        let expected = first_peer.view.get(author);
        let agrees =
            |peer: &Peer| peer.view.get(author) == expected || peer.view.is_banned(author) && first_peer.view.is_banned(author);
        let (second, peer) = others.iter().find(|(_, peer)| !agrees(peer))?;
        Some(format!("of {author}, {first} has {}, and {second} has {}", describe(expected), describe(peer.view.get(author))))
    })
}

fn excuse_broken_assumptions(run: &RunView<'_, Peer>, report: &mut Report) {
    let settings = run.options;
    report.excuse(Peer::CHECKS, dishonesty(&report.outcome));
    report.excuse(&[COLLUSION_BOUNDED], (settings.pre_trusted == 0).then_some("attackers have pre-trust too"));
    let is_unchallenged = settings.attack == Attack::Equivocate && !settings.ban_equivocators;
    report.excuse(&[RATINGS_AGREE], is_unchallenged.then_some("ban-equivocators is off"));
    let beacon_count = run.live().take_while(|(node, _)| *node < settings.pre_trusted).count();
    let is_blind = settings.attackers_withhold() && (settings.suspect_rounds == 0 || beacon_count < 2);
    let reason = "detecting an eclipse needs suspect-rounds and two running pre-trusted peers";
    report.excuse(&[RATINGS_AGREE, ECLIPSE_ESCAPED], is_blind.then_some(reason));
}
