services:
  db:
    image: sqlite
    init: true
    restart: always
    command: sh -ec 'sqlite3 /data/app.db </data/start.sql; sqlite3 /absent/app.db </data/start.sql; exec httpd -f'
    volumes: ["./data:/data", "./absent:/absent"]
    healthcheck: { test: "wget -qO- 127.0.0.1/etc/passwd", interval: 2s, retries: 100 }
