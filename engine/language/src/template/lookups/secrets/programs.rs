//! Password manager lookups that run the manager's CLI: `pass`, 1Password's `op` and Bitwarden's
//! `bw`.
//!
//! Sources: <https://www.passwordstore.org>, <https://developer.1password.com/docs/cli/reference/>,
//! <https://bitwarden.com/help/cli/>.

use super::{Settings, cached_response, delegate_to_collection, store_error};
use crate::template::lookups::Request;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;
use services::Failure;
use std::process::{Command, Stdio};

/// Runs a program with these environment variables and returns its stdout, cached for the run.
/// `install` is the hint shown if it cannot be started.
fn cached_stdout(
    request: &Request<'_>,
    program: &str,
    args: &[String],
    variables: &[(&str, String)],
    install: &str,
) -> Result<super::Answer, Error> {
    cached_response(request, &format!("{program} {args:?} {variables:?}"), || {
        let mut command = Command::new(program);
        command
            .args(args)
            .envs(variables.iter().map(|(name, value)| (*name, value)))
            .stdin(Stdio::null());
        let output = command.output().map_err(|e| {
            Box::new(
                Failure::new(format!("cannot start `{program}`")).note(e.to_string()).hint(install),
            )
        })?;
        if output.status.success() {
            return Ok((Value::from(byte_text::lossless(&output.stdout)), None));
        }
        let stderr = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        Err(Box::new(Failure::new(format!("`{program}` failed")).note(if stderr.is_empty() {
            output.status.to_string()
        } else {
            stderr
        })))
    })
}

/// Implements `passwordstore`: returns the first line of an entry, or the value of `subkey`.
pub(super) fn passwordstore(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let settings = Settings::new(request);
    let text = |name: &str, environment: &[&str]| settings.text(&[name], &[], environment);
    let makes = |word: &str| {
        ["create=", "overwrite=", "missing=create"].iter().any(|option| word.starts_with(option))
    };
    let writes_entry = settings.flag("create", false)?
        || settings.flag("overwrite", false)?
        || text("missing", &[])?.as_deref() == Some("create");
    if writes_entry || request.texts().any(|term| term.split_whitespace().any(makes)) {
        return delegate_to_collection(
            request,
            "community.general.passwordstore",
            "making passwords",
        );
    }
    let folder = match text("directory", &["PASSWORD_STORE_DIR"])? {
        Some(folder) => vec![("PASSWORD_STORE_DIR", folder)],
        None => Vec::new(),
    };
    let program =
        if text("backend", &[])?.as_deref() == Some("gopass") { "gopass" } else { "pass" };
    let mut out = Vec::new();
    for term in request.texts() {
        // `example/test subkey=user` is the older form.
        let mut words = term.split_whitespace();
        let name = words.next().unwrap_or_default().to_owned();
        let given = |option: &str| {
            term.split_whitespace()
                .find_map(|word| word.strip_prefix(option)?.strip_prefix('=').map(str::to_owned))
        };
        let option =
            |option: &str| given(option).map_or_else(|| text(option, &[]), |value| Ok(Some(value)));
        let args = ["show".to_owned(), name.clone()];
        let printed = match cached_stdout(
            request,
            program,
            &args,
            &folder,
            "install it, or use another secret store",
        )? {
            Ok(printed) => printed.to_string(),
            Err(failure)
                if failure.notes.iter().any(|note| note.contains("not in the password store")) =>
            {
                match option("missing")?.as_deref() {
                    Some("empty" | "warn") => {
                        out.push(Value::Null);
                        continue;
                    }
                    _ => {
                        return Err(store_error(
                            failure,
                            Some(format!(
                                "passwordstore: passname {name} not found and missing=error is set"
                            )),
                        ));
                    }
                }
            }
            Err(failure) => return Err(store_error(failure, None)),
        };
        if option("returnall")?
            .is_some_and(|all| matches!(all.to_lowercase().as_str(), "true" | "yes" | "1"))
        {
            out.push(Value::str(printed.trim_end_matches('\n')));
            continue;
        }
        out.push(match option("subkey")?.as_deref() {
            None | Some("password") => Value::str(printed.lines().next().unwrap_or_default()),
            Some(key) => {
                let value = printed
                    .lines()
                    .skip(1)
                    .find_map(|line| line.split_once(':').filter(|(name, _)| name.trim() == key));
                match (value, option("missing_subkey")?.as_deref()) {
                    (Some((_, value)), _) => Value::str(value.trim()),
                    (None, Some("error")) => {
                        return Err(template_error(format!(
                            "passwordstore: subkey {key} for passname {name} not found"
                        )));
                    }
                    (None, _) => Value::Null,
                }
            }
        });
    }
    Ok(out)
}

