//! Formats operations and times for violation messages and reports.

use crate::history::{
    Access, Act, Answer, Call, History, Model, Operation, Outcome, ReadResult, TimeUnit, Value, read_results, write,
};

/// Describes an operation with its invocation and response times: `process 4's read of 5 (2.1s to 2.3s)`.
pub fn describe_operation(history: &History, operation: &Operation, with_key: bool) -> String {
    let (subject, invoke) = (name_operation(history, operation, with_key), describe_time(history, operation.invoke));
    match operation.response {
        Some(response) => format!("{subject} ({invoke} to {})", describe_time(history, response)),
        None => format!("{subject} (from {invoke}, no response)"),
    }
}

/// Describes an operation as it was before its response: `process 4's read (from 2.1s, still open)`.
pub(crate) fn describe_open_operation(history: &History, operation: &Operation, with_key: bool) -> String {
    let open = Operation { outcome: Outcome::Unknown, response: None, ..operation.clone() };
    format!("{} (from {}, still open)", name_operation(history, &open, with_key), describe_time(history, open.invoke))
}

fn name_operation(history: &History, operation: &Operation, with_key: bool) -> String {
    let mut label = operation_label(history, operation, with_key);
    // In a sentence, `read 5` could be mistaken for the fifth read.
    if let (Call::Write(_) | Call::Append(_) | Call::Insert(_), _) | (Call::Read | Call::Take, Some(_)) =
        (&operation.call, operation.answer())
    {
        label = label.replacen(' ', " of ", 1);
    }
    format!("{}'s {label}", operation.process_name())
}

/// Describes the request and its answer, if any: `read 5`. `with_key` appends the key: `read 5 at x`.
pub fn operation_label(history: &History, operation: &Operation, with_key: bool) -> String {
    let (name, answer) = (write::name(history.model, &operation.call), operation.answer());
    let describe = |value: &Value| describe_value(history, *value);
    let request = match &operation.call {
        Call::Write(value)
        | Call::Send(value)
        | Call::Append(value)
        | Call::Insert(value)
        | Call::Add(value)
        | Call::Remove(value)
        | Call::Contains(value)
        | Call::Echo(value) => format!("{name} {}", describe(value)),
        Call::Cas { expected, new } => format!("{name} {} to {}", describe(expected), describe(new)),
        Call::Increment(by) => format!("{name} {by}"),
        Call::Transfer { from, to, amount } => format!("{name} {amount} from {} to {}", describe(from), describe(to)),
        Call::Assign(keys) | Call::Subscribe(keys) => format!("{name} {}", describe_list(history, keys)),
        Call::Transaction(_) => format!("txn {}", access_labels(history, operation).join(", ")),
        Call::Read | Call::Acquire | Call::Release | Call::Take | Call::Generate | Call::Poll => name.to_string(),
    };
    let key_suffix = match with_key && operation.key != Value::NULL {
        true => format!(" at {}", describe(&operation.key)),
        false => String::new(),
    };
    let answer = match answer {
        Some(Answer::Value(value)) => format!(" {}", describe(value)),
        Some(Answer::Number(number)) => format!(" {number}"),
        Some(Answer::Values(values)) => format!(" {}", describe_list(history, values)),
        Some(Answer::Balances(balances)) => {
            let balances = balances.iter().map(|(account, balance)| format!("{} = {balance}", describe(account)));
            format!(" {}", balances.collect::<Vec<_>>().join(", "))
        }
        Some(Answer::Messages(messages)) => {
            let messages = messages.iter().map(|message| format!("{}:{}", describe(&message.key), describe(&message.value)));
            format!(" {}", messages.collect::<Vec<_>>().join(" "))
        }
        Some(Answer::Flag(flag)) => format!(": {flag}"),
        _ => String::new(),
    };
    format!("{request}{answer}{key_suffix}")
}

/// The accesses of a transaction with their results: `x = 5` for a read, `x := 6` for a write, `x += 7` for an append. Empty for
/// other operations.
pub fn access_labels(history: &History, operation: &Operation) -> Vec<String> {
    let Call::Transaction(accesses) = &operation.call else { return Vec::new() };
    let describe = |value: &Value| describe_value(history, *value);
    let mut results = read_results(operation.answer()).iter();
    let describe_access = |access: &Access| {
        let key = describe(&access.key);
        match access.act {
            Act::Write(value) if history.model == Model::ListAppend => format!("{key} += {}", describe(&value)),
            Act::Write(value) => format!("{key} := {}", describe(&value)),
            Act::Read => match results.next() {
                Some(ReadResult::Value(value)) => format!("{key} = {}", describe(value)),
                Some(ReadResult::List(values)) => format!("{key} = {}", describe_list(history, values)),
                None => format!("{key} = ?"),
            },
        }
    };
    accesses.iter().map(describe_access).collect()
}

/// Returns the prefix `key x: ` for evidence about a key, or an empty string if the history has no keys.
pub(crate) fn key_prefix(history: &History, key: Value) -> String {
    if key == Value::NULL { String::new() } else { format!("key {}: ", history.names.describe(key)) }
}

fn describe_value(history: &History, value: Value) -> String {
    shorten(&history.names.describe(value))
}

/// Describes the last few values of a list.
fn describe_list(history: &History, values: &[Value]) -> String {
    const ELEMENTS_MAX: usize = 6;
    let skipped_count = values.len().saturating_sub(ELEMENTS_MAX);
    let described_values: Vec<String> = values[skipped_count..].iter().map(|value| describe_value(history, *value)).collect();
    format!("[{}{}]", if skipped_count > 0 { "… " } else { "" }, described_values.join(" "))
}

/// Formats a time in seconds with up to six decimals if the history states its unit, and as a plain number otherwise.
pub fn describe_time(history: &History, time: i64) -> String {
    let units_per_microsecond = match history.time {
        TimeUnit::Unspecified => return time.to_string(),
        TimeUnit::Nanoseconds => 1_000,
        TimeUnit::Picoseconds => 1_000_000,
    };
    let microseconds = time.unsigned_abs() / units_per_microsecond;
    let text = format!("{}.{:06}", microseconds / 1_000_000, microseconds % 1_000_000);
    let sign = if time < 0 { "-" } else { "" };
    format!("{sign}{}s", text.trim_end_matches('0').trim_end_matches('.'))
}

/// Shortens a long string by replacing its middle with an ellipsis.
pub(crate) fn shorten(text: &str) -> String {
    const CHARS_KEPT_PER_SIDE: usize = 12;
    let length = text.chars().count();
    if length <= 2 * CHARS_KEPT_PER_SIDE + 1 {
        return text.to_string();
    }
    let beginning: String = text.chars().take(CHARS_KEPT_PER_SIDE).collect();
    let end: String = text.chars().skip(length - CHARS_KEPT_PER_SIDE).collect();
    format!("{beginning}…{end}")
}
