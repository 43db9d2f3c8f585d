// Measures in ns-3 how long messages take over TCP, from the write until the last byte arrives.
// ../compare-tcp builds and runs this file.
//
// usage: transfers --shape=SHAPE --bytes=N --rtt-ms=N --mbit=N [FLAGS]; --help lists the other flags.
//
//   fan-out  One host writes to each of its peers. All connections share its interface.
//   fan-in   Each peer writes to one host. All connections share that host's interface, and the peers' interfaces have no limit.
//   flood    Node 0 writes to its neighbours. Each node forwards its first copy to its other neighbours.
//            Standard input lists the edges, one pair of nodes on each line.
//
// TCP is Linux's Reno with SACK and an initial window of 10 segments. Every segment is acknowledged, and only data is lost.
// Connections are open before the first write. The output is one JSON object.

#include <ns3/core-module.h>
#include <ns3/internet-module.h>
#include <ns3/network-module.h>

#include <algorithm>
#include <cmath>
#include <ctime>
#include <deque>
#include <functional>
#include <iomanip>
#include <iostream>
#include <map>
#include <numeric>
#include <vector>

using namespace ns3;

namespace {

constexpr uint32_t SEGMENT_BYTES = 1460;
constexpr uint32_t PACKET_BYTES = SEGMENT_BYTES + 40;
constexpr uint32_t BUFFER_BYTES = 4 << 20;
constexpr uint32_t AMPLE_QUEUE_BYTES = 1 << 30;
constexpr double UNLIMITED_MBIT = 0;

struct Setup {
    std::string shape = "fan-out";
    uint32_t bytes = 500'000;
    double rtt_ms = 100;
    double mbit = 100;
    uint32_t peers = 1;
    double loss = 0;
    uint32_t queue_bytes = AMPLE_QUEUE_BYTES;
    uint32_t messages = 1;
    double gap_ms = 0;
};

Time from_ms(double ms) { return Time::FromDouble(ms, Time::MS); }

double mean(const std::vector<double>& values) {
    return std::accumulate(values.begin(), values.end(), 0.0) / values.size();
}

double standard_error(const std::vector<double>& values) {
    if (values.size() < 2) return 0;
    const double centre = mean(values);
    double squares = 0;
    for (double value : values) squares += (value - centre) * (value - centre);
    return std::sqrt(squares / (values.size() - 1) / values.size());
}

double processor_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

// Carries each packet straight to the device for its IP destination. A router between the hosts would make ns-3 handle
// each packet twice, and SimpleChannel copies each packet to every device.
class Switch : public SimpleChannel {
public:
    explicit Switch(Time latency) : latency(latency) {}

    void route(Ipv4Address destination, Ptr<SimpleNetDevice> device) { devices[destination] = device; }

    void route_others(Ptr<SimpleNetDevice> device) { gateway = device; }

