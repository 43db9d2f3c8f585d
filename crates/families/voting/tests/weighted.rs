use crate::{choice, integer, run};
use quorate_engine::NodeSet;
use quorate_engine::fault::{Fault, Partition};
use quorate_harness::options::OptionValue;
use quorate_testkit::effort;
use quorate_testkit::script::{Key, ToNode, assert_no_violation, fault_at, metric, setup_with_faults, write_at};

#[test]
fn each_attack_succeeds_exactly_from_its_threshold() {
    for (nodes, attackers) in (3..=effort(6, 10)).flat_map(|nodes| (1..nodes - 1).map(move |attackers| (nodes, attackers))) {
        let (honest, is_quorum) = (nodes - attackers, |count| 3 * count > 2 * nodes);
        for (attack, proposer, name, expected) in [
            ("withhold", 0, "motions.passed", is_quorum(honest)),
            ("equivocate", honest, "motions.forked", is_quorum(attackers + honest / 2)),
            ("falsify", 0, "motions.falsified", is_quorum(attackers)),
        ] {
            let options = [("weigh-by", choice("heads")), ("attackers", integer(attackers)), ("attack", choice(attack))];
            let workload = [write_at(10, ToNode(proposer), Key(0))];
            let report = run("weighted-voting", &options, &setup_with_faults(nodes, Vec::new()), &workload).unwrap();
            assert_eq!(metric(&report, name), f64::from(expected), "{attackers} of {nodes} {attack}");
            assert_no_violation(&report);
        }
    }
}

#[test]
fn a_side_of_a_partition_passes_motions_only_with_a_majority_of_the_stake() {
    let options = [("stake", OptionValue::Text("3 1".to_string())), ("quorum", OptionValue::Float(0.5))];
    // The first two of six nodes hold exactly half.
    for side in 1..6 {
        let sides = Partition::Groups(vec![NodeSet::range(0, side), NodeSet::range(side, 6)]);
        let setup = setup_with_faults(6, vec![fault_at(0, Fault::Partition(0, sides))]);
        let report = run("weighted-voting", &options, &setup, &[write_at(10, ToNode(0), Key(0))]).unwrap();
        assert_eq!(metric(&report, "motions.passed"), f64::from(side > 2), "{side} nodes");
        assert_no_violation(&report);
    }
}
