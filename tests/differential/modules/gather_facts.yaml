cases:
  - {filter: ansible_os_family}
  - {gather_subset: ["!all", "!min", distribution], filter: "ansible_distribution*", parallel: false}
  # With `parallel`, the timeout includes the start of Python, which is slow on a busy machine.
  - {gather_subset: ["!all", "!min", platform], filter: ansible_system, parallel: true, gather_timeout: 120}
  - {gather_subset: [nonsense], _wrong: true}
