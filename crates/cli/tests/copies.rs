//! Tests `new --from --crate`, except for the build, which `scripts/check-copies` tests.

use crate::common::{TestFolder, assert_contains, check, root, sample, words};

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_copy_has_the_real_source_a_pinned_version_and_a_comparison() {
    let registry = quorate::builtin();
    let families = ["epidemic", "commit", "consensus", "crdt", "order"];
    for protocol in sample(2, registry.iter().filter(|protocol| families.contains(&protocol.family))) {
        let folder = TestFolder::new();
        check(&folder.run(&words(&format!("new mine --from {} --crate", protocol.name))), 0, &["wrote mine/"]);
        assert_contains(&folder.read("mine/src/family.rs"), &["name: \"mine\""]);
        let pin = format!("quorate-{} = {{ version = \"={}\"", protocol.family, env!("CARGO_PKG_VERSION"));
        assert_contains(&folder.read("mine/Cargo.toml"), &[&pin]);
        folder.run(&words("run mine/scenario.toml --case original --seed 1")).success();
    }
}

#[test]
#[ignore = "slow unless the command is optimised"]
fn a_copy_lacks_the_other_protocols_of_its_family() {
    let folder = TestFolder::new();
    check(&folder.run(&words("new mine --from epaxos --crate")), 0, &["wrote mine/"]);
    let source = root().join("crates/families/consensus/src/epaxos/rounds.rs");
    assert_eq!(folder.read("mine/src/epaxos/rounds.rs"), std::fs::read_to_string(source).unwrap());
    let library = folder.read("mine/src/lib.rs");
    assert_eq!(
        ["epaxos", "ballot", "raft", "paxos"].map(|name| library.contains(&format!("mod {name};"))),
        [true, true, false, false]
    );
}

#[test]
fn a_wrong_request_names_the_choices_and_replaces_nothing() {
    let folder = TestFolder::with("mine/protocol.py", "mine");
    for (flags, status, message) in [
        ("mine --from raft", 2, "--from needs a language"),
        ("mine --from pbft --crate", 2, "multi-paxos"),
        ("mine --from multi-paxos --protocol-in python", 2, "has no model in Python"),
        ("paxos --from raft --crate", 2, "already exists"),
        ("mine --from raft --protocol-in python", 4, "cannot create"),
    ] {
        check(&folder.run(&words(&format!("new {flags}"))), status, &[message]);
    }
    assert_eq!(folder.read("mine/protocol.py"), "mine");
}
