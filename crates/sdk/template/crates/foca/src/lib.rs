//! Tests the library foca. To test yours, change `adapter.rs`.

mod adapter;

use quorate::prelude::Protocol;

pub const PROTOCOL: Protocol = Protocol::of_library::<adapter::Member>();

#[test]
fn the_members_agree_on_who_is_up() {
    quorate::scenario("scenario.toml").with(&PROTOCOL).assert_holds();
}
