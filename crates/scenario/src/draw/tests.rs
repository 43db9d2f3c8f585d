//! Compares edited plans with those that the parser makes of the whole changed scenario.

use super::*;
use crate::text::{Override, Source, axes};
use quorate_effort::{effort, sample};
use std::path::{Path, PathBuf};

fn parse(text: &str) -> Result<Plan, Errors> {
    parse_changed(text, &[])
}

/// One plan for each case, or the only one.
fn parse_cases(text: &str) -> Vec<Plan> {
    let source = Source { name: "swarm.toml".to_string(), bytes: text.as_bytes() };
    let tree = crate::text::parse_tree(&source, &[]).unwrap();
    let choose = |name: &str| Override { key: axes::CASE.to_string(), value: name.to_string() };
    let plans = Vec::from_iter(axes::all_cases(&tree).map(|case| parse_changed(text, &[choose(&case.key)]).unwrap()));
    if plans.is_empty() { vec![parse(text).unwrap()] } else { plans }
}

fn parse_changed(text: &str, overrides: &[Override]) -> Result<Plan, Errors> {
    let source = Source { name: "swarm.toml".to_string(), bytes: text.as_bytes() };
    crate::scenario::parse_with(&quorate_protocols::registry::builtin(), &source, overrides, &Files::default())
}

fn check(plan: &Plan, seeds: u64) {
    let mut parsing = plan.clone();
    parsing.draw_template = Memo::enabled();
    let without_edits = || {
        let mut template = Template::new(plan.draws.as_deref().unwrap(), &plan.without_draws());
        template.allows_edits = false;
        template
    };
    parsing.draw_template.get_or_compute(|_| false, without_edits);
    let all_parsed = Vec::from_iter((0..seeds).map(|seed| parsing.for_seed(seed).into_owned()));
    assert_eq!(stage_count(&parsing), 0, "the oracle has reused a plan");
    for (seed, mut parsed) in (0..).zip(all_parsed) {
        let edited = plan.for_seed(seed);
        parsed.nemesis_faults = Memo::default();
        assert_eq!(edited.drawn_values, parsed.drawn_values, "{}, seed {seed}", plan.name);
        assert!(*edited == parsed, "{}, seed {seed}:\n{}\n{}", plan.name, edited.to_json(), parsed.to_json());
        assert!(edited.setup(seed).faults == parsed.setup(seed).faults, "{}, seed {seed}", plan.name);
    }
}

fn stage_count(plan: &Plan) -> usize {
    plan.draw_template.get_or_compute::<Template>(|_| true, || panic!("no seed has drawn")).stages().len()
}

fn files_in(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        Ok(entries) => entries.flat_map(|entry| files_in(&entry.unwrap().path())).collect(),
        Err(_) => vec![path.to_path_buf()],
    }
}

#[test]
fn built_in_swarms_draw_the_plans_of_the_parser() {
    let mut paths = files_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios"));
    paths.retain(|path| path.to_string_lossy().ends_with("swarm.toml"));
    paths.compact_sort();
    let texts = paths.iter().map(|path| std::fs::read_to_string(path).unwrap());
    let drawing = texts.filter(|text| text.contains("\n[draw") || text.contains("\ndraw = true"));
    let plans: Vec<Plan> = sample(6, drawing).iter().flat_map(|text| parse_cases(text)).collect();
    assert!(plans.len() >= effort(4, 100), "only {} swarms", plans.len());
    plans.iter().for_each(|plan| check(plan, effort(5, 16)));
}

fn raft(rest: &str) -> Plan {
    let start = "schema = 1\nname = 'a'\nduration = '10s'\nnodes = 3\nprotocol.raft.batch = { any = [1, 8] }\n";
    parse(&format!("{start}nemesis.quiet = '1s'\nnemesis.crash = {{ every = '1s', lasts = '1s' }}\n{rest}")).unwrap()
}

#[test]
fn limits_and_expressions_refuse_the_same_values() {
    for rest in [
        "workload.clients = [{ count = 9, think = '10us' }]\ndraw.only = ['workload']",
        "expect.few = 'messages.total < 1000 * pipeline'\ndraw.only = ['batch', 'pipeline']",
        "expect.few = 'messages.total < 9 if network.loss * nodes < 0.35'\ndraw = { only = ['nodes'], among.network.loss = [0.1] }",
        "network.topology.star.hub = 2\ndraw.only = ['nodes', 'network.topology']",
    ] {
        check(&raft(rest), effort(12, 200));
    }
}

#[test]
fn seeds_share_one_stage_until_the_plan_changes() {
    let mut plan = raft("workload.clients = [{ think = '1s' }]\ndraw.except = ['nodes']");
    check(&plan, 8);
    assert_eq!(stage_count(&plan), 1);
    check(&raft("draw = true"), 1);
    assert_eq!(stage_count(&plan), 0, "the stages outlast the turn to another plan");
    plan.duration *= 2;
    check(&plan, 4);
}

#[test]
fn a_changed_plan_draws_its_faults_again() {
    let mut plan = raft("draw = true").for_seed(1).into_owned();
    assert_ne!(plan.setup(2).faults, plan.setup(1).faults);
    plan.nemesis.as_mut().unwrap().kinds.clear();
    assert!(plan.setup(1).faults.is_empty());
}
