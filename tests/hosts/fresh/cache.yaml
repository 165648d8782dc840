- name: Redis as a cache
  hosts: all
  become: true
  tasks:
    - name: Install Redis
      apt: {name: redis-server}
    - name: Memory
      lineinfile: {path: /etc/redis/redis.conf, regexp: "^#? ?{{ item.0 }} ", line: "{{ item.0 }} {{ item.1 }}"}
      loop: [[maxmemory, 512mb], [maxmemory-policy, allkeys-lru], [bind, 127.0.0.1]]
      notify: restart redis
    - name: Overcommit memory
      sysctl: {name: vm.overcommit_memory, value: "1", sysctl_file: /etc/sysctl.d/60-redis.conf, sysctl_set: true}
    - name: It runs
      service: {name: redis-server, state: started, enabled: true}
  handlers:
    - name: restart redis
      service: {name: redis-server, state: restarted}
