//! Yields the records of a JSON file.
//!
//! Objects may be one per line, elements of one array, or concatenated and pretty-printed as by `jq`:
//!
//! ```text
//! {"client":0,…}        [{"client":0,…},        {
//! {"client":1,…}         {"client":1,…}]          "client": 0,
//! ```
//!
//! One object per line is assumed unless the first line shows otherwise, because that layout confines a
//! syntax error to its line. An unclosed object at the end of the file is treated as truncated and ignored.

use std::borrow::Cow;
use std::ops::Range;

use anachron_syntax::error::{ParseResult, RawError, count_newlines};
use anachron_syntax::json::Json;
use anachron_syntax::node::{Data, Node, OPEN_DEPTH, Row, read_children};
use anachron_vocabulary::Value;

use super::ignored::{WRAPPER, names_history};
use super::json_steps::StepReader;
use super::source::Visit;
use super::{Naming, Note};

/// How the objects are laid out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Layout {
    Lines,
    Array,
    /// Concatenated objects, each of which may span several lines.
    Concatenated,
}

impl Layout {
    /// Detects the layout and prepares the text for [`Json`], which does not treat a newline as whitespace.
    /// If objects may span lines, newlines are replaced with carriage returns, which preserves all offsets.
    pub(super) fn detect(text: &str) -> (Self, Cow<'_, str>) {
        let start = text.trim_start();
        let first_line = start.lines().next().unwrap_or_default().trim_end();
        let layout = if start.starts_with('[') {
            Self::Array
        } else if !text.contains('\n') && first_line.contains('\r') {
            // Classic Mac OS line endings.
            Self::Concatenated
        } else if first_line.starts_with('{')
            && first_line.ends_with(['{', '[', ',', ':'])
            && is_unclosed(first_line)
        {
            Self::Concatenated
        } else {
            return (Self::Lines, Cow::Borrowed(text));
        };
        (layout, Cow::Owned(text.replace('\n', "\r")))
    }
}

/// A JSON file, and the places of its records.
pub(super) struct JsonFile<'a> {
    original: &'a str,
    text: Cow<'a, str>,
    layout: Layout,
    /// The ranges that hold records, each with its client if there are several.
    pub(super) arrays: Vec<(Range<usize>, Option<String>)>,
    /// The paths of the fields that stand beside the records.
    others: Vec<String>,
    accepts_arrays: bool,
}

