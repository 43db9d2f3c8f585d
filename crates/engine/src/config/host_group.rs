//! The limits of the machines that run the replicas.

use crate::base::id::NodeSet;
use crate::base::latency::RandomDuration;
use crate::base::time::Nanos;
use crate::config::setup::Bandwidth;

/// The processing and network limits of the machines that run a group of replicas. Other replicas handle messages instantly.
#[derive(Clone, PartialEq, Debug)]
pub struct HostGroup {
    /// A replica belongs to at most one group of hosts.
    pub nodes: NodeSet,
    /// The service time of a message or request. A host serves them one at a time in FIFO order, and the handler runs at the end
    /// of the service time. Timers and completed writes bypass the queue. The other processor times count only if this one is
    /// set, which may be to 0.
    pub service: Option<RandomDuration>,
    /// Exceptions from `service`.
    pub services_by_kind: Vec<KindService>,
    pub service_per_byte: Option<TimePerByte>,
    /// The processor time to send a message or a response.
    pub send: Option<RandomDuration>,
    pub send_per_byte: Option<TimePerByte>,
    /// The maximum number of messages and requests waiting or being handled. Unlimited if `None`.
    pub inbox: Option<u32>,
    pub overflow: OverflowPolicy,
    /// The outgoing network interface. It carries all messages to other replicas, and responses to clients whose home is another
    /// replica ([`crate::setup::Network::clients_at_sites`]). A paused host still transmits its queued messages; a crash loses them.
    pub egress: Option<Bandwidth>,
    /// The incoming network interface.
    pub ingress: Option<Bandwidth>,
}

impl HostGroup {
    /// Hosts without a service time or limits, as a base for struct update syntax.
    pub fn plain(nodes: NodeSet) -> HostGroup {
        HostGroup {
            nodes,
            service: None,
            services_by_kind: Vec::new(),
            service_per_byte: None,
            send: None,
            send_per_byte: None,
            inbox: None,
            overflow: OverflowPolicy::Shed,
            egress: None,
            ingress: None,
        }
    }

    pub fn has_send_time(&self) -> bool {
        self.send.is_some() || self.send_per_byte.is_some()
    }

    /// Whether the processor takes time for sending, or for each byte that it receives.
    pub fn has_transfer_time(&self) -> bool {
        self.has_send_time() || self.service_per_byte.is_some()
    }

    /// Whether the hosts have a transfer time, or a limit on incoming bytes.
    pub fn limits_transfers(&self) -> bool {
        self.has_transfer_time() || self.ingress.is_some()
    }
}

/// How a group of hosts serves one kind of message.
#[derive(Clone, PartialEq, Debug)]
pub struct KindService {
    /// The name of a kind of message, or [`KindService::CLIENT_REQUEST`].
    pub kind: &'static str,
    /// If `None`, the message bypasses the inbox: its handler runs on arrival.
    pub service: Option<RandomDuration>,
}

impl KindService {
    /// Stands for the requests of clients. Several protocols have a kind of message that is called `request`.
    pub const CLIENT_REQUEST: &'static str = "client-request";
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimePerByte {
    pub picoseconds: u64,
}

impl TimePerByte {
    /// Rounds up.
    pub(crate) fn of(self, bytes: u64) -> Nanos {
        Nanos::try_from((u128::from(self.picoseconds) * u128::from(bytes)).div_ceil(1_000)).unwrap_or(Nanos::MAX)
    }
}

/// What a host does when a message arrives at its full inbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OverflowPolicy {
    /// The host drops the message.
    Shed,
    /// The host runs out of memory and crashes.
    Crash {
        /// The time until the host restarts by itself, in ns. If `None`, only a fault can restart it.
        restart_after: Option<Nanos>,
    },
}
