//! One cluster of Docker Swarm, GlusterFS, PostgreSQL and Pgpool-II on real hosts: planning,
//! applying, repairing, growing and removing it.

use super::cluster::{expect_refused, unreachable_inventory};
use std::net::TcpStream;
use std::time::{Duration, Instant};
use tests::checkout::Checkout;
use tests::hosts::SERVICE_PACKAGES;
use tests::program::repository_root;
use tests::{Hosts, Program, Run, conda, poll_for};

const SECRET: &str = "a secret that nobody may see";
/// A firewall that allows only ssh.
const SSH_ONLY_FIREWALL: &str = "printf 'table inet filter { chain input { type filter hook input priority filter; policy drop; \
    ct state established,related accept; iif lo accept; tcp dport 22 accept; }; }\\n' >/etc/nftables.conf; systemctl enable --now nftables 2>&1";

fn close_ports(hosts: &Hosts, index: usize) {
    hosts.sh(index, SSH_ONLY_FIREWALL);
    // Connection tracking starts only now, and does not recognise an idle connection.
    hosts.reconnect_if_outbound(index);
}

struct Cluster {
    hosts: Hosts,
    checkout: Checkout,
}

impl Cluster {
    fn new(count: usize) -> Cluster {
        let hosts = Hosts::for_test(count, &SERVICE_PACKAGES);
        (0..count).for_each(|index| close_ports(&hosts, index));
        hosts.sh(0, include_str!("swarm/image.sh"));
        let checkout = Checkout::new();
        std::fs::copy(hosts.root(0).join("root/app.tar.gz"), checkout.path("app.tar.gz")).unwrap();
        std::fs::write(checkout.home().join("password"), "vault\n").unwrap();
        Cluster { hosts, checkout }
    }

    fn virtual_ip(&self) -> String {
        format!("{}00", self.hosts.gateway())
    }

    /// Writes the sample inventory with `count` hosts and these variables.
    fn write_inventory(&self, count: usize, variables: &str) {
        let text = std::fs::read_to_string(repository_root().join("inventory/swarm.yaml")).unwrap();
        let (head, _) = text.split_once("  hosts:\n").unwrap();
        let args = [
            "vault",
            "encrypt-string",
            "--vault-password-file",
            "password",
            "-n",
            "cluster_secret",
            SECRET,
        ];
        let secret = Program::engine(args, &self.checkout.home(), &self.checkout.home())
            .run()
            .expect_exit(0)
            .out;
        let mut text = head.replace("registry.example.com/app:1", "app:1");
        text += &secret.lines().map(|line| format!("    {line}\n")).collect::<String>();
        let archive = self.checkout.path("app.tar.gz");
        if archive.exists() {
            text += &format!("    stack_archives: {{\"app:1\": {}}}\n", archive.display());
        }
        text += &format!(
            "    stack_nginx_image: app:1\n    stack_command: [sh, -c, \"trap exit TERM; httpd -f -p 8000 -h /www & wait\"]\n    \
             stack_http_port: 8080\n    stack_https_port: 8443\n    pgpool_virtual_ip: {}\n    pgpool_interface: host0\n    \
             pgpool_health_period: 2\n    pgpool_health_retries: 1\n    pgpool_connections: 16\n    \
             postgres_port: 5433\n{variables}",
            self.virtual_ip()
        );
        text += &format!("{}  hosts:\n", self.hosts.connection_variables());
        for index in 0..count {
            text += &format!(
                "    swarm-{index}:\n      ansible_host: {0}\n      private_ip: {0}\n",
                self.hosts.address(index)
            );
        }
        std::fs::write(self.checkout.path("inventory/swarm.yaml"), text).unwrap();
    }

    /// Runs `engine` and asserts that its output contains no secret.
    #[track_caller]
    fn engine(&self, command: &[&str], playbook: &str, more: &[&str]) -> Run {
        let path = format!("playbooks/swarm/{playbook}");
        let playbooks: &[&str] = if playbook.is_empty() { &[] } else { &[&path] };
        let password = self.checkout.home().join("password").display().to_string();
        let args = [
            command,
            &["-i", "inventory/swarm.yaml", "--vault-password-file", &password],
            playbooks,
            more,
        ]
        .concat();
        let run = Program::engine(args, &self.checkout.home(), &self.checkout.root())
            // Otherwise Docker Compose would run under root's lock on this machine, which other
            // tests need.
            .with_env("XDG_STATE_HOME", self.checkout.home().join("state"))
            .run();
        for secret in [SECRET, "SWMTKN-", &self.password()] {
            assert!(
                !run.out.contains(secret) && !run.err.contains(secret),
                "{secret} is shown:\n{}{}",
                run.out,
                run.err
            );
        }
        run
    }

