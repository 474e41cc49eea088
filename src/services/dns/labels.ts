/** Parts of names, made as mesos-dns makes them. Pure. */
import { createHash } from 'node:crypto';

export const MAX_LABEL = 63;
const ZBASE32 = 'ybndrfg8ejkmcpqxot1uwisza345h769';
const HASH_LETTERS = 5;

/** Of "Web.shop_1" "web-shop-1". Dashes at the place where it is cut give way to what follows them. */
export function labelOf(text: string, most = MAX_LABEL): string {
  const letters = text
    .replaceAll(/[._]/g, '-')
    .replaceAll(/[^a-zA-Z0-9-]/g, '')
    .toLowerCase()
    .replace(/^-+/, '');
  const head = letters.slice(0, most).replace(/-+$/, '');
  const tail = letters.slice(most).replace(/^-+/, '');
  return `${head}${tail.slice(0, most - head.length)}`.replace(/-+$/, '');
}

/** "4dfjd-s9": tells the tasks of one name apart, by a hash of the task's id and the end of its agent's. */
export function markOf(taskId: string, agentId: string): string {
  const bits = createHash('sha1').update(taskId).digest().readUInt32BE(0);
  const letters = Array.from({ length: HASH_LETTERS }, (_, i) => ZBASE32[(bits >>> (27 - 5 * i)) & 31]);
  return `${letters.join('')}-${labelOf(agentId.slice(agentId.lastIndexOf('-') + 1))}`;
}
