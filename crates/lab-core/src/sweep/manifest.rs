//! The manifest of a sweep, stored as `sweep.json` in its folder. It holds everything needed to read the results without the
//! scenario. A *point* is one combination of the varied values, a *row* is one run, and a *part* is one file of rows.

use super::grid::value_indices;
use super::{Axis, Column, Partitioning, settings};
use quorate_engine::outcome::Digest;
use quorate_engine::wire::Wire;
use quorate_run::stored::declarations;
#[cfg(test)]
use quorate_scenario::metrics::Unit;
use serde_json::{Value, json};

/// The format version of `sweep.json` and of the part files.
pub const FORMAT: u64 = 1;

/// Describes a sweep's grid, seeds, columns and files.
#[derive(Clone, PartialEq, Debug)]
pub struct Manifest {
    /// The version of quorate that computes the rows.
    pub quorate: String,
    /// A hash of everything that determines the rows.
    pub plan: Digest,
    /// The name of the scenario at the first point.
    pub scenario: String,
    /// The path of the scenario file as the user typed it. It is only displayed and is not part of the hash.
    pub file: String,
    /// The `--set` overrides of every point, as typed. Only used to print commands.
    pub set: Vec<String>,
    pub axes: Vec<Axis>,
    /// Number of runs per point, at least 1.
    pub seeds: u64,
    /// The first seed; the others follow consecutively.
    pub first_seed: u64,
    pub columns: Vec<Column>,
    /// How the rows are split into parts.
    pub partitioning: Partitioning,
}

/// Why a document could not be read as a manifest.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ManifestError {
    /// The document has a different format version.
    Version(String),
    /// The document is incomplete or inconsistent.
    Malformed(String),
}

impl Manifest {
    pub fn rows(&self) -> u64 {
        self.partitioning.rows
    }

    pub fn points(&self) -> u64 {
        self.axes.iter().map(|axis| axis.values.len() as u64).product()
    }

    /// Returns the range of row numbers that belong to a point.
    pub fn rows_of(&self, point: u64) -> std::ops::Range<u64> {
        point * self.seeds..(point + 1) * self.seeds
    }

    /// Maps a row number to its `(point, seed)`.
    pub fn point_and_seed(&self, row: u64) -> (u64, u64) {
        (row / self.seeds, self.first_seed + row % self.seeds)
    }

    /// Converts the number of a point to one value index per axis.
    pub fn value_indices(&self, point: u64) -> Vec<usize> {
        value_indices(&self.axes, point)
    }

    /// Returns the `(key, value)` of each axis at a point.
    pub fn settings(&self, point: u64) -> Vec<(&str, &str)> {
        settings(&self.axes, point)
    }

    /// Returns the points that differ from the first only in the value of this axis.
    pub(crate) fn points_along(&self, axis: usize) -> impl Iterator<Item = u64> + use<> {
        let stride = self.stride(axis);
        (0..self.axes[axis].values.len() as u64).map(move |index| index * stride)
    }

    /// The distance between the numbers of two points that are neighbours on this axis.
    pub(crate) fn stride(&self, axis: usize) -> u64 {
        self.axes[axis + 1..].iter().map(|later| later.values.len() as u64).product()
    }

    /// Whether both have the same keys and values. Labels do not affect the rows.
    pub fn has_grid_of(&self, other: &Manifest) -> bool {
        let [own, others] = [self, other].map(|manifest| manifest.axes.iter().map(|axis| (&axis.key, &axis.values)));
        own.eq(others)
    }

    /// Hashes the axis values of a point. The digests of the point's rows include this hash.
    pub(super) fn settings_digest(&self, point: u64) -> u64 {
        let value_hashes = self.settings(point).into_iter().map(|(_, value)| value.wire_digest());
        super::rows::combine_hashes(value_hashes).0 as u64
    }

