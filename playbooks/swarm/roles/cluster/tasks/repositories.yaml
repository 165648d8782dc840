- name: Look for nft
  stat:
    path: /usr/sbin/nft
  register: cluster_nft

# Debian's cloud images have no package lists.
- name: Look for package lists
  find:
    paths: /var/lib/apt/lists
    patterns: "*_Packages*"
  register: cluster_package_lists
  when: ansible_facts.pkg_mgr == 'apt'

- name: List the installed packages
  package_facts:
  when: cluster_package_lists.matched | default(1) == 0

# A host that has everything may have no access to a mirror.
- name: Fetch the package lists
  apt:
    update_cache: true
  when:
    - cluster_package_lists.matched | default(1) == 0
    - cluster_packages | select | reject('in', ansible_facts.packages) | list | length > 0

- name: Add the package repositories
  yum_repository:
    name: "{{ item.name }}"
    description: "{{ item.description | default(item.name) }}"
    baseurl: "{{ item.baseurl | default(omit) }}"
    metalink: "{{ item.metalink | default(omit) }}"
    gpgcheck: "{{ item.gpgcheck | default(true) }}"
    gpgkey: "{{ item.gpgkey | default(omit) }}"
  loop: "{{ cluster_repositories }}"
  loop_control:
    label: "{{ item.name }}"

# Pgpool-II and GlusterFS need packages from CodeReady Linux Builder. RHEL itself has no such section, and enables it by subscription.
- name: Find the definition of the CRB repository
  find:
    paths: /etc/yum.repos.d
    patterns: "*.repo"
    contains: '\[crb\]'
  register: cluster_crb
  when: cluster_repositories | length > 0

- name: Enable the CRB repository
  ini_file:
    path: "{{ item }}"
    section: crb
    option: enabled
    value: "1"
    no_extra_spaces: true
    mode: "0644"
  loop: "{{ cluster_crb.files | default([]) | map(attribute='path') | list }}"

# It restricts the ports on a host without a firewall.
- name: Install nft
  package:
    name: nftables
    state: present
  when: cluster_needs_nft
