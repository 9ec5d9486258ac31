//! Verifies a certificate against a history as it was recorded.

use std::time::Duration;

use anachron_checker::normalize;
use anachron_formats::Parsed;
use anachron_report::notice::{Account, Failure, Notice, Shown};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Diagnostic, Value};

use super::account::{history_account, reader_notices, verdict_notice};
use super::ambiguity::other_inputs;
use super::ignored::IgnoredFields;
use super::report::Conclusion;
use super::{
    Certificate, Checker, Error, Input, Pace, Report, Verdict, VerdictKind, Verified, VerifyError,
    client_order,
};

/// The time for a check that only looks for failed compare-and-sets and equal timestamps that matter. A certificate must not wait
/// for a hard search.
const DOUBT_BUDGET: Duration = Duration::from_secs(5);

/// The result of [`Checker::check_certificate`].
#[derive(Debug)]
#[must_use]
#[non_exhaustive]
pub struct CertificateReport {
    /// The result of [`verify`].
    pub result: Result<Verified, VerifyError>,
    /// Whether the certificate claims only that a bank's total is constant.
    pub is_total: bool,
    /// The reader's [notes](Input::notes).
    pub notes: Vec<String>,
    /// The result and its notices. The only subject is the history.
    pub account: Account,
}

impl Checker {
    /// Verifies a certificate as `anachron verify` does. `file` identifies the history.
    ///
    /// A certificate is about one reading of the file. So in addition to [`verify`], this checks whether another reading has
    /// another verdict.
    ///
    /// # Errors
    /// Fails if a verdict is [expected](Self::expected) that the certificate cannot prove, or if the readings disagree.
    pub fn check_certificate(
        &self,
        certificate: &Certificate,
        input: Input,
        file: &str,
    ) -> Result<CertificateReport, Error> {
        let claim = certificate.verdict();
        let is_total = input.is_bank() && claim == VerdictKind::Linearizable;
        if is_total && self.expected.is_some() {
            let message =
                Diagnostic::new("this certificate can prove only that the bank's total is constant")
                    .with_hint("omit `--expect`");
            return Err(Error::Guarantee(message));
        }

        let (notes, note_texts) = (input.0.parsed.notes.clone(), input.notes());
        let is_truncated = input.0.parsed.facts.is_truncated;
        let second_check = self.with_settings_of(certificate, &input).check_doubts(claim, &input);
        let mut result = verify_any_reading(certificate, input);
        let mut caveats = Vec::new();
        match second_check.filter(|_| result.is_ok()) {
            Some(Err(error @ Error::Ambiguous(_))) => return Err(error),
            Some(Ok(report))
                if claim == VerdictKind::Linearizable && report.verdict() == Verdict::Violation =>
            {
                let reason = "the linearization reverses operations of a client that have equal timestamps";
                result = Err(VerifyError::Rejected(reason.to_owned()));
            }
            Some(Ok(report)) => caveats.extend(report.failed_cas_caveat),
            _ => {}
        }
        if let Ok(verified) | Err(VerifyError::Inconclusive { verified, .. }) = &result
            && verified.assumes_failed_cas_observed
        {
            let text = "the certificate was made with `--failed-cas observed`: it assumes that each `cas` that failed without a \
                        reason found a different value";
            caveats.push(Notice::note("failed-cas", text));
        }

        let conclusion = if is_total { "constant total".to_owned() } else { claim.to_string() };
        let (summary, stated_result) = self.conclude(&result, claim, &conclusion);
        let mut notices = Vec::from_iter(stated_result);
        if is_truncated && result.is_ok() && claim == VerdictKind::Linearizable {
            notices.push(Notice::failure(Failure::Undecided, "undecided", Conclusion::truncated().reason));
        }
        notices.extend(reader_notices(&notes));
        notices.extend(IgnoredFields::from_notes(&notes).notice().map(|notice| notice.shown(Shown::Always)));
        notices.extend(caveats);

        let mut account = history_account(file, &summary, notices);
        account.strict = self.read_options.strict.then_some(Failure::Invalid);
        Ok(CertificateReport { result, is_total, notes: note_texts, account })
    }

    /// Returns a checker with the certificate's model and initial value. It leaves them to inference if that gives the same,
    /// because another reading of the file may imply others.
    fn with_settings_of(&self, certificate: &Certificate, input: &Input) -> Self {
        let (options, parsed) = (certificate.options(), &input.0.parsed);
        let mut checker = self.clone();
        checker.model = None;
        if checker.resolve_model(parsed).ok() != Some(options.model) {
            checker.model = Some(options.model);
        }
        let implied = parsed.initial_hint.clone().unwrap_or_else(|| options.model.default_initial());
        if options.any_initial {
            checker.any_initial()
        } else if options.initial == implied || !options.model.has_initial() {
            checker
        } else {
            checker.initial(options.initial.clone())
        }
    }

    /// Checks the history, if the `claim` may depend on an ambiguous field, a failed compare-and-set or equal timestamps.
    fn check_doubts(self, claim: VerdictKind, input: &Input) -> Option<Result<Report, Error>> {
        let checker = self.only_verdict().pace(Pace::Brief);
        if !input.0.ambiguities.open.is_empty() {
            return Some(checker.check_input(input.clone()));
        }
        let parsed = &input.0.parsed;
        let has_doubts = !parsed.facts.failed_cas.is_empty() || client_order::may_be_hidden(parsed);
        (claim == VerdictKind::Linearizable && has_doubts)
            .then(|| checker.budget(DOUBT_BUDGET).check_input(Input(input.0.clone(), None)))
    }

