// The files of test/containers that the sanitizers tier leaves out. It runs all others, so a new file is included.

const START_NO_CONTAINER = [
  ...['admin-socket', 'checkpoint-disk-full', 'daemon-mounts', 'fake-host', 'full-inodes', 'late-address'],
  ...['log-disk-full', 'logger-disk-full', 'master-disk-full', 'master-owner', 'sweep'],
  ...['docker-registry', 'fetcher', 'fetcher-user', 'gpu-start'],
  ...['network/bridge', 'network/debian-plugins', 'network/private-ports', 'network/scope-resets', 'network/scopes'],
];

/** These start their containers with the static supervisor of an earlier release. */
const TEST_EARLIER_RELEASES = ['deploy-during-upgrade', 'stored-images', 'network/upgrade'];

/** These test masters, schedulers, accounts or downloads. Their tasks use nothing of the supervisor that other files do not. */
const TEST_OTHER_PARTS = [
  ...['agent-contract', 'agent-limits', 'driver-writers', 'filling-disks', 'image-roots', 'job-secrets', 'key-owners'],
  ...[
    'known-frameworks',
    'lending',
    'moved-agent',
    'old-executors',
    'operator-drain',
    'registry-login',
    'relayed-agents',
  ],
  ...['role-bound-accounts', 'secured-agent', 'secured-cluster', 'single-gpus', 'slow-pull', 'volume-crashes'],
  ...['volume-identities', 'web-cluster', 'network/firewalls'],
];

export const EXCLUDED_FILES = [...START_NO_CONTAINER, ...TEST_EARLIER_RELEASES, ...TEST_OTHER_PARTS].map(
  (name) => `test/containers/${name}.test.ts`,
);
