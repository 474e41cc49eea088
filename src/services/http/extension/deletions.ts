/** GET /mesoctl/v1/deletions: the names that were deleted in the last seven days. */

import { DELETED_NAME_MS } from '../../../wire/deleted-names.js';
import { ownerOf } from '../../auth/permissions.js';
import type { DeletedName, Deletion } from '../../records/deletions.js';
import type { ApiRequest } from '../api-request.js';
import { jsonReply, type Reply } from '../reply.js';

/** Lists the deleted names that contain `text` and that the caller may see. A label is visible only to its account. */
export function listDeletions({ permissions, query, services: { view } }: ApiRequest): Reply {
  const text = query.get('text') ?? '';
  const since = Date.now() - DELETED_NAME_MS;
  // A scheduler before 0.5.0 records a deleted app only in the archive.
  const archived = [...view.archive.values()].flatMap(({ id, until, versions: [last] }): Deletion[] =>
    last === undefined ? [] : [{ kind: 'app', name: id, at: Date.parse(until), ...ownerOf(last.spec) }],
  );
  const deletions = new Map<string, DeletedName>();
  for (const deletion of [...archived, ...view.deletions].sort((a, b) => a.at - b.at)) {
    const { account, at, kind, name } = deletion;
    if (at <= since || !name.includes(text) || !permissions.maySeeOwner(deletion)) continue;
    if (kind !== 'label' || account === permissions.caller.principal)
      deletions.set(`${kind} ${name}`, { kind, name, at });
  }
  return jsonReply({ deletions: [...deletions.values()] });
}
