/**
 * Garbage-collects invalid tokens. Expired tokens are retained for seven days, so that their owners get an error that
 * explains the expiry. Session and CI tokens are not retained. After a jump of the wall clock, deletion by age pauses,
 * because correcting the clock could make a token valid again.
 */
import type { Clock } from '../../../base/clock.js';
import { ClockStepDetector, SETTLE_BEFORE_DELETION_MS } from '../../../base/clock-steps.js';
import type { Logger } from '../../../base/system/logger.js';
import type * as security from '../../../wire/gen/mesoctl-security.js';
import type { RecordStore } from '../registry/record-store.js';
import { isLeadershipLost } from '../registry/registry.js';
import { CI_LOGIN_RECORDS, isOrphanedToken, isTokenExpired, TOKEN_RECORD_TABLE } from './account-records.js';

const PERIOD_MS = 10 * 60_000;
const RETENTION_MS = 7 * 86_400_000;
/** Maximum number of deletions per registry change. */
const BATCH_SIZE = 500;

/**
 * Deletes the tokens of deleted accounts. If `nowMs` is given, also deletes outdated tokens and expired CI login
 * records. Resolves to the number of deleted records, and rejects like `RecordStore.change`.
 */
export async function deleteOutdatedTokens(records: RecordStore, nowMs?: number): Promise<number> {
  const outdated = TOKEN_RECORD_TABLE.all(records)
    .filter((stored) => (nowMs !== undefined && isOutdated(stored, nowMs)) || isOrphanedToken(records, stored))
    .map(({ token }) => TOKEN_RECORD_TABLE.record(token.id, undefined));
  for (const [id, { expires_at }] of CI_LOGIN_RECORDS.entries(records))
    if (nowMs !== undefined && nowMs > expires_at * 1000) outdated.push(CI_LOGIN_RECORDS.record(id, undefined));
  // These tokens can never become valid again, so the deletion needs no precondition.
  for (let at = 0; at < outdated.length; at += BATCH_SIZE) await records.change(outdated.slice(at, at + BATCH_SIZE));
  return outdated.length;
}

function isOutdated({ token }: security.StoredToken, nowMs: number): boolean {
  const retentionMs = token.session === true || token.ci_rule !== undefined ? 0 : RETENTION_MS;
  const isUsedUp = token.uses_left === 0 && nowMs - (token.created_at ?? 0) * 1000 >= retentionMs;
  return isUsedUp || isTokenExpired(token, nowMs - retentionMs);
}

/** Deletes outdated tokens every ten minutes while this master leads. Returns a function that stops the timer. */
export function startTokenCleanup(options: {
  readonly records: RecordStore;
  readonly logger: Logger;
  readonly clock: Clock;
  isLeading(): boolean;
  readonly periodMs?: number | undefined;
}): () => void {
  const { clock, records, logger, periodMs = PERIOD_MS } = options;
  const steps = new ClockStepDetector(SETTLE_BEFORE_DELETION_MS);
  const timer = setInterval(() => {
    const now = clock.now();
    const isSettled = steps.unsettledForMs(now) === 0;
    if (!options.isLeading()) return;
    deleteOutdatedTokens(records, isSettled ? now.unixMs : undefined).then(
      (count) => count > 0 && logger.info({ count }, 'deleted outdated tokens'),
      (error: unknown) => {
        if (!isLeadershipLost(error)) logger.warn({ error: String(error) }, 'failed to delete outdated tokens');
      },
    );
  }, periodMs);
  timer.unref();
  return () => clearInterval(timer);
}
