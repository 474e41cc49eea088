# On a cluster, the users of the volume run in user namespaces.
x-app: &app
  x-mesoctl: { host_user: nobody }
  image: python
  restart: unless-stopped
  volumes: ["files:/data", "./uploads.py:/app/uploads.py:ro"]
  depends_on:
    migrate: { condition: service_completed_successfully }
    redis: { condition: service_healthy }
services:
  migrate:
    x-mesoctl: { host_user: nobody }
    image: python
    command: mkdir -p -m 750 /data/in /data/out
    volumes: ["files:/data"]
  web:
    <<: *app
    command: python3 -m gunicorn --bind :8000 --timeout 0 uploads:app
    expose: [8000]
  worker:
    <<: *app
    command: python3 -m rq.cli worker --url redis://redis
  redis:
    image: redis
    healthcheck: { test: redis-cli ping, interval: 2s, retries: 100 }
volumes:
  files:
