//! Evaluates conditions that are partly unknown until apply: `unknown and false` is false, and
//! `unknown or true` is true.

/// Evaluates a condition with `and`, `or` and `not` using three-valued logic; `None` if its known
/// parts do not determine the result. `evaluate` evaluates one part, returning `None` if it is
/// unknown.
pub(crate) fn evaluate_three_valued(
    condition: &str,
    evaluate: &mut dyn FnMut(&str) -> Option<bool>,
) -> Option<bool> {
    let words = top_level_words(condition);
    // `a if b else c` has lower precedence than all three.
    if words.iter().any(|(_, word)| matches!(*word, "if" | "else")) {
        return None;
    }
    for (operator, short_circuit_value) in [("or", true), ("and", false)] {
        let operator_offsets: Vec<usize> =
            words.iter().filter(|(_, word)| *word == operator).map(|(offset, _)| *offset).collect();
        if operator_offsets.is_empty() {
            continue;
        }
        let starts =
            std::iter::once(0).chain(operator_offsets.iter().map(|offset| offset + operator.len()));
        let ends = operator_offsets.iter().copied().chain([condition.len()]);
        let operands: Vec<Option<bool>> = starts
            .zip(ends)
            .map(|(from, to)| evaluate_part(&condition[from..to], evaluate))
            .collect();
        return match operands.contains(&Some(short_circuit_value)) {
            true => Some(short_circuit_value),
            false => operands.iter().all(Option::is_some).then_some(!short_circuit_value),
        };
    }
    let inner = strip_parentheses(condition);
    match inner.strip_prefix("not").filter(|rest| rest.starts_with([' ', '('])) {
        Some(rest) => evaluate_part(rest, evaluate).map(|is_true| !is_true),
        None if inner.len() < condition.trim().len() => evaluate_part(inner, evaluate),
        None => None,
    }
}

/// Evaluates a part with `evaluate`. If the result is unknown, splits the part further.
fn evaluate_part(text: &str, evaluate: &mut dyn FnMut(&str) -> Option<bool>) -> Option<bool> {
    evaluate(text.trim()).or_else(|| evaluate_three_valued(text, evaluate))
}

/// Strips parentheses that enclose the whole string.
fn strip_parentheses(text: &str) -> &str {
    let text = text.trim();
    let Some(inner) = text.strip_prefix('(').and_then(|text| text.strip_suffix(')')) else {
        return text;
    };
    let mut depth = 0_i64;
    let closes_early = outside_quotes(inner).any(|(_, c)| {
        depth += i64::from(c == '(') - i64::from(c == ')');
        depth < 0
    });
    if closes_early { text } else { strip_parentheses(inner) }
}

/// Returns the words outside quotes and brackets, with their offsets.
fn top_level_words(text: &str) -> Vec<(usize, &str)> {
    let (mut words, mut depth, mut start) = (Vec::new(), 0_i64, None);
    for (offset, c) in outside_quotes(text).chain([(text.len(), ' ')]) {
        let is_letter = c.is_alphanumeric() || matches!(c, '_' | '.');
        match (is_letter && depth == 0, start) {
            (true, None) => start = Some(offset),
            (false, Some(from)) => {
                words.push((from, &text[from..offset]));
                start = None;
            }
            _ => {}
        }
        depth += i64::from(matches!(c, '(' | '[' | '{')) - i64::from(matches!(c, ')' | ']' | '}'));
    }
    words
}

/// Returns the characters outside quotes. A quoted string yields only its opening quote.
fn outside_quotes(text: &str) -> impl Iterator<Item = (usize, char)> {
    let (mut quote, mut escaped) = (None, false);
    text.char_indices().filter(move |(_, c)| {
        let in_quotes = quote.is_some();
        match quote {
            Some(_) if escaped => escaped = false,
            Some(_) if *c == '\\' => escaped = true,
            Some(open) if open == *c => quote = None,
            None if matches!(c, '\'' | '"') => quote = Some(*c),
            _ => {}
        }
        !in_quotes
    })
}

#[cfg(test)]
mod tests {
    use super::evaluate_three_valued;

    #[test]
    fn known_parts_decide() {
        let evaluate = |part: &str| match part {
            "yes" | "x == 'a or b'" => Some(true),
            "no" => Some(false),
            _ => None,
        };
        for (condition, expected) in [
            ("later and no", Some(false)),
            ("later and yes", None),
            ("later or yes", Some(true)),
            ("later or no", None),
            ("later.rc == 0 and (no or not yes)", Some(false)),
            ("(later or yes) and yes", Some(true)),
            ("not (later and no)", Some(true)),
            ("not later", None),
            ("later and no or later", None),
            ("later or x == 'a or b'", Some(true)),
            ("f(later, no and no) and yes", None),
            ("no if later and no else yes", None),
            ("(later) and (no)", Some(false)),
            ("later", None),
        ] {
            assert_eq!(
                evaluate_three_valued(condition, &mut |part| evaluate(part)),
                expected,
                "{condition}"
            );
        }
    }
}
