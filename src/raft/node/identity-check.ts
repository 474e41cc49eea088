/**
 * Identity checks that run before a member joins its peers. Startup fails if the work directory is a copy of one in
 * use, if another master answers at this member's `--peers` address, or if the directory was restored from a snapshot
 * of a cluster that is still running. The checks observe transport events.
 */
import { MesoError } from '../../base/error.js';
import type { PeerAnnouncement } from '../core/bootstrap/protocol.js';
import type { Member, MemberId } from '../core/configuration.js';
import type { StoredState } from '../core/protocol.js';
import type { PeerTransportFailure } from '../transport/transport.js';

/** Time to wait for a probed address, enough for one connection attempt to time out. */
const PROBE_TIMEOUT_MS = 2_500;

/** What was found at a probed address. `foreign` is a member of another cluster. */
type ProbeResult = 'self' | 'nobody' | 'foreign' | Member;

const RESULT_BY_ERROR_CODE: Partial<Record<PeerTransportFailure['code'], ProbeResult>> = {
  self: 'self',
  'wrong-cluster': 'foreign',
};

export interface IdentityCheckInput {
  readonly self: Member;
  /** HOST:PORT at which it listens. */
  readonly listening: string;
  readonly stored: StoredState;
  /** Voters of the cluster from whose snapshot this directory was restored. Empty if it was not restored. */
  readonly replaced: readonly MemberId[];
  /** Time within which every master that knows this member's address will have connected. */
  readonly quietMs: number;
}

/**
 * Returns this member's advertised and configured addresses that differ from its listen address, and so need probing.
 */
export function addressesToProbe({
  self,
  listening,
  stored,
}: Pick<IdentityCheckInput, 'self' | 'listening' | 'stored'>): string[] {
  const { configuration } = stored.configurations.at(-1) ?? stored.base;
  const known = configuration.members.find(({ id }) => id === self.id)?.address;
  return [...new Set([self.address, known ?? self.address])].filter((address) => address !== listening);
}

export class MemberIdentityCheck {
  /** Probe results by address. */
  readonly #answers = new Map<string, ProbeResult>();
  readonly #foreigners = new Map<MemberId, PeerAnnouncement>();
  /** Set when the check is complete. Later events are not recorded. */
  #isOver = false;
  #onUpdate: () => void = () => undefined;

  onIntroduction({ member }: PeerAnnouncement): void {
    if (!this.#isOver) this.#answers.set(member.address, member);
    this.#onUpdate();
  }

  onForeigner(introduction: PeerAnnouncement): void {
    if (!this.#isOver) this.#foreigners.set(introduction.member.id, introduction);
    this.#onUpdate();
  }

  onTrouble({ address, code }: PeerTransportFailure): void {
    if (!this.#isOver) this.#answers.set(address, RESULT_BY_ERROR_CODE[code] ?? 'nobody');
    this.#onUpdate();
  }

  /** Runs the checks, and throws REFUSED if one fails. Resolves to the advertised address if nothing answers there. */
  async look(input: IdentityCheckInput): Promise<string | undefined> {
    const { self, listening, replaced, quietMs } = input;
    const probed = addressesToProbe(input);
    await this.#until(() => probed.every((address) => this.#answers.has(address)), PROBE_TIMEOUT_MS);
    const answer = probed.includes(self.address) ? (this.#answers.get(self.address) ?? 'nobody') : 'self';
    if (answer === 'foreign') throw addressTakenError(self, listening, 'a master of another cluster');
    if (typeof answer === 'object') throw addressTakenError(self, listening, `master ${answer.name}`);
    if (isFreshlyRestored(input)) {
      const living = () => replaced.flatMap((id) => this.#foreigners.get(id) ?? []);
      await this.#until(() => living().length > replaced.length / 2, quietMs);
      if (living().length > replaced.length / 2) throw sourceClusterAliveError(living());
    }
    this.#isOver = true;
    return answer === 'nobody' ? self.address : undefined;
  }

  /** Waits until the condition holds or the timeout expires. */
  #until(isEnough: () => boolean, timeoutMs: number): Promise<void> {
    if (isEnough()) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, timeoutMs);
      this.#onUpdate = () => {
        if (!isEnough()) return;
        clearTimeout(timer);
        resolve();
      };
    });
  }
}

/** Whether the directory was restored from a snapshot and has never led, since leading would have appended an entry. */
function isFreshlyRestored({ replaced, stored }: IdentityCheckInput): boolean {
  return replaced.length > 0 && stored.lastIndex === stored.base.index;
}

function addressTakenError({ name, address }: Member, listening: string, other: string): MesoError {
  const what = `${name} is said to be at ${address}, where ${other} answers; this one listens at ${listening}`;
  return new MesoError('REFUSED', what, {
    suggestions: ['give each master its own --name and, in --peers, its own address: the same --peers on every master'],
  });
}

function sourceClusterAliveError(living: readonly PeerAnnouncement[]): MesoError {
  const names = living.map(({ member }) => `${member.name} (${member.address})`).join(', ');
  const what = `the cluster that the snapshot is from lives, and looks for a master here: ${names}`;
  return new MesoError('REFUSED', what, {
    suggestions: [
      `a lost disk needs no snapshot: start this master with an empty --work-dir and --join ${living[0]?.member.address}`,
      'to go back to the snapshot: stop the masters of the old cluster first',
    ],
  });
}

/** Returns the error for finding another process with this member's id at `address`. */
export function duplicateMemberError(address: string): MesoError {
  return new MesoError('REFUSED', `a master runs at ${address} with this work directory, or a copy of it`, {
    suggestions: [
      'for another master: start it with an empty --work-dir, a --name of its own and --join',
      'to move that one here: stop it first, and use the work directory that it leaves',
    ],
  });
}

export function selfJoinError(address: string): MesoError {
  return new MesoError('BAD_INPUT', `--join ${address} is this master itself, and its work directory is empty`, {
    suggestions: ['--join HOST:PORT of another master of the cluster'],
  });
}
