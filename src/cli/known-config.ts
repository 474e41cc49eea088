/** Gives oclif the plugins and commands that are known at build time, so that it skips discovery at startup. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commands as helpCommands } from '@oclif/plugin-help';
import { readProductVersion } from '../base/system/product-version.js';
import { type Command, type Interfaces, Plugin } from './oclif.js';

/** Loads a compiled module by its path relative to dist/ and returns its exports. */
export type CompiledModuleLoader = (path: string) => unknown;
type Find = (id: string) => Command.Class;

const MAX_COMMAND_WORDS = 3;

class KnownPlugin extends Plugin {
  readonly #find: Find;

  constructor(root: string, pjson: Interfaces.PJSON, commands: Readonly<Record<string, Command.Cached>>, find: Find) {
    super({ root, pjson });
    this.#find = find;
    const { name, version } = pjson;
    Object.assign(this, { root, pjson, name, alias: name, version, type: 'core', valid: true, hasManifest: true });
    this.hooks = Object.fromEntries(
      Object.entries(pjson.oclif.hooks ?? {}).map(([event, target]) => [event, [{ target, identifier: 'default' }]]),
    ) as Plugin['hooks'];
    this.commandIDs = Object.keys(commands).sort();
    this.commands = Object.values(commands)
      .map((command) => ({ ...command, load: () => this.findCommand(command.id) }))
      .sort((left, right) => (left.id < right.id ? -1 : 1));
  }

  override findCommand(id: string): Promise<Command.Class> {
    return Promise.resolve(Object.assign(this.#find(id), { id, plugin: this }));
  }
}

/** Returns oclif's load options for running `argv`. `root` is the directory of package.json. */
export function buildOclifLoadOptions(
  root: string,
  load: CompiledModuleLoader,
  argv: readonly string[],
): Interfaces.LoadOptions {
  const read = (name: string) => JSON.parse(readFileSync(join(root, name), 'utf8'));
  const pjson: Interfaces.PJSON = read('package.json');
  const find: Find = (id) => (load(fileOf(id)) as { readonly default: Command.Class }).default;
  // Only help and suggestions need all commands, and loading the manifest takes a tenth of a short command's time.
  const id = argv.includes('--help') || argv.includes('-h') ? undefined : findCommandId(root, argv);
  const commands =
    id === undefined ? (read('oclif.manifest.json') as Interfaces.Manifest).commands : describeCommand(id, find(id));
  const plugins = [new KnownPlugin(root, pjson, commands, find), helpPlugin(root)];
  return {
    root,
    pjson,
    version: readProductVersion(),
    plugins: new Map(plugins.map((plugin) => [plugin.name, plugin])),
  };
}

function fileOf(id: string): string {
  return `commands/${id.replaceAll(':', '/')}.cjs`;
}

/** Returns the id of the command that the first words of `argv` name, if any. No command is a prefix of another. */
export function findCommandId(root: string, argv: readonly string[]): string | undefined {
  const words: string[] = [];
  for (const word of argv.slice(0, MAX_COMMAND_WORDS)) {
    if (!/^[a-z]+$/.test(word)) return undefined;
    words.push(word);
    const id = words.join(':');
    if (existsSync(join(root, 'dist', fileOf(id)))) return id;
  }
  return undefined;
}

/** Returns a manifest's `commands` with only this command. */
function describeCommand(id: string, command: Command.Class): Record<string, Command.Cached> {
  const { args, description, strict, usage } = command;
  const flags = Object.fromEntries(
    Object.entries({ ...command.baseFlags, ...command.flags }).map(([name, flag]) => [name, { ...flag, name }]),
  );
  const names = { id, aliases: [], hiddenAliases: [], hidden: false };
  return { [id]: { ...names, args, description, flags, strict, usage } };
}

function helpPlugin(root: string): KnownPlugin {
  const { help } = helpCommands;
  const pjson = { name: '@oclif/plugin-help', version: '', oclif: {} } as Interfaces.PJSON;
  return new KnownPlugin(root, pjson, describeCommand('help', help), () => help);
}
