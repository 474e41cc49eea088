/**
 * The launch timeout of apps and jobs: how long a task may take to start without any status update. An agent sends updates while it downloads a
 * task's image or files, so a slow download does not time out and a stalled one does.
 */

/** The default of Marathon's --task_launch_timeout. */
export const DEFAULT_LAUNCH_TIMEOUT_MS = 300_000;
