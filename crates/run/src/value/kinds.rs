//! The one table of notes: the name of each kind, its words, which values it marks, and which verdicts it withholds. The words say what
//! is amiss in the run, and what to change.

use quorate_engine::notes::{Note, NoteKind};
use quorate_scenario::expect::checks::CUT_SHORT;
use quorate_scenario::metrics::{Kind, Meaning};
use quorate_scenario::numbers::{count_with_noun, format_count, format_nanos};

/// In the order of the kinds.
#[rustfmt::skip]
pub(crate) const KINDS: [KindInfo; NoteKind::Untested as usize + 1] = [
    value(NoteKind::LowerBound, "lower-bound", Words::OfValue("the run ended first, so this is too low; raise duration, or end the faults")),
    value(NoteKind::LargestSample, "estimate", Words::OfValue("the samples may have missed a peak; lower monitoring.interval")),
    value(NoteKind::RarelyIdle, "rarely-idle", Words::OfValue("too little rest to tell work from idle traffic; let the run go on after the work")),
    value(NoteKind::ClientsPaused, "clients-paused", Words::OfValue("too low if the outage outlasted the requests; keep asking until service is back")),
    value(NoteKind::DeclinedUpdates, "declined-updates", Words::OfValue("overdrafts and no votes count as unserved; send updates that can commit")),
    value(NoteKind::TooManyOverwrites, "too-many-overwrites", Words::OfValue("too many overwrites; name spread(since = request) in [measures]")),
    value(NoteKind::UnseenUpdates, "unseen-updates", Words::OfValue("the states do not show single updates; define applied_requests in a class, or held_updates in a library")),
    value(NoteKind::OverlappedUpdates, "overlapped-updates", Words::OfValue("probes cannot time the updates that overlapped; space them out")),
    value(NoteKind::UnknownCauses, "unknown-causes", Words::OfValue("only an estimate, because probes decide what is work; compare messages.total too")),
    value(NoteKind::HeldBack, "held-back", Words::OfValue("a fault that lasts to the end may only hold this back; let it end")),
    value(NoteKind::LastFaultOnly, "last-fault-only", Words::OfValue("only the last fault or repair counts; see failover.time and catchup.time")),
    value(NoteKind::EndedQuiet, "ended-quiet", Words::OfValue("the last event came before the end of the duration; see ops.goodput")),
    value(NoteKind::NoSuccess, "no-success", Words::OfValue("no operation that this is about succeeded; check the workload and the faults")),
    value(NoteKind::NoInterval, "no-interval", Words::OfValue("the protocol has no rounds, so these are seconds; see convergence.time")),
    value(NoteKind::ReadsDiffer, "reads-differ", Words::OfValue("the replicas still read different values at the end; add a slow read")),
    value(NoteKind::NewChains, "new-chains", Words::OfValue("after a loss, a timeout may have restarted the count; see op.latency")),
    value(NoteKind::StateMovesOn, "state-moves-on", Words::OfValue("blocks without requests count too; compare at the same load and duration")),
    value(NoteKind::CutOffLeader, "cut-off-leader", Words::OfValue("a leader that was cut off counts as running; see failover.leader")),
    value(NoteKind::OneLeader, "one-leader", Words::OfValue("only one of several leaders counts; see failover.time")),
    value(NoteKind::NamedLinks, "omits-named-links", Words::OfValue("the links of network.links do not count; select them by their names")),
    value(NoteKind::ByReplica, "by-replica", Words::OfValue("selected by the replica that answered; for the place of the client, write client = …")),
    value(NoteKind::EarlierDefinition, "earlier-definition", Words::OfValue("an earlier release measured this in another way; run it again")),
    value(NoteKind::UndoneWork, "undone-work", Words::Share("of the work was aborted or not completed; see cost.messages and availability")),
    value(NoteKind::Refusals, "includes-refusals", Words::Share("of the operations that it divides by were refused; see cost.messages")),
    value(NoteKind::IdleTraffic, "includes-idle", Words::Share("of the traffic was idle, and counts too; see cost.messages")),
    value(NoteKind::Repairs, "omits-repairs", Words::Share("of the messages repaired losses, and do not count; see cost.messages")),
    value(NoteKind::UpperBound, "upper-bound", Words::Resolution),
    value(NoteKind::UnfinishedWaits, "partial", Words::Waits),
    run(NoteKind::EndedEarly, "ended-early", Marks::All, "a violation ended the run early"),
    KindInfo { withholds: Withholds::Verdict, ..run(NoteKind::CutShort, "cut-short", Marks::All, CUT_SHORT) },
    // Only stored results have this. A class whose nodes share memory is now refused.
    run(NoteKind::SharedMemory, "shared-memory", Marks::All, "handlers changed an object that all nodes share; give each node its own, in self"),
    run(NoteKind::FaultWithoutEffect, "fault-without-effect", Marks::All, "a planned fault had no effect"),
    run(NoteKind::TriggerWithoutEffect, "trigger-without-effect", Marks::All, "a planned fault had no effect, because its trigger never fired"),
    run(NoteKind::StepWithoutEffect, "step-without-effect", Marks::All, "a step had no effect"),
    run(NoteKind::StoppedAtConvergence, "stopped-at-convergence", Marks::Duration, "convergence ended the run before its duration; write time.simulated for the length of a run"),
    run(NoteKind::UnknownEffects, "unknown-effects", Marks::All, "it is unknown whether all faults and steps had an effect: an earlier release stored them"),
    run(NoteKind::UnknownEnd, "unknown-end", Marks::Duration, "it is unknown whether the run lasted for its duration: an earlier release stored them"),
    run(NoteKind::ProbeTraffic, "probe-traffic", Marks::All, "probes made the nodes send messages, which count as traffic and may have spread updates"),
    run(NoteKind::LimitedByOption, "limited-by-option", Marks::Service, "an option limited the run"),
    run(NoteKind::LimitedTail, "limited-tail", Marks::Tails, "an option held up the slowest operations"),
    run(NoteKind::NeedlessRetries, "needless-retries", Marks::Traffic, "needless retries raised the traffic"),
    run(NoteKind::Unjudged, "unjudged", Marks::All, "no history or final state was judged, so answers may be wrong; a violation during the run still fails it"),
    KindInfo { withholds: Withholds::PassIfInAllRuns, ..run(NoteKind::Untested, "untested", Marks::None, "") },
];

