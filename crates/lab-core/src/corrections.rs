//! The corrections that change what a stored run gives when it is repeated. Commands name them, so that the user can tell a
//! corrected result from a false one. A new correction gets a row in `CORRECTIONS`, and a case in `crates/cli/tests/stored/`.

use quorate_engine::fault::Fault;
use quorate_engine::nemesis::Pattern;
use quorate_engine::random::Probability;
use quorate_engine::topology::Topology;
use quorate_engine::workload::{AdminCommand, ClientOperation};
use quorate_harness::candidate_backoff::CANDIDATE_BACKOFF;
use quorate_harness::options::OptionValue;
use quorate_harness::registry::Protocol;
use quorate_harness::retransmission::ADAPTIVE_RESEND;
use quorate_scenario::expect::checks::TESTED;
use quorate_scenario::expect::{Claim, MetricRef, VerdictStatus};
use quorate_scenario::metrics::headlines::FAILOVER_TIME;
use quorate_scenario::metrics::{Horizon, Kind, Meaning, Statistic, Unit, is_headline};
use quorate_scenario::plan::Plan;
use quorate_scenario::text::RIGHT_VARIANT;
use quorate_scenario::text::stored::{LAST_GUESSING_VERSION, former_bug_of, is_at_most};
use std::fmt;

