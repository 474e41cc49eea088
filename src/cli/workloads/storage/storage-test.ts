/** Implements `storage test`. The scratch volume takes the same paths as any other, except for the detach beneath its writer. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { formatMegabytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { parseMegabytes } from '../../../base/text/size.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  withServicesSession,
} from '../../shared/sessions/services-session.js';
import { type Holder, ScratchVolume } from './scratch-volume.js';
import { callStorageRoute } from './storage-classes.js';

interface TestFlags extends ServicesSessionFlags {
  readonly size: string;
  readonly json: boolean;
}

interface Findings {
  readonly expands: boolean;
  /** Why the class does not fence. Undefined if it does. */
  readonly leak: string | undefined;
}

/** Returns the exit status. */
export function testStorageClass(name: string, flags: TestFlags): Promise<number> {
  const size = unwrapParsedFlag('--size', parseMegabytes(flags.size));
  return withServicesSession(flags, async (session) => {
    const { console, services } = session;
    const { parameters } = await callStorageRoute(session, (signal) => services.storageClass(name, signal));
    // Only administrators see the parameters. The scheduler would refuse others only after the volume was created.
    if (parameters === undefined)
      throw new MesoError(
        'NOT_ALLOWED',
        `cannot test storage class ${name}: that needs the level admin. Ask an administrator`,
      );
    const interrupts = new InterruptSignalListener(1);
    const volume = new ScratchVolume(session, name, interrupts.stage(0));
    let findings: Findings;
    try {
      findings = await tryVolume(session, volume, size);
      await volume.record(findings.leak === undefined);
    } catch (error) {
      if (interrupts.first === undefined) throw error;
      console.printMessage('Interrupted. Press Ctrl-C again to stop waiting for the deletion.');
      return 128 + interrupts.first.signal;
    } finally {
      // A failed deletion must hide neither the result nor an earlier error.
      await volume.delete().catch((error: unknown) => {
        console.printMessage(`mesoctl: warning: ${getErrorMessage(error)}. See: mesoctl volume list`);
      });
      interrupts.close();
    }
    const { expands, leak } = findings;
    const json = { name, fences: leak === undefined, reason: leak ?? null, expands };
    await console.print(flags.json ? await formatJsonOrYaml('json', json) : formatResult(name, leak));
    return 0;
  });
}

function formatResult(name: string, leak: string | undefined): string {
  return leak === undefined
    ? `Storage class ${name} fences, so it can have automatic failover: ${sh`mesoctl storage set ${name} --failover auto`}\n`
    : `Storage class ${name} does not fence: ${leak}. Its volumes leave a failed machine only after "mesoctl agent gone --powered-off".\n`;
}

async function tryVolume({ console }: ServicesSession, volume: ScratchVolume, size: number): Promise<Findings> {
  const first = await volume.create(size);
  await volume.write('first');
  console.printMessage(`Created a volume of ${formatMegabytes(size)} on ${first.host}, and wrote to it.`);
  const second = await volume.move({ not: first.host });
  if (!(await volume.isIntact('first')))
    return { expands: false, leak: `it lost a write in the move to ${second.host}` };
  console.printMessage(`Moved it to ${second.host}, which reads the data.`);
  const refusal = await volume.expand(2 * size);
  console.printMessage(refusal ? `Could not expand it: ${refusal}` : `Expanded it to ${formatMegabytes(2 * size)}.`);
  await volume.write('second');
  const leak = await findLeak(console, volume, first, second);
  return { expands: refusal === undefined, leak };
}

/** Takes the volume from its holder while that still writes. Returns how the holder could corrupt it, if it could. */
async function findLeak(console: ServicesSession['console'], volume: ScratchVolume, next: Holder, { host }: Holder) {
  if (!(await volume.detachFor(next))) return `it let ${next.host} attach the volume while ${host} had it`;
  console.printMessage(`The storage refused to attach it to ${next.host} until it was detached from ${host}.`);
  if (await volume.tryWrite('late')) return `a write on ${host} succeeded after the detach`;
  console.printMessage(`A write on ${host} failed after the detach.`);
  await volume.move(next.host);
  if (!(await volume.isIntact('second'))) return `it lost a write that it had acknowledged before the detach`;
  if (await volume.has('late')) return `a write that failed on ${host} after the detach reached ${next.host}`;
  console.printMessage(`Moved it to ${next.host}, which has the earlier writes and not the failed one.`);
  return undefined;
}
