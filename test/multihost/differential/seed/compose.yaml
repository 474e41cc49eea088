services:
  db:
    image: postgres
    restart: always
    volumes: ["data:/var/lib/postgresql"]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 2s, retries: 100 }
  seed:
    image: postgres
    command: psql -h db -U postgres -c 'create table if not exists seeds (n int); insert into seeds values (1)'
    depends_on:
      db: { condition: service_healthy }
volumes:
  data:
