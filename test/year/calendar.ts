/**
 * The wall clock of all programs that the test starts, including OpenSSL within them. It replaces /etc in the mount
 * namespace of the test, so it needs a tier with `hasPrivateNetwork`. The test process itself keeps the real time.
 */
import { strict as assert } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const DAY_MS = 86_400_000;
const WEEK_MS = 7 * DAY_MS;
/** The first Sunday of each month. Each step lands on a Sunday at this hour, so none skips a run. */
export const MONTHLY_CRON = '0 3 * * 0#1';
const A_SUNDAY_MS = Date.UTC(1970, 0, 4, 3);

export class Calendar {
  readonly #offsetFile: string;
  #offsetSeconds = 0;

  constructor(directory: string) {
    assert.equal(process.env.MESOCTL_TEST_PRIVATE_NETWORK, '1', "Refusing to change the machine's own /etc");
    const [layer, library] = [join(directory, 'etc'), join(directory, 'clock-offset.so')];
    mkdirSync(layer, { recursive: true });
    this.#offsetFile = join(directory, 'offset');
    writeFileSync(this.#offsetFile, new BigInt64Array(1));
    const source = join(import.meta.dirname, 'clock-offset.c');
    execFileSync('gcc', ['-shared', '-fPIC', '-O2', `-DOFFSET_FILE="${this.#offsetFile}"`, '-o', library, source]);
    // The daemons clear the environment of their children, which would lose LD_PRELOAD.
    writeFileSync(join(layer, 'ld.so.preload'), `${library}\n`);
    execFileSync('mount', ['-t', 'overlay', '-o', `lowerdir=${layer}:/etc`, 'overlay', '/etc']);
  }

  get nowMs(): number {
    return Date.now() + this.#offsetSeconds * 1000;
  }

  /** The number of days that have been skipped. */
  get day(): number {
    return Math.round((this.#offsetSeconds * 1000) / DAY_MS);
  }

  /** Returns whether MONTHLY_CRON has become due. */
  skipToNextWeek(): boolean {
    this.#offsetSeconds += Math.ceil((WEEK_MS - ((this.nowMs - A_SUNDAY_MS) % WEEK_MS)) / 1000);
    // Truncating a mapped file would crash its readers.
    writeFileSync(this.#offsetFile, BigInt64Array.of(BigInt(this.#offsetSeconds)), { flag: 'r+' });
    return new Date(this.nowMs).getUTCDate() <= 7;
  }

  /** Programs that start afterwards have the real time. */
  stop(): void {
    execFileSync('umount', ['--lazy', '/etc']);
  }
}
