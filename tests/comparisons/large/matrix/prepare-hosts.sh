# shellcheck shell=bash
# Synapse's image would generate this key.
echo 'ed25519 a_test dGVzdA' | install -D -m 644 /dev/stdin /matrix/synapse/config/matrix.example.org.signing.key
printf 'version: 0.1\nstorage: {filesystem: {rootdirectory: /var/lib/docker-registry}}\nhttp: {addr: "127.0.0.1:5000"}\n' >/etc/docker/registry/config.yml
systemctl restart docker-registry docker
tar -c -C /etc hostname | docker import - empty
for image in postgres:18.6-alpine traefik:v3.7.6 traefik:v3.7.11 ldez/traefik-certs-dumper:v2.11.4 coturn/coturn:4.9.0-alpine \
  devture/exim-relay:4.99.1-r0-2 tecnativa/docker-socket-proxy:v0.5.0 element-hq/synapse:v1.159.0 nginx:1.31.4-alpine \
  element-hq/element-web:v1.12.26 joseluisq/static-web-server:2.44.0-alpine; do
  docker tag empty "localhost:5000/$image"
  docker push -q "localhost:5000/$image"
  docker rmi "localhost:5000/$image"
done
