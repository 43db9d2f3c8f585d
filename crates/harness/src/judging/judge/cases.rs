//! Counts the cases that a check judged. A check that saw none has not held.

use crate::jobs::job::Job;
use quorate_engine::finding::Finding;
use quorate_engine::operation_status::OperationStatus;
use quorate_engine::outcome::Outcome;
use quorate_engine::workload::Access;

/// What a check judges. Unless it says so, a check of the history judges the operations that succeeded, and a monitor
/// all facts. A check at the end of the run may state its own count with [`Finding::with_cases`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cases {
    /// The operations that clients started, without the refused ones.
    Requests,
    /// The operations that succeeded.
    Answers,
    /// The reads that succeeded.
    Reads,
    /// The writes that succeeded.
    Writes,
    /// The facts of these kinds.
    Facts(&'static [&'static str]),
    /// The messages of these kinds that nodes sent.
    Messages(&'static [&'static str]),
    /// The records that nodes appended to their disks.
    Records,
    /// The facts of all kinds.
    AllFacts,
}

/// Cases, and the names of the checks that judge them.
pub type CasesOfChecks = (Cases, &'static [&'static str]);

impl Cases {
    /// The number of cases in a run.
    pub fn count(self, job: &Job<'_>, outcome: &Outcome) -> u64 {
        let accesses = job.workload.iter().map(|scheduled| scheduled.ask.access()).chain(outcome.accesses.iter().copied());
        let successes = |wanted: Access| {
            let operations = outcome.operations.iter().zip(accesses);
            operations.filter(|(operation, access)| operation.status == OperationStatus::Ok && *access == wanted).count() as u64
        };
        let facts = outcome.fact_counts.iter();
        match self {
            Cases::Requests => {
                let started = outcome.operations.iter().filter(|operation| operation.invoked().is_some());
                started.filter(|operation| operation.status != OperationStatus::Refused).count() as u64
            }
            Cases::Answers => {
                outcome.operations.iter().filter(|operation| operation.status == OperationStatus::Ok).count() as u64
            }
            Cases::Reads => successes(Access::Read),
            Cases::Writes => successes(Access::Write),
            Cases::Facts(kinds) => facts.filter(|(kind, _)| kinds.contains(kind)).map(|(_, count)| count).sum(),
            Cases::AllFacts => facts.map(|(_, count)| count).sum(),
            Cases::Messages(kinds) => {
                let ledger = &outcome.ledger;
                let wanted = ledger.kinds().iter().enumerate().filter(|(_, kind)| kinds.contains(&kind.name));
                wanted.flat_map(|(index, _)| ledger.of(index)).map(|(_, counts)| counts.sent).sum()
            }
            Cases::Records => outcome.disks.records,
        }
    }

    /// The finding of a check in a run without such cases.
    pub fn nothing_seen(self) -> Finding {
        let any_of = |kinds: &[&str]| kinds.iter().map(|kind| format!("\"{kind}\"")).collect::<Vec<_>>().join(" or ");
        Finding::nothing_seen(match self {
            Cases::Requests => "no client started an operation that was not refused".to_string(),
            Cases::Answers => "no operation succeeded".to_string(),
            Cases::Reads => "no read succeeded".to_string(),
            Cases::Writes => "no write succeeded".to_string(),
            Cases::Facts(kinds) => format!("no node reported {}", any_of(kinds)),
            Cases::AllFacts => "no node reported a fact".to_string(),
            Cases::Messages(kinds) => format!("no node sent {}", any_of(kinds)),
            Cases::Records => "no node wrote to its disk".to_string(),
        })
    }
}
