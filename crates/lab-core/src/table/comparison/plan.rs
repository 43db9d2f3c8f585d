//! Lists the runs that a comparison needs: for each cell, one scenario per *probe* (experiment, such as a crash or a partition).
//! Also evaluates the closed forms (predicted values) and the claimed values for those scenarios.

use super::probe::{Cluster, Probe};
use super::{ClaimTest, Comparison, NODES_MAX, NODES_MIN, QuantityColumn, QuantityKind, cost, faults, find_declared};
use crate::table::counted::MeasuredPart;
use crate::table::parse::UnparsedValue;
use crate::table::plan::PlannedScenario;
use crate::table::scenarios::CellRuns;
use crate::table::{Job, RunSettings, ScenarioChange, Table, TableScenario, closed_form};
use quorate_check::checks::find_check;
use quorate_engine::collections::ChunkMap;
use quorate_harness::registry::Registry;
use quorate_run::measure::RunRow;
use quorate_run::run::RunFailure;
use quorate_scenario::expect::{dimension_of, in_unit};
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::{Origin, Override, Problem};
use quorate_scenario::units::quoted;

/// `(mechanism index, column index)`.
pub(super) type CellIndex = (usize, usize);

#[derive(Clone, Default, Debug)]
pub(crate) struct PlannedRuns {
    /// The probe that each scenario implements, by scenario index.
    pub(super) probes: Vec<PlannedProbe>,
    /// The runs of each cell. Includes mechanisms that a claim mentions but the report does not show as rows.
    pub(super) cells: ChunkMap<CellIndex, Vec<CellRuns>>,
    pub(super) closed_forms: ChunkMap<CellIndex, f64>,
    /// The claimed numbers, by `(claim index, cell)`.
    pub(super) claimed: ChunkMap<(usize, CellIndex), f64>,
}

#[derive(Clone, Debug)]
pub(super) struct PlannedProbe {
    pub(super) probe: Probe,
    mechanism: usize,
    cluster: Cluster,
}

impl Comparison {
    /// The `--set` key that names a price file. The caller reads the file.
    pub const PRICES_KEY: &str = "prices";

    /// Lists the scenarios of all cells.
    pub(in crate::table) fn scenarios(
        &mut self,
        table: &Table,
        registry: &Registry,
        flags: &[Override],
        seeds: Option<u32>,
    ) -> Result<Vec<TableScenario>, Box<Problem>> {
        let flags = self.apply_comparison_flags(flags)?;
        self.validate_check_names(registry)?;
        let index_of = |name: &UnparsedValue| self.mechanism_index(name).map_err(|message| name.problem(message));
        let mut cells = Vec::new();
        for name in &self.rows {
            let mechanism = index_of(name)?;
            cells.extend((0..self.quantities.len()).map(|column| (mechanism, column)));
        }
        for claim in &self.claims {
            for name in &claim.mechanisms {
                let mechanism = index_of(name)?;
                cells.extend(claim.columns.iter().map(|column| (mechanism, self.column_index(column))));
            }
        }
        let is_in_table = |protocol: &str| cells.iter().any(|(mechanism, _)| self.mechanisms[*mechanism].protocol == protocol);
        if let Some(flag) = flags.iter().find(|flag| protocol_of(flag).is_some_and(|protocol| !is_in_table(protocol))) {
            return Err(flag_problem(
                flag,
                "no mechanism in this table uses that protocol; write protocol.NAME.OPTION".to_string(),
            ));
        }
        let (mut scenarios, mut planned) = (Vec::new(), PlannedRuns::default());
        for cell in cells {
            let mut cell_runs = Vec::new();
            for (probe, layers) in self.probes_of(cell, registry)? {
                let protocol = &self.mechanisms[cell.0].protocol;
                let applies = |flag: &&Override| protocol_of(flag).is_none_or(|name| name == protocol);
                let flags: Vec<Override> = flags.iter().filter(applies).cloned().collect();
                let layers: Vec<&RunSettings> = std::iter::once(&table.settings).chain(&layers).collect();
                let runs = table.add_runs(&mut scenarios, &layers, &flags, seeds).expect("every network has a scenario");
                if runs.scenario == planned.probes.len() {
                    planned.probes.push(probe);
                }
                cell_runs.push(runs);
            }
            planned.cells.insert(cell, cell_runs);
        }
        self.planned = planned;
        Ok(scenarios)
    }

