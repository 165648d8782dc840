//! Replacing containers, sharing their namespaces and pruning them, with a real Docker Engine.

use tests::hosts::SERVICE_PACKAGES;
use tests::tasks::HostFixture;

/// Builds two versions of an image with a data volume, without a registry.
const IMAGES: &str = r#"
mkdir -p /tmp/box/bin /tmp/box/data
cp "$(command -v busybox)" /tmp/box/bin/
for program in sh sleep cat httpd; do ln -sf busybox /tmp/box/bin/$program; done
for n in 1 2; do tar -C /tmp/box -c . | docker import -c "CMD [\"sleep\",\"10000$n\"]" -c 'VOLUME /data' - box:$n; done
"#;

/// Lists the containers with their state and published ports.
const LIST_CONTAINERS: &str = "docker ps -a --format '{{.Names}} {{.State}} {{.Ports}}' | sort";

#[test]
#[ignore = "needs test hosts"]
fn a_container_stays_until_its_successor_runs() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    fixture.sh(IMAGES);
    fixture.sh("docker network create --subnet 172.40.1.0/24 front; docker network create --subnet 172.40.2.0/24 taken");
    fixture.sh("docker run -d --name web -p 8080:80 --network front --ip 172.40.1.9 --network-alias site box:1 httpd -f -p 80");
    fixture.sh("docker run -d --name other -p 8081:80 box:1");
    let (before, id) = (fixture.sh(LIST_CONTAINERS), fixture.sh("docker inspect -f '{{.Id}}' web"));
    for (change, why) in [
        ("published_ports: ['8081:80']", "port is already allocated"),
        (
            "mounts: [{type: bind, source: /srv/nowhere, target: /goods}]",
            "bind source path does not exist",
        ),
        ("command: [sh, -c, 'echo a slip of the pen; exit 3']", "a slip of the pen"),
        ("command: [nothing-of-the-kind]", "nothing-of-the-kind"),
    ] {
        let task = format!(
            "- docker_container: {{name: web, image: 'box:1', stop_timeout: 1, {change}}}\n"
        );
        let run = fixture.engine(&["apply", "--yes"], &task).expect_exit(3);
        let output = format!("{}{}", run.out, run.err);
        assert!(
            output.contains(why) && output.contains("the container web was restored"),
            "{change}: {output}"
        );
        assert_eq!(
            (fixture.sh(LIST_CONTAINERS), fixture.sh("docker inspect -f '{{.Id}}' web")),
            (before.clone(), id.clone()),
            "{change}"
        );
    }
    // A network that cannot be recreated is kept too, with its containers attached.
    let inspect_network = "docker inspect -f '{{.NetworkSettings.Networks.front.IPAddress}} {{.NetworkSettings.Networks.front.Aliases}}' web";
    let (names, before) = (fixture.sh(inspect_network), fixture.sh(LIST_CONTAINERS));
    fixture.sh("docker run --name asleep --network front box:1 cat /dev/null");
    let run = fixture
        .engine(
            &["apply", "--yes"],
            "- docker_network: {name: front, ipam_config: [{subnet: 172.40.2.0/25}]}\n",
        )
        .expect_exit(3);
    assert!(
        run.printed().contains("the network front was restored")
            || run.out.contains("the network front was restored")
    );
    assert_eq!(fixture.sh(inspect_network), names);
    // A recreated network keeps its subnet and its containers' aliases and addresses. Stopped
    // containers can still start.
    fixture.converge("- docker_network: {name: front, labels: {tier: front}}\n");
    assert_eq!(fixture.sh(inspect_network), names);
    fixture.sh("docker start asleep && docker rm -f asleep");
    assert_eq!(fixture.sh(LIST_CONTAINERS), before);
}

#[test]
#[ignore = "needs test hosts"]
fn container_data_is_carried_over_to_its_replacement() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    fixture.sh(IMAGES);
    fixture.sh("docker run -d --name db box:1; docker exec db sh -c 'echo precious >/data/table'");
    fixture.sh("docker network create --subnet 172.40.1.0/24 back; docker network connect --ip 172.40.1.7 --alias store back db");
    let plan =
        fixture.converge("- docker_container: {name: db, image: 'box:2', stop_timeout: 1}\n");
    assert!(plan.out.contains("box:1 -> box:2"), "{}", plan.out);
    assert_eq!(
        fixture.sh(
            "docker exec db cat /data/table; docker exec db cat /proc/1/cmdline | tr '\\0' ' '"
        ),
        "precious\nsleep 100002"
    );
    let inspect_network = "docker inspect -f '{{.NetworkSettings.Networks.back.IPAddress}} {{.NetworkSettings.Networks.back.Aliases}}' db";
    assert!(
        fixture.sh(inspect_network).starts_with("172.40.1.7 [store"),
        "{}",
        fixture.sh(inspect_network)
    );
    // Repeat with a strict comparison of volumes.
    fixture.converge(
        "- docker_container: {name: db, image: 'box:1', volumes: ['more:/more'], comparisons: {volumes: strict}, stop_timeout: 1}\n",
    );
    assert_eq!(fixture.sh("docker exec db cat /data/table"), "precious");
    // The plan names a mount that is not carried over.
    fixture.sh("docker run -d --name logs -v kept:/var/log box:1");
    let plan =
        fixture.converge("- docker_container: {name: logs, image: 'box:2', stop_timeout: 1}\n");
    assert!(plan.out.contains("kept:/var/log"), "{}", plan.out);
}

#[test]
#[ignore = "needs test hosts"]
fn dependent_containers_are_recreated_too() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    fixture.sh(IMAGES);
    fixture.sh("docker run -d --name main --ipc shareable box:1");
    let id = fixture.sh("docker inspect -f '{{.Id}}' main");
    for name in ["main", &id, &id[..12]] {
        for option in ["pid_mode", "ipc_mode", "network_mode"] {
            let task = format!(
                "- docker_container: {{name: tools, image: 'box:1', {option}: 'container:{name}', stop_timeout: 1}}\n"
            );
            fixture.converge(&task);
        }
    }
    let both = "- docker_container: {name: main, image: 'box:2', ipc_mode: shareable, stop_timeout: 1}\n- docker_container: {name: tools, image: 'box:1', network_mode: 'container:main', stop_timeout: 1}\n";
    let plan = fixture.converge(both);
    assert!(
        plan.out.contains("container main") && plan.out.contains("container tools"),
        "{}",
        plan.out
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_plan_names_what_is_pruned() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    fixture.sh(IMAGES);
    fixture
        .sh("docker run -d --name web -v pages:/data box:1; docker run --name nightly -v sales:/data box:2 sh -c 'echo precious >/data/x'");
    fixture.sh("docker network create unused; docker volume create --label keep spare");
    let task = "- docker_prune: {containers: true, images: true, images_filters: {dangling: false}, networks: true, volumes: true, volumes_filters: {'label!': keep}}\n";
    let plan = fixture.converge(task);
    for gone in ["container nightly", "image box:2", "network unused", "volume sales"] {
        assert!(plan.out.contains(gone), "{gone} is not in the plan:\n{}", plan.out);
    }
    assert_eq!(
        fixture.sh("docker ps -a --format '{{.Names}}'; docker volume ls -q; docker images --format '{{.Repository}}:{{.Tag}}'"),
        "web\npages\nspare\nbox:1"
    );
}
