//! The file format of certificates: a verdict with the evidence for it, as one JSON object.
//!
//! [`FORMAT`] describes the fields. With a certificate and its history, anyone can confirm a verdict without trusting the
//! checker; [`anachron_checker::certificate`] does the verification.
//!
//! A 128-bit hash of the operations, written as native JSON Lines, ties the certificate to its history in any file format. The
//! hash catches mistakes and is not cryptographic. That is sufficient, since all evidence is verified against
//! the given history.
//!
//! A certificate omits what cannot be verified: the algorithm, the explanation, and whether a counterexample is minimal.

use std::io::{self, Write};

use anachron_checker::certificate::{Claim, Evidence, Verified, VerifyError};
use anachron_checker::{
    CheckOptions, Counterexample, CounterexampleOperation, HistoryVerdict, Linearization, Model,
    OperationForm, Start, VerdictKind,
};
use anachron_history::History;
use anachron_trace::Fingerprint;
use anachron_vocabulary::{OperationId, Value};
use serde_json::{Value as Json, json};

use crate::digest::digest;
use crate::jsonl;

/// The version of the format.
const VERSION: u64 = 1;

/// A description of the format.
pub const FORMAT: &str = "\
A certificate is a JSON object with these fields:
  v           format version, 1
  kind        \"certificate\"
  model       data type of the objects: \"register\", \"queue\", ...
  initial     initial value of every object
  any_initial true if the initial values are unknown
  operations  number of operations in the history
  history     hash of the history's operations, as 32 hexadecimal digits
  verdict     \"linearizable\", \"not-linearizable\" or \"undecided\"
  objects     one entry per object:
    key       object name, or \"\" if there is only one object
    verdict   as above
    order     if linearizable: a linearization, as zero-based indices of
              operations in the history
    core      if not linearizable: the counterexample. Each operation has an
              `id` (its index) and `kept`, which is \"as-it-was\" (unchanged),
              \"as-write\" (the value that it observed is ignored) or
              \"as-unknown\" (it may or may not have taken effect)
    start     the counterexample's starting state: \"initial\" (the initial state),
              \"any\" (any state) or \"with-others\" (the initial state, with the
              omitted operations of the history also taken into account)
    initial   with `any_initial`: the initial value that the linearization or
              counterexample assumes
    others    with `any_initial` and a counterexample: `initial`, `core` and
              `start` for every additional initial value that is relevant
An undecided object has no `order` or `core`, and cannot be verified.";

/// A verdict with its evidence, and a hash that identifies its history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Certificate {
    claim: Claim,
    operations: u64,
    history_hash: Fingerprint,
}

/// The result of [`Certificate::verify_partial`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct VerificationSummary {
    /// The number of objects with a valid linearization.
    pub orders: usize,
    /// The name of each object with a valid counterexample, and the number of operations in it.
    pub cores: Vec<(String, usize)>,
    /// Why the certificate is inconclusive, if it is.
    pub open: Option<String>,
}

impl Certificate {
    /// Creates the certificate for a verdict.
    pub fn new(history: &History, options: &CheckOptions, verdict: &HistoryVerdict) -> Self {
        let claim = Claim::new(history, options, verdict);
        Self { claim, operations: history.records.len() as u64, history_hash: digest(history) }
    }

    /// Returns the model that the history was checked against.
    pub fn model(&self) -> Model {
        self.claim.options.model
    }

    /// Returns the model and the initial state.
    pub fn options(&self) -> &CheckOptions {
        &self.claim.options
    }

    /// Returns the verdict that the certificate claims.
    pub fn verdict(&self) -> VerdictKind {
        self.claim.verdict
    }

