import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { RUN_SUFFIX } from './run-names.js';

const UID = 61_011;
const ADD_USER = `{ cat /etc/passwd; echo ann:x:${UID}:${UID}::/home/ann:/bin/sh; } >/run/passwd && mount --bind /run/passwd /etc/passwd`;

// Both machines know the Unix user ann and share her home. On her workstation, mesoctl runs as that user.
testGuide('batch/from-slurm.md', {
  setup: `
    m1# ${ADD_USER}
    ann$ ${ADD_USER}
    ann$ install -d -o ${UID} -g ${UID} /home/ann && export HOME=/home/ann USER=ann && cd
    ann$ mesoctl() { setpriv --reuid ${UID} --regid ${UID} --clear-groups mesoctl "$@"; }
    ${ONE_MACHINE}`,
  varies: [RUN_SUFFIX],
});
