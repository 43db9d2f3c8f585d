//! Replaces `part.rs` in a build without Parquet, so that `plot --vary` works there. Such parts exist only in a temporary folder of
//! the process that wrote them, so they need no checksum and no stable format.
//!
//! A part has the digest of its rows, a record of fixed size for each row, and the evidence.

pub(super) use super::part_error::PartError;
use quorate_engine::outcome::Digest;
use quorate_lab_core::sweep::{Cells, Evidence, Manifest, QuantityColumn, RowDigest, Rows};
use quorate_scenario::expect::VerdictStatus;
use std::sync::Arc;

const VERDICTS: [VerdictStatus; 3] = [VerdictStatus::Held, VerdictStatus::Failed, VerdictStatus::Undecided];
const DIGEST_BYTES: usize = size_of::<u128>();
/// A record begins with the digest and the verdict of its run. Each metric follows as an `f64`, which is NaN if it is missing.
const METRICS_START: usize = DIGEST_BYTES + 1;

type FormatResult<T> = Result<T, &'static str>;

/// Encodes a part. `rows` are all of its rows.
pub(crate) fn encode(
    manifest: &Manifest,
    _: &[QuantityColumn],
    _part: u64,
    rows: &Rows,
    evidence: &Evidence,
    _caveats: Option<&[(Vec<String>, &[usize])]>,
) -> FormatResult<Vec<u8>> {
    let mut digest = RowDigest::EMPTY;
    digest.add(manifest, rows);
    let mut bytes = digest.finish(manifest).0.to_le_bytes().to_vec();
    let mut columns: Vec<_> = rows.values.iter().cloned().map(Cells::into_iter).collect();
    for (Digest(digest), verdict) in rows.digests.iter().zip(&rows.verdicts) {
        bytes.extend(digest.to_le_bytes());
        bytes.push(VERDICTS.iter().position(|known| known == verdict).ok_or("the verdict is unknown")? as u8);
        bytes.extend(columns.iter_mut().flat_map(|column| column.next().flatten().unwrap_or(f64::NAN).to_le_bytes()));
    }
    bytes.extend(evidence.to_bytes());
    Ok(bytes)
}

pub(crate) struct Part {
    /// Digest of its rows.
    pub(crate) digest: String,
    records: Arc<[u8]>,
    record_bytes: usize,
    evidence: Vec<u8>,
}

pub(crate) fn open(manifest: &Manifest, part: u64, bytes: Vec<u8>) -> Result<Part, PartError> {
    if part >= manifest.partitioning.parts() {
        return Err(PartError::Damaged);
    }
    let (rows, record_bytes) = (manifest.partitioning.rows_of(part), METRICS_START + manifest.columns.len() * size_of::<f64>());
    let (digest, rest) = bytes.split_first_chunk().ok_or(PartError::Damaged)?;
    let (records, evidence) = rest.split_at_checked((rows.end - rows.start) as usize * record_bytes).ok_or(PartError::Damaged)?;
    let digest = Digest(u128::from_le_bytes(*digest)).to_string();
    Ok(Part { digest, records: records.into(), record_bytes, evidence: evidence.to_vec() })
}

impl Part {
    /// These parts have no columns of quantities.
    pub(super) fn has_column(&self, _: &str) -> bool {
        false
    }

    pub(crate) fn evidence(&self) -> FormatResult<Option<Evidence>> {
        let evidence = Evidence::from_bytes(&self.evidence, self.records.len() / self.record_bytes);
        evidence.map(Some).ok_or("the evidence is malformed")
    }

    /// Starts reading at the part's first row, whose number is `first_row`. `metric_columns` are indices into the manifest's
    /// columns.
    pub(crate) fn read(&self, _: &Manifest, first_row: u64, metric_columns: &[usize]) -> FormatResult<PartRows> {
        let Part { records, record_bytes, .. } = self;
        Ok(PartRows {
            records: records.clone(),
            record_bytes: *record_bytes,
            columns: metric_columns.to_vec(),
            first_row,
            read_count: 0,
        })
    }
}

/// Reads the rows of a part in order.
pub(crate) struct PartRows {
    records: Arc<[u8]>,
    record_bytes: usize,
    columns: Vec<usize>,
    first_row: u64,
    read_count: usize,
}

impl PartRows {
    /// Reads the next `count` rows. Fails if there are fewer.
    pub(crate) fn next(&mut self, count: usize) -> FormatResult<Rows> {
        let range = self.read_count * self.record_bytes..(self.read_count + count) * self.record_bytes;
        let records = self.records.get(range).ok_or("rows are missing")?.chunks_exact(self.record_bytes);
        let verdict = |record: &[u8]| VERDICTS.get(usize::from(record[DIGEST_BYTES])).copied().ok_or("the verdict is unknown");
        let column = |column: &usize| {
            let value = |record| f64::from_le_bytes(field(record, METRICS_START + column * size_of::<f64>()));
            records.clone().map(|record| Some(value(record)).filter(|value| !value.is_nan())).collect()
        };
        let rows = Rows {
            first: self.first_row + self.read_count as u64,
            digests: records.clone().map(|record| Digest(u128::from_le_bytes(field(record, 0)))).collect(),
            verdicts: records.clone().map(verdict).collect::<FormatResult<_>>()?,
            values: self.columns.iter().map(column).collect(),
        };
        self.read_count += count;
        Ok(rows)
    }

    /// Reads only the metrics of the next `count` rows.
    pub(crate) fn values(&mut self, count: usize) -> FormatResult<Vec<Cells>> {
        self.next(count).map(|rows| rows.values)
    }
}

fn field<const BYTES: usize>(record: &[u8], start: usize) -> [u8; BYTES] {
    std::array::from_fn(|index| record[start + index])
}
