//! Declares the keys of `[network.topology]`.

use super::{Key, ValueShape, key, types};

/// The topologies and their options. A topology without required options can also be written as a plain name.
pub const TOPOLOGY: &[Key] = &[
    key("mesh", types::table("no options"), "Every node is linked to every other.").table(&[]),
    key("star", types::table("{ hub = 0 }"), "Every node is linked to the hub only.").table(STAR),
    key("tree", types::table("{ branching = 2 }"),
        "A tree with root 0. The children of node i are numbered from branching*i + 1.").table(TREE),
    key("ring", types::table("{ reach = 1 }"), "A ring in the order of the node numbers.").table(RING),
    key("line", types::table("no options"), "A line in the order of the node numbers.").table(&[]),
    key("grid", types::table("{ columns = 10, wraps = true }"),
        "Rows of nodes, each linked to its neighbours left, right, above and below.").table(GRID),
    key("two-level", types::table("{ groups = 5 }"),
        "Groups of consecutive nodes. The first nodes of each group are gateways to the other groups.").table(TWO_LEVEL),
    key("random-regular", types::table("{ degree = 4 }"), "A random graph in which all nodes have the same degree.").table(REGULAR),
    key("erdos-renyi", types::table("{ mean-degree = 6 }"),
        "A random graph in which each pair of nodes is linked with the same probability.").table(ERDOS_RENYI),
    key("small-world", types::table("{ degree = 6, rewire = 0.1 }"),
        "A ring with some links rewired at random (Watts and Strogatz).").table(SMALL_WORLD),
    key("scale-free", types::table("{ edges = 3 }"),
        "Nodes join one by one and prefer to link to well-connected nodes (Barabási and Albert).").table(SCALE_FREE),
    key("edge-list", types::table("{ edges = [[0, 1], [1, 2]] }"), "The listed links and no others.").table(EDGE_LIST),
];

const STAR: &[Key] = &[key("hub", types::NODE, "The central node. Default: 0.")];

const TREE: &[Key] = &[key("branching", types::INTEGER, "Maximum number of children of a node. Default: 2.")];

const RING: &[Key] = &[key("reach", types::INTEGER, "Number of neighbours on either side, up to half the nodes. Default: 1.")];

const GRID: &[Key] = &[
    key("columns", types::INTEGER, "Number of nodes in a row; the last row may have fewer. Default: as square as possible."),
    key("wraps", types::FLAG, "Whether to link the ends of each row and column, as in a torus. Default: false."),
];

const TWO_LEVEL: &[Key] = &[
    key("groups", types::INTEGER, "Number of groups, of nearly equal size.").required(),
    key("gateways", types::INTEGER, "Number of gateways in each group. All gateways are linked to each other. Default: 1."),
    key("inside", types::GROUP_LINKS.takes,
        "Links inside a group: \"mesh\" (all to all) or \"star\" (all to the gateways only). Default: \"mesh\"."),
];

const REGULAR: &[Key] = &[
    key("degree", types::INTEGER, "Number of neighbours of each node. The degree times the number of nodes must be even.").required(),
    CONNECTED, SEED,
];

const ERDOS_RENYI: &[Key] = &[
    key("probability", types::PROBABILITY, "Probability of each link. Alternative to `mean-degree`."),
    key("mean-degree", types::NUMBER, "Mean number of neighbours of a node. Alternative to `probability`."),
    key("connected", types::FLAG, "Whether to draw up to 100 graphs until one is connected. Default: false."),
    SEED,
];

const SMALL_WORLD: &[Key] = &[
    key("degree", types::EVEN_INTEGER, "Number of neighbours of each node in the ring.").required(),
    key("rewire", types::PROBABILITY, "Probability that a link is rewired to a random node.").required(),
    CONNECTED, SEED,
];

const SCALE_FREE: &[Key] = &[key("edges", types::INTEGER, "Number of links that each new node adds.").required(), SEED];

const EDGE_LIST: &[Key] = &[
    key("edges", types::LINKS, "The links, each as a pair of nodes."),
    key("file", types::PATH,
        "File with the links: one per line, as 0 1 or 0,1, or a graph in GraphML, GML or DOT.").with_shape(ValueShape::File),
    key("first", types::INTEGER, "Number at which the file starts counting nodes. Default: 0."),
    super::outages::SEPARATOR,
    super::outages::STRICT,
];

const CONNECTED: Key =
    key("connected", types::FLAG, "Whether to draw up to 100 graphs until one is connected. Default: true.");

const SEED: Key =
    key("seed", types::INTEGER, "Seed of the graph, to use the same graph in all runs. Default: the seed of the run.");
