/** A restic repository in memory, behind the part of restic's command line that mesoctl uses. */
import { parseArgs } from 'node:util';
import { assertPresent } from '../../../../src/base/assert.js';
import { groupBy } from '../../../../src/base/group-by.js';
import { type Rows, rowsIn } from './rows.js';

export interface StoredSnapshot {
  readonly id: string;
  readonly time: string;
  readonly hostname: string;
  readonly tags: readonly string[];
  /** The name of the saved file without its extension. */
  readonly volume: string;
  readonly archive: Buffer;
  readonly rows: Rows;
}

const TEXT = { type: 'string' } as const;
const LIST = { type: 'string', multiple: true } as const;
const FLAG = { type: 'boolean' } as const;
const OPTIONS = {
  ...{ host: TEXT, time: TEXT, 'stdin-filename': TEXT, 'group-by': TEXT, 'keep-last': TEXT },
  ...{ tag: LIST, 'keep-tag': LIST, quiet: FLAG, stdin: FLAG, json: FLAG, 'no-lock': FLAG },
};

export class Repository {
  /** Oldest first. */
  snapshots: readonly StoredSnapshot[] = [];
  /** Includes the snapshots that have been removed. */
  readonly everSaved: StoredSnapshot[] = [];
  lastDumped: StoredSnapshot | undefined;

  /** Returns the output of a restic command. Throws for a command or flag that is not implemented. */
  run(args: readonly string[], input: Buffer): Buffer | string {
    const { positionals, values } = parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true });
    const [command, ...ids] = positionals;
    switch (command) {
      case 'snapshots':
        return JSON.stringify(this.snapshots.map(({ hostname, id, tags, time }) => ({ hostname, id, tags, time })));
      case 'backup': {
        const snapshot = {
          id: String(this.everSaved.length).padEnd(64, 'f'),
          time: `${values.time?.replace(' ', 'T')}Z`,
          hostname: values.host ?? '',
          tags: values.tag?.flatMap((list) => list.split(',')) ?? [],
          volume: values['stdin-filename']?.replace(/\.tar$/, '') ?? '',
          archive: input,
          rows: rowsIn(input),
        };
        this.everSaved.push(snapshot);
        this.snapshots = [...this.snapshots, snapshot];
        return '';
      }
      case 'dump':
        this.lastDumped = this.snapshots.find(({ id, volume }) => id === ids[0] && ids[1] === `/${volume}.tar`);
        return assertPresent(this.lastDumped, `restic has no ${ids.join(' ')}`).archive;
      case 'forget': {
        const keys = values['group-by'] ?? 'host,paths';
        const groups = groupBy(
          this.snapshots.filter((one) => hasTags(one, values.tag)),
          ({ hostname, volume }) => `${keys.includes('host') && hostname} ${keys.includes('paths') && volume}`,
        );
        const expired = [...groups.values()]
          .flatMap((group) => group.slice(0, -Number(values['keep-last'])))
          .filter((one) => !hasTags(one, values['keep-tag']));
        this.snapshots = this.snapshots.filter((one) => !ids.includes(one.id) && !expired.includes(one));
        return '';
      }
      case 'prune':
        return '';
      default:
        throw new Error(`the model does not implement "restic ${command}"`);
    }
  }
}

/** Whether the snapshot has all tags of any of the comma-separated lists. */
function hasTags({ tags }: StoredSnapshot, lists: readonly string[] = []): boolean {
  return lists.some((list) => list.split(',').every((tag) => tags.includes(tag)));
}
