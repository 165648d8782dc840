//! `community.sops.sops`: SOPS-encrypted files.
//!
//! Source: <https://docs.ansible.com/ansible/latest/collections/community/sops/sops_lookup.html>.

use super::{Settings, cached_response, store_error};
use crate::template::lookups::Request;
use crate::template::lookups::files::find_file;
use crate::template::values::errors::template_error;
use crate::vault::sops::{Format, decrypt_file};
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;

/// Each key option, the Ansible variable that sets it for all lookups, and the environment variable
/// that SOPS reads.
const KEY_OPTIONS: [(&str, &str, &str); 3] = [
    ("age_key", "sops_age_key", "SOPS_AGE_KEY"),
    ("age_keyfile", "sops_age_keyfile", "SOPS_AGE_KEY_FILE"),
    ("age_key_cmd", "sops_age_key_cmd", "SOPS_AGE_KEY_CMD"),
];

/// Implements the `sops` lookup: returns the decrypted content of each file.
pub(super) fn decrypt_files(request: &Request<'_>) -> Result<Vec<Value>, Error> {
    let settings = Settings::new(request);
    let mut around = settings.around.clone();
    for (option, variable, name) in KEY_OPTIONS {
        let own = format!("ANSIBLE_SOPS_{}", option.to_uppercase());
        if let Some(value) = settings.text(&[option], &[variable], &[&own])? {
            around.set(name, &value);
        }
    }
    let format = |name: &str| {
        settings
            .text(&[name], &[], &[])?
            .map(|name| {
                Format::from_name(&name)
                    .ok_or_else(|| template_error(format!("SOPS has no format {name}")))
            })
            .transpose()
    };
    let (input, output) = (format("input_type")?, format("output_type")?);
    let extract = settings.text(&["extract"], &[], &[])?;
    let mut out = Vec::new();
    for term in request.texts() {
        let Some(path) = find_file(request, &term, "files")? else {
            if settings.flag("empty_on_not_exist", false)? {
                out.push(Value::str(""));
                continue;
            }
            return Err(template_error(format!("could not locate file in lookup: {term}")));
        };
        // A task may rewrite the file.
        let version =
            path.metadata().ok().map(|metadata| (metadata.modified().ok(), metadata.len()));
        let question =
            format!("sops {} {version:?} {input:?} {output:?} {extract:?}", path.display());
        let answer = cached_response(request, &question, || {
            decrypt_file(&path, input, output, extract.as_deref(), &around)
                .map(|text| (Value::from(text), None))
        })?;
        let text = answer.map_err(|failure| store_error(failure, None))?.to_string();
        let text = if settings.flag("rstrip", true)? { text.trim_end().to_owned() } else { text };
        let text = if settings.flag("base64", false)? {
            data_encoding::BASE64.encode(&byte_text::restored(&text))
        } else {
            text
        };
        out.push(Value::from(text));
    }
    Ok(out)
}
