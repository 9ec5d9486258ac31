//! The page on which a visitor runs a script of steps. `crates/page/web/src/script/editor.ts` fills it in.

use super::layout::Content;

const BODY: &str =
    "<div data-script><h1>Run a script</h1>\n<noscript><p>This page needs JavaScript.</p></noscript></div>\n";

pub(super) fn script_page() -> Content {
    Content { title: "Run a script".to_owned(), body: BODY.to_owned() }
}
