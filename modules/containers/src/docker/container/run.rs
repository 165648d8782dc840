//! Converges a container to the state that its task requests.

use super::super::compare::{Shape, Strictness};
use super::super::{image_name, is_image_id, json_at, json_to_value, short_id, split_image_name};
use super::comparisons::Comparisons;
use super::inherited::CarriedOver;
use super::networks::{self, NetworkChanges};
use super::operations::CreationInputs;
use super::options::{Context, Setting, desired_settings};
use super::references::{self, ContainerLookup, Namespace, container_name};
use super::replace::old_container_name;
use super::status::Status;
use super::{
    Args, DefaultBehavior, ImageComparison, LabelMismatch, NameMismatch, Pull, PullForesight,
    State, set_at_path,
};
use crate::docker::image::pull;
use crate::docker::image::pull::PullPolicy;
use host::Host;
use host::clients::docker::{Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use protocol::withheld::withhold_old_value;
use serde_json::{Value as Json, json};

/// A `docker_container` task with its Docker connection and comparison modes.
pub(super) struct ContainerTask<'a> {
    pub(super) args: &'a Args,
    pub(super) engine: Engine,
    pub(super) comparisons: Comparisons,
}

pub(super) fn converge(task_args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut args = task_args.clone();
    if args.container_default_behavior == DefaultBehavior::Compatibility {
        for flag in [
            &mut args.auto_remove,
            &mut args.init,
            &mut args.interactive,
            &mut args.paused,
            &mut args.privileged,
            &mut args.read_only,
            &mut args.tty,
        ] {
            flag.get_or_insert(false);
        }
        args.detach.get_or_insert(true);
        args.memory.get_or_insert("0".into());
    }
    if args.name.is_empty() || args.name.starts_with(['-', '/', '.']) {
        return Err(ModuleError::failed(format!("`{}` is not a valid container name", args.name)));
    }
    if args.restart_retries.is_some() && args.restart_policy.is_none() {
        return Err(ModuleError::failed("Use of restart_retries requires restart_policy"));
    }
    let mut task = ContainerTask {
        args: &args,
        engine: args.engine(host)?,
        comparisons: Comparisons::from_args(&args)?,
    };
    let container = task.inspect(host)?;
    // The task may identify the container by its ID or an ID prefix.
    let actual_name = Some(container_name(&container)).filter(|actual_name| {
        !actual_name.is_empty() && *actual_name != old_container_name(&args.name)
    });
    let resolved_args =
        Args { name: actual_name.unwrap_or(&args.name).to_string(), ..args.clone() };
    task.args = &resolved_args;
    host.declare_resource("container", resolved_args.name.as_str(), args.state == State::Absent);
    if args.state == State::Absent {
        task.remove_with_leftovers(&container, host)?;
        return Ok(Outcome::new().with("container", Value::Null));
    }
    task.ensure_present(container, host)
}

