//! A conflict-driven clause-learning (CDCL) solver for constraints on a total order.
//!
//! A literal states that one node precedes another, and its negation states the reverse. Assigned literals
//! are edges of an [`Order`], and a cycle is a conflict. Unassigned literals take their value from the
//! current order, so the solver makes a decision only for a clause that the current order violates, and
//! backjumping loses no work.

use super::order::Order;
use crate::Limit;
use crate::table::{Interner, to_u32};
use crate::transactions::effort::Effort;
use crate::transactions::index::NONE;

/// A literal, encoded as twice the variable's index, plus one if the higher-numbered node comes first.
type Literal = u32;

/// A disjunction of literals, with the evidence for it.
struct Clause {
    /// The literals, of which the first two are watched.
    literals: Vec<Literal>,
    /// The clauses from which it was learned.
    antecedents: Vec<u32>,
    /// The fixed edges of the cycle from which it was learned.
    edges: Vec<u32>,
}

#[derive(Clone, Copy)]
struct Assignment {
    /// The literal that is true, or `NONE`.
    literal: Literal,
    level: u32,
    /// The clause that implied it, or `NONE` for a decision.
    reason: u32,
}

pub(super) struct Solver<'g> {
    /// The current order. It has one removable edge for each propagated literal of the trail, at the same
    /// index.
    pub(super) order: Order<'g>,
    /// The two nodes of each variable, with the lower-numbered node first.
    variables: Interner<(u32, u32)>,
    assignments: Vec<Assignment>,
    clauses: Vec<Clause>,
    /// The clauses passed to `require_any`, and their indices in `clauses`.
    input_clauses: Interner<Vec<Literal>>,
    input_indices: Vec<u32>,
    watches: Vec<Vec<u32>>,
    trail: Vec<Literal>,
    /// The length of the trail at each decision.
    decisions: Vec<usize>,
    is_seen: Vec<bool>,
    /// An estimate of the memory that the clauses use.
    bytes: usize,
}

impl<'g> Solver<'g> {
    pub(super) fn new(order: Order<'g>) -> Self {
        Self {
            order,
            variables: Interner::default(),
            assignments: Vec::new(),
            clauses: Vec::new(),
            input_clauses: Interner::default(),
            input_indices: Vec::new(),
            watches: Vec::new(),
            trail: Vec::new(),
            decisions: Vec::new(),
            is_seen: Vec::new(),
            bytes: 0,
        }
    }

    /// Adds a clause that requires one of `edges`, all of which the current order violates, and takes one
    /// step towards satisfying it.
    ///
    /// Each call assigns a literal or learns a clause, so repeated calls terminate. Returns the conflicting
    /// clause if the constraints are unsatisfiable.
    pub(super) fn require_any(
        &mut self,
        edges: &[(u32, u32)],
        effort: &mut Effort<'_, '_>,
    ) -> Result<Option<u32>, Limit> {
        effort.spend(20)?;
        if self.bytes > effort.memory() {
            return Err(Limit::Memory);
        }
        let mut literals: Vec<Literal> = edges.iter().map(|&(from, to)| self.literal(from, to)).collect();
        literals.sort_unstable();
        literals.dedup();
        let input = self.input_clauses.intern(literals.clone()) as usize;
        // Unassigned literals come first, starting with the one whose nodes are closest in the current order.
        literals.sort_by_key(|&literal| {
            let (from, to) = self.edge(literal);
            let level = if self.is_false(literal) { self.assignment(literal).level } else { NONE };
            (NONE - level, self.order.position(from) - self.order.position(to))
        });
        let (first, unassigned) =
            (literals[0], literals.iter().filter(|&&literal| !self.is_false(literal)).count());
        if input == self.input_indices.len() {
            let clause = self.add_clause(Clause { literals, antecedents: Vec::new(), edges: Vec::new() });
            self.input_indices.push(clause);
        }
        let clause = self.input_indices[input];
        let mut conflict = None;
        match unassigned {
            0 => conflict = Some(clause),
            1 => self.assign(first, clause),
            _ => {
                self.decisions.push(self.trail.len());
                self.assign(first, NONE);
            }
        }
        loop {
            if let Some(clause) = conflict
                && !self.learn(clause, effort)?
            {
                return Ok(Some(clause));
            }
            conflict = self.propagate(effort)?;
            if conflict.is_none() {
                return Ok(None);
            }
        }
    }

    /// Returns the nodes and fixed edges that the refutation of `conflict` uses.
    pub(super) fn refutation(&self, conflict: u32) -> (Vec<u32>, Vec<u32>) {
        let (mut nodes, mut edges) = (Vec::new(), Vec::new());
        let mut is_used = vec![false; self.clauses.len()];
        let mut pending = vec![conflict];
        while let Some(number) = pending.pop() {
            if std::mem::replace(&mut is_used[number as usize], true) {
                continue;
            }
            let clause = &self.clauses[number as usize];
            edges.extend(&clause.edges);
            pending.extend(&clause.antecedents);
            for &literal in &clause.literals {
                nodes.extend(<[u32; 2]>::from(self.edge(literal)));
                if self.is_false(literal) && self.assignment(literal).level == 0 {
                    pending.push(self.assignment(literal).reason);
                }
            }
        }
        (nodes, edges)
    }

    fn literal(&mut self, from: u32, to: u32) -> Literal {
        let variable = self.variables.intern((from.min(to), from.max(to)));
        if variable as usize == self.assignments.len() {
            self.assignments.push(Assignment { literal: NONE, level: 0, reason: NONE });
            self.watches.extend([Vec::new(), Vec::new()]);
            self.is_seen.push(false);
        }
        2 * variable + u32::from(from > to)
    }

