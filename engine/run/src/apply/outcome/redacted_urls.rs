//! Redacts the passwords in URLs from the results that observers receive. Registered variables and
//! fingerprints use the real values.

use language::diagnostic::Diagnostic;
use plan::event::TaskResult;
use protocol::url_passwords::{redact_in_place, redact_sides, redact_value};
use std::sync::Arc;

pub(crate) fn without_url_passwords(mut result: TaskResult) -> TaskResult {
    for change in &mut result.changes {
        change.brought_by.iter_mut().chain([&mut change.name]).for_each(redact_in_place);
        for field in &mut change.fields {
            redact_in_place(&mut field.name);
            redact_sides(&mut field.before, &mut field.after);
        }
    }
    redact_value(&mut result.value);
    let texts = [&mut result.message, &mut result.hint, &mut result.item].into_iter().flatten();
    texts.chain(&mut result.warnings).for_each(redact_in_place);
    if let Some(problem) = &mut result.problem {
        let Diagnostic { summary, ansible_message: said, label, notes, hints, .. } =
            Arc::make_mut(problem);
        notes
            .iter_mut()
            .chain(hints)
            .chain(said)
            .chain(label)
            .chain([summary])
            .for_each(redact_in_place);
    }
    result
}
