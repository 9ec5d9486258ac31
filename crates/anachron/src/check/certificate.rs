//! Verifies a certificate against a history as it was recorded.

use anachron_checker::normalize;
use anachron_history::format::observe_failed_cas;

use anachron_history::Parsed;

use super::{Certificate, Input, Verified, VerifyError};

/// Verifies that a certificate proves its verdict for a history, without the code that found the verdict.
///
/// ```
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
    if let Some(model) = anachron_history::format::raw::RawModel::of(reading.history()) {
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
