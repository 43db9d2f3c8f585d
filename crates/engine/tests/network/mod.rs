//! Tests of networks: different links, routing, queues of links and hosts, changing topologies, imperfect clocks.

mod classes;
mod clocks;
mod distant_faults;
mod hosts;
mod messenger;
mod order;
mod queues;
mod routing;
mod script;
mod tcp;
mod unsent;
