/** Describes a lost ingress in the same words for problems, routes and verdicts. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import type { KnownIngress, LostIngress } from '../../records/routes.js';

const TEXTS = {
  stopped: [
    'has stopped, or cannot connect since its restart',
    'Start the ingress again. If it is running, read its log: it may need a new token.',
  ],
  silent: ['has stopped or cannot connect', 'Check the machine, the network and the log of the ingress.'],
  'proxy-down': ['is running, but its proxy does not respond', 'Read the log of the ingress, and restart it.'],
  rejected: [
    'is disconnected, because its credential was rejected',
    'Give the ingress a new token. Until then, it serves its last known routes.',
  ],
} as const;

export function describeIngressLoss({ loss, name }: LostIngress) {
  const [state, remedy] = TEXTS[loss.cause];
  const text = `${remedy} If it was retired, run "${sh`mesoctl ingress forget ${name}`}".`;
  return { cause: `ingress ${name} ${state}`, advice: { text, commands: ['mesoctl route list'] } };
}

/** Explains why a deployment keeps the instances that the ingress knows. */
export function describeIngressBlocker(ingress: KnownIngress) {
  const { loss, name } = ingress;
  const { advice, cause } = loss
    ? describeIngressLoss({ ...ingress, loss })
    : {
        cause: `ingress ${name} has not acknowledged the current routes`,
        advice: { text: TEXTS.silent[1], commands: ['mesoctl route list'] },
      };
  return {
    code: 'awaiting-dependency',
    cause: `${cause}, so the instances that it knows keep running`,
    advice: { ...advice, text: `${advice.text} To stop the instances anyway, repeat the change with --force.` },
  } as const;
}
