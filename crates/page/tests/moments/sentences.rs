//! Holds each sentence of a run against what an observer saw. Every kind of claim has a check of its own; a sentence that
//! makes none of them is a mistake, too, so that no claim goes unchecked.

use anachron_checker::{Decision, Kept};
use anachron_node::Property;
use anachron_report::moments::{Moment, Moments, Step};
use anachron_report::{Style, text, words};
use anachron_trace::{Endpoint, Happening};
use anachron_vocabulary::{NodeId, Operation, OperationId, Outcome, Value, VirtualTime};

use crate::observer::{End, Observer, left};

/// What a sentence says is so, or what of it isn't.
pub(crate) type Checked = Result<(), String>;

/// What is claimed of a node and one of the changes that a sentence may mean.
type Claim<'c> = &'c dyn Fn(OperationId) -> bool;

pub(crate) fn hold(is_so: bool, claim: impl Into<String>) -> Checked {
    if is_so { Ok(()) } else { Err(claim.into()) }
}

/// What stands in the holes of a pattern: `{} asks {}`.
pub(crate) fn holes<'s, const N: usize>(pattern: &str, said: &'s str) -> Option<[&'s str; N]> {
    let (first, pieces) = pattern.split_once("{}")?;
    let pieces: Vec<&str> = pieces.split("{}").collect();
    let (mut rest, mut found) = (said.strip_prefix(first)?, Vec::new());
    for (place, piece) in pieces.iter().enumerate() {
        let is_last = place + 1 == pieces.len();
        let at = if is_last { rest.strip_suffix(piece).map(str::len) } else { rest.find(piece) }?;
        found.push(&rest[..at]);
        rest = &rest[at + piece.len()..];
    }
    found.try_into().ok()
}

/// `two` is 2.
pub(crate) fn number(word: &str) -> usize {
    const WORDS: [&str; 8] = ["no", "one", "two", "three", "four", "five", "six", "seven"];
    WORDS.iter().position(|of| of.eq_ignore_ascii_case(word)).unwrap_or(usize::MAX)
}

/// Where a name stands at the beginning, perhaps with a capital letter: what comes behind it.
pub(crate) fn behind<'s>(said: &'s str, name: &str) -> Option<&'s str> {
    let begins = said.get(..name.len())?;
    let rest = &said[name.len()..];
    let ends = !rest.starts_with(|c: char| c.is_alphanumeric() || c == '-');
    (begins.eq_ignore_ascii_case(name) && ends).then_some(rest)
}

pub(crate) struct Sentences<'a, 'b> {
    pub(crate) see: &'b Observer<'a>,
    pub(crate) moments: &'b Moments,
}

impl Sentences<'_, '_> {
    pub(crate) fn check(&self, moment: &Moment) -> Checked {
        let said = words(&moment.sentence);
        let said = said.strip_suffix('.').ok_or("it has no end")?;
        let at = moment.at;
        match moment.kind {
            "start" => self.start(said),
            "leader" => self.leads(said, moment.nodes[0], at),
            "candidacy" => self.stands(said, moment.nodes[0], at),
            "request" => self.asks(said, moment.operations[0], at),
            "answer" => self.answers(said, moment),
            "lost-answer" => self.unheard(said, moment.operations[0], at),
            "no-answer" => self.silence(said, moment),
            "fault" => self.fault(said, at),
            "fault-ends" => self.ends(said, at),
            "restart" => self.restarts(said, at),
            "wrong-answer" => self.wrong(said),
            "orders" => self.orders(said),
            other => Err(format!("{other} is not checked")),
        }
    }

