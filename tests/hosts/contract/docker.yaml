# Docker images, containers and swarms.
- hosts: all
  gather_facts: false
  tasks:
    - name: Log in to a registry
      docker_login: {registry_url: '127.0.0.1:5005', username: dora, password: example-password}
    - name: Pull an image
      docker_image_pull: {name: '127.0.0.1:5005/pulled', tag: '1'}
    - name: Build an image
      docker_image_build: {name: built, tag: '1', path: /srv/build}
    - name: Copy an image to another repository
      docker_image: {name: 'box:1', source: local, repository: 'copied:1'}
    - name: Tag an image
      docker_image_tag: {name: 'box:1', repository: ['box:stable']}
    - name: Remove an image
      docker_image_remove: {name: 'old:1'}
    - name: Prune volumes
      docker_prune: {volumes: true, volumes_filters: {label: prune}}
    - name: Create a network
      docker_network: {name: back}
    - name: Create a volume
      docker_volume: {name: data}
    - name: Start a container
      docker_container: {name: web, image: 'box:1', networks: [{name: back}], volumes: ['data:/data']}
    - name: Run a command in the container
      docker_container_exec: {container: web, argv: [sleep, '0']}
      tags: [not_idempotent]
    - name: Inspect the engine
      docker_host_info: {containers: true}
    - name: Inspect an image
      docker_image_info: {name: ['built:1']}
    - name: Inspect the network
      docker_network_info: {name: back}
    - name: Inspect the volume
      docker_volume_info: {name: data}
    - name: Inspect the container
      docker_container_info: {name: web}
    - name: Create a swarm
      docker_swarm: {state: present, advertise_addr: 127.0.0.1}
    - name: Label the node
      docker_node: {hostname: "{{ inventory_hostname }}", labels: {disk: ssd}}
    - name: Create a config
      docker_config: {name: settings, data: size = 1}
    - name: Create a secret
      docker_secret: {name: token, data: example-token}
    - name: Create a service
      docker_swarm_service: {name: worker, image: 'box:1', replicas: 1}
    - name: Deploy a stack
      docker_stack:
        name: shop
        resolve_image: never
        compose: [{version: '3', services: {cart: {image: 'box:1', deploy: {replicas: 0}}}}]
    - name: Inspect the swarm
      docker_swarm_info: {nodes: true}
    - name: Inspect the node
      docker_node_info: {self: true}
