# Docker modules as a user without access to the Docker daemon, and through symlinks to files on the host.
packages: [docker.io, python3-docker, busybox-static]
once: |
  systemctl restart docker; docker swarm init --advertise-addr 127.0.0.1; mkdir -p /srv/image/bin; cp /bin/busybox /srv/image/bin/sleep; tar -C /srv/image -c . | docker import -c 'CMD ["sleep","1000"]' - app:1; docker save -o /srv/app.tar app:1
  docker run -d --name there app:1
before: |
  echo A=b >f; chmod 600 f; chown daemon f; ln -s f l; mkdir d; ln -s d ld; printf 'FROM app:1\nENV a=b\n' >d/Dockerfile; ln -s /srv/app.tar lapp; docker rm -f web; docker service rm web; docker config rm c; docker secret rm s; docker rmi new:1
look: |
  stat -c '%N %a %U' *; docker ps -a --format '{{.Names}}'; docker images --format '{{.Repository}}:{{.Tag}}' | sort; docker network ls --format '{{.Name}}' | sort; docker volume ls -q; docker service ls --format '{{.Name}}'; docker config ls --format '{{.Name}}'; docker secret ls --format '{{.Name}}'
without: [var/lib/docker, var/lib/containerd, etc/docker, srv, run/docker]
check: false
task: {become: true, become_user: carol}
cases:
  - {_module: community.docker.docker_config, name: c, data: x}
  - {_module: community.docker.docker_container_exec, container: there, command: "true"}
  - {_module: community.docker.docker_container_info, name: there}
  - {_module: community.docker.docker_host_info}
  - {_module: community.docker.docker_image, name: "app:1", source: local, state: absent}
  - {_module: community.docker.docker_image_build, name: "new:1", path: /srv/m/d}
  - {_module: community.docker.docker_image_info, name: "app:1"}
  - {_module: community.docker.docker_image_pull, name: "localhost:5005/none:1"}
  - {_module: community.docker.docker_image_remove, name: "app:1"}
  - {_module: community.docker.docker_image_tag, name: "app:1", repository: ["new:1"]}
  - {_module: community.docker.docker_login, registry_url: "localhost:5005", username: me, password: pw}
  - {_module: community.docker.docker_network, name: net}
  - {_module: community.docker.docker_network_info, name: bridge}
  - {_module: community.docker.docker_node, hostname: one, labels: {a: b}}
  - {_module: community.docker.docker_node_info}
  - {_module: community.docker.docker_prune, images: true}
  - {_module: community.docker.docker_secret, name: s, data: x}
  - {_module: community.docker.docker_stack, name: s, compose: [{version: "3", services: {a: {image: "app:1"}}}]}
  - {_module: community.docker.docker_swarm, state: absent, force: true}
  - {_module: community.docker.docker_swarm_info}
  - {_module: community.docker.docker_swarm_service, name: web, image: "app:1"}
  - {_module: community.docker.docker_volume, name: v}
  - {_module: community.docker.docker_volume_info, name: v}
  - {_module: community.docker.docker_config, name: c, data_src: /srv/m/l, _task: {}}
  - {_module: community.docker.docker_secret, name: s, data_src: /srv/m/l, _task: {}}
  - {_module: community.docker.docker_container, name: web, image: "app:1", env_file: /srv/m/l, state: present, _task: {}, _look: "docker inspect -f '{{.Config.Env}}' web"}
  - {_module: community.docker.docker_swarm_service, name: web, image: "app:1", env_files: [/srv/m/l], resolve_image: false, _task: {}, _look: "docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Env}}' web"}
  - {_module: community.docker.docker_image, name: "app:1", source: local, archive_path: /srv/m/l, _task: {}, _look: "stat -c '%N %a %U' *; tar tf f | grep manifest"}
  - {_module: community.docker.docker_image, name: "app:1", source: load, load_path: /srv/m/lapp, _task: {}}
  - {_module: community.docker.docker_image_build, name: "new:1", path: /srv/m/ld, _task: {}}
