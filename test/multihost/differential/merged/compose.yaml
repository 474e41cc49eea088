include: [included/compose.yaml]
services:
  web:
    extends: { file: base/common.yaml, service: common }
    environment: { X_MAIN: main, X_REPLACED: main }
    working_dir: /srv/reset
    tmpfs: [/srv/main]
