//! Reads the nodes, clients and links that a step names.

use anachron_environment::script::{Links, MessageChoice, StepAction};
use anachron_vocabulary::{ClientId, Endpoint, NodeId};

use super::compile::Compiler;
use super::words::{LineError, Mark, Word, Words};
use crate::suggest::choice_hint;

/// The nouns that may introduce a name.
pub(super) const TITLES: [&str; 8] =
    ["client", "node", "server", "replica", "process", "leader", "follower", "primary"];

/// The words that stand for whichever node leads.
const LEADER_NOUNS: [&str; 2] = ["leader", "primary"];

/// The name of a node or a client.
#[derive(Clone, Copy)]
pub(super) struct Name<'l> {
    title: Option<Word<'l>>,
    pub(super) word: Word<'l>,
}

/// Returns the node with a name in any letter case, or the only one with a number: `2` stands for `n2`.
pub(super) fn find_node(nodes: &[String], word: Word<'_>) -> Option<NodeId> {
    let has_number = |name: &String| name.trim_start_matches(char::is_alphabetic) == word.text;
    let numbered =
        || nodes.iter().position(has_number).filter(|&first| !nodes[first + 1..].iter().any(has_number));

    let exact = nodes.iter().position(|name| name == word.text);
    exact.or_else(|| nodes.iter().position(|name| word.is(name))).or_else(numbered).map(NodeId::from_index)
}

/// Gives a text in lower case the spelling of the node that it names, if there is one.
pub(super) fn restore_case(text: &mut String, nodes: &[String]) {
    if let Some(name) = nodes.iter().find(|name| name.to_lowercase() == *text)
        && !nodes.contains(text)
    {
        text.clone_from(name);
    }
}

pub(super) fn unknown_node(nodes: &[String], word: Word<'_>) -> LineError {
    let hint = choice_hint(word.text, nodes.iter().map(String::as_str));
    word.error(format!("unknown node `{}`", word.excerpt()))
        .with_hints(hint)
        .with_hint("a line such as `nodes 5` or `nodes A B C` names the nodes")
}