/// The part of a repeated run that differs from the stored one.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Change<'a> {
    /// This version refuses to finish the run.
    Refusal,
    /// The events or their digest.
    Run,
    Check(&'a str),
    Expectation(&'a str),
    Metric(&'a str),
    /// Holds the new verdict of the whole run.
    Verdict(VerdictStatus),
}

pub struct Correction {
    pub name: &'static str,
    /// The rule that holds now.
    pub text: &'static str,
    /// The last version that may lack the correction.
    after: [u64; 3],
    /// Takes the scenario with the values that the run's seed draws.
    can_cause: fn(&Plan, Change<'_>) -> bool,
}

const RUN_TO_REST: &str = "run-to-rest";
const RANGES: &str = "ranges";

const CORRECTIONS: &[Correction] = &[
    Correction {
        name: "headline-measures",
        text: "the headline measures have other definitions",
        after: [0, 1, 5],
        can_cause: |plan, change| inputs(plan, change).iter().any(|input| is_headline(plan.protocol.0, input)),
    },
    Correction {
        name: "statistics-over-seeds",
        text: "a single run judges no statistic over seeds",
        after: [0, 1, 6],
        can_cause: |plan, change| match change {
            Change::Verdict(VerdictStatus::Held) => plan.expectations.iter().any(|entry| !entry.claim.binds_each_run()),
            _ => claim(plan, change).is_some_and(|claim| !claim.binds_each_run()),
        },
    },
    Correction {
        name: "unanswered-operations",
        text: "in a bound on latency, an operation that got no answer, or was refused by a dead node, ranks above every answer",
        after: [0, 1, 6],
        can_cause: |plan, change| claim(plan, change).is_some_and(bounds_latency),
    },
    Correction {
        name: "latency-quantiles",
        text: "the quantiles and extremes of op.latency and window.latency are over operations",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            let is_extreme = |name: &String| {
                let meaning = meaning_in(plan, name);
                meaning.kind == Kind::Latency && matches!(meaning.statistic, Statistic::Min | Statistic::Max)
            };
            let reads_extreme = inputs(plan, change).iter().any(is_extreme);
            claim(plan, change).is_some_and(|claim| claim.pools_latencies() || reads_extreme && !claim.binds_each_run())
        },
    },
    Correction {
        name: "open-gaps",
        text: "a gap or another wait that is still open at the end meets no upper bound",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            claim(plan, change).is_some() && inputs(plan, change).iter().any(|name| may_be_cut_short(plan, name))
        },
    },
    Correction {
        name: "liveness-excuses",
        text: "only a separation, a stopped node, a full disk or a total loss excuses liveness",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            let is_check = matches!(change, Change::Check(_)) || claim(plan, change).is_some_and(|claim| claim.check().is_some());
            is_check
                && change != Change::Check(TESTED)
                && (has_fault(plan, |_| true) || plan.network.link.loss != Probability::never())
        },
    },
    Correction {
        name: "nothing-tested",
        text: "a test that tested nothing is undecided",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            let counts_messages = |name: &String| name.starts_with("messages(") || name.starts_with("bytes(");
            let may_name_unsent_kind = plan.protocol.has_open_names && claim(plan, change).is_some();
            let needs_update = |name: &String| meaning_in(plan, name).kind == Kind::Convergence || name == "updates.lost";
            [Change::Verdict(VerdictStatus::Undecided), Change::Check(TESTED)].contains(&change)
                || claim(plan, change).is_some() && inputs(plan, change).iter().any(needs_update)
                || may_name_unsent_kind && inputs(plan, change).iter().any(counts_messages)
        },
    },
    Correction {
        name: "unreported-updates",
        text: "updates.lost has no value if the replicas report their states, but no update that they accept",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            let is_of_user = plan.protocol.family == Protocol::EMPTY.family;
            let is_affected = ["global-coordinator", "hybrid-counter", "proof-of-stake"].contains(&plan.protocol.name);
            change == Change::Metric("updates.lost") && (is_of_user || is_affected)
        },
    },
    Correction {
        name: "faults-over-hops",
        text: "a fault between two named nodes acts on their messages, also over several hops",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            let is_of_links = |fault: &Fault| matches!(fault, Fault::Partition(..) | Fault::Degrade(..));
            change == Change::Run && !matches!(plan.links.topology, Topology::Mesh) && has_fault(plan, is_of_links)
        },
    },
    Correction {
        name: "drawn-bounds",
        text: "a key is drawn even if a bound uses it, and the bound follows the draw",
        after: [0, 1, 6],
        can_cause: |plan, change| {
            let has_bound = plan.expectations.iter().any(|entry| matches!(entry.claim, Claim::Compare(_)));
            change == Change::Run && has_bound && !plan.drawn_values.is_empty()
        },
    },
    Correction {
        name: "refused-inputs",
        text: "no weaker check stands in for a consistency model, and shared memory and invariants that cannot fail are refused",
        after: [0, 1, 6],
        can_cause: |plan, change| match change {
            Change::Refusal => plan.protocol.has_outside_code,
            Change::Check(check) => plan.is_hosted() && quorate_check::checks::find_check(check).is_some(),
            _ => false,
        },
    },
    Correction {
        name: "first-resend",
        text: "with adaptive-resend, the first repeat follows the resend interval, and not ten times that",
        after: [0, 1, 7],
        can_cause: |plan, change| {
            let is_adaptive = plan.options.get(ADAPTIVE_RESEND.name) == Some(OptionValue::Flag(true));
            let may_use_resends = plan.protocol.family == Protocol::EMPTY.family && !plan.protocol.has_outside_code;
            change == Change::Run && (is_adaptive || may_use_resends)
        },
    },
    Correction {
        name: "paxos-rivals",
        text: "a candidate of Multi-Paxos never gives up for a lower ballot",
        after: [0, 1, 7],
        can_cause: |plan, change| {
            change == Change::Run && plan.protocol.name == "multi-paxos" && !plan.options.flag(CANDIDATE_BACKOFF.name)
        },
    },
    Correction {
        name: "bugs-as-mistakes",
        text: "four options that switched off a bug are planted mistakes now, which no seed draws, and of which a run has at most one",
        after: [0, 1, 7],
        can_cause: |plan, change| {
            let has_other_mistake = |bug: &str| ![bug, RIGHT_VARIANT].contains(&plan.variant);
            change == Change::Run && former_bug_of(plan.protocol.0).is_some_and(|bug| has_other_mistake(bug) || plan.is_drawn)
        },
    },
    Correction {
        name: "program-disks",
        text: "every program has a simulated disk, whose unsynced changes a crash may lose",
        after: [0, 1, 7],
        can_cause: |plan, change| {
            let counts_syncs = inputs(plan, change).iter().any(|name| name.ends_with(".syncs") || name.starts_with("disk."));
            plan.protocol.starts_programs && !plan.options.flag("machines") && (change == Change::Run || counts_syncs)
        },
    },
    Correction {
        name: "one-rule-of-leaders",
        text: "the metrics leader.* follow the rule of failover.leader for who can lead",
        after: [0, 1, 8],
        can_cause: |plan, change| inputs(plan, change).iter().any(|name| name.starts_with("leader.")),
    },
    Correction {
        name: "idle-traffic",
        text: "a longer run tells idle traffic from work, and tokens, refreshes and rounds of repair are idle",
        after: [0, 1, 8],
        can_cause: |plan, change| {
            let is_of_purpose = |name: &String| ["cost.", "idle.", "other."].iter().any(|group| name.starts_with(group));
            let is_of_reads = |name: &String| ["reads.messages", "reads.bytes", "reads.syncs"].contains(&name.as_str());
            inputs(plan, change)
                .iter()
                .any(|name| is_of_purpose(name) || is_of_reads(name) || has_token(plan) && name.starts_with("messages"))
        },
    },
    Correction {
        name: "ring-rejoins",
        text: "a process that the token skips asks to rejoin the ring, although it hears the others' broadcasts",
        after: [0, 1, 8],
        can_cause: |plan, change| change == Change::Run && has_token(plan),
    },
    Correction {
        name: "pauses-of-clients",
        text: "a long time in which nobody asks is no outage",
        after: [0, 1, 8],
        can_cause: |plan, change| inputs(plan, change).iter().any(|name| name == FAILOVER_TIME),
    },
    Correction {
        name: "overlapping-stages",
        text: "a message passes the stages with a bandwidth at the same time, packet by packet",
        after: [0, 1, 9],
        can_cause: |plan, change| change == Change::Run && limited_stage_count(plan) > 1,
    },
    Correction {
        name: "confirmed-transfers",
        text: "Raft confirms a transfer of leadership only after the election that the transfer has caused",
        after: [0, 1, 9],
        can_cause: |plan, change| change == Change::Run && plan.protocol.name == "raft" && may_transfer_leadership(plan),
    },
    Correction {
        name: "late-segments",
        text: "TCP times out and sends again if a packet is only late, and its timer follows the measured round trip",
        after: [0, 1, 10],
        can_cause: |plan, change| {
            let is_of_transport = |name: &String| name.starts_with("transport.");
            plan.network.has_tcp() && (change == Change::Run || inputs(plan, change).iter().any(is_of_transport))
        },
    },
    Correction {
        name: "data-files",
        text: "a table's separator is the one that gives its columns, and no lost ping, header or statistic is a sample",
        after: LAST_GUESSING_VERSION,
        can_cause: |plan, change| change == Change::Run && !plan.data_files.0.is_empty(),
    },
    Correction {
        name: "lemmas",
        text: "a planted mistake fails at the step that breaks the proof, even if no harm follows",
        after: [0, 1, 12],
        can_cause: |plan, change| change == Change::Check("lemmas") && plan.variant != RIGHT_VARIANT,
    },
    Correction {
        name: "early-deliveries",
        text: "a delivery that no majority has stored fails at its record, and not at the process's next message",
        after: [0, 1, 12],
        can_cause: |plan, change| change == Change::Run && plan.protocol.family == "order" && plan.variant != RIGHT_VARIANT,
    },
    Correction {
        name: "clients-of-commit",
        text: "a participant refuses its client also if a peer tells it of the abort, and does not retry what it has committed",
        after: [0, 1, 13],
        can_cause: |plan, change| change == Change::Run && plan.protocol.family == "commit",
    },
    Correction {
        name: "lone-broadcaster",
        text: "a single process stops its timer of retransmissions after a restart",
        after: [0, 1, 12],
        can_cause: |plan, change| change == Change::Run && plan.protocol.family == "order" && plan.nodes == 1,
    },
    Correction {
        name: "nothing-left-over",
        text: "a run that has come to rest fails if a node keeps open work for ever",
        after: [0, 1, 12],
        can_cause: |_, change| change == Change::Check("nothing-left-over"),
    },
    Correction {
        name: "lost-commands",
        text: "a deposed leader of Multi-Paxos redirects the clients whose commands were lost",
        after: [0, 1, 13],
        can_cause: |plan, change| change == Change::Run && plan.protocol.name == "multi-paxos",
    },
    Correction {
        name: "first-burst",
        text: "a link with bursts of loss starts in the bad state as often as it is in that state later",
        after: [0, 1, 13],
        can_cause: |plan, change| change == Change::Run && has_bursts(plan),
    },
    Correction {
        name: "lost-processes",
        text: "a broadcast need not progress once the processes that it needs have left or lost their disks",
        after: [0, 1, 13],
        can_cause: |plan, change| {
            let loses_disk =
                |fault: &Fault| matches!(fault, Fault::Wipe(_) | Fault::Corrupt(..) | Fault::Leave(_) | Fault::Join(_));
            matches!(change, Change::Check("agreement" | "converges"))
                && plan.protocol.family == "order"
                && has_fault(plan, loses_disk)
        },
    },
    Correction {
        name: RUN_TO_REST,
        text: "a run finishes what it began before its duration, and checks, waits and outcomes are judged then",
        after: [0, 1, 14],
        can_cause: |plan, change| {
            let may_move = |name: &String| {
                let is_of_idle_traffic = ["cost.", "idle.", "other.", "reads."].iter().any(|group| name.starts_with(group));
                is_of_idle_traffic
                    || name == "ops.overloaded"
                    || name.contains('(')
                    || meaning_in(plan, name).horizon == Horizon::Rest
            };
            let is_check = matches!(change, Change::Check(_)) || claim(plan, change).is_some_and(|claim| claim.check().is_some());
            !plan.protocol.is_opaque && (is_check || inputs(plan, change).iter().any(may_move))
        },
    },
    Correction {
        name: RANGES,
        text: "a bound judges the whole range of a value, and only the outages and the faults that a run has met",
        after: [0, 1, 15],
        can_cause: |plan, change| {
            let may_be_range = |name: &String| {
                let meaning = meaning_in(plan, name);
                meaning.horizon == Horizon::Rest || meaning.kind.omits_unanswered() || name.contains('(')
            };
            let is_bound = claim(plan, change).is_some_and(|claim| claim.check().is_none());
            let reads_range =
                claim(plan, change).is_some_and(Claim::pools_latencies) || inputs(plan, change).iter().any(may_be_range);
            (is_bound || plan.protocol.is_opaque) && reads_range || change == Change::Metric("rest.time")
        },
    },
];