    /// Serializes the manifest. Equal manifests give identical documents.
    pub fn to_json(&self) -> Value {
        let axis = |axis: &Axis| match &axis.labels {
            Some(labels) => json!({ "key": axis.key, "values": axis.values, "labels": labels }),
            None => json!({ "key": axis.key, "values": axis.values }),
        };
        json!({
            "format": FORMAT,
            "quorate": self.quorate,
            "plan": self.plan.to_string(),
            "scenario": self.scenario,
            "file": self.file,
            "set": self.set,
            "vary": self.axes.iter().map(axis).collect::<Vec<_>>(),
            "seeds": self.seeds,
            "first_seed": self.first_seed,
            "rows": self.partitioning.rows,
            "rows_per_part": self.partitioning.rows_per_part,
            "parts": self.partitioning.parts(),
            "columns": self.columns.iter().map(|column| declarations::to_json(&column.metric())).collect::<Vec<_>>(),
        })
    }

    /// Parses a document that any version of quorate wrote with [`Manifest::to_json`].
    ///
    /// # Errors
    /// Fails if the document has another [`FORMAT`], lacks a field, or contradicts itself.
    pub fn from_json(document: &Value) -> Result<Manifest, ManifestError> {
        if let Some(format) = document.get("format").filter(|format| format.as_u64() != Some(FORMAT)) {
            return Err(ManifestError::Version(format!("it has format {format}; this version of quorate reads format {FORMAT}")));
        }
        let manifest = Manifest::parse_fields(document)
            .ok_or_else(|| ManifestError::Malformed("it does not describe a sweep".to_string()))?;
        if !manifest.is_consistent() || document.get("parts").and_then(Value::as_u64) != Some(manifest.partitioning.parts()) {
            return Err(ManifestError::Malformed("its counts of seeds, rows and parts are inconsistent".to_string()));
        }
        Ok(manifest)
    }

    /// Reads the fields without checking their consistency. Returns `None` if a field is missing or has the wrong type.
    fn parse_fields(document: &Value) -> Option<Manifest> {
        let text = |value: &Value| value.as_str().map(str::to_string);
        let texts = |value: &Value| value.as_array()?.iter().map(text).collect::<Option<Vec<String>>>();
        let number = |key: &str| document.get(key)?.as_u64();
        let axis = |axis: &Value| {
            let unlabelled = Axis::new(text(axis.get("key")?)?, texts(axis.get("values")?)?);
            let Some(labels) = axis.get("labels") else { return Some(unlabelled) };
            let labels = labels.as_object()?.iter().map(|(name, label)| Some((name.clone(), text(label)?)));
            Some(Axis { labels: Some(labels.collect::<Option<_>>()?), ..unlabelled })
        };
        let column = |column: &Value| Some(Column::of(&declarations::from_json(column)?));
        Some(Manifest {
            quorate: text(document.get("quorate")?)?,
            plan: Digest(u128::from_str_radix(document.get("plan")?.as_str()?, 16).ok()?),
            scenario: text(document.get("scenario")?)?,
            file: text(document.get("file")?)?,
            set: texts(document.get("set")?)?,
            axes: document.get("vary")?.as_array()?.iter().map(axis).collect::<Option<_>>()?,
            seeds: number("seeds")?,
            first_seed: number("first_seed")?,
            columns: document.get("columns")?.as_array()?.iter().map(column).collect::<Option<_>>()?,
            partitioning: Partitioning { rows: number("rows")?, rows_per_part: number("rows_per_part")? },
        })
    }

    /// Whether the counts are consistent and within limits, which rules out overflow in later arithmetic.
    fn is_consistent(&self) -> bool {
        let points = self.axes.iter().try_fold(1u64, |points, axis| points.checked_mul(axis.values.len() as u64));
        let rows = points.and_then(|points| points.checked_mul(self.seeds));
        rows == Some(self.partitioning.rows)
            && (1..=Partitioning::ROWS_MAX).contains(&self.partitioning.rows)
            && self.partitioning.rows_per_part.is_power_of_two()
            && self.first_seed.checked_add(self.seeds - 1).is_some()
    }

