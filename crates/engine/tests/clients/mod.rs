//! Tests of simulated clients: load generation, retries, redirects, and protocols with several rounds of requests.

mod attempts;
mod distance;
mod drivers;
mod embedded;
mod load;
mod quorums;
mod store;
