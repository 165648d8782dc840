//! The `docker_volume` module: manages Docker volumes.

use super::compare::{Shape, Strictness, satisfies};
use super::{json_to_value, to_string_map};
use crate::arguments;
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

choices! { pub enum Recreate { Never = "never", Always = "always", OptionsChanged = "options-changed" } }
choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// Name of the volume.
        volume_name ["name"]: String,
        /// Whether the volume should exist.
        state: State = State::Present,
        /// Volume driver.
        driver: String = "local".to_string(),
        /// Options for the volume driver.
        driver_options: Map = Map::default(),
        /// Labels of the volume.
        labels: Option<Map>,
        /// When to recreate an existing volume. This is dangerous: the volume's data is lost.
        recreate: Recreate = Recreate::Never,
    } with docker connection
}

module! {
    name: "docker_volume", collection: "community.docker", aliases: [], effects: World,
    resources: |task| {
        let follows_options = task.is("recreate", &["options-changed"]);
        let options: &[&str] = &["driver", "driver_options", "labels"];
        task.resources(Kind::Volume, "{volume_name}")
            .recreated_to_set(if follows_options { options } else { &[] })
            .recreated_if(task.is("recreate", &["always"]))
    },
    doc: "Manages Docker volumes. Recreating a volume destroys its data, so an existing volume is \
          kept even if its options differ, unless `recreate` allows it.",
    examples: [r#"{"name": "data", "labels": {"backup": "yes"}}"#, r#"{"name": "data", "state": "absent"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let name = args.volume_name.as_str();
    let path = format!("/volumes/{}", url_encode(name));
    let existing = match host.planned_state("volume", name) {
        Some(planned_state) => planned_state.to_json(),
        None => host.docker_get(&engine, &path)?.unwrap_or_default(),
    };
    let remove = |host: &mut Host| {
        let response = host.docker_modify(&engine, &DockerRequest::new("DELETE", path.as_str()))?;
        response
            .map(|a| a.require_success(&format!("cannot remove the volume {name}")))
            .transpose()
            .map(|_| ())
    };
    if args.state == State::Absent {
        if !existing.is_null() {
            let change = Change::new(Action::Delete, Kind::Volume, name).field(
                "driver",
                json_to_value(&existing["Driver"]),
                Value::Null,
            );
            host.perform_change(change, Value::Null, remove)?;
        }
        return Ok(Outcome::new().with("volume", Value::map::<&str>([])));
    }
    let mut body = json!({"Name": name, "Driver": args.driver, "DriverOpts": to_string_map(&args.driver_options)});
    if let Some(labels) = &args.labels {
        body["Labels"] = to_string_map(labels);
    }
    let differing =
        if existing.is_null() { Vec::new() } else { differing_options(&body, &existing) };
    let must_recreate = !existing.is_null()
        && match args.recreate {
            Recreate::Never => false,
            Recreate::Always => true,
            Recreate::OptionsChanged => !differing.is_empty(),
        };
    if existing.is_null() || must_recreate {
        let mut change = Change::new(
            if must_recreate { Action::Update } else { Action::Create },
            Kind::Volume,
            name,
        );
        if must_recreate {
            for (option, before, after) in &differing {
                change = change.field(option, json_to_value(before), json_to_value(after));
            }
            change = change.field("recreated", false, true);
        } else {
            change = change.field("driver", Value::Null, args.driver.as_str());
        }
        host.perform_change(
            change,
            Value::from_json(&json!({"Driver": args.driver, "Options": body["DriverOpts"], "Labels": body["Labels"]})),
            |host| {
                if !must_recreate {
                    return create_volume(&body, &engine, host);
                }
                // Names are unique, so the old volume must be deleted first. Before that, create a
                // trial volume to check that the new one is valid. With drivers other than `local`,
                // deleting the trial could delete data that both volumes point to, so omit the
                // options and check only that the driver exists.
                let trial_name = format!("{name}.successor-{}", std::process::id());
                let mut trial_body = with_name(&body, &trial_name);
                if args.driver != "local" {
                    trial_body["DriverOpts"] = json!({});
                }
                let response = host.docker_modify(&engine, &DockerRequest::post("/volumes/create", &trial_body))?.unwrap_or_default();
                if response.status < 400 {
                    let delete_response = host.docker_modify(&engine, &DockerRequest::new("DELETE", format!("/volumes/{}", url_encode(&trial_name))))?;
                    delete_response.map(|a| a.require_success(&format!("cannot remove the volume {trial_name}"))).transpose()?;
                } else if args.driver == "local" || response.status == 404 {
                    host.discard_last_change();
                    return response.require_success(&format!("cannot create a volume with these settings, so {name} is unchanged")).map(|_| ());
                }
                remove(host)?;
                create_volume(&body, &engine, host).map_err(|why| {
                    let old = json!({"Name": name, "Driver": existing["Driver"], "DriverOpts": existing["Options"], "Labels": existing["Labels"]});
                    // Restore the old definition: drivers that store data externally will find it
                    // again.
                    match (why, create_volume(&old, &engine, host)) {
                        (ModuleError::Failed(mut failure), Ok(())) => {
                            failure.message += &format!("; the volume {name} was recreated with its old settings, but data stored only in it is lost");
                            ModuleError::Failed(failure)
                        }
                        (why, _) => why,
                    }
                })
            },
        )?;
    }
    if host.planned_state("volume", name).is_some() {
        return Ok(Outcome::new().with_unknown("volume"));
    }
    let volume = host.docker_get(&engine, &path)?.unwrap_or_default();
    let mut outcome = Outcome::new().with("volume", json_to_value(&volume));
    if !differing.is_empty() && !must_recreate {
        let names: Vec<&str> = differing.iter().map(|d| d.0).collect();
        outcome = outcome.warn(format!(
            "the volume {name} is left unchanged, although it differs in {}: see `recreate`",
            names.join(", ")
        ));
    }
    Ok(outcome)
}

/// Creates a volume from this request body.
fn create_volume(body: &Json, engine: &Engine, host: &mut Host) -> Result<(), ModuleError> {
    let response = host.docker_modify(engine, &DockerRequest::post("/volumes/create", body))?;
    response
        .map(|a| {
            a.require_success(&format!(
                "cannot create the volume {}",
                body["Name"].as_str().unwrap_or_default()
            ))
        })
        .transpose()
        .map(|_| ())
}

/// Returns a copy of the request body with another `Name`.
fn with_name(body: &Json, name: &str) -> Json {
    let mut body = body.clone();
    body["Name"] = json!(name);
    body
}

/// Returns the options in which the volume differs from the task, as tuples of name, current and
/// wanted value.
fn differing_options(body: &Json, existing: &Json) -> Vec<(&'static str, Json, Json)> {
    let compared_options = [
        ("driver", "Driver", "Driver", Shape::Value),
        ("driver_options", "DriverOpts", "Options", Shape::Dict),
        ("labels", "Labels", "Labels", Shape::Dict),
    ];
    let differing = compared_options.into_iter().filter(|(_, key, inspection_key, shape)| {
        let strictness =
            if *shape == Shape::Value { Strictness::Strict } else { Strictness::AllowMorePresent };
        !body[*key].is_null()
            && !satisfies(*shape, strictness, &body[*key], &existing[*inspection_key])
    });
    differing
        .map(|(option, key, inspection_key, _)| {
            (option, existing[inspection_key].clone(), body[key].clone())
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn differences() {
        let existing = json!({"Driver": "local", "Options": {"type": "tmpfs"}, "Labels": null});
        let names = |body: Json| {
            differing_options(&body, &existing).iter().map(|d| d.0).collect::<Vec<_>>()
        };
        assert_eq!(names(json!({"Driver": "local", "DriverOpts": {}})), [""; 0]);
        assert_eq!(
            names(json!({"Driver": "nfs", "DriverOpts": {"type": "nfs"}, "Labels": {"a": "1"}})),
            ["driver", "driver_options", "labels"]
        );
    }

    #[test]
    fn volume_is_kept_if_it_cannot_be_recreated() {
        let server = contract::test_support::Server::start(&[
            ("/volumes/keep", "200 OK", r#"{"Name": "keep", "Driver": "local"}"#),
            ("/volumes/create", "404 Not Found", r#"{"message": "plugin \"far\" not found"}"#),
        ]);
        let mut harness = contract::test_support::ModuleHarness::new();
        let output = harness.expect_failure(&MODULE, json!({"name": "keep", "driver": "far", "recreate": "always", "docker_host": server.url}));
        assert!(output.contains("keep is unchanged") && output.contains("not found"), "{output}");
        assert!(server.requests().iter().all(|request| !request.starts_with("DELETE ")));
    }
}
