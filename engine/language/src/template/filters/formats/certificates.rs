//! Filters from `community.crypto` that inspect certificates, signing requests, revocation lists
//! and keys.

use crate::template::values::call_arguments::{Call, DataFilter};
use crate::template::values::errors::template_error;
use crate::template::values::taint;
use certificates::x509::asn1::serials;
use certificates::x509::{
    ParseError, ParsedFields, certificate, crl, csr, private_key, public_key,
};
use host::files::content::large_content::LargeContent;
use host::{BlobSource, Host};
use minijinja::Error;
use protocol::outcome::ModuleError;
use protocol::value::{Map, Value};

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("x509_certificate_info", |v, _| {
        description_value(certificate::parse_certificate(string_bytes(v)?))
    }),
    ("openssl_csr_info", |v, _| description_value(csr::parse_csr(string_bytes(v)?))),
    ("x509_crl_info", |v, c| {
        description_value(crl::parse_crl(
            string_bytes(v)?,
            c.flag_or_none(0, "list_revoked_certificates")?.unwrap_or(true),
        ))
    }),
    ("openssl_publickey_info", |v, _| {
        description_value(public_key::parse_public_key(string_bytes(v)?))
    }),
    ("openssl_privatekey_info", private_key_info),
    ("split_pem", |v, _| {
        Ok(Value::list(
            serials::split_pem_blocks(&String::from_utf8_lossy(string_bytes(v)?))
                .into_iter()
                .map(Value::from),
        ))
    }),
    ("to_serial", |v, _| {
        serials::decimal_to_colon_hex(&v.to_string())
            .map(Value::from)
            .ok_or_else(|| template_error(format!("{v} is not a non-negative integer")))
    }),
    ("parse_serial", |v, _| {
        serials::parse_colon_hex(&v.to_string()).ok_or_else(|| {
            template_error(format!("{v} is not a number in hexadecimal, such as 01:ff"))
        })
    }),
];

/// Returns the bytes of a string input; fails for any other type.
fn string_bytes(value: &Value) -> Result<&[u8], Error> {
    value.as_str().map(str::as_bytes).ok_or_else(|| {
        template_error(format!("the input must be a string, not <class '{}'>", value.python_type()))
    })
}

/// Converts the description of a certificate, CSR, CRL or key to a dictionary, and a parse failure
/// to a template error.
fn description_value(found: Result<ParsedFields, ParseError>) -> Result<Value, Error> {
    found.map(Value::map).map_err(|reason| template_error(reason.to_string()))
}

/// An empty blob store, for a module that only reads its arguments.
struct NoBlobs;

impl BlobSource for NoBlobs {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        Err(ModuleError::failed(format!("there is no content {hash}")))
    }
}

/// Implements `openssl_privatekey_info` by running the module on the controller, with the local
/// `openssl`. The result is secret if `return_private_key_data` is true.
fn private_key_info(value: &Value, call: &Call) -> Result<Value, Error> {
    let mut args = Map::from_iter([(
        Value::str("content"),
        Value::str(String::from_utf8_lossy(string_bytes(value)?)),
    )]);
    args.extend(
        call.text(0, "passphrase")?
            .map(|passphrase| (Value::str("passphrase"), Value::from(passphrase))),
    );
    let with_secrets = call.flag(1, "return_private_key_data")?;
    args.insert(Value::str("return_private_key_data"), Value::Bool(with_secrets));
    let outcome = (private_key::MODULE.converge)(&args, &mut Host::new(Box::new(NoBlobs)));
    let mut returns = outcome.map_err(|error| match error {
        ModuleError::Failed(failure) => template_error(failure.message.clone()),
        ModuleError::Unknown(description) => template_error(description),
    })?;
    returns
        .returns
        .retain(|name, _| !matches!(name.as_str(), Some("can_load_key" | "can_parse_key")));
    if with_secrets {
        taint::mark_secret();
    }
    Ok(Value::from(returns.returns))
}
