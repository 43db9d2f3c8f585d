//! Encodes and verifies the parts of a sweep. A part is a Parquet file with consecutive rows, one per run. The encoding is
//! deterministic. The metadata identifies the sweep and the rows, and contains a checksum of the whole file.
//!
//! The [`Evidence`] of the rows lies between the row group and the footer, where readers of Parquet do not look.

use super::columns::{digest_texts, verdict_texts};
use super::part_rows::PartRows;
use crate::files::parquet::{column_schema, write_column};
use bytes::Bytes;
use parquet::basic::{Compression, Encoding, LogicalType, Repetition, Type as Physical};
use parquet::data_type::{ByteArray, ByteArrayType, DoubleType, Int64Type};
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::metadata::KeyValue;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::reader::FileReader;
use parquet::file::serialized_reader::SerializedFileReader;
use parquet::file::writer::{SerializedFileWriter, SerializedRowGroupWriter};
use parquet::schema::types::{ColumnPath, Type, TypePtr};
use quorate_engine::collections::CompactSort;
use quorate_engine::random::Hasher64;
use quorate_lab_core::sweep::columns::CAVEATS_COLUMN;
use quorate_lab_core::sweep::{Cell, Cells, Evidence, FORMAT, Manifest, QuantityColumn, RowDigest, Rows};
use std::hash::Hasher;
use std::iter::repeat_n;
use std::sync::Arc;

/// The metadata key of the checksum. The file is written with the placeholder as its value, which is then patched in place.
const CHECKSUM_KEY: &str = "quorate.check";
const CHECKSUM_PLACEHOLDER: &str = "0000000000000000";

/// The metadata key of the byte range of the evidence, `START..END`. Parts of earlier releases lack it.
const EVIDENCE_KEY: &str = "quorate.evidence";

pub(super) use super::part_error::PartError;

/// Encodes a part. `rows` are all of its rows, and `caveats` are its [`Sweep::caveat_cells`].
pub(crate) fn encode(
    manifest: &Manifest,
    quantities: &[QuantityColumn],
    part: u64,
    rows: &Rows,
    evidence: &Evidence,
    caveats: Option<&[(Vec<String>, &[usize])]>,
) -> ParquetResult<Vec<u8>> {
    let properties = writer_properties(manifest, quantities, rows);
    let mut file = SerializedFileWriter::new(Vec::new(), schema(manifest, quantities, caveats.is_some())?, Arc::new(properties))?;
    let mut group = file.next_row_group()?;
    write_columns(&mut group, manifest, quantities, rows)?;
    caveats.into_iter().try_for_each(|points| write_caveats(&mut group, points))?;
    group.close()?;
    let evidence_start = file.bytes_written();
    file.write_all(&evidence.to_bytes())?;
    file.append_key_value_metadata(KeyValue::new(
        EVIDENCE_KEY.to_string(),
        format!("{evidence_start}..{}", file.bytes_written()),
    ));
    for (key, value) in part_metadata(manifest, part, rows) {
        file.append_key_value_metadata(KeyValue::new(key.to_string(), value));
    }
    let mut bytes = file.into_inner()?;
    let checksum_start =
        checksum_offset(&bytes).ok_or_else(|| ParquetError::General("the footer has no checksum placeholder".to_string()))?;
    let checksum = format!("{:016x}", compute_checksum(&bytes));
    bytes[checksum_start..checksum_start + checksum.len()].copy_from_slice(checksum.as_bytes());
    Ok(bytes)
}