    /// Derives the application's password in the same way as the playbook.
    fn password(&self) -> String {
        use sha2::{Digest, Sha256};
        Sha256::digest(format!("{SECRET} application"))
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect()
    }

    #[track_caller]
    fn plan(&self, code: i32, more: &[&str]) -> Run {
        self.engine(&["plan", "--detailed-exitcode"], "site.yaml", more).expect_exit(code)
    }

    /// Applies, then asserts that a plan has nothing left to do.
    #[track_caller]
    fn converge(&self, more: &[&str]) {
        self.engine(&["apply", "--yes"], "site.yaml", more).expect_exit(0);
        self.plan(0, more);
    }

    /// Like `converge`, and then checks that the system works.
    #[track_caller]
    fn converge_and_check(&self) {
        self.converge(&[]);
        let report = self.engine(&["apply", "--yes"], "check.yaml", &[]).expect_exit(0).printed();
        assert!(report.contains(", manager, peers "), "{report}");
        assert_eq!(report.matches(", primary, WAL position ").count(), 1, "{report}");
    }

    /// Queries the database from a host, through the virtual IP.
    fn query(&self, index: usize, sql: &str) -> String {
        self.query_within(index, sql, 120)
    }

    /// Like `query`, but waits only `seconds` for the connection.
    fn query_within(&self, index: usize, sql: &str, seconds: u32) -> String {
        let line = format!(
            "PGPASSWORD={} PGCONNECT_TIMEOUT={seconds} psql -h {} -p 9999 -U app app -Atqc \"{sql}\" 2>&1 || true",
            self.password(),
            self.virtual_ip()
        );
        self.hosts.sh(index, &line).trim().to_owned()
    }

    /// Returns each keeper's addresses, and what its Pgpool has logged about failovers and elections.
    fn pgpool_logs(&self) -> String {
        let events = "execute command|romot|set new primary|starting (deg|fail)|state changed|quorum|escalat";
        let line = format!(
            "hostname; ip -br addr; journalctl -u pgpool2 | grep -E '{events}' | tail -n 40"
        );
        // A keeper may be unplugged.
        let log = |index| self.hosts.run(index, &line).unwrap().stdout;
        String::from_utf8_lossy(&[0, 1, 2].map(log).concat()).into_owned()
    }

    /// Waits until a word can be written to the database through the virtual IP.
    #[track_caller]
    fn expect_written(&self, index: usize, word: &str) {
        let end = Instant::now() + Duration::from_secs(120);
        loop {
            // An attempt can hang while the virtual IP moves.
            let output = self.query_within(
                index,
                &format!(
                    "CREATE TABLE IF NOT EXISTS words (word text); TRUNCATE words; INSERT INTO words VALUES ('{word}') RETURNING word"
                ),
                10,
            );
            if output.ends_with(word) {
                return;
            }
            assert!(
                Instant::now() < end,
                "the database does not accept writes: {output}\n{}",
                self.pgpool_logs()
            );
            std::thread::sleep(Duration::from_millis(500));
        }
    }

    /// Fetches the application's page through a host's nginx.
    fn page(&self, index: usize) -> String {
        self.hosts.sh(
            (index + 1) % 2,
            &format!("curl -sk --max-time 10 https://{}:8443/", self.hosts.address(index)),
        )
    }
}

/// Prints the checksums of the files under a brick or a mount point that `write_files` made.
const LIST_FILES: &str = "find ssl var deep -type f | sort | xargs sha256sum";

/// Writes a tree of shared files, and returns the output of `LIST_FILES`.
fn write_files(cluster: &Cluster) -> String {
    let fill = "for level in 1 2 3 4; do mkdir deep; cd deep; head -c 2M /dev/urandom | split -b 100K; done";
    cluster.hosts.sh(1, &format!("cd /mnt/shared && ({fill}) && {LIST_FILES}"))
}

