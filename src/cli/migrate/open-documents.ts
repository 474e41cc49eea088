/** Opens the source for `migrate check`: running masters or their saved documents. */
import { existsSync } from 'node:fs';
import { MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { parseAddresses } from '../../net/address.js';
import { LiveDocuments } from './live-documents.js';
import { type OldDocuments, savingCommand } from './old-documents.js';
import { SavedDocuments } from './saved-documents.js';

/** `place` is a list of master addresses, a directory of documents, or a saved `/state` file. Throws BAD_INPUT. */
export function openDocuments(place: string, timeoutMs: number): OldDocuments {
  if (existsSync(place)) return new SavedDocuments(place);
  // Do not quote the argument in the error, because it may contain a password.
  if (place.includes('@')) throw cannotAsk('mesoctl has no way to say who asks', '-u USER ');
  if (place.startsWith('https:')) throw cannotAsk('mesoctl asks by plain HTTP alone', '');
  const masters = parseAddresses(place);
  if (!isRejection(masters)) return new LiveDocuments(masters, timeoutMs);
  throw new MesoError('BAD_INPUT', `${masters.message}. There is no such file or directory either`, {
    suggestions: ['mesoctl migrate check http://old-master:5050'],
  });
}

function cannotAsk(why: string, curlFlags: string): MesoError {
  return new MesoError('BAD_INPUT', `${why}: save what the master says, and check that`, {
    suggestions: [savingCommand(curlFlags)],
  });
}