/// Writes the columns in the order of [`schema`].
fn write_columns(
    group: &mut SerializedRowGroupWriter<'_, Vec<u8>>,
    manifest: &Manifest,
    quantities: &[QuantityColumn],
    rows: &Rows,
) -> ParquetResult<()> {
    // For each point in the part: the index of its value on each axis, and its number of rows.
    let mut points: Vec<(Vec<usize>, usize)> = Vec::new();
    let mut seeds: Vec<i64> = Vec::with_capacity(rows.len());
    while seeds.len() < rows.len() {
        let row = rows.first + seeds.len() as u64;
        let (point, first_seed) = manifest.point_and_seed(row);
        let count = (manifest.rows_of(point).end - row).min((rows.len() - seeds.len()) as u64);
        seeds.extend((0..count).map(|offset| (first_seed + offset) as i64));
        points.push((manifest.value_indices(point), count as usize));
    }
    let indices_on = |axis: usize| points.iter().flat_map(move |(indices, count)| repeat_n(indices[axis], *count));
    for (axis_index, axis) in manifest.axes.iter().enumerate() {
        let value_indices = indices_on(axis_index);
        match axis.numbers() {
            Some(numbers) => {
                let values: Vec<f64> = value_indices.map(|value_index| numbers[value_index]).collect();
                write_column::<DoubleType>(group, &values, None)?;
            }
            None => {
                let texts: Vec<ByteArray> = axis.values.iter().map(|value| ByteArray::from(value.as_str())).collect();
                let values: Vec<ByteArray> = value_indices.map(|value_index| texts[value_index].clone()).collect();
                write_column::<ByteArrayType>(group, &values, None)?;
            }
        }
    }
    write_column::<Int64Type>(group, &seeds, None)?;
    write_column::<ByteArrayType>(group, &digest_texts(&rows.digests), None)?;
    write_column::<ByteArrayType>(group, &verdict_texts(&rows.verdicts), None)?;
    rows.values.iter().try_for_each(|cells| write_cells(group, cells))?;
    quantities
        .iter()
        .try_for_each(|column| write_cells(group, &indices_on(column.axis).map(|index| column.values[index]).collect()))
}

/// A run without a caveat has a null.
fn write_caveats(group: &mut SerializedRowGroupWriter<'_, Vec<u8>>, points: &[(Vec<String>, &[usize])]) -> ParquetResult<()> {
    let (mut values, mut levels) = (Vec::new(), Vec::new());
    for (names, runs) in points {
        let texts: Vec<ByteArray> = names.iter().map(|names| ByteArray::from(names.as_str())).collect();
        levels.extend(runs.iter().map(|index| i16::from(!names[*index].is_empty())));
        values.extend(runs.iter().filter(|index| !names[**index].is_empty()).map(|index| texts[*index].clone()));
    }
    write_column::<ByteArrayType>(group, &values, Some(&levels))
}

fn write_cells(group: &mut SerializedRowGroupWriter<'_, Vec<u8>>, cells: &Cells) -> ParquetResult<()> {
    let level = |cell: &Cell| i16::from(*cell != Cell::MISSING);
    let (values, levels): (Vec<f64>, Vec<i16>) = match cells {
        Cells::Constant { cell, len } => (cell.value().map_or(Vec::new(), |value| vec![value; *len]), vec![level(cell); *len]),
        Cells::Varying(cells) => (cells.iter().filter_map(|cell| cell.value()).collect(), cells.iter().map(level).collect()),
    };
    write_column::<DoubleType>(group, &values, Some(&levels))
}

