//! Tests for `compose.rs`.

use super::cli::subcommands;
use super::*;
use contract::test_support::{ModuleHarness, return_value_text};
use protocol::arguments::Arguments;
use serde_json::json;

/// Returns the last command line of a task, with the project's directory as `DIR`.
fn last_command_line(mut arguments: Json, is_dry_run: bool) -> String {
    let mut harness = ModuleHarness::new();
    harness.write("a.yaml", "");
    harness.write("a.env", "");
    let directory = harness.path("a.yaml").parent().unwrap().display().to_string();
    arguments["project_src"] = directory.as_str().into();
    arguments["check_files_existing"] = false.into();
    let given = Value::from_json(&arguments);
    let args = Args::parse("docker_compose_v2", given.as_map().unwrap()).unwrap();
    let project = Project::open(&args, &mut harness.host).unwrap();
    let command =
        Compose::new(&args, &project).command(subcommands(&args, is_dry_run).pop().unwrap());
    command.argv.join(" ").replace(&directory, "DIR")
}

#[test]
fn compose_receives_the_task_options() {
    let up = json!({
        "files": ["a.yaml"], "env_files": ["a.env"], "profiles": ["p"], "project_name": "shop",
        "services": ["web"], "dependencies": false, "pull": "always", "build": "always",
        "recreate": "always", "renew_anon_volumes": true, "remove_orphans": true, "assume_yes": true,
        "scale": {"web": 2}, "timeout": 5, "wait": true, "wait_timeout": 9, "cli_context": "far",
    });
    let prefix = "docker --context=far compose --ansi=never --project-directory=DIR --project-name=shop \
                 --file=DIR/a.yaml --env-file=DIR/a.env --profile=p up --detach --quiet-pull \
                 --remove-orphans --force-recreate --renew-anon-volumes --no-deps";
    assert_eq!(
        last_command_line(up.clone(), false),
        format!(
            "{prefix} --build --yes --wait --pull=always --scale=web=2 --wait-timeout=9 --timeout=5 web"
        )
    );
    assert_eq!(
        last_command_line(up, true),
        format!("{prefix} --yes --pull=missing --scale=web=2 --timeout=5 web")
    );
    let down = json!({
        "state": "absent", "remove_volumes": true, "remove_images": "local", "docker_cli": "/opt/docker",
        "docker_host": "tcp://127.0.0.1:2376", "tls": true, "validate_certs": true, "ca_path": "/ca",
        "client_cert": "/cert", "client_key": "/key",
    });
    assert_eq!(
        last_command_line(down, false),
        "/opt/docker --host=tcp://127.0.0.1:2376 --tlsverify --tlscacert=/ca --tlscert=/cert --tlskey=/key \
         compose --ansi=never --project-directory=DIR down --volumes --rmi=local"
    );
}

#[test]
fn changes_before_a_failure_are_recorded() {
    let mut harness = ModuleHarness::new();
    harness.install_program(
        "docker",
        "#!/bin/sh\n{ echo $DOCKER_API_VERSION; cat compose.yaml; } >\"$0.said\"\n\
         printf ' Network shop_default Created \\nport is already allocated\\n' >&2; exit 1\n",
    );
    let args = json!({
        "definition": {"services": {}}, "project_name": "shop", "docker_cli": "/scratch/docker",
        "api_version": "1.41", "tls_hostname": "docker.example.org", "build": "always",
        "ignore_build_events": false,
    });
    let run = harness.run(true, &MODULE, args);
    let names: Vec<&str> = run.changes.iter().map(|change| change.name.as_str()).collect();
    assert_eq!(names, ["shop_default", "docker compose build"]);
    let Err(ModuleError::Failed(failure)) = run.result else { panic!("it fails") };
    assert_eq!(failure.message, "docker compose failed: port is already allocated");
    assert_eq!(harness.read("docker.said").unwrap(), "1.41\n{\"services\":{}}");
}

#[test]
fn containers_are_returned_with_split_fields() {
    let mut harness = ModuleHarness::new();
    harness.write("compose.yaml", "");
    harness.install_program(
        "docker",
        "#!/bin/sh\ncase $* in *' ps '*) echo '{\"ID\": \"1\", \"Labels\": \"a=b,c=\", \"Names\": \"web\"}';; esac\n",
    );
    let args = json!({"project_src": "/scratch", "docker_cli": "/scratch/docker"});
    let (outcome, changes) = harness.apply(&MODULE, args);
    let containers = return_value_text(&outcome, "containers");
    assert!(
        containers.contains("{'a': 'b', 'c': ''}") && containers.contains("['web']"),
        "{containers}"
    );
    assert!(changes.is_empty());
}
