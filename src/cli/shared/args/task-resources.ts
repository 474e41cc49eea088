/** Parses `--cpus`, `--mem`, `--disk`, `--gpus` and `--resources` into a task's resource request. */

import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { parseMegabytes } from '../../../base/text/size.js';
import { parseAmount } from '../../../offers/resources/amount-text.js';
import { parseResourceList } from '../../../offers/resources/resource-text.js';
import { Resources } from '../../../offers/resources/resources.js';
import { isAllocatableToRole } from '../../../offers/resources/roles.js';
import type * as mesos from '../../../wire/gen/mesos.js';

/** Standard resource amounts: CPUs in cores, and memory and disk in MB. */
export interface StandardResourceAmounts {
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  /** Undefined means no GPUs. */
  readonly gpus?: number | undefined;
}

/** The unparsed resource flags. */
export interface ResourceInput {
  readonly cpus?: string | undefined;
  readonly mem?: string | undefined;
  readonly disk?: string | undefined;
  readonly gpus?: number | undefined;
  /** Resources in Mesos syntax: `cpus:1;ports:[8080-8080]` or a JSON array. */
  readonly resources?: string | undefined;
  readonly role: string;
}

export interface RequestedResources {
  readonly amounts: StandardResourceAmounts;
  /** Any resources other than the four standard amounts, such as ports, reservations and volumes. */
  readonly others?: Resources | undefined;
}

/** Defaults that fit on any agent. A task can use idle CPU beyond its share, but not extra memory. */
export const DEFAULT_CPUS = '0.1';
export const DEFAULT_MEM = '256';
export const DEFAULT_DISK = '0';

const MIN_CPUS = 0.001;
export const STANDARD_RESOURCE_NAMES = ['cpus', 'mem', 'disk', 'gpus'] as const;

/** Parses a task's resource flags. Throws BAD_INPUT naming the invalid flag. */
export function parseTaskResources(input: ResourceInput): RequestedResources {
  const listed = input.resources === undefined ? [] : unwrapParsedFlag('--resources', parseListed(input.resources));
  const twice = STANDARD_RESOURCE_NAMES.find(
    (name) => input[name] !== undefined && listed.some((resource) => resource.name === name),
  );
  if (twice !== undefined)
    throw invalidFlagError('--resources', `${twice} is also set by --${twice}: specify it only once`);
  const { cpus = DEFAULT_CPUS, disk = DEFAULT_DISK, gpus, mem = DEFAULT_MEM } = input;
  const given: StandardResourceAmounts = {
    cpus: unwrapParsedFlag('--cpus', parseCpus(cpus)),
    mem: unwrapParsedFlag('--mem', parseMegabytes(mem)),
    disk: unwrapParsedFlag('--disk', parseMegabytes(disk)),
    ...(gpus === undefined ? {} : { gpus }),
  };
  return unwrapParsedFlag('--resources', splitResourcesWithDefaults(listed, input.role, given));
}

/** Splits `listed` into standard amounts and other resources. `given` supplies the amounts that are not listed. */
export function splitResourcesWithDefaults(
  listed: readonly mesos.Resource[],
  role: string,
  given: StandardResourceAmounts = { cpus: Number(DEFAULT_CPUS), mem: Number(DEFAULT_MEM), disk: Number(DEFAULT_DISK) },
): RequestedResources | Rejection {
  const all = Resources.of(listed);
  const foreign = all.entries.find(({ kind }) => !isAllocatableToRole(kind.reservationRole, role));
  if (foreign !== undefined) {
    const { name, reservationRole } = foreign.kind;
    return reject('invalid', `${name} is reserved to the role ${reservationRole}: add --role ${reservationRole}`);
  }
  const others = all.filter(({ kind }) => kind.standard < 0 || kind.type !== 'SCALAR');
  const amountOf = (name: keyof StandardResourceAmounts) =>
    listed.some((resource) => resource.name === name) ? all.subtract(others).scalar(name) : given[name];
  const gpus = amountOf('gpus');
  return {
    amounts: {
      cpus: amountOf('cpus') ?? 0,
      mem: amountOf('mem') ?? 0,
      disk: amountOf('disk') ?? 0,
      ...(gpus === undefined ? {} : { gpus }),
    },
    ...(others.isEmpty ? {} : { others }),
  };
}

/** Returns all requested resources. With `useRevocable`, CPUs and memory are revocable. */
export function buildRequestedResources(
  { amounts, others = Resources.empty }: RequestedResources,
  useRevocable: boolean | undefined,
): Resources {
  return Resources.of(
    STANDARD_RESOURCE_NAMES.map((name) => buildScalarResource(name, amounts[name] ?? 0, useRevocable)),
  ).add(others);
}

/** Builds a scalar resource. Only CPUs and memory can be revocable. */
export function buildScalarResource(name: string, value: number, useRevocable: boolean | undefined): mesos.Resource {
  const isRevocable = useRevocable === true && (name === 'cpus' || name === 'mem');
  return { name, type: 'SCALAR', scalar: { value }, ...(isRevocable ? { revocable: {} } : {}) };
}

function parseListed(text: string): readonly mesos.Resource[] | Rejection {
  const listed = parseResourceList(text);
  return isRejection(listed) || listed.length > 0
    ? listed
    : reject('invalid', 'no resources specified: expected a list such as cpus:1;mem:512');
}

/** Parses a number of cores. The minimum is 0.001, the precision of Mesos. */
export function parseCpus(text: string): number | Rejection {
  const cpus = parseAmount('cpus', text);
  return isRejection(cpus) || cpus < MIN_CPUS
    ? reject('invalid', `"${text}" is not a number of at least ${MIN_CPUS}`)
    : cpus;
}
