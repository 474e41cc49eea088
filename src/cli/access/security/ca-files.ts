/**
 * Implements `security init` and `export`, which write a cluster's CA to a file for bootstrapping masters. Neither
 * contacts a master.
 */
import { resolve } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { defaultWorkDir } from '../../../base/system/work-dir.js';
import { shellQuote } from '../../../base/text/shell-word.js';
import { readKeys, securityDirectory } from '../../../daemon/auth/nodes/key-files.js';
import { writeSecurityFile } from '../../../daemon/auth/nodes/security-file.js';
import { createCertificateAuthority } from '../../../security/certificates/certificate.js';
import type { Console } from '../../shared/output/console.js';

const SECRET_FILE_WARNING = 'This file contains the CA private key, which lets anyone act as a master. Keep it secret.';

export async function createCaFile(out: string, console: Console): Promise<void> {
  const authority = createCertificateAuthority({ nowMs: systemClock.now().unixMs });
  writeSecurityFile(out, { authority, authorities: [authority.certificate] });
  await console.print(`Created ${out} with the CA for a new cluster\n`);
  console.printMessage(SECRET_FILE_WARNING);
  console.hint(`Next, on each master: mesoctl master start --peers ... --security-file ${shellQuote(out)}`);
}

/** Exports the CA from the master work directory `given`, or from the default work directory. */
export async function exportCaFile(given: string | undefined, out: string, console: Console): Promise<void> {
  const workDir = resolve(given ?? defaultWorkDir('master', { isRoot: process.geteuid?.() === 0, env: process.env }));
  const keys = readKeys(workDir);
  if (keys?.authority === undefined)
    throw new MesoError('NOT_FOUND', `${securityDirectory(workDir)} contains no cluster CA`, {
      suggestions: ["run this on a master, with the master's user and --work-dir"],
    });
  writeSecurityFile(out, { authority: keys.authority, authorities: keys.authorities });
  await console.print(`Exported the cluster CA to ${out}\n`);
  console.printMessage(SECRET_FILE_WARNING);
  console.hint(
    `To keep secrets and the trust of agents and clients after a restore: master start --security-file ${shellQuote(out)}`,
  );
}
