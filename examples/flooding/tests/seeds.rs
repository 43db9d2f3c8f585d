//! The tests of `src/main.rs`, with fewer seeds at the small size. That file is a template, so it cannot use `quorate_effort`.

#[path = "../src/protocol.rs"]
mod protocol;

use protocol::PROTOCOL;
use quorate_effort::effort;

#[test]
fn every_message_reaches_every_node() {
    quorate::scenario("scenario.toml").with(&PROTOCOL).seeds(effort(5, 200)).assert_holds();
}

#[test]
fn message_loss_is_detected_without_retransmission() {
    quorate::scenario("scenario.toml")
        .with(&PROTOCOL)
        .set("variant=no-repeats")
        .seeds(effort(5, 200))
        .assert_finds("nothing-lost");
}

#[test]
fn the_template_has_the_same_tests() {
    let own = include_str!("seeds.rs").replace("effort(5, 200)", "200").replace(char::is_whitespace, "");
    let template = include_str!("../src/main.rs").replace(char::is_whitespace, "");
    let (_, tests) = template.split_once("#[test]").unwrap();
    assert!(own.contains(tests.strip_suffix('}').unwrap()), "copy the tests of src/main.rs into this file");
}
