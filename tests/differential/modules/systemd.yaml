once: |
  printf '[Unit]\nDescription=x\n[Service]\nExecStart=/bin/sleep 1000\nExecReload=/bin/true\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/x.service
  printf '[Service]\nExecStart=/bin/false\n' >/etc/systemd/system/bad.service; printf '[Service]\nExecStart=/bin/sleep %%i\n[Install]\nWantedBy=multi-user.target\n' >/etc/systemd/system/t@.service; printf '[Service]\nType=oneshot\nExecStart=/bin/sleep 20\n' >/etc/systemd/system/slow.service; printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=default.target\n' >/etc/systemd/user/g.service; systemctl daemon-reload
before: |
  systemctl unmask x; systemctl disable x 't@1000'; systemctl stop x 't@1000'; systemctl reset-failed
look: |
  systemctl is-active x; systemctl is-enabled x; systemctl is-active t@1000; systemctl is-enabled t@1000; true
cases:
  - {name: x, state: started}
  - {name: x.service, state: started, enabled: true}
  - {name: x, state: stopped, _before: systemctl start x}
  - {name: x, state: restarted}
  - {name: x, state: reloaded, _before: systemctl start x}
  - {name: x, state: reloaded}
  - {name: x, enabled: false, _before: systemctl enable x}
  - {name: x, masked: true}
  - {name: x, masked: false, _before: systemctl mask x}
  - {name: x, state: started, masked: true}
  - {name: "t@1000", state: started, enabled: true}
  - {daemon_reload: true}
  - {daemon_reexec: true}
  - {name: none, state: started}
  - {name: none, state: stopped}
  - {name: none, enabled: false}
  - {name: bad, state: started}
  - {name: x}
  - {name: x, state: nonsense, _wrong: true}
  - {state: started, _wrong: true}
  - {name: x, enabled: true, force: true, _before: "mkdir -p /etc/systemd/system/multi-user.target.wants; ln -sf /etc/systemd/system/bad.service /etc/systemd/system/multi-user.target.wants/x.service", _look: "readlink /etc/systemd/system/multi-user.target.wants/x.service"}
  - {name: slow, state: started, no_block: true, _look: "systemctl is-active slow; systemctl stop slow"}
  - {name: g, state: started, enabled: true, scope: global, _look: "systemctl --global is-enabled g; systemctl --global disable g"}
  - {name: g, enabled: true, scope: global, _look: "systemctl --global is-enabled g; systemctl --global disable g"}
  - {name: x, state: started, _task: {become: true, become_user: carol}}
  - {name: x, enabled: true, _before: ln -sf /etc/systemd/system/x.service /etc/systemd/system/alias.service}
  - {name: alias, state: started}
  - {name: x, enabled: true, daemon_reload: true, _before: touch /etc/systemd/system/x.service}