    void Send(Ptr<Packet> packet, uint16_t protocol, Mac48Address to, Mac48Address from, Ptr<SimpleNetDevice>) override {
        Ipv4Header header;
        packet->PeekHeader(header);
        const auto entry = devices.find(header.GetDestination());
        const auto& device = entry == devices.end() ? gateway : entry->second;
        const uint32_t node = device->GetNode()->GetId();
        Simulator::ScheduleWithContext(node, latency, &SimpleNetDevice::Receive, device, packet, protocol, to, from);
    }

private:
    Time latency;
    std::map<Ipv4Address, Ptr<SimpleNetDevice>> devices;
    Ptr<SimpleNetDevice> gateway;
};

struct Interface {
    Ptr<SimpleNetDevice> device;
    Ipv4Address address;
};

Ptr<Node> add_node() {
    auto node = CreateObject<Node>();
    InternetStackHelper stack;
    stack.SetIpv6StackInstall(false);
    stack.SetRoutingHelper(Ipv4StaticRoutingHelper());
    stack.Install(node);
    return node;
}

// A SimpleNetDevice adds no header of its own, so a full segment has 1,500 bytes on the wire. It has no queue disc.
// The node's first interface gets its default route.
Interface attach(Ptr<Node> node, Ptr<Switch> channel, const char* subnet, double mbit,
                 uint32_t queue_bytes = AMPLE_QUEUE_BYTES) {
    auto queue = CreateObject<DropTailQueue<Packet>>();
    // The stated size includes the packet being sent, as in quorate.
    queue->SetMaxSize(QueueSize(BYTES, queue_bytes - PACKET_BYTES));
    auto device = CreateObject<SimpleNetDevice>();
    device->SetAttribute("PointToPointMode", BooleanValue(true));  // No ARP.
    device->SetAttribute("DataRate", DataRateValue(DataRate(std::llround(mbit * 1e6))));
    device->SetAddress(Mac48Address::Allocate());
    device->SetQueue(queue);
    device->SetChannel(channel);
    node->AddDevice(device);

    const Ipv4Address address(Ipv4Address(subnet).Get() + node->GetId() + 1);
    auto ip = node->GetObject<Ipv4>();
    const uint32_t index = ip->AddInterface(device);
    ip->AddAddress(index, Ipv4InterfaceAddress(address, "/16"));
    ip->SetUp(index);
    if (index == 1) Ipv4StaticRoutingHelper().GetStaticRouting(ip)->SetDefaultRoute(Ipv4Address::GetZero(), index);
    channel->route(address, device);
    return {device, address};
}

// Sends messages of one size in one direction. When a message's last byte arrives, `on_message` gets the time of its write.
class Connection {
public:
    Connection(const Interface& from, const Interface& to, uint32_t message_bytes, std::function<void(Time)> on_message)
        : message_bytes(message_bytes), on_message(std::move(on_message)) {
        const uint16_t port = 1024 + from.device->GetNode()->GetId();
        auto listener = Socket::CreateSocket(to.device->GetNode(), TcpSocketFactory::GetTypeId());
        listener->Bind(InetSocketAddress(Ipv4Address::GetAny(), port));
        listener->Listen();
        const auto accept_all = MakeNullCallback<bool, Ptr<Socket>, const Address&>();
        listener->SetAcceptCallback(accept_all, MakeCallback(&Connection::accept, this));
        sender = Socket::CreateSocket(from.device->GetNode(), TcpSocketFactory::GetTypeId());
        sender->SetSendCallback(MakeCallback(&Connection::fill_buffer, this));
        Simulator::ScheduleNow([this, peer = InetSocketAddress(to.address, port)] { sender->Connect(peer); });
    }

    void write() {
        write_times.push_back(Simulator::Now());
        unsent_bytes += message_bytes;
        fill_buffer(sender, sender->GetTxAvailable());
    }

private:
    void accept(Ptr<Socket> receiver, const Address&) { receiver->SetRecvCallback(MakeCallback(&Connection::read, this)); }

    void fill_buffer(Ptr<Socket>, uint32_t free_bytes) {
        // Filling the buffer to the last byte would cut a short segment out of a long message.
        const uint32_t size = unsent_bytes <= free_bytes ? unsent_bytes : free_bytes / SEGMENT_BYTES * SEGMENT_BYTES;
        if (size == 0) return;
        unsent_bytes -= size;
        NS_ABORT_MSG_IF(sender->Send(Create<Packet>(size)) < 0, "a write of " << size << " bytes failed");
    }

    void read(Ptr<Socket> receiver) {
        while (auto packet = receiver->Recv()) received_bytes += packet->GetSize();
        for (; received_bytes >= message_bytes; received_bytes -= message_bytes) {
            on_message(write_times.front());
            write_times.pop_front();
        }
    }

