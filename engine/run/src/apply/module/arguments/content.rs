//! Prepares modules that upload content from the controller: `copy`, `template`, `unarchive`,
//! `script`, `binary`, `uri`.

use super::source_file::{FileMetadata, find_source_file};
use super::template::render_template_file;
use super::{argument_diagnostic, directory, string_argument};
use crate::apply::context::{TaskContext, calls};
use crate::apply::module::ContentDisplay;
use crate::apply::module::placeholder::is_public_content;
use crate::apply::run::secret_arguments::with_kubernetes_secrets_marked;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::files::planned::PathLookup;
use language::files::{file_read_error, planned};
use language::template::Scope;
use protocol::arguments::{ArgumentError, FromValue};
use protocol::model::text::{Gap, Text};
use protocol::value::{Map, Value};
use std::io::Read;
use std::path::{Path, PathBuf};

/// The module to call and its arguments, or the reason why they are not available.
pub(crate) enum ModuleCall {
    /// The module and its arguments.
    Ready {
        /// The short name of the module.
        module: String,
        /// The arguments. Names that start with `_` are internal.
        args: Map,
        /// How a plan shows the content.
        display: ContentDisplay,
    },
    /// The call depends on this value, which is known only after apply.
    Unknown(String),
    /// The `src` of `template` does not exist. Unlike other errors in a task, `failed_when` may
    /// override this one.
    MissingTemplate(Box<Diagnostic>),
}

/// Returns true if a module's arguments must pass through [`prepare`].
pub(crate) fn may_send_content(module: &str) -> bool {
    matches!(
        module,
        "copy"
            | "template"
            | "unarchive"
            | "script"
            | "binary"
            | "genesis"
            | "assemble"
            | "uri"
            | "k8s"
            | "kubernetes"
    )
}

/// Records that the content of the current call is unknown, if its module sends any.
pub(crate) fn mark_unknown_in_call(module: &str) {
    if may_send_content(module) {
        calls::update(|call| call.set_content(Value::unknown("content")));
    }
}

/// Adds the content that [`prepare`] has put in the arguments to the current call.
pub(crate) fn add_to_call(args: &Map, display: &ContentDisplay) {
    const CONTENT: [&str; 6] = ["_blob", "_listing", "_tree", "_mode", "definition", "body"];
    calls::update(|call| {
        let parts = CONTENT.iter().filter_map(|name| Some((*name, args.get(*name)?.clone())));
        let has_gaps = display.placeholder_cause.is_some();
        call.set_content(if has_gaps { Value::unknown("content") } else { Value::map(parts) });
        if args.contains_key("_secret") {
            call.mark_secret();
        }
    });
}

