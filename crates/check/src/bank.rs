//! Checks that transfers conserve the total balance, like Jepsen's bank test. Every read of all accounts must sum to the same
//! total, whatever the order of the transfers. The check needs no search and finds most violations of snapshot isolation.
//!
//! The expected total comes from the initial balances (`init`), or else from the first read. In a register history, the accounts
//! are the keys of `init`, and a transaction counts as a full read if it reads every account before its first write. The check
//! charges the budget one step per balance.

use crate::budget::{Budget, Exhausted};
use crate::history::{Act, Answer, Call, History, Init, Model, Operation, ReadResult, Scalar, Value, read_results};
use crate::keys::check_each_key;
use crate::verdict::{Judgement, Verdict};

pub const MODELS: &[Model] = &[Model::Bank, Model::MultiRegister, Model::RwRegister];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Overdraft {
    Allowed,
    Forbidden,
}

/// Checks that every read shows all accounts and the same total, and no negative balance if overdrafts are forbidden. Reports the
/// facts `reads` (the number of full reads) and `total`, or else `fault` (the kind of anomaly) and `operations` (the offending
/// read).
pub fn judge(history: &History, overdraft: Overdraft, budget: &mut Budget<'_>) -> Judgement {
    if !MODELS.contains(&history.model) {
        return Judgement::unsupported_model("totals", history.model);
    }
    match history.model {
        Model::Bank => check_each_key(history, budget, |history, budget| check_reads(history, overdraft, budget)),
        _ => check_reads(history, overdraft, budget).unwrap_or_else(Judgement::from),
    }
}

fn check_reads(history: &History, overdraft: Overdraft, budget: &mut Budget<'_>) -> Result<Judgement, Exhausted> {
    let initial = match initial_balances(history) {
        Ok(initial) => initial,
        Err(_) if history.operations.is_empty() => return Ok(Verdict::Ok.into()),
        Err(reason) => return Ok(Verdict::Unknown(reason).into()),
    };
    let mut total = initial.as_ref().map(|balances| balances.iter().map(|(_, balance)| i128::from(*balance)).sum::<i128>());
    let mut accounts: Option<Vec<Value>> = initial.map(|balances| balances.iter().map(|(account, _)| *account).collect());
    let mut read_count = 0;
    for operation in &history.operations {
        let Some(balances) = balances_of(history, operation, accounts.as_deref()) else { continue };
        budget.spend(1 + balances.len() as u64)?;
        read_count += 1;
        let read_total: i128 = balances.iter().filter_map(|(_, balance)| *balance).map(i128::from).sum();
        let expected_accounts = accounts.get_or_insert_with(|| balances.iter().map(|(account, _)| *account).collect());
        let expected_total = *total.get_or_insert(read_total);
        let anomaly = find_anomaly(history, &balances, expected_accounts, overdraft).or_else(|| {
            let text = || format!("the total is {read_total}, expected {expected_total}");
            (read_total != expected_total).then(|| ("wrong total", text()))
        });
        if let Some((kind, details)) = anomaly {
            let evidence = format!("{kind}: in the read of operation {} ({}), {details}", operation.id, operation.process_name());
            return Ok(Judgement::violation(evidence, &[operation.id]).with_fact("fault", kind));
        }
    }
    let verdict = match read_count {
        0 if !history.operations.is_empty() => Verdict::Unknown("no operation read all accounts".to_string()),
        _ => Verdict::Ok,
    };
    let total = total.and_then(|total| i64::try_from(total).ok());
    Ok(Judgement::from(verdict).with_fact("reads", read_count).with_fact("total", total))
}

/// Returns the initial balances sorted by account, or `None` if a bank history has none. Fails if a register history has none, or
/// if a balance is not an integer.
fn initial_balances(history: &History) -> Result<Option<Vec<(Value, i64)>>, String> {
    let Init::Keyed(pairs) = &history.init else {
        return match history.model {
            Model::Bank => Ok(None),
            _ => Err("the accounts are unknown: list their initial balances in \"init\"".to_string()),
        };
    };
    let balance = |(account, value): &(Value, Value)| match history.names.scalar(*value) {
        Scalar::Int(balance) => Ok((*account, *balance)),
        _ => Err(format!("the initial value of {} is not a number", history.names.describe(*account))),
    };
    pairs.iter().map(balance).collect::<Result<_, _>>().map(Some)
}

