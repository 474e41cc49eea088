/** Converts checkpoint file failures into errors with suggested fixes. */
import { dirname } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isDiskFull } from '../../../base/system/disk-full.js';

/** Wraps anything thrown while opening, reading or writing `file` in a MesoError. */
export function toCheckpointError(file: string, error: unknown): MesoError {
  if (error instanceof MesoError && error.code === 'WORK_DIR_CORRUPT')
    return corruptCheckpointError(file, error.message, error);
  if (error instanceof MesoError) return error;
  const code = (error as { readonly code?: unknown }).code;
  const text = typeof code === 'string' ? code : '';
  if (/^SQLITE_(CORRUPT|NOTADB)/.test(text)) return corruptCheckpointError(file, getErrorMessage(error), error);
  if (/^(SQLITE_(CANTOPEN|PERM|READONLY)|EACCES|EPERM|EROFS)/.test(text))
    return new MesoError('NOT_ALLOWED', `cannot write checkpoint ${file}: the current user has no write access`, {
      cause: error,
      suggestions: ['run the agent as the owner of its work directory, or choose another --work-dir'],
    });
  if (isDiskFull(dirname(file), error))
    return new MesoError('DISK', `cannot write checkpoint ${file}: disk full`, {
      cause: error,
      details: { file, code: text },
      suggestions: ['free disk space and restart the agent; its tasks keep running in the meantime'],
    });
  return new MesoError('DISK', `cannot access checkpoint ${file}: ${getErrorMessage(error)}`, {
    cause: error,
    details: { file, code: text },
  });
}

export function corruptCheckpointError(file: string, what: string, cause?: unknown): MesoError {
  return new MesoError('WORK_DIR_CORRUPT', `checkpoint ${file} is corrupt: ${what}`, {
    cause,
    details: { file },
    suggestions: [
      `restore ${file} from a backup`,
      `or remove ${file}* to register as a new agent, which kills all running tasks; the data of persistent volumes stays in volumes/, and must be imported again`,
    ],
  });
}
