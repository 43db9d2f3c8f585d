//! Decides which guarantees the store gives in a run, from its options, its workload and its faults.

use super::actor::Node;
use super::key_history::{Access, KeyHistory};
use super::level::Quorum;
use super::message::Fact;
use super::options::{ReadRepair, Versioning};
use super::rules::{are_mixed, has_inexact_clock_groups, moves_clocks};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::outcome::Outcome;
use quorate_engine::setup::Setup;

/// The reason why a guarantee is not promised; `None` if it is.
pub(super) type Excuse = Option<&'static str>;

pub(super) struct Excuses {
    pub converges: Excuse,
    pub written: Excuse,
    pub nothing_lost: Excuse,
    pub fresh_reads: Excuse,
    pub linearizable: Excuse,
    pub serial_reads_settle: Excuse,
}

impl Excuses {
    pub(super) fn of_run(run: &RunView<'_, Node>, outcome: &Outcome, keys: &[KeyHistory<'_>]) -> Excuses {
        let run = Circumstances { run, outcome, keys };
        let disjoint_quorums = run.disjoint_quorums();
        let nothing_lost =
            run.lost_disk().or(run.expired_tombstone()).or(run.expired_hint()).or(run.misordered_writes(disjoint_quorums));
        let fresh_reads = disjoint_quorums.or(nothing_lost);
        Excuses {
            converges: (!run.run.options.anti_entropy).then_some("anti-entropy is off").or(run.withheld_tombstone()),
            written: run.mixed_paxos(),
            nothing_lost,
            fresh_reads,
            linearizable: fresh_reads.or_else(|| run.non_atomic_operations()),
            serial_reads_settle: run.regional_paxos().or(nothing_lost),
        }
    }
}

pub(super) fn clocks_differ(setup: &Setup, outcome: &Outcome) -> bool {
    has_inexact_clock_groups(setup) || outcome.faults().changes().iter().any(|(_, fault)| moves_clocks(fault))
}

struct Circumstances<'a> {
    run: &'a RunView<'a, Node>,
    outcome: &'a Outcome,
    keys: &'a [KeyHistory<'a>],
}

impl Circumstances<'_> {
    fn writes(&self) -> impl Iterator<Item = &Access<'_>> {
        self.keys.iter().flat_map(|key| &key.writes)
    }

    fn reads(&self) -> impl Iterator<Item = &Access<'_>> {
        self.keys.iter().flat_map(|key| &key.reads)
    }

    fn is_plain(&self, access: &Access<'_>) -> bool {
        self.run.options.serial_quorum(access.request).is_none()
    }

    fn had_fault(&self, is_meant: fn(&Fault) -> bool) -> bool {
        self.outcome.faults().changes().iter().any(|(_, fault)| is_meant(fault))
    }

    fn had_fact(&self, is_meant: fn(&Fact) -> bool) -> bool {
        self.run.facts.iter().any(|(_, _, fact)| is_meant(fact))
    }

    fn lost_disk(&self) -> Excuse {
        let has_loss = self.had_fault(|fault| matches!(fault, Fault::Wipe(_) | Fault::Corrupt(..) | Fault::Leave(_)));
        has_loss.then_some("a disk lost durable records")
    }

    fn expired_tombstone(&self) -> Excuse {
        let may_expire = self.run.options.gc_grace <= self.outcome.ended.0 || clocks_differ(self.run.job.setup, self.outcome);
        let has_purged = self.had_fact(|fact| matches!(fact, Fact::Purged { .. }));
        (may_expire && has_purged).then_some("a tombstone was purged after gc-grace").or(self.withheld_tombstone())
    }

    fn withheld_tombstone(&self) -> Excuse {
        self.had_fact(|fact| matches!(fact, Fact::Withheld { .. })).then_some("a tombstone was withheld after gc-grace")
    }

    fn expired_hint(&self) -> Excuse {
        (self.run.options.counts_hints() && self.had_fact(|fact| matches!(fact, Fact::HintExpired { .. })))
            .then_some("hints count towards W, and one was dropped after gc-grace")
    }

    fn serial_quorums(&self) -> impl Iterator<Item = Quorum> {
        self.reads().chain(self.writes()).filter_map(|access| self.run.options.serial_quorum(access.request))
    }

    fn regional_paxos(&self) -> Excuse {
        let placement = &self.run.options.placement;
        self.serial_quorums().any(|quorum| !quorum.overlaps(quorum, placement)).then_some("each region runs its own Paxos")
    }

    /// A regional ballot can commit the value of a global one that its coordinator then finds, and takes for a rival's.
    fn mixed_paxos(&self) -> Excuse {
        let is_mixed = are_mixed(self.serial_quorums(), &self.run.options.placement);
        is_mixed.then_some("serial and local-serial operations share the ballots of a key")
    }

    fn disjoint_quorums(&self) -> Excuse {
        let (options, placement) = (self.run.options, &self.run.options.placement);
        if let Some(reason) = self.regional_paxos() {
            Some(reason)
        } else if !self.reads().chain(self.writes()).any(|access| self.is_plain(access)) {
            None
        } else if options.counts_hints() {
            Some("hints count towards W")
        } else if !options.reads_meet_writes() {
            Some("R + W <= N")
        } else {
            let may_miss = self.serial_quorums().any(|quorum| !quorum.overlaps(options.write_quorum(), placement));
            may_miss.then_some("the majority of Paxos need not include any of W replicas")
        }
    }

    /// A write that does not read its predecessor relies on its clock to get a higher timestamp.
    fn misordered_writes(&self, disjoint_quorums: Excuse) -> Excuse {
        let versioning = self.run.options.versioning;
        let has_blind_writes = versioning == Versioning::Clock && self.writes().any(|write| self.is_plain(write));
        let relies_on_clocks = has_blind_writes || !versioning.has_siblings() && disjoint_quorums.is_some();
        let is_tie = |pair: &[Access<'_>]| pair[0].end < pair[1].begin && pair[0].invoked == pair[1].invoked;
        if !relies_on_clocks {
            None
        } else if clocks_differ(self.run.job.setup, self.outcome) {
            Some("the last writer wins by clocks that differ")
        } else {
            self.keys
                .iter()
                .any(|key| key.writes.windows(2).any(is_tie))
                .then_some("successive writes in one instant have equal timestamps")
        }
    }

    fn non_atomic_operations(&self) -> Excuse {
        let (options, quorum) = (self.run.options, self.run.options.read_quorum());
        let has_plain_reads = self.reads().any(|read| self.is_plain(read));
        let is_mixed =
            |key: &KeyHistory<'_>| key.writes.windows(2).any(|pair| self.is_plain(&pair[0]) != self.is_plain(&pair[1]));
        let reasons = [
            (options.versioning.has_siblings(), "concurrent writes remain as siblings"),
            (has_plain_reads && options.read_repair != ReadRepair::Blocking, "reads do not write back"),
            (!quorum.overlaps(quorum, &options.placement) && has_plain_reads, "two reads need not share a replica"),
            (self.keys.iter().any(is_mixed), "plain writes bypass Paxos on the same key"),
            (self.writes().any(|write| write.is_retried), "a write that its client repeats may take effect twice"),
        ];
        reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
    }
}
