//! Finds the columns of a trace, from the keys of the scenario and from the header.

use super::OPERATION_WORDS;
use crate::text::cells::columns::{Choices, Column, Measure, Role, find_split_time, missing_column, used_columns};
use crate::text::cells::records::Records;
use crate::text::cells::{Diagnostic, Sheet};
use crate::text::error::ParseResult;
use crate::text::schema::workload::GUESS;
use crate::text::spanned_value::SpannedValue;
use crate::units::quoted;
use quorate_engine::workload::RecordedOperation;

pub(super) const TIME: usize = 0;
pub(super) const GAP: usize = 1;
const OPERATION: usize = 2;
const KEY: usize = 3;
const SIZE: usize = 4;

/// The columns of a trace, in the order of [`ROLES`].
pub(super) type Columns = [Option<Column>; 6];

#[rustfmt::skip]
static ROLES: [Role; 6] = [
    Role {
        key: "time", measure: Measure::Instant("time-unit"),
        names: &["time", "timestamp", "ts", "t", "at", "date", "datetime", "arrival", "arrivaltime", "start", "starttime"],
        hints: &[&["timestamp", "ts", "datetime", "date", "epoch", "arrival", "arrived"], &["time"], &[]],
        vetoes: &["response", "service", "processing", "exec", "execution", "run", "wait", "elapsed", "taken", "latency", "duration",
            "end", "finish", "completion", "zone", "live"],
    },
    Role {
        key: "gap", measure: Measure::Duration("time-unit"),
        names: &["gap", "interval", "interarrival", "interarrivaltime", "iat"], hints: &[], vetoes: &[],
    },
    Role {
        key: "operation", measure: Measure::Text,
        names: &["operation", "op", "opcode", "method", "command", "cmd", "type"],
        hints: &[&["operation", "op", "opcode", "method", "command", "cmd", "type", "iotype", "rw", "verb", "action", "request"]],
        vetoes: &[],
    },
    Role {
        key: "key", measure: Measure::Text,
        names: &["key", "object", "objectid", "objid", "block", "lbn", "lba", "offset", "url", "path"],
        hints: &[&["key", "object", "obj", "block", "blockid", "blob", "item", "page", "lbn", "lba", "sector", "url", "uri", "path", "filename"],
            &["file"], &["offset"]],
        vetoes: &["size", "length", "len", "bytes", "count", "type", "time", "referer", "referrer"],
    },
    Role {
        key: "size", measure: Measure::Size("size-unit"),
        names: &["size", "valuesize", "objectsize", "objsize", "bytes", "length"],
        hints: &[&["size", "bytes", "length", "len"]], vetoes: &["key", "response", "queue", "batch"],
    },
    Role {
        key: "service-time", measure: Measure::Duration("service-unit"),
        names: &["servicetime", "service", "processingtime"], hints: &[], vetoes: &[],
    },
];

/// What the scenario says about the columns of a trace.
pub(super) struct TraceChoices {
    columns: Choices,
    /// The scenario's words for operations, with `None` for rows to skip.
    words: Vec<(String, Option<RecordedOperation>)>,
    is_timed: bool,
    may_guess: bool,
    states_guess: bool,
}

pub(super) struct Layout<'a> {
    pub(super) records: Records<'a>,
    pub(super) columns: Columns,
    pub(super) may_guess: bool,
}

