services:
  proxy:
    image: nginx
    restart: always
    volumes: ["./conf.d:/etc/nginx/conf.d:ro"]
  migrate:
    image: sqlite
    command: sleep 2
    depends_on: [proxy]
  api:
    image: sqlite
    init: true
    command: httpd -f -p 3000 -h /www
    expose: [3000]
    configs: [{ source: page, target: /www/api }]
    depends_on:
      migrate: { condition: service_completed_successfully }
configs:
  page: { content: upstream }