    /// Returns whether the certificate was made for this history.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn is_for(&self, history: &History) -> bool {
        self.history_hash == digest(history)
    }

    /// Returns the number of objects.
    pub fn objects(&self) -> usize {
        self.claim.objects.len()
    }

    /// Writes the certificate as one JSON object, with each entry of `objects` on its own line.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write(&self, out: &mut impl Write) -> io::Result<()> {
        let mut head = json!({
            "v": VERSION,
            "kind": "certificate",
            "model": self.claim.options.model.name(),
            "initial": jsonl::json_value(&self.claim.options.initial),
            "operations": self.operations,
            "history": self.history_hash.to_string(),
            "verdict": self.claim.verdict.name(),
        });
        if self.claim.options.any_initial {
            head["any_initial"] = json!(true);
        }
        let head = head.to_string();
        writeln!(out, "{},\"objects\":[", head.strip_suffix('}').expect("an object ends with a brace"))?;
        for (number, (key, evidence)) in self.claim.objects.iter().enumerate() {
            let comma = if number + 1 < self.claim.objects.len() { "," } else { "" };
            writeln!(out, "{}{comma}", object_to_json(key, evidence))?;
        }
        out.write_all(b"]}\n")
    }

    /// Parses a certificate.
    ///
    /// # Errors
    /// Fails if the bytes are not a certificate in a supported version.
    pub fn read(bytes: &[u8]) -> Result<Self, String> {
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
        let json: Json = serde_json::from_slice(bytes).map_err(|error| format!("invalid JSON: {error}"))?;
        if json["kind"] != "certificate" {
            return Err("not a certificate: missing `\"kind\":\"certificate\"`".to_owned());
        }
        let version = json.get("v").ok_or("missing field `v`")?;
        if *version != VERSION {
            return Err(format!(
                "unsupported certificate version {version} (this build reads version {VERSION})"
            ));
        }
        let model = string_field(&json, "model")?;
        let model = Model::from_name(model).ok_or_else(|| format!("unknown model {model:?}"))?;
        let initial = json.get("initial").ok_or("missing field `initial`")?;
        let digest = string_field(&json, "history")?;
        let objects = json["objects"].as_array().ok_or("field `objects` is missing or is not an array")?;
        let options = CheckOptions::new(model).initial(parse_value(initial, "initial")?);
        Ok(Self {
            operations: json["operations"]
                .as_u64()
                .ok_or("field `operations` is missing or is not a non-negative integer")?,
            history_hash: digest.parse().map_err(|_| format!("invalid history hash {digest:?}"))?,
            claim: Claim {
                options: if json["any_initial"] == true { options.any_initial() } else { options },
                verdict: parse_verdict(&json)?,
                objects: objects.iter().map(object_from_json).collect::<Result<_, _>>()?,
            },
        })
    }

    /// Verifies the certificate against a history that has been normalized for its model.
    ///
    /// # Errors
    /// Fails if the certificate is for another history or does not prove its verdict.
    pub fn verify(&self, history: &History) -> Result<Verified, VerifyError> {
        if history.records.len() as u64 != self.operations || digest(history) != self.history_hash {
            return Err(VerifyError::Rejected("the certificate is for a different history".to_owned()));
        }
        self.claim.verify(history)
    }

    /// Like [`verify`](Self::verify), but returns `Ok` for an inconclusive certificate.
    ///
    /// # Errors
    /// Fails if the certificate is invalid or is for a different history.
    pub fn verify_partial(&self, history: &History) -> Result<VerificationSummary, String> {
        let (verified, inconclusive) = match self.verify(history) {
            Ok(verified) => (verified, None),
            Err(VerifyError::Inconclusive { reason, verified }) => (verified, Some(reason)),
            Err(VerifyError::Rejected(reason)) => return Err(reason),
        };
        Ok(VerificationSummary {
            orders: verified.linearizations,
            cores: verified.counterexamples,
            open: inconclusive,
        })
    }
}

const KEPT_NAMES: [(OperationForm, &str); 3] = [
    (OperationForm::AsItWas, "as-it-was"),
    (OperationForm::AsWrite, "as-write"),
    (OperationForm::AsUnknown, "as-unknown"),
];
/// The names of the starting states. The first name listed for a state is the one that is written, and every
/// name is accepted when reading: `amid` is an alias that appears in certificates from the first release.
const START_NAMES: [(Start, &str); 4] = [
    (Start::Initial, "initial"),
    (Start::Any, "any"),
    (Start::WithOthers, "with-others"),
    (Start::WithOthers, "amid"),
];