impl TraceChoices {
    pub(super) fn parse(trace: &SpannedValue<'_>, is_timed: bool) -> ParseResult<TraceChoices> {
        let mut columns = Choices::parse(trace, &ROLES, "the trace")?;
        if columns.is_chosen(TIME) && columns.is_chosen(GAP) {
            return Err(trace.problem_at("gap", "a trace has either times or gaps; remove \"time\" or \"gap\""));
        }
        if !is_timed || columns.is_chosen(TIME) || columns.is_chosen(GAP) {
            [TIME, GAP].into_iter().for_each(|role| columns.turn_off(role));
        }
        let mut words: Vec<(String, _)> = Vec::new();
        let meanings = OPERATION_WORDS.map(|(operation, _)| Some(operation)).into_iter().chain([None]);
        for (key, meaning) in ["reads", "updates", "removes", "skip"].into_iter().zip(meanings) {
            for item in trace.get(key).iter().flat_map(SpannedValue::items) {
                let word = item.text()?;
                if words.iter().any(|(other, _)| other.eq_ignore_ascii_case(word)) {
                    return Err(item.problem(format!("{} is listed twice; remove one", quoted(word))));
                }
                words.push((word.to_string(), meaning));
            }
        }
        let states_guess = trace.states(GUESS.key.name);
        Ok(TraceChoices { columns, words, is_timed, may_guess: GUESS.read(trace)?, states_guess })
    }

    /// The operation that a word stands for, or `Some(None)` if its rows are skipped.
    pub(super) fn meaning(&self, word: &str) -> Option<Option<RecordedOperation>> {
        let own = self.words.iter().find(|(own, _)| own.eq_ignore_ascii_case(word)).map(|(_, meaning)| *meaning);
        let usual = || OPERATION_WORDS.iter().find(|(_, usual)| usual.iter().any(|usual| usual.eq_ignore_ascii_case(word)));
        own.or_else(|| usual().map(|(operation, _)| Some(*operation)))
    }

