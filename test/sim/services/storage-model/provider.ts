/** A storage provider behind the controller service of a CSI plugin. It follows `src/wire/csi-controller.ts`. */
import type { ControllerCall, ControllerResult } from '../../../../src/wire/csi-controller.js';
import type { IdentityFile } from '../simulated-disks.js';
import type { Timeline } from './timeline.js';

export const PLUGIN = 'csi.example.com';

/**
 * `fencing` refuses a second attachment, and a detach cuts the machine off. `lenient` records attachments, and enforces
 * nothing. `nfs` has neither attachments nor zones.
 */
export type ProviderKind = 'fencing' | 'lenient' | 'nfs';

/**
 * What becomes of a call. The caller gets `unknown` for `dropped` (no effect), `lost` (an effect at once) and `late` (an
 * effect after the caller has given up). `twice` succeeds, and takes effect again later.
 */
export type CallFate = 'done' | 'dropped' | 'late' | 'lost' | 'rejected' | 'slow' | 'twice' | 'unsent';

export type VolumeCall = Exclude<ControllerCall, { type: 'probe' }>;

export interface FileSystem {
  readonly rows: number[];
  identity?: { readonly epoch: number; readonly file: IdentityFile };
}

export interface StoredVolume extends FileSystem {
  readonly id: string;
  readonly name: string;
  readonly zone: string | undefined;
  /** In MB. */
  size: number;
  /** By node ID. A new attachment is a new object, so it does not revive a mount that was cut off. */
  readonly attachments: Map<string, { readonly isStray: boolean }>;
  /** True if a late call has created the volume again after its deletion, which no caller can know. */
  readonly isStray: boolean;
}

const FAULTS: readonly CallFate[] = ['dropped', 'late', 'late', 'lost', 'rejected', 'slow', 'twice', 'unsent'];
const CALL_MS = 500;
const DEADLINE_MS = 120_000;

export class Provider {
  readonly volumes = new Map<string, StoredVolume>();
  /** Every call that was made, in order. */
  readonly calls: ControllerCall[] = [];
  /** The fate of all calls of a type. */
  readonly fates = new Map<ControllerCall['type'], CallFate>();
  /** The total size of all volumes in MB. */
  quota = Number.POSITIVE_INFINITY;
  /** The number of calls that may still take effect. */
  unfinishedCalls = 0;
  /** Called after a call has taken effect, with the volume that it has changed. */
  onApplied: (call: ControllerCall, volume: StoredVolume) => void = () => {};
  /** The names of all volumes that have existed, by ID. */
  readonly #names = new Map<string, string>();

  constructor(
    readonly kind: ProviderKind,
    private readonly timeline: Timeline,
    private readonly zoneOf: (nodeId: string) => string | undefined,
    private readonly log: (line: string) => void,
  ) {}

