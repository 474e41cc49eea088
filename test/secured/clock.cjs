// The clock on the wall of the secured tier, which every process of it loads (node --require, worker threads included): as many milliseconds
// ahead as the file SECURED_CLOCK says. What a daemon looks after once an hour it looks after once a second. Time that is measured goes on as it is.
'use strict';
const { readFileSync } = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const promised = require('node:timers/promises');

const LONG_MS = 1_800_000;
const SHORT_MS = 1_000;
const file = process.env.SECURED_CLOCK;
const wallClock = Date.now;
const every = globalThis.setInterval;
const pause = promised.setTimeout;
let aheadMs = 0;

function read() {
  // Empty while it is written.
  aheadMs = Number(readFileSync(file, 'utf8')) || aheadMs;
}

if (file !== undefined) {
  read();
  const timer = every(read, 100).unref();
  // A process that deletes the file calls this first.
  exports.stopReading = () => clearInterval(timer);
  Date.now = () => wallClock() + aheadMs;
  // Masters look at their certificates like this, agents at old images.
  if (process.argv.includes('master'))
    globalThis.setInterval = (run, ms, ...rest) => every(run, ms >= LONG_MS ? SHORT_MS : ms, ...rest);
  promised.setTimeout = (ms, ...rest) => pause(ms >= LONG_MS ? SHORT_MS : ms, ...rest);
  syncBuiltinESMExports();
}
