//! Builds a [`Plan`] from a scenario: parses the top-level keys, then each section in dependency order.

use super::bottlenecks::{parse_loss_unit, parse_shared_bandwidths};
use super::branches::parse_branches;
use super::clients::{client_rtt, parse_one_at_a_time};
use super::clocks::parse_clock_group;
use super::disks::parse_disk_group;
use super::error::{ParseResult, Problems};
use super::expectations::Questions;
use super::explore::parse_explore;
use super::hosts::{parse_host_group, parse_node_groups};
use super::initial::parse_initial;
use super::layout;
use super::matrix::BuiltInMatrix;
use super::monitoring::parse_monitoring;
use super::nodes::Cluster;
use super::request_trace::warn_of_unused_data;
use super::schedule::{parse_late_timers, parse_schedule};
use super::schema::scenario::{CI, CI_POINTS, TOP_LEVEL, WINDOW};
use super::spanned_value::SpannedValue;
use super::steps::parse_step;
use super::window::check_window;
use super::workload::{Workload, parse_workload, schedule_operations};
use super::{faults, is_plain_name, is_plain_name_character, nemesis, network, protocol, regions, roles, settings, timeline};
use crate::arithmetic::Dimension;
use crate::expect::Scope;
use crate::monitoring::alert_metric_refs;
use crate::plan::{Ci, DataFiles, Memo, Plan, Region, SCENARIO_SCHEMA, engine_network, request_round_trip};
use quorate_engine::setup::{Network, Settings};
use quorate_engine::setup::{StopCondition, TieBreak};
use quorate_harness::registry::{Footprint, Protocol};

/// Memory limit for a scenario, in bytes.
pub(crate) const MEMORY_MAX: u64 = 16 << 30;

