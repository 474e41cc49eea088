/**
 * Redeems join tokens sequentially, because many nodes may present the same token. The caller must limit concurrency.
 * Each use is committed to a quorum before the node joins, even for an unlimited token, so a deposed leader cannot
 * admit nodes.
 */
import type { Clock } from '../../../base/clock.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { NodeRole } from '../../../security/identity.js';
import { parseJoinToken, secretMatchesDigest } from '../../../security/tokens/tokens.js';
import type { RecordStore } from '../registry/record-store.js';
import { formatTimeSinceExpiry, isTokenExpired, TOKEN_RECORD_TABLE } from './account-records.js';
import type { JoinGrant } from './accounts.js';
import { commitRecordsWithRetry, type RecordTransaction } from './change-records.js';

export class JoinTokenRedeemer {
  readonly #queue = new Semaphore(1);

  constructor(
    private readonly records: RecordStore,
    private readonly clock: Clock,
  ) {}

  use(text: string, role: NodeRole): Promise<JoinGrant | Rejection> {
    return this.#queue.run(() => commitRecordsWithRetry(this.records, () => this.#evaluate(text, role)));
  }

  #evaluate(text: string, role: NodeRole): RecordTransaction<JoinGrant> | Rejection {
    const presented = parseJoinToken(text);
    const stored = presented && TOKEN_RECORD_TABLE.find(this.records, presented.id);
    if (!secretMatchesDigest(presented?.secret ?? '', stored?.digest) || stored?.token.join === undefined)
      return refuse('is unknown or was deleted');
    const { token } = stored;
    const nowMs = this.clock.now().unixMs;
    if (token.uses_left === 0) return refuse('has no uses left');
    if (isTokenExpired(token, nowMs)) return refuse(`expired ${formatTimeSinceExpiry(token, nowMs)}`);
    const wanted = role === 'master' ? 'MASTER' : 'AGENT';
    if (token.join !== wanted) return refuse(`is for another node type: this node is joining as ${role}`);
    const uses = token.uses_left;
    return {
      changes:
        uses === undefined
          ? []
          : [TOKEN_RECORD_TABLE.record(token.id, { ...stored, token: { ...token, uses_left: uses - 1 } })],
      expected: [TOKEN_RECORD_TABLE.now(this.records, token.id)],
      answer: { credential: token.id, replacesAgent: token.replaces_agent },
    };
  }
}

function refuse(why: string): Rejection {
  return reject('forbidden', `The join token ${why}`);
}
