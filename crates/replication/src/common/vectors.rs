//! Versioning with version vectors or dotted version vectors.
//!
//! A write replaces the versions that its writer had seen, and becomes a sibling of the rest. The versions
//! seen are its causal *context* (Dynamo §4.4, §6.3). The coordinator supplies one unless the client
//! carries it; see `Replaces` in `leaderless`.

use std::marker::PhantomData;

use anachron_node::State;
use anachron_vocabulary::NodeId;

use super::{
    Actor, Actors, CausalClock, Content, Dot, Dotted, Nonce, Siblings, VersionOrder, VersionVector,
    Versioning, VersioningParams, Versions, Write,
};

/// Versioning with ordinary version vectors.
pub type VectorVersions = Vectors<VersionVector>;

/// Versioning with dotted version vectors.
pub type DottedVersions = Vectors<Dotted>;

/// A node's state for assigning causal clocks of type `C` to writes.
#[derive(Clone, Copy, Debug)]
pub struct Vectors<C> {
    disk_id: Option<Nonce>,
    actors: Actors,
    clocks: PhantomData<C>,
}

impl<C> Vectors<C> {
    /// Returns the dot of a new write. If the actors are nodes, the counter is one more than the highest
    /// that this node is known to have used. If they are clients, the counter is the request's serial
    /// number, so a retry has the same dot at any coordinator.
    fn dot(&self, write: &Write<'_, impl Versions>) -> Dot {
        match self.actors {
            Actors::Nodes => {
                let actor = Actor::Node { node: write.node, disk: self.disk_id };
                let known = write.held.seen().get(actor).max(write.context.get(actor));
                Dot { actor, counter: known.max(write.counter_floor) + 1 }
            }
            Actors::Clients => {
                Dot { actor: Actor::Client(write.request.client), counter: write.request.serial }
            }
        }
    }
}

impl<C: CausalClock> Versioning for Vectors<C> {
    type Versions = Siblings<C>;

    const NAMES_ACTORS: bool = true;
    const READS_WALL_CLOCK: bool = false;

    fn new(params: VersioningParams) -> Self {
        Self { disk_id: params.disk, actors: params.actors, clocks: PhantomData }
    }

    fn write(&mut self, content: Content, write: Write<'_, Siblings<C>>) -> Siblings<C> {
        let dot = self.dot(&write);
        let mut versions = write.held.clone();
        // If the dot is already covered, this is a retry of a write that arrived through another node or has
        // since been overwritten.
        if !write.held.seen().covers(dot) && !write.context.covers(dot) {
            versions
                .merge(&Siblings::single(C::after(write.context.clone(), dot), content), VersionOrder::Total);
        }
        versions
    }

    fn observe(&mut self, _: &Siblings<C>) {}

    fn recall(&mut self, _: &Siblings<C>, _: NodeId) {}

    fn show(&self, state: &mut State) {
        state.set_optional("new disk", self.disk_id.map(|disk| format!("{disk:?}")));
    }
}
