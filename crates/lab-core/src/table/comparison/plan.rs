//! Lists the runs that a comparison needs: for each cell, one scenario per *probe* (experiment, such as a crash or a partition).
//! Also evaluates the closed forms (predicted values) and the claimed values for those scenarios.

use super::probe::{Cluster, Probe};
use super::{ClaimTest, Comparison, QuantityColumn, QuantityKind, cost, faults, find_declared};
use crate::table::counted::MeasuredPart;
use crate::table::parameters::{NODES, Point, count_as_value, flag_problem};
use crate::table::parse::UnparsedValue;
use crate::table::plan::PlannedScenario;
use crate::table::scenarios::{CellRuns, ScenarioList};
use crate::table::{Job, RunSettings, ScenarioChange, Table, closed_form};
use quorate_check::checks::find_check;
use quorate_engine::collections::ChunkMap;
use quorate_harness::registry::Registry;
use quorate_run::run::RunFailure;
use quorate_run::value::RunRow;
use quorate_scenario::expect::{dimension_of, in_unit};
use quorate_scenario::plan::{Plan, PlanScope};
use quorate_scenario::suggest::did_you_mean;
use quorate_scenario::text::{Override, Problem};
use quorate_scenario::units::quoted;

/// `(mechanism index, column index)`.
pub(super) type CellIndex = (usize, usize);

#[derive(Clone, Default, Debug)]
pub(crate) struct PlannedRuns {
    /// The probe that each scenario implements, by scenario index.
    pub(super) probes: Vec<PlannedProbe>,
    /// The runs of each cell. Includes mechanisms that a claim mentions but the report does not show as rows.
    pub(super) cells: ChunkMap<CellIndex, Vec<CellRuns>>,
    /// The cells whose mechanism cannot take the parameters, each with the reason.
    pub(super) skipped: ChunkMap<CellIndex, String>,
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

impl PlannedRuns {
    /// Gives each scenario its new index, or skips its cells for the given reason.
    pub(in crate::table) fn renumber(&mut self, new_indices: &[Result<usize, String>]) {
        for (cell, runs) in self.cells.iter_mut() {
            let renumbered = runs.iter().map(|runs| Ok(CellRuns { scenario: new_indices[runs.scenario].clone()?, ..*runs }));
            *runs = renumbered.collect::<Result<_, String>>().unwrap_or_else(|reason| {
                self.skipped.insert(*cell, reason);
                Vec::new()
            });
        }
        let mut is_kept = new_indices.iter().map(Result::is_ok);
        self.probes.retain(|_| is_kept.next() == Some(true));
    }
}

impl Comparison {
    /// Lists the scenarios of all cells.
    pub(in crate::table) fn add_scenarios(
        &mut self,
        table: &Table,
        registry: &Registry,
        list: &mut ScenarioList<'_>,
        seeds: Option<u32>,
    ) -> Result<(), Box<Problem>> {
        let flags: Vec<&Override> = table.flags.iter().filter(|flag| !Comparison::is_own_flag(flag)).collect();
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
        let mut all_flags = flags.iter().copied().chain(self.quantities.iter().flat_map(|column| &column.point.overrides));
        if let Some(flag) = all_flags.find(|flag| protocol_of(flag).is_some_and(|protocol| !is_in_table(protocol))) {
            return Err(flag_problem(flag, "no mechanism in this table uses that protocol; write protocol.NAME.OPTION"));
        }
        let mut planned = PlannedRuns::default();
        for cell in cells {
            let (protocol, point) = (&self.mechanisms[cell.0].protocol, &self.quantities[cell.1].point);
            let applies = |flag: &&Override| protocol_of(flag).is_none_or(|name| name == protocol);
            let flags: Vec<Override> = flags.iter().copied().chain(&point.overrides).filter(applies).cloned().collect();
            let mut cell_runs = Vec::new();
            for (probe, layers) in self.probes_of(cell, registry)? {
                // The probe sets the size, because a mechanism may have its own.
                let runs = table.add_runs(list, &layers.each_ref(), &point.without(NODES), &flags, seeds);
                let runs = runs.expect("every network has a scenario");
                if runs.scenario == planned.probes.len() {
                    let scenario = &mut list.scenarios[runs.scenario];
                    scenario.setting.parameters.insert(0, (NODES.to_string(), count_as_value(probe.cluster.replica_count())));
                    scenario.has_other_parameters |= table.parameters.get(NODES).is_some_and(|nodes| nodes.flag.is_some());
                    planned.probes.push(probe);
                }
                cell_runs.push(runs);
            }
            planned.cells.insert(cell, cell_runs);
        }
        self.planned = planned;
        Ok(())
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
        let cluster = Cluster::new(mechanism, column.size());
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

    pub(super) fn network_index(&self, column: &QuantityColumn) -> Result<usize, Box<Problem>> {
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
        let evaluate = |formula: &UnparsedValue, cell: CellIndex, point: &Point| -> Result<Option<f64>, Box<Problem>> {
            let column = &self.quantities[cell.1];
            let (Some(unit), Some(runs)) = (column.kind.unit(), self.planned.cells[&cell].first()) else { return Ok(None) };
            let problem =
                |reason: &str| formula.problem(format!("{} for {}: {reason}", quoted(formula.text()), quoted(&column.name)));
            let scope = PlanScope::of(&scenarios[runs.scenario].plan);
            let value =
                closed_form::evaluate(formula.text(), table, point, &scope.scope()).map_err(|error| problem(&error.message))?;
            let (found, expected) = (value.dimension, dimension_of(unit));
            if found != expected {
                return Err(problem(&format!("the value is {}, but must be {}", found.describe(), expected.describe())));
            }
            Ok(in_unit(value, unit))
        };
        let (mut closed_forms, mut claimed) = (ChunkMap::new(), ChunkMap::new());
        for &cell in self.planned.cells.keys() {
            if let Some(formula) = self.formula(cell) {
                closed_forms.extend(evaluate(formula, cell, &Point::default())?.map(|value| (cell, value)));
            }
        }
        for (index, claim) in self.claims.iter().enumerate() {
            let ClaimTest::Values { values, .. } = &claim.test else { continue };
            for (cell, value) in self.cells_of_claim(claim).into_iter().zip(values.iter().flatten()) {
                // In a claim, `nodes` is the size of the column, even if the mechanism has fewer replicas.
                let point = Point {
                    values: vec![(NODES.to_string(), count_as_value(self.quantities[cell.1].size()))],
                    ..Point::default()
                };
                claimed.extend(evaluate(value, cell, &point)?.map(|value| ((index, cell), value)));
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

    pub(in crate::table) fn measure_of_run(&self, plan: &Plan, job: Job, column: usize) -> Result<Option<String>, RunFailure> {
        let PlannedProbe { probe: Probe::Cost, mechanism, .. } = self.planned.probes[job.scenario] else { return Ok(None) };
        cost::measure_of_run(plan, job.seed, &self.mechanisms[mechanism], self.quantities[column].kind)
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