impl ContainerTask<'_> {
    /// Returns the container's inspection data, including the changes of earlier tasks in a plan;
    /// null if there is no container. Also finds the old container that an interrupted replacement
    /// left under its temporary name.
    pub(super) fn inspect(&self, host: &mut Host) -> Result<Json, ModuleError> {
        let name = &self.args.name;
        let existing = match references::find_container(name, &self.engine, host)? {
            ContainerLookup::Exists(existing) | ContainerLookup::Planned(existing) => existing,
            ContainerLookup::Missing => Json::Null,
        };
        if host.planned_state("container", name).is_none()
            && matches!(Status::of(&existing), Status::Missing | Status::Created)
        {
            // An interrupted replacement leaves the old container under another name.
            let backup = host.docker_get(
                &self.engine,
                &format!("/containers/{}/json", url_encode(&old_container_name(name))),
            )?;
            return Ok(backup.unwrap_or(existing));
        }
        Ok(existing)
    }

    /// Handles every state but `absent`: creates, recreates or updates the container as needed, and
    /// brings it to the wanted status.
    fn ensure_present(&self, container: Json, host: &mut Host) -> Result<Outcome, ModuleError> {
        let args = self.args;
        let image = self.ensure_image(&container, host)?;
        let wanted_networks = networks::wanted_networks(args)?;
        let comparison_image = match (args.image_comparison, &container) {
            (ImageComparison::Current, existing) if !existing.is_null() => pull::find_image(
                existing["Image"].as_str().unwrap_or_default(),
                &self.engine,
                host,
            )?
            .unwrap_or_default(),
            _ => image.clone().unwrap_or_default(),
        };
        let find_namespace = |mode: &Option<String>, host: &mut Host| {
            mode.as_ref().map(|mode| Namespace::resolve(mode, &self.engine, host)).transpose()
        };
        let context = Context {
            container: &container,
            image: &comparison_image,
            engine: &self.engine,
            default_ip: networks::default_host_ip(args, &wanted_networks, &self.engine, host)?,
            network_mode: find_namespace(&networks::network_mode(args), host)?,
            ipc_mode: find_namespace(&args.ipc_mode, host)?,
            pid_mode: find_namespace(&args.pid_mode, host)?,
        };
        self.check_image_labels(&comparison_image)?;
        let desired = desired_settings(args, &context, host)?;
        let differing: Vec<&Setting> =
            desired.iter().filter(|setting| !setting.is_satisfied(&self.comparisons)).collect();
        let image_change = self.image_change(&container, image.as_ref(), host)?;
        let is_new = container.is_null();
        let must_recreate = !is_new
            && (args.recreate
                || image_change.is_some()
                || differing.iter().any(|setting| !setting.can_update_in_place));
        let reused_container = if is_new || must_recreate { Json::Null } else { container.clone() };
        let network_changes = if reused_container.is_null() {
            NetworkChanges::default()
        } else {
            NetworkChanges::for_existing(
                args,
                &wanted_networks,
                &reused_container,
                &self.comparisons,
            )
        };
        let status = Status::of(&container);
        let target_status = self.target_status(&reused_container, status);
        let network_mode = context.network_mode.as_ref().map(|mode| mode.mode.as_str());
        let old = if must_recreate { &container } else { &Json::Null };
        let carried_over = CarriedOver::of(
            args,
            old,
            &wanted_networks,
            network_mode,
            &self.comparisons,
            &self.engine,
            host,
        )?;
        let mut change = Change::new(
            if is_new { Action::Create } else { Action::Update },
            Kind::Container,
            args.name.as_str(),
        );
        if is_new {
            change = change.field("image", Value::Null, args.image.clone());
        } else if let Some((before, after)) = image_change {
            change = change.field("image", before, after);
        }
        for setting in &differing {
            // For a new container, omit values inherited from the image from the diff.
            let new_value = if is_new && matches!(setting.option, "env" | "labels") {
                &setting.request_value
            } else {
                &setting.wanted
            };
            let new_value = setting.pending_container.as_ref().map_or_else(
                || json_to_value(new_value),
                |name| Value::unknown(format!("the container {name}")),
            );
            change = change.field(
                setting.option,
                if is_new { Value::Null } else { json_to_value(&setting.existing) },
                new_value,
            );
        }
        withhold_old_value(&mut change, "env");
        if !carried_over.dropped_mounts.is_empty() {
            // The data is not deleted, but the new container cannot access it.
            change = change.field(
                "mounts left behind",
                carried_over.dropped_mounts.clone(),
                Value::Null,
            );
        }
        let backup_name = old_container_name(&args.name);
        let has_backup_name = container_name(&container) == backup_name;
        if has_backup_name {
            change = change.field("name", backup_name, args.name.as_str());
        }
        if is_new && !wanted_networks.is_empty() {
            change = change.field(
                "networks",
                Value::Null,
                wanted_networks.iter().map(|w| w.name.clone()).collect::<Vec<_>>(),
            );
        }
        if !network_changes.is_empty() {
            change = change.field(
                "networks",
                network_changes.diff.0.clone(),
                network_changes.diff.1.clone(),
            );
        }
        if status != target_status {
            change = change.field(
                "state",
                if is_new { Value::Null } else { Value::str(status.as_str()) },
                target_status.as_str(),
            );
        }
        if must_recreate {
            change = change.field("recreated", false, true);
        }
        let restart =
            args.restart && !is_new && change.fields.is_empty() && status.is_running_or_paused();
        if restart {
            change = change.field("restarted", false, true);
        }
        let mut exit_result = None;
        if !change.fields.is_empty() {
            let creation = CreationInputs {
                desired: &desired,
                carried_over: &carried_over,
                network_mode,
                image: image.as_ref(),
                old: &container,
            };
            let planned =
                predict_inspection(&reused_container, &creation, &context, self, target_status);
            host.perform_change(change, Value::from_json(&planned), |host| {
                let (id, started) = if is_new {
                    let id = self.create(&args.name, &creation, host)?;
                    let started = self.transition(&id, status, target_status, false, host)?;
                    (id, started)
                } else if must_recreate {
                    self.replace(&container, &creation, target_status, host)?
                } else {
                    let id = container["Id"].as_str().unwrap_or_default().to_string();
                    if has_backup_name {
                        self.restore_old_name(&id, host)?;
                    }
                    self.update(&id, &differing, &container, host)?;
                    network_changes.apply(&id, &self.engine, host)?;
                    let started = self.transition(&id, status, target_status, restart, host)?;
                    (id, started)
                };
                if started && args.detach == Some(false) {
                    exit_result = Some(self.wait_for_exit(&id, host)?);
                }
                Ok(())
            })?;
        }
        self.finish(exit_result, host)
    }

    /// Waits for the container to become healthy if `state: healthy`, then builds the return
    /// values. `exit_result` is the exit code and output of a container that was waited for; a
    /// non-zero code fails the task.
    fn finish(
        &self,
        exit_result: Option<(i64, String)>,
        host: &mut Host,
    ) -> Result<Outcome, ModuleError> {
        if self.args.state == State::Healthy && host.is_live() {
            self.wait_until_healthy(host)?;
        }
        if host.planned_state("container", &self.args.name).is_some() {
            return Ok(Outcome::new().with_unknown("container"));
        }
        let mut container = self.inspect(host)?;
        let mut outcome = Outcome::new();
        if let Some((status, output)) = exit_result {
            container["Output"] = json!(output);
            if status != 0 {
                let failure = Failure::new(if output.is_empty() {
                    format!("the container exited with status {status}")
                } else {
                    output
                });
                return Err(failure
                    .with("status", status)
                    .with("container", json_to_value(&container))
                    .into());
            }
            outcome = outcome.with("status", status);
        }
        Ok(outcome.with("container", json_to_value(&container)))
    }

    /// Returns the inspection data of the image that the container should have, pulling it
    /// according to `pull`. Returns `None` if the image is missing, as when a plan would pull it.
    fn ensure_image(&self, container: &Json, host: &mut Host) -> Result<Option<Json>, ModuleError> {
        let Some(name) = &self.args.image else {
            if container.is_null() {
                return Err(ModuleError::failed(
                    "Cannot create container when image is not specified!",
                ));
            }
            return pull::find_image(
                container["Image"].as_str().unwrap_or_default(),
                &self.engine,
                host,
            );
        };
        if !container.is_null()
            && self.comparisons.strictness_for("image", Shape::Value) == Strictness::Ignore
            && !self.args.recreate
        {
            // The container may keep its image, so skip the registry. Recreating it still needs a
            // local image.
            return Ok(pull::find_image(&with_default_tag(name), &self.engine, host)?
                .filter(|image| !image.is_null()));
        }
        let policy = match self.args.pull {
            Pull::Never => PullPolicy::Never,
            Pull::Missing => PullPolicy::Missing,
            Pull::Always => PullPolicy::Always {
                assume_newer: self.args.pull_check_mode_behavior == PullForesight::Always,
            },
        };
        pull::ensure_pulled(
            &with_default_tag(name),
            self.args.platform.as_deref(),
            policy,
            &self.engine,
            host,
        )
    }

    /// Returns the old and new image, for the diff, if the container's image has to change;
    /// otherwise `None`.
    fn image_change(
        &self,
        container: &Json,
        image: Option<&Json>,
        host: &mut Host,
    ) -> Result<Option<(Value, Value)>, ModuleError> {
        let Some(name) = self.args.image.as_ref().filter(|_| !container.is_null()) else {
            return Ok(None);
        };
        if self.comparisons.strictness_for("image", Shape::Value) == Strictness::Ignore {
            return Ok(None);
        }
        let existing = json_at(container, "Config.Image").as_str().unwrap_or_default();
        let tagged_name = with_default_tag(name);
        let same_name = existing == tagged_name || with_default_tag(existing) == tagged_name;
        let Some(image) = image else {
            // The image would be pulled. Treat it as different, unless this plan already created
            // the container from it.
            let planned_image = if same_name {
                Value::unknown(format!("the image {tagged_name}"))
            } else {
                Value::from(tagged_name)
            };
            return Ok(container
                .get("Planned")
                .is_none()
                .then(|| (Value::str(existing), planned_image)));
        };
        let is_same = uses_image(container, image);
        if is_same
            && (same_name
                || is_image_id(name)
                || self.args.image_name_mismatch == NameMismatch::Ignore)
        {
            return Ok(None);
        }
        // Show images by name, and add their IDs if the names are the same.
        let old_id = container["Image"].as_str().unwrap_or_default();
        let old = if is_image_id(existing) {
            self.image_display_name(old_id, host)?
        } else {
            existing.to_string()
        };
        let new = if is_image_id(name) {
            first_tag(image).unwrap_or(name).to_string()
        } else {
            tagged_name
        };
        if is_same || with_default_tag(&old) != with_default_tag(&new) {
            return Ok(Some((Value::from(old), Value::from(new))));
        }
        let name_with_id = |name: &str, id: &str| Value::from(format!("{name} ({})", short_id(id)));
        Ok(Some((
            name_with_id(&old, old_id),
            name_with_id(&new, image["Id"].as_str().unwrap_or_default()),
        )))
    }

    /// Returns the first tag of the image with this ID, or the ID if it has none.
    fn image_display_name(&self, id: &str, host: &mut Host) -> Result<String, ModuleError> {
        let image = pull::find_image(id, &self.engine, host)?.unwrap_or_default();
        Ok(first_tag(&image).unwrap_or(id).to_string())
    }

    /// Fails if the image has labels that the task lacks, given `image_label_mismatch: fail` and
    /// strict comparison of labels.
    fn check_image_labels(&self, image: &Json) -> Result<(), ModuleError> {
        let strict = self.comparisons.strictness_for("labels", Shape::Dict) == Strictness::Strict;
        let Some(labels) = self
            .args
            .labels
            .as_ref()
            .filter(|_| strict && self.args.image_label_mismatch == LabelMismatch::Fail)
        else {
            return Ok(());
        };
        let image_labels = json_at(image, "Config.Labels").as_object().cloned().unwrap_or_default();
        let extra: Vec<String> =
            image_labels.keys().filter(|key| labels.get(key.as_str()).is_none()).cloned().collect();
        if extra.is_empty() {
            return Ok(());
        }
        Err(ModuleError::failed(format!(
            "Some labels should be removed but are present in the base image. You can set image_label_mismatch to 'ignore' to ignore this error. Labels: {}",
            extra.join(", ")
        )))
    }

    /// Returns the status that the container should have after the task. `reused_container` is the
    /// container, or null if it is created or recreated; `status` is its status before the task.
    fn target_status(&self, reused_container: &Json, status: Status) -> Status {
        let current_status = Status::of(reused_container);
        match self.args.state {
            State::Started | State::Healthy if self.args.paused == Some(true) => Status::Paused,
            State::Started | State::Healthy
                if current_status == Status::Paused && self.args.paused.is_none() =>
            {
                Status::Paused
            }
            State::Started | State::Healthy => Status::Running,
            State::Stopped if current_status.is_running_or_paused() => Status::Stopped,
            // Create without starting. A container that never ran is equivalent to one that has
            // exited.
            _ if reused_container.is_null()
                && !status.is_running_or_paused()
                && status != Status::Missing =>
            {
                status
            }
            _ if reused_container.is_null() => Status::Created,
            _ => current_status,
        }
    }
}

