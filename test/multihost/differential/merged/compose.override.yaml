services:
  web:
    environment: { X_REPLACED: override }
    working_dir: !reset null
    tmpfs: !override [/srv/override]
