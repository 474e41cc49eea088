/** Shortens command summaries and topic descriptions for compact command lists. */

/**
 * Shortens a summary to its first clause: `Run a whole cluster on this machine: for one ...` becomes `run a whole
 * cluster on this machine`.
 */
export function shortenSummary(summary: string): string {
  const clause = summary.split(/[:;,.](?:\s|$)/)[0] ?? '';
  return `${clause.charAt(0).toLowerCase()}${clause.slice(1)}`;
}

/** Strips the topic prefix and final period: `Tasks: what runs on agents.` becomes `what runs on agents`. */
export function shortenTopicDescription(description: string): string {
  return description.replace(/^[A-Z][\w -]*: /, '').replace(/\.$/, '');
}
