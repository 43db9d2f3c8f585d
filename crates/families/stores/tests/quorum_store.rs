//! Tests that the quorum store gives what theory predicts for its options, and no more.

use quorate_check::Verdict;
use quorate_harness::judge::verdict_of;
use quorate_harness::registry::Registry;
use quorate_run::run::{RunReport, Verify, run_seed};
use quorate_scenario::expect::RunResults;
use quorate_scenario::plan::Plan;
use quorate_scenario::scenario::parse_with;
use quorate_scenario::text::{Files, Override, Source};
use quorate_testkit::{effort, sample};

/// `changes` are separated by spaces, and each is as for `--set`. A leading dot stands for the protocol's options.
pub(crate) fn load(scenario: &str, changes: &str) -> Result<Plan, String> {
    let bytes = std::fs::read(format!("{}/../../../scenarios/{scenario}.toml", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let (source, files) = (Source { name: scenario.to_string(), bytes: &bytes }, Files::default());
    let prefix = |change: &str| if change.starts_with('.') { "protocol.quorum-store" } else { "" };
    let parse = |change| Override::parse(&format!("{}{change}", prefix(change))).unwrap();
    let overrides: Vec<Override> = changes.split_whitespace().map(parse).collect();
    let registry = Registry::new().and_family(&quorate_stores::FAMILY);
    parse_with(&registry, &source, &overrides, &files).map_err(|errors| errors.plain(&source, &files))
}

fn example(suffix: &str, changes: &str) -> Plan {
    load(&format!("stores/quorum-store{suffix}"), changes).unwrap()
}

fn run(plan: &Plan, seed: u64) -> RunReport<'_> {
    run_seed(plan, seed, Verify::IfExpected).unwrap_or_else(|failure| panic!("{failure}"))
}

pub(crate) fn verdict(plan: &Plan, seed: u64, check: &str) -> Verdict {
    verdict_of(run(plan, seed).checks.of(check).unwrap())
}

/// The reason and the evidence of a violation that the protocol had not promised to avoid.
fn unpromised_violation(verdict: &Verdict) -> Option<&str> {
    let Verdict::NotJudged(text) = verdict else { return None };
    text.strip_prefix("violated, but not promised because ")
}

fn metric(plan: &Plan, name: &str) -> f64 {
    run(plan, 1).metric(name).unwrap_or_else(|| panic!("{name} has no value"))
}

#[test]
fn reads_are_fresh_exactly_if_r_and_w_exceed_n() {
    for (n, r, w) in (2..=effort(2, 4)).flat_map(|n| (1..=n).flat_map(move |r| (1..=n).map(move |w| (n, r, w)))) {
        let plan = example("-staleness", &format!("parameters.n={n} .r={r} .w={w} parameters.operations=300"));
        let verdict = verdict(&plan, 1, "fresh-reads");
        let is_refuted = unpromised_violation(&verdict).is_some_and(|text| text.contains("R + W <= N"));
        assert!(if r + w > n { verdict == Verdict::Ok } else { is_refuted }, "N {n}, R {r}, W {w}: {verdict:?}");
    }
}

#[test]
fn a_regional_ballot_can_commit_a_compare_and_set_that_then_reports_failure() {
    let text = r#"
        schema = 1
        name = "mixed-serial-levels"
        duration = "740ms"
        nodes = 6
        regions = { ireland = "0..3", canada = "3..6" }
        protocol.quorum-store = { heartbeats = true, interval = "300ms", read-level = "local-serial", strategy = "network-topology" }
        network = { latency = { lognormal = { median = "3ms", p99 = "40ms" } }, duplication = 0.02 }
        [[workload.clients]]
        count = 6
        sends = [
            { at = "517ms", client = 1, to = 2, cas = 0 },
            { at = "520ms", to = 4, read = 0 },
            { at = "600ms", client = 5, to = 1, read = 0 },
        ]"#;
    let source = Source { name: "mixed".to_string(), bytes: text.as_bytes() };
    let plan = parse_with(&Registry::new().and_family(&quorate_stores::FAMILY), &source, &[], &Files::default()).ok().unwrap();
    let verdict = verdict(&plan, 15, "written");
    assert!(unpromised_violation(&verdict).is_some_and(|text| text.contains("local-serial")), "{verdict:?}");
}

#[test]
fn weak_options_show_their_anomaly_and_strong_ones_do_not() {
    let no_repair = ".hinted-handoff=false .read-repair=none";
    for (scenario, check, weak, reason, strong) in [
        ("", "fresh-reads", ".read-level=one", "R + W <= N", ".read-level=one .write-level=all"),
        ("-sloppy", "fresh-reads", "", "hints count towards W", ".sloppy-quorum=false"),
        ("-skew", "nothing-lost", "", "clocks that differ", ".versioning=hybrid"),
        ("-skew", "nothing-lost", ".write-level=all", "clocks that differ", ".versioning=dotted"),
        ("-skew", "fresh-reads", ".read-level=all", "clocks that differ", "clocks=[]"),
        ("-tombstones", "fresh-reads", ".gc-grace=100ms", "tombstone was purged", ".gc-grace=700ms duration=2s"),
        ("-regions", "fresh-reads", "", "R + W <= N", ".write-level=each-quorum"),
        ("-repair", "converges", no_repair, "anti-entropy is off", ".read-repair=none"),
        ("-repair", "converges", no_repair, "anti-entropy is off", ".hinted-handoff=false"),
        ("-repair", "converges", no_repair, "anti-entropy is off", &format!("{no_repair} .anti-entropy=true")),
    ] {
        let judge = |changes: &str| verdict(&example(scenario, changes), 1, check);
        let unexpected = judge(&format!("{weak} expect={{}}"));
        assert!(unpromised_violation(&unexpected).is_some_and(|text| text.contains(reason)), "{scenario} {weak}: {unexpected:?}");
        assert_eq!(judge(&format!("{weak} expect={{it='{check}'}}")).name(), "violation", "{scenario} {weak}");
        assert_eq!(judge(&format!("{strong} expect={{it='{check}'}}")), Verdict::Ok, "{scenario} {strong}");
    }
}

#[test]
fn a_hint_is_delivered_only_within_the_grace_period() {
    let no_removal = "workload.removes=[] workload.reads=[] expect={}";
    let copies = |changes: &str| metric(&example("-old-hint", &format!("{no_removal} {changes}")), "convergence.coverage");
    assert!(copies("") < 1.0 && copies(".gc-grace=2s") == 1.0);
    // The hint leaves in time, and expires on its way.
    let slow_link = "faults[1]={at='50ms',degrade={from=3,to=2,delay='750ms'}} .interval=100ms";
    for changes in ["", slow_link, ".sloppy-quorum=true"] {
        let judge = |variant| verdict(&example("-old-hint", &format!("{changes} variant={variant}")), 1, "fresh-reads");
        assert_eq!(
            [judge("right").name(), judge("delivers-expired-hints").name()],
            [Verdict::Ok.name(), "violation"],
            "{changes}"
        );
    }
}

#[test]
fn a_write_that_only_an_expired_hint_held_is_lost_without_a_broken_promise() {
    let outage = "faults=[{at='5ms',for='800ms',crash='0..3'}] .write-level=any workload.removes=[] expect={}";
    let verdict = verdict(&example("-old-hint", outage), 1, "nothing-lost");
    assert!(unpromised_violation(&verdict).is_some_and(|text| text.contains("dropped after gc-grace")), "{verdict:?}");
}

#[test]
fn until_a_compaction_only_the_quorums_with_the_old_replica_return_a_removed_value() {
    let reads = "duration=2s .gc-grace=100ms expect={} workload.reads=[{at='800ms',from=2},{at='1200ms',from=0}]";
    let faults = "faults=[{at='50ms',for='400ms',crash=2},{at='1100ms',crash=2}]";
    for (delay, stale_share) in [("0s", 1.0), ("10s", 0.5)] {
        let plan = example("-tombstones", &format!("{reads} {faults} .compaction-delay={delay}"));
        assert_eq!(metric(&plan, "store.stale_reads"), stale_share, "{delay}");
        assert!(unpromised_violation(&verdict(&plan, 1, "fresh-reads")).is_some(), "{delay}");
    }
}

#[test]
fn a_purge_is_no_new_disagreement() {
    let convergence = |changes: &str| {
        let plan = example("-tombstones", &format!("duration=3s expect={{}} workload.reads=[] {changes}"));
        let report = run(&plan, 1);
        assert_eq!(
            report.outcome.fact_counts.iter().any(|(kind, count)| *kind == "purged" && *count > 0),
            changes.contains("gc-grace")
        );
        report.metric("convergence.time")
    };
    let two_removals = "faults=[] workload.removes=[{at='60ms',from=0},{at='61ms',from=1}]";
    for changes in ["faults=[]", "faults=[] .versioning=dotted", two_removals, ""] {
        let expected = convergence(changes);
        assert!(expected.is_some(), "{changes}");
        assert_eq!(convergence(&format!("{changes} .gc-grace=1s")), expected, "{changes}");
    }
    assert_eq!(convergence("faults=[] .gc-grace=0s"), convergence("faults=[]"));
    // n2 keeps the removed value.
    assert_eq!(convergence(".anti-entropy=false .gc-grace=1s"), None);
}

/// n2 is down from 1 s to 7 s, and the hint window is 3 s.
#[test]
fn with_heartbeats_the_hint_window_counts_from_the_start_of_an_outage() {
    let outage = "duration=9s faults=[{at='1s',for='6s',crash=2}] .max-hint-window=3s workload.reads=[] expect={}";
    for (write_at, heartbeats, hint_count) in
        [("5s", false, 1.0), ("5s", true, 0.0), ("3800ms", true, 1.0), ("4200ms", true, 0.0)]
    {
        let plan = example("-repair", &format!("{outage} workload.updates[0].at={write_at} .heartbeats={heartbeats}"));
        assert_eq!(metric(&plan, "quorum.hints"), hint_count, "{write_at} {heartbeats}");
    }
}

#[test]
fn without_a_grace_period_no_hint_is_delivered() {
    let coverage =
        |grace| metric(&example("-repair", &format!("workload.reads=[] expect={{}} .gc-grace={grace}")), "convergence.coverage");
    assert!(coverage("0s") < 1.0 && coverage("1s") == 1.0);
}

#[test]
fn a_serial_read_settles_a_write_that_timed_out() {
    let sends = "workload.clients[0].sends";
    let serial_write = format!(".write-level=serial {sends}[0]={{at='10ms',client=0,to=0,update=0}}");
    for changes in ["", &serial_write] {
        let judge = |variant, check| verdict(&example("-serial-read", &format!("{changes} variant={variant}")), 1, check);
        assert_eq!(judge("right", "serial-reads-settle"), Verdict::Ok, "{changes}");
        assert_eq!(judge("reads-without-proposal", "serial-reads-settle").name(), "violation", "{changes}");
        assert_eq!(judge("reads-without-proposal", "linearizable"), Verdict::Ok, "{changes}");
    }
    // The client gives up, but its coordinator goes on, and succeeds after the first read.
    let patient = example("-serial-read", ".write-request-timeout=2s .silent-after=50ms .contention-backoff=1ms duration=1s");
    assert_ne!(verdict(&patient, 1, "serial-reads-settle").name(), "violation");
}

#[test]
fn a_lucky_run_does_not_count_as_a_pass() {
    let plan = example("", ".write-level=one expect={}");
    assert_eq!(verdict(&plan, 1, "fresh-reads"), Verdict::NotJudged("held, but not promised because R + W <= N".to_string()));
}

#[test]
fn linearizability_fails_where_it_is_not_promised() {
    for (changes, reason) in [
        (".read-repair=background", "reads do not write back"),
        (".r=1 .w=3", "two reads need not share a replica"),
        ("workload.clients[0].mix={reads=2,updates=1,cas=1}", "plain writes bypass Paxos"),
    ] {
        let plan = load("museum/abd-no-writeback", changes).unwrap();
        let seed = (1..=200).find(|seed| verdict(&plan, *seed, "linearizable").name() == "violation").expect(changes);
        let plan = load("museum/abd-no-writeback", &format!("{changes} expect={{}}")).unwrap();
        assert!(verdict(&plan, seed, "linearizable").evidence().contains(reason), "{changes}");
    }
}

#[test]
fn a_side_of_a_partition_serves_exactly_if_it_has_a_quorum() {
    for (side, size) in sample(7, (1..5).flat_map(|side| (1..=5).map(move |size| (side, size)))) {
        let fault = format!("faults=[{{at='1ms',partition={{groups=['0..{side}','{side}..5']}}}}]");
        let plan =
            example("-timeout", &format!("nodes=5 .replication-factor=5 .anti-entropy=false .r={size} .w={} {fault}", 6 - size));
        assert_eq!(metric(&plan, "reads.availability"), f64::from(side >= size), "{side} nodes, R {size}");
        assert_eq!(metric(&plan, "ops.refused"), 0.0, "a write that timed out has not failed");
        assert_eq!(metric(&plan, "writes.availability"), f64::from(side >= 6 - size), "{side} nodes, W {}", 6 - size);
    }
}

#[test]
fn concurrent_writes_are_lost_or_become_siblings() {
    for writers in 1..=5 {
        let writes = format!("nodes=5 workload.updates=[{{at='10ms',from='0..{writers}'}}] expect={{}}");
        let measure = |versioning, name| metric(&example("-siblings", &format!("{writes} .versioning={versioning}")), name);
        assert_eq!(measure("clock", "quorum.lost_versions"), f64::from(writers - 1));
        for versioning in ["version-vector", "dotted"] {
            assert_eq!(measure(versioning, "quorum.lost_versions"), 0.0);
            assert_eq!(measure(versioning, "quorum.siblings_max"), f64::from(writers));
        }
    }
}

#[test]
fn only_dots_keep_overlapping_writes_from_piling_up_siblings() {
    let workload = "duration=1s workload.updates=[{at='10ms',from=0,count=40,every='15ms'}] workload.reads[0].at=900ms";
    let siblings =
        |versioning| metric(&example("-siblings", &format!("{workload} .versioning={versioning}")), "quorum.siblings_max");
    assert_eq!([siblings("dotted"), siblings("version-vector")], [2.0, 40.0]);
}

#[test]
fn metrics_match_runs_that_can_be_followed_by_hand() {
    let outage = "faults[0].for=290ms workload.updates=[{at='10ms',from=0,count=3,every='80ms'}]";
    let cut_off = "nodes=5 faults[0].partition.isolate=2 workload.updates[0].from=2 .silent-after=20ms";
    for (scenario, changes, name, expected) in [
        // The write ends at 30 ms and reaches n2 at 90 ms. The read begins at 40 ms.
        ("", ".r=1", "store.stale_reads", 1.0),
        ("", ".r=1", "store.stale_age", 0.01),
        ("", ".r=1", "quorum.visibility", 0.06),
        ("", "", "store.staleness_max", 0.0),
        // The removal ends at 80 ms, and the read begins at 800 ms.
        ("-tombstones", ".gc-grace=100ms", "store.staleness_max", 0.72),
        ("-tombstones", "", "store.stale_reads", 0.0),
        ("-regions", "", "store.stale_reads", 0.5),
        ("-cas", "workload.clients[0].sends=[{at='10ms',to=0,cas=0}]", "quorum.cas_latency", 0.08),
        ("-repair", outage, "quorum.hints", 3.0),
        ("-repair", &format!("{outage} .max-hint-window=100ms"), "quorum.hints", 2.0),
        ("-timeout", &format!("{cut_off} .write-level=any"), "writes.availability", 1.0),
        ("-timeout", &format!("{cut_off} .write-level=one"), "writes.availability", 0.0),
    ] {
        let measured = metric(&example(scenario, changes), name);
        assert!((measured - expected).abs() < 1e-9, "{scenario} {changes}: {name} is {measured}");
    }
}

/// Each bound is 4.9 standard errors, which is the level 1e-6, of the first reads. These are a quarter of the operations.
#[test]
fn the_values_of_reads_confirm_the_published_staleness_and_the_measured_t() {
    let count = effort(500, 16_000);
    let error_scale = (16_000.0 / f64::from(count)).sqrt();
    let plan = example("-staleness", &format!("parameters.operations={count}"));
    let report = run(&plan, 1);
    let at_once = report.metric("quorum.first_reads_fresh").unwrap();
    assert!((at_once - 0.439).abs() < 0.039 * error_scale, "{at_once}");
    let t_us = report.metric("quorum.visibility_p99").unwrap() * 1e6;
    let later = metric(
        &example("-staleness", &format!("parameters.operations={count} parameters.t={t_us:.0}us")),
        "quorum.first_reads_fresh",
    );
    assert!((later - 0.99).abs() < 0.0077 * error_scale, "{later}");
}

#[test]
fn contradictory_options_are_refused() {
    for (scenario, changes, message) in [
        ("", ".r=4", "needs 4 replicas, but a key has 3"),
        ("", ".w=2 .write-level=all", "remove one of them"),
        ("", ".coordinators=1", "the cluster has 2"),
        ("", ".coordinators=3", "no node is left"),
        ("", ".sloppy-quorum=true .hinted-handoff=false", "store hints"),
        ("", ".versioning=dotted .read-level=serial", "Paxos needs a single value"),
        ("-cas", ".versioning=dotted", "compare-and-set needs a single value"),
        ("-regions", ".strategy=simple", "needs replicas in every region"),
        ("-regions", ".replication-factor=4", "a region has 3"),
        ("-regions", "network.links=[{name='sea',between=['0..3','3..6'],loss=0.1}]", "region of some nodes is unclear"),
    ] {
        let start = |plan: Plan| run_seed(&plan, 1, Verify::IfExpected).map(drop).map_err(|failure| failure.to_string());
        let error = load(&format!("stores/quorum-store{scenario}"), changes).and_then(start).expect_err(changes);
        assert!(error.contains(message), "{changes}: {error}");
    }
}

#[test]
fn bytes_between_regions_have_no_value_if_named_links_hide_them() {
    let with_link = |name: &str| {
        example(
            "",
            &format!(r#"regions={{east="0..2",west="2..3"}} network.links=[{{name="{name}",between=["0..2",2],latency="9ms"}}]"#),
        )
    };
    assert!(metric(&with_link("plain"), "store.region_bytes") > 0.0);
    assert_eq!(run(&with_link("atlantic"), 1).metric("store.region_bytes"), None);
}
