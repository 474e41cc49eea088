/** Locates and runs CNI plugins, and queries the versions that they support. */

import { constants } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { getErrorMessage, MesoError, type MesoErrorOptions } from '../../../base/error.js';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { isJsonObject } from '../../../base/json-object.js';
import { type CommandResult, runCommand } from '../../process/run-command.js';
import { SEARCH_PATH } from '../../process/search-path.js';
import type { InterfaceRequest } from '../network.js';
import { type PluginConfiguration, tryParseJson } from './plugin-configuration.js';
import { KNOWN_VERSIONS } from './versions.js';

export interface PluginCall extends InterfaceRequest {
  readonly command: 'ADD' | 'CHECK' | 'DEL';
  /** Kills the plugin when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** Timeout of a plugin call, long enough for DHCP. */
const TIMEOUT_MS = 60_000;
const VERSION_TIMEOUT_MS = 10_000;
const MAX_MESSAGE_CHARS = 1000;
/** Placeholder variables that plugins require even for VERSION. */
const PLACEHOLDER_ENVIRONMENT = { CNI_CONTAINERID: 'none', CNI_NETNS: 'none', CNI_IFNAME: 'none' };
const TRY_AGAIN = 11;
/** Messages for CNI error codes, used if the plugin provides none. */
const ERROR_CODE_MESSAGES: Readonly<Record<number, string>> = {
  1: 'incompatible CNI version',
  2: 'unsupported field in the network configuration',
  3: 'unknown container',
  4: 'invalid environment variables',
  5: 'I/O failure',
  6: 'cannot decode the network configuration',
  7: 'invalid network configuration',
  [TRY_AGAIN]: 'try again later',
};

export class CniPlugins {
  /** Cached VERSION results, keyed by path, mtime and size so that a replaced plugin is queried again. */
  readonly #versions = new Map<string, Promise<readonly string[] | undefined>>();

  readonly directories: readonly string[];

  /** `directories` are searched in order. */
  constructor(directories: readonly string[]) {
    this.directories = directories.map((directory) => resolve(directory));
  }

  async find(type: string): Promise<string | undefined> {
    for (const directory of this.directories) {
      const path = join(directory, type);
      if (await isProgram(path)) return path;
    }
    return undefined;
  }

  /** Returns the CNI versions that a plugin supports, or undefined if it does not report them. */
  async versionsOf(type: string): Promise<readonly string[] | undefined> {
    const path = await this.#require(type);
    const { mtimeMs, size } = await stat(path);
    const key = `${path} ${mtimeMs} ${size}`;
    return getOrInsert(this.#versions, key, () => this.#queryVersions(path));
  }

  /**
   * Runs a plugin and returns its parsed output. Throws LAUNCH_FAILED with its message; `details.isTransient` marks a
   * transient error.
   */
  async call(call: PluginCall, input: PluginConfiguration): Promise<unknown> {
    const path = await this.#require(input.type);
    const environment = {
      CNI_COMMAND: call.command,
      CNI_CONTAINERID: call.containerId,
      ...(call.namespacePath === undefined ? {} : { CNI_NETNS: call.namespacePath }),
      CNI_IFNAME: call.interfaceName,
    };
    let result: CommandResult;
    try {
      result = await this.#run(path, environment, input, TIMEOUT_MS, call.signal);
    } catch (error) {
      throw failed(input.type, getErrorMessage(error), { cause: error });
    }
    if (result.exitStatus !== 0) throw refused(input.type, result);
    return tryParseJson(result.stdout);
  }

  async #require(type: string): Promise<string> {
    const path = await this.find(type);
    if (path === undefined) throw failed(type, `not found in ${this.directories.join(' or ')}`);
    return path;
  }

  async #queryVersions(path: string): Promise<readonly string[] | undefined> {
    const input = { cniVersion: KNOWN_VERSIONS[KNOWN_VERSIONS.length - 1] };
    try {
      const environment = { CNI_COMMAND: 'VERSION', ...PLACEHOLDER_ENVIRONMENT };
      const response = tryParseJson((await this.#run(path, environment, input, VERSION_TIMEOUT_MS)).stdout);
      const versions = isJsonObject(response) ? response.supportedVersions : undefined;
      return Array.isArray(versions) ? versions.filter((version) => typeof version === 'string') : undefined;
    } catch {
      return undefined;
    }
  }

  #run(
    path: string,
    environment: Readonly<Record<string, string>>,
    input: object,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<CommandResult> {
    return runCommand(path, [], {
      // Plugins need PATH to run iptables, sysctl and other tools.
      environment: { ...environment, CNI_PATH: this.directories.join(':'), PATH: SEARCH_PATH },
      input: JSON.stringify(input),
      timeoutMs,
      signal,
    });
  }
}

async function isProgram(path: string): Promise<boolean> {
  try {
    await access(path, constants.X_OK);
    return (await stat(path)).isFile();
  } catch {
    return false;
  }
}

function refused(type: string, { exitStatus, signal, stderr, stdout }: CommandResult): MesoError {
  const error = tryParseJson(stdout);
  const { code, details = '', msg = '' } = isJsonObject(error) ? error : { msg: stdout };
  const output = [String(msg) || ERROR_CODE_MESSAGES[Number(code)], details, stderr]
    .map((part) =>
      String(part ?? '')
        .replaceAll(/[\s\p{Cc}]+/gu, ' ')
        .trim(),
    )
    .filter((part) => part !== '');
  const ended = exitStatus === undefined ? `was killed by ${signal}` : `failed with status ${exitStatus} and no output`;
  const message = output.length > 0 ? output.join(': ').slice(0, MAX_MESSAGE_CHARS) : `the process ${ended}`;
  return failed(type, message, { details: { isTransient: code === TRY_AGAIN } });
}

function failed(type: string, output: string, options: MesoErrorOptions = {}): MesoError {
  return new MesoError('LAUNCH_FAILED', `plugin ${type}: ${output}`, options);
}