    /// Applies the `--set` flags that configure the comparison itself, and returns the rest, which apply to its scenarios.
    fn apply_comparison_flags(&mut self, flags: &[Override]) -> Result<Vec<Override>, Box<Problem>> {
        let mut scenario_flags = Vec::new();
        for flag in flags {
            let parse_integer = |min: u64, max: u64| {
                let parsed = flag.value.trim().replace('_', "").parse().ok().filter(|value| (min..=max).contains(value));
                parsed.ok_or_else(|| flag_problem(flag, format!("write a whole number from {min} to {max}")))
            };
            match flag.key.trim() {
                "nodes" | "n" | "parameters.n" if self.quantities.iter().all(|column| column.nodes.is_some()) => {
                    return Err(flag_problem(flag, "every column of this table sets its own number of nodes".to_string()));
                }
                "nodes" | "n" | "parameters.n" => self.nodes = parse_integer(NODES_MIN.into(), NODES_MAX.into())? as u32,
                "changes" | Comparison::PRICES_KEY if self.price_files().is_empty() => {
                    return Err(flag_problem(flag, "no column of this table shows dollars".to_string()));
                }
                "changes" => self.changes_per_month = parse_integer(1, 1_000_000_000_000_000)?,
                "protocol" => return Err(flag_problem(flag, "each row of this table sets its own protocol".to_string())),
                Comparison::PRICES_KEY => {}
                _ => scenario_flags.push(flag.clone()),
            }
        }
        Ok(scenario_flags)
    }

    fn validate_check_names(&self, registry: &Registry) -> Result<(), Box<Problem>> {
        let known = || registry.iter().flat_map(|protocol| protocol.checks).map(|check| check.name);
        for check in self.guarantees.iter().flat_map(|guarantee| &guarantee.checks) {
            let name = check.text().trim();
            if find_check(name).is_none() && !known().any(|other| other == name) {
                return Err(check.problem(format!("unknown check {}{}", quoted(name), did_you_mean(name, known()))));
            }
        }
        Ok(())
    }

    /// Returns the probes that a cell needs, each with its layers of settings, from least to most specific.
    fn probes_of(&self, cell: CellIndex, registry: &Registry) -> Result<Vec<(PlannedProbe, [RunSettings; 4])>, Box<Problem>> {
        let (mechanism, column) = (&self.mechanisms[cell.0], &self.quantities[cell.1]);
        let protocol = registry.find(&mechanism.protocol).ok_or_else(|| {
            let suggestion = did_you_mean(&mechanism.protocol, registry.names());
            mechanism.name.problem(format!("no protocol is called {}{suggestion}", quoted(&mechanism.protocol)))
        })?;
        let network = &self.networks[self.network_index(column)?];
        if column.kind.is_money() && self.price_file_of(column).is_none() {
            return Err(column.location.problem("a column in dollars needs a price list; write prices = \"FILE\""));
        }
        if matches!(column.kind, QuantityKind::Guarantee | QuantityKind::ViolatedCheck) && self.guarantees.is_empty() {
            return Err(column.location.problem("no guarantees are declared; add [[guarantees]], or from = \"guarantees\""));
        }
        let cluster = Cluster::new(mechanism, column.nodes.unwrap_or(self.nodes));
        let is_needed = |probe: &&Probe| match probe {
            Probe::Byzantine => {
                cluster.can_outvote_liar() && self.guarantees.iter().any(|guarantee| guarantee.is_tested_with_liar(protocol))
            }
            Probe::Partition => cluster.can_be_partitioned(),
            Probe::Cost | Probe::Crash => true,
        };
        let with_settings = |probe: &Probe| {
            let change = |(key, value): (&str, String)| ScenarioChange {
                change: Override { key: key.to_string(), value },
                location: mechanism.name.clone(),
            };
            let changes = probe.overrides(mechanism, protocol, network, &cluster).into_iter().map(change).collect();
            let seeds = mechanism.settings.seeds.filter(|_| *probe == Probe::Cost);
            let layers = [
                RunSettings { scenario: None, seeds: None, changes },
                network.settings.clone(),
                RunSettings { seeds, ..mechanism.settings.clone() },
                column.settings.clone(),
            ];
            (PlannedProbe { probe: *probe, mechanism: cell.0, cluster: cluster.clone() }, layers)
        };
        Ok(column.kind.probes().iter().filter(is_needed).map(with_settings).collect())
    }

    fn network_index(&self, column: &QuantityColumn) -> Result<usize, Box<Problem>> {
        let names: Vec<&str> = self.networks.iter().map(|network| network.name.as_str()).collect();
        match &column.network {
            Some(name) => find_declared("network", name.text().trim(), names).map_err(|message| name.problem(message)),
            None if names.is_empty() => {
                Err(column.location.problem("no network is declared; add [[networks]], or from = \"guarantees\""))
            }
            None => Ok(0),
        }
    }

