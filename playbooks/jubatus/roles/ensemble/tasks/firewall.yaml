# The module `firewall` needs nft to restrict ports on a host without a firewall.
- name: Look for nft
  stat:
    path: /usr/sbin/nft
  register: ensemble_nft

- name: Install nft
  when: not ensemble_nft.stat.exists
  block:
    - name: Find the package manager
      setup:
        gather_subset: ["!all"]

    # Debian's cloud images have no package lists.
    - name: Install nftables
      package:
        name: nftables
        update_cache: "{{ true if ansible_facts.pkg_mgr == 'apt' else omit }}"

- name: Find the members' addresses
  import_tasks: sources.yaml
