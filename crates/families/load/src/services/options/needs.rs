//! The conditions under which the options of services, calls and groups have an effect.

use quorate::options::conditions::{Condition, Scope, above, custom, is, is_not, is_off, is_on, is_zero};

pub(super) fn retries() -> Condition {
    above("attempts", 1)
}

/// Whether an option's time has not expired when that of another has. 0 stands for never.
fn exceeds(call: &Scope<'_>, option: &str, limit: &str) -> bool {
    call.number(limit) > 0.0 && call.number(option) > call.number(limit)
}

pub(super) fn timeout_before_deadline() -> Condition {
    custom("a value of at most deadline", |call| !exceeds(call, "timeout", "deadline"))
}

pub(super) fn hedge_in_time() -> Condition {
    custom("a value of at most timeout and deadline", |call| {
        !["timeout", "deadline"].iter().any(|limit| exceeds(call, "hedging-delay", limit))
    })
}

fn backs_off() -> Condition {
    is_zero("hedging-delay").or(is_off("hedge-on-failure"))
}

pub(super) fn backoff() -> Condition {
    retries().and(backs_off())
}

/// The first wait is `backoff`, so only a second retry can wait longer.
pub(super) fn growing_waits() -> Condition {
    above("attempts", 2).and(above("backoff", 0)).and(is_not("jitter", "decorrelated")).and(backs_off())
}

pub(super) fn waits_beyond_backoff() -> Condition {
    let grows = above("attempts", 2).and(above("backoff-multiplier", 1));
    backoff().and(above("backoff", 0)).and(grows.or(is("jitter", "decorrelated")))
}

const SEVERAL_REPLICAS: &str = "several replicas of the called service";

pub(super) fn several_replicas() -> Condition {
    custom(SEVERAL_REPLICAS, |call| callee_size(call) > 1.0)
}

pub(super) fn detection() -> Condition {
    above("eject-after", 0).or(statistical_detection())
}

pub(super) fn statistical_detection() -> Condition {
    above("success-rate-stdev-factor", 0).or(above("failure-percentage-threshold", 0))
}

/// With a preset, the option also turns on the sweeps that end ejections after consecutive failures.
pub(super) fn minimum_hosts() -> Condition {
    custom("at least minimum-hosts replicas of the called service", |call| callee_size(call) >= call.number("minimum-hosts"))
        .or(above("eject-after", 0))
}

pub(super) fn ejectable_replica() -> Condition {
    several_replicas().or(is_on("eject-last"))
}

pub(super) fn ejections() -> Condition {
    detection().and(ejectable_replica())
}

/// Otherwise exactly one of two replicas may be ejected, whatever the percentage.
pub(super) fn variable_ejections() -> Condition {
    let three_replicas = custom("at least three replicas of the called service", |call| callee_size(call) > 2.0);
    detection().and(three_replicas.or(is_on("eject-last")).or(is_off("always-eject-one")))
}

pub(super) fn callee_with_connections() -> Condition {
    custom("connections = true in the called service", |call| callee_meets(call, &is_on("connections")))
}

pub(super) fn skipped_replicas() -> Condition {
    let drains = custom("drain-at above 0 in the called service", |call| callee_meets(call, &above("drain-at", 0)));
    drains.or(is_on("skip-disconnected").and(callee_with_connections()))
}

pub(super) fn any_caller() -> Condition {
    custom("a service that calls this one", |service| has_caller(service, |_| true))
}

pub(super) fn several_drains() -> Condition {
    custom("several replicas that drain", |service| size(service) > 1.0 && service.number("drain-replicas") != 1.0)
}

/// Some balancers and planted mistakes draw a number or read a clock even for a single replica, which changes the run.
pub(super) fn choice_of_replicas() -> Condition {
    custom(SEVERAL_REPLICAS, |call| {
        let draws = is("balancer", "adaptive").or(is("balancer", "two-choices").and(is_off("distinct-choices")));
        callee_size(call) > 1.0 || draws.is_met(call) || call.job.variant != "right"
    })
}