    /// Evaluates the closed forms and the claimed numbers, each for the scenario of its cell.
    pub(in crate::table) fn evaluate(&mut self, table: &Table, scenarios: &[PlannedScenario]) -> Result<(), Box<Problem>> {
        let evaluate = |formula: &UnparsedValue, cell: CellIndex| -> Result<Option<f64>, Box<Problem>> {
            let column = &self.quantities[cell.1];
            let (Some(unit), Some(runs)) = (column.kind.unit(), self.planned.cells[&cell].first()) else { return Ok(None) };
            let problem =
                |reason: &str| formula.problem(format!("{} for {}: {reason}", quoted(formula.text()), quoted(&column.name)));
            let scope = PlanScope::of(&scenarios[runs.scenario].plan);
            let value = closed_form::evaluate(formula.text(), table, &scope.scope()).map_err(|error| problem(&error.message))?;
            let (found, expected) = (value.dimension, dimension_of(unit));
            if found != expected {
                return Err(problem(&format!("the value is {}, but must be {}", found.describe(), expected.describe())));
            }
            Ok(in_unit(value, unit))
        };
        let (mut closed_forms, mut claimed) = (ChunkMap::new(), ChunkMap::new());
        for &cell in self.planned.cells.keys() {
            if let Some(formula) = self.formula(cell) {
                closed_forms.extend(evaluate(formula, cell)?.map(|value| (cell, value)));
            }
        }
        for (index, claim) in self.claims.iter().enumerate() {
            let ClaimTest::Values { values, .. } = &claim.test else { continue };
            for (cell, value) in self.cells_of_claim(claim).into_iter().zip(values.iter().flatten()) {
                claimed.extend(evaluate(value, cell)?.map(|value| ((index, cell), value)));
            }
        }
        (self.planned.closed_forms, self.planned.claimed) = (closed_forms, claimed);
        Ok(())
    }

    pub(super) fn formula(&self, (mechanism, column): CellIndex) -> Option<&UnparsedValue> {
        let closed = &self.mechanisms[mechanism].closed_forms;
        closed.iter().find(|(kind, _)| *kind == self.quantities[column].kind).map(|(_, formula)| formula)
    }

    pub(in crate::table) fn run(&self, plan: &Plan, job: Job) -> Result<RunRow, RunFailure> {
        let PlannedProbe { probe, mechanism, cluster } = &self.planned.probes[job.scenario];
        let mechanism = &self.mechanisms[*mechanism];
        let result = match probe {
            Probe::Cost => cost::run(plan, job.seed, mechanism),
            _ => faults::run(plan, job.seed, *probe, cluster, &self.guarantees),
        };
        result.map_err(|failure| RunFailure { message: format!("{} ({})", failure.message, mechanism.name()), ..failure })
    }

    pub(in crate::table) fn measured_part(
        &self,
        plan: &Plan,
        job: Job,
        column: usize,
    ) -> Result<Option<MeasuredPart>, RunFailure> {
        let PlannedProbe { probe: Probe::Cost, mechanism, .. } = self.planned.probes[job.scenario] else { return Ok(None) };
        cost::measured_part(plan, job.seed, &self.mechanisms[mechanism], self.quantities[column].kind)
    }

    /// The probes of a cell of the report, each with its runs.
    pub(in crate::table) fn experiments(&self, row: usize, column: usize) -> Vec<(Probe, CellRuns)> {
        let mechanism = self.mechanism_index(&self.rows[row]).expect("planning validates the rows");
        self.planned.cells[&(mechanism, column)].iter().map(|runs| (self.planned.probes[runs.scenario].probe, *runs)).collect()
    }

    /// Whether `--seeds` or `--quick` left some cell with fewer seeds than the file specifies.
    pub(in crate::table) fn has_fewer_seeds(&self) -> bool {
        self.planned.cells.values().flatten().any(|runs| runs.seeds < runs.seeds_in_file)
    }
}

/// Returns `NAME` if the flag sets a key under `protocol.NAME`.
fn protocol_of(flag: &Override) -> Option<&str> {
    flag.key.trim().strip_prefix("protocol.")?.split('.').next()
}

fn flag_problem(flag: &Override, message: String) -> Box<Problem> {
    Box::new(Problem { origin: Origin::Flag(format!("{}={}", flag.key, flag.value)), ..*Problem::without_position(message) })
}
