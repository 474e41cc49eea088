/** The driver manager of one term around a real master core. Links, records and time are fake. */
import { vi } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import type { Rejection } from '../../../../src/base/rejection.js';
import type { Logger } from '../../../../src/base/system/logger.js';
import type { LibprocessLink, LibprocessLinkOptions } from '../../../../src/daemon/libprocess/link.js';
import type { MasterEvent } from '../../../../src/daemon/master/core/protocol.js';
import type { AllowedTransports } from '../../../../src/daemon/master/drivers/allowed-transports.js';
import { DriverManager } from '../../../../src/daemon/master/drivers/drivers.js';
import type { LeaderState } from '../../../../src/daemon/master/http/handler-context.js';
import type { ShellEffect } from '../../../../src/daemon/master/term/event-loop.js';
import { ANONYMOUS_CALLER, type Caller } from '../../../../src/security/caller.js';
import { encodeProtobuf } from '../../../../src/wire/codec.js';
import * as internal from '../../../../src/wire/gen/internal.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import type { MessageType } from '../../../../src/wire/schema.js';
import { MemoryRecordStore } from '../../../harness/memory-record-store.js';
import { Harness } from '../support/harness.js';

export const PID = 'scheduler(1)@10.0.0.7:4000';
export const INFO: mesos.FrameworkInfo = { user: 'nobody', name: 'old', failover_timeout: 3600 };
const MASTER_PID = 'master@10.0.0.1:5050';

class FakeLink implements LibprocessLink {
  /** Names of the sent messages, without the package and the `Message` suffix. */
  readonly sent: string[] = [];
  lastBody: Uint8Array = new Uint8Array();
  queuedBytes = 0;
  isClosed = false;

  constructor(readonly options: LibprocessLinkOptions) {}

  send(name: string, body: Uint8Array): void {
    this.lastBody = body;
    this.sent.push(name.replace(/^mesos\.internal\.|Message$/g, ''));
  }

  close(): void {
    this.isClosed = true;
  }
}

export class Term {
  readonly harness: Harness;
  readonly records: MemoryRecordStore;
  readonly drivers: DriverManager;
  readonly links: FakeLink[] = [];
  readonly warnings: string[] = [];
  who: Caller | Rejection = ANONYMOUS_CALLER;
  leader: LeaderState = { kind: 'no-leader' };
  isEncrypted = false;
  hasOtherMasters = false;
  readonly allowedTransports: AllowedTransports = { port: { plain: 'taken' }, allowsAnyAddress: true };
  readonly #events: MasterEvent[] = [];
  readonly #number: number;

  /** Creates a master that is not yet elected. It shares the registry of the previous term `before`. */
  constructor(before?: Term, pid = MASTER_PID) {
    this.#number = before === undefined ? 1 : before.#number + 1;
    const harness = new Harness({
      ...(before && { store: before.harness.store, masterId: `m${this.#number}` }),
      elect: false,
    });
    this.harness = harness;
    this.records = before?.records ?? new MemoryRecordStore();
    const logger = { warn: (_: object, text: string) => this.warnings.push(text), debug: () => undefined };
    this.drivers = new DriverManager({
      logger: logger as unknown as Logger,
      clock: { now: () => harness.now() },
      masterInfo: { ...harness.masterInfo, pid },
      view: harness.core.view,
      records: this.records,
      auditor: undefined,
      transport: { link: (options) => this.#dial(options) },
      authentication: {
        take: () => false,
        identify: (_, then) => then(this.who),
        restore: () => this.who,
        senderOf: () => ANONYMOUS_CALLER,
        listTokenIds: () => [],
        forget: () => undefined,
        close: () => undefined,
      },
      allowedTransports: this.allowedTransports,
      hasOtherMasters: () => this.hasOtherMasters,
      onInvalidCall: () => undefined,
      onAuthenticate: () => undefined,
      leader: () => this.leader,
      post: (event) => this.#events.push(event),
      nextRequestId: () => harness.newId(),
      nextConnectionId: () => harness.newId(),
    });
    harness.onStep = (effects) => {
      for (const effect of effects) this.drivers.perform(effect as ShellEffect);
    };
  }

  /** The most recently opened link. */
  get link(): FakeLink {
    return assertPresent(this.links.at(-1), 'a driver was dialled');
  }

  framework(id = 'm1-0000') {
    return assertPresent(this.harness.core.view.frameworks.get(id), 'the framework is known');
  }

  elect(): this {
    this.harness.elect();
    this.drivers.begin();
    return this;
  }

  receive<T extends object>(type: MessageType<T>, message: T, from = PID): void {
    const { isEncrypted } = this;
    const name = type.fullName.replace('mesos.v1.', 'mesos.');
    const envelope = {
      to: 'master',
      from,
      remoteIp: '10.0.0.7',
      isEncrypted,
      connection: { destroyed: false },
      userAgent: `libprocess/${from}`,
    };
    this.drivers.receive({ ...envelope, name, body: encodeProtobuf(type, message), pidOf: String });
  }

  async register(framework = INFO): Promise<void> {
    if (framework.id === undefined) this.receive(internal.RegisterFrameworkMessage, { framework });
    else this.receive(internal.ReregisterFrameworkMessage, { framework, failover: false });
    await this.pass();
  }

  /** Advances time by `ms` and processes all pending work. Requires fake timers. */
  async pass(ms = 0): Promise<void> {
    this.harness.advance(ms);
    await vi.advanceTimersByTimeAsync(ms);
    for (let round = 0; round < 4; round++) {
      this.step();
      this.harness.settle();
      await vi.advanceTimersByTimeAsync(0);
    }
  }

  /** Delivers only the events posted so far to the core. */
  step(): void {
    this.harness.send(...this.#events.splice(0));
  }

  #dial(options: LibprocessLinkOptions): FakeLink {
    const link = new FakeLink(options);
    this.links.push(link);
    queueMicrotask(() => link.isClosed || options.onReached?.());
    return link;
  }
}