/// Returns a value's first name in a table.
fn name_of<T: Copy + PartialEq>(names: &[(T, &'static str)], wanted: T) -> &'static str {
    names
        .iter()
        .find(|(variant, _)| *variant == wanted)
        .map(|(_, name)| *name)
        .expect("every value has a name")
}

fn from_name<T: Copy>(names: &[(T, &'static str)], wanted: &str) -> Option<T> {
    names.iter().find(|(_, name)| *name == wanted).map(|(variant, _)| *variant)
}

fn object_to_json(key: &str, evidence: &Evidence) -> Json {
    match evidence {
        Evidence::Linearization(Linearization(order), initial) => {
            let order: Vec<u32> = order.iter().map(|id| id.0).collect();
            let mut object =
                json!({ "key": key, "verdict": VerdictKind::Linearizable.name(), "order": order });
            if let Some(initial) = initial {
                object["initial"] = jsonl::json_value(initial);
            }
            object
        }
        Evidence::Counterexamples(counterexamples) => {
            let operation_to_json = |entry: &CounterexampleOperation| json!({ "id": entry.id.0, "kept": name_of(&KEPT_NAMES, entry.kept) });
            let counterexample_to_json = |(initial, counterexample): &(Option<Value>, Counterexample)| {
                let operations: Vec<Json> = counterexample.operations.iter().map(operation_to_json).collect();
                let mut object =
                    json!({ "core": operations, "start": name_of(&START_NAMES, counterexample.start) });
                if let Some(initial) = initial {
                    object["initial"] = jsonl::json_value(initial);
                }
                object
            };
            let mut object = counterexample_to_json(&counterexamples[0]);
            object["key"] = json!(key);
            object["verdict"] = json!(VerdictKind::NotLinearizable.name());
            if counterexamples.len() > 1 {
                object["others"] = counterexamples[1..].iter().map(counterexample_to_json).collect();
            }
            object
        }
        Evidence::Undecided => json!({ "key": key, "verdict": VerdictKind::Undecided.name() }),
    }
}

fn object_from_json(json: &Json) -> Result<(String, Evidence), String> {
    let key = string_field(json, "key")?.to_owned();
    let parse_id = |json: &Json| {
        let index = json.as_u64().and_then(|index| u32::try_from(index).ok());
        index.map(OperationId).ok_or_else(|| format!("object {key:?}: invalid operation index {json}"))
    };
    let list = |json: &Json, field: &str| {
        json[field]
            .as_array()
            .cloned()
            .ok_or_else(|| format!("object {key:?}: field `{field}` is missing or is not an array"))
    };
    let initial =
        |json: &Json| json.get("initial").map(|initial| parse_value(initial, "initial")).transpose();
    let evidence = match parse_verdict(json)? {
        VerdictKind::Linearizable => {
            let order = Linearization(list(json, "order")?.iter().map(parse_id).collect::<Result<_, _>>()?);
            Evidence::Linearization(order, initial(json)?)
        }
        VerdictKind::NotLinearizable => {
            let parse_operation = |json: &Json| {
                let form = string_field(json, "kept")?;
                let kept = from_name(&KEPT_NAMES, form)
                    .ok_or_else(|| format!("object {key:?}: unknown `kept` value {form:?}"))?;
                Ok(CounterexampleOperation { id: parse_id(&json["id"])?, kept })
            };
            let parse_counterexample = |json: &Json| {
                let start = string_field(json, "start")?;
                let counterexample = Counterexample {
                    operations: list(json, "core")?
                        .iter()
                        .map(parse_operation)
                        .collect::<Result<_, String>>()?,
                    start: from_name(&START_NAMES, start)
                        .ok_or_else(|| format!("object {key:?}: unknown `start` value {start:?}"))?,
                    ..Counterexample::default()
                };
                Ok((initial(json)?, counterexample))
            };
            let others = if json.get("others").is_some() { list(json, "others")? } else { Vec::new() };
            Evidence::Counterexamples(
                std::iter::once(json)
                    .chain(&others)
                    .map(parse_counterexample)
                    .collect::<Result<_, String>>()?,
            )
        }
        VerdictKind::Undecided => Evidence::Undecided,
    };
    Ok((key, evidence))
}

/// Converts a value as the history parser does.
fn parse_value(json: &Json, field: &str) -> Result<Value, String> {
    jsonl::value(json).map_err(|error| format!("`{field}`: {error}"))
}

fn string_field<'j>(json: &'j Json, field: &str) -> Result<&'j str, String> {
    json[field].as_str().ok_or_else(|| format!("field `{field}` is missing or is not a string"))
}

fn parse_verdict(json: &Json) -> Result<VerdictKind, String> {
    let claimed = string_field(json, "verdict")?;
    [VerdictKind::Linearizable, VerdictKind::NotLinearizable, VerdictKind::Undecided]
        .into_iter()
        .find(|kind| kind.name() == claimed)
        .ok_or_else(|| format!("unknown verdict {claimed:?}"))
}

#[cfg(test)]
mod tests;
