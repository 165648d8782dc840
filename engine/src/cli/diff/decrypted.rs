//! Reports the secrets that a revision has committed without their encryption.

use super::survey::Plaintext;
use super::workspace::HEAD;
use language::diagnostic::Diagnostic;
use plan::review::{FileStatus, Problem, Review};

const HINT: &str = "encrypt it again. If the commit has been pushed, also change the secrets, because git keeps them";

fn problems(plaintexts: &[Plaintext]) -> Vec<Problem> {
    let problem = |name: &str, place: String| Problem {
        summary: format!("`{name}` is no longer encrypted"),
        place,
        source_line: String::new(),
        hints: vec![HINT.to_owned()],
    };
    let mut all = Vec::new();
    for Plaintext { path, values, .. } in plaintexts.iter().filter(|file| file.side == HEAD) {
        let path = path.display().to_string();
        all.extend(values.is_empty().then(|| problem(&path, String::new())));
        all.extend(values.iter().map(|(name, line)| problem(name, format!("{path}:{line}"))));
    }
    all
}

/// Lists the decrypted secrets as the first new mistakes.
pub(super) fn add_to_review(plaintexts: &[Plaintext], review: &mut Review) {
    review.new_problems.splice(0..0, problems(plaintexts));
    for file in &mut review.files {
        let is_it = |plain: &Plaintext| plain.side == HEAD && plain.path.as_os_str() == &*file.path;
        if plaintexts.iter().any(is_it) {
            file.reason = Some("its decrypted values were left out".to_owned());
            if file.status == FileStatus::NoEffects {
                file.status = FileStatus::NotEvaluated;
            }
        }
    }
}

/// Returns the same mistakes as errors, followed by the `error` that prevents a report.
pub(super) fn errors_before(plaintexts: &[Plaintext], error: Diagnostic) -> Vec<Diagnostic> {
    let errors = problems(plaintexts).into_iter();
    errors.map(|problem| Diagnostic::input(problem.summary).hint(HINT)).chain([error]).collect()
}