pub(super) fn one_call() -> Condition {
    custom("a call to another service", |service| call_count(service) > 0)
}

pub(super) fn several_calls() -> Condition {
    custom("calls to several services", |service| call_count(service) > 1)
}

/// Otherwise a request frees its worker at once, and no request ever waits.
pub(super) fn busy_workers() -> Condition {
    custom("service-time above 0", takes_time).or(is_on("blocking").and(one_call()))
}

pub(super) fn codel() -> Condition {
    is("queue", "codel").and(busy_workers())
}

/// A caller that enforces deadlines passes on those of its own callers.
pub(super) fn impatient_caller() -> Condition {
    custom("a caller with a timeout or a deadline", |service| {
        has_caller(service, |call| {
            above("timeout", 0).or(above("deadline", 0)).is_met(call)
                || in_service(call, name_at(call, OWNER), |caller| is_on("enforce-deadlines").is_met(caller))
        })
    })
}

pub(super) fn load_reports() -> Condition {
    custom("a caller with load = \"reports\"", |service| has_caller(service, |call| is("load", "reports").is_met(call)))
}

pub(super) fn scaling() -> Condition {
    custom("max-replicas above replicas", |service| service.number("max-replicas") > service.number("replicas"))
}

pub(super) fn weighted_caller() -> Condition {
    custom("a caller with balancer = \"weighted\"", |group| has_caller(group, |call| is("balancer", "weighted").is_met(call)))
}

pub(super) fn other_replicas() -> Condition {
    custom("replicas outside the group", |group| in_service(group, name_at(group, OWNER), size) > group.number("replicas"))
}

pub(super) fn service_time() -> Condition {
    custom("a service-time above 0 in its service", |group| in_service(group, name_at(group, OWNER), takes_time))
}

/// A recorded workload may bring service times of its own.
fn takes_time(service: &Scope<'_>) -> bool {
    let mut traces = service.job.setup.settings.request_traces.values();
    service.number("service-time") > 0.0 || traces.any(|trace| !trace.service_times.is_empty())
}

/// The positions of the names in the path `service.OWNER.call.CALLEE`.
const OWNER: usize = 1;
const CALLEE: usize = 3;

fn name_at<'a>(scope: &Scope<'a>, position: usize) -> &'a str {
    scope.table.split('.').nth(position).expect("the option belongs to a named table")
}

fn in_table<T>(scope: &Scope<'_>, path: &str, read: impl FnOnce(&Scope<'_>) -> T) -> T {
    let (table, mut other) = (format!("{path}."), *scope);
    other.table = &table;
    read(&other)
}

fn in_service<T>(scope: &Scope<'_>, name: &str, read: impl FnOnce(&Scope<'_>) -> T) -> T {
    in_table(scope, &format!("service.{name}"), read)
}

/// The number of replicas, including those that only scaling activates.
fn size(service: &Scope<'_>) -> f64 {
    service.number("replicas").max(service.number("max-replicas"))
}

/// Infinite for an unknown service, which gets an error instead of warnings.
fn callee_size(call: &Scope<'_>) -> f64 {
    let callee = call.values.table_names("service").find(|name| *name == name_at(call, CALLEE));
    callee.map_or(f64::INFINITY, |name| in_service(call, name, size))
}

/// True for an unknown service, which gets an error instead of warnings.
fn callee_meets(call: &Scope<'_>, condition: &Condition) -> bool {
    let callee = call.values.table_names("service").find(|name| *name == name_at(call, CALLEE));
    callee.is_none_or(|name| in_service(call, name, |service| condition.is_met(service)))
}

fn call_count(service: &Scope<'_>) -> usize {
    service.values.table_names(&format!("{}call", service.table)).count()
}

/// Whether one of the calls to the scope's service passes the test.
fn has_caller(scope: &Scope<'_>, test: fn(&Scope<'_>) -> bool) -> bool {
    let suffix = format!(".call.{}", name_at(scope, OWNER));
    scope.values.table_paths().iter().any(|path| path.ends_with(&suffix) && in_table(scope, path, test))
}
