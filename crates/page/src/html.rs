//! Writes a report as a complete HTML file or as a fragment for a site page.
//!
//! Both contain a static fallback for browsers without JavaScript, and the compressed data. A complete file
//! also has the styles, the script and, if the report is editable, the WebAssembly module.

use std::io::{self, Write};

use anachron_report::{Style, Window, timeline};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use base64::write::EncoderWriter;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::Value as Json;

use crate::{Coverage, Page, data};

const SCRIPT: &str = include_str!("../web/dist/page.js");
/// A small script that decompresses and runs `SCRIPT`.
const LOADER: &str = include_str!("../web/dist/loader.js");
const STYLE: &str = include_str!("../web/dist/style.css");
/// The names and contents of the files that all pages of a site share. See also [`engine_script`].
pub const ASSETS: [(&str, &[u8]); 2] = [
    ("site.js", include_bytes!("../web/dist/site.js")),
    ("site.css", include_bytes!("../web/dist/site.css")),
];
/// The hashes for the content security policy, written by `web/build.mjs`.
const SCRIPT_DIGEST: &str = include_str!("../web/dist/page.js.sha256");
const LOADER_DIGEST: &str = include_str!("../web/dist/loader.js.sha256");
const STYLE_DIGEST: &str = include_str!("../web/dist/style.css.sha256");

/// The logo of reports and of the site, which shows three operations on a timeline.
pub const LOGO: &str = "<svg viewBox=\"0 0 24 24\" width=\"24\" height=\"24\" aria-hidden=\"true\">\
    <path d=\"M3 5h9\"/><path d=\"M7 12h9\"/><path d=\"M14 19h7\"/></svg>";

/// The gzipped WebAssembly module with the simulator and checker, built by `cargo xtask engine`.
const WASM_MODULE: &[u8] = include_bytes!("../engine/engine.bin");

/// The style of the fallback timeline: wide enough for most scenarios, and narrow enough for most screens.
const FALLBACK_STYLE: Style = Style { width: 110, ascii: false, colour: false };

/// Data above this size uses the fastest compression level, which is several times faster but gives a larger
/// file.
const LARGE_DATA_BYTES: usize = 1 << 19;

pub(crate) fn write(page: &Page<'_>, coverage: &[Coverage], out: &mut dyn Write) -> io::Result<()> {
    let data = data::report(page, coverage);
    let is_editable = !data["source"].is_null();
    write_document(
        page.display_title(),
        &data,
        is_editable,
        &|out| write_fallback(page, &data, "h1", out),
        out,
    )
}

pub(crate) fn write_document(
    title: &str,
    data: &Json,
    is_editable: bool,
    fallback: &dyn Fn(&mut dyn Write) -> io::Result<()>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let title = escape_html(title);
    // The WebAssembly module is compiled in a worker, which is started from a blob that the script contains.
    let [wasm_policy, worker_policy] =
        if is_editable { [" 'wasm-unsafe-eval'", " worker-src blob:;"] } else { [""; 2] };
    write!(
        out,
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; script-src 'sha256-{}' 'sha256-{}'{wasm_policy}; \
         style-src 'sha256-{}';{worker_policy} font-src data:; img-src data:; base-uri 'none'; form-action 'none'\">\n\
         <title>{title} · Anachron</title>\n<style>{STYLE}</style>\n\
         <header><b class=\"brand\">{LOGO}Anachron</b><span id=\"story\">{title}</span></header>\n<main id=\"page\">\n",
        LOADER_DIGEST.trim(),
        SCRIPT_DIGEST.trim(),
        STYLE_DIGEST.trim(),
    )?;
    fallback(out)?;
    write!(out, "</main>\n<script id=\"data\" type=\"text/plain\">")?;
    write_compressed(&serde_json::to_vec(data)?, out)?;
    write!(out, "</script>\n<script id=\"script\" type=\"text/plain\">")?;
    write_compressed(SCRIPT.as_bytes(), out)?;
    write!(out, "</script>\n<script>{LOADER}</script>\n")?;
    // Write the module last, so that the report can render while the module is still loading.
    if is_editable {
        let module = BASE64_STANDARD.encode(WASM_MODULE);
        writeln!(out, "<script id=\"engine\" type=\"text/plain\">{module}</script>")?;
    }
    writeln!(out, "</html>")
}

/// The approximate length of [`engine_script`], by which a page shows the progress of its download.
pub const ENGINE_SCRIPT_BYTES: usize = WASM_MODULE.len() / 3 * 4;

/// Returns the WebAssembly module as a script, for the pages of a site. Unlike `fetch`, a script tag also
/// works from `file:` URLs and in sandboxed frames.
#[must_use]
pub fn engine_script() -> Vec<u8> {
    format!("anachronEngine=\"{}\"\n", BASE64_STANDARD.encode(WASM_MODULE)).into_bytes()
}

