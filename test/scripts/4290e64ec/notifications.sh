#!/bin/bash
# Page notifications: a role's receivers get its problems in the formats of Slack, ntfy and Alertmanager.
. "$LIBRARY"

write_server
touch posts.jsonl
PORT=9094 background ./server
printf http://127.0.0.1:9094/slack | mesoctl secret set alarm/slack --role alarm
printf http://:token@127.0.0.1:9094/ntfy | mesoctl secret set alarm/ntfy --role alarm
printf http://127.0.0.1:9094 | mesoctl secret set alarm/alertmanager --role alarm
add() { mesoctl notify add "$1" --role alarm --format "$1" --url-secret "alarm/$1"; }

exits 6 add slack
mesoctl notify allow 127.0.0.1:9094
for format in slack ntfy alertmanager; do add "$format"; done
mesoctl notify test slack
prints /slack jq -r .path posts.jsonl
: >posts.jsonl

mesoctl app run siren --role alarm --cpus 64 -d -- sleep 3600
mesoctl app run bystander --role calm --cpus 64 -d -- sleep 3600
has_posts() { jq -s . posts.jsonl | satisfies 'map(.path) | unique == ["/api/v2/alerts", "/ntfy", "/slack"]'; }
eventually has_posts
# posted PATH FILTER: the first post to that path satisfies the filter.
posted() { jq -s "map(select(.path == \"$1\"))[0]" posts.jsonl | satisfies "$2"; }
posted /slack '.headers["content-type"] == "application/json" and
  (.body | fromjson | (.text | contains("siren")) and .mrkdwn == false and .unfurl_links == false)'
posted /ntfy '(.body | contains("siren")) and .headers.title == "mesoctl" and .headers.priority == "high" and
  .headers.authorization == "Basic \(":token" | @base64)"'
posted /api/v2/alerts '.body | fromjson | length == 1 and (.[0] | .endsAt > .startsAt and
  (.annotations | has("summary") and has("description")) and (.labels | has("cluster") and del(.cluster) ==
  {alertname: "MesoctlProblem", role: "alarm", cause: "other", problem: "app/siren", severity: "critical"}))'
exits 1 grep bystander posts.jsonl

mesoctl notify list --json | satisfies 'any(.destinations[]; . == "127.0.0.1:9094") and (.receivers[] | select(.name == "ntfy") |
  [.role, .format, .url_secret, .error] == ["alarm", "ntfy", "alarm/ntfy", null] and .delivered_at != null)'
mesoctl notify list | has_columns 'NAME ROLE FORMAT SECRET DELIVERED STATE'
for format in slack ntfy alertmanager; do mesoctl notify remove "$format" --role alarm; done
for app in siren bystander; do mesoctl app delete "$app" --yes; done