impl Compiler<'_> {
    pub(super) fn all_nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len()).map(NodeId::from_index)
    }

    /// Returns whether a word stands for whichever node leads.
    pub(super) fn is_leader(&self, word: Word<'_>) -> bool {
        word.is_any(&LEADER_NOUNS) && find_node(self.nodes, word).is_none()
    }

    /// Returns a word that stands for whichever node leads.
    pub(super) fn leader_noun(&self) -> &'static str {
        LEADER_NOUNS.into_iter().find(|noun| self.is_leader(Word::new(noun))).unwrap_or(LEADER_NOUNS[0])
    }

    pub(super) fn node(&self, word: Word<'_>) -> Result<NodeId, LineError> {
        if self.is_leader(word) {
            let may_elect = |action: &_| {
                matches!(
                    action,
                    StepAction::Promote(_)
                        | StepAction::Timeout(_)
                        | StepAction::Fire(..)
                        | StepAction::Wait(_)
                )
            };
            if self.has_other_leader || self.script.steps.iter().any(|step| may_elect(&step.action)) {
                return Err(word
                    .error("the run decides which node leads at this step")
                    .with_hint("name the node; `show` prints the roles"));
            }
            return Ok(NodeId(0));
        }
        find_node(self.nodes, word).ok_or_else(|| unknown_node(self.nodes, word))
    }

    pub(super) fn find_client(&self, word: Word<'_>) -> Option<ClientId> {
        self.clients_by_name.get(&word.text.to_ascii_lowercase()).copied()
    }

    pub(super) fn name_of(&self, endpoint: Endpoint) -> &str {
        match endpoint {
            Endpoint::Node(node) => &self.nodes[node.index()],
            Endpoint::Client(client) => &self.clients[client.index()].name,
        }
    }

    /// Returns whether the unread word at an index starts a name.
    fn is_name(&self, words: &Words<'_>, ahead: usize) -> bool {
        words.peek(ahead).is_some_and(|word| {
            find_node(self.nodes, word).is_some()
                || !word.is_symbol() && !word.is("/") && (word.is("the") || !word.is_reserved())
        })
    }

    /// Reads `n1`, `the leader` or `client A`. If `has_sides`, the leader in `leader n2` is a member of its own.
    pub(super) fn read_name<'l>(
        &self,
        words: &mut Words<'l>,
        has_sides: bool,
    ) -> Result<Name<'l>, LineError> {
        words.accept("the");
        if !self.is_name(words, 0) {
            return Err(words.expected("a node"));
        }
        let first = words.argument("a node")?;

        let may_be_title =
            first.is_any(&TITLES) && first.mark == Mark::None && find_node(self.nodes, first).is_none();
        let is_title = may_be_title
            && words.peek(0).is_some_and(|next| match find_node(self.nodes, next) {
                _ if first.is_any(&["client", "process"]) && self.find_client(next).is_some() => true,
                Some(node) if has_sides && first.is_any(&LEADER_NOUNS) => node == NodeId(0),
                Some(_) => !first.is("client"),
                None => {
                    !first.is_any(&LEADER_NOUNS)
                        && self.find_client(first).is_none()
                        && self.is_name(words, 0)
                }
            });
        if is_title {
            return Ok(Name { title: Some(first), word: words.argument("a name")? });
        }
        Ok(Name { title: None, word: first })
    }

    pub(super) fn read_node(&self, words: &mut Words<'_>) -> Result<NodeId, LineError> {
        let name = self.read_name(words, false)?;
        self.titled_node(name)
    }

    fn titled_node(&self, name: Name<'_>) -> Result<NodeId, LineError> {
        match name.title {
            Some(title) if title.is("client") => Err(title.error("expected a node, found a client")),
            _ => self.node(name.word),
        }
    }

    /// Reads one or more names, which `and` may join and `only` may precede or follow.
    pub(super) fn read_names<'l>(
        &self,
        words: &mut Words<'l>,
        has_sides: bool,
    ) -> Result<Vec<Name<'l>>, LineError> {
        words.accept("only");
        let mut names = vec![self.read_name(words, has_sides)?];
        while !words.has_list_ended() {
            if words.is_next("and") && self.is_name(words, 1) {
                words.take();
            }
            if !self.is_name(words, 0) {
                break;
            }
            let name = self.read_name(words, has_sides)?;
            if name.word.is_in_parentheses && name.word.is_any(&TITLES) {
                return Err(name
                    .word
                    .error("a role cannot be noted here")
                    .with_hint("move it to a `#` comment"));
            }
            names.push(name);
        }
        // In `on n1 only`, the word would limit more than the list.
        if !words.has_list_ended()
            && !words.peek(1).is_some_and(|next| next.is_any(&["at", "on", "via", "from"]))
        {
            words.accept("only");
        }
        Ok(names)
    }

    /// Reads a list of nodes, `all` or `nobody`.
    fn read_nodes(&self, words: &mut Words<'_>) -> Result<Vec<NodeId>, LineError> {
        if words.accept_any(&["nobody", "none"]) {
            return Ok(Vec::new());
        }
        if words.accept_phrase("all nodes") || words.accept_any(&["all", "everyone"]) {
            return Ok(self.all_nodes().collect());
        }

        if words.peek(1).is_some_and(|next| next.is("[")) {
            words.accept("only");
        }
        let has_brackets = words.accept("[");
        let nodes = self.read_names(words, false)?.into_iter().map(|name| self.titled_node(name)).collect();
        if has_brackets {
            words.require("]")?;
        }
        nodes
    }

    /// Reads the nodes after `reaching`, with any exceptions.
    pub(super) fn read_reached_nodes(&self, words: &mut Words<'_>) -> Result<Vec<NodeId>, LineError> {
        let (first, unread) = (words.peek(0), words.rest().len());
        let hint =
            "list the nodes by name, or write `reaching nobody`, `reaching all` or `reaching all except …`";
        let mut nodes = self.read_nodes(words).map_err(|error| error.with_hint(hint))?;
        if let (Some(word), [node]) = (first, &nodes[..])
            && unread - words.rest().len() == 1
            && word.text.parse::<usize>().is_ok_and(|number| number > 1)
            && self.nodes[node.index()] != word.text
        {
            let name = &self.nodes[node.index()];
            let message = format!("`{}` could be the node {name}, or a number of nodes", word.excerpt());
            return Err(word
                .error(message)
                .with_hint("list the nodes by name")
                .with_repairs([words.replaced(word, word, name)]));
        }

        if let Some(except) = words.peek(0).filter(|word| word.is("except")) {
            words.take();
            let excluded = self.read_nodes(words)?;
            let before = nodes.len();
            nodes.retain(|node| !excluded.contains(node));
            if excluded.is_empty() || before - nodes.len() != excluded.len() {
                return Err(except.error("`except` must name some of the nodes before it, each once"));
            }
        }
        Ok(nodes)
    }

    pub(super) fn endpoint(&self, name: Name<'_>) -> Result<Endpoint, LineError> {
        let (word, client) = (name.word, self.find_client(name.word));
        match (name.title, client) {
            (Some(title), Some(client)) if title.is("client") => Ok(Endpoint::Client(client)),
            (Some(title), Some(client)) if title.is("process") && find_node(self.nodes, word).is_none() => {
                Ok(Endpoint::Client(client))
            }
            (Some(title), None) if title.is("client") => Err(word
                .error(format!("unknown client `{}`", word.excerpt()))
                .with_hint("a client needs an operation")),
            (None, Some(client)) if self.home(word).is_none() && !self.is_leader(word) => {
                if word.value().is_number() && find_node(self.nodes, word).is_some() {
                    return Err(word
                        .error("both a client and a node have this number")
                        .with_hint("put `client` or `node` before it"));
                }
                Ok(Endpoint::Client(client))
            }
            _ => self.node(word).map(Endpoint::Node),
        }
    }

    pub(super) fn read_endpoints(
        &self,
        words: &mut Words<'_>,
        has_sides: bool,
    ) -> Result<Vec<Endpoint>, LineError> {
        self.read_names(words, has_sides)?.into_iter().map(|name| self.endpoint(name)).collect()
    }

    /// Reads `Vote`, `Vote 2` or `message 2`, if `from` follows it. A type starts with a capital letter, or is in quotes.
    fn read_message_choice(&self, words: &mut Words<'_>) -> Result<Option<MessageChoice>, LineError> {
        let Some(first) = words.peek(0) else { return Ok(None) };
        let number = words.peek(1).filter(|word| word.value().is_number());
        if !words.peek(1 + usize::from(number.is_some())).is_some_and(|word| word.is("from")) {
            return Ok(None);
        }

        let is_type = first.text.starts_with(char::is_uppercase)
            && first.is_plain()
            && !first.is_any(&["message", "messages"])
            && find_node(self.nodes, first).is_none()
            && self.find_client(first).is_none();
        let kind = match first.quoted() {
            Some(kind) => Some(kind.to_owned()),
            None if is_type => Some(first.text.to_owned()),
            None if first.is("message") && number.is_some() => None,
            None => return Ok(None),
        };
        words.take();

        let error = words.expected("a number from 1");
        let position: Option<usize> = if number.is_some() { words.number() } else { Some(1) };
        let older = position.and_then(|position| position.checked_sub(1)).ok_or(error)?;
        Ok(Some(MessageChoice { kind, older }))
    }

    /// Reads `all`, `n1 to n2`, `from n1`, `to n2` or `Vote from n1 to n2`.
    pub(super) fn read_links(&self, words: &mut Words<'_>) -> Result<Links, LineError> {
        let mut links = Links { message: self.read_message_choice(words)?, ..Links::default() };
        let has_all = words.accept_any(&["all", "everything"]);
        if words.peek(1).is_some_and(|next| next.is_any(&["the", "messages", "message", "from", "to"]))
            && !has_all
        {
            words.accept("only");
        }
        let has_noun = ["messages", "message", "the messages", "the message"]
            .iter()
            .any(|noun| words.accept_phrase(noun));
        let is_open = has_all || has_noun && (words.peek(0).is_none() || words.is_at_outcome());

        let has_from = words.accept("from");
        if has_from || !is_open && !words.is_next("to") {
            links.from = self.read_endpoints(words, false)?;
        }
        if !words.accept("to") {
            return if is_open || has_from { Ok(links) } else { Err(words.expected("`to` and a receiver")) };
        }
        if !words.accept("all") {
            links.to = self.read_endpoints(words, false)?;
        }
        Ok(links)
    }

    pub(super) fn echo_links(&self, links: &Links) -> String {
        if let Some(MessageChoice { kind, older }) = &links.message {
            let kind = kind.as_deref().map_or_else(|| "message".to_owned(), super::script_word);
            let has_number = *older > 0 || links.message.as_ref().is_some_and(|choice| choice.kind.is_none());
            let number = if has_number { format!(" {}", older + 1) } else { String::new() };
            let to = if links.to.is_empty() { "all".to_owned() } else { self.echo_endpoints(&links.to) };
            return format!("{kind}{number} from {} to {to}", self.echo_endpoints(&links.from));
        }
        match (links.from.is_empty(), links.to.is_empty()) {
            (true, true) => "all".to_owned(),
            (false, true) => format!("from {}", self.echo_endpoints(&links.from)),
            (true, false) => format!("to {}", self.echo_endpoints(&links.to)),
            (false, false) => {
                format!("{} to {}", self.echo_endpoints(&links.from), self.echo_endpoints(&links.to))
            }
        }
    }

    pub(super) fn echo_nodes(&self, nodes: &[NodeId]) -> String {
        if nodes.is_empty() {
            return "nobody".to_owned();
        }
        self.echo_endpoints(&nodes.iter().copied().map(Endpoint::Node).collect::<Vec<_>>())
    }

    /// Lists some names, with `client` before any that would otherwise stand for something else.
    pub(super) fn echo_endpoints(&self, endpoints: &[Endpoint]) -> String {
        let echo = |&endpoint: &Endpoint| {
            let Endpoint::Client(client) = endpoint else { return self.name_of(endpoint).to_owned() };
            let word = Word::new(&self.clients[client.index()].typed);
            let is_ambiguous =
                find_node(self.nodes, word).is_some() || word.is_any(&TITLES) || !word.is_plain();
            format!("{}{}", if is_ambiguous { "client " } else { "" }, word.text)
        };
        self.in_echo_order(endpoints.to_vec()).iter().map(echo).collect::<Vec<_>>().join(" ")
    }
}
