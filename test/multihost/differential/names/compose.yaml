x-server: &server { image: sqlite, init: true, restart: always, command: httpd -f -p 80 -h /etc, expose: [80] }
x-check: &check { interval: 3s, retries: 100 }
services:
  redis:
    image: redis
    restart: always
    command: redis-server --bind redis --protected-mode no
    healthcheck: { <<: *check, test: redis-cli -h redis ping }
  # peer2 must start although peer1 cannot be healthy yet.
  peer1: { <<: *server, healthcheck: { <<: *check, test: wget -qO- peer2/passwd } }
  peer2: { <<: *server, healthcheck: { <<: *check, test: wget -qO- peer1/passwd }, depends_on: [peer1] }