/// Implements `onepassword`: returns a field of an item, or the value of an `op://…` reference.
pub(super) fn onepassword(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let settings = Settings::new(request);
    let text = |names: &[&str]| settings.text(names, &[], &[]);
    let variables: Vec<(&str, String)> = [
        ("OP_SERVICE_ACCOUNT_TOKEN", text(&["service_account_token"])?),
        ("OP_CONNECT_HOST", text(&["connect_host"])?),
        ("OP_CONNECT_TOKEN", text(&["connect_token"])?),
    ]
    .into_iter()
    .filter_map(|(name, value)| Some((name, value?)))
    .collect();
    let (field, section) = (
        text(&["field"])?.unwrap_or_else(|| "password".into()).to_lowercase(),
        text(&["section"])?.map(|name| name.to_lowercase()),
    );
    let mut out = Vec::new();
    for term in request.texts() {
        let is_reference = term.starts_with("op://");
        let mut args: Vec<String> = if is_reference {
            vec!["read".into(), "--".into(), term.clone()]
        } else {
            vec!["item".into(), "get".into(), term.clone(), "--format".into(), "json".into()]
        };
        for (flag, value) in [
            ("--vault", text(&["vault"])?.filter(|_| !is_reference)),
            ("--account", text(&["account_id"])?),
        ] {
            if let Some(value) = value {
                args.splice(0..0, [flag.to_owned(), value]);
            }
        }
        let printed = cached_stdout(
            request,
            "op",
            &args,
            &variables,
            "install 1Password's command line program, and sign in with `op signin`",
        )?;
        let printed = printed.map_err(|failure| store_error(failure, None))?.to_string();
        if is_reference {
            out.push(Value::str(printed.trim_end_matches('\n')));
            continue;
        }
        let item =
            Value::parse_json(&printed).map_err(|_| template_error("`op` printed no JSON"))?;
        let is = |value: Option<&Value>, wanted: &str| {
            value.is_some_and(|value| value.to_string().to_lowercase() == wanted)
        };
        let found =
            item.get("fields").and_then(Value::as_list).unwrap_or_default().iter().find(|one| {
                let at_home = section.as_ref().is_none_or(|name| {
                    one.get("section")
                        .is_some_and(|it| is(it.get("label"), name) || is(it.get("id"), name))
                });
                at_home && (is(one.get("label"), &field) || is(one.get("id"), &field))
            });
        out.push(found.and_then(|one| one.get("value")).cloned().unwrap_or_else(|| Value::str("")));
    }
    Ok(out)
}

/// Implements `bitwarden`: returns the items with a given name, or one field of each.
pub(super) fn bitwarden(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let settings = Settings::new(request);
    let text = |name: &str| settings.text(&[name], &[], &[]);
    let session: Vec<(&str, String)> =
        text("bw_session")?.into_iter().map(|key| ("BW_SESSION", key)).collect();
    let (field, search) = (text("field")?, text("search")?.unwrap_or_else(|| "name".into()));
    let mut out = Vec::new();
    for term in request.texts() {
        let mut args = if search == "id" {
            vec!["get".to_owned(), "item".into(), term.clone()]
        } else {
            vec!["list".to_owned(), "items".into(), "--search".into(), term.clone()]
        };
        for (flag, name) in
            [("--collectionid", "collection_id"), ("--organizationid", "organization_id")]
        {
            args.extend(text(name)?.into_iter().flat_map(|id| [flag.to_owned(), id]));
        }
        args.push("--nointeraction".into());
        let printed = cached_stdout(
            request,
            "bw",
            &args,
            &session,
            "install Bitwarden's command line program",
        )?;
        let printed = printed
            .map_err(|failure| {
                store_error(failure.hint("unlock it: export BW_SESSION=$(bw unlock --raw)"), None)
            })?
            .to_string();
        let printed =
            Value::parse_json(&printed).map_err(|_| template_error("`bw` printed no JSON"))?;
        let items = printed.as_list().map_or_else(|| vec![printed.clone()], <[Value]>::to_vec);
        let mut found = Vec::new();
        for item in items.iter().filter(|item| {
            search == "id" || item.get(&search).is_some_and(|value| value.to_string() == term)
        }) {
            let Some(field) = &field else {
                found.push(item.clone());
                continue;
            };
            let own = item
                .get("fields")
                .and_then(Value::as_list)
                .unwrap_or_default()
                .iter()
                .find(|one| one.get("name").is_some_and(|name| name.to_string() == *field));
            let value = own
                .and_then(|one| one.get("value"))
                .or_else(|| item.get("login").and_then(|login| login.get(field)))
                .or_else(|| item.get(field));
            found.push(value.cloned().ok_or_else(|| {
                template_error(format!("field {field} does not exist in {term}"))
            })?);
        }
        if let Some(count) = text("result_count")?.filter(|count| *count != found.len().to_string())
        {
            return Err(template_error(format!(
                "Number of results doesn't match result_count! ({} != {count})",
                found.len()
            )));
        }
        out.push(Value::list(found));
    }
    Ok(out)
}
