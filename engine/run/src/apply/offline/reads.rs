//! Finds the variables that a task may read from its text, because rendering stops at a false
//! condition, an error or an unknown value.

use super::variables::add_current_value;
use crate::apply::context::TaskContext;
use crate::apply::module::arguments::source_file::find_source_file;
use crate::vars::{HostScope, MAGIC, fact_names};
use language::confinement::{Identity, IdentityBuilder};
use language::locks::lock;
use language::source::SourceLocation;
use language::template::{Binding, Scope};
use language::yaml::{Data, Node};
use playbook::short_name;
use std::collections::{BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Mutex};

/// The words of a Jinja tag that chooses between outputs.
const BRANCH_WORDS: [&str; 4] = ["if", "elif", "for", "ternary"];

/// A variable that a template names.
#[derive(Clone)]
pub(super) struct Read {
    pub(super) name: String,
    pub(super) location: SourceLocation,
    /// False if the template tests whether it is defined, or has a default.
    pub(super) is_required: bool,
    /// True if it decides which part of the template is used.
    pub(super) decides_branch: bool,
    /// The name of a fact as it is written and as it is probably meant, if they differ.
    pub(super) misspelt_fact: Option<(String, String)>,
}

/// Every host has the same templates. These are keyed by text, with lines relative to it.
type Parsed = HashMap<String, Arc<[Read]>>;
static TEMPLATES: LazyLock<Mutex<Parsed>> = LazyLock::new(Mutex::default);
static CONDITIONS: LazyLock<Mutex<Parsed>> = LazyLock::new(Mutex::default);

fn parse(
    ctx: &TaskContext<'_>,
    text: &str,
    location: &SourceLocation,
    is_condition: bool,
) -> Arc<[Read]> {
    let mut cache = lock(if is_condition { &CONDITIONS } else { &TEMPLATES });
    if let Some(reads) = cache.get(text) {
        return reads.clone();
    }
    // A template with a syntax error reads nothing. Rendering it reports the error.
    let references =
        ctx.run.templates.variables_read(text, location, is_condition).unwrap_or_default();
    let tags = [("{%", "%}"), ("{{", "}}")].into_iter().flat_map(|(open, close)| {
        text.split(open).skip(1).filter_map(move |rest| rest.split(close).next())
    });
    let deciding: BTreeSet<&str> = tags
        .map(|tag| tag.split(|c: char| !c.is_alphanumeric() && c != '_'))
        .filter(|words| words.clone().any(|word| BRANCH_WORDS.contains(&word)))
        .flatten()
        .collect();
    let mut seen = BTreeSet::new();
    let reads = references.read.iter().filter(|(name, ..)| seen.insert(name)).map(
        |(name, line, column)| Read {
            name: name.clone(),
            location: SourceLocation {
                line: *line,
                column: *column,
                length: 0,
                ..location.clone()
            },
            is_required: !references.optional.contains(name),
            decides_branch: deciding.contains(name.as_str()),
            misspelt_fact: misspelt_fact(name, text),
        },
    );
    cache.entry(text.to_owned()).or_insert(reads.collect()).clone()
}

/// Checks a variable that `text` reads, or the literal keys that it reads from `ansible_facts`.
fn misspelt_fact(variable: &str, text: &str) -> Option<(String, String)> {
    if variable != "ansible_facts" {
        return fact_names::intended_variable(variable).map(|fact| (variable.to_owned(), fact));
    }
    text.split(variable).skip(1).find_map(|rest| {
        let rest = [".", "['", "[\""].iter().find_map(|start| rest.strip_prefix(start))?;
        let key = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
        Some((key.to_owned(), fact_names::intended_key(key)?.to_owned()))
    })
}

