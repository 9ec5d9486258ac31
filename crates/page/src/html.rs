//! The file itself: head, still picture for readers without JavaScript, packed data, script.

use std::io::{self, Write};

use anachron_report::{Style, Window, timeline};
use flate2::Compression;
use flate2::write::GzEncoder;

use crate::{Page, data};

const SCRIPT: &str = include_str!("../web/dist/page.js");
/// Unpacks and starts the script.
const LOADER: &str = include_str!("../web/dist/loader.js");
const STYLE: &str = include_str!("../web/dist/style.css");
/// What the pages of a site share, by name; and [`engine_script`].
pub const ASSETS: [(&str, &[u8]); 2] = [
    ("site.js", include_bytes!("../web/dist/site.js")),
    ("site.css", include_bytes!("../web/dist/site.css")),
];
/// The digests that the content policy names, as `web/build.mjs` writes them.
const SCRIPT_DIGEST: &str = include_str!("../web/dist/page.js.sha256");
const LOADER_DIGEST: &str = include_str!("../web/dist/loader.js.sha256");
const STYLE_DIGEST: &str = include_str!("../web/dist/style.css.sha256");

/// The simulator and the judge for the browser, gzipped: `cargo xtask engine` makes it.
const ENGINE: &[u8] = include_bytes!("../engine/engine.bin");

/// How the still picture looks: wide enough for most stories, narrow enough for most screens.
const STILL: Style = Style { width: 110, ascii: false, colour: false };

pub(crate) fn write(page: &Page<'_>, out: &mut impl Write) -> io::Result<()> {
    let title = escaped(page.shown_title());
    // The engine is compiled in a worker, which starts from a text within the script.
    let [compiles, works] =
        if page.source.is_some() { [" 'wasm-unsafe-eval'", " worker-src blob:;"] } else { [""; 2] };
    write!(
        out,
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width,initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; script-src 'sha256-{}' 'sha256-{}'{compiles}; \
         style-src 'sha256-{}';{works} font-src data:; base-uri 'none'; form-action 'none'\">\n\
         <title>{title} · Anachron</title>\n<style>{STYLE}</style>\n\
         <header><b>Anachron</b><span id=\"story\">{title}</span></header>\n<main id=\"page\">\n",
        LOADER_DIGEST.trim(),
        SCRIPT_DIGEST.trim(),
        STYLE_DIGEST.trim(),
    )?;
    still(page, "h1", out)?;
    write!(out, "</main>\n<script id=\"data\" type=\"text/plain\">")?;
    data(page, out)?;
    write!(out, "</script>\n<script id=\"script\" type=\"text/plain\">")?;
    packed(out, |gzip| gzip.write_all(SCRIPT.as_bytes()))?;
    write!(out, "</script>\n<script>{LOADER}</script>\n")?;
    // Last, so that the first picture is there before it.
    if page.source.is_some() {
        write!(out, "<script id=\"engine\" type=\"text/plain\">")?;
        let mut packed = Base64::new(&mut *out);
        packed.write_all(ENGINE)?;
        packed.finish()?;
        writeln!(out, "</script>")?;
    }
    writeln!(out, "</html>")
}

/// The engine for the pages of a site. It is a script, because browsers load scripts also where they fetch nothing: from disk,
/// and in frames that the page around them shuts in.
#[must_use]
pub fn engine_script() -> Vec<u8> {
    let mut script = b"anachronEngine=\"".to_vec();
    let mut packed = Base64::new(&mut script);
    packed.write_all(ENGINE).and_then(|()| packed.finish()).expect("a vector takes everything");
    script.extend_from_slice(b"\"\n");
    script
}

/// A run within a page of text: a still picture, and the data that the script makes a live one of.
pub(crate) fn figure(page: &Page<'_>, out: &mut impl Write) -> io::Result<()> {
    write!(out, "<div class=\"run\">")?;
    still(page, "h3", out)?;
    write!(out, "<script type=\"text/plain\">")?;
    data(page, out)?;
    writeln!(out, "</script></div>")
}

