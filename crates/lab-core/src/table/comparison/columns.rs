//! Makes the columns of a comparison from the quantities that its file declares, and applies the flags that concern them.

use super::{Claim, ClaimTest, Comparison, NODES_MAX, NODES_MIN, QuantityColumn, QuantityKind};
use crate::table::parameters::{LATENCY, NODES, Parameters, Point, flag_problem};
use crate::table::scenarios::fixes_parameter;
use quorate_scenario::arithmetic::{NameResolver, Quantity};
use quorate_scenario::text::{Override, Problem};

const CHANGES_KEY: &str = "changes";
const CHANGES_MAX: u64 = 1_000_000_000_000_000;

/// The value of the parameter `nodes` as a number of replicas, if a comparison can have so many.
pub(crate) fn replica_count(nodes: Quantity) -> Option<u32> {
    let count = u32::try_from(nodes.value.to_integer()?).ok()?;
    (NODES_MIN..=NODES_MAX).contains(&count).then_some(count)
}

impl QuantityColumn {
    /// The number of replicas, unless a mechanism has its own.
    pub(super) fn size(&self) -> u32 {
        let nodes = self.nodes.or_else(|| replica_count(self.point.value(NODES)?));
        nodes.expect("the parser and the flags validate the parameter")
    }
}

impl Comparison {
    /// The `--set` key that names a price file. The caller reads the file.
    pub const PRICES_KEY: &str = "prices";

    /// Whether a flag configures the comparison itself, and not its scenarios.
    pub(super) fn is_own_flag(flag: &Override) -> bool {
        [CHANGES_KEY, Comparison::PRICES_KEY].contains(&flag.key.trim())
    }

    /// Whether some column has no size of its own.
    pub(in crate::table) fn follows_nodes(&self) -> bool {
        self.declared.iter().any(|column| column.nodes.is_none())
    }

    /// `keys` are the flags that name no parameter.
    pub(in crate::table) fn apply_flags(&mut self, parameters: &Parameters, keys: &[Override]) -> Result<(), Box<Problem>> {
        let nodes = parameters.get(NODES).expect("a comparison always has this parameter");
        match &nodes.flag {
            Some(flag) if !self.follows_nodes() => {
                return Err(flag_problem(flag, "every column of this table sets its own number of nodes"));
            }
            Some(flag) if nodes.values.iter().any(|count| replica_count(*count).is_none()) => {
                return Err(flag_problem(flag, format!("write a whole number from {NODES_MIN} to {NODES_MAX}")));
            }
            _ => {}
        }
        for flag in keys {
            let is_varied = parameters.varied_keys.iter().any(|axis| axis.key == flag.key);
            match flag.key.trim() {
                "protocol" => return Err(flag_problem(flag, "each row of this table sets its own protocol")),
                _ if !Comparison::is_own_flag(flag) => {}
                _ if self.price_files().is_empty() => return Err(flag_problem(flag, "no column of this table shows dollars")),
                _ if is_varied => return Err(flag_problem(flag, "this key takes one value; write --set in place of --vary")),
                CHANGES_KEY => {
                    let changes =
                        flag.value.trim().replace('_', "").parse().ok().filter(|changes| (1..=CHANGES_MAX).contains(changes));
                    self.changes_per_month =
                        changes.ok_or_else(|| flag_problem(flag, format!("write a whole number from 1 to {CHANGES_MAX}")))?;
                }
                _ => {}
            }
        }
        self.has_other_prices = keys.iter().any(Comparison::is_own_flag);
        self.expand(parameters);
        Ok(())
    }

    /// Gives each declared quantity a column for each point of the parameters that it follows. Criteria and claims name declared
    /// quantities, and get their columns.
    pub(in crate::table) fn expand(&mut self, parameters: &Parameters) {
        let points = parameters.points();
        let heading =
            |column: &QuantityColumn, point: &Point| parameters.heading(&column.name, &self.followed_part(column, point));
        let declared =
            |name: &String| self.declared.iter().find(|column| column.name == *name).expect("the parser validates names");
        let mut quantities: Vec<QuantityColumn> = Vec::new();
        for column in &self.declared {
            let mut section = column.section.clone();
            for point in &points {
                let name = heading(column, point);
                // Several points give the same column if it does not follow a parameter.
                if quantities.iter().all(|earlier| earlier.name != name) {
                    let criteria = column.criteria.iter().map(|name| heading(declared(name), point)).collect();
                    let point = self.followed_part(column, point);
                    quantities.push(QuantityColumn { name, point, criteria, section: section.take(), ..column.clone() });
                }
            }
        }
        let expand_claim = |claim: &Claim| {
            // Each column with the index of its declaration among those that the claim names.
            let mut columns: Vec<(usize, String)> = Vec::new();
            for (index, name) in claim.columns.iter().enumerate() {
                for name in points.iter().map(|point| heading(declared(name), point)) {
                    if columns.iter().all(|(_, earlier)| *earlier != name) {
                        columns.push((index, name));
                    }
                }
            }
            let mut test = claim.test.clone();
            if let ClaimTest::Values { values, .. } = &mut test {
                for values in values {
                    *values = columns.iter().map(|(index, _)| values[*index].clone()).collect();
                }
            }
            Claim { columns: columns.into_iter().map(|(_, name)| name).collect(), test, ..claim.clone() }
        };
        self.claims = self.declared_claims.iter().map(expand_claim).collect();
        self.quantities = quantities;
    }

    /// The point without the parameters for which the column, or its network, has a value of its own.
    fn followed_part(&self, column: &QuantityColumn, point: &Point) -> Point {
        let network = self.network_index(column).ok().map(|index| &self.networks[index].settings);
        let fixes_latency = network.into_iter().chain([&column.settings]).any(|layer| fixes_parameter(layer, LATENCY));
        let point = if column.nodes.is_some() { point.without(NODES) } else { point.clone() };
        if fixes_latency && column.kind != QuantityKind::DominatedBy { point.without(LATENCY) } else { point }
    }
}
