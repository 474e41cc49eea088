/** The operations and situations that a long run of the model must contain. A command counts only if it is accepted. */
export const REQUIRED_COVERAGE: readonly string[] = [
  ...['power cut', 'partition', 'hidden machine', 'agent crash', 'unreachable agent', 'heal'],
  ...['takeover', 'crash before accept', 'crash before kill', 'crash before scopes-changed'],
  ...['task crash', 'sick member', 'switchover'],
  ...['project deploy', 'project restart', 'project rollback', 'project abort', 'project stop', 'project start'],
  ...['app restart', 'app rollback', 'app scale', 'correction', 'update of the leader'],
  ...['stop of a surplus member', 'stop of a member that was never ready'],
  ...['finished drain', 'failed drain', 'cancelled drain', 'drain --now', 'two drains', 'drain beside a release'],
  ...['drain of two members', 'drain of the leader'],
  ...['agent gone', 'volume delete', 'start after a deletion'],
  ...['volume import', 'volume restore', 'rebuild', 'start on a copy'],
  'snapshot restore',
  ...['two members pass', 'the name leaves a silent holder', 'the name stays with a silent holder'],
  ...['the name stays with a stopping holder', 'the name stays with an unreachable holder'],
  'the name stays with a stored holder',
];