/// Replaces controller content with hashes. The host requests the content if it does not already
/// have it.
pub(crate) fn prepare(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    name: &str,
    mut args: Map,
) -> Result<ModuleCall> {
    for (key, _) in &args {
        let key = key.to_string();
        if key.starts_with('_') && key != "_raw_params" {
            let hint = Some("names that start with `_` are reserved for internal use".to_string());
            let message = format!("`{name}` has no argument `{key}`");
            return Err(argument_diagnostic(
                ctx,
                ArgumentError { argument: Some(key), message, hint, ansible_message: None },
            ));
        }
    }
    if let Some((message, ansible_message)) = check_src_and_dest(name, &args) {
        return Err(Box::new(
            Diagnostic::input(message)
                .at(&ctx.task.action.place)
                .with_ansible_message(ansible_message),
        ));
    }
    match name {
        "template" => {
            let source = args.get("src").filter(|_| ctx.run.mode.will_be_applied()).cloned();
            let call = prepare_template(ctx, scope, args);
            let is_complete = matches!(&call, Ok(ModuleCall::Ready { display, .. }) if display.placeholder_cause.is_none());
            if let Some(source) = source.filter(|_| !is_complete) {
                super::template::read_named_files(ctx, scope, &source.reveal().to_string());
            }
            return call;
        }
        "script" => prepare_script(ctx, scope, &mut args)?,
        "assemble" => return prepare_assemble(ctx, scope, args),
        "uri" => attach_form_files(ctx, scope, &mut args)?,
        "k8s" | "kubernetes" => {
            render_k8s_templates(ctx, scope, &mut args)?;
            load_k8s_definition(ctx, scope, &mut args)?;
            args = with_kubernetes_secrets_marked(name, args);
        }
        _ => {}
    }
    let remote = ["remote_src", "copy"]
        .iter()
        .find_map(|n| args.get(*n).map(|v| (*n, bool::from_value(v).unwrap_or(false))));
    let is_on_controller = match remote {
        Some(("copy", copied)) => copied,
        Some((_, remote)) => !remote,
        None => true,
    };
    let source = args.get("src").map(|v| v.reveal().to_string());
    let sends_content = matches!(name, "copy" | "binary" | "genesis" | "uri")
        || name == "unarchive" && !source.as_deref().unwrap_or_default().contains("://");
    if let (Some(source), true, true) = (source, is_on_controller, sends_content) {
        if let Some(cause) = args.get("src").and_then(Value::first_unknown) {
            return Ok(ModuleCall::Unknown(cause.to_string()));
        }
        let path = find_source_file(ctx, scope, "files", &source)?;
        if attach_source(ctx, &mut args, &source, &path)? {
            mark_content_secret(name, &mut args);
        }
    }
    let mut display = ContentDisplay::default();
    if args.get("content").is_some_and(Value::has_secret) || scope.hidden {
        mark_content_secret(name, &mut args);
        let node = ctx
            .task
            .action
            .args
            .iter()
            .find(|(argument_name, _)| argument_name == "content")
            .filter(|_| name == "copy" && !scope.hidden);
        display.redacted = if_redacted(node.and_then(|(_, node)| {
            ctx.run.templates.render_with_gaps(node, &scope.template_scope())
        }));
    }
    Ok(ModuleCall::Ready { module: name.to_string(), args, display })
}

/// Checks for missing or conflicting `src`, `dest` and `content`. Returns the error as both the
/// engine's message and Ansible's.
fn check_src_and_dest(name: &str, args: &Map) -> Option<(String, &'static str)> {
    let is_set = |key: &str| {
        args.get(key).is_some_and(|v| !matches!(v.reveal(), Value::Null) && v.as_str() != Some(""))
    };
    let has_content = args.get("content").is_some_and(|v| !matches!(v.reveal(), Value::Null));
    match name {
        "copy" if is_set("src") && has_content => Some((
            "`copy` takes either `src` or `content`, not both".into(),
            "src and content are mutually exclusive",
        )),
        "copy" if !is_set("dest") => {
            Some(("`copy` needs the argument `dest`".into(), "dest is required"))
        }
        "copy" if !is_set("src") && !has_content => {
            Some(("`copy` needs `src` or `content`".into(), "src (or content) is required"))
        }
        "template" if !is_set("src") || !is_set("dest") => {
            let missing = if is_set("src") { "dest" } else { "src" };
            Some((
                format!("`template` needs the argument `{missing}`"),
                "src and dest are required",
            ))
        }
        "unarchive" if !is_set("src") || !is_set("dest") => {
            let missing = if is_set("src") { "dest" } else { "src" };
            Some((
                format!("`unarchive` needs the argument `{missing}`"),
                "src (or content) and dest are required",
            ))
        }
        _ => None,
    }
}

/// Returns the redacted rendering of content, unless nothing in it is redacted.
fn if_redacted(text: Option<Text>) -> Option<Text> {
    text.filter(|text| text.has(Gap::Secret))
}

/// Sets `_secret` in the arguments if the module is `copy`, so that its content is not shown.
fn mark_content_secret(name: &str, args: &mut Map) {
    if name == "copy" {
        args.insert("_secret".into(), Value::Bool(true));
    }
}

/// For a `form-multipart` body of `uri`, adds the content hash of each controller file that a part
/// names by `filename`.
fn attach_form_files(ctx: &TaskContext<'_>, scope: &HostScope, args: &mut Map) -> Result<()> {
    if args.get("body_format").and_then(Value::as_str) != Some("form-multipart") {
        return Ok(());
    }
    let Some(body) = args.get("body").and_then(Value::as_map) else { return Ok(()) };
    let mut body = body.clone();
    for part in body.values_mut() {
        let Some(fields) = part.as_map().filter(|fields| !fields.contains_key("content")) else {
            continue;
        };
        let Some(name) = fields.get("filename").filter(|name| name.first_unknown().is_none())
        else {
            continue;
        };
        let path = find_source_file(ctx, scope, "files", &name.reveal().to_string())?;
        let mut fields = fields.clone();
        fields.insert(
            "_blob".into(),
            Uploader { ctx, decrypt: true, any_encrypted: false }.add_file(&path)?.into(),
        );
        *part = fields.into();
    }
    args.insert("body".into(), body.into());
    Ok(())
}

