//! The edits of a draft: those that shorten it, and random ones that may make it fail.

use anachron_node::Random;
use anachron_sim::script::Reach;
use anachron_vocabulary::{NodeId, Operation, VirtualDuration};

use super::draft::{Action, Draft, Outage, Step};

const SECOND: i64 = 1_000_000_000;

/// The lengths of the `wait` steps that an edit adds.
const WAITS: [VirtualDuration; 5] = [
    VirtualDuration::millis(50),
    VirtualDuration::millis(200),
    VirtualDuration::secs(1),
    VirtualDuration::secs(1),
    VirtualDuration::secs(3),
];

impl Draft {
    pub(super) fn edited(&self, edit: impl FnOnce(&mut Self)) -> Self {
        let mut draft = self.clone();
        edit(&mut draft);
        draft.tidy();
        draft
    }

    fn all_nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes).map(NodeId::from_index)
    }

    /// Returns the drafts with a simpler start.
    pub(super) fn simpler_starts(&self) -> Vec<Self> {
        let mut drafts = vec![
            self.edited(|draft| draft.model = None),
            self.edited(|draft| draft.initial.clear()),
            self.edited(|draft| draft.is_fifo = false),
        ];
        let bugs = 0..self.strategy.weakenings.len();
        drafts.extend(bugs.map(|index| self.edited(|draft| _ = draft.strategy.weakenings.remove(index))));

        for node in self.all_nodes() {
            if self.skips_election {
                drafts.push(self.edited(|draft| {
                    draft.skips_election = false;
                    draft.swap_nodes(node, NodeId(0));
                }));
            }
            if self.nodes > 3 {
                drafts.push(self.edited(|draft| {
                    draft.nodes -= 1;
                    draft.swap_nodes(node, NodeId::from_index(draft.nodes));
                }));
            }
        }
        drafts
    }

    /// Returns the drafts in which one step says less, or also does the work of later steps.
    pub(super) fn simpler_steps(&self, index: usize) -> Vec<Self> {
        let Some(Step { action, reach }) = self.steps.get(index) else { return Vec::new() };
        let mut reaches = vec![
            Reach::default(),
            Reach { nodes: None, ..reach.clone() },
            Reach { without_sync: false, ..reach.clone() },
            Reach { without_reply: false, ..reach.clone() },
            Reach { until_elected: false, once: false, ..reach.clone() },
        ];
        if let Some(nodes) = &reach.nodes {
            let wider = self
                .all_nodes()
                .filter(|node| !nodes.contains(node))
                .map(|node| [nodes, &[node][..]].concat());
            for nodes in wider.map(Some).chain([None]) {
                reaches.push(Reach { nodes: nodes.clone(), ..reach.clone() });
                reaches.push(Reach { nodes, until_elected: true, ..reach.clone() });
            }
        }

        let with_reach = reaches.into_iter().map(|reach| Step { action: action.clone(), reach });
        let with_action =
            simpler_actions(action).into_iter().map(|action| Step { action, reach: reach.clone() });
        let steps: Vec<Step> = with_reach.chain(with_action).collect();

        let is_delivery =
            |step: &&Step| matches!(step.action, Action::Deliver(_) | Action::Respond(..) | Action::Sync(_));
        let deliveries = self.steps[index + 1..].iter().take_while(is_delivery).count();
        let mut drafts = Vec::new();
        for merged in [deliveries, deliveries.min(2), deliveries.min(1), 0] {
            drafts.extend(steps.iter().map(|step| {
                self.edited(|draft| _ = draft.steps.splice(index..=index + merged, [step.clone()]))
            }));
        }
        drafts
    }

    /// Makes every jump of a clock so large that the length of the steps does not matter.
    pub(super) fn magnify_clocks(&mut self) {
        for step in &mut self.steps {
            if let Action::Clock(_, by) = &mut step.action {
                *by = by.saturating_mul(100);
            }
        }
    }

    /// Makes one random edit.
    pub(super) fn mutate(&mut self, random: &mut Random) {
        let mut below = |bound: usize| usize::try_from(random.below(bound.max(1) as u64)).unwrap_or_default();
        let (index, gap) = (below(self.steps.len()), below(self.steps.len() + 1));
        let (node, other) = (NodeId::from_index(below(self.nodes)), NodeId::from_index(below(self.nodes)));
        let nodes = (below(3) > 0).then(|| self.all_nodes().filter(|_| below(2) == 0).collect());
        let reach = Reach { nodes, until_elected: below(4) == 0, once: below(6) == 0, ..Reach::default() };
        let later = gap + 1 + below(self.steps.len() + 1 - gap);

        let action = match (below(20), self.steps.get_mut(index)) {
            (0..=3, Some(step)) => {
                return step.reach = Reach { without_sync: step.reach.without_sync, ..reach };
            }
            (4, Some(step)) if below(2) == 0 => return step.reach.without_reply ^= true,
            (4, Some(step)) => return step.reach.without_sync ^= true,
            (5 | 6, Some(_)) => {
                let step = self.steps.remove(index);
                return self.steps.insert(gap.min(self.steps.len()), step);
            }
            (7 | 8, Some(_)) => return drop(self.steps.remove(index)),
            (
                9,
                Some(Step {
                    action: Action::Call { node: own, .. } | Action::Retry { node: own, .. }, ..
                }),
            ) => {
                return *own = Some(node);
            }
            (9, _) => return self.swap_nodes(node, other),
            (10, Some(Step { action: Action::Call { key, .. }, .. })) => {
                let read = Action::Call {
                    client: usize::MAX,
                    key: key.clone(),
                    operation: Operation::Read,
                    node: Some(node),
                };
                return self.steps.push(Step { action: read, reach });
            }
            (11, Some(Step { action: Action::Call { client, .. }, .. })) => {
                Action::Retry { client: *client, node: Some(node) }
            }
            (12 | 13, _) => Action::Wait(WAITS[below(WAITS.len())]),
            (14 | 15, _) if below(3) > 0 => Action::Timeout(node),
            (14 | 15, _) => Action::Promote(node),
            (16, _) if below(4) == 0 => Action::Duplicate(None),
            (17, _) => {
                let outage = [Outage::Crash, Outage::Crash, Outage::Pause, Outage::Freeze][below(4)];
                self.steps.insert(gap, Action::Begin(outage, node).into());
                return self.steps.insert(later, Action::End(outage, node).into());
            }
            (18, _) => {
                self.steps.insert(gap, Action::Isolate(vec![node]).into());
                return self.steps.insert(later, Action::Heal.into());
            }
            _ => Action::Deliver((node != other).then_some((node, other, None))),
        };
        self.steps.insert(gap, Step { action, reach });
    }
}

