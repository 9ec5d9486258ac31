//! A certificate: a verdict in a file, with all that proves it.
//!
//! Why it exists: who distrusts the judge, or gets a verdict from somebody else, needs nothing but the history, this file
//! and [`proof`](anachron_checker::proof), which replays operations and never searches.
//!
//! One JSON object; [`FORMAT`] is its description, which `anachron verify --help` prints. `verdict` is a claim like all
//! else: it is proven by *one order for every object* of the history, or by *one core*, and by nothing less. An
//! object that was not decided stands there without a proof; then so does the whole, unless another object has a core.
//!
//! The digest ties the certificate to its history: a 128-bit hash of the operations as native JSON Lines, so that it is the
//! same whatever file they were read from. It guards against mistakes, not against an adversary; nor does it need
//! to, since everything in the certificate is checked against the very history that is at hand.
//!
//! Left out on purpose: whether a core is minimal, how a verdict was found, and explanations: nobody could re-check them.

use std::io::{self, Write};

use anachron_checker::proof::{Flaw, Verifier};
use anachron_checker::{
    CheckOptions, Core, CoreOperation, Decision, Judgement, Kept, Model, Order, PartVerdict, Start, Verdict,
    partition,
};
use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_trace::Fingerprint;
use anachron_vocabulary::{Key, OperationId, Value};
use serde_json::{Value as Json, json};

use crate::digest::digest;
use crate::jsonl;

/// The version of the format.
const VERSION: u64 = 1;

/// The format, for people.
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
    start     what the counterexample assumes: \"initial\" (the initial state),
              \"any\" (any state) or \"with-others\" (each omitted operation may
              take effect any number of times between its call and its return)
    initial   with `any_initial`: the initial value that the linearization or
              counterexample assumes
    others    with `any_initial` and a counterexample: `initial`, `core` and
              `start` for each other relevant initial value
An undecided object has no `order` or `core`, and cannot be verified.";

/// A verdict, and what proves it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Certificate {
    options: CheckOptions,
    operations: u64,
    history: Fingerprint,
    verdict: Decision,
    objects: Vec<(String, Proof)>,
}

/// What proves the verdict on an object.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Proof {
    Order {
        order: Order,
        /// Where the object may hold any value at first: this one.
        initial: Option<Value>,
    },
    /// One core; where the object may hold any value at first, one for each that makes a difference.
    Cores(Vec<(Option<Value>, Core)>),
    Nothing,
}

/// What a certificate was found to prove.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Proven {
    /// Objects whose order was re-checked.
    pub orders: usize,
    /// Objects whose core was re-checked, and the number of operations in it.
    pub cores: Vec<(String, usize)>,
    /// Why it proves less than a verdict, if it does.
    pub open: Option<String>,
}

impl Certificate {
    /// The certificate of a judgement.
    pub fn new(history: &History, options: &CheckOptions, judgement: &Judgement) -> Self {
        let proof = |part: &PartVerdict| {
            let initial = part.initial.as_ref().map(|found| found.value.clone());
            match &part.verdict {
                Verdict::Linearizable(order) => Proof::Order { order: order.clone(), initial },
                Verdict::NotLinearizable(core) => {
                    let others = part.initial.iter().flat_map(|found| &found.others);
                    let others = others.map(|(value, core)| (Some(value.clone()), core.clone()));
                    Proof::Cores(std::iter::once((initial, core.clone())).chain(others).collect())
                }
                Verdict::Undecided(_) => Proof::Nothing,
            }
        };
        let parts = judgement.parts.iter();
        Self {
            options: options.clone(),
            operations: history.records.len() as u64,
            history: digest(history),
            verdict: judgement.decision(),
            objects: parts.map(|part| (history.key_name(part.key).to_owned(), proof(part))).collect(),
        }
    }

    /// The model that the history was judged against.
    pub fn model(&self) -> Model {
        self.options.model
    }

    /// What the history was judged against: the model, and what its objects hold at first.
    pub fn options(&self) -> &CheckOptions {
        &self.options
    }

    /// The verdict that is claimed.
    pub fn verdict(&self) -> Decision {
        self.verdict
    }

    /// How many objects it speaks of.
    pub fn objects(&self) -> usize {
        self.objects.len()
    }

    /// Writes it, an object a line.
    ///
    /// # Errors
    /// Those of the writer.
    pub fn write(&self, out: &mut impl Write) -> io::Result<()> {
        let mut head = json!({
            "v": VERSION,
            "kind": "certificate",
            "model": self.options.model.name(),
            "initial": jsonl::json_value(&self.options.initial),
            "operations": self.operations,
            "history": self.history.to_string(),
            "verdict": self.verdict.name(),
        });
        if self.options.any_initial {
            head["any_initial"] = json!(true);
        }
        let head = head.to_string();
        writeln!(out, "{},\"objects\":[", head.strip_suffix('}').expect("an object ends with a brace"))?;
        for (number, (key, proof)) in self.objects.iter().enumerate() {
            let comma = if number + 1 < self.objects.len() { "," } else { "" };
            writeln!(out, "{}{comma}", object(key, proof))?;
        }
        out.write_all(b"]}\n")
    }

