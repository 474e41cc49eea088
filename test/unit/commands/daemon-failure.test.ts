/** Tests the exit status that a service manager sees when a daemon cannot start. */
import { describe, expect, it } from 'vitest';
import { MesoError, type MesoErrorCode } from '../../../src/base/error.js';
import { withDaemonExitStatus } from '../../../src/cli/cluster/daemon/daemon-failure.js';
import { toFailureReport } from '../../../src/cli/shared/errors/failure.js';

describe('exit status of a daemon', () => {
  it.each<[MesoErrorCode, number]>([
    ['ISOLATION_MISSING', 78],
    ['SUPERVISOR_MISSING', 78],
    ['SQLITE_MISSING', 78],
    ['NOT_LINUX', 78],
    ['WORK_DIR_NEWER', 78],
    ['WORK_DIR_CORRUPT', 78],
    ['PORT_IN_USE', 1],
    ['WORK_DIR_LOCKED', 1],
    ['BAD_INPUT', 2],
  ])('for %s is %d', async (code, status) => {
    const error = new MesoError(code, 'no', { suggestions: ['this'], details: { a: 1 } });
    const thrown: unknown = await withDaemonExitStatus(() => Promise.reject(error)).catch((reason: unknown) => reason);
    expect(toFailureReport(thrown)).toMatchObject({ code, message: 'no', exitStatus: status, suggestions: ['this'] });
  });
});
