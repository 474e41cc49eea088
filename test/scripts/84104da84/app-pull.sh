#!/bin/bash
# Page apps, "Digests": a restart keeps the digest, and --pull replaces it.
. "$LIBRARY"

echo "{kind: app, name: tagged, image: '$REGISTRY/tagged'}" >app.yaml
push_image tagged 1
mesoctl app deploy app.yaml
push_image tagged 2
mesoctl app deploy app.yaml
mesoctl app restart tagged
prints 1 mesoctl app exec tagged -- cat /version
mesoctl app deploy app.yaml --pull
prints 2 mesoctl app exec tagged -- cat /version