impl Correction {
    /// Whether a value may mean something else since. The exceptions only concern the values that the end of a run cut off.
    pub fn redefines_values(&self) -> bool {
        ![RUN_TO_REST, RANGES].contains(&self.name)
    }

    /// The corrections that can cause one of the changes. `version` is that of quorate when it stored the run, if that is known.
    pub fn behind(changes: &[Change<'_>], version: Option<&str>, plan: &Plan, seed: u64) -> Vec<&'static Correction> {
        let plan = plan.for_seed(seed);
        let causes = without_consequences(changes);
        let later = CORRECTIONS.iter().filter(|correction| version.is_none_or(|version| is_at_most(version, correction.after)));
        later.filter(|correction| causes.iter().any(|change| (correction.can_cause)(&plan, *change))).collect()
    }
}

impl fmt::Display for Correction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name, self.text)
    }
}

/// Another run has other results, and the verdict follows the checks and expectations.
fn without_consequences<'a>(changes: &[Change<'a>]) -> Vec<Change<'a>> {
    if changes.contains(&Change::Run) {
        return vec![Change::Run];
    }
    let has_other_finding = changes.iter().any(|change| matches!(change, Change::Check(_) | Change::Expectation(_)));
    changes.iter().copied().filter(|change| !has_other_finding || !matches!(change, Change::Verdict(_))).collect()
}

