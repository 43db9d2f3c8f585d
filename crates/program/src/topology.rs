//! The neighbours that the workload `broadcast` suggests to each node, in Maelstrom's order.

use serde_json::{Map, Value};

/// Maps each name to the names of its neighbours. `shape` is one of [`crate::TOPOLOGIES`].
pub(crate) fn suggest(shape: &str, names: &[String]) -> Value {
    let names_of = |node| neighbours(shape, node, names.len()).into_iter().map(|other| names[other].as_str()).collect();
    names.iter().enumerate().map(|(node, name)| (name.clone(), names_of(node))).collect::<Map<String, Value>>().into()
}

fn neighbours(shape: &str, node: usize, count: usize) -> Vec<usize> {
    let tree = |width: usize| {
        let parent = node.checked_sub(1).map(|before| before / width);
        parent.into_iter().chain(node * width + 1..=(node + 1) * width).collect()
    };
    let candidates: Vec<usize> = match shape {
        "grid" => {
            let side = (count - 1).isqrt() + 1;
            let (right, left) =
                (Some(node + 1).filter(|next| !next.is_multiple_of(side)), (!node.is_multiple_of(side)).then(|| node - 1));
            [Some(node + side), node.checked_sub(side), right, left].into_iter().flatten().collect()
        }
        "line" => node.checked_sub(1).into_iter().chain([node + 1]).collect(),
        "total" => (0..count).filter(|other| *other != node).collect(),
        "tree" | "tree2" => tree(2),
        "tree3" => tree(3),
        "tree4" => tree(4),
        other => unreachable!("{other} is not among the topologies"),
    };
    candidates.into_iter().filter(|other| *other < count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_nodes_have_the_neighbours_of_maelstroms_tutorial() {
        let all = |shape| (0..5).map(|node| neighbours(shape, node, 5)).collect::<Vec<_>>();
        assert_eq!(all("grid"), [vec![3, 1], vec![4, 2, 0], vec![1], vec![0, 4], vec![1, 3]]);
        assert_eq!(all("tree3"), [vec![1, 2, 3], vec![0, 4], vec![0], vec![0], vec![1]]);
    }

    #[test]
    fn every_topology_is_symmetric_and_connected() {
        for (shape, count) in crate::TOPOLOGIES.iter().flat_map(|shape| (1..30).map(|count| (shape.name, count))) {
            for node in 0..count {
                let own = neighbours(shape, node, count);
                assert!(
                    own.iter().all(|other| *other != node && neighbours(shape, *other, count).contains(&node)),
                    "{shape} {count}"
                );
                assert!(node == 0 || own.iter().any(|other| *other < node), "{shape} {count}");
            }
        }
    }
}
