import { join } from 'node:path';
import { projectRoot } from '../../harness/process.mjs';

const SOURCES = join(projectRoot, 'clients/python/src');

/** Commands that activate the guides' virtual environment. They copy the library, because pip needs a registry. */
export const PYTHON_LIBRARY = `
  $ python3 -m venv --without-pip /srv/venv && . /srv/venv/bin/activate
  $ cp -r ${SOURCES}/mesoctl /srv/venv/lib/python3*/site-packages`;
