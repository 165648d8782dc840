services:
  nginx:
    deploy:
      mode: global
      resources:
        reservations: {cpus: "0.01"}
