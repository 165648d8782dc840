//! `community.sops.sops`: SOPS-encrypted files.
//!
//! Source: <https://docs.ansible.com/ansible/latest/collections/community/sops/sops_lookup.html>.

use super::{cached_response, store_error};
use crate::configuration::OptionOrigin::Argument;
use crate::template::lookups::LookupRequest;
use crate::template::lookups::files::find_file;
use crate::template::lookups::settings::LookupOptions;
use crate::template::values::errors::template_error;
use crate::vault::sops::options::Options;
use crate::vault::sops::{Format, Selection, decrypt_file};
use base64::prelude::{BASE64_STANDARD, Engine};
use minijinja::Error;
use protocol::byte_text;
use protocol::value::Value;

/// The options that only the lookup has. Results are secret whatever `register_result_as_secret`
/// is set to.
const LOOKUP_OPTIONS: &[&str] = &[
    "base64",
    "empty_on_not_exist",
    "extract",
    "input_type",
    "output_type",
    "register_result_as_secret",
    "rstrip",
];

/// Implements the `sops` lookup: returns the decrypted content of each file.
pub(super) fn decrypt_files(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let settings = LookupOptions::new(request);
    settings.warn_unknown_options("sops", &[LOOKUP_OPTIONS, &Options::names()]);
    let options = Options::read(|origins| settings.non_empty(origins), template_error)?;
    let format = |option: &str| {
        let name = settings.string(&[Argument(option)])?;
        let parse = |name: String| {
            Format::from_name(&name).ok_or_else(|| {
                template_error(format!(
                    "the option `{option}` is invalid: SOPS has no format {name}"
                ))
            })
        };
        name.map(parse).transpose()
    };
    let selection = Selection {
        input: format("input_type")?,
        output: format("output_type")?,
        extract: settings.argument(&["extract"])?,
    };
    let strip_right = settings.flag("rstrip", true)?;
    let mut out = Vec::new();
    for term in request.term_strings() {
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
        let cache_key = format!("sops {} {version:?} {selection:?}", path.display());
        let response = cached_response(request, &cache_key, || {
            decrypt_file(&path, &selection, &options).map(|text| (Value::from(text), None))
        })?;
        let text = response.map_err(|failure| store_error(failure, None))?.to_string();
        out.push(if settings.flag("base64", false)? {
            let bytes = byte_text::to_raw_bytes(&text);
            let bytes = if strip_right { bytes.trim_ascii_end() } else { bytes.as_slice() };
            Value::from(BASE64_STANDARD.encode(bytes))
        } else {
            Value::str(if strip_right { text.trim_end() } else { text.as_str() })
        });
    }
    Ok(out)
}
