//! Inline options in a lookup term: `key name=value other="a b"`.

use super::LookupRequest;
use crate::template::values::errors::template_error;
use minijinja::Error;

/// A parsed term.
pub(crate) struct InlineTerm {
    /// The part of the term that is not an option.
    pub(crate) key: String,
    options: Vec<(String, String)>,
}

/// Splits a string at spaces and line breaks outside quotes. The words keep their quotes.
fn split_words(text: &str) -> Vec<String> {
    let mut out = vec![String::new()];
    let mut quote = None;
    for c in text.chars() {
        match (c, quote) {
            (' ' | '\n', None) => out.push(String::new()),
            ('"' | '\'', None) => {
                quote = Some(c);
                out.last_mut().into_iter().for_each(|w| w.push(c));
            }
            (c, _) => {
                if quote == Some(c) {
                    quote = None;
                }
                out.last_mut().into_iter().for_each(|w| w.push(c));
            }
        }
    }
    out.retain(|w| !w.is_empty());
    out
}

fn strip_quotes(text: &str) -> &str {
    let inner = |q: char| text.strip_prefix(q).and_then(|t| t.strip_suffix(q));
    inner('"').or_else(|| inner('\'')).unwrap_or(text)
}

impl InlineTerm {
    /// Parses a lookup term into its key and its `name=value` options.
    ///
    /// # Errors
    /// An option is not listed in `valid_options`.
    pub(crate) fn parse(term: &str, valid_options: &[&str]) -> Result<InlineTerm, Error> {
        let (mut key, mut options) = (Vec::new(), Vec::new());
        for word in split_words(term) {
            match word.split_once('=').filter(|(name, _)| {
                name.chars().all(|c| c.is_alphanumeric() || c == '_') && !name.is_empty()
            }) {
                Some((name, value)) if valid_options.contains(&name) => {
                    options.push((name.to_owned(), strip_quotes(value).to_owned()))
                }
                Some((name, _)) => {
                    return Err(template_error(format!("{name} is not a valid option")));
                }
                None => key.push(word),
            }
        }
        Ok(InlineTerm { key: key.join(" "), options })
    }

    /// Returns an option from the term, falling back to the lookup's keyword arguments.
    pub(crate) fn string_option(
        &self,
        request: &LookupRequest<'_>,
        name: &str,
    ) -> Result<Option<String>, Error> {
        match self.options.iter().rfind(|(n, _)| n == name) {
            Some((_, value)) => Ok(Some(value.clone())),
            None => request.string_option(name),
        }
    }

    /// Returns an option as a boolean.
    pub(crate) fn flag(
        &self,
        request: &LookupRequest<'_>,
        name: &str,
    ) -> Result<Option<bool>, Error> {
        let truth = |text: String| {
            matches!(text.to_lowercase().as_str(), "true" | "yes" | "on" | "1" | "y" | "t")
        };
        Ok(self.string_option(request, name)?.map(truth))
    }
}