/// The balances that an operation read, sorted by account; a balance that is not a number is `None`. Returns `None` if the operation
/// did not read all accounts.
fn balances_of(history: &History, operation: &Operation, accounts: Option<&[Value]>) -> Option<Vec<(Value, Option<i64>)>> {
    let accesses = match (&operation.call, operation.answer()?) {
        (Call::Read, Answer::Balances(balances)) => {
            return Some(balances.iter().map(|(account, balance)| (*account, Some(*balance))).collect());
        }
        (Call::Transaction(accesses), _) => accesses,
        _ => return None,
    };
    // Use only the reads before the first write, because later reads may see the transaction's own writes.
    let reads = accesses.iter().take_while(|access| access.act == Act::Read).zip(read_results(operation.answer()));
    let mut balances: Vec<(Value, Option<i64>)> = reads
        .filter_map(|(access, result)| match result {
            ReadResult::Value(value) => match history.names.scalar(*value) {
                Scalar::Int(balance) => Some((access.key, Some(*balance))),
                _ => Some((access.key, None)),
            },
            ReadResult::List(_) => None,
        })
        .collect();
    balances.sort_unstable();
    balances.dedup_by_key(|(account, _)| *account);
    balances.retain(|(account, _)| accounts.is_some_and(|accounts| accounts.binary_search(account).is_ok()));
    accounts.is_some_and(|accounts| accounts.len() == balances.len()).then_some(balances)
}