    pub(super) fn layout<'a>(&self, sheet: Sheet<'a>, warnings: &mut Vec<Diagnostic>) -> Result<Layout<'a>, Diagnostic> {
        // Numbers count the words of a log, as in any table.
        let log = Records::of_access_log(sheet.text).filter(|_| !self.columns.has_numbers());
        let fits = |records: &mut Records<'a>| {
            self.columns_of(records).is_ok_and(|(columns, _)| self.columns.confirms(&columns, records))
        };
        let mut records =
            log.map_or_else(|| sheet.records("start with a header such as time,operation,key", warnings, &fits), Ok)?;
        let (columns, may_guess) = self.columns_of(&mut records)?;
        // Any text is a key, also that of the header.
        records.skips_headers = columns.iter().flatten().any(|column| column.role.key != ROLES[KEY].key);
        warnings.extend(self.ignored_columns(&records, &columns));
        Ok(Layout { records, columns, may_guess })
    }

    /// Finds the columns that the clients need. Also returns whether guesses were allowed.
    fn columns_of(&self, records: &mut Records<'_>) -> Result<(Columns, bool), Diagnostic> {
        let (mut may_guess, has_pace) = (self.may_guess, |columns: &Columns| columns[TIME].or(columns[GAP]).is_some());
        let mut columns = self.find_columns(records, may_guess)?;
        // A guess cannot spoil a trace that would be refused.
        if self.is_timed && !has_pace(&columns) && !self.states_guess {
            may_guess = true;
            columns = self.find_columns(records, may_guess)?;
        }
        if self.is_timed && !has_pace(&columns) {
            return Err(missing_times(records));
        }
        self.columns.check(&columns, records)?;
        if !self.words.is_empty() && columns[OPERATION].is_none() {
            return Err(missing_column(&ROLES[OPERATION], records));
        }
        if !self.is_timed && columns.iter().flatten().all(|column| column.role.key == ROLES[SIZE].key) {
            let advice = "choose their columns, or, to replay the times, remove \"rate\", \"every\" or \"think\"";
            return Err(
                records.first_row()[0].diagnostic(format!("the trace has no operations, keys or service times; {advice}"))
            );
        }
        Ok((columns, may_guess))
    }

    fn find_columns(&self, records: &mut Records<'_>, may_guess: bool) -> Result<Columns, Diagnostic> {
        records.has_header = self.columns.has_header(records, may_guess);
        let mut columns: Columns = [None; 6];
        for role in 0..ROLES.len() {
            if role != GAP || columns[TIME].is_none() {
                columns[role] = self.columns.find(role, records, may_guess)?;
            }
        }
        for role in (0..ROLES.len()).filter(|_| may_guess) {
            let found = self.guesses(role, records, &columns);
            // The trace can do without the other columns, and a warning names them.
            if found.len() == 1 || role == TIME && found.len() > 1 {
                columns[role] = self.columns.only(role, &found, records, may_guess)?;
            }
        }
        Ok(columns)
    }

    fn guesses(&self, role: usize, records: &Records<'_>, columns: &Columns) -> Vec<usize> {
        let mut found = self.columns.guesses(role, records, columns);
        found.retain(|index| match role {
            TIME => columns[GAP].is_none(),
            OPERATION => records.first_values(*index).any(|cell| self.meaning(cell.text).is_some()),
            _ => true,
        });
        found
    }

    /// Warns unless the scenario has chosen columns, and nothing that the others might hold is missing.
    fn ignored_columns(&self, records: &Records<'_>, columns: &Columns) -> Option<Diagnostic> {
        let used = used_columns(columns);
        let is_unused_time =
            |index: usize| !self.is_timed && ROLES[..=GAP].iter().any(|role| role.is_named_by(records.header(index)));
        let ignored = records.columns().filter(|index| used.iter().all(|(_, used)| used != index) && !is_unused_time(*index));
        let ignored: Vec<String> = ignored.map(|index| records.choice(index)).collect();
        let is_open = |role: usize| columns[role].is_none() && self.columns.is_automatic(role);
        let guess = |role: usize| {
            let choices = self.guesses(role, records, columns).into_iter().map(|index| records.choice(index));
            Some(format!("{} = {}", ROLES[role].key, choices.reduce(|first, second| format!("{first} or {second}"))?))
        };
        let guesses: Vec<String> = [OPERATION, KEY, SIZE].into_iter().filter_map(guess).collect();
        let consequence = match [OPERATION, KEY].map(is_open) {
            [true, true] => ", so operations and keys are drawn",
            [true, false] if columns[KEY].is_some() => ", so all requests are reads, unless \"mix\" says otherwise",
            [true, false] => ", so operations are drawn",
            [false, true] => ", so keys are drawn",
            [false, false] => "",
        };
        let first_role = if self.is_timed { TIME } else { OPERATION };
        let has_choices =
            (first_role..ROLES.len()).any(|role| self.columns.is_chosen(role) || role > GAP && !self.columns.is_automatic(role));
        if ignored.is_empty() || records.is_log() || has_choices && consequence.is_empty() && guesses.is_empty() {
            return None;
        }
        let advice = match guesses.is_empty() {
            false => format!("to use them, add {} to the trace", guesses.join(", ")),
            true if consequence.is_empty() => {
                "to use one, name it as the trace's operation, key, size or service-time".to_string()
            }
            true => {
                let open = [OPERATION, KEY].into_iter().filter(|role| is_open(*role));
                let keys: Vec<String> = open.map(|role| format!("{} = a column or false", ROLES[role].key)).collect();
                format!("add {} to the trace", keys.join(", and "))
            }
        };
        Some(
            records.first_row()[0]
                .diagnostic(format!("these columns are ignored: {}{consequence}; {advice}", ignored.join(", "))),
        )
    }
}

fn missing_times(records: &Records<'_>) -> Diagnostic {
    let sample = records.sample();
    let advice = match (0..sample.len()).find_map(|index| find_split_time(sample, index)) {
        Some([day, time]) => format!(
            "add time = {0} to the trace for the date in column {0} and the time of day in column {1}, and choose its key or other \
             columns by number too",
            day + 1,
            time + 1
        ),
        None => "choose its columns by name or number, as in trace = { file = \"…\", time = 1, key = 2 }, or give its clients a \
                 \"rate\". A time is a number or a date such as 2023-11-16 18:15:46.68"
            .to_string(),
    };
    records.first_row()[0].diagnostic(format!("the trace has no column of times; {advice}"))
}
