services:
  db:
    image: postgres
    command: sh -e /start.sh
    volumes: ["data:/var/lib/postgresql", "./start.sh:/start.sh:ro"]
    healthcheck: { test: "echo >>/tmp/checks; pg_isready -t 30 -h 127.0.0.1", interval: 1s, retries: 2 }
volumes:
  data:
