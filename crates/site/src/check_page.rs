//! The page on which a visitor checks a history or opens a scenario. `check-page.ts` makes it work.

use anachron_history_check::check::{Guarantee, Model};

use super::layout::Content;
use super::markdown::escape_attribute;

/// The title and the text of each example.
const EXAMPLES: [(&str, &str); 7] = [
    ("Sequential", "P1: W(x)a\nP2: W(x)b\nP3: R(x)b R(x)a\nP4: R(x)b R(x)a"),
    ("Only causal", "P1: W(x)a\nP2: W(x)b\nP3: R(x)b R(x)a\nP4: R(x)a R(x)b"),
    ("Not causal", "P1: W(x)1\nP2: R(x)1 W(y)1\nP3: R(y)1 R(x)0"),
    (
        "With intervals",
        "# Start the last read at 3 to make this linearizable.\nP1: W(x)1 @0-10\nP2: R(x)1 @2-4\nP3: R(x)0 @6-8",
    ),
    ("Queue events", "A q.enq(x)\nB q.enq(y)\nA q:void\nB q:void\nA q.deq()\nA q:y"),
    ("CSV", "client,f,arg,ret,call,return\nA,write,1,,0,10\nA,write,2,,20,30\nB,read,,1,40,50"),
    (
        "JSON Lines",
        r#"{"client":"A","f":"write","arg":1,"call":0,"return":null}
{"client":"B","f":"read","ret":1,"call":20,"return":30}"#,
    ),
];

const FORMATS: &str = r#"<details id="formats"><summary>How to write a history</summary><dl>
<dt><code>P1: W(x)1 R(y)0</code></dt><dd>One process per line. P1 writes 1 to x, then reads 0 from y. Spacing is not read as time, so the
question is sequential consistency.</dd>
<dt><code>P1: W(x)1 @0-5 W(x)2 @7-?</code></dt><dd>With an interval on every operation, the question is linearizability. The second write never
returns.</dd>
<dt><code>C1: |--Wx1--|</code></dt><dd>In a drawing, the columns of the bars are the call and the return. You can also write <code>write x=1</code>.</dd>
<dt><code>A: q.enq(a) q.deq():a</code></dt><dd>Other objects have operations such as <code>push</code>, <code>pop</code>, <code>add</code>,
<code>contains</code>, <code>inc</code> and <code>cas</code>.</dd>
<dt><code>A q.enq(x)</code>, <code>A q:void</code></dt><dd>One invocation or response per line, in real-time order. You can also write
<code>q Enq(x) A</code> and <code>q Ok() A</code>.</dd>
<dt><code>initially 5</code></dt><dd>An optional first line. Otherwise, registers start with 0, or with <code>NIL</code> if a read returns that.</dd>
<dt><code>client,key,f,arg,ret,call,return</code></dt><dd>The columns of a table, and the fields of JSON Lines. Jepsen’s EDN and logs and
Porcupine’s data are read as they are, with or without gzip.</dd>
</dl></details>"#;

fn options(names: impl Iterator<Item = impl ToString>) -> String {
    names.map(|name| ["<option>", &name.to_string(), "</option>"].concat()).collect()
}

pub(super) fn check_page() -> Content {
    let models = options(Model::ALL.into_iter());
    let guarantees = options(Guarantee::standard());
    let examples = EXAMPLES
        .map(|(title, text)| {
            format!(
                "<button type=\"button\" class=\"button\" data-example=\"{}\">{title}</button>",
                escape_attribute(text)
            )
        })
        .concat();
    let body = format!(
        "<h1>Check a history</h1>\n<p class=\"intro\">Type a history as on a whiteboard, or drop a file in one of \
         <a href=\"#formats\">these formats</a>, to get the verdict and report of <code>anachron check</code>. A scenario opens in the playground. \
         Nothing leaves your browser.</p>\n\
         <form class=\"check\"><div class=\"examples\" role=\"group\" aria-label=\"Examples\">Examples: {examples}</div>\n\
         <label>Type or paste a history<textarea name=\"text\" rows=\"6\" wrap=\"off\" spellcheck=\"false\" autocapitalize=\"off\" \
         placeholder=\"P1: W(x)1&#10;P2: R(x)1 R(x)0\"></textarea></label>\n{FORMATS}\n\
         <label class=\"drop\">Or drop or choose a file<span data-limit></span><input type=\"file\" name=\"file\"></label>\n\
         <div class=\"settings\"><label>Model (--model)<select name=\"model\"><option value=\"\">infer it</option>{models}</select></label>\n\
         <label>Guarantee (--expect)<select name=\"expect\"><option value=\"\">default</option>{guarantees}</select></label>\n\
         <label>Initial value (--initial)<input name=\"initial\" placeholder=\"0, &quot;a&quot; or any\" autocapitalize=\"off\"></label>\n\
         <label>Failed CAS (--failed-cas)<select name=\"cas\"><option value=\"\">default</option><option>observed</option></select></label></div>\n\
         <label>Mapping (--names)<textarea name=\"mapping\" rows=\"2\" spellcheck=\"false\" autocapitalize=\"off\" \
         placeholder=\"client = worker, outcome = code, ok = 200\"></textarea></label>\n\
         <p class=\"actions\"><button class=\"button primary\">Check</button></p></form>\n\
         <noscript><p>This page needs JavaScript.</p></noscript>\n"
    );
    Content { title: "Check a history".to_owned(), body }
}