  /** Returns the name of the volume that the call concerns. */
  nameOf(call: VolumeCall): string {
    return call.type === 'create' ? call.name : (this.#names.get(call.providerId) ?? call.providerId);
  }

  /** `isAwaited` says whether the caller still waits for the result. */
  call(call: ControllerCall, isAwaited: () => boolean, respond: (result: ControllerResult) => void): void {
    const { timeline } = this;
    if (call.type === 'probe') {
      const isDown = this.fates.get('detach') === 'unsent';
      timeline.after(CALL_MS, () =>
        respond(isDown ? { type: 'unsent', message: 'the plugin is down' } : { type: 'done' }),
      );
      return;
    }
    this.calls.push(call);
    if (this.kind === 'nfs' && 'nodeId' in call && !this.fates.has(call.type)) {
      timeline.after(CALL_MS, () => respond({ type: 'done' }));
      return;
    }
    const fate = this.fates.get(call.type) ?? (timeline.happens(0.2) ? FAULTS[timeline.below(FAULTS.length)] : 'done');
    const deliver = (afterMs: number, action: () => void) => {
      this.unfinishedCalls++;
      timeline.at(timeline.nowMs() + afterMs, () => {
        this.unfinishedCalls--;
        action();
      });
    };
    const apply = (isLate: boolean) => {
      const result = this.#apply(call, isLate);
      this.log(`${describeCall(call)}${isLate ? ' arrives late' : ''}: ${result.type}`);
      return result;
    };
    const isTimeout = fate !== 'done' && timeline.happens(0.1);
    const responseMs = fate === 'slow' ? 30_000 : timeline.vary(CALL_MS);
    deliver(responseMs, () => {
      const hasEffect = fate === 'done' || fate === 'slow' || fate === 'twice' || fate === 'lost';
      const result = hasEffect ? apply(!isAwaited()) : undefined;
      if (fate !== 'done') this.log(`${describeCall(call)} is ${fate}`);
      if (fate === 'late' || fate === 'twice') deliver(1 + timeline.vary(8000), () => apply(true));
      const message = `${describeCall(call)} has failed`;
      if (fate === 'rejected' || fate === 'unsent') respond({ type: fate, message });
      else if (result !== undefined && fate !== 'lost') respond(result);
      else timeline.at(timeline.nowMs() + (isTimeout ? DEADLINE_MS : 0), () => respond({ type: 'unknown', message }));
    });
  }

  add(name: string, size: number, zone: string | undefined, isStray = false): StoredVolume {
    const id = `vol-${this.#names.size + 1}`;
    const volume = { id, name, size, zone, rows: [], attachments: new Map(), isStray };
    this.volumes.set(id, volume);
    this.#names.set(id, name);
    return volume;
  }

  #apply(call: ControllerCall, isLate: boolean): ControllerResult {
    if (call.type === 'create') return this.#create(call, isLate);
    const volume = this.volumes.get(call.providerId);
    if (volume === undefined)
      return call.type === 'detach' || call.type === 'delete' ? { type: 'done' } : reject('the volume does not exist');
    const result = this.#change(volume, call, isLate);
    if (result.type === 'done') this.onApplied(call, volume);
    return result;
  }

  #create(call: Extract<ControllerCall, { type: 'create' }>, isLate: boolean): ControllerResult {
    const { name, size, topology } = call;
    let volume = [...this.volumes.values()].find((one) => one.name === name);
    if (volume === undefined && !this.#hasRoomFor(size)) return reject('the quota is exhausted');
    volume ??= this.add(name, size, topology.zone, isLate && [...this.#names.values()].includes(name));
    if (volume.size < size || volume.zone !== topology.zone) return reject('the name exists with other settings');
    const places = volume.zone === undefined ? undefined : [{ zone: volume.zone }];
    return { type: 'done', volume: { id: volume.id, size: volume.size, topology: places } };
  }

  #change(volume: StoredVolume, call: Exclude<ControllerCall, { type: 'create' }>, isLate: boolean): ControllerResult {
    const { attachments } = volume;
    const isExclusive = this.kind === 'fencing' && attachments.size > 0;
    switch (call.type) {
      case 'expand':
        if (!this.#hasRoomFor(call.size - volume.size)) return reject('the quota is exhausted');
        volume.size = Math.max(volume.size, call.size);
        return { type: 'done', size: volume.size };
      case 'attach':
        if (this.zoneOf(call.nodeId) !== volume.zone) return reject('the node is in another zone');
        if (!attachments.has(call.nodeId) && isExclusive)
          return { type: 'rejected', message: 'the volume is attached to another node', isConflict: true };
        if (!attachments.has(call.nodeId)) attachments.set(call.nodeId, { isStray: isLate });
        return { type: 'done', publishContext: { node: call.nodeId } };
      case 'detach':
        attachments.delete(call.nodeId);
        return { type: 'done' };
      case 'delete':
        if (isExclusive) return reject('the volume is attached');
        this.volumes.delete(volume.id);
        return { type: 'done' };
    }
  }

  #hasRoomFor(size: number): boolean {
    return size <= 0 || [...this.volumes.values()].reduce((sum, one) => sum + one.size, size) <= this.quota;
  }
}

function reject(message: string): ControllerResult {
  return { type: 'rejected', message };
}

export function describeCall(call: ControllerCall): string {
  if (call.type === 'create') return `create ${call.name}`;
  return `${call.type} ${call.providerId}${'nodeId' in call ? ` ${call.nodeId}` : ''}`;
}
