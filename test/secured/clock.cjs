// Adjustable wall clock for the secured tier, loaded into every process and worker thread with `node --require`. It
// adds the offset in ms from the file named by SECURED_CLOCK, and makes the daemons' periodic checks run every second.
// Monotonic time is unaffected.
'use strict';
const { readFileSync } = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const promised = require('node:timers/promises');

const LONG_MS = 1_800_000;
/** The interval at which a master checks its own certificate. */
const KEYS_CHECK_MS = 60_000;
const SHORT_MS = 1_000;
const file = process.env.SECURED_CLOCK;
const wallClock = Date.now;
const every = globalThis.setInterval;
const pause = promised.setTimeout;
let aheadMs = 0;

function read() {
  // The file is empty while it is being written.
  aheadMs = Number(readFileSync(file, 'utf8')) || aheadMs;
}

if (file !== undefined) {
  read();
  const timer = every(read, 100).unref();
  // A process that deletes the file calls this first.
  exports.stopReading = () => clearInterval(timer);
  Date.now = () => wallClock() + aheadMs;
  // Only masters check certificates with setInterval. Agents use it to check for old images.
  if (process.argv.includes('master'))
    globalThis.setInterval = (run, ms, ...rest) =>
      every(run, ms >= LONG_MS || ms === KEYS_CHECK_MS ? SHORT_MS : ms, ...rest);
  promised.setTimeout = (ms, ...rest) => pause(ms >= LONG_MS ? SHORT_MS : ms, ...rest);
  syncBuiltinESMExports();
}
