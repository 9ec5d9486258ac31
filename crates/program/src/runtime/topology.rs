//! The neighbour graphs that the `broadcast` workload sends to nodes at startup.
//!
//! ```text
//! grid of 5 nodes:  n0─n1─n2      tree:   n0
//!                   │  │                 ╱  ╲
//!                   n3─n4              n1    n2
//!                                     ╱  ╲
//!                                    n3  n4
//! ```

use serde_json::{Map, Value as Json};

/// The shape of the neighbour graph.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Topology {
    /// A square grid, filled row by row.
    Grid,
    /// A chain.
    Line,
    /// A complete graph.
    Total,
    /// A tree with at most this many children per node.
    Tree(usize),
}

impl Topology {
    /// All topologies, with their command-line names.
    pub const ALL: [(&'static str, Self); 7] = [
        ("grid", Self::Grid),
        ("line", Self::Line),
        ("total", Self::Total),
        ("tree", Self::Tree(2)),
        ("tree2", Self::Tree(2)),
        ("tree3", Self::Tree(3)),
        ("tree4", Self::Tree(4)),
    ];

    /// Returns the indices of a node's neighbours, in the order that Maelstrom lists them.
    fn adjacent(self, nodes: usize, node: usize) -> Vec<usize> {
        let candidates = match self {
            Self::Total => (0..nodes).map(Some).collect(),
            Self::Line => vec![node.checked_sub(1), Some(node + 1)],
            Self::Tree(width) => {
                let parent = node.checked_sub(1).map(|previous| previous / width);
                std::iter::once(parent).chain((1..=width).map(|child| Some(node * width + child))).collect()
            }
            Self::Grid => {
                let side = (1..=nodes).find(|side| side * side >= nodes).unwrap_or(1);
                let in_row = |other: &usize| other / side == node / side;
                let (right, left) = (Some(node + 1).filter(in_row), node.checked_sub(1).filter(in_row));
                vec![Some(node + side), node.checked_sub(side), right, left]
            }
        };
        candidates.into_iter().flatten().filter(|&other| other != node && other < nodes).collect()
    }

    /// Returns a JSON object that maps each node's name to the names of its neighbours.
    pub fn neighbours(self, nodes: &[String]) -> Json {
        let neighbours = |node: usize| {
            self.adjacent(nodes.len(), node)
                .into_iter()
                .map(|other| Json::from(&*nodes[other]))
                .collect::<Json>()
        };
        let entries = nodes.iter().enumerate().map(|(node, name)| (name.clone(), neighbours(node)));
        Json::Object(entries.collect::<Map<_, _>>())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Topology;

    #[test]
    fn computes_neighbours() {
        let nodes: Vec<String> = (0..5).map(|number| format!("n{number}")).collect();
        let grid = Topology::Grid.neighbours(&nodes);
        assert_eq!(grid["n1"], json!(["n4", "n2", "n0"]));
        assert_eq!(grid["n3"], json!(["n0", "n4"]));
        assert_eq!(Topology::Tree(2).neighbours(&nodes)["n1"], json!(["n0", "n3", "n4"]));
        assert_eq!(Topology::Line.neighbours(&nodes)["n4"], json!(["n3"]));
        assert_eq!(Topology::Total.neighbours(&nodes)["n2"], json!(["n0", "n1", "n3", "n4"]));
        assert_eq!(Topology::Grid.neighbours(&nodes[..1])["n0"], json!([]));
    }
}
