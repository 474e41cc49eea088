import { projectRoot } from '../../harness/process.mjs';
import type { Lab } from '../harness/lab.js';
import { install, providePython } from '../install-python.js';

/** Defines the placeholders of PYTHON_LIBRARY. */
export async function preparePython(lab: Lab): Promise<void> {
  lab.values.set('PYTHON_PROGRAM', await providePython(lab)).set('CLOUDPICKLE_FOLDER', await install());
}

/** Commands that activate the guides' virtual environment. Because pip needs a registry, they copy the packages. */
export const PYTHON_LIBRARY = `
  $ PYTHON_PROGRAM -m venv --without-pip /srv/venv && . /srv/venv/bin/activate
  $ cp -r ${projectRoot}/clients/python/src/mesoctl CLOUDPICKLE_FOLDER /srv/venv/lib/python3*/site-packages
  $ python3 -c 'import mesoctl'`;

/** Commands that give the Python library a token, as the guide to the first scheduler describes. */
export const PYTHON_LOGIN = `
  $ (umask 077; mesoctl user create dev --level operate >dev.token)
  $ export MESOCTL_TOKEN_FILE=$PWD/dev.token`;
