//! `anachron verify`: verifies a certificate against its history.

use std::path::Path;

use anachron::check::{
    Certificate, CertificateReport, Checker, Expected, FailedCas, Syntax, Verified, VerifyError,
};
use anachron_report::number::count;
use anachron_report::text::paragraph;
use anachron_report::verdict::footer;
use anachron_report::{Style, jsonl, text};
use serde_json::json;

use super::check::read_history;
use super::check::refusal::{Refusal, print_note_records};
use crate::args::VerifyArgs;
use crate::exit::{CliError, Exit, describe_io_error};
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::progress::Progress;
use crate::source::quote_path;

/// Names the command in a hint, because a certificate is for one verdict, and only `check` can reach another.
const FLAGS_OF_CHECK: Syntax =
    Syntax::new(|setting, value| format!("check {} {value}", setting.flag()).trim_end().to_owned());

/// Reads both files, verifies the certificate and prints the result.
pub(crate) fn verify(args: &VerifyArgs, output: &mut Output) -> Result<Exit, CliError> {
    if args.expect.is_some_and(|expected| expected.kind.is_some()) {
        return Err(CliError::usage(
            "`--expect` cannot name an anomaly, because a certificate records only the verdict",
        )
        .with_hint("use `--expect not-linearizable`"));
    }
    match load_and_verify(args, output.style) {
        Ok((certificate, report)) => print(&certificate, &report, args, output)?,
        Err(refusal) => drop(refusal.report(&args.history, output)?),
    }
    output.finish(None)
}

fn load_and_verify(args: &VerifyArgs, style: Style) -> Result<(Certificate, CertificateReport), Refusal> {
    let name = quote_path(&args.certificate, style);
    let certificate = load(&args.certificate, &name)?;
    let mut checker =
        Checker::new().read_options(args.input.options()).model(certificate.model()).syntax(FLAGS_OF_CHECK);
    if let Some(expected) = args.expect {
        checker = checker.expected(Expected::Verdict(expected.verdict, None));
    }
    let input = read_history(&args.history, None, checker.input_options(), style)?;

    let _progress = Progress::start(&format!("verifying {name}"), style);
    // The verifier does not poll for interrupts, and has no partial result to lose.
    let report = exit_on_signal(|| {
        checker.check_certificate(&certificate, input, &args.history.display().to_string())
    });
    Ok((certificate, report.map_err(|error| CliError::usage(error.to_string()))?))
}

fn print(
    certificate: &Certificate,
    report: &CertificateReport,
    args: &VerifyArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let (style, subject) = (output.style, output.add(report.account.clone()));
    let (is_valid, verified) = match &report.result {
        Ok(verified) => (Some(true), Some(verified)),
        Err(VerifyError::Inconclusive { verified, .. }) => (None, Some(verified)),
        Err(VerifyError::Rejected(_)) => (Some(false), None),
    };
    let reason =
        report.result.as_ref().map_or_else(ToString::to_string, |verified| describe(verified, style));
    output.line(&text::sanitize(&report.account.headline(style), style))?;
    if !reason.is_empty() {
        output.text(&paragraph("  ", &reason, style))?;
    }
    let details = [
        format!("model {}", certificate.model()),
        describe_initial(certificate),
        count(certificate.objects() as u64, "object"),
        format!("certificate {}", quote_path(&args.certificate, style)),
        format!("history {}", quote_path(&args.history, style)),
    ];
    output.text(&footer(&details, style))?;

    let file = args.history.display().to_string();
    print_note_records(&file, &report.notes, output)?;
    let assumes_observed = verified.is_some_and(|verified| verified.assumes_failed_cas_observed);
    let failed_cas = if assumes_observed { FailedCas::Observed } else { args.input.failed_cas };
    let record = jsonl::VerificationRecord {
        file: &args.certificate.display().to_string(),
        history: &file,
        model: certificate.model().name(),
        verdict: if report.is_total { "constant-total" } else { certificate.verdict().name() },
        proven: is_valid,
        orders: verified.map_or(0, |verified| verified.linearizations),
        cores: verified.map_or(0, |verified| verified.counterexamples.len()),
        why: report.result.is_err().then_some(&reason),
    };
    output.json_result(Some(subject), || json_line(&record, certificate, failed_cas));
    Ok(())
}

fn load(path: &Path, name: &str) -> Result<Certificate, Refusal> {
    let (message, error) = match exit_on_signal(|| anachron::check::read_input(Some(path)))
        .map(|bytes| Certificate::read(&bytes))
    {
        Ok(Ok(certificate)) => return Ok(certificate),
        Ok(Err(message)) => (message.clone(), CliError::usage(format!("{name}: {message}"))),
        Err(error) => (describe_io_error(path, &error), CliError::unreadable(path, &error)),
    };
    Err(Refusal::new(error, jsonl::error(&path.display().to_string(), None, &message)))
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
