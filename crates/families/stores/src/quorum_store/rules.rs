//! The options with which the quorum store keeps each guarantee in any run. [`super::promises`] decides that for one run, from
//! what happened in it.

use super::level::Quorum;
use super::object::Request;
use super::options::{self, ReadRepair, Settings, Versioning, has_cas, has_removes};
use super::placement::Placement;
use crate::conditions::{has_operation, links_carry_long_messages};
use quorate::options::OptionRules;
use quorate::options::conditions::{Scope, custom, is_on};
use quorate::prelude::*;
use quorate_engine::fault::Fault;
use quorate_engine::setup::Setup;
use quorate_engine::spread::Spread;

pub(super) fn declare(rules: &mut OptionRules) {
    rules.include::<Settings>();
    rules.add_caution(options::find_read_at_any);
    rules.add_caution(options::find_serial_write_level);
    rules.promise(&["converges"], is_on("anti-entropy"));
    rules.promise(&["converges"], links_carry_long_messages());
    rules.promise(
        &["converges"],
        custom("no compaction-delay for a tombstone that expires within the run", |scope| {
            scope.number("compaction-delay") == 0.0 || outlasts_run(scope) || !has_removes().is_met(scope)
        }),
    );
    rules.promise(
        &["written"],
        custom("no serial beside local-serial operations, if there are several regions", |scope| {
            holds(scope, |options| !are_mixed(serial_quorums(scope, options), &options.placement))
        }),
    );
    let keep_writes = &["nothing-lost", "fresh-reads", "linearizable", "serial-reads-settle"];
    rules.promise(
        keep_writes,
        custom("a gc-grace that outlasts the run, if there are removes or if hints count towards W", |scope| {
            outlasts_run(scope) || !has_removes().is_met(scope) && holds(scope, |options| !options.counts_hints())
        }),
    );
    rules.promise(
        keep_writes,
        custom("writes that are ordered by version vectors, exact clocks, Paxos, or hybrid timestamps with R + W > N", |scope| {
            let reads_first = |options: &Settings| options.versioning == Versioning::Hybrid || !has_plain_writes(scope, options);
            has_exact_clocks(scope.job.setup)
                || holds(scope, |options| options.versioning.has_siblings() || reads_first(options) && overlap(scope, options))
        }),
    );
    rules.promise(
        &["fresh-reads", "linearizable"],
        custom("R + W > N, also for the majorities of Paxos, and no hints that count towards W", |scope| {
            holds(scope, |options| overlap(scope, options))
        }),
    );
    rules.promise(
        &["serial-reads-settle"],
        custom("one Paxos for all regions", |scope| {
            holds(scope, |options| serial_quorums(scope, options).all(|quorum| quorum.overlaps(quorum, &options.placement)))
        }),
    );
    rules.promise(
        &["linearizable"],
        custom("no siblings, and reads that are serial or write back to a majority", |scope| {
            holds(scope, |options| {
                let quorum = options.read_quorum();
                let writes_back = options.read_repair == ReadRepair::Blocking && quorum.overlaps(quorum, &options.placement);
                !options.versioning.has_siblings() && (writes_back || options.read_level.is_serial())
            })
        })
        .and(custom("clients that do not retry, and no plain writes beside compare-and-set", |scope| {
            scope.job.setup.populations.iter().all(|population| population.retries.is_none())
                && holds(scope, |options| !has_cas().is_met(scope) || !has_plain_writes(scope, options))
        })),
    );
}

fn holds(scope: &Scope<'_>, test: impl Fn(&Settings) -> bool) -> bool {
    Settings::from_job(scope.job).is_ok_and(|options| test(&options))
}

fn outlasts_run(scope: &Scope<'_>) -> bool {
    scope.number("gc-grace") > scope.job.setup.duration as f64
}

fn has_plain_writes(scope: &Scope<'_>, options: &Settings) -> bool {
    let is_update = |operation: &ClientOperation| matches!(operation, ClientOperation::Update { .. });
    !options.write_level.is_serial() && (has_operation(scope, is_update, |mix| mix.updates) || has_removes().is_met(scope))
}

fn serial_quorums(scope: &Scope<'_>, options: &Settings) -> impl Iterator<Item = Quorum> {
    let cas = has_cas().is_met(scope).then_some(Request::Cas { key: 0, expected: None, value: 0 });
    [Request::Read(0), Request::Write(0, None)].into_iter().chain(cas).filter_map(|request| options.serial_quorum(request))
}

pub(super) fn are_mixed(mut serial_quorums: impl Iterator<Item = Quorum>, placement: &Placement) -> bool {
    let first = serial_quorums.next();
    placement.region_count() > 1 && serial_quorums.any(|quorum| Some(quorum) != first)
}

fn overlap(scope: &Scope<'_>, options: &Settings) -> bool {
    let meets_writes =
        |quorum: Quorum| [quorum, options.write_quorum()].iter().all(|other| quorum.overlaps(*other, &options.placement));
    options.reads_meet_writes() && serial_quorums(scope, options).all(meets_writes)
}

fn has_exact_clocks(setup: &Setup) -> bool {
    !has_inexact_clock_groups(setup) && !setup.faults.iter().any(|scheduled| moves_clocks(&scheduled.fault))
}

pub(super) fn has_inexact_clock_groups(setup: &Setup) -> bool {
    let mut groups = setup.clocks.iter();
    groups.any(|group| [group.offset_ns, group.drift_ppb] != [Spread::ZERO; 2] || group.wander.is_some() || group.jumps.is_some())
}

pub(super) fn moves_clocks(fault: &Fault) -> bool {
    matches!(fault, Fault::ClockJump(..) | Fault::Drift(..))
}