    /// Reads it.
    ///
    /// # Errors
    /// Why this is no certificate.
    pub fn read(bytes: &[u8]) -> Result<Self, String> {
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
        let json: Json = serde_json::from_slice(bytes).map_err(|error| format!("invalid JSON: {error}"))?;
        if json["kind"] != "certificate" {
            return Err("not a certificate: missing `\"kind\":\"certificate\"`".to_owned());
        }
        if json["v"] != VERSION {
            return Err(format!(
                "unsupported certificate version {} (this build reads version {VERSION})",
                json["v"]
            ));
        }
        let model = text(&json, "model")?;
        let model = Model::from_name(model).ok_or_else(|| format!("unknown model {model:?}"))?;
        let initial = json.get("initial").ok_or("missing field `initial`")?;
        let digest = text(&json, "history")?;
        let objects = json["objects"].as_array().ok_or("field `objects` is missing or is not an array")?;
        let options = CheckOptions::new(model).initial(value(initial, "initial")?);
        Ok(Self {
            options: if json["any_initial"] == true { options.any_initial() } else { options },
            operations: json["operations"]
                .as_u64()
                .ok_or("field `operations` is missing or is not a count")?,
            history: digest.parse().map_err(|_| format!("invalid history hash {digest:?}"))?,
            verdict: decision(&json)?,
            objects: objects.iter().map(read_object).collect::<Result<_, _>>()?,
        })
    }

    /// Re-checks everything against a history.
    ///
    /// # Errors
    /// Why it does not prove its verdict.
    pub fn prove(&self, history: &History) -> Result<Proven, String> {
        if history.records.len() as u64 != self.operations || digest(history) != self.history {
            return Err("the certificate is for a different history".to_owned());
        }
        let parts = partition(history, &self.options).map_err(|wrong| wrong.to_string())?;
        let mut missing: SortedMap<&str, Key> =
            parts.iter().map(|part| (history.key_name(part.key()), part.key())).collect();
        let verifier = Verifier::new(history);
        let mut proven = Proven::default();
        for (name, proof) in &self.objects {
            let key = missing
                .remove(name.as_str())
                .ok_or_else(|| format!("object {name:?} is not in the history or is listed twice"))?;
            let found = match proof {
                Proof::Order { order, initial } => {
                    let options = self.options.clone();
                    let options = match initial {
                        Some(initial) if options.any_initial => options.initial(initial.clone()),
                        _ => options,
                    };
                    verifier.verify_order(&options, key, order).map(|()| proven.orders += 1)
                }
                Proof::Cores(cores) => {
                    let sound = if self.options.any_initial {
                        let cores: Vec<(&Value, &Core)> =
                            cores.iter().filter_map(|(value, core)| Some((value.as_ref()?, core))).collect();
                        verifier.verify_cores(&self.options, key, &cores)
                    } else {
                        verifier.verify_core(&self.options, key, &cores[0].1)
                    };
                    sound.map(|()| proven.cores.push((name.clone(), cores[0].1.operations.len())))
                }
                Proof::Nothing => Err(Flaw::Undecided),
            };
            match found {
                Ok(()) => {}
                // What nobody proved or could re-check is no lie, and no proof either.
                Err(flaw @ (Flaw::Undecided | Flaw::TooBig)) => {
                    proven.open.get_or_insert_with(|| format!("{}: {flaw}", called(name)));
                }
                Err(flaw) => return Err(format!("{}: {flaw}", called(name))),
            }
        }
        match self.verdict {
            Decision::NotLinearizable if !proven.cores.is_empty() => proven.open = None,
            Decision::NotLinearizable if proven.open.is_none() => {
                return Err("the certificate claims a violation but has no counterexample".to_owned());
            }
            Decision::Linearizable => {
                if let Some((name, _)) = proven.cores.first() {
                    return Err(format!("{} is not linearizable", called(name)));
                }
                if let Some((name, _)) = missing.first_key_value() {
                    return Err(format!("the certificate has no linearization for {}", called(name)));
                }
            }
            Decision::NotLinearizable => {}
            Decision::Undecided => {
                proven.open.get_or_insert_with(|| "an undecided verdict cannot be verified".to_owned());
            }
        }
        Ok(proven)
    }
}

/// An object in a sentence. One alone has no name.
fn called(name: &str) -> String {
    if name.is_empty() { "the object".to_owned() } else { format!("object {name:?}") }
}