/// Asserts that a keeper's own brick has the files, without any help from the other bricks.
#[track_caller]
fn expect_brick(cluster: &Cluster, index: usize, files: &str) {
    assert_eq!(cluster.hosts.sh(index, &format!("cd /var/lib/shared && {LIST_FILES}")), files);
}

/// Replaces swarm-0 in the inventory with a server at another address.
fn expect_new_address_refused(cluster: &Cluster) {
    cluster.write_inventory(4, "");
    let path = cluster.checkout.path("inventory/swarm.yaml");
    let text = std::fs::read_to_string(&path).unwrap();
    let (head, hosts) = text.split_once("    swarm-0:\n").unwrap();
    let (old, others) = hosts.split_at(hosts.find("    swarm-1:").unwrap());
    let leaving = format!("    swarm-0:\n{old}      cluster_state: absent\n");
    for old_entry in ["", &leaving] {
        std::fs::write(&path, format!("{head}{others}{old_entry}")).unwrap();
        let apply = cluster.engine(&["apply", "--yes"], "site.yaml", &[]).expect_exit(3);
        let output = format!("{}{}", apply.out, apply.err);
        assert!(output.contains("addresses cannot change"), "{output}");
    }
    cluster.hosts.sh(3, "test ! -e /var/lib/docker/swarm/docker-state.json");
    cluster.write_inventory(3, "");
    cluster.plan(0, &[]);
}

/// Waits until a manager is in contact with the swarm's leader. Before that, it refuses every request.
fn wait_for_leader(cluster: &Cluster, index: usize) {
    let list = "docker node ls --format '{{.Hostname}} {{.ManagerStatus}}' 2>&1 || true";
    let nodes = || cluster.hosts.sh(index, list);
    let elected = poll_for(Duration::from_secs(180), || nodes().contains(" Leader").then_some(()));
    assert!(elected.is_some(), "{}", nodes());
}

/// Cuts off the primary swarm-0 until swarm-1 has taken over, and then brings it back.
fn bring_back_former_primary(cluster: &Cluster) {
    let hosts = &cluster.hosts;
    let expect_replicated = |word: &str| {
        cluster.expect_written(2, word);
        let read = "runuser -u postgres -- psql -p 5433 app -Atc 'SELECT word FROM words' || true";
        let has_word = || (hosts.sh(2, read).trim() == word).then_some(());
        let log = || hosts.sh(2, "tail -n 30 /var/log/postgresql/postgresql-15-main.log");
        assert!(poll_for(Duration::from_secs(60), has_word).is_some(), "{word}: {}", log());
    };
    hosts.unplug(0).unwrap();
    expect_replicated("promoted");
    hosts.plug(0).unwrap();
    let is_stopped =
        || hosts.sh(0, "systemctl is-active postgresql@15-main || true") == "inactive\n";
    let stopped = poll_for(Duration::from_secs(60), || is_stopped().then_some(()));
    assert!(stopped.is_some(), "{}", hosts.sh(0, "journalctl -u postgresql-fence -n 20"));
    // As after a reboot.
    hosts.sh(0, "! systemctl start postgresql@15-main 2>&1");

    hosts.sh(2, "systemctl restart postgresql@15-main");
    expect_replicated("followed");
    wait_for_leader(cluster, 0);
    cluster.converge_and_check();
}

