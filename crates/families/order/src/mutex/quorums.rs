//! Grid quorums for Maekawa's algorithm. Maekawa (1985) suggests a grid when no finite projective plane has n points; this
//! implementation always uses a grid. Rows have ⌈√n⌉ nodes, and the last row may be shorter. A node's quorum is its row plus its
//! column, which makes 2√n - 1 nodes in a full square. Any two quorums intersect: either they share a row, or one of them has a
//! full row, which crosses the column of the other.

use quorate_engine::NodeId;

/// Returns the quorum of `node`, in ascending order.
pub(super) fn row_and_column(node: NodeId, node_count: u32) -> Vec<NodeId> {
    let width = grid_width(node_count);
    (0..node_count).filter(|other| other % width == node.0 % width || other / width == node.0 / width).map(NodeId).collect()
}

/// Returns only the column of `node`, in ascending order. `Mistake::ColumnsOnly` uses these disjoint sets as quorums.
pub(super) fn column(node: NodeId, node_count: u32) -> Vec<NodeId> {
    let width = grid_width(node_count);
    (0..node_count).filter(|other| other % width == node.0 % width).map(NodeId).collect()
}

/// The square root of `node_count`, rounded up.
fn grid_width(node_count: u32) -> u32 {
    node_count.isqrt() + u32::from(node_count.isqrt().pow(2) < node_count)
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::effort;

    #[test]
    fn any_two_quorums_intersect_and_each_contains_its_node() {
        for node_count in 1..effort(40, 120) {
            let quorums: Vec<Vec<NodeId>> = (0..node_count).map(|node| row_and_column(NodeId(node), node_count)).collect();
            for (node, first) in (0..).map(NodeId).zip(&quorums) {
                assert!(first.contains(&node), "{node} is not in its own quorum ({node_count} nodes)");
                for second in &quorums {
                    assert!(first.iter().any(|member| second.contains(member)), "{first:?} and {second:?} are disjoint");
                }
            }
        }
    }

    #[test]
    fn quorums_of_a_full_square_have_equal_sizes() {
        for side in 1..12 {
            for node in 0..side * side {
                assert_eq!(row_and_column(NodeId(node), side * side).len() as u32, 2 * side - 1);
            }
        }
    }

    #[test]
    fn columns_without_rows_do_not_intersect() {
        assert_eq!(column(NodeId(0), 2), [NodeId(0)]);
        assert_eq!(column(NodeId(1), 5), [NodeId(1), NodeId(4)]);
    }
}
