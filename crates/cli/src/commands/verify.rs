//! `anachron verify`: a certificate re-checked against its history.
//!
//! The search has no part in this: orders and cores are replayed by [`proof`](anachron_checker::proof) alone.

use std::path::Path;

use anachron_checker::{Decision, fit};
use anachron_history::format::observe_failed_cas;
use anachron_report::number::count;
use anachron_report::{jsonl, text, verdict};

use super::check::read;
use super::paragraph;
use crate::args::VerifyArgs;
use crate::exit::{Exit, Failure, why};
use crate::interrupt::at_the_mercy_of;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::quoted_file;
use anachron_report::certificate::{Certificate, Proven};

/// Reads both files, re-checks, and says what was proven.
pub(crate) fn verify(args: &VerifyArgs, output: &mut Output) -> Result<Exit, Failure> {
    let style = output.style;
    if args.expect.is_some_and(|expected| expected.kind.is_some()) {
        return Err(Failure::usage(
            "`--expect` cannot name an anomaly, because a certificate records only the verdict",
        )
        .with_hint("use `--expect not-linearizable`"));
    }
    let name = quoted_file(&args.certificate, style);
    let certificate = load(&args.certificate, &name, output)?;
    let shown = quoted_file(&args.history, style);
    let mut parsed = read(&args.history, &shown, None, &args.reading, output)?;
    fit(&mut parsed.history, certificate.model());
    let progress = Progress::start(&format!("verifying {name}"), style);
    // Nothing here can be asked to stop, and nothing would be lost.
    let proven = at_the_mercy_of(|| {
        certificate.prove(&parsed.history).or_else(|why| {
            // It may have been made for the other way to read what failed.
            let is_other = observe_failed_cas(&mut parsed.history, &parsed.notes);
            if is_other { certificate.prove(&parsed.history) } else { Err(why) }
        })
    });
    drop(progress);

    let told = Told { args, certificate: &certificate, proven: &proven };
    output.text(&told.text(output))?;
    told.object(output)?;
    Ok(match &proven {
        Err(_) => Exit::Violation,
        Ok(Proven { open: Some(_), .. }) => match args.expect {
            Some(expected) if expected.decision == Decision::Undecided => Exit::Fine,
            _ => Exit::Undecided,
        },
        Ok(_) => match args.expect {
            Some(expected) if expected.decision != certificate.verdict() => Exit::Violation,
            _ => Exit::Fine,
        },
    })
}

fn load(path: &Path, name: &str, output: &mut Output) -> Result<Certificate, Failure> {
    let shown = path.display().to_string();
    let bytes = match at_the_mercy_of(|| std::fs::read(path)) {
        Ok(bytes) => bytes,
        Err(error) => {
            output.object(|| jsonl::error(&shown, None, &why(&error)))?;
            return Err(Failure::unreadable(path, &error));
        }
    };
    match Certificate::read(&bytes) {
        Ok(certificate) => Ok(certificate),
        Err(said) => {
            output.object(|| jsonl::error(&shown, None, &said))?;
            Err(Failure::usage(format!("{name}: {said}")))
        }
    }
}

/// What came out.
struct Told<'a> {
    args: &'a VerifyArgs,
    certificate: &'a Certificate,
    proven: &'a Result<Proven, String>,
}

impl Told<'_> {
    /// For people.
    fn text(&self, output: &Output) -> String {
        let style = output.style;
        let claim = self.certificate.verdict().to_string();
        let signs = if style.ascii { ["OK", "X"] } else { ["✓", "✗"] };
        let (head, reason) = match self.proven {
            Err(why) => (format!("{} certificate rejected: {claim}", signs[1]), why.clone()),
            Ok(Proven { open: Some(why), .. }) => {
                (format!("? certificate inconclusive: {claim}"), why.clone())
            }
            Ok(proven) => {
                let mut said = Vec::new();
                if proven.orders > 0 {
                    let objects = count(proven.orders as u64, "object");
                    said.push(format!("verified a linearization for {objects}"));
                }
                if let Some((name, operations)) = proven.cores.first() {
                    let of = if name.is_empty() {
                        String::new()
                    } else {
                        format!(" for {}", text::safe(name, style))
                    };
                    let cores = proven.cores.len() as u64 - 1;
                    let more = if cores > 0 {
                        format!(" and {}", count(cores, "other counterexample"))
                    } else {
                        String::new()
                    };
                    let operations = count(*operations as u64, "operation");
                    said.push(format!("verified a counterexample of {operations}{of}{more}"));
                }
                (format!("{} certificate verified: {claim}", signs[0]), said.join("; "))
            }
        };
        let foot = [
            format!("model {}", self.certificate.model()),
            count(self.certificate.objects() as u64, "object"),
            format!("certificate {}", quoted_file(&self.args.certificate, style)),
            format!("history {}", quoted_file(&self.args.history, style)),
        ];
        let reason = if reason.is_empty() { String::new() } else { paragraph("  ", &reason, style) };
        format!("{}\n{reason}{}", text::sentence(&head, style), verdict::footer(&foot, style))
    }

    /// For programs.
    fn object(&self, output: &mut Output) -> Result<(), Failure> {
        let (proven, orders, cores, why) = match self.proven {
            Err(why) => (Some(false), 0, 0, Some(why)),
            Ok(proven) => {
                let is_open = proven.open.is_some();
                ((!is_open).then_some(true), proven.orders, proven.cores.len(), proven.open.as_ref())
            }
        };
        output.object(|| {
            jsonl::certified(&jsonl::Certified {
                file: &self.args.certificate.display().to_string(),
                history: &self.args.history.display().to_string(),
                model: self.certificate.model().name(),
                verdict: self.certificate.verdict().name(),
                proven,
                orders,
                cores,
                why: why.map(String::as_str),
            })
        })?;
        Ok(())
    }
}
