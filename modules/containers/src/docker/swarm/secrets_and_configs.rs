//! Shared implementation for swarm secrets and configs, whose content is immutable.

use crate::docker::{json_at, json_to_value, to_string_map};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use data_encoding::HEXLOWER;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::byte_text;
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha224};
use std::path::PathBuf;

/// The secret or config that a task requests.
pub(super) struct WantedObject<'a> {
    /// `secret` or `config`.
    pub(super) kind: &'static str,
    pub(super) name: &'a str,
    pub(super) present: bool,
    pub(super) data: Option<&'a str>,
    pub(super) data_is_b64: bool,
    pub(super) data_src: Option<&'a PathBuf>,
    pub(super) labels: Option<&'a Map>,
    pub(super) force: bool,
    pub(super) rolling_versions: bool,
    pub(super) versions_to_keep: i64,
    pub(super) template_driver: Option<&'a str>,
}

/// An existing secret or config.
#[derive(Default)]
struct ExistingObject {
    id: String,
    name: String,
    version: i64,
    labels: serde_json::Map<String, Json>,
    data: Option<String>,
}

/// The label that holds the content's digest, since the swarm never returns a secret's content.
const DIGEST_LABEL: &str = "ansible_key";
const VERSION_LABEL: &str = "ansible_version";