/// Replaces `src` with the content hash of a controller file, or with a directory listing. Returns
/// true if any content was encrypted.
fn attach_source(ctx: &TaskContext<'_>, args: &mut Map, source: &str, path: &Path) -> Result<bool> {
    let decrypt = args.get("decrypt").is_none_or(|v| bool::from_value(v).unwrap_or(true));
    let mut uploader = Uploader { ctx, decrypt, any_encrypted: false };
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    if path.is_dir() {
        // As in rsync and Ansible, `dir` copies the directory itself and `dir/` copies its
        // contents.
        let prefix = if source.ends_with('/') { PathBuf::new() } else { PathBuf::from(&name) };
        let follow = bool_argument(args, "local_follow", true);
        args.insert(
            "_listing".into(),
            directory::listing(&mut uploader, path, &prefix, follow)?.into(),
        );
    } else {
        args.insert("_blob".into(), uploader.add_file(path)?.into());
    }
    args.insert("_source_name".into(), name.into());
    if args.get("mode").and_then(Value::as_str) == Some("preserve") {
        args.insert("_mode".into(), format!("{:04o}", FileMetadata::of(path)?.mode).into());
    }
    args.shift_remove("src");
    Ok(uploader.any_encrypted)
}

/// Registers controller files for hosts to download, decrypting them if needed.
pub(super) struct Uploader<'a> {
    ctx: &'a TaskContext<'a>,
    decrypt: bool,
    any_encrypted: bool,
}

impl Uploader<'_> {
    /// Makes a file available for hosts to download, decrypted if needed, and returns its content
    /// hash.
    fn add_file(&mut self, path: &Path) -> Result<String> {
        self.add_file_with_size(path, 0, None).map(|(hash, _)| hash)
    }

    /// Makes a file available for hosts to download, decrypted if needed. Returns its content hash
    /// and length. `size` is the length on disk, and `read` the content there, if known.
    pub(super) fn add_file_with_size(
        &mut self,
        path: &Path,
        size: u64,
        read: Option<&[u8]>,
    ) -> Result<(String, u64)> {
        let contents = self.ctx.run.remotes.contents();
        if let Ok(Some((content, secret))) = planned::content(path) {
            self.any_encrypted |= secret;
            let size = content.len() as u64;
            return Ok((contents.store(content), size));
        }
        self.any_encrypted |= self.ctx.run.templates.vault().is_secret_output_file(path);
        if let Some(content) = read
            && !(self.decrypt && language::vault::is_encrypted(content))
        {
            return Ok((contents.store_read_file(path, content), size));
        }
        if !self.decrypt || !has_vault_header(path) {
            return Ok((contents.store_file(path)?, size));
        }
        let bytes = language::files::inputs::read(path).map_err(|e| file_read_error(path, &e))?;
        let decrypted = self.ctx.run.templates.vault().decrypt_if_encrypted(path, &bytes)?;
        self.any_encrypted |= decrypted.is_some();
        let content = decrypted.map_or(bytes, |decrypted| decrypted.to_vec());
        let size = content.len() as u64;
        Ok((contents.store(content), size))
    }
}

/// Returns true if a file starts with a vault header. Reads only the first few bytes.
fn has_vault_header(path: &Path) -> bool {
    let mut start = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(32).read_to_end(&mut start));
    read.is_ok() && language::vault::is_encrypted(&start)
}