/// The claim of a changed expectation.
fn claim<'p>(plan: &'p Plan, change: Change<'_>) -> Option<&'p Claim> {
    let Change::Expectation(name) = change else { return None };
    plan.expectations.iter().find(|entry| entry.name == name).map(|entry| &entry.claim)
}

/// The names of the metrics on which a changed metric or expectation rests.
fn inputs(plan: &Plan, change: Change<'_>) -> Vec<String> {
    let names = |metrics: Vec<MetricRef>| metrics.iter().map(|metric| metric.name.to_string()).collect();
    match change {
        Change::Metric(name) => {
            let slice = plan.slices.iter().find(|slice| *slice.name == *name);
            slice.map_or_else(|| vec![name.to_string()], |slice| names(slice.inputs()))
        }
        _ => claim(plan, change).map_or_else(Vec::new, |claim| names(claim.inputs())),
    }
}

/// Whether the metric's value may leave out a wait that outlasted the run.
fn may_be_cut_short(plan: &Plan, metric: &str) -> bool {
    let is_own_time = plan.metric(metric).is_some_and(|it| it.unit == Unit::Seconds && it.meaning.kind == Kind::Other);
    let is_gap = metric.starts_with("availability.") || metric.starts_with("operations(");
    is_own_time || is_gap || is_headline(plan.protocol.0, metric) || metric == "messages.vs_formula"
}

