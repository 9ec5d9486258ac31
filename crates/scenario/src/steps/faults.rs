//! Reads the steps that start and end faults.

use anachron_vocabulary::{Endpoint, NodeId, VirtualDuration};
use serde_json::{Value as Json, json};

use super::compile::{Compiler, Element, read_duration};
use super::words::{LineError, Word, Words};

/// A fault that has not ended.
pub(super) struct ActiveFault {
    keyword: &'static str,
    target: Option<Endpoint>,
    /// The index in [`Compiler::faults`].
    index: usize,
}

impl Compiler<'_> {
    /// Reads the arguments of a fault, and returns its echo.
    pub(super) fn read_fault(
        &mut self,
        keyword: &'static str,
        first: Word<'_>,
        words: &mut Words<'_>,
    ) -> Result<String, LineError> {
        let (echo, mut fault) = match keyword {
            "heal" => {
                for keyword in ["partition", "isolate", "cut"] {
                    while self.end_fault(keyword, None, VirtualDuration::ZERO).is_some() {}
                }
                self.script.heal_lines.push(self.line);
                return Ok(keyword.to_owned());
            }
            "partition" | "isolate" => self.read_partition(keyword, first, words)?,
            "cut" => self.read_cut(words)?,
            "clock" => {
                let id = self.read_node(words)?;
                if let Some(word) = words.peek(0).filter(|word| word.is_any(&["freeze", "resume"])) {
                    words.take();
                    return self.set_frozen(id, word);
                }
                let node = &self.nodes[id.index()];
                let (sign, duration, text) = read_duration(words)?;
                let text = self.echo_duration(duration, text);
                let by = format!("{}{}ns", sign.trim_start_matches('+'), duration.0);
                (format!("clock {node} {sign}{text}"), json!({"clock-step": {"nodes": node, "by": by}}))
            }
            _ => return self.read_outage(keyword, first, words),
        };

        if keyword == "partition" {
            self.end_fault(keyword, None, VirtualDuration::ZERO);
        }
        if keyword != "clock" {
            fault["label"] = echo.as_str().into();
        }
        self.begin_fault(keyword, None, fault);
        Ok(echo)
    }

    /// Stops a node's clocks if `word` is `freeze`, and otherwise lets them run again. Returns the echo of the step.
    fn set_frozen(&mut self, node: NodeId, word: Word<'_>) -> Result<String, LineError> {
        let (target, name) = (Some(Endpoint::Node(node)), &self.nodes[node.index()]);
        let echo = format!("clock {name} {}", word.text.to_lowercase());
        if word.is("resume") {
            let error = word
                .error(format!("the clock of {name} is not frozen"))
                .with_hint(format!("add `clock {name} freeze` before this step"));
            self.end_fault("freeze", target, VirtualDuration::ZERO).ok_or(error)?;
        } else if self.active.iter().any(|fault| fault.keyword == "freeze" && fault.target == target) {
            return Err(word
                .error(format!("the clock of {name} is already frozen"))
                .with_hint(format!("add `clock {name} resume` before this step")));
        } else {
            self.begin_fault("freeze", target, json!({"clock-freeze": name, "label": echo}));
        }
        self.script.freeze_lines.push(self.line);
        Ok(echo)
    }

    /// Reads a crash, a pause or the end of one.
    fn read_outage(
        &mut self,
        keyword: &'static str,
        first: Word<'_>,
        words: &mut Words<'_>,
    ) -> Result<String, LineError> {
        let mut changed = Vec::new();
        let mut repeated = Vec::new();
        if words.accept_phrase("all nodes") || words.accept("all") {
            // This means the nodes to which the step applies.
            for node in self.all_nodes().map(Endpoint::Node) {
                changed.extend(self.change(keyword, node, first).ok().map(|index| (node, index)));
            }
            if changed.is_empty() {
                return Err(first.error(format!("no node can {keyword}")));
            }
        } else {
            for name in self.read_names(words, false)? {
                let target = self.endpoint(name)?;
                // A second crash or pause has no effect. Refusing it would break a script to which an earlier one is added.
                if self.active.iter().any(|fault| fault.keyword == keyword && fault.target == Some(target)) {
                    repeated.push(target);
                } else {
                    changed.push((target, self.change(keyword, target, name.word)?));
                }
            }
        }
        let targets: Vec<Endpoint> = changed.iter().map(|&(target, _)| target).chain(repeated).collect();
        let echo = format!("{keyword} {}", self.echo_endpoints(&targets));

        let Some(without) = words.peek(0).filter(|word| word.is("without")) else { return Ok(echo) };
        if words.phrase_at(0, "without sync").is_some() {
            return Ok(echo);
        }
        if !matches!(keyword, "crash" | "restart") || !words.accept_phrase("without disk") {
            return Err(
                without.error("only `crash` and `restart` can go on with `without`, as in `without disk`")
            );
        }
        for (_, index) in changed {
            let crash = self.faults[index].value.get_mut("crash");
            crash.ok_or_else(|| without.error("a client has no disk"))?["wipe"] = true.into();
        }
        Ok(echo + " without disk")
    }

    /// Returns an error at `word` if one of `faults` has stopped its target.
    pub(super) fn require_running(
        &self,
        target: Endpoint,
        faults: &[&str],
        word: Word<'_>,
    ) -> Result<(), LineError> {
        let stops = |fault: &&ActiveFault| fault.target == Some(target) && faults.contains(&fault.keyword);
        let Some(fault) = self.active.iter().find(stops) else { return Ok(()) };

        let name = self.name_of(target);
        let (state, remedy) =
            if fault.keyword == "crash" { ("down", "restart") } else { ("paused", "resume") };
        Err(word
            .error(format!("{name} is {state}"))
            .with_hint(format!("add `{remedy} {name}` before this step")))
    }

    /// Starts or ends the outage of a node or a client, and returns the index of its fault.
    fn change(
        &mut self,
        keyword: &'static str,
        target: Endpoint,
        word: Word<'_>,
    ) -> Result<usize, LineError> {
        let name = self.name_of(target).to_owned();
        if keyword == "resume" && self.require_running(target, &["crash"], word).is_err() {
            return Err(word
                .error(format!("{name} is down, not paused"))
                .with_hint(format!("write `restart {name}` instead")));
        } else if keyword != "restart" {
            self.require_running(target, &["crash", keyword], word)?;
        }

        if matches!(keyword, "restart" | "resume") {
            let (fault, state) = if keyword == "restart" { ("crash", "down") } else { ("pause", "paused") };
            let error = word
                .error(format!("{name} is not {state}"))
                .with_hint(format!("add `{fault} {name}` before this step"));
            return self.end_fault(fault, Some(target), VirtualDuration::ZERO).ok_or(error);
        }

        // A pause ends after the crash, so that the node does not handle the inputs that have waited.
        self.end_fault("pause", Some(target), VirtualDuration::micros(1));
        let mut fault = match (keyword, target) {
            ("pause", _) => json!({"pause": name}),
            (_, Endpoint::Node(_)) => json!({"crash": {"nodes": name}}),
            (_, Endpoint::Client(_)) => json!({"client-crash": name}),
        };
        fault["label"] = format!("{keyword} {name}").into();
        self.begin_fault(keyword, Some(target), fault);
        Ok(self.faults.len() - 1)
    }

    fn names(&self, endpoints: &[Endpoint]) -> Json {
        endpoints.iter().map(|&endpoint| self.name_of(endpoint)).collect()
    }

    /// Reads the sides of a partition, and returns its echo and its fault. A single side is separated from the other nodes.
    fn read_partition(
        &self,
        keyword: &str,
        first: Word<'_>,
        words: &mut Words<'_>,
    ) -> Result<(String, Json), LineError> {
        let has_and = words.rest().iter().any(|word| word.is("and"));
        let mut groups = Vec::new();
        let mut has_rest = false;
        loop {
            let has_brackets = words.accept("[");
            if !has_rest
                && ["rest", "others", "the rest", "the others"].iter().any(|rest| words.accept_phrase(rest))
            {
                has_rest = true;
            } else {
                groups.push(self.read_endpoints(words, keyword == "partition")?);
            }
            if has_brackets {
                words.require("]")?;
            }
            let has_another = words.is_next("[")
                || words.accept_any(&["|", "/", "from"])
                || has_brackets && words.accept("and");
            if !has_another {
                break;
            }
        }

        if let [pair] = &groups[..]
            && pair.len() == 2
            && has_and
            && !has_rest
            && first.is_any(&["partition", "disconnect", "isolate"])
        {
            let names = self.echo_endpoints(pair);
            return Err(first.error("the step does not say what the two are separated from").with_hint(
                format!(
                    "write `cut {names}` for each other, or `partition {names} | rest` for the other nodes"
                ),
            ));
        }

        // The two keywords differ only in that a `partition` replaces the one before it.
        let is_alone = self.splits.get(self.script.heal_lines.len()) == Some(&1);
        let keyword = if self.is_canonical && is_alone { "partition" } else { keyword };
        let is_single =
            keyword == "isolate" && !self.is_canonical && matches!(&groups[..], [only] if only.len() == 1);
        if has_rest || groups.len() == 1 {
            let listed = groups.concat();
            groups.push(self.all_nodes().map(Endpoint::Node).filter(|node| !listed.contains(node)).collect());
        }
        if groups.len() < 2 || groups.iter().any(Vec::is_empty) {
            return Err(first.error("the step separates nothing, because one side has every node"));
        }

        let sides = self.in_echo_order(groups.iter().map(|group| self.echo_endpoints(group)).collect());
        let shown = if is_single { &sides[..1] } else { &sides };
        let echo = format!("{keyword} {}", shown.join(if keyword == "isolate" { " from " } else { " | " }));
        Ok((echo, json!({"partition": groups.iter().map(|group| self.names(group)).collect::<Json>()})))
    }

    /// Reads `n1 to n2`, for one direction, or `n1 n2`, for both.
    fn read_cut(&self, words: &mut Words<'_>) -> Result<(String, Json), LineError> {
        words.accept("from");
        let mut from = self.read_endpoints(words, true)?;
        let is_directed = words.accept("to");
        let to = if is_directed || words.accept("from") || from.len() == 1 && words.has_list_ended() {
            self.read_endpoints(words, true)?
        } else if from.len() == 2 {
            from.split_off(1)
        } else {
            return Err(words.expected("`to` and a receiver"));
        };

        let separator = match (is_directed, from.len() + to.len()) {
            (true, _) => " to ",
            (false, 2) => " ",
            (false, _) => " from ",
        };
        let sides = vec![self.echo_endpoints(&from), self.echo_endpoints(&to)];
        let sides = if is_directed { sides } else { self.in_echo_order(sides) };
        let echo = format!("cut {}", sides.join(separator));
        Ok((
            echo,
            json!({"cut": {"from": self.names(&from), "to": self.names(&to), "both_ways": !is_directed}}),
        ))
    }

    fn begin_fault(&mut self, keyword: &'static str, target: Option<Endpoint>, mut value: Json) {
        value["at"] = self.time_text();
        self.active.push(ActiveFault { keyword, target, index: self.faults.len() });
        self.faults.push(Element { line: self.line, value });
    }

    /// Ends a fault `delay` after the start of the next step. Returns its index, if it was active.
    fn end_fault(
        &mut self,
        keyword: &str,
        target: Option<Endpoint>,
        delay: VirtualDuration,
    ) -> Option<usize> {
        let position =
            self.active.iter().position(|fault| fault.keyword == keyword && fault.target == target)?;
        let index = self.active.remove(position).index;

        self.faults[index].value["until"] = format!("{}ns", (self.now() + delay).0).into();
        Some(index)
    }
}
