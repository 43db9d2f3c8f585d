//! Tests the algebraic laws (commutativity, idempotence, ...) of each data type, and derives which network faults the type
//! tolerates without coordination. This is one direction of the CALM theorem (Hellerstein and Alvaro 2020): monotone updates may
//! arrive in any order. The laws imply only that replicas converge. Simulation runs check that the final state is correct.

use super::data::{AnyCrdt, AnyOperation, CrdtKind};
use super::judge;
use super::types::laws::{
    self, LONG_HISTORY_COUNT, LONG_HISTORY_LENGTH_MAX, RequestKind, SHORT_HISTORIES_MAX, SHORT_HISTORY_LENGTH_MAX,
};
use super::types::{CrdtConfig, Request, TextEdit};
use quorate::laws::{Laws, Way as ReplicationStyle};
use quorate::options::planted_mistake;

/// Tests the laws of a data type with requests of the given kinds. `variant` names a deliberate bug, or is "right" for none.
pub(super) fn test_laws(kind: CrdtKind, request_kinds: &[RequestKind], variant: &str) -> Laws {
    let mistake = planted_mistake(variant).unwrap_or_default();
    // Give each replica of a bounded counter so few decrement rights that the rights run out even in short histories.
    let mut config = CrdtConfig { initial_rights: 2, replica_count: 3, mistake, ..CrdtConfig::default() };
    config.apply_clock_mistake();
    let initial_state = AnyCrdt::new(config.select_representation(kind));
    let laws = laws::test_laws(&initial_state, &config, request_kinds, describe_operation);
    let styles = laws::replication_styles(&laws);
    let coordination_free = laws.iter().all(|law| law.holds || !law.required);
    let coverage = format!(
        "all histories of up to {SHORT_HISTORY_LENGTH_MAX} operations on 2 replicas (capped at {SHORT_HISTORIES_MAX} per length, plus as many \
         random ones), and {LONG_HISTORY_COUNT} random histories of up to {LONG_HISTORY_LENGTH_MAX} operations on 3 replicas with skewed clocks"
    );
    Laws { tried: coverage, meaning: summarize(coordination_free, &styles), laws, ways: styles, coordination_free }
}

/// Describes an operation for a counterexample, using the client's request if the request is more readable.
fn describe_operation(request: &Request, operation: &AnyOperation) -> String {
    let is_counter = matches!(operation, AnyOperation::Counter(_) | AnyOperation::Log(_) | AnyOperation::Bounded(_));
    match request {
        Request::Edit(edits) => {
            let describe_edit = |edit: &TextEdit| match (edit.deleted, edit.inserted.as_str()) {
                (0, inserted) => format!("insert {inserted:?}"),
                (deleted, "") => format!("delete {deleted}"),
                (deleted, inserted) => format!("replace {deleted} with {inserted:?}"),
            };
            edits.iter().map(describe_edit).collect::<Vec<_>>().join(", ")
        }
        Request::TransferRights => "transfer rights".to_string(),
        Request::Remove { amount, .. } if is_counter => format!("subtract {amount}"),
        _ => judge::describe_operation(operation),
    }
}

/// The report's conclusion: whether the type needs coordination, and which replication styles are safe without it.
fn summarize(coordination_free: bool, styles: &[ReplicationStyle]) -> String {
    let safe_styles: Vec<&str> = styles.iter().filter(|style| style.works).map(|style| style.sends).collect();
    match (coordination_free, &safe_styles[..]) {
        (true, _) => "may be used without coordination: over the networks above, each replica answers on its own, and replicas \
                      that have received the same operations are in the same state"
            .to_string(),
        (false, []) => "needs coordination: replicas that have received the same operations may differ, unless they first agree \
                        on one order of all operations"
            .to_string(),
        (false, _) => format!(
            "needs coordination, unless replicas send each other only {}, over the networks above",
            safe_styles.join(" or ")
        ),
    }
}
