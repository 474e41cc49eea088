/** Reads the plugin files of --csi-plugin-config-dir, which have the JSON format of Mesos' `CSIPluginInfo`. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { isAbsolute, join, resolve } from 'node:path';
import { findErrno, getErrorMessage } from '../base/error.js';
import { fieldsOf, isJsonObject } from '../base/json-object.js';
import { parseSocketEndpointOrPath } from '../net/socket-endpoint.js';

interface CsiPluginFile {
  /** The name by which volumes select the plugin. It is a single path component. */
  readonly type: string;
  readonly file: string;
  readonly secretsFile?: string | undefined;
}

/** A plugin's controller service, which the built-in scheduler calls. */
export interface CsiController extends CsiPluginFile {
  readonly controllerSocket: string;
}

/** A plugin's node service, which the agent calls. */
export interface CsiPlugin extends CsiPluginFile {
  /** The Unix socket of the node service. */
  readonly nodeSocket: string;
  /** The directory below which the plugin mounts volumes. Undefined selects one in the work directory. */
  readonly targetPathRoot?: string | undefined;
  /** Whether the plugin expects its caller to create the target path, contrary to the specification. */
  readonly targetPathExists: boolean;
}

export interface CsiPluginConfigError {
  readonly path: string;
  /** The cause and the fix. */
  readonly message: string;
}

export interface CsiPluginConfig {
  /** The valid plugins that have a node service, by type. */
  readonly plugins: ReadonlyMap<string, CsiPlugin>;
  readonly errors: readonly CsiPluginConfigError[];
}

interface CsiPluginDirectory extends CsiPluginConfig {
  /** The valid plugins that have a controller service, by type. */
  readonly controllers: ReadonlyMap<string, CsiController>;
}

const KEYS = ['type', 'name', 'endpoints', 'target_path_root', 'target_path_exists', 'secrets_file'];
const SERVICES: readonly unknown[] = ['NODE_SERVICE', 'CONTROLLER_SERVICE'];
const TYPE_PATTERN = /^[A-Za-z0-9][\w.-]{0,62}$/;

/** Reads every file in the directory, except hidden ones. Never rejects: an invalid file does not affect the others. */
export async function readCsiPluginConfig(directory: string): Promise<CsiPluginDirectory> {
  const plugins = new Map<string, CsiPlugin>();
  const controllers = new Map<string, CsiController>();
  const errors: CsiPluginConfigError[] = [];
  const names = await readdir(directory).catch((error: unknown) => {
    const message = `cannot list the directory (${findErrno(error)}). Create it, or correct --csi-plugin-config-dir`;
    errors.push({ path: directory, message });
    return [];
  });
  for (const name of names.filter((one) => !one.startsWith('.')).sort()) {
    const path = resolve(join(directory, name));
    try {
      if (!(await stat(path)).isFile()) continue;
      const { controller, node } = parsePlugin(path, await readJsonObject(path));
      // Each service may have its own file, so that only the controller gets the provider's credentials.
      const first = (node && plugins.get(node.type)) ?? (controller && controllers.get(controller.type));
      if (first !== undefined) throw new Error(`${first.file} already defines ${first.type}. Remove one of the files`);
      if (node !== undefined) plugins.set(node.type, node);
      if (controller !== undefined) controllers.set(controller.type, controller);
    } catch (error) {
      errors.push({ path, message: getErrorMessage(error) });
    }
  }
  return { plugins, controllers, errors };
}

/** Reads the plugin's `secrets_file`. An error never quotes the file's contents. */
export async function readCsiSecrets({ secretsFile }: CsiPluginFile): Promise<Readonly<Record<string, string>>> {
  if (secretsFile === undefined) return {};
  try {
    const secrets = await readJsonObject(secretsFile);
    if (Object.values(secrets).every((value) => typeof value === 'string')) return secrets as Record<string, string>;
    throw new Error('a value is not a string. Put every value in double quotes');
  } catch (error) {
    throw new Error(`invalid secrets_file ${secretsFile}: ${getErrorMessage(error)}`);
  }
}

async function readJsonObject(path: string): Promise<Readonly<Record<string, unknown>>> {
  const text = await readFile(path, 'utf8').catch((error: unknown) => {
    throw new Error(`cannot read the file (${findErrno(error)}). Check its path and permissions`);
  });
  try {
    const parsed: unknown = JSON.parse(text);
    if (isJsonObject(parsed)) return parsed;
  } catch {
    // The parser's message quotes the text, which may be secret.
  }
  throw new Error('the file is not a JSON object. Correct its syntax');
}

function parsePlugin(
  file: string,
  fields: Readonly<Record<string, unknown>>,
): { readonly node: CsiPlugin | undefined; readonly controller: CsiController | undefined } {
  const { containers = [], ...own } = fields;
  const { endpoints, target_path_exists: targetPathExists = false, type } = own;
  if (!Array.isArray(containers) || containers.length > 0)
    throw new Error(
      '"containers" is not supported, because mesoctl does not run plugins. Run the plugin as a system service, and list its socket in "endpoints"',
    );
  const unknown = Object.keys(own).find((key) => !KEYS.includes(key));
  if (unknown !== undefined) throw new Error(`unknown key ${JSON.stringify(unknown)}. Use only ${KEYS.join(', ')}`);
  if (typeof type !== 'string' || !TYPE_PATTERN.test(type))
    throw new Error('"type" must be the name of the plugin: up to 63 letters, digits, dots, dashes and underscores');
  if (typeof targetPathExists !== 'boolean') throw new Error('"target_path_exists" must be true or false');
  if (!Array.isArray(endpoints) || endpoints.length === 0)
    throw new Error(
      '"endpoints" must be a list such as [{"csi_service": "NODE_SERVICE", "endpoint": "/run/csi.sock"}]',
    );
  const [targetPathRoot, secretsFile] = ['target_path_root', 'secrets_file'].map((key) => {
    const path = own[key];
    if (path === undefined || (typeof path === 'string' && isAbsolute(path))) return path;
    throw new Error(`"${key}" must be an absolute path`);
  });
  const sockets = new Map(endpoints.map(parseEndpoint));
  const nodeSocket = sockets.get('NODE_SERVICE');
  const controllerSocket = sockets.get('CONTROLLER_SERVICE');
  const common = { type, file, secretsFile };
  return {
    node: nodeSocket === undefined ? undefined : { ...common, nodeSocket, targetPathRoot, targetPathExists },
    controller: controllerSocket === undefined ? undefined : { ...common, controllerSocket },
  };
}

function parseEndpoint(entry: unknown): [service: unknown, socket: string] {
  const { csi_service: service, endpoint } = fieldsOf(entry);
  if (!SERVICES.includes(service)) throw new Error(`"csi_service" must be ${SERVICES.join(' or ')}`);
  const parsed = typeof endpoint === 'string' ? parseSocketEndpointOrPath(endpoint) : undefined;
  if (parsed === undefined || !('socket' in parsed))
    throw new Error('"endpoint" must be a Unix socket, written as /PATH or unix:///PATH');
  return [service, parsed.socket];
}
