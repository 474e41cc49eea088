/** Collects the limit readings of the masters: those that each takes of itself, and those of the replicated records. */

import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { PacedCache } from '../../../base/system/paced-cache.js';
import { readBody } from '../../../client/http-request.js';
import type { RaftMemberView } from '../../../raft/node/protocol.js';
import { validUntilOf } from '../../../security/certificates/certificate.js';
import { MAX_NODE_READINGS, type Reading } from '../../../wire/monitored-limits.js';
import type { MasterConfig } from '../../config/master-config.js';
import { readDiskLimits } from '../../metrics/disk-readings.js';
import type { TokenUse } from '../accounts/token-use.js';
import type { MasterSecurityComponents } from '../ca/secured-master.js';
import { type MasterRequestOptions, sendToMaster } from '../registry/master-request.js';

/** The path at which a master serves its `MasterReport` to the leader. */
export const READINGS_PATH = '/api/mesoctl/v1/readings';
const REPORT_LIMITS = { maxBytes: 1 << 20, timeoutMs: 5_000 };

interface MasterReport {
  readonly readings: readonly Reading[];
  readonly token_uses: readonly TokenUse[];
}

interface MasterReadingsDeps extends MasterRequestOptions {
  readonly clock: Clock;
  readonly config: Pick<MasterConfig, 'diskWarning' | 'workDir'>;
  readonly logger: Logger;
  readonly secured: MasterSecurityComponents | undefined;
  /** Takes the readings of the records, which may visit all of them. */
  readRecords(): readonly Reading[];
}

export class MasterReadings {
  /** The last readings of each master, by name. They stay while it does not respond. */
  readonly #ofMasters = new Map<string, readonly Reading[]>();
  readonly #polling = new Set<string>();
  readonly #ofRecords = new PacedCache(async () => this.deps.readRecords());

  constructor(private readonly deps: MasterReadingsDeps) {}

  async report(): Promise<MasterReport> {
    const { config, secured } = this.deps;
    const readings = await readDiskLimits('master', config.workDir, config.diskWarning);
    const certificate = secured?.keys.ring.identity.certificate;
    if (certificate) readings.push({ kind: 'node-certificate', item: 'master', expires_at: validUntilOf(certificate) });
    return { readings, token_uses: secured?.accounts.uses.listUnsaved() ?? [] };
  }

  /** Returns the latest readings, and polls the masters in the background. Leader only. */
  async collect(members: readonly RaftMemberView[]): Promise<Reading[]> {
    for (const member of members) if (!this.#polling.has(member.name)) void this.#poll(member);
    const ofMasters = members.flatMap(({ name }) =>
      (this.#ofMasters.get(name) ?? []).map((one) => ({ ...one, subject: { kind: 'master', id: name } })),
    );
    return [...ofMasters, ...(await this.#ofRecords.get())];
  }

  /** Drops the readings of an earlier term. */
  clear(): void {
    this.#ofMasters.clear();
  }

  async #poll(member: RaftMemberView): Promise<void> {
    const { clock, logger, secured } = this.deps;
    this.#polling.add(member.name);
    try {
      const { readings, token_uses } = await (member.isSelf ? this.report() : this.#fetch(member));
      this.#ofMasters.set(member.name, readings.slice(0, MAX_NODE_READINGS));
      await secured?.accounts.uses.save(token_uses, clock.now().unixMs / 1000);
    } catch (error) {
      // Earlier releases lack the route, and a missing master is a problem of its own.
      logger.debug({ master: member.name, reason: getErrorMessage(error) }, 'cannot poll the limits of a master');
    } finally {
      this.#polling.delete(member.name);
    }
  }

  async #fetch(member: RaftMemberView): Promise<MasterReport> {
    const response = await sendToMaster(member, this.deps, READINGS_PATH);
    return JSON.parse((await readBody(response, REPORT_LIMITS)).toString()) as MasterReport;
  }
}
