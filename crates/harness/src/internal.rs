//! What quorate's own crates share. It is not offered, and may change in any release.

/// The option of a class in Python that names the file with the scenario's invariants.
pub const INVARIANTS: &str = "invariants";

/// Like [`Protocol::of`](crate::registry::Protocol::of), but an unoptimised build, which is slow either way, takes the shared engine.
pub const fn fast_protocol<D: crate::declaration::Declaration>() -> crate::registry::Protocol {
    if quorate_engine::IS_OPTIMISED {
        crate::registry::Protocol::of::<D>()
    } else {
        crate::registry::Protocol::on_shared_engine::<D>()
    }
}

/// The quorum that a class or an option names. Both have validated the name.
pub fn leader_quorum_named(name: &str) -> quorate_engine::LeaderQuorum {
    use quorate_engine::LeaderQuorum;
    match name {
        "unknown" => LeaderQuorum::Unknown,
        "majority" => LeaderQuorum::Majority,
        "none" => LeaderQuorum::NotNeeded,
        _ => unreachable!("{name} is no quorum of a leader"),
    }
}
