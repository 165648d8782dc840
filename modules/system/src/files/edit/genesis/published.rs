//! Reads a finished genesis from `src` or `url`.

use super::agreement::{Genesis, agreed_path};
use super::{Args, geth};
use crate::web::get_url::Checksum;
use formats::digest::content_hash;
use host::Host;
use host::clients::http::{Request, without_credentials};
use protocol::outcome::{Failure, ModuleError};
use std::time::Duration;

/// The genesis of a public network may have hundreds of megabytes.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(1800);

pub(super) fn read(args: &Args, host: &mut Host) -> Result<Genesis, ModuleError> {
    let is_edited = args.founders.is_some()
        || args.parts.is_some()
        || !args.set.is_empty()
        || !args.add.is_empty();
    if is_edited || args.url.is_some() && args.blob.is_some() {
        return Err(ModuleError::failed(
            "`src` and `url` exclude each other, and `founders`, `parts`, `set` and `add`",
        ));
    }
    let checksum = Checksum::parse(args.checksum.as_deref().unwrap_or_default())?;
    if args.url.is_some() && checksum.is_none() {
        let failure = Failure::new(
            "`url` needs a `checksum`, because the genesis decides which chain the node joins",
        );
        return Err(failure
            .hint("set `checksum` to the `sha256:HEX` that the network has published")
            .into());
    }
    let origin =
        without_credentials(args.url.as_deref().or(args.source_name.as_deref()).unwrap_or("`src`"));
    let is_wanted = |bytes: &Vec<u8>| match (&args.blob, &checksum) {
        (Some(blob), _) => content_hash(bytes) == *blob,
        (None, checksum) => checksum.as_ref().is_some_and(|it| it.verify(bytes, "").is_ok()),
    };
    let mut present = host.files().read(&args.path)?.filter(is_wanted);
    if present.is_none() {
        present = host.files().read(&agreed_path(args))?.filter(is_wanted);
    }
    let bytes = match (present, &args.blob, &args.url) {
        (Some(bytes), ..) => bytes,
        (None, Some(blob), _) => host.fetch_content(blob)?.into_vec(),
        (None, None, Some(url)) => download(host, url)?,
        (None, None, None) => {
            return Err(ModuleError::failed(format!("{origin} was not sent to the host")));
        }
    };
    if let Some(checksum) = &checksum {
        checksum.verify(&bytes, &origin).map_err(|failure| host.defer_failure(failure))?;
    }
    let text = String::from_utf8(bytes)
        .map_err(|_| ModuleError::failed(format!("{origin} is not JSON text")))?;
    let genesis = Genesis::parse(&origin, text)?;
    geth::require_distinct_addresses(&genesis.json)?;
    Ok(genesis)
}

fn download(host: &mut Host, url: &str) -> Result<Vec<u8>, ModuleError> {
    let response = host.fetch(&Request { timeout: DOWNLOAD_TIMEOUT, ..Request::get(url) })?;
    match response.status.filter(|status| !(200..300).contains(status)) {
        None => Ok(response.body.into_vec()),
        Some(status) => {
            let message = format!(
                "{} cannot be downloaded: {status} {}",
                without_credentials(url),
                response.reason
            );
            Err(host.defer_failure(Failure::new(message)))
        }
    }
}
