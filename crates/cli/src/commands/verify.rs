//! `anachron verify`: verifies a certificate against its history.

use std::path::Path;

use anachron::check::{Certificate, Checker, FailedCas, VerdictKind, Verified, VerifyError};
use anachron_report::number::count;
use anachron_report::text::paragraph;
use anachron_report::verdict::footer;
use anachron_report::{Style, jsonl, text};
use serde_json::json;

use super::check::read_history;
use crate::args::VerifyArgs;
use crate::exit::{CliError, Exit, describe_io_error};
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::quote_path;

const ASSUMES_OBSERVED: &str = "the certificate was made with `--failed-cas observed`: it assumes that each `cas` that \
    failed without a reason found a different value";

/// Reads both files, verifies the certificate and prints the result.
pub(crate) fn verify(args: &VerifyArgs, output: &mut Output) -> Result<Exit, CliError> {
    let style = output.style;
    if args.expect.is_some_and(|expected| expected.kind.is_some()) {
        return Err(CliError::usage(
            "`--expect` cannot name an anomaly, because a certificate records only the verdict",
        )
        .with_hint("use `--expect not-linearizable`"));
    }
    let name = quote_path(&args.certificate, style);
    let certificate = load(&args.certificate, &name, output)?;
    let checker = Checker::new()
        .read_options(args.input.options(args.input.input_format.format()))
        .model(certificate.model());
    let input = read_history(&args.history, None, checker.input_options(), output)?;
    let is_total = input.is_bank() && certificate.verdict() == VerdictKind::Linearizable;
    if is_total && args.expect.is_some() {
        return Err(CliError::usage("this certificate can prove only that the bank's total is constant")
            .with_hint("omit `--expect`"));
    }
    let progress = Progress::start(&format!("verifying {name}"), style);
    // The verifier does not poll for interrupts, and has no partial result to lose.
    let result = exit_on_signal(|| anachron::check::verify(&certificate, input));
    drop(progress);

    let (claim, expected) = (certificate.verdict(), args.expect.map(|expected| expected.verdict));
    let (sign, status, is_valid, verified, exit) = match &result {
        Ok(verified) => {
            let exit = if expected.is_none_or(|expected| expected == claim) {
                Exit::Success
            } else {
                Exit::Violation
            };
            (style.verdict(true), "verified", Some(true), Some(verified), exit)
        }
        Err(VerifyError::Inconclusive { verified, .. }) => {
            let exit = if expected == Some(VerdictKind::Undecided) { Exit::Success } else { Exit::Undecided };
            ("?", "inconclusive", None, Some(verified), exit)
        }
        Err(VerifyError::Rejected(_)) => {
            (style.verdict(false), "rejected", Some(false), None, Exit::Violation)
        }
    };
    let reason = result.as_ref().map_or_else(ToString::to_string, |verified| describe(verified, style));
    // Only a verified claim is a verdict.
    let conclusion = if result.is_ok() && is_total {
        "constant total".to_owned()
    } else if result.is_ok() || claim == VerdictKind::Undecided {
        claim.to_string()
    } else {
        format!("the claimed verdict, `{claim}`, could not be verified")
    };
    output.line(&text::sanitize(&format!("{sign} certificate {status}: {conclusion}"), style))?;
    if !reason.is_empty() {
        output.text(&paragraph("  ", &reason, style))?;
    }
    let assumes_observed = verified.is_some_and(|verified| verified.assumes_failed_cas_observed);
    if assumes_observed {
        output.text(&paragraph("  ", ASSUMES_OBSERVED, style))?;
    }
    let failed_cas = if assumes_observed { FailedCas::Observed } else { args.input.failed_cas };
    let details = [
        format!("model {}", certificate.model()),
        describe_initial(&certificate),
        count(certificate.objects() as u64, "object"),
        format!("certificate {name}"),
        format!("history {}", quote_path(&args.history, style)),
    ];
    output.text(&footer(&details, style))?;
    output.json_line(|| {
        let record = jsonl::VerificationRecord {
            file: &args.certificate.display().to_string(),
            history: &args.history.display().to_string(),
            model: certificate.model().name(),
            verdict: if is_total { "constant-total" } else { claim.name() },
            proven: is_valid,
            orders: verified.map_or(0, |verified| verified.linearizations),
            cores: verified.map_or(0, |verified| verified.counterexamples.len()),
            why: result.is_err().then_some(&reason),
        };
        json_line(&record, &certificate, failed_cas)
    })?;
    Ok(exit)
}

fn load(path: &Path, name: &str, output: &mut Output) -> Result<Certificate, CliError> {
    let (message, cli_error) =
        match exit_on_signal(|| std::fs::read(path)).map(|bytes| Certificate::read(&bytes)) {
            Ok(Ok(certificate)) => return Ok(certificate),
            Ok(Err(message)) => (message.clone(), CliError::usage(format!("{name}: {message}"))),
            Err(error) => (describe_io_error(path, &error), CliError::unreadable(path, &error)),
        };
    output.json_line(|| jsonl::error(&path.display().to_string(), None, &message))?;
    Err(cli_error)
}

/// Formats a `certified` record, adding fields for the assumptions under which the verdict holds.
fn json_line(
    record: &jsonl::VerificationRecord<'_>,
    certificate: &Certificate,
    failed_cas: FailedCas,
) -> String {
    let mut fields: serde_json::Value =
        serde_json::from_str(&jsonl::certified(record)).expect("a record is JSON");
    let options = certificate.options();
    fields["initial"] = jsonl::json_value(&options.initial);
    fields["any_initial"] = json!(options.any_initial);
    fields["failed_cas"] = json!(failed_cas.name());
    jsonl::line("certified", fields)
}

/// Names the initial value that the certificate assumes, unless it is the model's default.
fn describe_initial(certificate: &Certificate) -> String {
    let options = certificate.options();
    if options.any_initial {
        "initial any".to_owned()
    } else if options.initial == options.model.default_initial() {
        String::new()
    } else {
        format!("initial {}", jsonl::json_value(&options.initial))
    }
}

/// Summarizes the evidence that was verified.
fn describe(verified: &Verified, style: Style) -> String {
    let mut clauses = Vec::new();
    if verified.linearizations > 0 {
        clauses.push(format!(
            "verified a linearization for {}",
            count(verified.linearizations as u64, "object")
        ));
    }
    if let Some(((name, operations), others)) = verified.counterexamples.split_first() {
        let object =
            if name.is_empty() { String::new() } else { format!(" for {}", text::escape(name, style)) };
        let more = match others.len() as u64 {
            0 => String::new(),
            others => format!(" and {}", count(others, "other counterexample")),
        };
        clauses.push(format!(
            "verified a counterexample of {}{object}{more}",
            count(*operations as u64, "operation")
        ));
    }
    clauses.join("; ")
}
