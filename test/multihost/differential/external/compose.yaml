services:
  db:
    image: sqlite
    init: true
    command: sleep 10000
    volumes: ["orders:/data"]
volumes:
  orders: { external: true, x-mesoctl: { driver: disks } }
