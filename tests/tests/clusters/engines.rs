//! The Docker and PostgreSQL modules, against the real servers.

use tests::hosts::SERVICE_PACKAGES;
use tests::poll_until;
use tests::tasks::HostFixture;

/// Returns the response of a container's web server.
fn fetch_page(fixture: &HostFixture, port: u16) -> String {
    let try_fetch = || {
        Some(fixture.sh(&format!("curl -s --max-time 2 localhost:{port}/word || true")))
            .filter(|output| !output.is_empty())
    };
    poll_until(try_fetch).unwrap_or_default()
}

#[test]
#[ignore = "needs test hosts"]
fn containers_and_services_are_created_changed_and_removed() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    fixture.sh(include_str!("swarm/image.sh"));
    let container = |word: &str| {
        format!(
            r#"
- docker_image: {{name: "app:1", source: load, load_path: /root/app.tar.gz}}
- docker_network: {{name: back, ipam_config: [{{subnet: 172.40.0.0/24, gateway: 172.40.0.1}}], labels: {{tier: back}}}}
- docker_volume: {{name: data, labels: {{kind: kept}}}}
- docker_container:
    name: web
    image: app:1
    command: [sh, -c, "cat /data/word || echo $WORD >/data/word; trap exit TERM; httpd -f -p 8000 -h /data & wait"]
    env: {{WORD: {word}}}
    networks: [{{name: back, aliases: [site], ipv4_address: 172.40.0.9}}]
    volumes: ["data:/data"]
    published_ports: ["8000:8000"]
    memory: 64M
    restart_policy: always
    labels: {{kind: web}}
"#
        )
    };
    fixture.converge(&container("one"));
    assert_eq!(fetch_page(&fixture, 8000), "one");
    let limits = "docker inspect -f '{{.HostConfig.Memory}} {{.HostConfig.RestartPolicy.Name}} {{.NetworkSettings.Networks.back.IPAddress}}' web";
    assert_eq!(fixture.sh(limits), "67108864 always 172.40.0.9");
    // A new environment recreates the container; the volume keeps its content.
    let before = fixture.sh("docker inspect -f '{{.Id}}' web");
    assert!(fixture.converge(&container("two")).out.contains("WORD"));
    assert_ne!(fixture.sh("docker inspect -f '{{.Id}}' web"), before);
    assert_eq!(fetch_page(&fixture, 8000), "one");
    fixture
        .engine(
            &["apply", "--yes"],
            "- docker_container_exec: {container: web, command: sh -c 'echo three >/data/word'}\n",
        )
        .expect_exit(0);
    assert_eq!(fetch_page(&fixture, 8000), "three");
    fixture.converge("- docker_container: {name: web, state: stopped}\n");
    fixture.converge(
        "- docker_container: {name: web, state: absent}\n- docker_network: {name: back, state: absent}\n- docker_volume: {name: data, state: absent}\n",
    );
    assert_eq!(
        fixture.sh("docker ps -aq; docker volume ls -q; docker network ls -q -f name=back"),
        ""
    );

    let swarm = |word: &str, replicas: u8| {
        format!(
            r#"
- docker_swarm: {{state: present, advertise_addr: "{{{{ ansible_host }}}}", labels: {{kind: test}}}}
- docker_node: {{hostname: node-0, labels: {{disk: fast}}}}
- docker_config: {{name: word, data: "{word}\n", rolling_versions: true}}
  register: word
- docker_secret: {{name: key, data: hidden}}
- docker_swarm_service:
    name: web
    image: app:1
    resolve_image: false
    command: [sh, -c, "trap exit TERM; httpd -f -p 8000 -h / & wait"]
    replicas: {replicas}
    configs: [{{config_name: "{{{{ word.config_name }}}}", config_id: "{{{{ word.config_id }}}}", filename: /word}}]
    secrets: [{{secret_name: key}}]
    placement: {{constraints: [node.labels.disk == fast]}}
    limits: {{memory: 64M}}
    publish: [{{published_port: {port}, target_port: 8000, mode: host}}]
"#,
            port = 8000 + u16::from(replicas)
        )
    };
    fixture.converge(&swarm("one", 1));
    assert_eq!(fetch_page(&fixture, 8001), "one");
    fixture.converge(&swarm("two", 1));
    assert!(
        poll_until(|| (fetch_page(&fixture, 8001) == "two").then_some(())).is_some(),
        "the service has the old configuration"
    );
    fixture.converge("- docker_swarm_service: {name: web, state: absent}\n- docker_secret: {name: key, state: absent}\n");

    let stack = |replicas: u8| {
        format!(
            r#"
- docker_stack:
    name: shop
    resolve_image: never
    prune: true
    compose:
      - version: "3.8"
        services:
          web: {{image: "app:1", command: [sleep, "1000"], deploy: {{replicas: {replicas}, restart_policy: {{condition: on-failure}}}}}}
"#
        )
    };
    fixture.converge(&stack(1));
    let plan = fixture.converge(&stack(2));
    assert!(plan.out.contains("service shop_web Mode Replicated Replicas 1 -> 2"), "{}", plan.out);
    fixture.converge("- docker_stack: {name: shop, state: absent, absent_retries: 60}\n");
    fixture.converge("- docker_swarm: {state: absent, force: true}\n");
    assert_eq!(fixture.sh("docker info -f '{{.Swarm.LocalNodeState}}'"), "inactive");
}

