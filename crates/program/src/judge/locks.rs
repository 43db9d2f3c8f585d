//! The checks of the workloads `lock` and `fenced-lock`.

use super::{Run, format_time, run_check};
use quorate_check::Verdict;
use quorate_check::checks::Check;
use quorate_check::history::{Answer, Call, Operation, Value};
use quorate_engine::OpId;
use quorate_engine::collections::{ChunkMap, CompactSort};
use quorate_harness::judge::{Finding, IntoFinding};

impl Run<'_> {
    fn grants(&self) -> impl Iterator<Item = &Operation> {
        self.history.operations.iter().filter(|operation| operation.call == Call::Acquire && operation.is_ok())
    }

    fn describe_grant(&self, grant: OpId) -> String {
        let (outcome, (request, response)) = (&self.outcome.operations[grant.index()], &self.calls[grant.index()]);
        let token = response.as_ref().and_then(|response| response.field("token").as_i64());
        let token = token.map(|token| format!(" with token {token}")).unwrap_or_default();
        let (node, at) = (self.node_of(grant), format_time(outcome.completed().unwrap_or_default()));
        format!("c{} got lock {}{token} from {node} at {at} (operation {})", outcome.client, request.body["key"], grant.0)
    }

    pub(super) fn judge_exclusion(&self, check: &Check) -> Finding {
        let judgement = run_check(check, self.history);
        let (Verdict::Violation(_), &[first, second]) = (&judgement.verdict, &judgement.operations()[..]) else {
            return judgement.into_finding().with_cases(self.grants().count());
        };
        let [first, second] = [first, second].map(|id| OpId(id as u32));
        let (earlier, later) = (self.describe_grant(first), self.describe_grant(second));
        self.blame(format!("{earlier}, and had not released it when {later}"), &[first, second])
    }

    /// Whether the client of two grants released the lock with success, after the first and before it asked for the second.
    fn has_released_between(&self, first: &Operation, second: &Operation) -> bool {
        // Operations are in the order of their invocations.
        let later = self.history.operations.iter().skip_while(|other| Some(other.invoke) < first.response);
        later.take_while(|other| other.invoke <= second.invoke).any(|other| {
            let response = self.calls[other.id as usize].1.as_ref();
            (other.key, self.outcome_of(other).client) == (first.key, self.outcome_of(first).client)
                && response.is_some_and(|response| response.field("type") == "release_ok")
                && other.response.is_some_and(|at| at <= second.invoke)
        })
    }

    /// A resource that refuses all but the highest token is safe if tokens grow, and if no two clients share one. Only
    /// a client that has not released its lock may get its token again.
    pub(super) fn judge_fencing(&self) -> Finding {
        let token = |grant: &Operation| if let Some(Answer::Number(token)) = grant.answer() { *token } else { 0 };
        let client = |grant: &Operation| self.outcome_of(grant).client;
        let violated = |earlier: &Operation, later: &Operation, problem: &str| {
            let [earlier, later] = [earlier, later].map(|grant| OpId(grant.id as u32));
            let evidence = format!("{}, and then {}; {problem}", self.describe_grant(earlier), self.describe_grant(later));
            self.blame(evidence, &[earlier, later])
        };
        let mut by_response: Vec<&Operation> = self.grants().collect();
        by_response.compact_sort_by_key(|grant| grant.response);
        let mut holders: ChunkMap<(Value, i64), &Operation> = ChunkMap::new();
        for grant in &by_response {
            let first = *holders.entry((grant.key, token(grant))).or_insert(grant);
            if client(first) != client(grant) {
                return violated(first, grant, "two clients must not get the same token");
            }
            if first.id != grant.id && self.has_released_between(first, grant) {
                return violated(first, grant, "it had released the lock in between, so it must get a higher token");
            }
        }
        let (mut completed, mut highest) = (by_response.iter().peekable(), ChunkMap::<Value, &Operation>::new());
        for grant in self.grants() {
            while let Some(earlier) = completed.next_if(|earlier| earlier.response < Some(grant.invoke)) {
                let known = highest.entry(earlier.key).or_insert(earlier);
                *known = if token(earlier) > token(known) { earlier } else { known };
            }
            if let Some(earlier) = highest.get(&grant.key).filter(|earlier| token(earlier) > token(grant)) {
                return violated(earlier, grant, "a later token must be higher");
            }
        }
        Finding::default().with_cases(by_response.len())
    }
}
