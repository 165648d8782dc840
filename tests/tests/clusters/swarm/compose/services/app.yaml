services:
  app:
    image: app:1
    hostname: app-{{.Node.Hostname}}
    command:
      - sh
      - -c
      - |
        export DATABASE_URL=postgresql:$${DATABASE_URL#pgsql:} GREETING="$$(cat /greeting) $$(cat /run/secrets/token)"
        trap exit TERM
        httpd -f -p 8000 -h /www & wait
    environment:
      DATABASE_URL: ${DATABASE_URL:?}
      SHARED_DIR: /shared
    volumes:
      - ${SHARED_DIR:?}:/shared
    extra_hosts:
      - host.docker.internal:host-gateway
    configs: [greeting]
    secrets: [token]
    deploy: {replicas: 1, endpoint_mode: dnsrr}
configs:
  greeting:
    # The file does not exist: stack_configs provides the content.
    file: ./greeting
secrets:
  token:
    file: ./token
