//! Has the checker explain a violation in the words of a script, by giving it a history that uses those words.

use std::borrow::Cow;

use anachron_checker::Model;
use anachron_checker::explain::{Explanation, Subject, explain};
use anachron_history::{History, Record};
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use crate::ReportInput;
use crate::phrases::{script_record, script_value};
use crate::trace_index::{script_clients, script_steps};

impl<'a> ReportInput<'a> {
    pub(crate) fn has_script(&self) -> bool {
        !script_steps(self.events).is_empty()
    }

    /// Returns the history with the names and values of the run's script, if it has one. The result is only for display.
    pub(crate) fn worded_history(&self) -> Cow<'a, History> {
        if !self.has_script() {
            return Cow::Borrowed(self.history);
        }
        let records = self.history.records.iter().map(script_record).collect();
        Cow::Owned(History { records, ..self.with_script_clients() })
    }

    fn with_script_clients(&self) -> History {
        let typed = script_clients(self.events);
        let names = self.history.clients.iter().enumerate();
        let clients = names.map(|(index, name)| typed.get(index).map_or(name, String::as_str)).collect();
        History { clients, ..self.history.clone() }
    }

    /// Returns the explanation of the violation, in the words of the run's script if it has one.
    pub(crate) fn worded_explanation(&self) -> Option<Cow<'a, Explanation>> {
        let original = self.explanation?;
        let worded = self.has_script().then(|| self.explain_in_script_words()).flatten();

        // The labels of the operations are shared with the steps and the cause, so the argument must be the same.
        let is_same_argument =
            |worded: &Explanation| worded.kind == original.kind && worded.numbered == original.numbered;
        Some(worded.filter(is_same_argument).map_or(Cow::Borrowed(original), Cow::Owned))
    }

    fn explain_in_script_words(&self) -> Option<Explanation> {
        let (object, counterexample) = self.violation()?;
        let mut history = self.with_script_clients();
        let mut initial = self.options.initial_of(object.key).clone();
        if can_rename_values(&history, self.options.model) {
            history.records = history.records.iter().map(without_null).collect();
            initial = script_value(&initial);
        }
        explain(&Subject::new(&history, object.key, self.options.model, initial), counterexample)
    }
}

/// Returns whether a missing value can get another name without changing the meaning of a history, or its wording for the worse.
fn can_rename_values(history: &History, model: Model) -> bool {
    let has = |is_match: fn(&Record) -> bool| history.records.iter().any(is_match);
    let only_compares =
        matches!(model, Model::Register | Model::CasRegister | Model::KeyValue | Model::Transactions);

    // A deletion would become a write of nothing, which is worth it only if a result needs that word.
    let has_deletion = has(|record| record.operation == Operation::Delete);
    let has_empty_result = has(|record| record.outcome == Outcome::Ok(Reply::Value(Value::Null)));
    only_compares && !has(appends) && (has_empty_result || !has_deletion)
}

fn appends(record: &Record) -> bool {
    match &record.operation {
        Operation::Transaction(steps) => steps.iter().any(|step| matches!(step, Step::Append(..))),
        operation => matches!(operation, Operation::Append(_)),
    }
}

fn without_null(record: &Record) -> Record {
    let mut record = record.clone();
    if record.operation == Operation::Delete {
        record.operation = Operation::Write(Value::Null);
    }
    script_record(&record)
}
