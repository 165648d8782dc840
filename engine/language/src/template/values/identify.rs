//! For `engine diff`, gives each unknown result of a template an [`Identity`]: a digest of its
//! inputs.
//!
//! Rendering stops at the first unknown value, so it does not show what else the result depends on.
//! The template's text is therefore searched for the variables and files that it may read. A
//! variable counts by its value and not by its name, so renaming or moving it keeps the identity.
//! If a file's name is unknown, the files that it may be are not hashed, because a change to one
//! would be blamed on every such value. They are recorded as partly evaluated instead.

pub(crate) mod files;
mod tokens;

use super::frame::{Frame, ScopeDict};
use super::{convert, taint};
use crate::confinement::{self, Identity, IdentityBuilder};
use crate::offline::{self, Cause, CauseKind, FileUse};
use crate::source::SourceLocation;
use crate::template::scope::Binding;
use crate::template::syntax::delimiters::{Syntax, has_header};
use minijinja::Value as JinjaValue;
use minijinja::value::ValueKind;
use protocol::value::Value;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokens::{Token, tokenize};

/// The statements that read a template file.
const INCLUDE_KEYWORDS: [&str; 4] = ["include", "import", "extends", "from"];
const LOOKUP_FUNCTIONS: [&str; 3] = ["lookup", "query", "q"];
/// The lookups that search the `files` directories.
const FILE_LOOKUPS: [&str; 7] =
    ["file", "unvault", "fileglob", "filetree", "first_found", "csvfile", "ini"];
/// The variables that contain all other variables.
const SCOPE_VARIABLES: [&str; 2] = ["vars", "hostvars"];
/// How deep a container is searched if some of its entries cannot be evaluated.
const MAX_DEPTH: usize = 8;

thread_local! {
    /// The addresses of the templates that are being identified. A template may mention a variable
    /// that contains it.
    static IN_PROGRESS: RefCell<Vec<usize>> = const { RefCell::new(Vec::new()) };
}

/// A template whose result is unknown.
pub(crate) struct Template<'a> {
    pub(crate) text: &'a str,
    /// The Jinja options of a template file.
    pub(crate) options: &'a [(&'a str, String)],
    pub(crate) location: &'a SourceLocation,
}

impl<'a> Template<'a> {
    pub(crate) fn new(text: &'a str, location: &'a SourceLocation) -> Template<'a> {
        Template { text, options: &[], location }
    }

    /// In `engine diff` (a confined process), labels an unknown result with a digest of its inputs,
    /// so that two revisions can be compared. Any other result is returned unchanged.
    pub(crate) fn label_if_unknown(&self, result: Value, frame: &Arc<Frame>) -> Value {
        let Value::Unknown(label) = result.reveal() else { return result };
        let address = self.text.as_ptr().addr();
        if !confinement::is_active()
            || IN_PROGRESS.with_borrow(|in_progress| in_progress.contains(&address))
        {
            return result;
        }
        IN_PROGRESS.with_borrow_mut(|in_progress| in_progress.push(address));
        let identity = self
            .identify_by_expression(frame)
            .unwrap_or_else(|| self.identify_by_text(label, frame));
        IN_PROGRESS.with_borrow_mut(Vec::pop);
        let unknown = Value::unknown(identity.label());
        if result.has_secret() { unknown.into_secret() } else { unknown }
    }

    /// Returns true if `tokenize` tells the template's code from its text.
    fn has_default_syntax(&self) -> bool {
        Syntax::from_header(self.text).is_ok_and(|(syntax, ..)| syntax.has_default_delimiters())
            && !self.text.contains("endraw")
            && self.options.iter().all(|(name, _)| !name.ends_with("_string"))
    }

    /// Computes the digest of a template that consists of text and `{{ }}` by evaluating each
    /// expression alone. It then makes no difference whether a known part is literal or comes from
    /// a loop item.
    fn identify_by_expression(&self, frame: &Arc<Frame>) -> Option<Identity> {
        let has_other_syntax = has_header(self.text)
            || ["{%", "{#", "{{-", "-}}"].iter().any(|delimiter| self.text.contains(delimiter));
        if has_other_syntax || !self.options.is_empty() || !self.has_default_syntax() {
            return None;
        }
        let (mut known_parts, mut unknown_parts, mut rest) =
            (vec![String::new()], Vec::new(), self.text);
        while let Some(start) = rest.find("{{") {
            let end = start + rest[start..].find("}}")? + 2;
            known_parts.last_mut()?.push_str(&rest[..start]);
            let expression = &rest[start..end];
            let (value, dependencies) =
                taint::run_isolated(|| evaluate(expression, self.location, frame));
            if dependencies.unknown.is_empty() {
                let value = value.filter(|value| value.first_unknown().is_none())?;
                known_parts.last_mut()?.push_str(&value.reveal_deep().to_string());
            } else {
                unknown_parts.push(identify_expression(
                    expression,
                    &dependencies,
                    self.location,
                    frame,
                ));
                known_parts.push(String::new());
            }
            rest = &rest[end..];
        }
        known_parts.last_mut()?.push_str(rest);
        if unknown_parts.is_empty()
            || unknown_parts.len() == 1 && known_parts.iter().all(String::is_empty)
        {
            return unknown_parts.pop();
        }
        let mut builder = IdentityBuilder::default();
        known_parts.iter().for_each(|text| builder.add_text(text));
        unknown_parts.iter().for_each(|identity| builder.add_identity(identity));
        Some(builder.finish())
    }

    /// Computes a digest of the template's whole text and of the inputs that it may read. `label`
    /// names the unknown values that it used.
    fn identify_by_text(&self, label: &str, frame: &Arc<Frame>) -> Identity {
        let mut inputs = Inputs::new(frame);
        inputs.builder.add_identity(&Identity::of_label(label));
        for (name, value) in self.options {
            inputs.builder.add_text(&format!("{name}={value}"));
        }
        inputs.template_dir = self.location.source.path().parent().map(Path::to_owned);
        inputs.add_template(self);
        inputs.finish()
    }
}

