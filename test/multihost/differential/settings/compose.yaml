x-server: &server { image: sqlite, init: true, restart: always, command: httpd -f -h /etc, expose: [80] }
services:
  locked:
    <<: *server
    x-mesoctl: { host_user: nobody }
    read_only: true
    tmpfs: ["/scratch:size=1m"]
    extra_hosts: ["legacy:${SERVER:-127.0.0.1}"]
    dns: ["${SERVER:-127.0.0.1}"]
    dns_search: [corp.example]
    sysctls: { net.core.somaxconn: 777, kernel.msgmax: 9000 }
    secrets: [password]
  plain: *server
secrets:
  password: { file: ./password }
