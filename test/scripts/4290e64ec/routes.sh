#!/bin/bash
# Page routes: an ingress serves routes on its default ports, counts their requests, and fails none during an update.
. "$LIBRARY"

write_server
mkdir extra
echo 'http: {middlewares: {office-only: {ipAllowList: {sourceRange: [192.0.2.0/24]}}}}' >extra/office.yml
cat >storefront.yaml <<EOF
kind: app
name: storefront
cmd: exec $PWD/server
env: {VERSION: "1"}
ports: {http: 0}
health: {http: /health, interval: 1s}
routes:
  - http://site.test
  - https://secure.site.test
  - {url: "http://site.test/api", strip_path: true}
  - {url: "http://site.test/admin", middlewares: [office-only]}
  - {listen: 9000}
EOF
get() { curl -sS --insecure --max-time 20 --connect-to ::127.0.0.1: "$@"; }
status() { get -o /dev/null -w '%{http_code}\n' "$@"; }

# A deployment needs no ingress.
mesoctl app deploy storefront.yaml
mesoctl route list --json | satisfies 'map(select(.app == "/storefront") | .state) | unique == ["no-ingress"]'
background mesoctl ingress start --name edge --work-dir ingress --listen 9000 --extra-config "$PWD/extra"
eventually prints 403 status http://site.test/admin
prints 400 status http://site.test/ADMIN
prints '1 /cart' get http://site.test/cart
prints '1 /users' get http://site.test/api/users
prints '1 /apix' get http://site.test/apix
prints '1 /tcp' get http://127.0.0.1:9000/tcp
prints '1 /' get https://secure.site.test
prints https://secure.site.test/a get -o /dev/null -w '%{redirect_url}' http://secure.site.test/a
prints 404 status http://other.test
# The columns of traffic appear with the ingress's first report of requests.
has_traffic_columns() { mesoctl route list | has_columns 'ROUTE APP READY SERVED BY REQ/S FAILED P95'; }
eventually has_traffic_columns
is_served() {
  mesoctl route list --json | satisfies '.[] | select(.route == "http://site.test/api") |
    [.app, .role, .state, .ready, (.backends | length), .served_by, .strip_path] == ["/storefront", "*", "ok", 1, 1, ["edge"], true]'
}
eventually is_served
mesoctl why route http://site.test/api/users

visit() { while sleep 0.2; do status http://site.test || true; done >statuses; }
background visit
visitor=$!
sed -i 's/"1"/"2"/' storefront.yaml
mesoctl app deploy storefront.yaml
prints 200 sort -u statuses
prints '2 /' get http://site.test
eventually has_metric 'mesoctl_services_route_requests_total\{.*route="http://site.test".*\} [1-9]'
has_metric 'mesoctl_services_route_failures_total\{.*route="http://site.test".*\} 0'
mesoctl app show storefront --json | satisfies '.traffic | .requests_per_second > 0 and .failure_ratio == 0'

# A deployment may remove a route that has traffic.
sed -i '/- http:..site.test$/d' storefront.yaml
mesoctl app deploy storefront.yaml
eventually prints 404 status http://site.test
kill "$visitor"
mesoctl app scale storefront 0
eventually prints 503 status http://site.test/api
