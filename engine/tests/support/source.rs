//! Reads a crate's modules and the paths that they use. It works on Rust tokens, so formatting,
//! comments and strings have no effect.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use std::path::{Path, PathBuf};

/// A module in its own file, or inline.
pub(crate) struct SourceModule {
    /// Its path from the crate's root.
    pub(crate) name: Vec<String>,
    pub(crate) file: PathBuf,
    pub(crate) paths: Vec<UsedPath>,
    /// Its tokens, without those of its submodules.
    pub(crate) code: Vec<TokenTree>,
}

/// A path in an import, a type or an expression.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UsedPath {
    pub(crate) segments: Vec<String>,
    /// The name after `as`.
    pub(crate) alias: Option<String>,
}

/// Follows the `mod` declarations from a crate's root file.
pub(crate) fn read_crate(root: &Path) -> Vec<SourceModule> {
    let mut modules = Vec::new();
    read_module(Vec::new(), root, root.parent().unwrap(), tokenize(root), &mut modules);
    modules
}

/// Reads the library and the program in a source directory, without their tests.
pub(crate) fn product_modules(directory: &Path) -> Vec<SourceModule> {
    let is_test = |name: &String| name.ends_with("tests") || name == "test_support";
    let roots = ["lib.rs", "main.rs"].map(|name| directory.join(name));
    let modules = roots.iter().filter(|root| root.exists()).flat_map(|root| read_crate(root));
    modules.filter(|module| !module.name.iter().any(is_test)).collect()
}

fn tokenize(file: &Path) -> TokenStream {
    let text =
        std::fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    text.parse().unwrap()
}

fn read_module(
    name: Vec<String>,
    file: &Path,
    directory: &Path,
    tokens: TokenStream,
    modules: &mut Vec<SourceModule>,
) {
    let (mut tokens, mut code) = (tokens.into_iter(), Vec::new());
    while let Some(token) = tokens.next() {
        if !is_word(&token, "mod") {
            code.push(token);
            continue;
        }
        let child = tokens.next().unwrap().to_string();
        let directory = directory.join(child.trim_start_matches("r#"));
        let name = [&name[..], &[child]].concat();
        if let Some(TokenTree::Group(body)) = tokens.next() {
            read_module(name, file, &directory, body.stream(), modules);
        } else {
            let beside = directory.with_extension("rs");
            let file = if beside.exists() { beside } else { directory.join("mod.rs") };
            read_module(name, &file, &directory, tokenize(&file), modules);
        }
    }
    let mut paths = Vec::new();
    collect_paths(&code, &[], &mut paths);
    modules.push(SourceModule { name, file: file.to_owned(), paths, code });
}

pub(crate) fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(name) if name == word)
}

fn is_colon(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Punct(mark) if mark.as_char() == ':')
}

/// Collects the paths that have several segments. `prefix` precedes the braces of an import.
fn collect_paths(mut tokens: &[TokenTree], prefix: &[String], paths: &mut Vec<UsedPath>) {
    let mut segments = prefix.to_vec();
    while let Some((token, rest)) = tokens.split_first() {
        tokens = rest;
        let mut alias = None;
        match token {
            TokenTree::Ident(name) => {
                if name != "self" {
                    segments.push(name.to_string());
                }
                match rest {
                    [first, second, after @ ..] if is_colon(first) && is_colon(second) => {
                        tokens = after;
                        continue;
                    }
                    [word, TokenTree::Ident(new), after @ ..] if is_word(word, "as") => {
                        (alias, tokens) = (Some(new.to_string()), after);
                    }
                    _ => {}
                }
            }
            TokenTree::Group(group) => {
                let inside: Vec<TokenTree> = group.stream().into_iter().collect();
                // `pub(in path)` uses nothing.
                if !inside.first().is_some_and(|first| is_word(first, "in")) {
                    let is_import = group.delimiter() == Delimiter::Brace;
                    collect_paths(&inside, if is_import { &segments } else { &[] }, paths);
                }
                segments.clear();
            }
            _ if segments == prefix => continue,
            _ => {}
        }
        let segments = std::mem::replace(&mut segments, prefix.to_vec());
        if segments.len() > 1 {
            paths.push(UsedPath { segments, alias });
        }
    }
}

#[test]
fn paths_are_found_in_imports_expressions_and_macros() {
    let code = r#"use crate::a::{self, b::{C as D,
        E}, f::*}; // no::comment
        pub(in crate::no) fn g() { format!("no::string", super::h::i::<J>()) }"#;
    let mut paths = Vec::new();
    collect_paths(&Vec::from_iter(code.parse::<TokenStream>().unwrap()), &[], &mut paths);
    assert_eq!(
        Vec::from_iter(paths.iter().map(|path| path.segments.join("::"))),
        ["crate::a", "crate::a::b::C", "crate::a::b::E", "crate::a::f", "super::h::i"]
    );
    assert_eq!(paths[1].alias.as_deref(), Some("D"));
}