/// What the page's script reads.
fn data(page: &Page<'_>, out: &mut impl Write) -> io::Result<()> {
    packed(out, |gzip| Ok(serde_json::to_writer(gzip, &data::report(page))?))
}

/// Writes gzip in base64.
fn packed<W: Write>(
    out: &mut W,
    write: impl FnOnce(&mut GzEncoder<&mut Base64<&mut W>>) -> io::Result<()>,
) -> io::Result<()> {
    let mut letters = Base64::new(out);
    let mut gzip = GzEncoder::new(&mut letters, Compression::default());
    write(&mut gzip)?;
    gzip.finish()?;
    letters.finish()
}

/// The proof and a picture in text.
fn still(page: &Page<'_>, heading: &str, out: &mut impl Write) -> io::Result<()> {
    let Some(view) = page.views.get(page.open).or_else(|| page.views.first()) else { return Ok(()) };
    let telling = &view.telling;
    let headline = match (&view.ruling, telling.explanation) {
        (Some(ruling), _) => ruling.headline.clone(),
        (None, Some(_)) => telling.headline().to_owned(),
        (None, None) => telling.judgement.decision().to_string(),
    };
    let sentences =
        view.ruling.as_ref().map_or_else(|| telling.sentences(), |ruling| ruling.sentences.clone());
    write!(out, "<div class=\"still\"><{heading}>{}</{heading}>\n<ol>", escaped(&headline))?;
    for sentence in sentences {
        write!(out, "<li>{}</li>", escaped(&sentence))?;
    }
    let picture = timeline(&telling.picture(Window::Auto, STILL));
    writeln!(out, "</ol>\n<pre>{}</pre></div>", escaped(&picture))
}

/// Text that is only text wherever it stands.
fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            _ => out.push(c),
        }
    }
    out
}

/// Turns bytes into base64 on their way (RFC 4648, section 4).
struct Base64<W: Write> {
    out: W,
    /// Up to two bytes that wait for a third.
    waiting: Vec<u8>,
}

const LETTERS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

impl<W: Write> Base64<W> {
    fn new(out: W) -> Self {
        Self { out, waiting: Vec::new() }
    }

    fn finish(mut self) -> io::Result<()> {
        let rest = std::mem::take(&mut self.waiting);
        if rest.is_empty() {
            return Ok(());
        }
        let mut letters = encoded([rest[0], rest.get(1).copied().unwrap_or(0), 0]);
        letters[rest.len() + 1..].fill(b'=');
        self.out.write_all(&letters)
    }
}

fn encoded([a, b, c]: [u8; 3]) -> [u8; 4] {
    let bits = u32::from(a) << 16 | u32::from(b) << 8 | u32::from(c);
    [18, 12, 6, 0].map(|shift| LETTERS[(bits >> shift & 63) as usize])
}

impl<W: Write> Write for Base64<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.waiting.extend_from_slice(bytes);
        let whole = self.waiting.len() / 3 * 3;
        let letters: Vec<u8> = self.waiting[..whole]
            .chunks_exact(3)
            .flat_map(|three| encoded([three[0], three[1], three[2]]))
            .collect();
        self.out.write_all(&letters)?;
        self.waiting.drain(..whole);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base64_is_that_of_the_standard() {
        // RFC 4648, section 10.
        for (bytes, letters) in
            [("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foobar", "Zm9vYmFy")]
        {
            let mut out = Vec::new();
            let mut base64 = Base64::new(&mut out);
            for byte in bytes.bytes() {
                base64.write_all(&[byte]).expect("a vector takes everything");
            }
            base64.finish().expect("a vector takes everything");
            assert_eq!(String::from_utf8(out).expect("letters"), letters);
        }
    }

    #[test]
    fn the_bundle_can_stand_in_a_page() {
        assert!(!LOADER.contains("</script") && !LOADER.contains("<!--"));
        assert!(!STYLE.contains("</style"));
    }

    #[test]
    fn no_text_becomes_markup() {
        assert_eq!(escaped("</script><img onerror='x'>"), "&lt;/script&gt;&lt;img onerror=&#39;x&#39;&gt;");
    }
}
