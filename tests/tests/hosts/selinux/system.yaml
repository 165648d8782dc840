- hosts: all
  become: true
  gather_subset: [min]
  tasks:
    - assert:
        that:
          - ansible_facts.selinux == dict(status='enabled', mode='enforcing', config_mode='enforcing', type='default', policyvers=33)
          - ansible_facts.selinux_python_present
    - replace: {path: /etc/shadow, regexp: '^(games:.*):7:', replace: '\1:8:'}
      register: shadow
    - assert: {that: "shadow.changed"}
    - user: {name: dora, password: "*"}
    - slurp: {src: /root/.ssh/authorized_keys}
      register: key
    - authorized_key: {user: dora, key: "{{ key.content | b64decode }}"}
    - community.crypto.openssh_keypair: {path: /etc/ssh/ssh_host_spare_key, type: ed25519}
    - seboolean: {name: httpd_can_network_connect, state: true}
    - file: {path: /etc/shadow}
      register: shadow
    - assert: {that: "shadow.secontext is search(':shadow_t:')"}
    - file: {path: /etc/hostname, setype: mistyped_t}
      register: invalid
      failed_when: invalid.msg | default('') is not search('invalid selinux context')
