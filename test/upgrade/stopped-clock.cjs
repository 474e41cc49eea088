// Stops the wall clock of a master and its services. Load it with `node --require`. Monotonic time is unaffected.
'use strict';
const { ChildProcess } = require('node:child_process');

const nowMs = Number(process.env.STOPPED_CLOCK_MS);
Date.now = () => nowMs;

// The services inherit neither the master's environment nor its Node flags.
const { spawn } = ChildProcess.prototype;
ChildProcess.prototype.spawn = function (options) {
  const added = [`NODE_OPTIONS=--require ${JSON.stringify(__filename)}`, `STOPPED_CLOCK_MS=${nowMs}`];
  return spawn.call(this, { ...options, envPairs: [...added, ...options.envPairs] });
};
