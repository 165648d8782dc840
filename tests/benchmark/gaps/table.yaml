# The workloads of `tests/bench gaps`. Each runs at its `size`, and at ten times that size.

# A module's play repeats `each` that many times, with NUMBER replaced, or has the tasks `once`. The shell commands `host` and
# `controller` prepare a run, with `$SIZE` set. /srv/w is empty on the host.
modules:
  file: {size: 10, each: [file: {path: /srv/w/NUMBER, state: directory, mode: "0750"}]}
  file with recurse:
    size: 2000
    host: for d in $(seq $((SIZE / 100))); do mkdir /srv/w/$d; (cd /srv/w/$d; touch $(seq 100)); done
    once: [file: {path: /srv/w, owner: nobody, mode: "u=rwX,g=rX,o=", recurse: true}]
  set_fact: {size: 50, each: [set_fact: {totals: "{{ totals | default({}) | combine({'kNUMBER': NUMBER}) }}"}]}
  shell: {size: 10, each: [shell: echo NUMBER >/srv/w/NUMBER]}
  include_tasks: {size: 30, each: [{include_tasks: roles/small/tasks/main.yaml, vars: {number: NUMBER}}]}
  command: {size: 10, each: [command: {cmd: touch /srv/w/NUMBER, creates: /srv/w/NUMBER}]}
  template: {size: 10, each: [template: {src: app.j2, dest: /srv/w/NUMBER, mode: "0644"}]}
  include_role: {size: 30, each: [{include_role: {name: small}, vars: {number: NUMBER}}]}
  copy: {size: 10, each: [copy: {content: part NUMBER, dest: /srv/w/NUMBER}]}
  copy of a directory:
    size: 20
    controller: mkdir tree; for n in $(seq $SIZE); do echo $n >tree/$n; done
    once: [copy: {src: tree, dest: /srv/w/}]
  import_role: {size: 30, each: [{import_role: {name: small}, vars: {number: NUMBER}}]}
  import_tasks: {size: 30, each: [{import_tasks: roles/small/tasks/main.yaml, vars: {number: NUMBER}}]}
  fail: {size: 50, each: [{fail: {msg: unsupported}, when: inventory_hostname == 'nNUMBER'}]}
  stat: {size: 10, each: [{stat: {path: /etc/passwd}, register: foundNUMBER}]}
  service:
    size: 4
    host: &units |
      systemctl stop 'bench-*'; rm -f /etc/systemd/system/bench-* /etc/systemd/system/*.wants/bench-*; systemctl daemon-reload
      printf '[Service]\nExecStart=/bin/sleep 1d\n[Install]\nWantedBy=multi-user.target\n' >/srv/w/unit
      cp /srv/w/unit /etc/systemd/system/bench-@.service
    each: [service: {name: bench-@NUMBER, state: started}]
  debug: {size: 50, each: [debug: {msg: "{{ inventory_hostname }} NUMBER"}]}
  lineinfile: {size: 10, each: [lineinfile: {path: /srv/w/list, line: keyNUMBER=1, regexp: ^keyNUMBER=, create: true}]}
  systemd:
    size: 4
    host: *units
    each:
      - copy: {src: /srv/w/unit, remote_src: true, dest: /etc/systemd/system/bench-NUMBER.service}
      - systemd: {name: bench-NUMBER, state: started, enabled: true, daemon_reload: true}
  apt: {size: 4, each: [apt: {name: [bash, coreutils]}]}
  package: {size: 4, each: [package: {name: [bash, coreutils], use: apt}]}
  assert: {size: 50, each: [assert: {that: inventory_hostname != 'nNUMBER'}]}
  uri: {size: 5, each: [uri: {url: "http://127.0.0.1:8000/passwd?NUMBER"}]}
  wait_for: {size: 5, each: [wait_for: {port: 8000}]}
  get_url: {size: 5, each: [get_url: {url: "http://127.0.0.1:8000/passwd", dest: /srv/w/NUMBER}]}
  meta: {size: 50, each: [meta: flush_handlers]}
  include_vars: {size: 30, each: [include_vars: settings.yaml]}
  user:
    size: 4
    host: sed -i '/^bench/d' /etc/passwd /etc/shadow /etc/group /etc/gshadow /etc/subuid /etc/subgid
    each: [user: {name: benchNUMBER, home: /srv/w/NUMBER}]
  replace:
    size: 10
    host: seq -f 'key%g=0' 0 $SIZE >/srv/w/list
    each: [replace: {path: /srv/w/list, regexp: ^keyNUMBER=0, replace: keyNUMBER=1}]
  git:
    size: 2
    host: git init -q /srv/w/origin && git -C /srv/w/origin -c user.name=a -c user.email=a@example.org commit -qm a --allow-empty
    each: [git: {repo: /srv/w/origin, dest: /srv/w/NUMBER}]
  find:
    size: 2000
    host: cd /srv/w && touch $(seq $SIZE)
    once: [{find: {paths: /srv/w}, register: found}]
  iptables:
    size: 15
    host: iptables -F
    each: [iptables: {chain: INPUT, source: 192.0.2.1, protocol: tcp, destination_port: "1NUMBER", jump: ACCEPT}]

# The plays and hosts of these projects grow, instead of the tasks. They have local connections.
shapes:
  plays that alternate between two hosts, one change: {size: 10, project: alternating_plays}
  plays that alternate between two hosts, all new: {size: 10, project: alternating_plays, controller: rm out/*}
  hosts: {size: 4, project: local_hosts}

# Each command of `engine --help` has rows, or the reason why it has none. `before` is not timed.
commands:
  plan: [{project: resources, engine: engine plan, ansible: ansible-playbook --check --diff site.yaml}]
  apply:
    - {project: resources, before: engine apply --yes, engine: engine apply --yes, ansible: ansible-playbook site.yaml}
    - {project: site, engine: exec -a ansible-playbook engine --syntax-check site.yaml, ansible: ansible-playbook --syntax-check site.yaml}
    - {project: site, engine: exec -a ansible-playbook engine --list-tasks site.yaml, ansible: ansible-playbook --list-tasks site.yaml}
  show: [{project: resources, before: engine plan --out plan.json, engine: engine show plan.json}]
  run: [{project: local_hosts, engine: engine run all -m ping, ansible: ansible all -m ping}]
  undo: [{project: resources, before: engine apply --yes, engine: engine undo --yes}]
  destroy: [{project: resources, before: engine apply --yes, engine: engine destroy --yes}]
  diff:
    - project: site
      before: "git init -q; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a; echo 'setting0: 0' >host_vars/n0.yaml"
      engine: engine diff --base HEAD
  snapshot: It converts one file for each host.
  check: [{project: site, engine: engine check, ansible: ansible-playbook --syntax-check site.yaml}]
  explain: [{project: site, engine: engine explain all setting0, ansible: ansible all -m debug -a var=setting0}]
  graph: [{project: site, engine: engine graph, ansible: ansible-playbook --list-tasks site.yaml}]
  test: It consists of applies and plans.
  # The output of `--list` has each shared variable for each host, so it grows a hundred times.
  inventory: [{project: site, engine: engine inventory --graph, ansible: ansible-inventory --graph}]
  facts: [{project: local_hosts, engine: engine facts, ansible: ansible all -m setup}]
  machines: It waits for QEMU; see `tests/bench machines`.
  drift: [{project: resources, before: engine apply --yes, engine: engine drift}]
  history: [{project: resources, before: engine apply --yes, engine: engine history}]
  handlers: [{project: resources, before: engine apply --yes, engine: engine handlers list}]
  project: It rewrites the ledger once, as an apply does.
  install: See `tests/bench install`.
  galaxy: See `tests/bench install`.
  vault:
    - project: local_hosts
      before: echo a >old; echo b >new; echo vault_password_file = old >>ansible.cfg; for n in $(seq $((SIZE * 5))); do echo $n >$n.secret; done; engine vault encrypt *.secret
      engine: engine vault rekey --new-vault-password-file new *.secret
      ansible: ansible-vault rekey --new-vault-password-file new *.secret
  serve: It starts other commands.
  worker: See `tests/bench workers`.
  enroll: It is one apply.
  bus: Its work is constant.
  modules: Its work is constant.
  schema: Its work is constant.
  completions: [{project: site, engine: "ENGINE_COMPLETE=fish engine -- engine apply --tags ''"}]
  links: Its work is constant.
