import { projectRoot } from '../../harness/process.mjs';

/**
 * Commands that activate the guides' virtual environment. Because pip needs a registry, they copy the library, and take
 * its dependency from Debian's python3-cloudpickle.
 */
export const PYTHON_LIBRARY = `
  $ /usr/bin/python3 -m venv --without-pip --system-site-packages /srv/venv && . /srv/venv/bin/activate
  $ cp -r ${projectRoot}/clients/python/src/mesoctl /srv/venv/lib/python3*/site-packages
  $ python3 -c 'import mesoctl'`;

/** Commands that give the Python library a token, as the guide to the first scheduler describes. */
export const PYTHON_LOGIN = `
  $ (umask 077; mesoctl user create dev --level operate >dev.token)
  $ export MESOCTL_TOKEN_FILE=$PWD/dev.token`;
