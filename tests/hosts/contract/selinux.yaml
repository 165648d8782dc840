# The SELinux configuration and policy store. SELinux is disabled in the kernel of test hosts, so no policy is loaded.
- hosts: all
  gather_facts: false
  tasks:
    - name: Disable SELinux at boot
      selinux: {state: disabled}
    - name: Set a boolean
      seboolean: {name: httpd_can_network_connect, state: true, persistent: true, ignore_selinux_state: true}
    - name: Add a file context
      sefcontext: {target: '/srv/web(/.*)?', setype: httpd_sys_content_t, reload: false, ignore_selinux_state: true}
    - name: Label a port
      seport: {ports: 8888, proto: tcp, setype: http_port_t, reload: false, ignore_selinux_state: true}
    - name: Make a domain permissive
      selinux_permissive: {name: httpd_t, permissive: true, no_reload: true}
