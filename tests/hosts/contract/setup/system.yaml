# A stopped init script, and boot configuration for a kernel module.
- hosts: all
  gather_facts: false
  tasks:
    - name: Create the init script sv
      shell: "{{ (lookup('file', '../../../differential/modules/sysvinit.yaml') | from_yaml).once }}"
      args: {chdir: /root}
    - name: Configure a kernel module
      copy: {dest: /etc/modules-load.d/example.conf, content: "example\n"}
