/**
 * A master's own certificate, and the authority that all masters of a cluster share: each of them can make nodes.
 *
 * Invariants: what is in `ring` is on the disk; a new certificate or authority counts for every connection that begins later, and cuts none.
 */
import { X509Certificate } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';
import { randomUuid } from '../../base/system/random.js';
import { MASTER_DNS_NAMES } from '../../net/dns-names.js';
import { isWildcard } from '../../net/ip.js';
import { KeyRing } from '../../net/key-ring.js';
import {
  type Authority,
  createAuthority,
  createKey,
  issue,
  publicKeyOf,
} from '../../security/certificates/certificate.js';
import { isCertificateName } from '../../security/certificates/names.js';
import { nameIn } from '../../security/certificates/verify-node.js';
import type { NodeIdentity, NodeName } from '../../security/identity.js';
import type { MasterConfig } from '../config/master-config.js';
import { aliasesOf } from './aliases.js';
import { readClusterFile } from './cluster-file.js';
import { type NodeKeys, readKeys, securityDirectory, writeKeys } from './key-files.js';
import { hasAllNames, isRenewalDue } from './renewal.js';

type AddressConfig = Pick<MasterConfig, 'advertiseIp' | 'allowedHosts' | 'hostname' | 'ip' | 'workDir'>;

export interface MasterKeysOptions {
  readonly config: AddressConfig & Pick<MasterConfig, 'securityFile'>;
  readonly clock: Clock;
  /** Gets the authority of the cluster that this master joins; undefined: it begins one, or is in it already. */
  readonly join?: (() => Promise<NodeKeys>) | undefined;
}

interface Following {
  readonly authorities?: readonly string[] | undefined;
  readonly ofMasters?: Authority | undefined;
  readonly ofAgents?: Authority | undefined;
  readonly forClients?: Authority | undefined;
  readonly vouchers?: readonly string[] | undefined;
  readonly revoked: ReadonlySet<string>;
}

export class MasterKeys {
  readonly ring: KeyRing;
  /** This directory had none before: a new cluster, or a new master of one. */
  readonly isNew: boolean;
  readonly #config: AddressConfig;
  readonly #clock: Clock;
  readonly #node: NodeName;
  #authority: Authority;
  #ofAgents: Authority;
  /** Signs what clients are shown: `#authority`, or the one that follows it. */
  #forClients: Authority;
  /** Renewals and what is followed come in their order: each begins with what the last one has left. */
  #settled: Promise<void> = Promise.resolve();

  private constructor(keys: NodeKeys & { readonly authority: Authority }, isNew: boolean, options: MasterKeysOptions) {
    const { authority, ...identity } = keys;
    this.ring = new KeyRing(identity);
    this.isNew = isNew;
    this.#config = options.config;
    this.#clock = options.clock;
    this.#authority = authority;
    this.#ofAgents = authority;
    this.#forClients = authority;
    this.#node = nodeOf(keys, options);
  }

  /** Throws BAD_INPUT, NOT_ALLOWED, WORK_DIR_CORRUPT or DISK, or what `join` rejects with. */
  static async open(options: MasterKeysOptions): Promise<MasterKeys> {
    const { config, clock, join } = options;
    const known = readKeys(config.workDir);
    const nowMs = clock.now().unixMs;
    const keys = known ?? (join === undefined ? begin(config, nowMs) : await join());
    const { authority } = keys;
    if (authority === undefined)
      throw new MesoError(
        'BAD_INPUT',
        `${securityDirectory(config.workDir)} is that of an agent: masters have ca.key`,
        {
          suggestions: ['give the master a --work-dir of its own'],
        },
      );
    if (known === undefined) await writeKeys(config.workDir, keys);
    const opened = new MasterKeys({ ...keys, authority }, known === undefined, options);
    await opened.renew();
    return opened;
  }

  /** Has signed the certificates that masters show. */
  get authority(): Authority {
    return this.#authority;
  }

  /** Signs for agents; another one than that of masters while one follows the other. */
  get authorityOfAgents(): Authority {
    return this.#ofAgents;
  }

  get node(): NodeName {
    return this.#node;
  }

