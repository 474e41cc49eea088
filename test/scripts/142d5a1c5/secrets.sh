#!/bin/bash
# Page secrets: secrets and files have their default modes, and a new value restarts the app.
. "$LIBRARY"

echo first | mesoctl secret set vault/key
cat >web.yaml <<EOF
id: /vault/web
image: busybox
user: app
env: {KEY: {secret: vault/key}}
files:
  /etc/key: {secret: vault/key}
  /etc/greeting: {content: hello}
EOF
mesoctl app deploy web.yaml
prints $'400 app 5\n444 app 5' mesoctl app exec vault/web -- stat -c '%a %U %s' /etc/key /etc/greeting

echo second | mesoctl secret set vault/key
prints 'second second' mesoctl app exec vault/web -- sh -c 'echo "$KEY $(cat /etc/key)"'
exits 6 mesoctl secret delete vault/key --yes
mesoctl secret show vault/key --json |
  satisfies '.version == 2 and .roles == ["*", "marathon"] and [.used_by[].id] == ["/vault/web"]'