/// Renders the `src` of `template` on the controller. Returns the `copy` call that uploads the
/// result, or the unknown value that it depends on.
fn prepare_template(ctx: &TaskContext<'_>, scope: &HostScope, mut args: Map) -> Result<ModuleCall> {
    let Some(source) = args.shift_remove("src") else {
        return Err(Box::new(
            Diagnostic::input("`template` needs the argument `src`").at(&ctx.task.action.place),
        ));
    };
    if let Some(cause) = source.first_unknown() {
        return Ok(ModuleCall::Unknown(cause.to_string()));
    }
    let source = source.reveal().to_string();
    let path = match find_source_file(ctx, scope, "templates", &source) {
        Err(error) if error.kind == Kind::Input => return Ok(ModuleCall::MissingTemplate(error)),
        found => found?,
    };
    let (mut rendered, partial_text) = render_template_file(ctx, scope, &source, &path, &mut args)?;
    let mut display = ContentDisplay::default();
    if let Some(cause) = rendered.first_unknown() {
        let Some(text) = partial_text else { return Ok(ModuleCall::Unknown(cause.to_string())) };
        if text.has(Gap::Secret) {
            mark_content_secret("copy", &mut args);
            display.redacted = Some(text.clone());
        }
        display.placeholder_cause = Some(cause.into());
        rendered = text.to_string().into();
        let is_public = is_public_content(ctx, scope, &args, &text);
        calls::update(|call| call.set_partial_template(text, is_public));
    } else if rendered.has_secret() {
        display.redacted = if_redacted(partial_text);
    }
    if ctx.run.mode.is_apply() {
        calls::update(|call| call.set_rendered_template(rendered.clone()));
    }
    if rendered.has_secret() || scope.hidden {
        mark_content_secret("copy", &mut args);
    }
    let encoding =
        args.shift_remove("output_encoding").map(|v| v.reveal().to_string()).unwrap_or_default();
    let contents = ctx.run.remotes.contents();
    let blob = match rendered.reveal() {
        Value::Str(text) if encoding.is_empty() => contents.store_text(&text.to_arc()),
        other => contents.store(
            language::template::encode_string(&other.to_string(), &encoding)
                .map_err(|e| e.at(&ctx.task.action.place))?,
        ),
    };
    args.insert("_blob".into(), blob.into());
    args.insert(
        "_source_name".into(),
        path.file_name().unwrap_or_default().to_string_lossy().into_owned().into(),
    );
    if args.get("mode").and_then(Value::as_str) == Some("preserve") {
        args.insert("_mode".into(), format!("{:04o}", FileMetadata::of(&path)?.mode).into());
    }
    Ok(ModuleCall::Ready { module: "copy".into(), args, display })
}

/// `k8s`: if `src` names a file in the role's or playbook's `files` directory, loads it as the
/// definition. Any other `src` is a path on the host.
fn load_k8s_definition(ctx: &TaskContext<'_>, scope: &HostScope, args: &mut Map) -> Result<()> {
    let Some(name) = args
        .get("src")
        .filter(|name| name.first_unknown().is_none())
        .and_then(|name| name.reveal().as_str())
    else {
        return Ok(());
    };
    let has_definition =
        ["resource_definition", "definition", "inline"].iter().any(|name| args.contains_key(*name));
    if has_definition || name.is_empty() || name.starts_with(['/', '~']) || name.contains("://") {
        return Ok(());
    }
    let path = match planned::first_existing(
        scope.search_path("files").iter().map(|directory| directory.join(name)),
        false,
    ) {
        PathLookup::There(path) if path.is_file() => path,
        PathLookup::Open(reason) => return Err(Box::new(Diagnostic::new(Kind::Unknown, reason))),
        _ => return Ok(()),
    };
    planned::require_unaffected(&path).map_err(|reason| Diagnostic::new(Kind::Unknown, reason))?;
    let text = ctx.run.templates.vault().read_source(&path)?;
    let definition = Value::str(text.text());
    args.shift_remove("src");
    args.insert(
        "definition".into(),
        if text.is_secret() { definition.into_secret() } else { definition },
    );
    Ok(())
}