impl<'a> JsonFile<'a> {
    /// Finds the records, which may be inside a wrapper such as `{"model":"register","history":[…]}`.
    pub(super) fn new(original: &'a str, naming: &Naming) -> ParseResult<Self> {
        let accepts_arrays = naming.is_positional();
        let after_bracket = original.trim_start().strip_prefix('[').map(str::trim_start);
        let path = naming.operations_path();
        let (mut layout, text) = match after_bracket {
            Some(rest) if accepts_arrays && !rest.starts_with(['[', '{']) => (Layout::Lines, original.into()),
            _ if path.is_some() => (Layout::Array, original.replace('\n', "\r").into()),
            _ => Layout::detect(original),
        };
        let mut search = Search::default();
        let start = text.len() - text.trim_start().len();
        let mut json = Json::new(&text, start);
        if let Some(path) = path {
            let root = Node::new(start, Data::List(read_children(&mut json, 0)?));
            if let Some(length) = text[json.at..].find(|c: char| !c.is_whitespace()) {
                return Err(RawError::expected(
                    json.at + length,
                    "the end of the file after the object that holds the operations",
                ));
            }
            if !search.descend(root, path, WRAPPER, None)? {
                return Err(
                    RawError::expected(start, format!("an array of operations in `{path}`")).found("none")
                );
            }
        } else if json.peek() == Some(b'{')
            && let Ok(members) = read_children(&mut json, 0)
            && text[json.at..].trim().is_empty()
        {
            let has_objects =
                |node: &Node<'_>| node.is_list() && node.source[1..].trim_start().starts_with('{');
            if let Some(array) = members.iter().find(|node| has_objects(node) && names_history(&node.name)) {
                let name = array.name.clone();
                search.descend(Node::new(start, Data::Map(members)), &name, WRAPPER, None)?;
                layout = Layout::Array;
            } else if members.len() > 1 && members.iter().all(has_objects) {
                return Err(RawError::expected(start, "an operation")
                    .found("several arrays")
                    .note("if each array holds one client's operations, pass `--names 'operations=*'`"));
            }
        }
        let Search { mut arrays, others } = search;
        if arrays.is_empty() {
            arrays.push((0..text.len(), None));
        }
        Ok(Self { original, text, layout, arrays, others, accepts_arrays })
    }

    /// Returns a further block of this file, if it has one object per line.
    pub(super) fn continued<'b>(&self, block: &'b str) -> Option<JsonFile<'b>> {
        (self.layout == Layout::Lines).then(|| JsonFile {
            original: block,
            text: block.into(),
            layout: Layout::Lines,
            arrays: vec![(0..block.len(), None)],
            others: Vec::new(),
            accepts_arrays: self.accepts_arrays,
        })
    }

    /// Lets objects span lines.
    pub(super) fn join_lines(&mut self) {
        if self.layout == Layout::Lines {
            self.text = self.text.replace('\n', "\r").into();
            self.layout = Layout::Concatenated;
        }
    }

    /// Visits every record, and returns notes on what was left out.
    pub(super) fn for_each(&self, owner: Option<&str>, visit: Visit<'_>) -> ParseResult<Vec<Note>> {
        let mut row = Row { text: &self.text, ..Row::default() };
        let mut steps = StepReader::default();
        let mut notes = Vec::from_iter((!self.others.is_empty()).then(|| Note::NotRead(self.others.clone())));
        for (range, client) in &self.arrays {
            let objects = Objects {
                accepts_arrays: self.accepts_arrays,
                ..Objects::new(&self.text, range.clone(), self.layout)
            };
            let is_idle = client.is_some() && self.text[range.clone()][1..].trim_start() == "]";
            row.owner = client.as_deref().or(owner);
            let read = |json: &mut _| {
                read_row(json, &mut row, &mut steps)?;
                visit(&mut row)?;
                json.at = row.resume_at;
                Ok(())
            };
            if !is_idle && for_each(objects, read)? {
                notes.push(Note::LastLineCut { line: count_newlines(self.original.trim_end()) + 1 });
            }
        }
        Ok(notes)
    }
}

/// What has been found along the path to the operations.
#[derive(Default)]
struct Search {
    arrays: Vec<(Range<usize>, Option<String>)>,
    others: Vec<String>,
}

impl Search {
    /// Follows `path` from `node`, whose own path is `prefix`, and returns whether it leads to an array. A `*` stands for each
    /// member or element, whose name or position is then the client.
    fn descend(
        &mut self,
        mut node: Node<'_>,
        path: &str,
        prefix: &str,
        client: Option<&str>,
    ) -> ParseResult<bool> {
        if path.is_empty() {
            self.arrays.extend(
                node.is_list().then(|| (node.at..node.at + node.source.len(), client.map(str::to_owned))),
            );
            return Ok(node.is_list());
        }
        node.open(1)?;
        let count = self.arrays.len();
        for (index, child) in node.children().iter().enumerate() {
            let name = if child.name.is_empty() { format!("[{index}]") } else { child.name.to_string() };
            let rest = path
                .strip_prefix(&name)
                .or(path.strip_prefix('*'))
                .filter(|rest| rest.is_empty() || rest.starts_with(['.', '[']));
            let own = (path.starts_with('*') && node.children().len() > 1).then(|| {
                client.map_or_else(String::new, |outer| format!("{outer}.")) + name.trim_matches(['[', ']'])
            });
            let is_found = match rest {
                Some(rest) => self.descend(
                    child.clone(),
                    rest.trim_start_matches('.'),
                    &format!("{prefix}{name}."),
                    own.as_deref().or(client),
                )?,
                None => false,
            };
            self.others.extend((!is_found).then(|| format!("{prefix}{name}")));
        }
        Ok(self.arrays.len() > count)
    }
}

/// Consumes an object or an array into `row`.
#[inline]
pub(super) fn read_row<'a>(
    json: &mut Json<'a>,
    row: &mut Row<'a>,
    steps: &mut StepReader,
) -> ParseResult<()> {
    row.at = json.at;
    row.is_list = json.peek() == Some(b'[');
    row.members.clear();
    if row.is_list {
        row.members = read_children(json, 0)?;
    } else {
        json.members(|name_at, name, json| {
            let at = json.at;
            let data = if json.peek() == Some(b'[') {
                read_array(json, &name, row, steps)?
            } else {
                Data::read(json, OPEN_DEPTH)?
            };
            row.members.push(Node { name, name_at, at, source: json.text_since(at), data });
            Ok(())
        })?;
    }
    row.end = json.at - 1;
    row.resume_at = json.at;
    Ok(())
}

