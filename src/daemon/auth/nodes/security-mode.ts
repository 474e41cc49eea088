/**
 * Chooses a daemon's security mode. A non-loopback address is secured unless --insecure is given. Contradictory flags
 * are rejected before anything is opened.
 */
import { MesoError } from '../../../base/error.js';
import { isIpAddress, isLoopback } from '../../../net/ip.js';
import type { SecurityMode } from '../../config/security-modes.js';
import { securityDirectory } from './key-files.js';

export interface SecurityModeInput {
  readonly daemon: 'master' | 'agent';
  /** The value of --security. */
  readonly requested: SecurityMode | undefined;
  readonly insecure: boolean;
  /** The addresses to listen on. */
  readonly ips: readonly string[];
  readonly workDir: string;
  /** True if the work directory holds the keys of a secured cluster. */
  readonly hasKeys: boolean;
  /** Name of the given flag, if any, that joins or creates a secured cluster. */
  readonly joinFlag: string | undefined;
}

/** Throws BAD_INPUT for contradictory flags, or ADDRESS_NOT_ALLOWED for a reachable address without authentication. */
export function chooseSecurityMode(input: SecurityModeInput): SecurityMode {
  const { requested, daemon, joinFlag, hasKeys, insecure, ips, workDir } = input;
  const name = ips.find((ip) => !isIpAddress(ip));
  if (name !== undefined)
    throw new MesoError('BAD_INPUT', `--ip must be an IP address, not '${name}'`, { suggestions: ['--ip 127.0.0.1'] });
  const reachable = ips.find((ip) => !isLoopback(ip));
  if (hasKeys || joinFlag !== undefined) {
    const what = hasKeys ? `${workDir} belongs to a secured cluster` : `${joinFlag} requires a secured cluster`;
    if (requested === 'off')
      throw new MesoError('BAD_INPUT', `${what}: remove --security off`, {
        suggestions: unsecureSuggestions(input),
      });
    if (insecure && requested === undefined)
      throw new MesoError('BAD_INPUT', `${what}: remove --insecure`, { suggestions: unsecureSuggestions(input) });
  }
  if (insecure && requested === 'required')
    throw new MesoError('BAD_INPUT', '--insecure conflicts with --security required: remove --insecure');
  if (hasKeys || joinFlag !== undefined) return requested ?? 'required';
  if (daemon === 'agent') return checkOpenAgent(input, reachable);
  if (requested !== undefined && requested !== 'off') return requested;
  if (reachable === undefined || insecure) return 'off';
  if (requested === 'off')
    throw unauthenticatedListenError(reachable, [
      `--ip ${reachable}   (without --security off, to secure the cluster)`,
    ]);
  return 'required';
}

/** Chooses the mode of an agent that has neither keys nor a join token. */
function checkOpenAgent({ requested, insecure }: SecurityModeInput, reachable: string | undefined): SecurityMode {
  const token = '--token mcj_...   (from a master: mesoctl token create --join agent)';
  if (requested !== undefined && requested !== 'off')
    throw new MesoError('BAD_INPUT', `--security ${requested}: this agent has not joined a secured cluster yet`, {
      suggestions: [token],
    });
  if (reachable === undefined || insecure) return 'off';
  throw unauthenticatedListenError(reachable, [token]);
}

function unauthenticatedListenError(ip: string, better: readonly string[]): MesoError {
  return new MesoError(
    'ADDRESS_NOT_ALLOWED',
    `listening on ${ip} without authentication would let anyone who can reach it run commands on this machine`,
    { details: { ip }, suggestions: [...better, '--ip 127.0.0.1', `--ip ${ip} --insecure   (on a network you trust)`] },
  );
}

function unsecureSuggestions({ hasKeys, workDir }: SecurityModeInput): readonly string[] {
  return hasKeys ? [`to disable security, first move ${securityDirectory(workDir)} aside on every node`] : [];
}