/// Replaces the built-in stack of a running four-host cluster with the user's own Compose files.
fn deploy_compose_files(cluster: &Cluster) {
    let compose = conda::ensure_installed("docker-compose", &["docker-compose"])
        .unwrap()
        .join("docker-compose");
    let files = repository_root().join("tests/tests/clusters/swarm/compose");
    let write_inventory = |greeting: &str| {
        let variables = [
            format!("stack_compose_command: [{}]", compose.display()),
            format!("stack_compose_files: [{0}/compose.yaml, {0}/override.yaml]", files.display()),
            format!("stack_configs: {{greeting: {greeting}}}"),
            "stack_database_scheme: pgsql".to_owned(),
            "stack_secret_key: ''".to_owned(),
            "stack_secret_key_file: /mnt/shared/var/.secret_key".to_owned(),
            "postgres_extensions: [pgcrypto]".to_owned(),
        ];
        cluster.write_inventory(4, &variables.map(|line| format!("    {line}\n")).concat());
    };
    write_inventory("first");
    let plan = cluster.plan(3, &["-e", r#"{"stack_compose_files": ["/missing.yaml"]}"#]);
    expect_refused(&plan, "swarm-3", "config` failed on the controller");

    let plan = cluster.plan(2, &[]);
    assert!(plan.out.contains("pgcrypto") && !plan.out.contains("compose-token"), "{}", plan.out);
    cluster.engine(&["apply", "--yes"], "site.yaml", &[]).expect_exit(0);
    assert_eq!(cluster.page(3), "two\nfile\nfirst compose-token\n");
    assert_eq!(cluster.query(1, "SELECT length(digest('a', 'sha256'))"), "32");
    let hosts = cluster.hosts.sh(1, "docker service inspect app_app");
    assert!(hosts.contains("host-gateway host.docker.internal"), "{hosts}");

    // The application writes its own key, which is kept. A changed config replaces the old one.
    let key = "/mnt/shared/var/.secret_key";
    assert_eq!(cluster.hosts.sh(1, &format!("cat {key} && printf generated >{key}")), "");
    write_inventory("second");
    cluster.converge(&[]);
    assert_eq!(cluster.page(3), "two\nfile\nsecond compose-token\n");
    assert_eq!(cluster.hosts.sh(2, &format!("cat {key}")), "generated");
}

#[test]
#[ignore = "needs test hosts"]
fn three_servers_become_a_cluster_that_survives_one() {
    let cluster = Cluster::new(4);
    cluster.write_inventory(3, "");
    cluster.plan(2, &[]);
    cluster.converge_and_check();
    cluster.expect_written(1, "one");
    // Reads go to the primary, which accepts the clients of every Pgpool.
    assert_eq!(cluster.query(1, "PGPOOL SHOW load_balance_mode"), "off");
    assert_eq!(cluster.query(1, "SHOW max_connections"), "320");
    let members = [0, 1, 2].map(|index| cluster.hosts.address(index)).join(",");
    let volume = cluster.hosts.sh(1, "gluster volume info shared");
    assert!(volume.contains(&format!("auth.allow: {members}\n")), "{volume}");
    cluster.hosts.sh(1, "echo file >/mnt/shared/word");
    (0..3).for_each(|index| assert_eq!(cluster.page(index), "one\nfile\n\n"));
    let keys = "sha256sum /mnt/shared/var/secret_key /mnt/shared/ssl/server.key /mnt/shared/ssl/server.crt";
    let key_digests = cluster.hosts.sh(2, keys);

    // Repeating the guide's manual steps loses nothing.
    for (line, refusal) in [
        ("docker swarm init", "already part of a swarm"),
        ("docker swarm join --token SWMTKN-1-a-b 192.0.2.1:2377", "already part of a swarm"),
        (
            "gluster --mode=script volume create shared replica 3 $(gluster volume info shared | sed -n 's/^Brick[0-9]*: //p') force",
            "exists",
        ),
        ("pg_createcluster 15 main", "already exists"),
        (
            "runuser -u postgres -- /usr/lib/postgresql/15/bin/initdb -D /var/lib/postgresql/15/main",
            "not empty",
        ),
    ] {
        let output = cluster.hosts.sh(1, &format!("! {line} 2>&1"));
        assert!(output.contains(refusal), "{line}: {output}");
    }
    cluster.hosts.sh(1, &format!("gluster peer probe {}", cluster.hosts.address(0)));
    cluster.plan(0, &[]);
    assert_eq!(
        (cluster.page(1).as_str(), cluster.hosts.sh(1, keys)),
        ("one\nfile\n\n", key_digests.clone())
    );

    // With --limit, a standby finds the primary and the swarm on the other keepers.
    cluster.hosts.sh(1, "rm /etc/pgpool2/cluster/failover.sh");
    let saved = cluster.checkout.path("limited.json").display().to_string();
    let plan = cluster.plan(2, &["--limit", "swarm-1", "--out", &saved]);
    assert_eq!(plan.resources("swarm-1").len(), 1, "{}", plan.out);
    let password = cluster.checkout.home().join("password").display().to_string();
    Program::engine(
        ["apply", &saved, "--vault-password-file", &password],
        &cluster.checkout.home(),
        &cluster.checkout.root(),
    )
    .run()
    .expect_exit(0);
    cluster.engine(&["apply", "--yes"], "check.yaml", &["--limit", "swarm-1"]).expect_exit(0);

    // An unreachable standby does not stop the others. An unreachable primary does, without advice
    // to promote a standby.
    let plan = cluster.plan(4, &["-i", &unreachable_inventory(&cluster.checkout, "swarm-2")]);
    assert!(
        plan.resources("swarm-1").is_empty() && !plan.err.contains("failed:"),
        "{}{}",
        plan.out,
        plan.err
    );
    let plan = cluster.engine(
        &["plan"],
        "site.yaml",
        &["-i", &unreachable_inventory(&cluster.checkout, "swarm-0")],
    );
    expect_refused(&plan, "swarm-1", "swarm-0 cannot be inspected");
    assert!(
        !plan.out.contains("pg_promote") && !plan.err.contains("pg_promote"),
        "{}{}",
        plan.out,
        plan.err
    );

    // A changed image archive has to reach every host in the same run.
    std::fs::create_dir(cluster.checkout.path("changed")).unwrap();
    std::fs::write(cluster.checkout.path("changed/app.tar.gz"), "another image").unwrap();
    let archives = format!(
        r#"{{"stack_archives": {{"app:1": "{}"}}}}"#,
        cluster.checkout.path("changed/app.tar.gz").display()
    );
    let plan = cluster.plan(3, &["--limit", "swarm-0", "-e", &archives]);
    assert!(
        format!("{}{}", plan.out, plan.err).contains("every host has to load it"),
        "{}{}",
        plan.out,
        plan.err
    );

    expect_new_address_refused(&cluster);
    let files = write_files(&cluster);
    bring_back_former_primary(&cluster);

    // Two keepers die, one after the other. The first is the database primary.
    for (lost, word) in [(1, "replaced"), (0, "two")] {
        let name = format!("swarm-{lost}");
        let survivors = [1 - lost, 2];
        cluster.hosts.replace(lost).unwrap();
        close_ports(&cluster.hosts, lost);
        cluster.expect_written(2, word);
        for index in survivors {
            wait_for_leader(&cluster, index);
            assert_eq!(cluster.hosts.sh(index, &format!("cd /mnt/shared && {LIST_FILES}")), files);
        }
        let refusal = format!("{name} is not in the swarm yet");
        expect_refused(&cluster.plan(3, &["--limit", &name]), &name, &refusal);
        let plan = cluster.plan(2, &[]);
        let planned = plan.resources(&name).join("\n");
        for part in ["pg_basebackup", "swarm swarm", "/etc/fstab"] {
            assert!(planned.contains(part), "no {part}: {}", plan.out);
        }
        cluster.engine(&["apply", "--yes"], "site.yaml", &[]).expect_exit(0);
        expect_brick(&cluster, lost, &files);
    }
    cluster.converge_and_check();
    assert_eq!(
        (cluster.page(0).as_str(), cluster.hosts.sh(0, keys)),
        ("two\nfile\n\n", key_digests.clone())
    );
    assert_eq!(
        cluster.hosts.sh(0, "docker node ls -q | wc -l").trim(),
        "3",
        "a dead node is still listed"
    );

    // A stopped service is reported, and the next apply repairs it.
    cluster.hosts.sh(1, "systemctl stop pgpool2");
    let drift = cluster.engine(&["drift", "-b"], "", &[]).expect_exit(2);
    assert!(drift.resources("swarm-1").join("\n").contains("pgpool2.service"), "{}", drift.out);

    // Changes to the application are shown, except for the values of its environment. A host also
    // joins.
    cluster.write_inventory(4, "    stack_environment: {GREETING: hello}\n");
    let plan = cluster.plan(2, &[]);
    assert!(
        plan.out.contains("service app_app Env GREETING")
            && !plan.out.contains("service app_nginx"),
        "{}",
        plan.out
    );
    cluster.converge_and_check();
    assert_eq!(cluster.page(3), "two\nfile\nhello\n");

    deploy_compose_files(&cluster);

    // Stopping the application keeps its data.
    cluster.converge(&["-e", "stack_state=absent"]);
    assert_eq!(cluster.hosts.sh(0, "docker ps -q | wc -l; cat /mnt/shared/word"), "0\nfile\n");
    assert_eq!(cluster.hosts.sh(1, keys), key_digests);

    cluster.converge(&["-e", "cluster_state=absent"]);
    for index in 0..3 {
        let list_leftovers = "ls -d /mnt/shared /var/lib/shared /var/lib/glusterd /var/lib/postgresql/15 /etc/pgpool2 2>/dev/null; \
                    dpkg-query -W -f '${Package} ${db:Status-Status}\\n' docker.io glusterfs-server postgresql-15 pgpool2 2>/dev/null | grep ' installed' || true";
        assert_eq!(cluster.hosts.sh(index, list_leftovers), "");
        assert!(
            !cluster.hosts.sh(index, "nft list table inet filter").contains("5433"),
            "a port stayed open"
        );
    }
}

/// Runs a statement on a host's own PostgreSQL, and returns its output or its error.
fn query_locally(cluster: &Cluster, index: usize, sql: &str) -> String {
    let psql = "cd /; timeout 15 setpriv --reuid postgres psql -p 5433 app -Atqc";
    cluster.hosts.sh(index, &format!("{psql} \"{sql}\" 2>&1 || echo \"exit $?\"")).trim().to_owned()
}

/// Makes every Pgpool wait for an answer from the primary swarm-0, by locking the view that it reads.
fn delay_replication_checks(cluster: &Cluster) {
    let lock = "SET allow_system_table_mods = on; BEGIN; \
        ALTER VIEW pg_stat_replication RENAME TO locked; SELECT pg_sleep(3600)";
    cluster.hosts.sh(0, &format!("systemd-run --uid=postgres psql -p 5433 postgres -c '{lock}'"));
    let waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
    let all_wait = || (query_locally(cluster, 0, waiting) == "3").then_some(());
    assert!(poll_for(Duration::from_secs(60), all_wait).is_some(), "the checks are not delayed");
}

#[test]
#[ignore = "needs test hosts"]
fn a_failover_loses_no_acknowledged_write() {
    let hosts = Hosts::for_test(3, &SERVICE_PACKAGES);
    let cluster = Cluster { hosts, checkout: Checkout::new() };
    let hosts = &cluster.hosts;
    std::fs::write(cluster.checkout.home().join("password"), "vault\n").unwrap();
    std::fs::write(
        cluster.checkout.path("playbooks/swarm/site.yaml"),
        include_str!("swarm/database.yaml"),
    )
    .unwrap();
    cluster.write_inventory(3, "");
    cluster.converge(&[]);
    cluster.expect_written(1, "first");
    let plan = cluster.plan(3, &["-e", "postgres_version=16"]);
    expect_refused(&plan, "swarm-0", "postgres_version cannot change");

    // No firewall runs, and only the members can connect.
    for port in [5433, 9898, 9999] {
        let address = format!("{}:{port}", hosts.address(0)).parse().unwrap();
        assert!(TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_err(), "{port}");
        hosts.sh(1, &format!("bash -c ': </dev/tcp/{}/{port}'", hosts.address(0)));
    }

    // A setting that PostgreSQL rejects reaches only one standby.
    let broken = ["-e", r#"{"postgres_settings": {"unknown": 1}, "cluster_timeout": 3}"#];
    cluster.engine(&["apply", "--yes"], "site.yaml", &broken).expect_exit(3);
    for index in [0, 2] {
        hosts.sh(index, "! grep unknown /etc/postgresql/15/main/conf.d/server.conf");
    }
    cluster.converge(&[]);

    // Pgpool prefers swarm-1, but only swarm-2 receives the last write.
    let sender = "SELECT pid FROM pg_stat_replication WHERE application_name = 'swarm-1'";
    let sender = query_locally(&cluster, 0, sender);
    hosts.sh(0, &format!("kill -STOP {sender}"));
    assert_eq!(query_locally(&cluster, 0, "CREATE TABLE kept AS SELECT 'acknowledged'"), "");
    hosts.sh(0, "systemctl stop postgresql-fence");
    delay_replication_checks(&cluster);
    hosts.unplug(0).unwrap();
    cluster.expect_written(2, "promoted");
    assert_eq!(query_locally(&cluster, 2, "SELECT pg_is_in_recovery()"), "f");
    assert_eq!(query_locally(&cluster, 2, "TABLE kept"), "acknowledged");

    // The former primary is back and not yet fenced, but cannot complete a commit.
    hosts.plug(0).unwrap();
    hosts.sh(0, &format!("kill -CONT {sender}"));
    assert_eq!(query_locally(&cluster, 0, "CREATE TABLE lost ()"), "exit 124");

    // With every server stopped, an apply starts the last primary, and not the first.
    (0..3).for_each(|index| drop(hosts.sh(index, "systemctl stop pgpool2")));
    (0..3).for_each(|index| {
        drop(hosts.sh(index, "pg_ctlcluster -m immediate --skip-systemctl-redirect 15 main stop"))
    });
    cluster.converge(&[]);
    cluster.expect_written(0, "restarted");
    assert_eq!(query_locally(&cluster, 0, "TABLE kept"), "acknowledged");

    // With a server left, the leading Pgpool searches for a primary, and the apply below arrives before
    // the others know of the failover.
    let pcp = "PCPPASSFILE=/etc/pgpool2/cluster/pcp.pass pcp_attach_node -h 127.0.0.1 -U pgpool -w";
    hosts.sh(2, &format!("{pcp} -n 0"));

    // One standby of two may lack the last write, so it is not promoted. An apply repairs the cluster.
    hosts.sh(1, "systemctl stop postgresql@15-main");
    hosts.sh(2, "systemctl stop postgresql@15-main");
    let log = |index| hosts.sh(index, "journalctl -u pgpool2 -n 2000");
    let has_refused = || (0..3).any(|index| log(index).contains("No standby is promoted"));
    assert!(
        poll_for(Duration::from_secs(90), || has_refused().then_some(())).is_some(),
        "{}",
        log(0)
    );
    assert_eq!(query_locally(&cluster, 0, "SELECT pg_is_in_recovery()"), "t");
    cluster.converge(&[]);
    cluster.expect_written(0, "repaired");
}

#[test]
#[ignore = "needs test hosts"]
fn hosts_without_anything_installed_are_planned() {
    let hosts = Hosts::for_test(3, &[]);
    let cluster = Cluster { hosts, checkout: Checkout::new() };
    std::fs::write(cluster.checkout.home().join("password"), "vault\n").unwrap();
    cluster.write_inventory(3, "");
    // The other keepers may hold a cluster, so the first one does not start its own.
    expect_refused(
        &cluster.plan(3, &["--limit", "swarm-0"]),
        "swarm-0",
        "swarm-0 is not in the swarm yet",
    );
    // The refusal also precedes the removal of another host.
    let leaving = cluster.checkout.path("leaving.yaml").display().to_string();
    std::fs::write(&leaving, "all:\n  hosts:\n    swarm-1: {cluster_state: absent}\n").unwrap();
    cluster.hosts.sh(1, "mkdir /etc/pgpool2");
    expect_refused(
        &cluster.plan(3, &["-i", &leaving, "--limit", "swarm-0,swarm-1"]),
        "swarm-1",
        "swarm-0 is not in the swarm yet",
    );

    // The connection limits fit together, whichever of them the user sets.
    let limit = r#"{"postgres_settings": {"max_connections": 200}}"#;
    let plan = cluster.plan(2, &["-e", "pgpool_connections=200"]);
    assert!(plan.out.contains("+max_connections = 620"), "{}", plan.out);
    let plan = cluster.plan(3, &["-e", "pgpool_connections=200", "-e", limit]);
    expect_refused(&plan, "swarm-0", "the Pgpools need 620 connections");

    let plan = cluster.plan(2, &[]);
    let planned = plan.resources("swarm-0");
    for part in [
        "+ package docker.io",
        "+ package glusterfs-server",
        "+ package postgresql-15",
        "+ file /mnt/shared/stack/stack.yaml",
    ] {
        let words: Vec<&str> = part.split(' ').collect();
        let matches_part =
            |line: &String| line.starts_with("+ ") && words.iter().all(|word| line.contains(word));
        assert!(planned.iter().any(matches_part), "no `{part}`: {}", plan.out);
    }
}