/// Computes a digest of the content of files and directories, and of the variables that they may
/// read.
pub(crate) fn identify_paths(paths: &[PathBuf], frame: &Arc<Frame>) -> Identity {
    let mut inputs = Inputs::new(frame);
    for path in paths {
        for file in files::files_below(path).iter() {
            inputs.builder.add_text(&file.strip_prefix(path).unwrap_or(file).to_string_lossy());
            // No module renders a directory.
            inputs.add_file(if file == path { "templates" } else { "files" }, file);
        }
    }
    inputs.finish()
}

/// Computes a digest of the files that a pattern may refer to.
pub(crate) fn identify_matches(kind: &str, pattern: &str, frame: &Arc<Frame>) -> Identity {
    let mut inputs = Inputs::new(frame);
    inputs.add_matches(kind, pattern);
    inputs.finish()
}

fn evaluate(text: &str, location: &SourceLocation, frame: &Arc<Frame>) -> Option<Value> {
    convert::to_data(&frame.engine().evaluate(text, location, frame).ok()?).ok()
}

/// Computes the digest of one `{{ }}` and its inputs. `used` lists the unknown values that it read.
fn identify_expression(
    text: &str,
    used: &taint::Taint,
    location: &SourceLocation,
    frame: &Arc<Frame>,
) -> Identity {
    let mut inputs = Inputs::new(frame);
    let terms = inputs.resolve(&tokenize(text), location);
    // Passing a value through a variable does not change it.
    if let [_, _, Term::Variable(identity), _, _] = terms.as_slice()
        && !inputs.reads_any_host
        && !inputs.reads_any_variable
    {
        return identity.clone();
    }
    used.unknown.iter().for_each(|label| inputs.builder.add_identity(&Identity::of_label(label)));
    inputs.add_terms(&terms);
    inputs.finish()
}

/// A token, or the value of the variable that several tokens refer to.
enum Term<'t> {
    Token(Token<'t>),
    /// A literal, or a variable that holds a known string.
    String(String),
    Variable(Identity),
}

/// Collects what a template may read.
struct Inputs<'a> {
    frame: &'a Arc<Frame>,
    builder: IdentityBuilder,
    /// The directory of the template file, which is searched for includes.
    template_dir: Option<PathBuf>,
    /// The attribute names and strings, any of which may select a variable in `hostvars` or `vars`.
    keys: BTreeSet<String>,
    reads_any_host: bool,
    reads_any_variable: bool,
    added_paths: BTreeSet<PathBuf>,
}

