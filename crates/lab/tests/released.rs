//! Tests backward compatibility: a program that uses the API names of version 0.1 must still compile and work.

use quorate_lab::expect::Standing;
use quorate_lab::run::{Keep, Verify, run_briefly, run_seed, run_seed_keeping};
use quorate_lab::text::{Base, Files, Needed, Override, Source, files_needed, parse};

const SCENARIO: &str = "schema = 1\nname = \"x\"\nduration = \"5s\"\nnodes = 9\nprotocol = \"gossip\"\n\
    [network.topology.edge-list]\nfile = \"line.txt\"\n[workload.updates]\nat = \"1s\"\nfrom = 0\n";

#[test]
fn a_scenario_with_a_file_and_an_override_runs() {
    let source = Source { name: "x.toml".to_string(), bytes: SCENARIO.as_bytes() };
    let overrides = [Override::of("nodes=3").unwrap()];
    let mut files = Files::default();
    let needed: Vec<Needed> = files_needed(&source, &overrides).unwrap();
    for file in needed {
        assert_eq!((file.path.as_str(), file.base), ("line.txt", Base::Scenario));
        files.add(file, "line.txt", Ok(b"0 1\n1 2\n".to_vec()));
    }
    let plan = parse(&source, &overrides, &files).unwrap_or_else(|errors| panic!("{}", errors.plain(&source, &files)));
    let report = run_seed(&plan, 1, Verify::IfExpected).unwrap();
    assert_eq!((plan.nodes, report.verdict), (3, Standing::Held));
    assert_eq!(run_briefly(&plan, 1).unwrap().digest, report.outcome.digest);
    assert!(run_seed_keeping(&plan, 1, Verify::IfExpected, Keep::History).unwrap().history.is_some());
}