/// Consumes an array. An argument or a result is parsed at once, which saves a second pass over it.
fn read_array<'a>(
    json: &mut Json<'a>,
    name: &str,
    row: &Row<'a>,
    steps: &mut StepReader,
) -> ParseResult<Data<'a>> {
    let start = json.at;
    let parsed = match name {
        "arg" if row.get("f").and_then(Node::text) == Some("txn") => steps.steps(json).map(Data::Steps),
        "arg" | "ret" | "value" => steps.results(json).map(|values| Data::Json(Some(Value::List(values)))),
        _ => return Data::read(json, 0),
    };
    parsed.or_else(|_| {
        json.at = start;
        Data::read(json, 0)
    })
}

/// Calls `visit` at the start of each object. Returns whether the last one was truncated.
#[inline]
fn for_each<'a>(
    mut objects: Objects<'a>,
    mut visit: impl FnMut(&mut Json<'a>) -> ParseResult<()>,
) -> ParseResult<bool> {
    let mut has_objects = false;
    loop {
        let start = objects.json.at;
        match objects
            .next()
            .and_then(|has_next| if has_next { visit(&mut objects.json).map(|()| true) } else { Ok(false) })
        {
            Ok(true) => has_objects = true,
            Ok(false) => return Ok(false),
            // A killed test can leave a partial object at the end.
            Err(error) if has_objects && objects.is_truncated(start, &error) => return Ok(true),
            Err(error) => return Err(error),
        }
    }
}

/// A cursor over the top-level objects.
struct Objects<'a> {
    /// The parser, which is positioned at an object after [`Self::next`]. The caller must consume that
    /// object.
    json: Json<'a>,
    text: &'a str,
    layout: Layout,
    count: usize,
    accepts_arrays: bool,
}

impl<'a> Objects<'a> {
    fn new(text: &'a str, range: Range<usize>, layout: Layout) -> Self {
        let text = &text[..range.end];
        Self { json: Json::new(text, range.start), text, layout, count: 0, accepts_arrays: false }
    }

    /// Advances to the next object. Returns `false` at the end of the input.
    #[inline]
    fn next(&mut self) -> ParseResult<bool> {
        self.json.skip_space();
        let has_next = match self.layout {
            Layout::Lines => self.next_line()?,
            Layout::Array => self.next_element()?,
            Layout::Concatenated => self.json.peek().is_some(),
        };
        if has_next
            && self.json.peek() != Some(b'{')
            && !(self.accepts_arrays && self.json.peek() == Some(b'['))
        {
            return Err(RawError::expected(self.json.at, "a JSON object"));
        }
        self.count += 1;
        Ok(has_next)
    }

    #[inline]
    fn next_line(&mut self) -> ParseResult<bool> {
        if self.count > 0 && !matches!(self.json.peek(), None | Some(b'\n')) {
            return Err(
                RawError::expected(self.json.at, "the end of the line").note("write one object per line")
            );
        }
        while self.json.peek() == Some(b'\n') {
            self.json.at += 1;
            self.json.skip_space();
        }
        Ok(self.json.peek().is_some())
    }

    fn next_element(&mut self) -> ParseResult<bool> {
        let (expected, separator) = if self.count == 0 { ("`[`", b'[') } else { ("`,` or `]`", b',') };
        if self.json.peek() == Some(b']') && self.count > 0 {
            self.json.at += 1;
            self.json.skip_space();
            return match self.json.peek() {
                None => Ok(false),
                Some(_) => Err(RawError::expected(self.json.at, "the end of the file after the closing `]`")),
            };
        }
        self.json.expect_byte(separator, expected)?;
        self.json.skip_space();
        Ok(true)
    }