/// Creates, replaces or removes a secret or config. A change of content is detected by the digest
/// in its label.
pub(super) fn converge(
    wanted: &WantedObject<'_>,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let WantedObject { kind, name, .. } = wanted;
    let resource_kind = format!("swarm {kind}");
    if let Some(planned_digest) = host.planned_state(&resource_kind, name) {
        // An earlier task in the plan handled it, so only different content is a change.
        let digest = wanted_content(wanted, host)?.map(|c| digest(&c));
        let is_up_to_date = if wanted.present {
            planned_digest.to_string() == digest.clone().unwrap_or_default()
        } else {
            matches!(planned_digest, Value::Null)
        };
        if !is_up_to_date {
            let change = Change::new(
                if wanted.present { Action::Update } else { Action::Delete },
                resource_kind.as_str(),
                *name,
            );
            host.perform_change(
                change.field("content", "(other)", "(new)"),
                digest.into(),
                |_| Ok(()),
            )?;
        }
        return Ok(if wanted.present {
            Outcome::new().with_unknown(&format!("{kind}_id"))
        } else {
            Outcome::new()
        });
    }
    let mut existing = list_existing(wanted, engine, host)?;
    let remove = |object: &ExistingObject, host: &mut Host| {
        let response = host.docker_modify(
            engine,
            &DockerRequest::new("DELETE", format!("/{kind}s/{}", url_encode(&object.id))),
        )?;
        response
            .map(|a| a.require_success(&format!("Error removing {kind} {}", object.name)))
            .transpose()
            .map(|_| ())
    };
    if !wanted.present {
        if !existing.is_empty() {
            let change = Change::new(Action::Delete, resource_kind.as_str(), *name).field(
                "state",
                "present",
                Value::Null,
            );
            host.perform_change(change, Value::Null, |host| {
                existing.iter().try_for_each(|object| remove(object, host))
            })?;
        }
        return Ok(Outcome::new());
    }
    let Some(content) = wanted_content(wanted, host)? else {
        return Err(ModuleError::failed(
            "state is present but any of the following are missing: data, data_src",
        ));
    };
    let digest = digest(&content);
    let wanted_labels =
        wanted.labels.map(to_string_map).and_then(|l| l.as_object().cloned()).unwrap_or_default();
    let newest = existing.last();
    let is_up_to_date = newest.is_some_and(|object| {
        let digest_label = object.labels.get(DIGEST_LABEL).and_then(Json::as_str);
        digest_label.is_none_or(|known| known == digest)
            && wanted_labels.iter().all(|(k, v)| object.labels.get(k) == Some(v))
            && !wanted.force
    });
    let outcome = |id: &str, full_name: &str| {
        Outcome::new().with(&format!("{kind}_id"), id).with(&format!("{kind}_name"), full_name)
    };
    if let Some(object) = newest.filter(|_| is_up_to_date) {
        if !object.labels.contains_key(DIGEST_LABEL)
            && object.data != Some(STANDARD.encode(&content))
        {
            let name = &object.name;
            host.warn(format!(
                "the {kind} {name} was not created by this module and is kept, although its content may differ; set `force` to replace it"
            ));
        }
        return Ok(outcome(&object.id, &object.name));
    }
    let version = existing.iter().map(|object| object.version).max().unwrap_or(0) + 1;
    let full_name =
        if wanted.rolling_versions { format!("{name}_v{version}") } else { name.to_string() };
    let mut labels = wanted_labels;
    labels.insert(DIGEST_LABEL.into(), json!(digest));
    if wanted.rolling_versions {
        labels.insert(VERSION_LABEL.into(), json!(version.to_string()));
    }
    let mut body = json!({"Name": full_name, "Data": STANDARD.encode(&content), "Labels": labels});
    if let Some(driver) = wanted.template_driver {
        body["Templating"] = json!({"Name": driver});
    }
    let before = newest
        .and_then(|object| object.labels.get(DIGEST_LABEL))
        .map_or(Value::Null, json_to_value);
    let change = Change::new(
        if newest.is_some() { Action::Update } else { Action::Create },
        resource_kind.as_str(),
        *name,
    )
    .field("sha224", before, digest.as_str());
    let mut id = String::new();
    host.perform_change(change, Value::str(&digest), |host| {
        let old = if wanted.rolling_versions { Vec::new() } else { std::mem::take(&mut existing) };
        if !old.is_empty() {
            // The old object must be deleted to free its name, and a secret cannot be restored. So
            // first check under a temporary name that the new one can be created.
            let trial = ExistingObject {
                id: create(kind, &with_name(&body, &trial_name(&full_name)), engine, host)?,
                name: trial_name(&full_name),
                ..ExistingObject::default()
            };
            remove(&trial, host)?;
        }
        old.iter().try_for_each(|object| remove(object, host))?;
        id = create(kind, &body, engine, host)
            .map_err(|why| restore_old(why, kind, &old, engine, host))?;
        // Versions that a service still uses cannot be deleted and are kept.
        let excess_count = existing
            .len()
            .saturating_sub(usize::try_from(wanted.versions_to_keep.max(1) - 1).unwrap_or(0));
        if wanted.rolling_versions && wanted.versions_to_keep >= 0 {
            for object in existing.iter().take(excess_count) {
                host.docker_modify(
                    engine,
                    &DockerRequest::new("DELETE", format!("/{kind}s/{}", url_encode(&object.id))),
                )?;
            }
        }
        Ok(())
    })?;
    Ok(if id.is_empty() {
        Outcome::new().with_unknown(&format!("{kind}_id")).with(&format!("{kind}_name"), full_name)
    } else {
        outcome(&id, &full_name)
    })
}

/// Creates a secret or config and returns its ID.
fn create(
    kind: &str,
    body: &Json,
    engine: &Engine,
    host: &mut Host,
) -> Result<String, ModuleError> {
    let response = host
        .docker_modify(engine, &DockerRequest::post(format!("/{kind}s/create"), body))?
        .unwrap_or_default();
    let created = response
        .require_success(&format!(
            "Error creating {kind} {}",
            body["Name"].as_str().unwrap_or_default()
        ))?
        .json();
    Ok(created["ID"].as_str().unwrap_or_default().to_string())
}

/// Returns a copy of the request body with another `Name`.
fn with_name(body: &Json, name: &str) -> Json {
    let mut body = body.clone();
    body["Name"] = json!(name);
    body
}

/// Returns the temporary name for a trial creation of a secret or config, within the swarm's limit
/// of 64 characters.
fn trial_name(name: &str) -> String {
    format!("{}.successor", name.chars().take(54).collect::<String>())
}

