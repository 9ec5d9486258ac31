//! Gives the checker's sentences the names that a script uses, so that one thing has one name in an output.

use anachron_history::History;

use crate::phrases::Phrases;
use crate::text::paragraph;
use crate::timeline::NodeName;
use crate::trace_index::script_steps;
use crate::{ReportInput, Style};

/// The names and the values that occur in the run of a script.
struct ScriptWords<'a> {
    history: &'a History,
    nodes: &'a [NodeName],
}

impl ScriptWords<'_> {
    /// Rewords `Client client-Eve read X=null` as `Client Eve read X=nothing`.
    ///
    /// A history prefixes a client that has the name of a node, and calls a missing value `null`. Such a word stays as it is if the
    /// script also uses it, or its replacement, for something else.
    fn reword(&self, sentence: &str) -> String {
        let mut text = sentence.to_owned();
        for name in self.history.clients.iter().filter(|name| sentence.contains(name)) {
            if let Some(typed) = self.typed_name(name) {
                text = text.replace(&format!("lient {name}"), &format!("lient {typed}"));
                text = text.replace(name, &format!("client {typed}"));
            } else if name.eq_ignore_ascii_case("client") {
                text = text.replace(&format!("lient {name} "), "lient ");
            }
        }

        let is_taken =
            |word| self.has_in_data(word) || self.history.clients.iter().any(|name| name.contains(word));
        if text.contains("null") && !is_taken("null") && !is_taken("nothing") {
            // "No operation wrote nothing" would be a double negative.
            text =
                text.replace("no operation wrote null", "no operation cleared it").replace("null", "nothing");
        }
        text
    }

    /// Returns the script's name for a client that the history has prefixed.
    fn typed_name<'n>(&self, client: &'n str) -> Option<&'n str> {
        let is_node = |name: &&str| *name == "leader" || self.nodes.iter().any(|node| node.name == *name);
        client.strip_prefix("client-").filter(is_node).filter(|_| !self.has_in_data(client))
    }

    /// Returns whether a word occurs in the name of a node or a key, or in a value that is a string.
    fn has_in_data(&self, word: &str) -> bool {
        self.nodes.iter().any(|node| node.name.contains(word))
            || self.history.keys.iter().any(|key| key.contains(word))
            || self.history.records.iter().any(|record| format!("{record:?}").contains(word))
    }
}

impl Phrases<'_> {
    /// Like [`ReportInput::in_script_words`].
    pub(crate) fn in_script_words(&self, text: &str) -> String {
        if self.trace.script_steps.is_empty() {
            return text.to_owned();
        }
        ScriptWords { history: self.history, nodes: self.trace.names }.reword(text)
    }
}

impl ReportInput<'_> {
    /// Names clients and missing values as the run's script does. Without a script, returns the text unchanged.
    #[doc(hidden)]
    pub fn in_script_words(&self, text: &str) -> String {
        if script_steps(self.events).is_empty() {
            return text.to_owned();
        }
        ScriptWords { history: self.history, nodes: self.nodes }.reword(text)
    }

    /// Like [`Self::in_script_words`], but capitalizes a leading `client`.
    #[doc(hidden)]
    pub fn sentence_in_script_words(&self, sentence: &str) -> String {
        let text = self.in_script_words(sentence);
        text.strip_prefix("client ").map(|rest| format!("Client {rest}")).unwrap_or(text)
    }

    /// Rewords the sentence below a verdict with [`Self::sentence_in_script_words`].
    #[doc(hidden)]
    pub fn verdict_in_script_words(&self, verdict: &str, style: Style) -> String {
        let (title, lines) = verdict.split_once('\n').unwrap_or((verdict, ""));
        let sentence = lines.lines().map(str::trim).collect::<Vec<_>>().join(" ");
        match self.sentence_in_script_words(&sentence) {
            reworded if reworded == sentence => verdict.to_owned(),
            reworded => format!("{title}\n{}", paragraph("  ", &reworded, style)),
        }
    }
}
