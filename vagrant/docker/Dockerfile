# A machine for Vagrant's docker provider: Debian with systemd and sshd, like a virtual machine box.
FROM debian:bookworm
ENV DEBIAN_FRONTEND=noninteractive
RUN apt-get update && apt-get install -y --no-install-recommends \
      ca-certificates curl dbus iproute2 nftables openssh-server procps sudo systemd systemd-sysv \
    && rm -rf /var/lib/apt/lists/*
RUN useradd -m -s /bin/bash vagrant \
    && echo "vagrant ALL=(ALL) NOPASSWD:ALL" >/etc/sudoers.d/vagrant \
    && systemctl mask getty.target console-getty.service systemd-logind.service systemd-firstboot.service systemd-networkd.service
# The key for Vagrant's first login. Vagrant then replaces it.
ARG KEY
RUN install -d -m 700 -o vagrant -g vagrant /home/vagrant/.ssh \
    && echo "$KEY" >/home/vagrant/.ssh/authorized_keys \
    && chown vagrant: /home/vagrant/.ssh/authorized_keys && chmod 600 /home/vagrant/.ssh/authorized_keys
STOPSIGNAL SIGRTMIN+3
EXPOSE 22
CMD ["/lib/systemd/systemd"]