    uint32_t message_bytes;
    std::function<void(Time)> on_message;
    Ptr<Socket> sender;
    std::deque<Time> write_times;
    uint64_t unsent_bytes = 0;
    uint64_t received_bytes = 0;
};

void configure_tcp(const Setup& setup) {
    Config::SetDefault("ns3::TcpL4Protocol::SocketType", TypeIdValue(TcpLinuxReno::GetTypeId()));
    Config::SetDefault("ns3::TcpSocket::SegmentSize", UintegerValue(SEGMENT_BYTES));
    Config::SetDefault("ns3::TcpSocket::InitialCwnd", UintegerValue(10));
    Config::SetDefault("ns3::TcpSocket::DelAckCount", UintegerValue(1));
    Config::SetDefault("ns3::TcpSocket::TcpNoDelay", BooleanValue(true));
    Config::SetDefault("ns3::TcpSocket::SndBufSize", UintegerValue(BUFFER_BYTES));
    Config::SetDefault("ns3::TcpSocket::RcvBufSize", UintegerValue(BUFFER_BYTES));
    Config::SetDefault("ns3::TcpSocket::DataRetries", UintegerValue(15));
    Config::SetDefault("ns3::TcpSocketBase::Sack", BooleanValue(true));
    Config::SetDefault("ns3::TcpSocketBase::Timestamp", BooleanValue(false));
    Config::SetDefault("ns3::TcpSocketBase::MinRto", TimeValue(from_ms(setup.rtt_ms + 200)));
}

struct Results {
    std::vector<double> means_ms;  // One for each run.
    double simulation_seconds = 0;  // Processor time from the first write on, without building the network and the handshakes.
    uint64_t events = 0;  // In the same period.
};

// Completes the handshakes, calls `start`, and runs until no event is left.
void simulate(Results& results, const std::function<void()>& start) {
    Simulator::Run();
    const uint64_t events_before = Simulator::GetEventCount();
    const double seconds_before = processor_seconds();
    start();
    Simulator::Run();
    results.simulation_seconds += processor_seconds() - seconds_before;
    results.events += Simulator::GetEventCount() - events_before;
    Simulator::Destroy();
}

void run_star(const Setup& setup, Results& results) {
    const bool is_fan_in = setup.shape == "fan-in";
    auto network = CreateObject<Switch>(from_ms(setup.rtt_ms / 2));
    Interface hub;
    std::vector<Interface> lossy;  // After the handshakes, these interfaces receive nothing but data.
    if (is_fan_in) {
        // ns-3 limits only what a device sends, so a gateway in front of the hub has the queue.
        auto gateway = add_node();
        auto last_hop = CreateObject<Switch>(Time(0));
        const Interface outside = attach(gateway, network, "10.0.0.0", UNLIMITED_MBIT);
        const Interface inside = attach(gateway, last_hop, "10.1.0.0", setup.mbit, setup.queue_bytes);
        hub = attach(add_node(), last_hop, "10.1.0.0", UNLIMITED_MBIT);
        network->route_others(outside.device);
        last_hop->route_others(inside.device);
        lossy.push_back(outside);
    } else {
        hub = attach(add_node(), network, "10.0.0.0", setup.mbit, setup.queue_bytes);
    }

    std::vector<double> times_ms;
    const auto record = [&](Time written) { times_ms.push_back((Simulator::Now() - written).ToDouble(Time::MS)); };
    std::deque<Connection> connections;
    for (uint32_t count = 0; count < setup.peers; count++) {
        const Interface peer = attach(add_node(), network, "10.0.0.0", UNLIMITED_MBIT);
        connections.emplace_back(is_fan_in ? peer : hub, is_fan_in ? hub : peer, setup.bytes, record);
        if (!is_fan_in) lossy.push_back(peer);
    }

    simulate(results, [&] {
        auto loss = CreateObject<RateErrorModel>();
        loss->SetUnit(RateErrorModel::ERROR_UNIT_PACKET);
        loss->SetRate(setup.loss);
        for (const Interface& interface : lossy) interface.device->SetReceiveErrorModel(loss);
        for (uint32_t index = 0; index < setup.messages; index++) {
            const Time delay = from_ms(index * setup.gap_ms);
            for (Connection& connection : connections) Simulator::Schedule(delay, &Connection::write, &connection);
        }
    });
    const size_t expected = setup.peers * setup.messages;
    NS_ABORT_MSG_IF(times_ms.size() != expected, times_ms.size() << " of " << expected << " messages arrived");
    results.means_ms.push_back(mean(times_ms));
}

// Repeats a set-up with loss until the mean is precise enough. A few runs without any loss would look precise, so the runs
// must also contain enough losses.
void repeat_star(const Setup& setup, double relative_error, double segment_budget, Results& results) {
    const double segments_per_run = std::ceil(1.0 * setup.bytes / SEGMENT_BYTES) * setup.peers * setup.messages;
    const double losses_per_run = setup.loss * segments_per_run;
    const double least_runs = setup.loss > 0 ? std::max({5.0, 20.0 / setup.peers, 50 / losses_per_run}) : 1;
    const std::vector<double>& means_ms = results.means_ms;
    while (means_ms.size() < least_runs || standard_error(means_ms) > relative_error * mean(means_ms)) {
        RngSeedManager::SetRun(means_ms.size());
        run_star(setup, results);
        if (means_ms.size() >= least_runs && means_ms.size() * segments_per_run >= segment_budget) break;
    }
}

void run_flood(const Setup& setup, Results& results) {
    std::map<uint32_t, std::vector<uint32_t>> neighbours;
    for (uint32_t one, other; std::cin >> one >> other;) {
        neighbours[one].push_back(other);
        neighbours[other].push_back(one);
    }
    NS_ABORT_MSG_IF(neighbours.count(0) == 0, "standard input has no edge of node 0; write lines such as `0 1`");
    auto network = CreateObject<Switch>(from_ms(setup.rtt_ms / 2));
    std::map<uint32_t, Interface> hosts;
    for (const auto& [node, _] : neighbours) hosts[node] = attach(add_node(), network, "10.0.0.0", setup.mbit, setup.queue_bytes);

    std::map<uint32_t, std::map<uint32_t, Connection>> connections;
    std::map<uint32_t, Time> arrivals;
    const auto receive = [&](uint32_t node, uint32_t sender) {
        if (!arrivals.emplace(node, Simulator::Now()).second) return;
        for (auto& [peer, connection] : connections[node]) {
            if (peer != sender) connection.write();
        }
    };
    for (const auto& [node, peers] : neighbours) {
        for (uint32_t peer : peers) {
            const auto on_message = [&, peer, sender = node](Time) { receive(peer, sender); };
            connections[node].try_emplace(peer, hosts[node], hosts[peer], setup.bytes, on_message);
        }
    }

    simulate(results, [&] { receive(0, 0); });
    NS_ABORT_MSG_IF(arrivals.size() != hosts.size(), arrivals.size() << " of " << hosts.size() << " nodes got the message");
    std::vector<double> times_ms;
    for (const auto& [node, arrival] : arrivals) {
        if (node != 0) times_ms.push_back((arrival - arrivals[0]).ToDouble(Time::MS));
    }
    results.means_ms.push_back(mean(times_ms));
}

}  // namespace

