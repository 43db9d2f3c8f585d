//! The tests that the page shows.

use crate::protocol::PROTOCOL;

#[test]
fn the_protocol_holds() {
    quorate::scenario("scenario.toml").with(&PROTOCOL).seeds(20).assert_holds();
}

#[test]
fn each_mistake_is_caught() {
    for mistake in PROTOCOL.variants {
        let test = quorate::scenario("scenario.toml").with(&PROTOCOL).set(&format!("variant={}", mistake.name));
        test.seeds(20).assert_finds(mistake.caught_by);
    }
}
