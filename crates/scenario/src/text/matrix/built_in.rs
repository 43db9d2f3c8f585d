//! The measured latency matrices that a scenario can name. `scenarios/data` has the same files, for scenarios that refer to them
//! by path.

use super::file::{Measurements, parse_measurements};
use crate::text::error::ParseResult;
use crate::text::spanned_value::SpannedValue;

/// A latency matrix that `network.matrix.name` selects.
#[derive(Clone, Copy, Debug)]
pub struct BuiltInMatrix {
    /// The name in scenario files.
    pub name: &'static str,
    /// What was measured, and when.
    pub summary: &'static str,
    /// The origin of the values, to cite.
    pub credit: &'static str,
    csv: &'static str,
}

const FANTOCH: &str = "Vitor Enes's fantoch (github.com/vitorenesduarte/fantoch, folder latency_aws)";

impl BuiltInMatrix {
    /// All built-in matrices.
    pub const ALL: &'static [BuiltInMatrix] = &[
        BuiltInMatrix {
            name: "ec2-2021-02-13",
            summary: "mean round trips between five Amazon EC2 regions on 2021-02-13; within a region, network.latency applies",
            credit: FANTOCH,
            csv: include_str!("ec2-2021-02-13.csv"),
        },
        BuiltInMatrix {
            name: "ec2-2020-06-05",
            summary: "mean round trips between five Amazon EC2 regions on 2020-06-05; within a region, network.latency applies",
            credit: FANTOCH,
            csv: include_str!("ec2-2020-06-05.csv"),
        },
        BuiltInMatrix {
            name: "simblock-2019",
            summary: "one-way latencies between and within six regions of the Internet, as the Bitcoin network of 2019 met them",
            credit: "SimBlock's NetworkConfiguration (Aoki et al., \"SimBlock: A Blockchain Network Simulator\", 2019)",
            csv: include_str!("simblock-2019.csv"),
        },
    ];

    /// The regions, in the order in which a scenario without `regions` fills them.
    pub fn regions(&self) -> Vec<String> {
        self.measurements().regions
    }

    pub(crate) fn parse(value: &SpannedValue<'_>) -> ParseResult<&'static BuiltInMatrix> {
        let name = value.name_among("matrix", BuiltInMatrix::ALL.iter().map(|matrix| matrix.name))?;
        Ok(BuiltInMatrix::ALL.iter().find(|matrix| matrix.name == name).expect("one_of returns a listed name"))
    }

    pub(super) fn measurements(&self) -> Measurements {
        let parsed = parse_measurements(self.csv.into(), None, None, &[], &mut Vec::new());
        parsed.unwrap_or_else(|error| panic!("the built-in matrix {} is invalid: {}", self.name, error.message))
    }
}