impl<'a> Inputs<'a> {
    fn new(frame: &'a Arc<Frame>) -> Inputs<'a> {
        Inputs {
            frame,
            builder: IdentityBuilder::default(),
            template_dir: None,
            keys: BTreeSet::new(),
            reads_any_host: false,
            reads_any_variable: false,
            added_paths: BTreeSet::new(),
        }
    }

    /// Replaces the variables among the tokens with their values.
    fn resolve<'t>(&mut self, tokens: &[Token<'t>], location: &SourceLocation) -> Vec<Term<'t>> {
        let (mut terms, mut index) = (Vec::new(), 0);
        while let Some(&token) = tokens.get(index) {
            let is_member = index > 0 && matches!(tokens[index - 1], Token::Symbol("." | "|"));
            index += 1;
            if token == Token::Word("hostvars")
                && !is_member
                && let Some((identity, length)) = self.resolve_on_any_host(&tokens[index..])
            {
                terms.extend(self.resolve(&tokens[index..index + 3], location));
                terms.push(Term::Variable(identity));
                index += length;
                continue;
            }
            let term = match token {
                Token::Word(word) if is_member => {
                    self.keys.insert(word.to_owned());
                    Term::Token(token)
                }
                Token::Word(name) => match self.resolve_variable(name, &tokens[index..]) {
                    Some((term, length)) => {
                        index += length;
                        term
                    }
                    None => Term::Token(token),
                },
                Token::Quoted(text) if text.contains("{{") => self.resolve_nested(text, location),
                Token::Quoted(text) => Term::String(text.to_owned()),
                Token::Text(_) | Token::Symbol(_) => Term::Token(token),
            };
            if let Term::String(text) = &term {
                self.keys.insert(text.clone());
            }
            terms.push(term);
        }
        terms
    }

    /// Resolves the `[host].name` after `hostvars`, if `host` is not known. Returns a digest of that
    /// variable on all hosts, and the number of tokens.
    fn resolve_on_any_host(&mut self, after: &[Token<'_>]) -> Option<(Identity, usize)> {
        let frame = self.frame;
        let [Token::Symbol("["), Token::Word(host), Token::Symbol("]"), rest @ ..] = after else {
            return None;
        };
        if frame.binding(host).is_some() || matches!(rest, [Token::Symbol("["), Token::Word(_), ..])
        {
            return None;
        }
        let (name, length) =
            subscript(rest, frame).filter(|(name, _)| !SCOPE_VARIABLES.contains(&name.as_str()))?;
        // Only a task's result has a digest that tells it from other unknown variables without its name.
        if !matches!(frame.binding(&name), Some(Binding::Value(value)) if value.first_unknown().is_some())
        {
            return None;
        }
        let (mut builder, names) = (IdentityBuilder::default(), BTreeSet::from([name]));
        let (_, used) = taint::run_isolated(|| add_hosts(&mut builder, &names, frame));
        used.unknown.iter().for_each(|label| builder.add_identity(&Identity::of_label(label)));
        // Without any key, a loop over `hostvars` would count as reading all variables.
        self.keys.insert("inventory_hostname".to_owned());
        Some((builder.finish(), length + 3))
    }

    /// Resolves a template inside a string, which lookups render.
    fn resolve_nested<'t>(&mut self, text: &str, location: &SourceLocation) -> Term<'t> {
        self.builder.add_text(text);
        match taint::run_isolated(|| evaluate(text, location, self.frame)) {
            (Some(Value::Str(text)), used) if used.unknown.is_empty() => {
                Term::String(text.to_string())
            }
            _ => {
                // It may name the file that contains it, so it shares the list of added files.
                let terms = self.resolve(&tokenize(text), location);
                self.add_terms(&terms);
                Term::Variable(Identity::of_label("a nested template"))
            }
        }
    }

    /// Looks up a variable and follows the subscripts in `after`, so that only the entry that is
    /// used counts. Returns its value and the number of tokens that were followed.
    fn resolve_variable<'t>(
        &mut self,
        name: &str,
        after: &[Token<'_>],
    ) -> Option<(Term<'t>, usize)> {
        let frame = self.frame;
        if !frame.may_define(name) {
            return None;
        }
        let mut builder = IdentityBuilder::default();
        let (found, dependencies) = taint::run_isolated(|| {
            let (mut value, mut length, mut depth) = (frame.lookup(name)?, 0, 0);
            while value.kind() == ValueKind::Map
                && let Some((key, tokens)) = subscript(&after[length..], frame)
                && let Some(entry) = value.get_attr(&key).ok().filter(|v| !v.is_undefined())
            {
                (value, length, depth) = (entry, length + tokens, depth + 1);
            }
            // Evaluating every variable of every host would be far too slow.
            let is_any_host = name == "hostvars" && depth < 2;
            let is_any_variable = name == "vars" && depth < 1;
            self.reads_any_host |= is_any_host;
            self.reads_any_variable |= is_any_variable;
            if is_any_host || is_any_variable {
                return None;
            }
            add_value(&mut builder, &value, 0);
            Some((value, length))
        });
        let (value, length) = found?;
        let mut unknown: Vec<Identity> =
            dependencies.unknown.iter().map(|label| Identity::of_label(label)).collect();
        let term = match value.as_str() {
            Some(text) if unknown.is_empty() => Term::String(text.to_owned()),
            _ if unknown.len() == 1 && value.kind() == ValueKind::Invalid => {
                Term::Variable(unknown.pop()?)
            }
            _ => {
                unknown.iter().for_each(|identity| builder.add_identity(identity));
                Term::Variable(builder.finish())
            }
        };
        Some((term, length))
    }

    /// Adds a template's tokens and variable values to the digest, with the files that its includes
    /// and lookups may read.
    fn add_terms(&mut self, terms: &[Term<'_>]) {
        for (index, term) in terms.iter().enumerate() {
            match term {
                Term::Token(
                    Token::Text(text)
                    | Token::Word(text)
                    | Token::Symbol(text)
                    | Token::Quoted(text),
                ) => self.builder.add_text(text),
                Term::String(text) => self.builder.add_value(&Value::list([Value::str(text)])),
                Term::Variable(identity) => self.builder.add_identity(identity),
            }
            let Term::Token(Token::Word(word)) = term else { continue };
            match &terms[index + 1..] {
                [_, Term::String(lookup), _, arguments @ ..] if LOOKUP_FUNCTIONS.contains(word) => {
                    self.add_lookup(lookup.rsplit('.').next().unwrap_or_default(), arguments);
                }
                arguments
                    if INCLUDE_KEYWORDS.contains(word) && starts_statement(&terms[..index]) =>
                {
                    self.add_matches("templates", &name_pattern(arguments));
                }
                _ => {}
            }
        }
    }

    /// Adds the files or variables that a call of the lookup `name` may read to the digest.
    fn add_lookup(&mut self, name: &str, arguments: &[Term<'_>]) {
        let pattern = name_pattern(arguments);
        if name == "template" {
            self.add_matches("templates", &pattern);
        } else if FILE_LOOKUPS.contains(&name) {
            self.add_matches("files", &pattern);
        } else if name == "vars" {
            let end =
                arguments.iter().find(|term| matches!(term, Term::Token(Token::Symbol("," | ")"))));
            if !pattern.contains('*') && matches!(end, Some(Term::Token(Token::Symbol(")")))) {
                self.add_variable(&pattern);
            } else {
                self.reads_any_variable = true;
            }
        } else {
            // The argument may name a script or an encrypted file of the project.
            self.add_named_files("files", &pattern);
        }
    }

    /// Adds the files that a name with wildcards may refer to, unless nearly any file would match.
    fn add_matches(&mut self, kind: &str, pattern: &str) {
        if !pattern.contains(['*', '?']) {
            self.add_named_files(kind, pattern);
            return;
        }
        let matches = files::matching(&self.frame.search_path(kind), kind, pattern);
        if !files::is_specific(kind, pattern) {
            self.doubt(kind, &matches);
            return;
        }
        for file in &matches {
            self.builder.add_text(&file.file_name().unwrap_or_default().to_string_lossy());
            self.add_file(kind, file);
        }
    }

    /// Records that these files, and the files that define their variables, may have effects that
    /// the digest does not cover.
    fn doubt(&self, kind: &str, candidates: &[PathBuf]) {
        let partial = FileUse::Partial(Cause::new(CauseKind::DynamicName, kind));
        for file in candidates {
            offline::record_file(file, partial.clone());
            let summary = (kind == "templates").then(|| files::summary(file));
            for word in summary.iter().flat_map(|summary| &summary.words) {
                if let Some(Binding::Source(node)) = self.frame.binding(word) {
                    offline::record_file(node.place().source.path(), partial.clone());
                }
            }
        }
    }

    /// Adds the files on the search path that `text`, or one of its words, names.
    fn add_named_files(&mut self, kind: &str, text: &str) {
        let mut directories = self.frame.search_path(kind);
        directories.extend(self.template_dir.clone());
        let words = text.split(|c: char| c.is_whitespace() || c == '=');
        for name in std::iter::once(text).chain(words) {
            let mut candidates =
                directories.iter().map(|directory| offline::relocate(directory.join(name)));
            if let Some(path) =
                candidates.find(|path| path.is_file() && confinement::may_read(path))
            {
                self.add_file(kind, &path);
            }
        }
    }

    /// Adds the content of a file to the digest, with its inputs if `kind` is `templates`.
    fn add_file(&mut self, kind: &str, path: &Path) {
        // A template may include itself under ever longer paths.
        if !path.canonicalize().is_ok_and(|path| self.added_paths.insert(path)) {
            return;
        }
        offline::record_read(path);
        let summary = files::summary(path);
        let Some(text) = summary.template.as_ref().filter(|_| kind == "templates") else {
            self.builder.add_text(&summary.digest);
            return;
        };
        let outer_dir = self.template_dir.clone();
        self.template_dir = outer_dir.clone().or_else(|| path.parent().map(Path::to_owned));
        self.add_template(&Template::new(
            text,
            &SourceLocation::synthetic(&path.to_string_lossy()),
        ));
        self.template_dir = outer_dir;
    }

    /// Adds a template, and the variables and files that it may read, to the digest.
    fn add_template(&mut self, template: &Template<'_>) {
        let terms = self.resolve(&tokenize(template.text), template.location);
        self.add_terms(&terms);
        if template.has_default_syntax() {
            return;
        }
        // The tokens may be wrong, so any word may be a variable.
        self.builder.add_text(template.text);
        let words = files::words_in(template.text);
        words.iter().for_each(|word| self.add_variable(word));
        if words.contains("hostvars") {
            self.keys.extend(words.into_iter().map(str::to_owned));
        }
    }

    /// Adds a variable's name and value to the digest, if it is defined.
    fn add_variable(&mut self, name: &str) {
        match self.resolve_variable(name, &[]) {
            Some((Term::String(text), _)) => self.builder.add_text(&format!("{name}={text}")),
            // The label names the facts that were read. The other unknown facts are not causes.
            Some((Term::Variable(identity), _)) if name == "ansible_facts" => {
                self.builder.add_text(&format!("{name}={}", identity.digest()));
            }
            Some((Term::Variable(identity), _)) => {
                self.builder.add_text(name);
                self.builder.add_identity(&identity);
            }
            Some((Term::Token(_), _)) | None => {}
        }
    }

    /// Adds the variables that `keys` may select in `vars` and `hostvars`, and returns the
    /// identity.
    fn finish(mut self) -> Identity {
        let mut keys = std::mem::take(&mut self.keys);
        // The name of the `vars` lookup is a string too. As a key, it would select `hostvars` and then
        // each host's `vars`, and so render every variable of every host once for each host.
        keys.retain(|key| !SCOPE_VARIABLES.contains(&key.as_str()));
        if self.reads_any_variable {
            let is_selected = |name: &String| {
                !SCOPE_VARIABLES.contains(&name.as_str())
                    && !offline::is_marker(name)
                    && (keys.is_empty()
                        || keys
                            .iter()
                            .any(|key| name == key || key.len() > 1 && name.contains(key)))
            };
            for name in self.frame.names().into_iter().filter(is_selected) {
                self.add_variable(&name);
            }
        }
        if self.reads_any_host {
            let (frame, builder) = (self.frame, &mut self.builder);
            let (_, used) = taint::run_isolated(|| add_hosts(builder, &keys, frame));
            used.unknown.iter().for_each(|label| builder.add_identity(&Identity::of_label(label)));
        }
        self.builder.finish()
    }
}

/// Adds the variables `names` of every host, or all their variables if there are no names.
fn add_hosts(
    builder: &mut IdentityBuilder,
    names: &BTreeSet<String>,
    frame: &Arc<Frame>,
) -> Option<()> {
    let hosts = frame.lookup("hostvars")?;
    for host in hosts.try_iter().ok()? {
        let variables = hosts.get_item(&host).ok()?;
        if names.is_empty() {
            add_value(builder, &variables, 0);
        }
        let scope = variables.downcast_object_ref::<ScopeDict>()?;
        for name in names.iter().filter(|name| scope.0.may_define(name)) {
            if let Some(value) = variables.get_attr(name).ok().filter(|v| !v.is_undefined()) {
                // With only one variable, leaving out its name lets it be renamed.
                builder.add_text(&if names.len() == 1 {
                    host.to_string()
                } else {
                    format!("{host}.{name}")
                });
                add_value(builder, &value, 0);
            }
        }
    }
    Some(())
}

/// Adds a value to the digest. If one entry of a container cannot be evaluated, the others still
/// count.
fn add_value(builder: &mut IdentityBuilder, value: &JinjaValue, depth: usize) {
    if let Ok(data) = convert::to_data(value) {
        builder.add_value(&data);
        return;
    }
    builder.add_text("invalid");
    let is_map = value.kind() == ValueKind::Map;
    if depth == MAX_DEPTH || !is_map && value.kind() != ValueKind::Seq {
        return;
    }
    for item in value.try_iter().into_iter().flatten() {
        add_value(builder, &item, depth + 1);
        if is_map && let Ok(entry) = value.get_item(&item) {
            add_value(builder, &entry, depth + 1);
        }
    }
}

/// Returns the key that the tokens start with (`.a`, `['a']` or `[name]`), and its number of
/// tokens.
fn subscript(tokens: &[Token<'_>], frame: &Arc<Frame>) -> Option<(String, usize)> {
    match tokens {
        [Token::Symbol("."), Token::Word(_), Token::Symbol("("), ..] => None,
        [Token::Symbol("."), Token::Word(key), ..] => Some(((*key).to_owned(), 2)),
        [Token::Symbol("["), Token::Quoted(key), Token::Symbol("]"), ..] => {
            Some(((*key).to_owned(), 3))
        }
        [Token::Symbol("["), Token::Word(name), Token::Symbol("]"), ..] => {
            Some((frame.lookup(name)?.as_str()?.to_owned(), 3))
        }
        _ => None,
    }
}

/// Returns true if the term after these is the keyword of a statement.
fn starts_statement(before: &[Term<'_>]) -> bool {
    let last = before.iter().rfind(|term| !matches!(term, Term::Token(Token::Symbol("-" | "+"))));
    matches!(last, Some(Term::Token(Token::Symbol("{%"))))
}

/// Returns the first argument as a file name with `*` for each part that is not a known string.
fn name_pattern(terms: &[Term<'_>]) -> String {
    let (mut pattern, mut start, mut depth) = (String::new(), 0, 0_usize);
    for (index, term) in terms.iter().enumerate() {
        let Term::Token(Token::Symbol(text) | Token::Word(text)) = term else { continue };
        match *text {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" if depth > 0 => depth -= 1,
            _ if depth > 0 => {}
            "if" | "or" => break,
            "~" | "+" | "," | ")" | "-" | "%}" | "as" | "import" | "ignore" | "with"
            | "without" => {
                pattern += if let [Term::String(part)] = &terms[start..index] {
                    part.as_str()
                } else {
                    "*"
                };
                if !matches!(*text, "~" | "+") {
                    return pattern;
                }
                start = index + 1;
            }
            _ => {}
        }
    }
    "*".to_owned()
}