/// Parses the whole scenario. Returns `None` if there are problems.
pub(crate) fn parse_plan(root: &SpannedValue<'_>, changed: Option<&[String]>, problems: &mut Problems) -> Option<Plan> {
    problems.record(check_schema(root));
    let name = problems.record(parse_name(root, "a scenario"));
    TOP_LEVEL.check(root, problems);
    let parameters = root.context.parameters;
    // `TOP_LEVEL` has reported an invalid scale.
    let timer_scale = root.get(protocol::TIMER_SCALE).and_then(|scale| protocol::parse_timer_scale(&scale).ok()).unwrap_or(1);
    parameters.add_top_level(protocol::TIMER_SCALE, timer_scale.into(), Dimension::Plain);
    let duration = problems.record(root.require("duration").and_then(|duration| duration.positive_duration()));
    let parse_nodes = || root.require("nodes")?.integer(1..=u64::MAX);
    let nodes = problems.record((!layout::is_automatic(root)).then(parse_nodes).transpose());
    duration.iter().for_each(|duration| parameters.add_top_level("duration", *duration, Dimension::Time));
    nodes.flatten().iter().for_each(|nodes| parameters.add_top_level("nodes", *nodes, Dimension::Plain));
    let ci = CI.read_all(&root.table_or_empty("ci"), Ci { seeds: 0, skip: false }, problems);
    let points = problems.record(CI_POINTS.read(&root.table_or_empty("ci"))).unwrap_or_default();
    let parse_inputs = |table: &SpannedValue<'_>| {
        table.entries().map(|(name, hash)| Ok((name.to_string(), hash.text_as_typed()?.to_string()))).collect()
    };
    let inputs = problems.optional(root, "inputs", parse_inputs).unwrap_or_default();
    let protocol = protocol::parse_protocol(root, problems);
    let bodies = super::own_requests::collect_bodies(root, protocol.as_ref(), problems);
    let implied_roles = protocol.as_ref().and_then(|choice| layout::implied_roles(root, choice));
    let nodes = nodes.and_then(|written| problems.record(layout::node_count(root, written, implied_roles.as_ref())));
    let nodes =
        nodes.and_then(|nodes| problems.record(limit_nodes(root, nodes, protocol.as_ref().map(|choice| &*choice.protocol))));
    let variant = protocol.as_ref().and_then(|choice| problems.record(protocol::parse_variant(root, &choice.protocol)));
    // The remaining sections depend on the duration and the node count. If either is invalid, stop to avoid follow-up errors.
    let (duration, nodes) = (duration?, nodes?);
    if layout::is_automatic(root) {
        parameters.add_top_level("nodes", nodes.into(), Dimension::Plain);
    }
    // Without `regions`, a built-in matrix brings its own, and each place in a matrix file stands for one node.
    let matrix_key = |key| root.get("network")?.get("matrix")?.get(key);
    let regions = match (root.get("regions"), matrix_key("name"), matrix_key("figures").or_else(|| matrix_key("file"))) {
        (None, Some(name), _) => regions::regions_in_turn(&problems.record(BuiltInMatrix::parse(&name))?.regions(), nodes),
        (None, None, Some(key)) => problems.record(regions::region_per_node(&key, nodes))?,
        (section, ..) => regions::parse_regions(section, nodes, problems)?,
    };
    let cluster =
        Cluster { count: nodes, regions: &regions, roles: None, protocol: protocol.as_ref().map(|choice| &*choice.protocol) };
    let roles = roles::parse_roles(root.get("roles"), &cluster, problems)?;
    let roles = problems.record(layout::roles(root, roles, implied_roles.as_ref()))?;
    let default_contacts = implied_roles.and_then(|roles| Some(roles.iter().next()?.1.clone()));
    let cluster = Cluster { roles: Some(&roles), ..cluster };
    let network = network::parse_network(&root.table_or_empty("network"), &cluster, duration, problems);
    let settings = network::parse_settings(&root.table_or_empty("network"), &cluster, problems);
    let settings = settings::add_protocol_settings(settings, root, &cluster, problems);
    let window = root.get("window").map(|window| WINDOW.read_all(&window, Default::default(), problems));
    let mut settings = Settings { window, roles: roles.clone(), ..settings };
    settings.regions = regions.iter().map(|zone| (Region::region_part(&zone.name).to_string(), zone.nodes.clone())).collect();
    let hosts = parse_node_groups(root.get("hosts"), &cluster, problems, |value, nodes| parse_host_group(value, nodes, &cluster));
    let disks = parse_node_groups(root.get("disks"), &cluster, problems, parse_disk_group);
    let clocks = parse_node_groups(root.get("clocks"), &cluster, problems, parse_clock_group);
    let section = root.get("workload").map(|section| section.with_bodies(&bodies));
    let Workload {
        planned_operations,
        editing_session,
        mut populations,
        request_traces,
        contacts,
        planned_fresh_keys,
        amounts_are_values,
    } = parse_workload(section, &cluster, default_contacts, duration, client_rtt(&network), problems);
    protocol.iter().for_each(|choice| super::own_requests::weigh_operations(root, choice, &mut populations));
    settings.contacts = contacts;
    settings.request_bodies = bodies.as_slice().into();
    settings.planned_fresh_keys = planned_fresh_keys;
    settings.amounts_are_values = amounts_are_values;
    settings.request_traces = request_traces;
    if let Some(section) = root.get("workload") {
        parse_one_at_a_time(&section, &mut populations, problems);
    }
    let context = faults::FaultContext { cluster: &cluster, hosts: &hosts, disks: &disks, duration };
    let mut parsed_faults = faults::parse_faults(root, context, problems);
    parsed_faults
        .extend(problems.optional(root, "outages", |value| super::outages::parse_outages(value, context)).unwrap_or_default());
    let has_clients = !planned_operations.is_empty() || editing_session.is_some() || !populations.is_empty();
    let timeline_context = timeline::TimelineContext { nodes, has_clients, hosts: &hosts, disks: &disks };
    let (timeline, fault_ranges) = timeline::build_timeline(&parsed_faults, &timeline_context, problems);
    let (nemesis, reactive_nemesis) = nemesis::parse_nemesis(root.get("nemesis"), context, problems).unzip();
    settings.nemesis = reactive_nemesis.flatten();
    settings.branches = problems.optional(root, "branches", |value| parse_branches(value, duration)).unwrap_or_default();
    let schedule = parse_schedule(root.get("schedule"), nodes, problems);
    settings.late_timers = parse_late_timers(root.get("schedule"), nodes, problems);
    settings.exploration = root.get("explore").map(|table| parse_explore(&table, problems));
    let steps = root.list_at("steps").iter().filter_map(|entry| problems.record(parse_step(entry, &cluster, duration))).collect();
    settings.steps = steps;
    let initial =
        cluster.protocol.and_then(|entry| problems.optional(root, "initial", |section| parse_initial(section, entry, nodes)));
    settings.initial = initial.flatten();
    let protocol::ProtocolChoice { protocol, mut options, random_options } = protocol?;
    let section = root.table_or_empty("network");
    let loses_packets = problems.optional(&section, "loss-per", |unit| parse_loss_unit(unit, &network)).unwrap_or(false);
    let shared_bandwidths = parse_shared_bandwidths(&section, &regions, problems);
    let engine_network = engine_network(&network, &regions, nodes, &shared_bandwidths);
    let engine_network = problems.record(engine_network.map_err(|invalid| network::invalid_links_problem(root, invalid)));
    if let Some(links) = &engine_network {
        super::transport::refuse_idle_keys(&section, &network, links, nodes, problems);
        let round_trip = request_round_trip(links, &hosts, &disks, &settings, nodes);
        protocol::follow_round_trip(root, &protocol, round_trip, &mut options);
    }
    protocol::scale_timers(root.node, &protocol, timer_scale, &mut options);
    // Expectations can use only the options that are the same for all seeds.
    let mut fixed_options = options.clone();
    random_options.iter().for_each(|(name, _)| fixed_options.remove(name));
    let scope = Scope {
        protocol: protocol.0,
        options: &fixed_options,
        nodes,
        parameters: root.context.parameters,
        rtt: network.rtt(),
        duration,
    };
    settings.monitoring = parse_monitoring(root, scope, duration, problems);
    let questions = Questions::parse(root, scope, changed, problems);
    let variant = variant?;
    if !problems.list.is_empty() {
        return None;
    }
    let first_fresh_key = settings.planned_fresh_keys.start;
    let (workload, clients) = schedule_operations(&planned_operations, editing_session.as_ref(), first_fresh_key);
    let plan = Plan {
        name: name?,
        duration,
        protocol,
        timer_scale,
        options,
        drawn: random_options,
        variant,
        nodes,
        parameters: root.context.parameters.to_list(),
        clients,
        populations,
        links: Network { loses_packets, ..engine_network? },
        settings,
        regions,
        network,
        hosts,
        disks,
        clocks,
        faults: parsed_faults.into_iter().map(|fault| fault.entry).collect(),
        timeline,
        nemesis,
        asks: planned_operations,
        trace: editing_session,
        workload,
        schedule,
        ci,
        inputs,
        fault_ranges,
        points,
        shared_bandwidths,
        // Later steps fill these in, because they need the plan.
        expectations: Vec::new(),
        slices: Vec::new(),
        distributions: Vec::new(),
        relative_bounds: Vec::new(),
        comparisons_of_cases: Vec::new(),
        compares_latencies: false,
        measures: Vec::new(),
        provisos: Vec::new(),
        set_aside: Vec::new(),
        derived_metrics: Vec::new(),
        data_files: DataFiles::default(),
        has_default_seeds: false,
        only_measures: false,
        draws: None,
        drawn_values: Vec::new(),
        drawn_bounds: Vec::new(),
        is_drawn: false,
        draw_template: Memo::default(),
        nemesis_faults: Memo::default(),
        // `TOP_LEVEL` fills these in.
        summary: String::new(),
        teaches: None,
        seed: 0,
        until: StopCondition::Duration,
        ties: TieBreak::Permuted,
    };
    let mut plan = TOP_LEVEL.read_all(root, plan, problems);
    plan.only_measures = problems.optional(root, "judge-histories", SpannedValue::boolean) == Some(false);
    plan.data_files = DataFiles(root.context.data_files.take().into());
    problems.record(root.get("window").map_or(Ok(()), |window| check_window(&window, &plan)))?;
    plan.slices = alert_metric_refs(&plan);
    problems.record(questions.add_to(&mut plan, root, scope))?;
    if root.table_or_empty("ci").get("seeds").is_none() {
        plan.ci.seeds = plan.default_seeds();
        plan.has_default_seeds = true;
    }
    super::other_protocol::ignore_value_size(&mut plan, root);
    root.get("workload").iter().for_each(|workload| warn_of_unused_data(&mut plan, workload));
    super::own_requests::expect_own_checks(&mut plan);
    Some(plan)
}

