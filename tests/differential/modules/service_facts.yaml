once: |
  # polkit starts on demand and can exit between two readings.
  systemctl mask --now polkit; systemctl reset-failed
  cd /etc/systemd/system
  printf '[Service]\nExecStart=/bin/false\n' > bad.service
  printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n' > once.service
  printf '[Service]\nExecStart=/bin/true\n' > later@.service
  ln -s /dev/null hidden.service; ln -s once.service other.service
  systemctl daemon-reload; systemctl start bad once later@x || true
cases:
  - {}
