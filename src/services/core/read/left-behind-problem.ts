/** The problem of a volume that has the only record of some writes. Pure. */

import { sh } from '../../../base/text/shell-word.js';
import { describeLastWrite } from '../../api/messages/copy-messages.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import type { LeftBehindVolume } from '../model/view.js';

const code = 'writes-left-behind';

export function toLeftBehindProblem({ copy, name, writtenAt }: LeftBehindVolume): ServiceProblem {
  const { agentId, host, launchedAt } = copy.place;
  const isAway = copy.obstacle === 'away' || copy.obstacle === 'absent';
  return {
    kind: 'volume',
    id: `/${name}`,
    code,
    severity: SEVERITIES[code],
    summary: `on ${host} may have the only record of some writes`,
    cause: `its service continued on other data, and this copy was ${describeLastWrite(writtenAt)}`,
    since: writtenAt ?? launchedAt,
    agentId,
    advice: {
      text: `Export the copy${isAway ? ` once ${host} is back` : ''}, and take the missing writes from the archive. If you do not need them, run "${sh`mesoctl volume dismiss ${name}`}" or delete the copy.`,
      commands: [sh`mesoctl volume export ${name} FILE`],
    },
  };
}
