/** Run ids: "report.20260102T030400Z" for a scheduled run, with a random suffix for a manual one. */
import type { Random } from '../../base/random.js';

const LETTERS = 'abcdefghijklmnopqrstuvwxyz0123456789';
const WORD_LENGTH = 6;

export function scheduledRunId(jobId: string, at: number): string {
  return `${jobId}.${new Date(at).toISOString().slice(0, 19).replaceAll(/[-:]/g, '')}Z`;
}

/** Extracts the job id from a run id. */
export function jobIdFromRunId(runId: string): string {
  return runId.slice(0, Math.max(0, runId.lastIndexOf('.')));
}

export function manualRunId(jobId: string, at: number, random: Random): string {
  const word = Array.from({ length: WORD_LENGTH }, () => LETTERS[Math.floor(random.next() * LETTERS.length)]);
  return `${scheduledRunId(jobId, at)}-${word.join('')}`;
}

/** Returns the id of an array index or gang rank, such as "render.20260102T030400Z_17". */
export function formatMemberId(runId: string, index: number): string {
  return `${runId}_${index}`;
}

/** Splits the id of a member. The id of a run is returned without an index. */
export function splitMemberId(id: string): { readonly runId: string; readonly index?: number } {
  const at = id.lastIndexOf('_');
  return at > id.lastIndexOf('.') ? { runId: id.slice(0, at), index: Number(id.slice(at + 1)) } : { runId: id };
}

export function isMemberTaskId(taskId: string): boolean {
  return /_\d+\.\d+$/.test(taskId);
}

/** Returns the id of the single run or the member that a job's task belongs to. */
export function unitIdFromTaskId(taskId: string): string {
  return taskId.slice(0, taskId.lastIndexOf('.'));
}

/** Returns the number of a task among those of its run or member, starting at 1. */
export function taskNumberOf(taskId: string): number {
  return Number(taskId.slice(taskId.lastIndexOf('.') + 1));
}

/**
 * Extracts the run id from a task id such as "report.20260102T030405Z.2". Undefined if the task does not belong to a
 * job.
 */
export function runIdFromTaskId(taskId: string): string | undefined {
  return /^(.+\.\d{8}T\d{6}Z(?:-[a-z0-9]+)?)(?:_\d+)?\.\d+$/.exec(taskId)?.[1];
}