/// Returns the variables that a value or a condition names.
pub(super) fn in_node(ctx: &TaskContext<'_>, node: &Node, is_condition: bool) -> Vec<Read> {
    match node.data() {
        Data::Str(text) if is_condition || text.contains("{{") || text.contains("{%") => {
            let reads = parse(ctx, text, node.place(), is_condition);
            reads
                .iter()
                .map(|read| Read { location: node.place().clone(), ..read.clone() })
                .collect()
        }
        Data::List(items) => {
            items.iter().flat_map(|item| in_node(ctx, item, is_condition)).collect()
        }
        Data::Map(pairs) => {
            pairs.iter().flat_map(|(_, value)| in_node(ctx, value, false)).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns the variables that a task's arguments and its template file name.
pub(super) fn in_arguments(ctx: &TaskContext<'_>, scope: &HostScope) -> Vec<Read> {
    let mut reads: Vec<Read> = arguments(ctx).flat_map(|node| in_node(ctx, node, false)).collect();
    if short_name(&ctx.task.action.module) == "template"
        && let Some(path) = source_file(ctx, scope)
    {
        reads.extend(in_template(ctx, &path));
    }
    reads
}

fn in_template(ctx: &TaskContext<'_>, path: &Path) -> Vec<Read> {
    // Rendering reports a template that cannot be read.
    let Ok(source) = ctx.run.templates.vault().read_source(path) else { return Vec::new() };
    let start = SourceLocation { source: source.clone(), line: 1, column: 1, length: 0 };
    let mut reads = parse(ctx, source.text(), &start, false).to_vec();
    reads.iter_mut().for_each(|read| read.location.source = source.clone());
    reads
}

/// Returns a hash of a task's text, and those of the `wanted` variables that it or its `template` names.
pub(super) fn summary(
    ctx: &TaskContext<'_>,
    template: Option<&Path>,
    wanted: &BTreeSet<String>,
) -> (u64, Vec<String>) {
    /// By the task's location and column, and the template. All hosts and items have the same.
    type Summaries = HashMap<(String, u32, Option<PathBuf>), (u64, Vec<String>)>;
    static SUMMARIES: LazyLock<Mutex<Summaries>> = LazyLock::new(Mutex::default);
    let select = |reads: Vec<Read>| {
        reads.into_iter().map(|read| read.name).filter(|name| wanted.contains(name))
    };
    let summarize = || {
        let (task, mut hasher, mut reads) = (ctx.task, DefaultHasher::new(), Vec::new());
        short_name(&task.action.module).hash(&mut hasher);
        let items = task.looped.iter().map(|task_loop| &task_loop.items);
        for node in
            arguments(ctx).chain(items).chain(task.keywords.vars.iter().map(|(_, node)| node))
        {
            node.raw_value().to_string().hash(&mut hasher);
            if !wanted.is_empty() {
                reads.extend(in_node(ctx, node, false));
            }
        }
        reads.extend(
            template
                .filter(|_| !wanted.is_empty())
                .into_iter()
                .flat_map(|path| in_template(ctx, path)),
        );
        (hasher.finish(), select(reads).collect())
    };
    let key = (ctx.task_info.place.clone(), ctx.task.place.column, template.map(Path::to_owned));
    let (hash, mut names) = lock(&SUMMARIES).entry(key).or_insert_with(summarize).clone();
    for node in ctx.inherited.when.iter().filter(|_| !wanted.is_empty()) {
        names.extend(select(in_node(ctx, node, true)));
    }
    (hash, names)
}

/// Adds the variables that the definitions of these variables name in turn.
pub(super) fn with_indirect(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    mut pending: Vec<Read>,
) -> Vec<Read> {
    let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
    while let Some(read) = pending.pop() {
        if !seen.insert((read.name.clone(), read.decides_branch, read.misspelt_fact.is_some())) {
            continue;
        }
        if let Some(Binding::Source(node)) = scope.lookup(&read.name) {
            pending.extend(in_node(ctx, &node, false).into_iter().map(|inner| Read {
                is_required: inner.is_required && read.is_required,
                decides_branch: inner.decides_branch || read.decides_branch,
                ..inner
            }));
        }
        all.push(read);
    }
    all
}

fn arguments<'a>(ctx: &TaskContext<'a>) -> impl Iterator<Item = &'a Node> + use<'a> {
    let action = &ctx.task.action;
    action.args.iter().map(|(_, node)| node).chain(&action.free_form).chain(&action.templates)
}

/// Returns the project file that the task's `src` names, if it is known and exists.
pub(super) fn source_file(ctx: &TaskContext<'_>, scope: &HostScope) -> Option<PathBuf> {
    let (_, node) = ctx.task.action.args.iter().find(|(name, _)| name == "src")?;
    let name = ctx.run.templates.render_value(node, &scope.template_scope()).ok()?;
    let name = name.as_str()?;
    // For most modules, an absolute path is on the host.
    let kind = match short_name(&ctx.task.action.module) {
        "template" => "templates",
        module if module == "copy" || Path::new(name).is_relative() => "files",
        _ => return None,
    };
    find_source_file(ctx, scope, kind, name).ok()
}

/// Returns a digest of a task that cannot be evaluated: its text, its source file, and the values of
/// the variables that they name.
pub(super) fn task_identity(ctx: &TaskContext<'_>, scope: &HostScope) -> Identity {
    let (task, mut builder) = (ctx.task, IdentityBuilder::default());
    builder.add_text(short_name(&task.action.module));
    let keywords = ["become", "become_user", "delegate_to", "environment", "no_log"];
    let keywords = keywords.iter().filter_map(|name| ctx.inherited.innermost_keyword(name));
    for (name, _) in task.action.args.iter().chain(&task.keywords.vars) {
        builder.add_text(name);
    }
    // One item does not depend on the others, and hashing them all for each would take quadratic time.
    let task_loop = task.looped.as_ref().filter(|_| !scope.locals.contains_key("ansible_loop_var"));
    let values = arguments(ctx)
        .chain(task_loop.map(|task_loop| &task_loop.items))
        .chain(task.keywords.vars.iter().map(|(_, node)| node))
        .chain(&task.notify)
        .chain(keywords);
    let mut reads = Vec::new();
    for (node, is_condition) in
        values.map(|node| (node, false)).chain(ctx.inherited.when.iter().map(|node| (node, true)))
    {
        builder.add_value(&node.raw_value());
        reads.extend(in_node(ctx, node, is_condition));
    }
    for read in with_indirect(ctx, scope, reads) {
        match scope.lookup(&read.name) {
            // With `groups`, every new host would change the task.
            _ if MAGIC.contains(&read.name.as_str()) => {}
            Some(Binding::Source(node)) => builder.add_value(&node.raw_value()),
            _ => add_current_value(ctx, scope, &read.name, &mut builder),
        }
    }
    if let Some(file) = source_file(ctx, scope) {
        builder.add_identity(&ctx.run.templates.identify_paths(&[file], &scope.template_scope()));
    }
    builder.finish()
}
