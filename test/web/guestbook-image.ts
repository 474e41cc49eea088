/**
 * The image `guestbook`: a web program that keeps its entries in PostgreSQL, built from BusyBox's httpd and psql.
 * It listens on port 8000, shows the variable GREETING, and connects to DATABASE_URL for each request of `/`.
 */
import { join } from 'node:path';
import { buildServerImages, postgresHome, type ServerImage } from '../images/server-images.js';

const START = `#!/bin/sh -e
[ $# = 0 ] || { echo "guestbook: unknown option $1" >&2; exit 2; }
: "\${DATABASE_URL:?is not set}"
until psql "$DATABASE_URL" -qc 'CREATE TABLE IF NOT EXISTS entries (id serial, text text)'; do sleep 1; done
echo "guestbook is listening on port 8000 with the greeting: $GREETING"
trap exit TERM
httpd -f -p 8000 -h /site &
wait
`;

const PAGE = `#!/bin/sh
if [ "$REQUEST_METHOD" = POST ]; then
  entry=$(httpd -d "$(head -c "$CONTENT_LENGTH" | cut -d = -f 2)")
  echo "INSERT INTO entries (text) VALUES (:'entry')" | psql "$DATABASE_URL" -q -v entry="$entry"
  echo "new entry: $entry" >&2
fi
if ! entries=$(psql "$DATABASE_URL" -Atc 'SELECT text FROM entries ORDER BY id'); then
  printf 'Status: 503 Service Unavailable\\r\\nContent-Type: text/plain\\r\\n\\r\\nThe database is unavailable.\\n'
  exit
fi
printf 'Content-Type: text/html; charset=utf-8\\r\\n\\r\\n'
echo "<!DOCTYPE html><title>Guestbook</title><h1>$(httpd -e "\${GREETING:-Guestbook}")</h1><ul>"
echo "$entries" | while read -r entry; do [ -z "$entry" ] || echo "<li>$(httpd -e "$entry")</li>"; done
echo '</ul><form method="post"><label>Entry <input name="entry"></label> <button>Add</button></form>'
`;

function guestbook(): ServerImage {
  const programs = join(postgresHome(), 'bin');
  return {
    user: 'app',
    installed: { binaries: [join(programs, 'psql')] },
    entrypoint: 'entrypoint.sh',
    files: [
      { path: 'usr/local/bin/guestbook', data: START, mode: 0o755 },
      { path: 'site/cgi-bin/index.cgi', data: PAGE, mode: 0o755 },
      { path: 'site/health', data: 'ok\n' },
    ],
    config: {
      Entrypoint: undefined,
      Cmd: ['guestbook'],
      User: 'app',
      Env: [`PATH=/usr/local/bin:/bin:${programs}`],
      ExposedPorts: { '8000/tcp': {} },
    },
  };
}

/** Returns the path of the image's `docker save` archive. */
export function guestbookArchive(): string {
  return join(
    buildServerImages({ images: { guestbook }, packages: [], source: import.meta.filename }),
    'guestbook.tar',
  );
}
