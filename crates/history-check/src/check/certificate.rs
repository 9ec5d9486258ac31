//! Verifies a certificate against a history as it was recorded.

use anachron_checker::normalize;
use anachron_formats::{Parsed, observe_failed_cas};
use anachron_report::notice::{Account, Failure, Notice, Shown};
use anachron_vocabulary::Diagnostic;

use super::account::{history_account, reader_notices, verdict_notice};
use super::ambiguity::Readings;
use super::dependence::Dependence;
use super::ignored::IgnoredFields;
use super::{Certificate, Checker, Error, Input, Verdict, VerdictKind, Verified, VerifyError};
use crate::stream::memory::can_copy;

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
    /// another verdict. Only the notices depend on those checks.
    ///
    /// # Errors
    /// Fails if a verdict is [expected](Self::expected) that the certificate cannot prove.
    pub fn check_certificate(
        &self,
        certificate: &Certificate,
        mut input: Input,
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
        let doubts = self.with_settings_of(certificate, &input).find_dependence(claim, &mut input);
        let result = verify_either_reading(certificate, input);
        // Only a verified claim is a verdict.
        let (verdict, mut dependence) =
            if result.is_ok() { (claim.into(), doubts) } else { (Verdict::Undecided, Dependence::default()) };
        if let Ok(verified) | Err(VerifyError::Inconclusive { verified, .. }) = &result
            && verified.assumes_failed_cas_observed
        {
            dependence.add_observed_cas();
        }

        let conclusion = if is_total { "constant total".to_owned() } else { claim.to_string() };
        let (summary, stated_result) =
            self.conclude(&result, claim, &(conclusion + &dependence.qualification()));
        let mut notices = Vec::from_iter(stated_result);
        notices.extend(reader_notices(&notes, verdict));
        notices.extend(IgnoredFields::from_notes(&notes).notice().map(|notice| notice.shown(Shown::Always)));
        notices.extend(dependence.notices);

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

    fn find_dependence(&self, claim: VerdictKind, input: &mut Input) -> Dependence {
        let readings = Readings::take(input);
        let mut dependence =
            if claim == VerdictKind::Linearizable { self.find_doubts(input) } else { Dependence::default() };
        let is_room = || can_copy(input.history(), self.limits.memory);
        readings.compare(self, claim.into(), is_room, &mut dependence);
        dependence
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
/// let report = Checker::new().check_str(r#"{"client": 0, "operation": "read", "result": 7, "call": 0, "return": 1}"#)?;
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
    // A certificate may number events by their rank or by their `:index`, and may be about the versions of registers.
    let mut parsed = if reading.has_other_views() {
        let mut numbered = reading.clone();
        numbered.number_events();
        let is_for = |parsed: &Parsed| {
            let mut observed = parsed.history.clone();
            certificate.is_for(&observed)
                || observe_failed_cas(&mut observed, &parsed.notes) && certificate.is_for(&observed)
        };
        numbered
            .version_counters()
            .into_iter()
            .chain([numbered.parsed])
            .find(is_for)
            .unwrap_or(reading.parsed)
    } else {
        reading.parsed
    };
    match certificate.verify(&parsed.history) {
        // The certificate does not record how failed compare-and-sets were interpreted.
        Err(VerifyError::Rejected(_)) if observe_failed_cas(&mut parsed.history, &parsed.notes) => {
            let mut result = certificate.verify(&parsed.history);
            if let Ok(verified) | Err(VerifyError::Inconclusive { verified, .. }) = &mut result {
                verified.assumes_failed_cas_observed = true;
            }
            result
        }
        result => result,
    }
}

/// Like [`verify`], but also accepts a pass of the [literal](super::ReadOptions::literal) reading, which a stored certificate
/// may be about. That reading only adds constraints, so its pass is sound, whereas its violation may be a false alarm.
fn verify_either_reading(certificate: &Certificate, input: Input) -> Result<Verified, VerifyError> {
    let source = input.1.clone();
    match verify(certificate, input) {
        Err(error @ VerifyError::Rejected(_)) if certificate.verdict() == VerdictKind::Linearizable => {
            let literal = source.and_then(|source| source.read(&source.options.literal()).ok());
            literal.and_then(|input| verify(certificate, input).ok()).ok_or(error)
        }
        result => result,
    }
}
