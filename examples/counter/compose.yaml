services:
  web:
    image: python:3.15-slim
    command: [python3, /app/web.py]
    volumes: ["./app:/app:ro"]
    expose: ["8000"]
    environment:
      GREETING: Hello
      DB_PASSWORD: example
    healthcheck: { test: [CMD, python3, /app/check.py], interval: 2s }
    depends_on:
      db: { condition: service_healthy }
    deploy:
      update_config: { order: start-first }
  db:
    image: postgres:16
    volumes: ["data:/var/lib/postgresql/data"]
    environment:
      POSTGRES_PASSWORD: example
      POSTGRES_HOST_AUTH_METHOD: password
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s }
volumes:
  data: { x-mesoctl: { protect: true } }