int main(int argc, char** argv) {
    Setup setup;
    double relative_error = 0.03;
    double segment_budget = INFINITY;
    CommandLine flags;
    flags.AddValue("shape", "fan-out, fan-in or flood", setup.shape);
    flags.AddValue("bytes", "size of a message", setup.bytes);
    flags.AddValue("rtt-ms", "round trip without queueing", setup.rtt_ms);
    flags.AddValue("mbit", "rate of the shared interface, or of every interface in a flood", setup.mbit);
    flags.AddValue("peers", "number of connections", setup.peers);
    flags.AddValue("loss", "probability that a data segment is lost", setup.loss);
    flags.AddValue("queue-bytes", "size of the drop-tail queue of that interface", setup.queue_bytes);
    flags.AddValue("messages", "messages on each connection", setup.messages);
    flags.AddValue("gap-ms", "time between these messages", setup.gap_ms);
    flags.AddValue("error", "largest standard error under loss, as a share of the mean", relative_error);
    flags.AddValue("segment-budget", "segments after which runs stop, even if the error is larger", segment_budget);
    flags.Parse(argc, argv);
    const bool is_flood = setup.shape == "flood";
    NS_ABORT_MSG_IF(!is_flood && setup.shape != "fan-out" && setup.shape != "fan-in", "--shape must be fan-out, fan-in or flood");
    NS_ABORT_MSG_IF(setup.bytes == 0 || setup.peers == 0 || setup.messages == 0, "--bytes, --peers and --messages must not be 0");
    NS_ABORT_MSG_IF(setup.loss < 0 || setup.loss >= 1, "--loss must be at least 0, and below 1");
    NS_ABORT_MSG_IF(relative_error <= 0, "--error must be above 0");
    NS_ABORT_MSG_IF(setup.queue_bytes < 2 * PACKET_BYTES, "--queue-bytes must be at least " << 2 * PACKET_BYTES);
    NS_ABORT_MSG_IF(is_flood && (setup.loss > 0 || setup.messages > 1), "a flood has one message and no loss");

    configure_tcp(setup);
    Results results;
    if (is_flood) {
        run_flood(setup, results);
    } else {
        repeat_star(setup, relative_error, segment_budget, results);
    }
    std::cout << std::setprecision(9) << "{\"mean_ms\": " << mean(results.means_ms)
              << ", \"stderr_ms\": " << standard_error(results.means_ms) << ", \"runs\": " << results.means_ms.size()
              << ", \"events\": " << results.events << ", \"simulation_seconds\": " << results.simulation_seconds << "}\n";
}
