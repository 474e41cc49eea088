/** Evaluates and formats check results. */
import type { CheckFinding } from '../protocol.js';

export function isHealthy(finding: CheckFinding): boolean {
  switch (finding.kind) {
    case 'exited':
      return finding.exitCode === 0;
    case 'answered':
      return finding.statusCode >= 200 && finding.statusCode < 400;
    case 'connected':
      return finding.succeeded;
    default:
      return false;
  }
}

/** Formats a check result, for example `it answered 503`. */
export function describeFinding(finding: CheckFinding): string {
  switch (finding.kind) {
    case 'exited':
      return `its command exited with status ${finding.exitCode}${finding.said === undefined ? '' : `: ${finding.said}`}`;
    case 'answered':
      return `it answered ${finding.statusCode}`;
    case 'connected':
      return finding.succeeded ? 'it could be connected to' : `connecting failed: ${finding.why ?? 'refused'}`;
    default:
      return finding.message;
  }
}