/// Fails unless this version can read the scenario or table.
pub fn check_schema(root: &SpannedValue<'_>) -> ParseResult<()> {
    let Some(value) = root.get("schema") else { return Ok(()) };
    let advice = match value.integer(0..=u32::MAX)? {
        0 => "remove the key",
        1..=SCENARIO_SCHEMA => return Ok(()),
        _ => "remove the key, or use a later version of quorate",
    };
    Err(value.problem(format!("unknown format version {}; {advice}", value.describe())))
}

/// Names are limited in length because they become part of file names.
const NAME_LENGTH_MAX: usize = 100;

/// Parses the name of a scenario or table. `kind` is "a scenario" or "a table".
pub fn parse_name(root: &SpannedValue<'_>, kind: &str) -> ParseResult<String> {
    let value = root.require("name")?;
    let name = value.text_as_typed()?;
    if name.len() > NAME_LENGTH_MAX || !is_plain_name(name) {
        let sanitize = |c| if is_plain_name_character(c) { c } else { '-' };
        let suggestion: String = name.to_lowercase().chars().map(sanitize).take(NAME_LENGTH_MAX).collect();
        let example = if suggestion.trim_matches('-').is_empty() { String::new() } else { format!(", such as \"{suggestion}\"") };
        return Err(value.problem(format!(
            "{} is not a valid name for {kind}; use 1 to {NAME_LENGTH_MAX} characters of a-z, 0-9 and -{example}",
            value.describe()
        )));
    }
    Ok(name.to_string())
}

/// Fails if this many nodes of the protocol would need too much memory.
fn limit_nodes(root: &SpannedValue<'_>, node_count: u64, protocol: Option<&Protocol>) -> ParseResult<u32> {
    let footprint = protocol.map_or(Footprint::SMALL, |protocol| root.context.registry.footprint(protocol));
    let nodes_max = footprint.nodes_within(MEMORY_MAX).min(u32::MAX.into());
    if node_count <= nodes_max {
        return Ok(node_count as u32);
    }
    Err(root.require("nodes")?.problem(format!(
        "{node_count} nodes{} need about {} GiB, but the limit is {} GiB; write at most {nodes_max}",
        protocol.map_or(String::new(), |protocol| format!(" of {}", protocol.name)),
        footprint.bytes(node_count).div_ceil(1 << 30),
        MEMORY_MAX >> 30,
    )))
}
