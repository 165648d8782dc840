cases:
  - {filter: ansible_os_family}
  - {gather_subset: ["!all", "!min", distribution], filter: "ansible_distribution*", parallel: false}
  - {gather_subset: ["!all", "!min", platform], filter: ansible_system, parallel: true, gather_timeout: 120}
  - {gather_subset: [nonsense], _wrong: true}
