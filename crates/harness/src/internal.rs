//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::assumptions::{long_messages, planned_drift_ppb_max, round_trip};
pub use crate::body_template::{OPERATION_BODY, OPERATION_READ_ONLY, OPERATION_WEIGHT, Source, Template};
pub use crate::candidate_backoff::{CANDIDATE_BACKOFF, CandidateBackoff, declare_candidate_backoff};
pub use crate::compat::hosted::{is_machine_error, machine_error};
pub use crate::compat::inquiry::{answer_for_class, entry_outside_registry};
pub use crate::compat::mistakes::{is_planted, join_variants};
pub use crate::compat::option_types::{holds_numbers, number_table, number_table_field};
pub use crate::compat::validation::validate_job;
pub use crate::compat::values::{Attachment, attachment, attachment_mut, request_bodies, set_request_bodies};
pub use crate::compat::verdict_text::finding_behind;
pub use crate::dense_map::{DenseKey, DenseMap};
pub use crate::endings::{
    counted, describe_leftovers, describe_reads, final_values, group_nodes, name_nodes, nodes_with_verb, report_ending,
    with_exception,
};
pub use crate::entry::Launcher;
pub use crate::entry::{Entry, find_entry, registered_entry};
pub use crate::fingerprint::{Fingerprint, run_with_fingerprints};
pub use crate::group_commit::{GROUP_COMMIT, declare_group_commit, uses_group_commit};
pub use crate::initial::NEEDS_PAST;
pub use crate::judge::measuring::{total_order_findings_of, unjudged, unless_measuring};
pub use crate::judge::verdict::{WORDING, Wording};
pub use crate::label::Label;
pub use crate::links::inspection::early_arrivals;
pub use crate::measurements::limits::{
    after_last_fault, chain_length, loss, per_answer, since_last_fault, traffic_per_answer, until_last_event,
};
pub use crate::measurements::measured::{note_omission, omissions_of, omitting};
pub use crate::measurements::units::without_repairs;
pub use crate::options::reach::{declare_narrower_updates, fewer_copies, narrower_updates};
pub use crate::options::schemas::{Schema, enable_in_schema_2, improve_default, mark_added, mark_added_choice};
pub use crate::options::tuning::tunings;
pub use crate::orders::{DeliveryOrder, declare_promised_order, judge_orders, promised_order};
pub use crate::problems::kind::{Kind as ProblemKind, StepLog};
pub use crate::reclaim_space::{RECLAIM_SPACE, declare_reclaim_space};
pub use crate::retransmission::reordering::{ReorderWindow, TOLERATE_REORDERING};
pub use crate::serial::Serial;
pub use quorate_check::internal::join_with_and;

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
