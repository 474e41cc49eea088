/**
 * Tracks the service ports in use. Two apps may explicitly request the same port, but automatically assigned ports are
 * unique.
 */

import type { AppSpec } from '../../spec/app-spec.js';
import type { TakenPorts } from '../../spec/network/service-ports.js';

export class ServicePorts {
  /** Reference count by port. */
  readonly #uses = new Map<number, number>();

  get taken(): TakenPorts {
    return this.#uses;
  }

  add(spec: AppSpec): void {
    for (const port of servicePortsOf(spec)) this.#uses.set(port, (this.#uses.get(port) ?? 0) + 1);
  }

  remove(spec: AppSpec): void {
    for (const port of servicePortsOf(spec)) {
      const left = (this.#uses.get(port) ?? 0) - 1;
      if (left > 0) this.#uses.set(port, left);
      else this.#uses.delete(port);
    }
  }
}

function servicePortsOf({ container, portDefinitions }: AppSpec): readonly number[] {
  const ports =
    container?.portMappings?.map(({ servicePort }) => servicePort) ?? portDefinitions.map(({ port }) => port);
  return ports.filter((port) => port !== 0);
}