/// `k8s`: renders `template` into definitions.
fn render_k8s_templates(ctx: &TaskContext<'_>, scope: &HostScope, args: &mut Map) -> Result<()> {
    let Some(templates) =
        args.shift_remove("template").filter(|given| !matches!(given.reveal(), Value::Null))
    else {
        return Ok(());
    };
    let input_error =
        |message: &str| Box::new(Diagnostic::input(message).at(&ctx.task.action.place));
    if ["resource_definition", "definition", "inline", "src"]
        .iter()
        .any(|name| args.contains_key(*name))
    {
        return Err(input_error("`k8s` takes one of `template`, `definition` and `src`"));
    }
    if templates.first_unknown().is_some() {
        // The task itself reports what it depends on.
        args.insert("template".into(), templates);
        return Ok(());
    }
    let templates = templates.reveal();
    let mut definitions = Vec::new();
    for template in templates.as_list().unwrap_or(std::slice::from_ref(templates)) {
        let mut options = template.reveal().as_map().cloned().unwrap_or_default();
        let source = if options.is_empty() {
            template.reveal().to_string()
        } else {
            string_argument(&options, "path")
        };
        if source.is_empty() {
            return Err(input_error("`template` of `k8s` needs a `path`"));
        }
        definitions.push(
            render_template_file(
                ctx,
                scope,
                &source,
                &find_source_file(ctx, scope, "templates", &source)?,
                &mut options,
            )?
            .0,
        );
    }
    args.insert("definition".into(), Value::list(definitions));
    Ok(())
}

/// Prepares `script`: looks up the first word of its command line as a controller file, and adds
/// that file's content hash to `args`.
fn prepare_script(ctx: &TaskContext<'_>, scope: &HostScope, args: &mut Map) -> Result<()> {
    let line = args
        .shift_remove("_raw_params")
        .or_else(|| args.shift_remove("cmd"))
        .unwrap_or_else(|| Value::str(""));
    if let Some(cause) = line.first_unknown() {
        return Err(Box::new(Diagnostic::new(Kind::Unknown, cause)));
    }
    let (is_secret, line) = (line.has_secret(), line.reveal().to_string());
    let argv = transport::split_args(&line).map_err(|e| e.at(&ctx.task.action.place))?;
    let Some(file) = argv.first() else {
        let error = Diagnostic::input("`script` needs a file").at(&ctx.task.action.place);
        return Err(Box::new(error.with_ansible_message(system::commands::script::NO_SCRIPT)));
    };
    let path = find_source_file(ctx, scope, "files", file)?;
    let decrypt = args.get("decrypt").is_none_or(|v| bool::from_value(v).unwrap_or(true));
    let blob = Uploader { ctx, decrypt, any_encrypted: false }.add_file(&path)?;
    args.insert("_blob".into(), blob.into());
    args.insert(
        "_source_name".into(),
        path.file_name().unwrap_or_default().to_string_lossy().into_owned().into(),
    );
    let shell = super::defaults::configured_shell(ctx, scope)?;
    args.extend(shell.map(|shell| ("_shell".into(), shell)));
    args.insert(
        "_raw_params".into(),
        if is_secret { Value::from(line).into_secret() } else { line.into() },
    );
    Ok(())
}

/// Prepares `assemble`. With `remote_src: false` the fragments are controller files, and their
/// content hashes are added to the arguments.
fn prepare_assemble(ctx: &TaskContext<'_>, scope: &HostScope, mut args: Map) -> Result<ModuleCall> {
    let remote = args.get("remote_src").is_none_or(|v| bool::from_value(v).unwrap_or(true));
    let Some(source) = args.get("src").filter(|_| !remote) else {
        return Ok(ModuleCall::Ready {
            module: "assemble".into(),
            args,
            display: ContentDisplay::default(),
        });
    };
    if let Some(cause) = source.first_unknown() {
        return Ok(ModuleCall::Unknown(cause.to_string()));
    }
    let path = find_source_file(ctx, scope, "files", &source.reveal().to_string())?;
    let decrypt = args.get("decrypt").is_none_or(|v| bool::from_value(v).unwrap_or(true));
    let fragments =
        directory::fragments(&mut Uploader { ctx, decrypt, any_encrypted: false }, &path)?;
    args.insert("_tree".into(), fragments);
    Ok(ModuleCall::Ready { module: "assemble".into(), args, display: ContentDisplay::default() })
}

/// Returns a boolean argument, or `default` if it is missing or not a boolean.
pub(crate) fn bool_argument(args: &Map, name: &str, default: bool) -> bool {
    args.get(name).map_or(default, |v| bool::from_value(v).unwrap_or(default))
}