/// Returns the kind and description of the first anomaly in a read, other than a wrong total.
fn find_anomaly(
    history: &History,
    balances: &[(Value, Option<i64>)],
    accounts: &[Value],
    overdraft: Overdraft,
) -> Option<(&'static str, String)> {
    let describe = |account: &Value| history.names.describe(*account);
    let is_read = |account: &Value| balances.binary_search_by_key(account, |(read, _)| *read).is_ok();
    if let Some(account) = accounts.iter().find(|account| !is_read(account)) {
        return Some(("missing account", format!("account {} is missing", describe(account))));
    }
    balances.iter().find_map(|(account, balance)| match balance {
        _ if accounts.binary_search(account).is_err() => {
            Some(("unknown account", format!("account {} should not exist", describe(account))))
        }
        None => Some(("missing balance", format!("account {} has no balance", describe(account)))),
        Some(balance @ ..0) if overdraft == Overdraft::Forbidden => {
            Some(("overdrawn", format!("account {} has a balance of {balance}", describe(account))))
        }
        Some(_) => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;
    use crate::testing::{HistoryBuilder, Random, assert_verdict, read_history, unlimited_budget};
    use quorate_effort::effort;

    /// Checks reads of the accounts a and b.
    fn check(init: &str, reads: &[&str], overdraft: Overdraft, expected: &str) {
        let mut text = format!("{{\"history\":\"quorate/1\",\"model\":\"bank\",\"init\":{init}}}\n");
        for (read, time) in reads.iter().zip(0..) {
            text += &format!(
                "{{\"id\":{time},\"process\":0,\"op\":\"read\",\"value\":null,\"result\":{read},\"status\":\"ok\",\"invoke\":{time},\"return\":{time}}}\n"
            );
        }
        assert_verdict(&judge(&read_history(&text), overdraft, &mut unlimited_budget()).verdict, expected);
    }

    #[test]
    fn reads_must_show_all_accounts_and_the_same_total() {
        let init = "{\"a\":5,\"b\":5}";
        check(init, &["{\"a\":10,\"b\":0}", "{\"a\":3,\"b\":7}"], Overdraft::Forbidden, "ok");
        check("null", &["{\"a\":10,\"b\":0}", "{\"a\":3,\"b\":7}"], Overdraft::Forbidden, "ok");
        check(init, &[], Overdraft::Forbidden, "ok");
        check(
            init,
            &["{\"a\":3,\"b\":6}"],
            Overdraft::Allowed,
            "violation: wrong total: in the read of operation 0 (process 0), the total is 9",
        );
        check(
            "null",
            &["{\"a\":3,\"b\":6}", "{\"a\":3,\"b\":7}"],
            Overdraft::Allowed,
            "violation: wrong total: in the read of operation 1",
        );
        check(init, &["{\"a\":11,\"b\":-1}"], Overdraft::Allowed, "ok");
        check(init, &["{\"a\":11,\"b\":-1}"], Overdraft::Forbidden, "violation: overdrawn: ");
        check(init, &["{\"a\":10}"], Overdraft::Allowed, "violation: missing account: ");
        check(init, &["{\"a\":5,\"b\":5,\"c\":0}"], Overdraft::Allowed, "violation: unknown account: ");
    }

    #[test]
    fn only_transactions_that_read_all_accounts_are_checked() {
        let history = |result: &str| {
            let value = result.replace(['5', '6'], "null").replace("\"w\",\"a\",null", "\"w\",\"a\",6");
            read_history(&format!(
                "{{\"history\":\"quorate/1\",\"model\":\"rw-register\",\"init\":{{\"a\":5,\"b\":5}}}}\n\
                 {{\"id\":0,\"process\":0,\"op\":\"txn\",\"value\":{value},\"result\":{result},\"status\":\"ok\",\"invoke\":0,\"return\":1}}\n"
            ))
        };
        for (result, expected) in [
            ("[[\"r\",\"a\",5],[\"r\",\"b\",5]]", "ok"),
            ("[[\"r\",\"a\",5],[\"r\",\"b\",6]]", "violation: wrong total"),
            ("[[\"r\",\"b\",6]]", "unknown: no operation read all accounts"),
            ("[[\"w\",\"a\",6],[\"r\",\"a\",6],[\"r\",\"b\",5]]", "unknown: no operation read all accounts"),
        ] {
            assert_verdict(&judge(&history(result), Overdraft::Allowed, &mut unlimited_budget()).verdict, expected);
        }
    }

    /// Runs transfers between three accounts serially. Some reads mix two states, as they would without isolation.
    #[test]
    fn verdicts_agree_with_the_balances() {
        let (mut violation_count, mut overdraft_count) = (0, 0);
        for seed in 0..effort(2_000, 100_000) {
            let mut random = Random::new(seed);
            let mut builder = HistoryBuilder::new(Model::Bank);
            let accounts = ["a", "b", "c"].map(|name| builder.key(name));
            let mut states = vec![[4, 4, 4]];
            let (mut has_wrong_total, mut is_overdrawn) = (false, false);
            for time in 0..1 + random.below(6) as i64 {
                let latest = states[states.len() - 1];
                if random.one_in(2) {
                    let (from, to, amount) = (random.below(3) as usize, random.below(3) as usize, random.within(1, 3));
                    let mut next = latest;
                    next[from] -= amount;
                    next[to] += amount;
                    states.push(next);
                    let call = Call::Transfer { from: accounts[from], to: accounts[to], amount };
                    builder.push(0, Value::NULL, call, Outcome::Ok(Answer::Done), time, time);
                } else {
                    let older = if random.one_in(3) { *random.pick(&states) } else { latest };
                    let read = [latest[0], older[1], older[2]];
                    has_wrong_total |= read.iter().sum::<i64>() != 12;
                    is_overdrawn |= read.iter().any(|balance| *balance < 0);
                    let balances = accounts.into_iter().zip(read).collect();
                    builder.push(0, Value::NULL, Call::Read, Outcome::Ok(Answer::Balances(balances)), time, time);
                }
            }
            let four = builder.int(4);
            builder.history.init = Init::Keyed(accounts.iter().map(|account| (*account, four)).collect());
            let history = builder.finish();
            for (overdraft, is_wrong) in
                [(Overdraft::Allowed, has_wrong_total), (Overdraft::Forbidden, has_wrong_total || is_overdrawn)]
            {
                let verdict = judge(&history, overdraft, &mut unlimited_budget()).verdict;
                assert_eq!(matches!(verdict, Verdict::Violation(_)), is_wrong, "seed {seed}, {overdraft:?}: {verdict:?}");
            }
            violation_count += u64::from(has_wrong_total);
            overdraft_count += u64::from(is_overdrawn && !has_wrong_total);
        }
        assert!(
            violation_count > effort(100, 5_000) && overdraft_count > effort(10, 500),
            "{violation_count}, {overdraft_count}"
        );
    }
}
