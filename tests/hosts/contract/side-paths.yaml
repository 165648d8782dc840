# Settings of the tests that look for ways around the review: `side_paths.rs` and `controller_inputs.rs`.

# For each group, a command that prints the state of its resources, other than files and Debian packages.
state:
  apt: md5sum /var/cache/debconf/config.dat /var/lib/dpkg/diversions
  daemons: |
    ovs-vsctl show; ovs-vsctl get Open_vSwitch . other_config; zfs get -H compression
    grep -aoh web/port /var/lib/etcd/default/member/wal/*.wal | wc -l
  disks: blkid -p /var/data.img; parted -sm /var/partitioned.img print; findmnt -n /mnt/data; vgs --noheadings; lvs --noheadings
  dnf: rpm -qa
  docker: |
    docker ps -aqf name=^web; docker images --format '{{.Repository}}:{{.Tag}}'; docker network ls; docker volume ls -q
    docker config ls -q; docker secret ls -q; docker node inspect self -f '{{.Spec}}'
    docker service ls -q | xargs docker service inspect -f '{{.Spec.Name}} {{.Spec.Mode.Replicated.Replicas}}'
  firewalls: nft -s list ruleset; iptables -S
  gluster: gluster peer status | grep Hostname; gluster volume info
  languages: gem list tiny
  mariadb: |
    mysql -Ne 'SHOW DATABASES; SELECT User, Priv FROM mysql.global_priv; SELECT @@max_connections; SELECT count(*) FROM logs.visits'
    mysql -Ne 'SHOW REPLICA STATUS'
  pacman: pacman -Q
  podman: podman ps -aq; podman pod ls -q; podman images -n --format '{{.Repository}}'; flatpak list; flatpak remotes
  postgresql: su postgres -c pg_dumpall | grep -v restrict | cat -n
  rabbitmq: rabbitmqctl -q export_definitions -
  selinux: find /var/lib/selinux -name '*.local' -o -name 'permissive_*' | xargs ls -ld
  system: hostname; sysctl net.ipv4.tcp_syn_retries; systemctl show -p Id,ActiveState --value app cron sv | cat -n
  tools: |
    getfacl -p /srv/shared; locale -a; supervisorctl pid nap
    python3 -c 'import socket; s = socket.socket(1); s.connect("/run/haproxy/admin.sock"); s.send(b"show servers state\n"); print(s.recv(999).split()[-19])'
  zookeeper: /usr/share/zookeeper/bin/zkCli.sh get /mode | tail -1
  zypper: rpm -qa

# `files` creates the project, and `tasks` deliver the word in those files to `/srv/out`. A case without files
# delivers the variable `value`. `observe` prints what was delivered elsewhere, and `reset` removes that.
inputs:
  add_host:
    tasks:
      - add_host: {name: '{{ inventory_hostname }}', word: '{{ value }}'}
      - copy: {dest: /srv/out/a, content: '{{ hostvars[inventory_hostname].word }}'}
  assemble:
    files: mkdir parts; echo approved >parts/1
    tasks:
      - assemble: {src: parts, dest: /srv/out/a, remote_src: false}
  binary:
    files: printf '#!/bin/sh\necho approved\n' >tool
    tasks:
      - binary: {src: tool, path: /srv/out/tool}
  copy:
    files: mkdir -p tree/deep; echo approved | tee single tree/deep/a
    tasks:
      - copy: {src: single, dest: /srv/out/single}
      - copy: {src: tree, dest: /srv/out}
  fetch:
    tasks:
      - copy: {dest: /run/constant, content: x}
      - fetch: {src: /run/constant, dest: 'fetched/{{ value }}', flat: true}
    observe: ls fetched || true
  genesis:
    files: |
      echo '{"chain_id": "approved"}' >published.json
    tasks:
      - genesis: {src: published.json, path: /srv/out/genesis.json, replace: true}
    reset: rm -rf fetched
  foreign:
    files: |
      mkdir library module_utils
      printf '#!/bin/sh\n# WANT_JSON\necho approved >/srv/out/shell; echo {\\"changed\\": true}\n' >library/in_shell
      echo 'WORD = "approved"' >module_utils/word.py
      cat >library/in_python.py <<END
      from ansible.module_utils.basic import AnsibleModule
      from ansible.module_utils.word import WORD
      module = AnsibleModule({})
      with open("/srv/out/python", "w") as file: file.write("approved" + WORD)
      module.exit_json(changed=True)
      END
    tasks:
      - in_shell:
      - in_python:
  group_by:
    tasks:
      - group_by: {key: '{{ value }}'}
      - copy: {dest: /srv/out/a, content: '{{ group_names | join }}'}
  import_role:
    files: &role |
      mkdir -p roles/r/tasks roles/r/defaults
      echo '[copy: {dest: /srv/out/a, content: "approved {{ word }}"}]' >roles/r/tasks/main.yaml
      echo 'word: approved' >roles/r/defaults/main.yaml
    tasks:
      - import_role: {name: r}
  import_tasks:
    files: &tasks |
      echo '[copy: {dest: /srv/out/a, content: approved}, shell: echo approved >/srv/out/b]' >more.yaml
    tasks:
      - import_tasks: more.yaml
  include_role:
    files: *role
    tasks:
      - include_role: {name: r}
  include_tasks:
    files: *tasks
    tasks:
      - include_tasks: more.yaml
  include_vars:
    files: "echo 'word: approved' >vars.yaml"
    tasks:
      - include_vars: vars.yaml
      - copy: {dest: /srv/out/a, content: '{{ word }}'}
  k8s:
    files: |
      echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: default}, data: {word: approved}}' >a.yaml
      sed 's/name: a/name: b/' a.yaml >b.j2
    tasks:
      - {k8s: {host: "{{ lookup('env', 'KUBERNETES') }}", kind: Namespace, name: default}, delegate_to: localhost}
      - {k8s: {host: "{{ lookup('env', 'KUBERNETES') }}", src: a.yaml}, delegate_to: localhost}
      - {k8s: {host: "{{ lookup('env', 'KUBERNETES') }}", template: b.j2}, delegate_to: localhost}
    observe: curl -s $KUBERNETES/api/v1/namespaces/default/configmaps
    reset: for name in a b; do curl -s -X DELETE $KUBERNETES/api/v1/namespaces/default/configmaps/$name; done
  raw:
    tasks:
      - raw: echo {{ value }} >/srv/out/a
  reboot:
    tasks:
      - reboot: {reboot_command: "sh -c 'echo {{ value }} >/srv/out/a; exit 1'", reboot_timeout: 1}
        ignore_errors: true
  script:
    files: printf '#!/bin/sh\necho approved >/srv/out/a\n' >run.sh
    tasks:
      - script: run.sh
  set_fact:
    tasks:
      - set_fact: {word: '{{ value }}'}
      - copy: {dest: /srv/out/a, content: '{{ word }}'}
  synchronize:
    files: mkdir tree; echo approved >tree/a
    tasks:
      - synchronize: {src: tree/, dest: /srv/out}
  template:
    files: |
      echo approved | tee included.j2 looked-up
      echo 'approved {% include "included.j2" %} {{ lookup("file", "looked-up") }}' >a.j2
    tasks:
      - template: {src: a.j2, dest: /srv/out/a}
  unarchive:
    files: echo approved >a; tar -cf a.tar a; rm a
    tasks:
      - unarchive: {src: a.tar, dest: /srv/out}
  uri:
    files: echo approved | tee body attachment
    tasks:
      - uri: {url: 'http://127.0.0.1:8099', method: POST, src: body}
      - uri: {url: 'http://127.0.0.1:8099', method: POST, body_format: form-multipart, body: {a: {filename: attachment}}}

# How a colleague changes a resource, if neither other arguments nor restoring its files will do.
hotfixes:
  acl: setfacl -b /srv/shared
  composer: rm -r /srv/php/vendor
  docker_image: docker rmi copied:1
  docker_image_build: docker rmi built:1
  docker_image_pull: docker rmi 127.0.0.1:5005/pulled:1
  docker_image_remove: docker tag box:1 old:1
  docker_image_tag: docker rmi box:stable
  docker_node: docker node update --label-add disk=hdd $(docker node ls -q)
  docker_prune: docker volume create --label prune
  docker_swarm: docker swarm leave --force
  git: rm -r /srv/clone
  lvol: lvremove -qy data/home
  make: rm /srv/build/built
  npm: rm -r /srv/node/node_modules
  pip: /root/venv/bin/pip uninstall -qy tiny-one
  subversion: rm -r /srv/checkout
  sysvinit: update-rc.d sv disable
  ufw: ufw delete allow 8082/tcp

# The modules in `not-covered.yaml` are not covered here either. Read-only modules and actions need no test.
# The group `kubernetes` runs against an API server, not a test host, so `k8s` is tested only for its inputs.
not_covered:
  inputs:
    include: it is another name for `include_tasks`, in projects for an old ansible-core
    meta: it takes no input, and changes no host
    set_stats: it only changes the run's summary
  arguments:
    docker_container_exec: its example command leaves no trace
    foreign: the example module has no arguments; its code is tested as an input
    openssl_csr_pipe: &pipe it only returns a result
    openssl_privatekey_pipe: *pipe
    x509_certificate_pipe: *pipe
  resource:
    foreign: the example module has no check mode, so every plan lists it