/// Recreates the deleted old configs after a failed replacement; secrets cannot be, as their
/// content is unreadable. Returns `why` with a note on each.
fn restore_old(
    why: ModuleError,
    kind: &str,
    old: &[ExistingObject],
    engine: &Engine,
    host: &mut Host,
) -> ModuleError {
    let ModuleError::Failed(mut failure) = why else { return why };
    for object in old {
        let body = object
            .data
            .as_ref()
            .map(|data| json!({"Name": object.name, "Data": data, "Labels": object.labels}));
        let is_restored = body.is_some_and(|body| create(kind, &body, engine, host).is_ok());
        failure.message += &format!(
            "; the {kind} {} {}",
            object.name,
            if is_restored { "was restored" } else { "is gone" }
        );
    }
    ModuleError::Failed(failure)
}

/// Returns the SHA-224 of the content, in hex.
fn digest(content: &[u8]) -> String {
    HEXLOWER.encode(&Sha224::digest(content))
}

/// Returns the bytes given by `data`, Base64-decoded if asked, or read from `data_src`; `None` if
/// neither is set.
fn wanted_content(
    wanted: &WantedObject<'_>,
    host: &mut Host,
) -> Result<Option<Vec<u8>>, ModuleError> {
    match (wanted.data, wanted.data_src) {
        (Some(_), Some(_)) => {
            Err(ModuleError::failed("parameters are mutually exclusive: data|data_src"))
        }
        (Some(text), None) if wanted.data_is_b64 => {
            let bytes = STANDARD.decode(text.split_whitespace().collect::<String>());
            bytes.map(Some).map_err(|e| ModuleError::failed(format!("data is not Base64: {e}")))
        }
        (Some(text), None) => Ok(Some(byte_text::to_raw_bytes(text))),
        (None, Some(path)) => {
            let read = host.files().read(path)?;
            read.map(Some).ok_or_else(|| {
                Failure::new(format!(
                    "Error while reading {}: there is no such file",
                    path.display()
                ))
                .into()
            })
        }
        (None, None) => Ok(None),
    }
}

/// Returns the swarm's secrets or configs with this name, or its `NAME_vN` versions if rolling, the
/// newest last.
fn list_existing(
    wanted: &WantedObject<'_>,
    engine: &Engine,
    host: &mut Host,
) -> Result<Vec<ExistingObject>, ModuleError> {
    let filter = json!({"name": [wanted.name]}).to_string();
    let response = host.docker_read(
        engine,
        &DockerRequest::new("GET", format!("/{}s?filters={}", wanted.kind, url_encode(&filter))),
    )?;
    if response.status == 503 {
        // The node is not a swarm manager. In a plan, an earlier task may make it one.
        return Err(host.defer_failure(Failure::new(format!(
            "Error accessing {}s: {}",
            wanted.kind,
            response.message()
        ))));
    }
    let found = response.require_success(&format!("Error accessing {}s", wanted.kind))?.json();
    let mut all: Vec<ExistingObject> = found
        .as_array()
        .into_iter()
        .flatten()
        .map(|object| ExistingObject {
            id: object["ID"].as_str().unwrap_or_default().to_string(),
            name: json_at(object, "Spec.Name").as_str().unwrap_or_default().to_string(),
            version: json_at(object, "Spec.Labels.ansible_version")
                .as_str()
                .and_then(|v| v.parse().ok())
                .unwrap_or(0),
            labels: json_at(object, "Spec.Labels").as_object().cloned().unwrap_or_default(),
            data: json_at(object, "Spec.Data").as_str().map(str::to_string),
        })
        .filter(|object| match wanted.rolling_versions {
            true => object
                .name
                .strip_prefix(wanted.name)
                .and_then(|rest| rest.strip_prefix("_v"))
                .is_some_and(|v| v.parse::<i64>().is_ok()),
            false => object.name == wanted.name,
        })
        .collect();
    all.sort_by_key(|object| object.version);
    Ok(all)
}