/// Writes a report for embedding in a site page: the static fallback, and the data for the interactive
/// version.
pub(crate) fn write_figure(page: &Page<'_>, coverage: &[Coverage], out: &mut dyn Write) -> io::Result<()> {
    let data = data::report(page, coverage);
    write!(out, "<div class=\"run\">")?;
    write_fallback(page, &data, "h3", out)?;
    write!(out, "<script type=\"text/plain\">")?;
    write_compressed(&serde_json::to_vec(&data)?, out)?;
    writeln!(out, "</script></div>")
}

/// Returns the data of a complete HTML file.
///
/// # Errors
/// Fails if the file is not a report.
pub fn read_data(report: &[u8]) -> io::Result<Json> {
    let report = str::from_utf8(report).map_err(io::Error::other)?;
    let (_, rest) = report.split_once(r#"<script id="data" type="text/plain">"#).unwrap_or_default();
    let (encoded, _) = rest.split_once('<').unwrap_or_default();
    let compressed = BASE64_STANDARD.decode(encoded).map_err(io::Error::other)?;
    Ok(serde_json::from_str(&io::read_to_string(flate2::read::GzDecoder::new(&*compressed))?)?)
}

/// Compresses `bytes` with gzip and encodes them in base64.
fn write_compressed(bytes: &[u8], out: &mut dyn Write) -> io::Result<()> {
    let level = if bytes.len() > LARGE_DATA_BYTES { Compression::fast() } else { Compression::default() };
    let mut gzip = GzEncoder::new(EncoderWriter::new(out, &BASE64_STANDARD), level);
    gzip.write_all(bytes)?;
    gzip.finish()?.finish()?;
    Ok(())
}

/// Writes the explanation and a text timeline, for browsers without JavaScript.
fn write_fallback(page: &Page<'_>, data: &Json, heading: &str, out: &mut dyn Write) -> io::Result<()> {
    let index = if page.open < page.views.len() { page.open } else { 0 };
    let Some(view) = page.views.get(index) else { return Ok(()) };
    let data = &data["views"][index];
    if let Some(slide) = data["script"]["slide"].as_str() {
        let text = escape_html(data["text"].as_str().unwrap_or_default());
        return writeln!(out, "<div class=\"still\">{slide}<pre>{text}</pre></div>");
    }
    let input = &view.telling;
    let headline = match (&view.ruling, input.explanation) {
        (Some(property), _) => property.headline.clone(),
        (None, Some(_)) => input.headline().to_owned(),
        (None, None) => input.judgement.kind().to_string(),
    };
    let sentences =
        view.ruling.as_ref().map_or_else(|| input.sentences(), |property| property.sentences.clone());
    write!(out, "<div class=\"still\"><{heading}>{}</{heading}>\n<ol>", escape_html(&headline))?;
    for sentence in sentences {
        write!(out, "<li>{}</li>", escape_html(&sentence))?;
    }
    let window = match data["window"].as_array().filter(|_| data["failure"].is_object()) {
        Some(window) => Window::Between(window[0].as_i64().unwrap_or(0), window[1].as_i64().unwrap_or(0)),
        None => Window::Auto,
    };
    let text_timeline = timeline(&input.timeline_input(window, FALLBACK_STYLE));
    write!(out, "</ol>\n<pre>{}</pre>", escape_html(&text_timeline))?;
    if let Some(text) = data["text"].as_str().filter(|text| !text.is_empty()) {
        write!(out, "<pre>{}</pre>", escape_html(text))?;
    }
    if let Some(omitted) = data["omitted"].as_str().filter(|omitted| !omitted.is_empty()) {
        write!(out, "<p>{}</p>", escape_html(omitted))?;
    }
    writeln!(out, "</div>")
}

/// Escapes text for use in HTML content and attribute values.
pub(crate) fn escape_html(text: &str) -> String {
    let entities = [('&', "&amp;"), ('<', "&lt;"), ('>', "&gt;"), ('"', "&quot;"), ('\'', "&#39;")];
    entities.iter().fold(text.to_owned(), |text, &(character, entity)| text.replace(character, entity))
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    #[test]
    fn content_security_policy_hashes_match_the_bundle() {
        for (asset, hash) in [(SCRIPT, SCRIPT_DIGEST), (LOADER, LOADER_DIGEST), (STYLE, STYLE_DIGEST)] {
            assert_eq!(BASE64_STANDARD.encode(Sha256::digest(asset)), hash.trim());
        }
    }

    #[test]
    fn bundle_is_safe_to_inline() {
        assert!(!LOADER.contains("</script") && !LOADER.contains("<!--"));
        assert!(!STYLE.contains("</style"));
    }

    #[test]
    fn escapes_markup() {
        assert_eq!(
            escape_html("</script><img onerror='x'>"),
            "&lt;/script&gt;&lt;img onerror=&#39;x&#39;&gt;"
        );
    }
}
