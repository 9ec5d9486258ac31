//! Checks a file with the same pipeline as `anachron check`.
//!
//! ```text
//! {"do":"check","name":"h.edn","contents":"<base64>","model":"queue"}  ─▶  {"verdict":"pass","text":"…","figure":"…",…}
//! ```

use std::error::Error;
use std::io::{self, Read as _};
use std::num::NonZeroUsize;

use anachron::check::{Checker, FailedCas, Guarantee, Limits, Model, Style, Syntax, Verdict};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use flate2::read::MultiGzDecoder;
use serde::Deserialize;
use serde_json::json;

/// The page limits the time, by ending the worker.
const LIMITS: Limits = Limits { time: None, memory: 512 << 20, threads: NonZeroUsize::MIN };

/// The page labels its fields with the options of the command line.
const FLAGS: Syntax =
    Syntax::new(|setting, value| format!("{} {value}", setting.flag()).trim_end().to_owned());

/// The size of the largest history after decompression. `check-page.ts` has the same limit for the file itself.
const MAX_MEGABYTES: u64 = 20;

/// An empty setting is inferred, or has its default.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Request {
    #[serde(rename = "do")]
    action: String,
    name: String,
    contents: String,
    model: String,
    expect: String,
    /// A JSON value, or `any`.
    #[serde(rename = "initial_text")]
    initial: String,
    mapping: String,
    observes_failed_cas: bool,
}

/// Returns the response or an error for the user, or `None` if this is another kind of request.
pub(crate) fn handle_request(request: &[u8]) -> Option<Result<Vec<u8>, String>> {
    let request =
        serde_json::from_slice::<Request>(request).ok().filter(|request| request.action == "check")?;
    Some(check(&request).map_err(|error| error.to_string()))
}

fn checker(request: &Request) -> Result<Checker, Box<dyn Error>> {
    let mut checker = Checker::new().limits(LIMITS).syntax(FLAGS).certify(true);
    if !request.mapping.is_empty() {
        checker =
            checker.mapping(request.mapping.parse().map_err(|error| format!("invalid mapping: {error}"))?);
    }
    if !request.model.is_empty() {
        checker = checker.model(Model::from_name(&request.model).ok_or("unknown model")?);
    }
    if !request.expect.is_empty() {
        checker = checker.expect(Guarantee::from_name(&request.expect).ok_or("unknown guarantee")?);
    }
    if request.observes_failed_cas {
        checker = checker.failed_cas(FailedCas::Observed);
    }
    Ok(match &*request.initial {
        "" => checker,
        "any" => checker.any_initial(),
        text => {
            let json = serde_json::from_str(text)
                .map_err(|_| r#"the initial value must be `any` or JSON, such as 0 or "a""#)?;
            checker.initial(anachron_report::jsonl::value(&json)?)
        }
    })
}

/// Returns whether all members of a gzip file together exceed the limit. The checker reports any error in the file.
fn expands_beyond_limit(contents: &[u8]) -> bool {
    let limit = MAX_MEGABYTES * 1_000_000;
    let mut text = MultiGzDecoder::new(contents).take(limit + 1);
    io::copy(&mut text, &mut io::sink()).is_ok_and(|size| size > limit)
}

fn check(request: &Request) -> Result<Vec<u8>, Box<dyn Error>> {
    let contents = BASE64_STANDARD.decode(&request.contents)?;
    if expands_beyond_limit(&contents) {
        let advice = "Use anachron check on the command line instead.";
        return Err(format!("the history is larger than {MAX_MEGABYTES} MB. {advice}").into());
    }
    let report = checker(request)?.check_bytes(&contents)?.named(&request.name);
    if !request.expect.is_empty() {
        report.require_more_than_total()?;
    }
    let verdict = match report.verdict() {
        Verdict::Pass => "pass",
        Verdict::Violation => "violation",
        Verdict::Empty => "empty",
        _ => "undecided",
    };
    let mut figure = Vec::new();
    // A history without a verdict has no timeline.
    let figure = report.write_figure(&mut figure).ok().map(|()| String::from_utf8_lossy(&figure));
    let style = Style { width: 80, ..Style::default() };
    let unwrapped = report.text(Style { width: 1_000, ..style });
    let response = json!({
        "verdict": verdict,
        "heading": unwrapped.lines().next(),
        "text": report.text(style),
        "notes": report.notes(),
        "figure": figure,
    });
    Ok(serde_json::to_vec(&response)?)
}