fn meaning_in(plan: &Plan, metric: &str) -> Meaning {
    plan.metric(metric).map_or(Meaning::PLAIN, |metric| metric.meaning)
}

fn bounds_latency(claim: &Claim) -> bool {
    let is_latency = |input: &MetricRef| input.meaning.kind.omits_unanswered();
    claim.pools_latencies() || claim.inputs().iter().any(is_latency)
}

/// How many of the four stages of a link have a bandwidth somewhere.
fn limited_stage_count(plan: &Plan) -> usize {
    let stages = [
        plan.hosts.iter().any(|hosts| hosts.egress.is_some()),
        plan.links.links.iter().any(|link| link.bandwidth.is_some()),
        !plan.links.shared_links.is_empty(),
        plan.hosts.iter().any(|hosts| hosts.ingress.is_some()),
    ];
    stages.into_iter().filter(|is_limited| *is_limited).count()
}

fn may_transfer_leadership(plan: &Plan) -> bool {
    let is_transfer =
        |operation: &ClientOperation| matches!(operation, ClientOperation::Administer(AdminCommand::TransferLeadership(_)));
    plan.populations.iter().any(|entry| entry.population.mix.transfers > 0)
        || plan.workload.iter().any(|planned| is_transfer(&planned.ask))
}

fn has_token(plan: &Plan) -> bool {
    ["token-ring", "moving-sequencer"].contains(&plan.protocol.name)
}

/// Random faults, changes of links and faults of single messages count as faults of every kind.
fn has_bursts(plan: &Plan) -> bool {
    let mut faults = plan.timeline.iter().map(|scheduled| &scheduled.fault);
    let mut patterns = plan.nemesis.iter().flat_map(|nemesis| &nemesis.kinds).map(|kind| &kind.pattern);
    plan.links.links.iter().any(|link| link.bursts.is_some())
        || faults.any(|fault| matches!(fault, Fault::Degrade(_, links) if links.bursts.is_some()))
        || patterns.any(|pattern| matches!(pattern, Pattern::Degrade(links) if links.bursts.is_some()))
}

fn has_fault(plan: &Plan, is_of_kind: fn(&Fault) -> bool) -> bool {
    plan.timeline.iter().any(|scheduled| is_of_kind(&scheduled.fault))
        || plan.nemesis.is_some()
        || !plan.network.changes.is_empty()
        || !plan.settings.steps.is_empty()
}