    /// Lists the differences between two sweeps that affect their rows. The messages call `self` "here" and `other` "there".
    pub fn differences(&self, other: &Manifest) -> Vec<String> {
        let (here, there) = (self.to_json(), other.to_json());
        let keys = ["scenario", "set", "vary", "seeds", "first_seed", "columns"];
        let describe = |key: &str| match key {
            "columns" => "the metrics".to_string(),
            "vary" => format!("vary: {} there, {} here", describe_axes(other), describe_axes(self)),
            key => format!("{key}: {} there, {} here", there[key], here[key]),
        };
        let differs = |key: &&str| match *key {
            "vary" => !self.has_grid_of(other),
            "columns" => self.columns != other.columns,
            key => here[key] != there[key],
        };
        let mut differences: Vec<String> = keys.into_iter().filter(differs).map(describe).collect();
        if differences.is_empty() && self.plan != other.plan {
            differences.push("the content of the scenario, or of a file that it refers to, differs".to_string());
        }
        differences
    }
}

fn describe_axes(manifest: &Manifest) -> String {
    if manifest.axes.is_empty() {
        return "nothing".to_string();
    }
    manifest.axes.iter().map(Axis::text).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
impl Manifest {
    /// Builds a manifest for tests, with one column per unit.
    pub(super) fn example(axes: &[&str], seeds: u64, first_seed: u64, units: &[Unit]) -> Manifest {
        let axes: Vec<Axis> = axes.iter().map(|axis| Axis::parse(axis).unwrap()).collect();
        let points: usize = axes.iter().map(|axis| axis.values.len()).product();
        Manifest {
            quorate: env!("CARGO_PKG_VERSION").to_string(),
            plan: Digest(0xfeed << 100),
            scenario: "x".to_string(),
            file: "a b/x.toml".to_string(),
            set: vec!["ties=source".to_string()],
            axes,
            seeds,
            first_seed,
            columns: units.iter().enumerate().map(|(index, unit)| Column::plain(&index.to_string(), *unit)).collect(),
            partitioning: Partitioning::new(points as u64 * seeds, 5),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> Manifest {
        let axes = ["nodes=3,5", "network.loss=0,0.1,[1, 2]"];
        Manifest::example(&axes, 10, u64::MAX - 9, &[Unit::Seconds, Unit::Bytes, Unit::Ratio, Unit::Count])
    }

    #[test]
    fn a_manifest_survives_a_round_trip() {
        for manifest in [manifest(), Manifest { quorate: "0.0.1".to_string(), ..manifest() }] {
            assert_eq!(Manifest::from_json(&manifest.to_json()), Ok(manifest));
        }
    }

    #[test]
    fn rows_are_ordered_by_point_and_then_by_seed() {
        let manifest = manifest();
        let point = |point| manifest.settings(point).into_iter().map(|(_, value)| value).collect::<Vec<_>>();
        let points: Vec<_> = (0..manifest.points()).map(point).collect();
        assert_eq!(points[..4], [["3", "0"], ["3", "0.1"], ["3", "[1, 2]"], ["5", "0"]]);
        assert_eq!(points.len(), 6);
        let expected = [(0, u64::MAX - 9), (2, u64::MAX - 4), (5, u64::MAX)];
        assert_eq!([0, 25, 59].map(|row| manifest.point_and_seed(row)), expected);
        assert_eq!(manifest.rows_of(2), 20..30);
    }

    #[test]
    fn inconsistent_manifests_are_rejected() {
        let changes: [(&str, Value); 8] = [
            ("format", json!(2)),
            ("plan", json!("x")),
            ("rows", json!(61)),
            ("rows_per_part", json!(0)),
            ("rows_per_part", json!(3)),
            ("parts", json!(1_000)),
            ("seeds", json!(0)),
            ("vary", json!([{ "key": "nodes", "values": [] }])),
        ];
        for (key, value) in changes {
            let mut document = manifest().to_json();
            document[key] = value;
            assert!(Manifest::from_json(&document).is_err(), "{document}");
        }
    }
}
