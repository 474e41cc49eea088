/** What an operator expects of the one secret that all apps of a scenario share. */

import type { AppReport } from '../../../../src/services/api/reports.js';
import type { App } from '../../../../src/services/records/apps.js';
import { definitionOf, nameOfRelease, SECRET } from './definitions.js';
import type { LiveCluster, Task } from './live-cluster.js';
import { Violation } from './reference-model.js';
import type { Policy, SecretValue } from './scenario.js';

export class SecretModel {
  value: SecretValue = 'good';
  /** The version that each configuration had pinned at its first launch. */
  readonly #pinned = new Map<string, number | undefined>();
  /** The app version of each automatic update since the operator's last step. */
  readonly #updates = new Map<string, string>();

  constructor(
    private readonly policy: Policy,
    private readonly getCluster: () => LiveCluster,
  ) {}

  get #secrets() {
    return this.getCluster().world.secrets;
  }

  set(value: SecretValue): void {
    if (this.policy.onSecretChange === undefined) return;
    this.value = value;
    if (value === 'deleted') this.#secrets.delete(SECRET);
    else this.#secrets.set(SECRET, value);
  }

  /** An operator's step may restore a definition whose update is due again. */
  forgetUpdates(): void {
    this.#updates.clear();
  }

  /** Whether the task should be replaced because of its secret. */
  isOutdated({ secretVersion }: Task): boolean {
    return this.policy.onSecretChange === 'restart' && secretVersion !== this.#secrets.resolve(SECRET)?.version;
  }

  /** Whether only a restart by the operator gives the app the newest value, which is good. */
  needsRestart({ id: appId, secrets = [] }: AppReport): boolean {
    if (secrets.some(({ newest, update, version }) => update?.state === 'failed' && version !== newest)) return true;
    const cluster = this.getCluster();
    const current = cluster.world.core.view.apps.get(appId)?.lastConfigChangeAt;
    const isBad = ({ configuration, hasBadSecret }: Task) => hasBadSecret && configuration === current;
    return this.policy.onSecretChange === 'none' && cluster.tasksOf(appId).some(isBad);
  }

  /** The scheduler starts each update once, and only for apps that restart on a change. */
  checkVersion({ by, spec, version }: App): void {
    if (by?.message?.startsWith('secret ') !== true) return;
    const update = `${spec.id} ${nameOfRelease(definitionOf(spec).release)}, ${by.message}`;
    if (this.policy.onSecretChange !== 'restart' || (this.#updates.get(update) ?? version) !== version)
      throw new Violation('secrets', `the update of ${update} is repeated or unwanted`);
    this.#updates.set(update, version);
  }

  /** The tasks of an app's current configuration share one version while that is kept. Otherwise a task gets the newest. */
  checkLaunch({ appId, configuration, id, secretVersion }: Task): void {
    if (this.policy.onSecretChange === undefined) return;
    if (secretVersion === undefined) throw new Violation('secrets', `${id} is launched with an unavailable secret`);
    const key = `${appId} ${configuration}`;
    const app = this.getCluster().world.core.view.apps.get(appId);
    if (this.policy.onSecretChange === 'restart' && !this.#pinned.has(key)) {
      if (app?.lastConfigChangeAt !== configuration) return;
      this.#pinned.set(key, app.secretVersions?.[SECRET]);
    }
    const expected = this.#secrets.resolve(`${SECRET}@${this.#pinned.get(key)}`) ?? this.#secrets.resolve(SECRET);
    if (secretVersion !== expected?.version)
      throw new Violation('secrets', `${id} gets version ${secretVersion} instead of ${expected?.version}`);
  }
}