pub(crate) struct KindInfo {
    pub(crate) kind: NoteKind,
    /// The name in JSON and in the rows of a sweep.
    pub(crate) name: &'static str,
    pub(crate) words: Words,
    marks: Marks,
    pub(crate) withholds: Withholds,
}

#[derive(Clone, Copy)]
pub(crate) enum Words {
    OfValue(&'static str),
    /// They follow a percentage.
    Share(&'static str),
    Resolution,
    Waits,
    OfRun(&'static str),
}

/// Which values of its subject a note marks.
#[derive(Clone, Copy)]
enum Marks {
    All,
    /// Those that take `duration` for the length of the run.
    Duration,
    /// All but costs.
    Service,
    Tails,
    Traffic,
    None,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Withholds {
    Nothing,
    /// Its subject cannot pass if every run has the note.
    PassIfInAllRuns,
    /// No bound holds or fails on the run, nor on a statistic that includes it.
    Verdict,
}

const fn value(kind: NoteKind, name: &'static str, words: Words) -> KindInfo {
    KindInfo { kind, name, words, marks: Marks::All, withholds: Withholds::Nothing }
}

const fn run(kind: NoteKind, name: &'static str, marks: Marks, words: &'static str) -> KindInfo {
    KindInfo { marks, ..value(kind, name, Words::OfRun(words)) }
}

pub(crate) fn info_of(kind: NoteKind) -> &'static KindInfo {
    let info = &KINDS[kind as usize];
    assert!(info.kind == kind, "{kind:?} has the place of {:?} in the table", info.kind);
    info
}

impl KindInfo {
    pub(crate) fn marks(&self, value: Concern) -> bool {
        match self.marks {
            Marks::All => true,
            Marks::Duration => value.uses_duration,
            Marks::Service => value.has_service,
            Marks::Tails => value.has_tail,
            Marks::Traffic => value.has_traffic,
            Marks::None => false,
        }
    }

    pub(crate) fn has_counts(&self) -> bool {
        matches!(self.words, Words::Share(_) | Words::Waits)
    }
}

/// What a value rests on, as far as that decides which notes of its run mark it.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Concern {
    pub uses_duration: bool,
    has_traffic: bool,
    has_service: bool,
    pub(crate) has_tail: bool,
}

impl Concern {
    /// That of all values of a run that are not computed from `duration`.
    pub const ANY: Concern = Concern { uses_duration: false, has_traffic: true, has_service: true, has_tail: true };

    pub(crate) fn of_metrics(mut meanings: impl Iterator<Item = Meaning> + Clone) -> Concern {
        Concern {
            uses_duration: false,
            has_traffic: meanings.clone().any(|meaning| meaning.kind == Kind::Traffic),
            has_tail: meanings.clone().any(|meaning| meaning.is_tail()),
            has_service: meanings.any(|meaning| !meaning.kind.is_cost() && meaning.kind != Kind::Idle),
        }
    }

    pub fn any(uses_duration: bool) -> Concern {
        Concern { uses_duration, ..Concern::ANY }
    }
}

pub fn note_on(Note { kind, count, total, time }: Note) -> String {
    match info_of(kind).words {
        Words::OfValue(words) | Words::OfRun(words) => words.to_string(),
        // This rounds down, so that 100 % means all.
        Words::Share(words) => format!("{} % {words}", u128::from(count) * 100 / u128::from(total.max(1))),
        Words::Resolution => format!("up to {} too high; read or probe more often", format_nanos(time.unwrap_or(0))),
        Words::Waits => {
            let age = time.map_or_else(String::new, |age| format!(", after up to {}", format_nanos(age)));
            let waits = count_with_noun(total, "wait");
            format!("{} of {waits} had not ended{age}; let the run go on after the work and the faults", format_count(count))
        }
    }
}