fn simpler_actions(action: &Action) -> Vec<Action> {
    match action {
        Action::Call { client, key, operation, node: Some(_) } if !operation.is_read() => {
            vec![Action::Call { client: *client, key: key.clone(), operation: operation.clone(), node: None }]
        }
        Action::Deliver(Some((from, to, _))) => {
            vec![Action::Deliver(None), Action::Deliver(Some((*from, *to, None)))]
        }
        Action::Drop(Some((from, to, _))) => vec![Action::Drop(None), Action::Drop(Some((*from, *to, None)))],
        Action::Duplicate(Some((from, to, _))) => {
            vec![Action::Duplicate(None), Action::Duplicate(Some((*from, *to, None)))]
        }
        Action::Fire(node, _) => vec![Action::Timeout(*node), Action::Wait(VirtualDuration::secs(1))],
        Action::Wait(duration) => {
            vec![Action::Wait(VirtualDuration::secs(duration.0.div_ceil(SECOND.unsigned_abs())))]
        }
        Action::Clock(node, by) => [1, 5, by.abs() / SECOND + 1]
            .map(|seconds| Action::Clock(*node, by.signum() * seconds * SECOND))
            .to_vec(),
        Action::Cut(from, to) => to.iter().chain([from]).map(|&node| Action::Isolate(vec![node])).collect(),
        _ => Vec::new(),
    }
}
