services:
  api:
    image: sqlite
    init: true
    command: httpd -f -h /srv
    expose: [80]
    volumes: [".:/srv:ro"]
