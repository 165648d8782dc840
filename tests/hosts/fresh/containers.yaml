- name: A host for containers
  hosts: all
  become: true
  tasks:
    - name: What Docker needs
      apt: {name: [ca-certificates, curl, gnupg], state: present}
    - name: Settings of the daemon
      file: {path: /etc/docker, state: directory, mode: "0755"}
    - name: Log sizes
      copy:
        dest: /etc/docker/daemon.json
        content: "{{ {'log-driver': 'json-file', 'log-opts': {'max-size': '10m', 'max-file': '3'}, 'live-restore': true} | to_nice_json }}\n"
      notify: restart docker
    - name: Install Docker
      apt: {name: docker.io, state: present}
    - name: Who may use it
      user: {name: deploy, groups: [docker], append: true, shell: /bin/bash}
    - name: Application's folder
      file: {path: /opt/shop, state: directory, owner: deploy}
    - name: Composition
      copy:
        dest: /opt/shop/compose.yaml
        owner: deploy
        content: |
          services:
            web:
              image: nginx:1.27
              ports: ["80:80"]
    - name: Forward packets
      sysctl: {name: net.ipv4.ip_forward, value: "1", sysctl_file: /etc/sysctl.d/90-docker.conf}
    - name: Docker runs
      service: {name: docker, state: started, enabled: true}
    - name: A network of its own
      community.docker.docker_network: {name: shop}
    - name: Cache
      community.docker.docker_container: {name: cache, image: "redis:7", networks: [{name: shop}], restart_policy: always}
    - name: Tidy up each week
      cron: {name: prune images, special_time: weekly, job: docker image prune -f}
  handlers:
    - name: restart docker
      service: {name: docker, state: restarted}
