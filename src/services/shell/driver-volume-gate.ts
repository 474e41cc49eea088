/**
 * Asks the masters to register a definition's role as the owner of its driver volumes. The masters track volume owners
 * for all frameworks, but do not check this scheduler's launches, so stored definitions keep running.
 */
import { getErrorMessage, isUnknownCall, MesoError } from '../../base/error.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import { MAX_OWNED_DRIVER_VOLUMES } from '../../wire/validation/extension-limits.js';
import type { ServicesView } from '../core/model/view.js';
import type { ServicesChange } from '../core/protocol/protocol.js';
import type { AppSpec } from '../spec/app-spec.js';

type Request = api.Call_OwnDriverVolumes;
type Volumes = NonNullable<Request['volumes']>;

const TIMEOUT_MS = 10_000;

export class DriverVolumeGate {
  #hasAdopted = false;

  constructor(
    private readonly view: Pick<ServicesView, 'apps'>,
    private readonly operator: Pick<OperatorClient, 'callExtension'>,
  ) {}

  /**
   * Registers each stored app's role as the owner of its driver volumes. This is needed for apps deployed under an
   * earlier release or while the cluster was unsecured, whose volumes have no recorded owner yet.
   */
  async adoptStoredVolumes(): Promise<void> {
    if (this.#hasAdopted) return;
    this.#hasAdopted = await this.#send({
      volumes: [...this.view.apps.values()].flatMap(({ spec }) => volumesOf(spec)),
    });
  }

  /**
   * Requests ownership of the driver volumes that the change adds, and resolves to an error message if that is refused.
   * Returns undefined synchronously if the change adds none.
   */
  checkChange(change: ServicesChange): Promise<string | undefined> | undefined {
    if (change.type !== 'apps') return undefined;
    const volumes = change.apps.flatMap(({ id, spec }) => {
      const used = new Set(volumesOf(this.view.apps.get(id)?.spec).map(({ name, role }) => `${role} ${name}`));
      return volumesOf(spec).filter(({ name, role }) => !used.has(`${role} ${name}`));
    });
    if (volumes.length === 0) return undefined;
    return this.#obtain({ volumes, bound_roles: [...(change.boundRoles ?? [])], dry_run: change.isDryRun });
  }

  async #obtain(request: Request): Promise<string | undefined> {
    try {
      await this.adoptStoredVolumes();
      await this.#send(request);
      return undefined;
    } catch (error) {
      if (error instanceof MesoError && error.details.status === 409) return getErrorMessage(error);
      const message = `cannot check the owners of driver volumes with the leading master: ${getErrorMessage(error)}. Try again`;
      throw new MesoError('NOT_LEADER', message, { cause: error });
    }
  }

  /** Sends OWN_DRIVER_VOLUMES in batches. Resolves to false if the leader is too old to support that call. */
  async #send({ volumes = [], ...others }: Request): Promise<boolean> {
    try {
      for (let at = 0; at < volumes.length; at += MAX_OWNED_DRIVER_VOLUMES) {
        const own_driver_volumes = { ...others, volumes: volumes.slice(at, at + MAX_OWNED_DRIVER_VOLUMES) };
        await this.operator.callExtension(
          { type: 'OWN_DRIVER_VOLUMES', own_driver_volumes },
          { timeoutMs: TIMEOUT_MS },
        );
      }
      return true;
    } catch (error) {
      if (isUnknownCall(error)) return false;
      throw error;
    }
  }
}

function volumesOf(spec: AppSpec | null | undefined): Volumes {
  return (spec?.container?.volumes ?? []).flatMap((volume) =>
    spec && 'external' in volume && volume.external.provider !== 'csi'
      ? { name: volume.external.name, role: spec.role }
      : [],
  );
}