/// The metadata of a part. The checksum comes last, so that it can be found from the end of the file.
fn part_metadata(manifest: &Manifest, part: u64, rows: &Rows) -> [(&'static str, String); 8] {
    let mut digest = RowDigest::EMPTY;
    digest.add(manifest, rows);
    [
        ("quorate.format", FORMAT.to_string()),
        ("quorate.version", manifest.quorate.clone()),
        ("quorate.plan", manifest.plan.to_string()),
        ("quorate.part", part.to_string()),
        ("quorate.first_row", rows.first.to_string()),
        ("quorate.rows", rows.len().to_string()),
        ("quorate.digest", digest.finish(manifest).to_string()),
        (CHECKSUM_KEY, CHECKSUM_PLACEHOLDER.to_string()),
    ]
}

/// The columns: varied keys, seed, digest, verdict, metrics, quantities, and caveats. Only the last three may be missing in a row.
fn schema(manifest: &Manifest, quantities: &[QuantityColumn], has_caveats: bool) -> ParquetResult<TypePtr> {
    let text = |name: &str| column_schema(name, Physical::BYTE_ARRAY, Repetition::REQUIRED, Some(LogicalType::String));
    let mut columns = Vec::new();
    for axis in &manifest.axes {
        columns.push(match axis.numbers() {
            Some(_) => column_schema(&axis.key, Physical::DOUBLE, Repetition::REQUIRED, None)?,
            None => text(&axis.key)?,
        });
    }
    columns.push(column_schema("seed", Physical::INT64, Repetition::REQUIRED, Some(LogicalType::integer(64, false)))?);
    columns.push(text("digest")?);
    columns.push(text("verdict")?);
    for name in manifest.columns.iter().map(|metric| &metric.name).chain(quantities.iter().map(|quantity| &quantity.name)) {
        columns.push(column_schema(name, Physical::DOUBLE, Repetition::OPTIONAL, None)?);
    }
    if has_caveats {
        columns.push(column_schema(CAVEATS_COLUMN, Physical::BYTE_ARRAY, Repetition::OPTIONAL, Some(LogicalType::String))?);
    }
    Type::group_type_builder("rows").with_fields(columns).build().map(Arc::new)
}

/// Chooses the encoding of each column. The choice depends only on the data, so that the bytes are deterministic.
fn writer_properties(manifest: &Manifest, quantities: &[QuantityColumn], rows: &Rows) -> WriterProperties {
    let path = |name: &str| ColumnPath::new(vec![name.to_string()]);
    let mut builder = WriterProperties::builder()
        .set_created_by(format!("quorate {}", manifest.quorate))
        .set_compression(Compression::SNAPPY)
        .set_statistics_enabled(EnabledStatistics::None)
        .set_offset_index_disabled(true)
        .set_column_statistics_enabled(path("seed"), EnabledStatistics::Chunk)
        .set_column_dictionary_enabled(path("seed"), false)
        .set_column_encoding(path("seed"), Encoding::DELTA_BINARY_PACKED)
        // Digests are random, so compression would save less than a tenth of their size.
        .set_column_dictionary_enabled(path("digest"), false)
        .set_column_compression(path("digest"), Compression::UNCOMPRESSED);
    for name in manifest.axes.iter().map(|axis| &axis.key).chain(quantities.iter().map(|quantity| &quantity.name)) {
        builder = builder.set_column_statistics_enabled(path(name), EnabledStatistics::Chunk);
    }
    for (metric, cells) in manifest.columns.iter().zip(&rows.values) {
        if !has_repeated_values(cells) {
            builder = builder.set_column_dictionary_enabled(path(&metric.name), false);
        }
    }
    builder.build()
}

/// Estimates from the first 256 values whether dictionary encoding pays off.
fn has_repeated_values(cells: &Cells) -> bool {
    let cells = match cells {
        Cells::Constant { cell, .. } => return *cell != Cell::MISSING,
        Cells::Varying(cells) => cells,
    };
    let mut sampled: Vec<u64> = cells.iter().filter_map(|cell| cell.value()).take(256).map(f64::to_bits).collect();
    let sample_size = sampled.len();
    sampled.compact_sort();
    sampled.dedup();
    sampled.len() * 2 <= sample_size
}

/// The position of the checksum in the file.
fn checksum_offset(bytes: &[u8]) -> Option<usize> {
    // In the Thrift-encoded footer, two bytes separate the key from its value: the field header and the value's length.
    let key_offset = bytes.windows(CHECKSUM_KEY.len()).rposition(|window| window == CHECKSUM_KEY.as_bytes())?;
    let checksum_start = key_offset + CHECKSUM_KEY.len() + 2;
    (checksum_start + CHECKSUM_PLACEHOLDER.len() <= bytes.len()).then_some(checksum_start)
}

/// Computes the checksum over the whole file, excluding the checksum itself.
fn compute_checksum(bytes: &[u8]) -> u64 {
    let mut hash = Hasher64::new();
    let checksum_start = checksum_offset(bytes).unwrap_or(bytes.len());
    hash.write(&bytes[..checksum_start]);
    hash.write(&bytes[(checksum_start + CHECKSUM_PLACEHOLDER.len()).min(bytes.len())..]);
    hash.finish64()
}

/// An undamaged part with the expected number.
pub(crate) struct Part {
    file: SerializedFileReader<Bytes>,
    /// Digest of its rows, from its metadata.
    pub(crate) digest: String,
    evidence: Option<Bytes>,
}

/// Verifies that `bytes` are intact and are the expected part of this sweep.
pub(crate) fn open(manifest: &Manifest, part: u64, bytes: Vec<u8>) -> Result<Part, PartError> {
    let checksum_start = checksum_offset(&bytes).ok_or(PartError::Damaged)?;
    let checksum = format!("{:016x}", compute_checksum(&bytes));
    if !bytes[checksum_start..].starts_with(checksum.as_bytes()) {
        return Err(PartError::Damaged);
    }
    let bytes = Bytes::from(bytes);
    let file = SerializedFileReader::new(bytes.clone()).map_err(|_| PartError::Damaged)?;
    let metadata = file.metadata().file_metadata().key_value_metadata().cloned().unwrap_or_default();
    let metadata_value =
        |key: &str| metadata.iter().find(|entry| entry.key == key).and_then(|entry| entry.value.clone()).unwrap_or_default();
    let format = metadata_value("quorate.format");
    if format != FORMAT.to_string() {
        return Err(PartError::Foreign(format!(
            "the file has format {format}, but this version of quorate reads format {FORMAT}"
        )));
    }
    let version = metadata_value("quorate.version");
    if version != manifest.quorate {
        return Err(PartError::Foreign(format!(
            "the file was written by quorate {version}, but the sweep was started by version {}",
            manifest.quorate
        )));
    }
    let plan = metadata_value("quorate.plan");
    if plan != manifest.plan.to_string() {
        return Err(PartError::Foreign(format!("the file belongs to another sweep, with plan {plan}")));
    }
    let number = metadata_value("quorate.part").parse().map_err(|_| PartError::Damaged)?;
    if number != part {
        return Err(PartError::Misplaced(number));
    }
    let range = manifest.partitioning.rows_of(part);
    let rows = range.end - range.start;
    let has_expected_rows =
        metadata_value("quorate.first_row") == range.start.to_string() && metadata_value("quorate.rows") == rows.to_string();
    if !has_expected_rows || file.metadata().file_metadata().num_rows() != rows as i64 || file.num_row_groups() != 1 {
        return Err(PartError::Damaged);
    }
    let slice = |(start, end): (&str, &str)| {
        let range = start.parse().ok().zip(end.parse().ok());
        range.and_then(|(start, end)| bytes.get(start..end)).map(|slice| bytes.slice_ref(slice)).ok_or(PartError::Damaged)
    };
    let evidence = metadata_value(EVIDENCE_KEY).split_once("..").map(slice).transpose()?;
    Ok(Part { file, digest: metadata_value("quorate.digest"), evidence })
}

impl Part {
    pub(super) fn has_column(&self, name: &str) -> bool {
        self.file.metadata().file_metadata().schema_descr().columns().iter().any(|column| column.name() == name)
    }

    /// Decodes the evidence. Returns `None` if an earlier release wrote the part.
    pub(crate) fn evidence(&self) -> ParquetResult<Option<Evidence>> {
        let row_count = self.file.metadata().file_metadata().num_rows() as usize;
        let malformed = || ParquetError::General("the evidence is malformed".to_string());
        // Names are interned. A registry would not do, because any program can merge any sweep.
        self.evidence.as_ref().map(|bytes| Evidence::from_bytes(bytes, row_count).ok_or_else(malformed)).transpose()
    }

    /// Starts reading at the part's first row, whose number is `first_row`. `metric_columns` are indices into the manifest's
    /// columns.
    pub(crate) fn read(&self, manifest: &Manifest, first_row: u64, metric_columns: &[usize]) -> ParquetResult<PartRows> {
        PartRows::new(&*self.file.get_row_group(0)?, manifest, first_row, metric_columns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sweeps::columns::VERDICTS;
    use quorate_engine::outcome::Digest;
    use quorate_lab_core::sweep::{Axis, Column, Partitioning};
    use quorate_scenario::metrics::Unit;

    fn encode(manifest: &Manifest, part: u64, rows: &Rows) -> ParquetResult<Vec<u8>> {
        super::encode(manifest, &[], part, rows, &Evidence::default(), None)
    }

    fn manifest() -> Manifest {
        let column = |name: &str| Column::plain(name, Unit::Count);
        Manifest {
            quorate: "1.2.3".to_string(),
            plan: Digest(5),
            scenario: "x".to_string(),
            file: "x.toml".to_string(),
            set: Vec::new(),
            axes: vec![Axis::parse("nodes=3,5").unwrap(), Axis::parse("latency=5ms,\"a,b\"").unwrap()],
            seeds: 50,
            first_seed: u64::MAX - 60,
            columns: vec![column("always.one"), column("rarely"), column("never"), column("each.its.own")],
            partitioning: Partitioning { rows: 200, rows_per_part: 64 },
        }
    }

    fn rows(manifest: &Manifest, part: u64) -> Rows {
        let range = manifest.partitioning.rows_of(part);
        let mut rows = Rows::empty(range.start, 4);
        for row in range.clone() {
            rows.digests.push(Digest(u128::from(row).wrapping_mul(0x1234_5678_9abc_def0_1234_5678_9abc_def1)));
            // The verdicts of part 2 are constant.
            rows.verdicts.push(VERDICTS[if part == 2 { 1 } else { row as usize % 3 }]);
        }
        let metrics: [fn(u64) -> Option<f64>; 4] = [
            |_| Some(1.0),
            |row| (row % 5 == 0).then_some(-0.0),
            |_| None,
            |row| Some(if row == 3 { f64::INFINITY } else { row as f64 / 7.0 }),
        ];
        rows.values = metrics.map(|metric| range.clone().map(metric).collect()).to_vec();
        rows
    }

    #[test]
    fn parts_round_trip() {
        let manifest = manifest();
        for number in 0..manifest.partitioning.parts() {
            let rows = rows(&manifest, number);
            let bytes = encode(&manifest, number, &rows).unwrap();
            assert_eq!(bytes, encode(&manifest, number, &rows).unwrap());
            let part = open(&manifest, number, bytes).unwrap();
            let mut full_reader = part.read(&manifest, rows.first, &[0, 1, 2, 3]).unwrap();
            let mut read_back = full_reader.next(3).unwrap();
            read_back.append(full_reader.next(rows.len() - 3).unwrap());
            assert_eq!(read_back, rows);
            assert!(full_reader.next(1).is_err(), "reading past the end fails");
            let mut subset_reader = part.read(&manifest, rows.first, &[3, 1]).unwrap();
            let past_the_end = part.read(&manifest, rows.first, &[0]).unwrap().values(rows.len() + 1);
            assert!(past_the_end.is_err(), "a constant column ends with the part");
            let half = rows.len() / 2;
            let values = subset_reader.values(half).unwrap();
            let rest = subset_reader.next(rows.len() - half).unwrap();
            assert_eq!((rest.first, &rest.digests[..]), (rows.first + half as u64, &rows.digests[half..]));
            let values: Vec<Cells> =
                values.into_iter().zip(rest.values).map(|(start, rest)| start.into_iter().chain(rest).collect()).collect();
            assert_eq!(values, [rows.values[3].clone(), rows.values[1].clone()]);
        }
    }

    #[test]
    fn all_damage_is_detected() {
        let manifest = manifest();
        let bytes = encode(&manifest, 1, &rows(&manifest, 1)).unwrap();
        for offset in 0..bytes.len() {
            for bit in [0, 5] {
                let mut flipped = bytes.clone();
                flipped[offset] ^= 1 << bit;
                assert!(matches!(open(&manifest, 1, flipped), Err(PartError::Damaged)), "bit {bit} of byte {offset}");
            }
            assert!(matches!(open(&manifest, 1, bytes[..offset].to_vec()), Err(PartError::Damaged)), "the first {offset} bytes");
        }
    }

    #[test]
    fn undamaged_but_wrong_parts_are_distinguished() {
        let ours = manifest();
        let bytes = encode(&ours, 1, &rows(&ours, 1)).unwrap();
        let error_for = |manifest: &Manifest, part: u64| open(manifest, part, bytes.clone()).err().unwrap();
        assert_eq!(error_for(&ours, 2), PartError::Misplaced(1));
        let later = Manifest { quorate: "1.2.4".to_string(), ..manifest() };
        assert_eq!(
            error_for(&later, 1),
            PartError::Foreign("the file was written by quorate 1.2.3, but the sweep was started by version 1.2.4".to_string())
        );
        let other = Manifest { plan: Digest(6), ..manifest() };
        assert!(matches!(error_for(&other, 1), PartError::Foreign(reason) if reason.contains("another sweep")));
    }
}
