#!/bin/bash
# Pages secrets, "Who can read a secret", and images: a new secret or repository that is named after a project gets its role.
. "$LIBRARY"

echo '{kind: project, name: crm, role: sales, release: {stable_for: 1s}, services: {web: {cmd: sleep 3600}}}' |
  mesoctl project deploy -f -
has_roles() { mesoctl secret show "$1" --json | satisfies ".roles == $2"; }

printf key | mesoctl secret set crm/export-key
has_roles crm/export-key '["sales"]'
exits 3 mesoctl job run --secret KEY=crm/export-key -- printenv KEY
prints key mesoctl job run --role sales --secret KEY=crm/export-key -- printenv KEY
mesoctl secret set crm/export-key --keep-value --role 'sales,*'
prints key mesoctl job run --secret KEY=crm/export-key -- printenv KEY
printf key | mesoctl secret set no-project/export-key
has_roles no-project/export-key '["*", "marathon"]'

# A subrole may run the image only once --role names it.
save_image 7 >web.tar
mesoctl image push crm/web:1 --file web.tar
mesoctl image list --cluster --json | satisfies 'map(select(.repository == "crm/web") | .roles) == [["sales"]]'
version() { mesoctl job run --role "$1" --image cluster.internal/crm/web:1 -- cat /version; }
prints 7 version sales
exits 1 version sales/staging
mesoctl image push crm/web:1 --file web.tar --role 'sales,sales/%'
prints 7 version sales/staging
