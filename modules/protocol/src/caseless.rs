//! Searches for strings in any letter case. Secrets are found this way, because modules and
//! programs change the case of some values.

use std::ops::Range;

/// Returns the same string for a text and for its upper and lower case.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_uppercase();
    }
    text.chars().flat_map(fold_character).collect()
}

/// One conversion is not enough: `ς` and `σ` share only their upper case, and `ẞ` and `ß` only their
/// lower case.
fn fold_character(character: char) -> impl Iterator<Item = char> {
    character.to_lowercase().flat_map(char::to_uppercase)
}

/// Returns the byte ranges of a text that match any of these folded patterns, in order. Matches
/// that overlap become one range.
pub fn find<'a>(text: &str, patterns: impl IntoIterator<Item = &'a str>) -> Vec<Range<usize>> {
    let mut patterns = patterns.into_iter().filter(|pattern| !pattern.is_empty()).peekable();
    if patterns.peek().is_none() {
        return Vec::new();
    }
    let folded = fold(text);
    let mut matches: Vec<Range<usize>> = patterns
        .flat_map(|pattern| folded.match_indices(pattern))
        .map(|(start, found)| start..start + found.len())
        .collect();
    if matches.is_empty() {
        return matches;
    }
    matches.sort_unstable_by_key(|found| found.start);

    // Folding changes the length of some characters, so the offsets must be translated.
    let mut matches = matches.into_iter().peekable();
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let (mut offset, mut match_end) = (0, 0);
    for (at, character) in text.char_indices() {
        let end = offset + fold_character(character).map(char::len_utf8).sum::<usize>();
        while let Some(found) = matches.next_if(|found| found.start < end) {
            if offset >= match_end {
                ranges.push(at..at);
            }
            match_end = match_end.max(found.end);
        }
        if offset < match_end
            && let Some(range) = ranges.last_mut()
        {
            range.end = at + character.len_utf8();
        }
        offset = end;
    }
    ranges
}

/// Returns true unless a range of a text begins or ends inside a word.
pub fn is_whole_word(text: &str, range: &Range<usize>) -> bool {
    let is_inside_word = |at: usize| {
        text[..at].ends_with(char::is_alphanumeric) && text[at..].starts_with(char::is_alphanumeric)
    };
    !is_inside_word(range.start) && !is_inside_word(range.end)
}

/// Replaces each word that contains one of these folded patterns.
pub fn replace<'a>(
    text: &str,
    patterns: impl IntoIterator<Item = &'a str>,
    replacement: &str,
) -> String {
    replace_words(text, find(text, patterns), |_| replacement.into())
}

/// Replaces ordered ranges, each together with the letters and digits that it touches. The rest of
/// a word would spell out its hidden part, as `ql` does for `postgres`.
pub fn replace_words(
    text: &str,
    ranges: Vec<Range<usize>>,
    replacement: impl Fn(&str) -> String,
) -> String {
    let mut words: Vec<Range<usize>> = Vec::new();
    for Range { mut start, mut end } in ranges {
        let previous_end = words.last().map_or(0, |word| word.end);
        if end <= previous_end {
            continue;
        }
        if start > previous_end && text[start..].starts_with(char::is_alphanumeric) {
            start = previous_end
                + text[previous_end..start].trim_end_matches(char::is_alphanumeric).len();
        }
        if text[..end].ends_with(char::is_alphanumeric) {
            end = text.len() - text[end..].trim_start_matches(char::is_alphanumeric).len();
        }
        match words.last_mut() {
            Some(last) if start <= last.end => last.end = end,
            _ => words.push(start..end),
        }
    }
    let (mut replaced, mut end) = (String::new(), 0);
    for word in words {
        replaced.extend([&text[end..word.start], &replacement(&text[word.clone()])]);
        end = word.end;
    }
    replaced + &text[end..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_letter_folds_like_its_other_cases() {
        let has_case = |c: &char| !c.to_lowercase().eq(c.to_uppercase());
        for letter in ('\0'..='\u{1ffff}').filter(has_case).map(String::from) {
            for form in [letter.to_uppercase(), letter.to_lowercase()] {
                assert_eq!(fold(&form), fold(&letter), "{letter}");
            }
        }
    }

    #[test]
    fn a_match_inside_a_folded_character_covers_that_character_once() {
        // `ß` folds to `SS`, and each pattern takes one of the two.
        assert_eq!(replace("<maße>", ["MAS", "SE"], "*"), "<*>");
        assert_eq!(replace("ŉ abab", ["AB", ""], "*"), "ŉ *");
    }

    #[test]
    fn the_whole_word_is_replaced() {
        let replace = |text| replace(text, ["POSTGRES", "-X!"], "*");
        assert_eq!(replace("/etc/postgresql/15 myPostgres_x"), "/etc/*/15 *_x");
        assert_eq!(replace("a-x!b"), "a*b");
    }
}