    /// The node that a text begins with, and what comes behind it.
    pub(crate) fn node<'s>(&self, said: &'s str) -> Result<(NodeId, &'s str), String> {
        let found = self
            .see
            .nodes()
            .find_map(|node| Some((node, behind(said, &self.see.telling.nodes[node.index()].name)?)));
        found.ok_or_else(|| format!("no node: {said}"))
    }

    /// The nodes of a list, and what comes behind it.
    pub(crate) fn nodes<'s>(&self, said: &'s str) -> Result<(Vec<NodeId>, &'s str), String> {
        let all = self.see.telling.nodes.len();
        for everyone in ["all nodes".to_owned(), "both nodes".to_owned()] {
            if let Some(rest) = behind(said, &everyone) {
                return Ok((self.see.nodes().collect(), rest));
            }
        }
        if let Some([count, rest]) = holes("All {} nodes{}", said) {
            hold(number(count) == all, "so many servers")?;
            return Ok((self.see.nodes().collect(), rest));
        }
        let (node, mut rest) = self.node(said)?;
        let mut nodes = vec![node];
        while let Some((node, behind)) =
            [", ", " and "].iter().find_map(|between| self.node(rest.strip_prefix(between)?).ok())
        {
            nodes.push(node);
            rest = behind;
        }
        Ok((nodes, rest))
    }

    pub(crate) fn client(&self, id: OperationId) -> String {
        let history = self.see.telling.history;
        let name = history.client_name(history.record(id).client);
        if name.chars().all(|c| c.is_ascii_digit()) { format!("client {name}") } else { name.to_owned() }
    }

    /// The changes that left a value, as a sentence shows it: `10`, `x=10`, `A's update`.
    pub(crate) fn changes(&self, shown: &str) -> Vec<OperationId> {
        let history = self.see.telling.history;
        let is_it = |value: &Value, key: &str| {
            let value = text::value(value, Style::default());
            shown == value || shown == format!("{key}={value}")
        };
        let all = history.iter().filter(|(id, record)| {
            if let Some(client) = shown.strip_suffix("'s update") {
                return client == self.client(*id) && !record.operation.is_read();
            }
            left(&record.operation).is_some_and(|value| is_it(value, history.key_name(record.key)))
        });
        all.map(|(id, _)| id).collect()
    }

    /// `had not yet received 10`, of a node that answered at some time.
    pub(crate) fn lacked(&self, said: &str, node: NodeId, at: VirtualTime) -> Checked {
        let tenses = [
            ("had not yet ", "has not yet "),
            ("did not have ", "does not have "),
            ("no longer had ", "no longer has "),
            ("did not know that ", "does not know that "),
            ("never received ", "never received "),
            ("discarded ", "discarded "),
        ];
        let now = tenses.into_iter().find_map(|(then, now)| Some(now.to_owned() + said.strip_prefix(then)?));
        let now = now.ok_or_else(|| format!("it may be otherwise when the answer comes: {said}"))?;
        self.lacks(&now, node, at)
    }

    /// `never received 10`, of a node at some time.
    pub(crate) fn lacks(&self, said: &str, node: NodeId, at: VirtualTime) -> Checked {
        let see = self.see;
        let is_asked = |id: OperationId, at: VirtualTime| {
            let client = Endpoint::Client(see.record(id).client);
            see.messages.iter().any(|message| {
                message.from == client
                    && message.to == Endpoint::Node(node)
                    && message.operations.contains(&id)
                    && message.arrived_by(at)
            })
        };
        let reached = |id, at| see.is_reached(node, id, at) || is_asked(id, at);
        let ever = |id| see.had_before(node, id, at) || see.has(node, id, at) || see.has_after(node, id, at);
        let never = VirtualTime::MAX;
        let claims: [(&str, Claim<'_>); 6] = [
            ("never received ", &|id| !ever(id) && !reached(id, never)),
            ("has not yet received ", &|id| {
                !see.has(node, id, at)
                    && !see.had_before(node, id, at)
                    && !see.is_reached(node, id, at)
                    && see.has_after(node, id, at)
            }),
            ("does not have ", &|id| !ever(id) && !reached(id, at)),
            ("has not yet applied ", &|id| {
                let shows =
                    left(&see.record(id).operation).is_some_and(|value| see.shows(node, id, value, at));
                (see.has(node, id, at) || see.is_reached(node, id, at)) && !shows
            }),
            ("no longer has ", &|id| see.had_before(node, id, at) && !see.has(node, id, at)),
            ("discarded ", &|id| reached(id, at) && !ever(id)),
        ];
        for (verb, claim) in claims {
            if let Some(shown) = said.strip_prefix(verb) {
                let changes = self.changes(shown);
                return hold(changes.into_iter().any(claim), format!("the node {said}"));
            }
        }
        let Some(known) = said.strip_prefix("does not know that ") else {
            return Err(format!("it is not checked whether the node {said}"));
        };
        let history = see.telling.history;
        let is_it = |id: OperationId, operation: &Operation| {
            let by = |verb: &str| behind(known, &self.client(id)).is_some_and(|rest| rest.starts_with(verb));
            let of = |value: &Value, verb: &str| {
                known == format!("{}{verb}", text::value(value, Style::default()))
            };
            match operation {
                Operation::Acquire => by(" holds ") || by(" held "),
                Operation::Release => by(" released "),
                Operation::Dequeue => by(" dequeued "),
                Operation::Claim(value) => of(value, " is the leader") || of(value, " was the leader"),
                Operation::Remove(value) => of(value, " was removed"),
                _ => false,
            }
        };
        let mut done = history
            .iter()
            .filter(|(id, record)| matches!(record.outcome, Outcome::Ok(_)) && is_it(*id, &record.operation));
        hold(done.any(|(id, _)| !see.has(node, id, at)), format!("the node {said}"))
    }

    fn start(&self, said: &str) -> Checked {
        let see = self.see;
        let (said, holds) = said.split_once(", and ").unwrap_or((said, ""));
        let leaders: Vec<NodeId> =
            see.nodes().filter(|&node| see.role(node, VirtualTime::ZERO).leads).collect();
        let all = see.telling.nodes.len();
        if let Some([_, shown]) = holes::<2>("{} is {}", holds).or_else(|| holes("{} are {}", holds)) {
            let initial = text::value(&see.telling.options.initial, Style::default());
            hold(["empty", "free", "0"].contains(&shown) || shown == initial, "what objects are at first")?;
        }
        if let Some([leader, count]) = holes("{} leads a cluster of {} nodes", said) {
            hold(leaders == [self.node(leader)?.0] && number(count) == all, "one leads")
        } else if let Some(head) = said.strip_suffix(" is the head of a chain") {
            hold(leaders == [self.node(head)?.0], "one leads")
        } else if let Some([leader, role, count]) = holes("{} is the {} among {} nodes", said) {
            let leader = self.node(leader)?.0;
            hold(see.role(leader, VirtualTime::ZERO).name == role, "its role")?;
            hold(leaders == [leader] && number(count) == all, "one leads")
        } else if let Some(writers) = said.strip_suffix(" accept writes") {
            hold(leaders == self.nodes(writers)?.0 && leaders.len() == all, "all take writes")
        } else {
            hold(
                leaders.is_empty() && said.contains(" start") || said.ends_with(" have no leader yet"),
                "none leads",
            )
        }
    }

    fn leads(&self, said: &str, node: NodeId, at: VirtualTime) -> Checked {
        let see = self.see;
        let role = see.role(node, at);
        hold(role.leads, "it leads")?;
        let (said, lack) = said.split_once(", but ").unwrap_or((said, ""));
        if !lack.is_empty() {
            self.lacks(lack.strip_prefix("it ").unwrap_or(lack), node, at)?;
        }
        let mut events = see.events_at(at);
        if let Some([name, becomes]) = holes("An operator promotes {} to {}", said) {
            hold(self.node(name)?.0 == node && becomes == role.name, "its role")?;
            return hold(
                events.any(|event| matches!(event, Happening::Operator { node: of, .. } if *of == node)),
                "an operator's command",
            );
        }
        let (of, rest) = self.node(said)?;
        hold(of == node, "it is this node that leads")?;
        if let Some(name) = rest.strip_prefix(" restarts as ") {
            let is_boot = |event: &Happening| matches!(event, Happening::Booted { node: of, boot } if *of == node && *boot > 1);
            return hold(name == role.name && events.any(is_boot), "a new start");
        }
        let (rest, votes) = rest.split_once(" with ").unwrap_or((rest, ""));
        if let Some(term) = rest.strip_prefix(" wins the election for term ") {
            hold(term == role.term.to_string(), "its term")?;
        } else if let Some([name, term]) = holes(" becomes {} in term {}", rest) {
            hold(name == role.name && term == role.term.to_string(), "its term")?;
        } else if let Some(name) = rest.strip_prefix(" becomes ") {
            hold(name == role.name, "its role")?;
        } else {
            hold(rest == " takes over", format!("not checked: {rest}"))?;
        }
        self.voted(votes, node, at)
    }

    fn voted(&self, said: &str, node: NodeId, at: VirtualTime) -> Checked {
        let see = self.see;
        let term = |message: &crate::observer::Message<'_>| {
            message.summary.carries.iter().find(|(of, _)| *of == Property::Term).map(|(_, term)| term.clone())
        };
        let to_it = || {
            see.messages.iter().filter(|message| {
                let refuses = |(of, datum): &(Property, anachron_node::Datum)| {
                    *of == Property::Own("granted") && *datum == anachron_node::Datum::Flag(false)
                };
                message.to == Endpoint::Node(node)
                    && message.arrived_by(at)
                    && term(message).is_some()
                    && !message.summary.carries.iter().any(refuses)
            })
        };
        let when = |message: &&crate::observer::Message<'_>| match message.end {
            End::Arrived(at) => at,
            _ => VirtualTime::ZERO,
        };
        let voters = |strictly: bool| -> Vec<NodeId> {
            let Some(last) = to_it().max_by_key(when) else { return vec![node] };
            let same = to_it().filter(|message| {
                message.summary.kind == last.summary.kind
                    && term(message) == term(last)
                    && (!strictly || when(message) < when(&last))
            });
            let from = same.filter_map(|message| match message.from {
                Endpoint::Node(node) => Some(node),
                Endpoint::Client(_) => None,
            });
            let mut all: Vec<NodeId> = from.chain([node]).collect();
            all.sort_unstable();
            all.dedup();
            all
        };
        let named = match said.strip_prefix("votes from ") {
            _ if said.is_empty() => return Ok(()),
            Some(list) => self.nodes(list)?.0,
            None if said == "both votes" => see.nodes().collect(),
            None => {
                let count = holes("all {} votes", said).or_else(|| holes("{} votes", said));
                let [count] = count.ok_or_else(|| format!("not checked: {said}"))?;
                return hold(voters(false).len() >= number(count), "so many votes");
            }
        };
        hold(named.iter().all(|node| voters(false).contains(node)), "they voted for it")?;
        hold(voters(true).iter().all(|node| named.contains(node)), "no others had voted for it")
    }

    fn stands(&self, said: &str, node: NodeId, at: VirtualTime) -> Checked {
        let see = self.see;
        let told = holes("An operator tells {} to start an election", said);
        let (of, rest) = self.node(told.map_or(said, |[name]| name))?;
        hold(of == node && see.role(node, at).name.ends_with("candidate"), "it stands for election")?;
        let mut then = see.events_at(see.stood(node, at));
        let is_told = then.any(|event| matches!(event, Happening::Operator { node: of, .. } if *of == node));
        hold(is_told == told.is_some(), "whether an operator told it to")?;
        if is_told {
            return Ok(());
        }
        if rest == " is asked to take over and starts an election" {
            return Ok(());
        }
        // A leader would have sent it something in the last few milliseconds.
        let heard = see.messages.iter().any(|message| match (message.from, message.end) {
            (Endpoint::Node(leader), End::Arrived(arrived)) => {
                message.to == Endpoint::Node(node)
                    && see.role(leader, message.sent).leads
                    && arrived <= at
                    && arrived.0 + 5_000_000 > at.0
            }
            _ => false,
        });
        hold(rest.starts_with(" times out") && !heard, "it hears no leader")?;
        if rest.ends_with(" but is not elected") {
            let leads = |event: &anachron_trace::Event| matches!(event.what, Happening::Role { node: of, leads: true, .. } if of == node);
            let until = self.moments.all.last().map_or(at, |last| last.to);
            let mut later = see.telling.events.iter().filter(|event| event.time >= at && event.time <= until);
            return hold(!later.any(leads), "it does not lead later");
        }
        hold(rest.ends_with(" starts an election"), format!("not checked: {rest}"))
    }

    fn fault(&self, said: &str, at: VirtualTime) -> Checked {
        let see = self.see;
        let crashed: Vec<NodeId> = see
            .events_at(at)
            .filter_map(|event| if let Happening::Crashed { node, .. } = event { Some(*node) } else { None })
            .collect();
        if !crashed.is_empty() {
            let (nodes, rest) = self.nodes(said)?;
            hold(
                nodes.len() == crashed.len() && nodes.iter().all(|node| crashed.contains(node)),
                "who crashes",
            )?;
            let rest = rest.strip_prefix(" crashes").or_else(|| rest.strip_prefix(" crash")).unwrap_or(rest);
            let (rest, more) = rest.split_once("; ").unwrap_or((rest, ""));
            if !more.is_empty() {
                self.cut(more, at)?;
            }
            if let Some(value) = rest.strip_prefix(" with the only copy of ") {
                let is_only = |id: &OperationId| {
                    crashed.iter().any(|&node| see.has(node, *id, at))
                        && see
                            .nodes()
                            .filter(|node| !crashed.contains(node))
                            .all(|node| !see.has(node, *id, at))
                };
                return hold(self.changes(value).iter().any(is_only), "the only copy");
            }
            if rest == ", leaving no leader" {
                return hold(see.nodes().all(|node| !see.role(node, at).leads), "no server leads");
            }
            return hold(rest.is_empty(), format!("not checked: {rest}"));
        }
        self.cut(said, at)
    }

    /// Who can't reach whom.
    fn cut(&self, said: &str, at: VirtualTime) -> Checked {
        // A fault's label is free text, and may resemble a generated sentence.
        self.partition(said, at).or_else(|untrue| self.own_words(said, at).map_err(|_| untrue))
    }

    fn partition(&self, said: &str, at: VirtualTime) -> Checked {
        let see = self.see;
        if let Some((said, until)) = said.split_once(" until ") {
            let begun = |event: &Happening| match event {
                Happening::FaultBegins { fault, .. } => Some(*fault),
                _ => None,
            };
            let begun: Vec<usize> = see.events_at(at).filter_map(begun).collect();
            let ends = see.telling.events.iter().find_map(|event| match event.what {
                Happening::FaultEnds { fault } if begun.contains(&fault) => Some(event.time.to_string()),
                _ => None,
            });
            hold(ends.as_deref() == Some(until), "when it ends")?;
            return self.cut(said, at);
        }
        let cuts = see.cuts(at);
        let parted = |a: &[NodeId], b: &[NodeId]| {
            a.iter().all(|&a| b.iter().all(|&b| cuts.contains(&(a, b)) && cuts.contains(&(b, a))))
        };
        if let Some([apart, rest]) = holes("A partition separates {} from {}", said) {
            let (apart, rest) = (self.nodes(apart)?.0, self.nodes(rest)?.0);
            return hold(
                parted(&apart, &rest) && apart.len() + rest.len() == see.telling.nodes.len(),
                "the cut",
            );
        }
        if let Some(both) = said.strip_suffix(" are partitioned from each other")
            && let [a, b] = self.nodes(both)?.0.as_slice()
        {
            return hold(parted(&[*a], &[*b]), "the cut");
        }
        if said == "Some nodes cannot reach each other" {
            return hold(!cuts.is_empty(), "a cut");
        }
        let is_cut = |a: NodeId, b: NodeId| a == b || cuts.contains(&(a, b));
        said.split(", and ").try_for_each(|said| {
            if let Some(among) = said.strip_suffix(" cannot reach each other") {
                let among = self.nodes(among)?.0;
                return hold(among.iter().all(|&a| among.iter().all(|&b| is_cut(a, b))), "the cut");
            }
            if let Some([from, to]) = holes("{} cannot reach {}", said) {
                let (from, to) = (self.nodes(from)?.0, self.nodes(to)?.0);
                return hold(from.iter().all(|&a| to.iter().all(|&b| is_cut(a, b))), "the cut");
            }
            let apart = [" is partitioned from ", " are partitioned from "];
            if let Some((one, other)) = apart.into_iter().find_map(|from| said.split_once(from)) {
                return hold(parted(&self.nodes(one)?.0, &self.nodes(other)?.0), "the cut");
            }
            self.own_words(said, at)
        })
    }

    /// The story's own words for a fault. What is lost has to be lost by then.
    fn own_words(&self, said: &str, at: VirtualTime) -> Checked {
        let mut labels = self.see.events_at(at).filter_map(|event| match event {
            Happening::FaultBegins { label, .. } => Some(label.to_lowercase()),
            _ => None,
        });
        hold(labels.any(|label| said.to_lowercase() == label), "the fault's own words")?;
        let is_lost = self.see.messages.iter().any(|message| message.end == End::Lost(at));
        hold(is_lost || !said.ends_with(" lost"), "a message is lost then")
    }

    fn ends(&self, said: &str, at: VirtualTime) -> Checked {
        let mut events = self.see.events_at(at);
        hold(events.any(|event| matches!(event, Happening::FaultEnds { .. })), "a fault ends")?;
        let cuts = self.see.cuts(at);
        let joined = |a: &[NodeId], b: &[NodeId]| {
            a.iter().all(|&a| b.iter().all(|&b| !cuts.contains(&(a, b)) && !cuts.contains(&(b, a))))
        };
        if let Some(both) = said.strip_suffix(" can reach each other again") {
            let both = self.nodes(both)?.0;
            return hold(joined(&both[..1], &both[1..]), "no cut is left between them");
        }
        if let Some([apart, rest]) = holes("{} can reach {} again", said) {
            return hold(joined(&self.nodes(apart)?.0, &self.nodes(rest)?.0), "no cut is left between them");
        }
        hold(said == "One of the partitions heals", format!("not checked: {said}"))
    }

    fn restarts(&self, said: &str, at: VirtualTime) -> Checked {
        let (nodes, rest) = self.nodes(said)?;
        let booted = |node: &NodeId| {
            self.see
                .events_at(at)
                .any(|event| matches!(event, Happening::Booted { node: of, boot } if of == node && *boot > 1))
        };
        let has = [" has restarted", " have restarted"].into_iter().find_map(|has| rest.strip_prefix(has));
        let starts = [" restarts", " restart"].into_iter().find_map(|starts| rest.strip_prefix(starts));
        let are_up = nodes.iter().all(|&node| self.see.starts(node, at).is_some());
        hold(if has.is_some() { are_up } else { nodes.iter().all(booted) }, "they start again")?;
        // Who is not named would be taken to be down still.
        let told = |node: NodeId, since: VirtualTime| {
            let named =
                |moment: &Moment| moment.at >= since && moment.at < at && moment.nodes.contains(&node);
            nodes.contains(&node) || self.moments.all.iter().any(named)
        };
        let mut others = self.see.nodes().filter_map(|node| Some((node, self.see.starts(node, at)?)));
        hold(others.all(|(node, since)| told(node, since)), "who else has started again")?;
        let rest = has.or(starts).ok_or_else(|| format!("not checked: {rest}"))?;
        if let Some([value]) = holes(", and {} is lost", rest) {
            return self.gone(value, at);
        }
        match (rest.strip_prefix(", but it "), nodes.as_slice()) {
            (Some(lack), [node]) => self.lacks(lack, *node, at),
            _ => hold(rest.is_empty(), format!("not checked: {rest}")),
        }
    }

    /// A value was somewhere, and is nowhere from then on.
    pub(crate) fn gone(&self, value: &str, at: VirtualTime) -> Checked {
        let see = self.see;
        let is_gone = |id: &OperationId| {
            see.nodes().any(|node| see.had_before(node, *id, at))
                && see.nodes().all(|node| !see.has(node, *id, at) && !see.has_after(node, *id, at))
        };
        hold(self.changes(value).iter().any(is_gone), format!("{value} is gone"))
    }

    /// What a proof says is the judge's; here it has to be about the answer that is shown as wrong.
    fn wrong(&self, said: &str) -> Checked {
        let told = self.see.telling.explanation.map(|explanation| explanation.numbered.as_slice());
        let mut clients = told.unwrap_or_default().iter().map(|&id| self.client(id).to_lowercase());
        let said = said.to_lowercase();
        hold(!said.contains("contradict each other"), "what is wrong")?;
        // What an object was follows from the answers, and may not be what servers hold.
        let is_inferred =
            said.starts_with("but the history implies that ") || said.starts_with("in this history, ");
        hold(is_inferred || !said.contains(" though "), "what only answers say")?;
        hold(is_inferred || clients.any(|name| said.contains(&name)), "who got it")
    }

    fn orders(&self, said: &str) -> Checked {
        let (telling, rows) = (self.see.telling, &self.moments.orders.rows);
        let record = |id: OperationId| telling.history.record(id);
        let unanswered = telling.history.records.iter().any(|record| record.outcome == Outcome::Unknown);
        match said {
            "The operations have a valid order, so this history is linearizable" => {
                return hold(
                    telling.judgement.decision() == Decision::Linearizable && !unanswered,
                    "all have answers",
                );
            }
            "The completed operations have a valid order, so this history is linearizable" => {
                return hold(
                    telling.judgement.decision() == Decision::Linearizable && unanswered,
                    "some have none",
                );
            }
            _ => {}
        }
        hold(telling.judgement.decision() == Decision::NotLinearizable, "no order works")?;
        hold(rows.iter().all(|row| row.breaks), "every order breaks")?;
        let in_turn = |steps: &[Step]| {
            steps.windows(2).all(|two| record(two[0].operation).precedes(record(two[1].operation)))
        };
        if said == "Every possible order contradicts a result, so this history is not linearizable" {
            return hold(rows.len() != 1 || !in_turn(&rows[0].steps), "there is more than one order");
        }
        if let Some(all) =
            said.strip_suffix(" possible orders of the updates contradict a result: not linearizable")
        {
            let count = if all == "Both" { 2 } else { number(all.trim_start_matches("All ")) };
            return hold(rows.len() == count, "so many orders");
        }
        if let Some([client]) = holes("{}'s result is invalid in any order: not linearizable", said) {
            let [row] = rows.as_slice() else { return Err("one order".to_owned()) };
            let [only] = row.steps.as_slice() else { return Err("one operation".to_owned()) };
            return hold(self.client(only.operation).eq_ignore_ascii_case(client), "whose answer it is");
        }
        let [client] =
            holes("{}'s result contradicts the real-time order, so this history is not linearizable", said)
                .ok_or_else(|| format!("not checked: {said}"))?;
        let last = rows[0].steps.last().ok_or("an order")?.operation;
        hold(rows.len() == 1 && self.client(last).eq_ignore_ascii_case(client), "whose answer breaks it")?;
        let (_, core) = telling.violation().ok_or("a core")?;
        let certain =
            || core.operations.iter().filter(|kept| kept.kept != Kept::AsUnknown).map(|kept| kept.id);
        let ordered = |a: OperationId, b: OperationId| {
            a == b || record(a).precedes(record(b)) || record(b).precedes(record(a))
        };
        hold(certain().all(|a| certain().all(|b| ordered(a, b))), "time puts them in one order")
    }
}