  /** A new certificate, if it is time, or if others reach this master by names that the old one does not have. */
  renew(): Promise<void> {
    return this.#inTurn(() => this.#settle(this.ring.identity));
  }

  /** Whose certificates count from now on, newest first, who signs, and which nodes count no more. What is left out stays. */
  follow({ authorities, forClients, ofAgents, ofMasters, revoked, vouchers }: Following): Promise<void> {
    return this.#inTurn(() => {
      const { revoked: _, vouchers: former = [], ...identity } = this.ring.identity;
      this.#authority = ofMasters ?? this.#authority;
      this.#ofAgents = ofAgents ?? this.#ofAgents;
      this.#forClients = forClients ?? this.#forClients;
      const known = vouchers ?? former;
      return this.#settle({
        ...identity,
        authorities: authorities ?? identity.authorities,
        ...(known.length > 0 && { vouchers: known }),
        ...(revoked.size > 0 && { revoked }),
      });
    });
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    const done = this.#settled.then(change);
    this.#settled = done.catch(() => undefined);
    return done;
  }

  /** In one step: a certificate is never shown beside authorities that do not have its own. */
  async #settle({ ofNewest, ...wanted }: NodeIdentity): Promise<void> {
    const next = {
      ...wanted,
      certificate: this.#currentOf(this.#authority, wanted.certificate),
      ...(this.#forClients !== this.#authority && { ofNewest: this.#currentOf(this.#forClients, ofNewest) }),
    };
    if (!isDeepStrictEqual(next, this.ring.identity)) await this.#replace(next);
  }

  /** `known`, or another certificate of `authority` if it is time for one. */
  #currentOf(authority: Authority, known: string | undefined): string {
    const nowMs = this.#clock.now().unixMs;
    const names = namesOf(this.#config);
    const isCurrent =
      known !== undefined &&
      hasAllNames(known, names) &&
      !isRenewalDue({ certificate: known, authorities: [authority.certificate] }, nowMs);
    return isCurrent ? known : certify(authority, { node: this.#node, key: this.ring.identity.key, names, nowMs });
  }

  async #replace(identity: NodeIdentity): Promise<void> {
    await writeKeys(this.#config.workDir, { ...identity, authority: this.#authority });
    this.ring.replace(identity);
  }
}

/** The first keys of a master that nobody gave any. */
function begin(config: MasterKeysOptions['config'], nowMs: number): NodeKeys {
  const file = config.securityFile === undefined ? undefined : readClusterFile(config.securityFile);
  const authority = file?.authority ?? createAuthority({ nowMs });
  const { key } = createKey();
  const node = { role: 'master', id: randomUuid() } as const;
  const certificate = certify(authority, { node, key, names: namesOf(config), nowMs });
  return { certificate, key, authorities: file?.authorities ?? [authority.certificate], authority };
}

function certify(
  authority: Authority,
  { key, ...rest }: { readonly key: string } & Pick<Parameters<typeof issue>[0], 'names' | 'node' | 'nowMs'>,
): string {
  return issue({ ...rest, authority, publicKey: publicKeyOf(key) });
}

/** Whoever signed it: after a power failure the authorities beside it may be newer, and it is renewed then. */
function nodeOf({ certificate }: NodeKeys, { config }: MasterKeysOptions): NodeName {
  const node = nameIn(new X509Certificate(certificate));
  if (node?.role === 'master') return node;
  throw new MesoError(
    'WORK_DIR_CORRUPT',
    `${securityDirectory(config.workDir)}: its certificate is not that of a master`,
  );
}

/** By which browsers and other tools may reach a master. Our own links look at none of them. */
function namesOf({ advertiseIp, allowedHosts, hostname: announced, ip }: AddressConfig): readonly string[] {
  const interfaces = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  const bound = isWildcard(ip) ? interfaces.map(({ address }) => address) : [ip];
  const names = [announced, advertiseIp, hostname(), 'localhost', '127.0.0.1', ...bound];
  const all = [...names.filter((name) => name !== undefined), ...aliasesOf(allowedHosts), ...MASTER_DNS_NAMES];
  return [...new Set(all)].filter(isCertificateName);
}