const FORMS: [(Kept, &str); 3] =
    [(Kept::AsItWas, "as-it-was"), (Kept::AsWrite, "as-write"), (Kept::AsUnknown, "as-unknown")];
/// The first name of each is written, all are read: `amid` is what 7cbd060 wrote.
const STARTS: [(Start, &str); 4] = [
    (Start::Initial, "initial"),
    (Start::Any, "any"),
    (Start::WithOthers, "with-others"),
    (Start::WithOthers, "amid"),
];

/// The name of one of a few, or the one of a name.
fn name<T: Copy + PartialEq>(names: &[(T, &'static str)], wanted: T) -> &'static str {
    names.iter().find(|(one, _)| *one == wanted).map(|(_, name)| *name).expect("every one has a name")
}

fn named<T: Copy>(names: &[(T, &'static str)], wanted: &str) -> Option<T> {
    names.iter().find(|(_, name)| *name == wanted).map(|(one, _)| *one)
}

fn object(key: &str, proof: &Proof) -> Json {
    match proof {
        Proof::Order { order: Order(order), initial } => {
            let order: Vec<u32> = order.iter().map(|id| id.0).collect();
            let mut object = json!({ "key": key, "verdict": Decision::Linearizable.name(), "order": order });
            if let Some(initial) = initial {
                object["initial"] = jsonl::json_value(initial);
            }
            object
        }
        Proof::Cores(cores) => {
            let kept = |kept: &CoreOperation| json!({ "id": kept.id.0, "kept": name(&FORMS, kept.kept) });
            let core = |(initial, core): &(Option<Value>, Core)| {
                let operations: Vec<Json> = core.operations.iter().map(kept).collect();
                let mut object = json!({ "core": operations, "start": name(&STARTS, core.start) });
                if let Some(initial) = initial {
                    object["initial"] = jsonl::json_value(initial);
                }
                object
            };
            let mut object = core(&cores[0]);
            object["key"] = json!(key);
            object["verdict"] = json!(Decision::NotLinearizable.name());
            if cores.len() > 1 {
                object["others"] = cores[1..].iter().map(core).collect();
            }
            object
        }
        Proof::Nothing => json!({ "key": key, "verdict": Decision::Undecided.name() }),
    }
}

fn read_object(json: &Json) -> Result<(String, Proof), String> {
    let key = text(json, "key")?.to_owned();
    let id = |json: &Json| {
        let place = json.as_u64().and_then(|place| u32::try_from(place).ok());
        place.map(OperationId).ok_or_else(|| format!("object {key:?}: invalid operation index {json}"))
    };
    let list = |json: &Json, field: &str| {
        json[field]
            .as_array()
            .cloned()
            .ok_or_else(|| format!("object {key:?}: field `{field}` is missing or is not an array"))
    };
    let initial = |json: &Json| json.get("initial").map(|initial| value(initial, "initial")).transpose();
    let proof = match decision(json)? {
        Decision::Linearizable => {
            let order = Order(list(json, "order")?.iter().map(id).collect::<Result<_, _>>()?);
            Proof::Order { order, initial: initial(json)? }
        }
        Decision::NotLinearizable => {
            let operation = |json: &Json| {
                let form = text(json, "kept")?;
                let kept = named(&FORMS, form)
                    .ok_or_else(|| format!("object {key:?}: unknown `kept` value {form:?}"))?;
                Ok(CoreOperation { id: id(&json["id"])?, kept })
            };
            let core = |json: &Json| {
                let start = text(json, "start")?;
                let core = Core {
                    operations: list(json, "core")?.iter().map(operation).collect::<Result<_, String>>()?,
                    start: named(&STARTS, start)
                        .ok_or_else(|| format!("object {key:?}: unknown `start` value {start:?}"))?,
                    ..Core::default()
                };
                Ok((initial(json)?, core))
            };
            let others = if json.get("others").is_some() { list(json, "others")? } else { Vec::new() };
            Proof::Cores(std::iter::once(json).chain(&others).map(core).collect::<Result<_, String>>()?)
        }
        Decision::Undecided => Proof::Nothing,
    };
    Ok((key, proof))
}

/// A value as the reader of histories takes it.
fn value(json: &Json, field: &str) -> Result<Value, String> {
    jsonl::value(json).map_err(|error| format!("`{field}`: {error}"))
}

fn text<'j>(json: &'j Json, field: &str) -> Result<&'j str, String> {
    json[field].as_str().ok_or_else(|| format!("field `{field}` is missing or is not a string"))
}

fn decision(json: &Json) -> Result<Decision, String> {
    let claimed = text(json, "verdict")?;
    [Decision::Linearizable, Decision::NotLinearizable, Decision::Undecided]
        .into_iter()
        .find(|decision| decision.name() == claimed)
        .ok_or_else(|| format!("unknown verdict {claimed:?}"))
}

#[cfg(test)]
mod tests;
