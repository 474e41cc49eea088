services:
  common:
    image: sqlite
    init: true
    command: sleep 10000
    environment: { X_BASE: base, X_MAIN: base }
    volumes: ["./origin:/srv/origin:ro"]
