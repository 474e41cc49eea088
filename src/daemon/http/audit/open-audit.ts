/** The audit log of a daemon, as its flags say. */
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import { Auditor } from '../../../http/audit/auditor.js';
import type { DaemonConfig } from '../../config/daemon-config.js';
import { AuditFile } from './audit-file.js';

export interface OpenAudit {
  readonly auditor: Auditor;
  close(): Promise<void>;
}

/** undefined: there is none. Rejects with BAD_INPUT where it cannot be written. */
export async function openAudit({
  config: { auditLog, workDir },
  isSecured,
  ...surroundings
}: {
  readonly config: Pick<DaemonConfig, 'auditLog' | 'workDir'>;
  readonly isSecured: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
  member(): string | undefined;
}): Promise<OpenAudit | undefined> {
  const path = auditLog ?? (isSecured ? usualAuditLog(workDir) : 'none');
  if (path === 'none') return undefined;
  const file = await AuditFile.open({ path, logger: surroundings.logger });
  const auditor = new Auditor({ ...surroundings, write: (line) => file.add(line) });
  return { auditor, close: () => file.close() };
}

/** Of a secured daemon without --audit-log. */
export function usualAuditLog(workDir: string): string {
  return join(workDir, 'audit.log');
}
