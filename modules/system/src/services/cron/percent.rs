//! Percent signs in a job. Cron ends the command at the first one that is not escaped, and passes
//! the rest as input (crontab(5)).

/// Returns true if cron would end the command early.
pub(super) fn has_unescaped(job: &str) -> bool {
    job.match_indices('%').any(|(at, _)| !job[..at].ends_with('\\'))
}

/// Escapes the percent signs that cannot be meant to start the command's input.
pub(super) fn escape_literals(job: &str) -> String {
    let mut escaped = String::new();
    for (at, character) in job.char_indices() {
        if character == '%' && !escaped.ends_with('\\') {
            if !is_literal(&escaped, &job[at + 1..]) {
                return escaped + &job[at..];
            }
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Returns true if the percent sign between `before` and `after` is part of the command.
fn is_literal(before: &str, after: &str) -> bool {
    let word = before.rsplit(char::is_whitespace).next().unwrap_or_default();
    let mut following = after.chars();
    let (next, second) = (following.next(), following.next());
    // As in `date +%F`, `stat -c %U` and `db-%Y.sql`.
    let is_format = word.starts_with('+')
        || (word.is_empty() || word.ends_with(['=', '-', '_', '.', '/', '+']))
            && next.is_some_and(char::is_alphabetic)
            && !second.is_some_and(char::is_alphanumeric);
    let is_percentage =
        word.ends_with(|c: char| c.is_ascii_digit()) && next.is_none_or(char::is_whitespace);
    is_unfinished(before)
        || is_format
        || is_percentage
        || word.contains("://")
        || word.contains("\\%")
}

/// Returns true if a command ends inside quotes or brackets, so that the shell would reject it.
fn is_unfinished(command: &str) -> bool {
    let mut closers = Vec::new();
    let mut characters = command.chars();
    while let Some(character) = characters.next() {
        match (closers.last().copied(), character) {
            (Some(closer), _) if closer == character => drop(closers.pop()),
            (Some('\''), _) => {}
            (_, '\\') => drop(characters.next()),
            (_, '`') => closers.push('`'),
            (Some('"'), _) => {}
            (_, '"' | '\'') => closers.push(character),
            (_, '(') => closers.push(')'),
            (_, '{') => closers.push('}'),
            _ => {}
        }
    }
    !closers.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_percent_sign_that_can_start_input_stays() {
        for job in [
            "date +%F",
            "tar cf /b/$(date -u +%Y%m%d-%H%M).tar /etc",
            "echo `date '+%d %b'` \"100%\" ${f%.gz}",
            "stat -c %U /x",
            "curl http://h/a%20b",
            "check --above 80% /",
        ] {
            assert_eq!(escape_literals(job), job.replace('%', "\\%"));
        }
        for job in [r"date +\%F", "mail -s 'It is late' ann%Ann,%%go home", "mysql shop %select 1"]
        {
            assert_eq!(escape_literals(job), job);
        }
        assert_eq!(escape_literals("mail -s $(date +%F) ann%a%b"), r"mail -s $(date +\%F) ann%a%b");
    }
}