/// Configures a Docker Engine that requires client certificates and whose own certificate does not
/// name its address.
const TLS_SETUP: &str = r#"
cd /etc/docker
openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -days 9 -subj /CN=authority 2>/dev/null
for who in engine client; do
    openssl req -newkey rsa:2048 -nodes -keyout $who.key -out $who.csr -subj /CN=$who 2>/dev/null
    echo "subjectAltName=DNS:$who.example" >names
    openssl x509 -req -in $who.csr -CA ca.pem -CAkey ca.key -CAcreateserial -extfile names -out $who.pem -days 9 2>/dev/null
done
mkdir -p /etc/systemd/system/docker.service.d
printf '[Service]\nExecStart=\nExecStart=/usr/sbin/dockerd -H unix:///run/docker.sock -H tcp://127.0.0.1:2376 --tlsverify --tlscacert=/etc/docker/ca.pem --tlscert=/etc/docker/engine.pem --tlskey=/etc/docker/engine.key\n' \
    >/etc/systemd/system/docker.service.d/tls.conf
systemctl daemon-reload
systemctl restart docker
"#;

#[test]
#[ignore = "needs test hosts"]
fn an_engine_is_reached_with_certificates() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    fixture.sh(TLS_SETUP);
    fixture.sh(include_str!("swarm/image.sh"));
    let tasks = |more: &str| {
        let login = format!(
            "docker_host: \"tcp://127.0.0.1:2376\", ca_path: /etc/docker/ca.pem, client_cert: /etc/docker/client.pem, client_key: /etc/docker/client.key, {more}"
        );
        format!(
            r#"
- docker_image: {{name: "app:1", source: load, load_path: /root/app.tar.gz, {login}}}
- docker_container: {{name: web, image: "app:1", command: [sleep, "1000"], {login}}}
"#
        )
    };
    let named = "validate_certs: true, tls_hostname: engine.example";
    fixture.converge(&tasks(named));
    assert_eq!(fixture.sh("docker ps --format '{{.Names}} {{.Status}}' | cut -c1-6"), "web Up");
    // The command's stdin is sent over the same connection, up to EOF.
    let exec_tasks = |more: &str| {
        format!(
            r#"
- docker_container_exec: {{container: web, command: cat, stdin: in and out, docker_host: "tcp://127.0.0.1:2376", ca_path: /etc/docker/ca.pem, client_cert: /etc/docker/client.pem, client_key: /etc/docker/client.key, {more}}}
  register: said
- copy: {{dest: /root/said, content: "{{{{ said.stdout }}}}"}}
"#
        )
    };
    fixture.engine(&["apply", "--yes"], &exec_tasks(named)).expect_exit(0);
    assert_eq!(fixture.sh("cat /root/said"), "in and out");
    fixture
        .engine(&["apply", "--yes"], &exec_tasks("tls: true, api_version: '1.41'"))
        .expect_exit(0);
    for (more, why) in [
        ("validate_certs: true", "certificate verify failed"),
        ("validate_certs: true, tls_hostname: other.example", "Hostname mismatch"),
        ("tls: true, api_version: '1.99'", "too new"),
        ("tls: false", "HTTP request to an HTTPS server"),
    ] {
        let run = fixture.engine(&["apply", "--yes"], &exec_tasks(more)).expect_exit(3);
        assert!(format!("{}{}", run.out, run.err).contains(why), "{more}: {}{}", run.out, run.err);
    }
    // The Docker CLI connects with the same options or through a context. It can verify only the
    // address, not another host name.
    let endpoint = "host=tcp://127.0.0.1:2376,skip-tls-verify=true,ca=/etc/docker/ca.pem,cert=/etc/docker/client.pem,key=/etc/docker/client.key";
    fixture.sh(&format!(
        "docker swarm init --advertise-addr 127.0.0.1; docker context create far --docker '{endpoint}'"
    ));
    let stack = |replicas: u8, connection_options: &str| {
        format!(
            r#"
- docker_stack:
    name: shop
    resolve_image: never
    compose: [{{version: "3.8", services: {{web: {{image: "app:1", command: [sleep, "1000"], deploy: {{replicas: {replicas}}}}}}}}}]
    {connection_options}
"#
        )
    };
    let login = "{docker_host: \"tcp://127.0.0.1:2376\", tls: true, ca_path: /etc/docker/ca.pem, client_cert: /etc/docker/client.pem, client_key: /etc/docker/client.key}";
    fixture.converge(&stack(1, &format!("<<: {login}")));
    fixture.converge(&stack(2, "cli_context: far"));
    assert_eq!(
        fixture.sh("docker service inspect -f '{{.Spec.Mode.Replicated.Replicas}}' shop_web"),
        "2"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn compose_projects_are_planned_from_planned_files() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    let compose = tests::conda::ensure_installed("docker-compose", &["docker-compose"]).unwrap();
    let plugins = fixture.hosts.root(0).join("usr/local/lib/docker/cli-plugins");
    std::fs::create_dir_all(&plugins).unwrap();
    std::fs::copy(compose.join("docker-compose"), plugins.join("docker-compose")).unwrap();
    fixture.sh("tar -C / -ch bin/busybox | docker import - app:1");
    let project = |word: &str, state: &str| {
        format!(
            r#"
- file: {{path: /srv/shop, state: directory}}
- copy: {{dest: /srv/shop/.env, content: "WORD={word}"}}
- copy:
    dest: /srv/shop/compose.yaml
    content: |
      x-app: &app {{image: "app:1", pull_policy: never, command: [/bin/busybox, sleep, "1000"], stop_grace_period: 0s}}
      services:
        web: {{<<: *app, environment: [WORD]}}
        db: {{<<: *app, volumes: ["./files:/files", "data:/data"]}}
      volumes: {{data: null}}
- docker_compose_v2: {{project_src: /srv/shop, state: {state}, remove_volumes: true}}
"#
        )
    };
    let plan = fixture.converge(&project("one", "present")).out;
    assert!(
        plan.contains("+ container shop-db-1, shop-web-1") && plan.contains("+ volume shop_data"),
        "{plan}"
    );
    let plan = fixture.converge(&project("two", "present")).out;
    assert!(plan.contains("env.WORD") && !plan.contains("shop-db-1"), "{plan}");
    assert_eq!(fixture.sh("docker inspect -f '{{index .Config.Env 0}}' shop-web-1"), "WORD=two");
    assert!(!fixture.converge(&project("two", "stopped")).out.contains("no longer declared"));
    assert_eq!(fixture.sh("docker ps -q"), "");
    assert!(fixture.converge(&project("two", "absent")).out.contains("- volume shop_data"));
    assert_eq!(fixture.sh("docker ps -aq; docker volume ls -q"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn databases_admit_the_declared_users() {
    let fixture = HostFixture::new(&SERVICE_PACKAGES);
    let tasks = |password: &str, privileges: &str| {
        format!(
            r#"
- become: true
  become_user: postgres
  block:
    - postgresql_user: {{name: owner, password: {password}, role_attr_flags: CREATEDB, comment: of the shop}}
    - postgresql_user: {{name: reader, password: {password}, conn_limit: 5, configuration: {{work_mem: 8MB}}}}
    - postgresql_membership: {{group: pg_monitor, target_roles: reader}}
    - postgresql_db: {{name: shop, owner: owner, encoding: UTF8, template: template0, conn_limit: "50"}}
    - postgresql_schema: {{login_db: shop, name: sales, owner: owner}}
    - postgresql_ext: {{login_db: shop, name: pg_trgm}}
    - postgresql_privs: {{login_db: shop, type: schema, objs: sales, privs: USAGE, roles: reader}}
    - postgresql_privs: {{login_db: shop, type: default_privs, target_roles: owner, objs: TABLES, schema: sales, privs: "{privileges}", roles: reader}}
"#
        )
    };
    fixture.converge(&tasks("first", "SELECT"));
    let query_as = |user: &str, password: &str, sql: &str| {
        fixture.sh(&format!(
            "PGPASSWORD={password} psql -h 127.0.0.1 -U {user} shop -Atqc \"{sql}\" 2>&1 || true"
        ))
    };
    let table = r#"
- postgresql_query:
    login_host: 127.0.0.1
    login_user: owner
    login_password: first
    login_db: shop
    query:
      - CREATE TABLE IF NOT EXISTS sales.things (id int PRIMARY KEY, name text)
      - INSERT INTO sales.things VALUES (1, 'thing') ON CONFLICT DO NOTHING
"#;
    fixture.engine(&["apply", "--yes"], table).expect_exit(0);
    assert_eq!(
        query_as("reader", "first", "SELECT name, current_setting('work_mem') FROM sales.things"),
        "thing|8MB"
    );
    assert!(query_as("reader", "first", "DELETE FROM sales.things").contains("permission denied"));

    // Default privileges are set exactly, and an encoding has several names.
    fixture.converge(&tasks("first", "SELECT,INSERT").replace("UTF8", "unicode"));
    fixture.converge(&tasks("first", "SELECT"));
    assert_eq!(
        query_as("owner", "first", "SELECT defaclacl FROM pg_default_acl"),
        "{reader=r/owner}"
    );
    let no_execute = "- postgresql_privs: {login_db: shop, type: default_privs, schema: not-specified, objs: FUNCTIONS, privs: EXECUTE, roles: PUBLIC, state: absent}\n  become: true\n  become_user: postgres\n";
    fixture.converge(no_execute);
    assert_eq!(
        query_as(
            "owner",
            "first",
            "SELECT defaclacl FROM pg_default_acl WHERE defaclobjtype = 'f'"
        ),
        "{postgres=X/postgres}"
    );

    // Change the password, and grant more privileges on existing tables.
    let plan = fixture.converge(&tasks("second", "SELECT"));
    assert!(!plan.out.contains("second") && plan.out.contains("(sensitive)"), "{}", plan.out);
    assert!(query_as("reader", "first", "SELECT 1").contains("password authentication failed"));
    let more = "- postgresql_privs: {login_db: shop, schema: sales, objs: ALL_IN_SCHEMA, privs: \"SELECT,DELETE\", roles: reader}\n  become: true\n  become_user: postgres\n";
    fixture.converge(more);
    assert_eq!(query_as("reader", "second", "DELETE FROM sales.things RETURNING name"), "thing");

    let gone = r#"
- become: true
  become_user: postgres
  block:
    - postgresql_db: {name: shop, state: absent, force: true}
    - postgresql_user: {name: "{{ item }}", state: absent}
      loop: [reader, owner]
"#;
    fixture.converge(gone);
    assert!(query_as("reader", "second", "SELECT 1").contains("failed"));
}