/// Returns true if the container was created from the image. With the containerd image store,
/// Docker may report the platform-specific manifest instead of the multi-platform index.
fn uses_image(container: &Json, image: &Json) -> bool {
    let manifest_digest = json_at(container, "ImageManifestDescriptor.digest");
    container["Image"] == image["Id"]
        || !manifest_digest.is_null() && *manifest_digest == image["Id"]
}

fn first_tag(image: &Json) -> Option<&str> {
    image["RepoTags"]
        .as_array()?
        .iter()
        .filter_map(Json::as_str)
        .find(|tag| !tag.starts_with("<none>"))
}

/// Adds the tag `latest` to an image name that has none; IDs stay as they are.
pub(super) fn with_default_tag(name: &str) -> String {
    let (repository, tag) = split_image_name(name);
    if is_image_id(name) {
        name.to_string()
    } else {
        image_name(repository, tag.unwrap_or("latest"))
    }
}

/// Predicts the container's inspection data after this task, for later tasks of the plan. A new
/// container has no ID yet.
fn predict_inspection(
    reused_container: &Json,
    creation: &CreationInputs<'_>,
    context: &Context<'_>,
    task: &ContainerTask<'_>,
    target_status: Status,
) -> Json {
    let mut container =
        if reused_container.is_null() { json!({}) } else { reused_container.clone() };
    let mut planned = container["Planned"].take();
    for setting in creation.desired {
        if !planned.is_object() {
            planned = json!({});
        }
        let is_unchanged = setting.is_satisfied(&task.comparisons) && !reused_container.is_null();
        planned[setting.path] =
            if is_unchanged { setting.existing.clone() } else { setting.wanted.clone() };
    }
    container["Planned"] = if planned.is_null() { json!({}) } else { planned };
    if let Some(image) = creation.image {
        container["Image"] = image["Id"].clone();
    }
    if let Some(name) = &task.args.image {
        set_at_path(&mut container, "Config.Image", json!(name));
    }
    if reused_container.is_null() {
        container["Mounts"] = predict_mounts(creation, context.image);
    } else if container_name(reused_container) != task.args.name {
        container["Name"] = json!(format!("/{}", task.args.name));
    }
    let mode = creation.network_mode.or(creation.carried_over.network_mode.as_deref());
    let wanted = &creation.carried_over.networks;
    let mut networks =
        networks::predict_endpoints(wanted, mode.filter(|_| !wanted.is_empty() || mode.is_some()))
            .to_json();
    if let (Json::Object(existing), Json::Object(predicted)) =
        (json_at(reused_container, "NetworkSettings.Networks"), &mut networks)
    {
        predicted.retain(|name, _| {
            existing.contains_key(name) || wanted.iter().any(|w| w.name == *name)
        });
        predicted.extend(
            existing
                .iter()
                .filter(|(name, _)| !wanted.iter().any(|w| w.name == **name))
                .map(|(k, v)| (k.clone(), v.clone())),
        );
    }
    set_at_path(&mut container, "NetworkSettings.Networks", networks);
    container["State"] = json!({"Status": target_status.as_str(), "Running": target_status.is_running_or_paused(), "Paused": target_status == Status::Paused});
    container
}

/// Predicts the `Mounts` of a container that the plan creates, for other containers that share its
/// volumes. New volumes have no name yet.
fn predict_mounts(creation: &CreationInputs<'_>, image: &Json) -> Json {
    let carried_mounts = creation
        .carried_over
        .mounts
        .iter()
        .map(|m| json!({"Type": m["Type"], "Name": m["Source"], "Destination": m["Target"]}));
    let image_volumes = json_at(image, "Config.Volumes")
        .as_object()
        .into_iter()
        .flatten()
        .map(|(destination, _)| destination);
    let new_volumes = image_volumes.filter(|destination| {
        !creation.carried_over.mounts.iter().any(|m| m["Target"] == **destination)
    });
    carried_mounts
        .chain(
            new_volumes.map(
                |destination| json!({"Type": "volume", "Name": null, "Destination": destination}),
            ),
        )
        .collect()
}