    /// Returns whether `error` is due to truncation: the file ends inside the object at `start`, or before
    /// the enclosing array is closed.
    fn is_truncated(&self, start: usize, error: &RawError) -> bool {
        let rest = self.text[start..].trim();
        if self.layout == Layout::Lines && (rest.contains('\n') || !rest.starts_with('{')) {
            return false;
        }
        // An object that lacks its closing brace in the middle of the file also appears to extend to the end.
        // In that case, more objects follow the position of the error.
        let unread = self.text.get(error.at()..).unwrap_or_default();
        let is_open_string = unread.starts_with('"') && Json::new(unread, 0).string("a string").is_err();
        let has_more = self.layout != Layout::Lines && !is_open_string && unread.contains(['{', '}']);
        !has_more && is_unclosed(rest)
    }
}

/// Returns whether `text` ends before its first array or object is closed.
pub(super) fn is_unclosed(text: &str) -> bool {
    let (mut depth, mut in_string, mut is_escaped) = (0_usize, false, false);
    for byte in text.bytes() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if in_string => is_escaped = true,
            b'"' => in_string = !in_string,
            // A string cannot span lines, so this is a syntax error rather than a truncation.
            b'\r' if in_string => return false,
            _ if in_string => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' if depth <= 1 => return false,
            b'}' | b']' => depth -= 1,
            _ => {}
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first field name of each object, concatenated, and whether the file was truncated.
    fn objects(text: &str) -> Result<(String, bool), String> {
        let (layout, prepared) = Layout::detect(text);
        let mut names = String::new();
        let truncated = for_each(Objects::new(&prepared, 0..text.len(), layout), |json| {
            let start = json.at;
            json.skip()?;
            names.extend(text[start..].split('"').nth(1));
            Ok(())
        });
        let truncated = truncated.map_err(|error| error.locate(text).to_string())?;
        Ok((names, truncated))
    }

    #[test]
    fn all_layouts_yield_the_same_objects() {
        for text in [
            "{\"a\":1}\n\n {\"b\":2}\r\n{\"c\":3}",
            "[{\"a\":1}, {\"b\":2},\n{\"c\":3}]\n",
            "[\n  {\n    \"a\": 1\n  },\n  {\"b\":2},{\"c\":[\n]}\n]",
            "{\n  \"a\": 1\n}\n{\"b\":2} {\n\"c\":3}",
            "{\"a\":1}\r{\"b\":2}\r{\"c\":3}\r",
        ] {
            assert_eq!(objects(text), Ok(("abc".to_owned(), false)), "{text}");
        }
    }

    #[test]
    fn unwraps_history_from_wrapper_object() {
        let text = r#"{"model":"register","tags":[1],"history":[{"a":1},{"b":2}],"seed":7}"#;
        let records = |text| JsonFile::new(text, &Naming::default()).expect("a file").arrays[0].0.clone();
        assert_eq!(&text[records(text)], r#"[{"a":1},{"b":2}]"#);
        for text in [r#"{"f":"read"}"#, r#"{"history":[1]}"#, "{\"history\":[{}]}\n{}", r#"{"history":[{}"#] {
            assert_eq!(records(text), 0..text.len(), "{text}");
        }
    }

    #[test]
    fn distinguishes_truncation_from_syntax_errors() {
        for text in [
            "{\"a\":1}\n{\"b\":\"}",
            "{\"a\":1}\n{\"b\":{}\n",
            "[{\"a\":1},{\"b\":1",
            "[{\"a\":1},",
            "[{\"a\":1},{\"b\":{},\"c\":\"{x} y",
            "[{\"a\":1}\n",
            "{\n\"a\":1}\n{\"b\":\n1",
        ] {
            assert_eq!(objects(text), Ok(("a".to_owned(), true)), "{text}");
        }
        for (text, expected) in [
            ("{\"a\":1}\n{\"b\":1\n{\"c\":1}", "line 2"),
            ("{\"a\":1} {\"b\":1}", "the end of the line"),
            ("[{\"a\":1} {\"b\":1}]", "expected `,` or `]`"),
            ("{\n\"a\":1}\n{\"b\":1\n{\"c\":1}\n", "line 4"),
            ("[{\"a\":1},\n{\"b\":1,\n{\"c\":1},\n", "line 3"),
            ("[{\"a\":1}] 5", "the end of the file"),
            ("[{\"a\":1},]", "a JSON object"),
            ("[{\"a\":1},{\"b\" 1}]", "expected `:`"),
        ] {
            let error = objects(text).expect_err(expected);
            assert!(error.contains(expected), "{error}");
        }
    }
}
