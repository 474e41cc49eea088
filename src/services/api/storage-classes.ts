/** Schemas of the storage classes in `/mesoctl/v2`. Commands import only the types. */
import { z } from 'zod';
import { STORAGE_CLASS_NAME } from '../../wire/network-volumes.js';
import { stringMap } from '../spec/schemas/schema.js';
import { warnings } from './changes.js';
import { count, listOf, pageOf, text, time } from './resources.js';

const failover = z
  .enum(['manual', 'auto'])
  .describe('Whether the volumes of an unreachable agent move without an operator. `auto` needs a test that fences.');
const megabytes = (description: string) => z.number().describe(`${description}, in MB.`);

export const storageClassResource = z
  .object({
    name: text('The name by which the key `class` of a volume selects it.'),
    plugin: text('The type of the CSI plugin.'),
    parameters: z
      .record(z.string(), z.string())
      .optional()
      .describe('What the plugin gets for each new volume. Only administrators see it.'),
    fs: text('The file system of new volumes.'),
    failover,
    test: z
      .object({
        time: time('When the test ended.'),
        fences: z.boolean().describe('Whether the storage cut off a machine that was still writing.'),
      })
      .meta({ id: 'StorageTest', description: 'The last test of the current plugin, parameters and file system.' })
      .optional(),
    volumes: count('The number of its volumes in the roles that the caller may see.'),
    size_mb: megabytes('The total size of those volumes'),
    teams: listOf(
      z
        .object({
          name: text('The name of the team.'),
          used_mb: megabytes('The size of its volumes, and of those that its definitions still ask for'),
          limit_mb: megabytes('Its limit, absent if it may no longer use the class').optional(),
        })
        .meta({ id: 'TeamStorage', description: "A team's use of a storage class." }),
      'The teams that use or may use it, as far as the caller may see them.',
    ),
  })
  .meta({ id: 'StorageClass', description: 'A kind of network storage.' });

export const storageClassPage = pageOf(storageClassResource, 'StorageClass', 'storage classes');

const name = z
  .string()
  .regex(STORAGE_CLASS_NAME, 'must be up to 63 letters, digits, ".", "_" and "-", and start with a letter or digit');

export const storageClassRequest = z.strictObject({
  name: name.describe('The name of the class.'),
  plugin: name.optional().describe('The type of the CSI plugin. A new class needs it.'),
  parameters: stringMap.optional().describe('The parameters to add or replace. A class may have 4 KiB of them.'),
  remove_parameters: z.array(z.string()).optional().describe('The names of the parameters to remove.'),
  fs: z
    .string()
    .regex(/^[a-z][a-z0-9]{0,15}$/, 'must be the name of a file system, such as xfs or ext4')
    .optional()
    .describe('The file system of new volumes. A new class defaults to `xfs`.'),
  failover: failover.optional(),
});

export const storageClassResponse = z
  .object({ storage_class: storageClassResource, warnings })
  .meta({ id: 'StorageClassResponse', description: 'The class that a request stored or deleted.' });

export type StorageClassResource = z.infer<typeof storageClassResource>;
export type StorageClassRequest = z.output<typeof storageClassRequest>;
export type StorageClassResponse = z.infer<typeof storageClassResponse>;