    fn edge(&self, literal: Literal) -> (u32, u32) {
        let &(low, high) = self.variables.get(literal / 2);
        if literal.is_multiple_of(2) { (low, high) } else { (high, low) }
    }

    fn assignment(&self, literal: Literal) -> Assignment {
        self.assignments[literal as usize / 2]
    }

    fn is_false(&self, literal: Literal) -> bool {
        self.assignment(literal).literal == literal ^ 1
    }

    fn assign(&mut self, literal: Literal, reason: u32) {
        self.assignments[literal as usize / 2] =
            Assignment { literal, level: to_u32(self.decisions.len()), reason };
        self.trail.push(literal);
    }

    fn add_clause(&mut self, clause: Clause) -> u32 {
        if let [first, second, ..] = clause.literals[..] {
            self.watches[first as usize].push(to_u32(self.clauses.len()));
            self.watches[second as usize].push(to_u32(self.clauses.len()));
        }
        self.store(clause)
    }

    /// Stores a clause without watching it.
    fn store(&mut self, clause: Clause) -> u32 {
        self.bytes += 256 + 8 * (clause.literals.len() + clause.antecedents.len() + clause.edges.len());
        self.clauses.push(clause);
        to_u32(self.clauses.len() - 1)
    }

    /// Adds the edges of the trail to the order and propagates unit clauses. Returns a conflicting clause, if
    /// any.
    fn propagate(&mut self, effort: &mut Effort<'_, '_>) -> Result<Option<u32>, Limit> {
        while let Some(&literal) = self.trail.get(self.order.removable_count()) {
            let (from, to) = self.edge(literal);
            if let Some(cycle) = self.order.add(from, to, effort)? {
                let path = cycle.removable.iter().map(|&edge| self.trail[edge as usize]);
                let literals = path.chain([literal]).map(|literal| literal ^ 1).collect();
                return Ok(Some(self.store(Clause {
                    literals,
                    antecedents: Vec::new(),
                    edges: cycle.fixed,
                })));
            }
            let falsified = literal ^ 1;
            let mut watchers = std::mem::take(&mut self.watches[falsified as usize]);
            effort.spend(2 + watchers.len())?;
            let mut conflict = None;
            watchers
                .retain(|&clause| conflict.is_some() || self.update_watch(clause, falsified, &mut conflict));
            self.watches[falsified as usize] = watchers;
            if conflict.is_some() {
                return Ok(conflict);
            }
        }
        Ok(None)
    }

    /// Moves a watch away from a falsified literal. If there is no other literal to watch, propagates or
    /// reports a conflict. Returns whether the clause still watches `falsified`.
    fn update_watch(&mut self, clause: u32, falsified: Literal, conflict: &mut Option<u32>) -> bool {
        let assignments = &self.assignments;
        let value = |literal: Literal| assignments[literal as usize / 2].literal;
        let literals = &mut self.clauses[clause as usize].literals;
        if literals[0] == falsified {
            literals.swap(0, 1);
        }
        let other = literals[0];
        if value(other) == other {
            return true;
        }
        if let Some(next) = (2..literals.len()).find(|&next| value(literals[next]) != literals[next] ^ 1) {
            literals.swap(1, next);
            self.watches[literals[1] as usize].push(clause);
            return false;
        }
        if self.is_false(other) {
            *conflict = Some(clause);
        } else {
            self.assign(other, clause);
        }
        true
    }

    /// Learns the first-UIP clause of a conflict and backjumps. Returns `false` if no decision caused the
    /// conflict.
    fn learn(&mut self, conflict: u32, effort: &mut Effort<'_, '_>) -> Result<bool, Limit> {
        let levels =
            self.clauses[conflict as usize].literals.iter().map(|&literal| self.assignment(literal).level);
        let level = levels.max().unwrap_or(0);
        if level == 0 {
            return Ok(false);
        }
        self.backjump(level);
        let (mut literals, mut antecedents, mut seen) = (vec![NONE], Vec::new(), Vec::new());
        let (mut clause, mut unresolved, mut cursor) = (conflict, 0, self.trail.len());
        literals[0] = loop {
            antecedents.push(clause);
            for &literal in &self.clauses[clause as usize].literals {
                if std::mem::replace(&mut self.is_seen[literal as usize / 2], true) {
                    continue;
                }
                seen.push(literal as usize / 2);
                match self.assignment(literal) {
                    Assignment { level: 0, reason, .. } => antecedents.push(reason),
                    assignment if assignment.level == level => unresolved += 1,
                    _ => literals.push(literal),
                }
            }
            let is_seen = |literal: &Literal| self.is_seen[*literal as usize / 2];
            cursor = self.trail[..cursor].iter().rposition(is_seen).expect("a literal of this level remains");
            unresolved -= 1;
            if unresolved == 0 {
                break self.trail[cursor] ^ 1;
            }
            clause = self.assignment(self.trail[cursor]).reason;
        };
        effort.spend(20 + 2 * seen.len())?;
        for variable in seen {
            self.is_seen[variable] = false;
        }
        literals[1..].sort_unstable_by_key(|&literal| NONE - self.assignment(literal).level);
        self.backjump(literals.get(1).map_or(0, |&literal| self.assignment(literal).level));
        let asserted = literals[0];
        let learned = self.add_clause(Clause { literals, antecedents, edges: Vec::new() });
        self.assign(asserted, learned);
        Ok(true)
    }

    fn backjump(&mut self, level: u32) {
        let Some(&length) = self.decisions.get(level as usize) else { return };
        self.decisions.truncate(level as usize);
        self.order.truncate(length);
        for literal in self.trail.drain(length..) {
            self.assignments[literal as usize / 2].literal = NONE;
        }
    }
}
