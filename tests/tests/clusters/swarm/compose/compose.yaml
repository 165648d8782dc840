# Uses features that Docker Compose supports and `docker stack deploy` rejects.
include:
  - services/app.yaml
services:
  nginx:
    image: ${IMAGE:-${DEFAULT_IMAGE:-app:1}}
    depends_on: [app]
    ports:
      - {target: 443, published: "8443", mode: host}
    volumes:
      - ${SHARED_DIR:?}/ssl:/etc/nginx/ssl:ro
    configs:
      - {source: nginx, target: /etc/nginx/nginx.conf, mode: 0o440}
configs:
  nginx:
    file: ./nginx.conf