    /// Returns the headline of a verification without its mark, and the notice that states it.
    fn conclude(
        &self,
        result: &Result<Verified, VerifyError>,
        claim: VerdictKind,
        conclusion: &str,
    ) -> (String, Option<Notice>) {
        let unproven = match claim {
            VerdictKind::Undecided => claim.to_string(),
            _ => format!("the claimed verdict, `{claim}`, could not be verified"),
        };
        let (summary, verdict, expected) = match result {
            // Without an expectation, a proof of any verdict is a success.
            Ok(_) if self.expected.is_none() => return (format!("certificate verified: {conclusion}"), None),
            Ok(_) => (format!("certificate verified: {conclusion}"), claim.into(), self.expected),
            Err(VerifyError::Inconclusive { .. }) => {
                (format!("certificate inconclusive: {unproven}"), Verdict::Undecided, self.expected)
            }
            Err(VerifyError::Rejected(_)) => {
                (format!("certificate rejected: {unproven}"), Verdict::Violation, None)
            }
        };
        let notice =
            verdict_notice(expected, verdict, None, &summary).map(|notice| notice.shown(Shown::InResult));
        (notice.as_ref().map_or(summary, |notice| notice.text.clone()), notice)
    }
}

/// Verifies that a certificate proves its verdict for a history, without the code that found the verdict.
///
/// ```
/// # use anachron_history_check as anachron;
/// use anachron::check::{Checker, Input, VerdictKind, verify};
///
/// let report = Checker::new().check_str(r#"{"client": 0, "f": "read", "ret": 7, "call": 0, "return": 1}"#)?;
/// let certificate = report.certificate().unwrap();
/// assert_eq!(certificate.verdict(), VerdictKind::NotLinearizable);
/// let verified = verify(&certificate, Input::new(report.history().clone())?)?;
/// assert_eq!(verified.counterexamples.len(), 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// `Ok` confirms [`Certificate::verdict`], which may be a violation, for the model and initial value in the certificate.
/// A certificate that was made with [`FailedCas::Observed`](super::FailedCas::Observed) also verifies against an input that
/// was read without that option. The result then has [`Verified::assumes_failed_cas_observed`] set.
///
/// # Errors
/// Fails if the certificate is wrong, is for another history, or is inconclusive.
pub fn verify(certificate: &Certificate, input: Input) -> Result<Verified, VerifyError> {
    let Input(mut reading, _) = input;
    if let Some(model) = anachron_formats::raw::raw_model(reading.history()) {
        return Err(VerifyError::Rejected(format!("the `{}` model has no certificates", model.name())));
    }
    normalize(&mut reading.parsed.history, certificate.model());
    let is_for = |parsed: &Parsed| {
        certificate.is_for(&parsed.history)
            || !parsed.facts.failed_cas.is_empty() && {
                let mut observed = parsed.clone();
                observed.observe_failed_cas() && certificate.is_for(&observed.history)
            }
    };
    // A certificate may number events by their rank or by their `:index`, may be about the versions of registers, and may have finer
    // timestamps for one client.
    let has_ties =
        certificate.verdict() == VerdictKind::NotLinearizable && client_order::may_be_hidden(&reading.parsed);
    let mut parsed = if (has_ties || reading.has_other_views()) && !is_for(&reading.parsed) {
        let mut numbered = reading.clone();
        numbered.number_events();
        let clients: SortedSet<_> =
            reading.history().records.iter().filter(|_| has_ties).map(|record| record.client).collect();
        let separated = clients.into_iter().map(|client| {
            let mut parsed = numbered.parsed.clone();
            client_order::separate(&mut parsed, client);
            parsed
        });
        let mut views =
            numbered.version_counters().into_iter().chain([numbered.parsed.clone()]).chain(separated);
        views.find(is_for).unwrap_or(reading.parsed)
    } else {
        reading.parsed
    };
    match certificate.verify(&parsed.history) {
        // The certificate does not record how failed compare-and-sets were interpreted.
        Err(VerifyError::Rejected(_)) if parsed.observe_failed_cas() => {
            let mut result = certificate.verify(&parsed.history);
            if let Ok(verified) | Err(VerifyError::Inconclusive { verified, .. }) = &mut result {
                verified.assumes_failed_cas_observed = true;
            }
            result
        }
        result => result,
    }
}

/// Like [`verify`], but the certificate may be about another reading of an ambiguous field, or about the
/// [literal](super::ReadOptions::literal) reading, as a stored one may be. That reading only adds constraints, so its pass is sound. Its
/// violation may be a false alarm, unless the objects start with the zero.
fn verify_any_reading(certificate: &Certificate, input: Input) -> Result<Verified, VerifyError> {
    let starts_with_zero = [Value::from(0), Value::from("")].contains(&certificate.options().initial);
    let source =
        input.1.clone().filter(|_| certificate.verdict() == VerdictKind::Linearizable || starts_with_zero);
    let others = other_inputs(&input);
    match verify(certificate, input) {
        Err(error @ VerifyError::Rejected(_)) => {
            let literal = source.into_iter().filter_map(|source| source.read(&source.options.literal()).ok());
            others.chain(literal).find_map(|input| verify(certificate, input).ok()).ok_or(error)
        }
        result => result,
    }
}
