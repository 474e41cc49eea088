// A typical web server: it listens before it is ready, responds with a short delay, and exits on SIGTERM without
// finishing pending requests.
'use strict';
const { createServer } = require('node:http');

const WARM_UP_MS = 500;
const ANSWER_MS = 10;
const readyAt = performance.now() + WARM_UP_MS;

createServer((_request, response) => {
  const isReady = performance.now() >= readyAt;
  setTimeout(() => response.writeHead(isReady ? 200 : 503).end(process.env.RELEASE), ANSWER_MS);
}).listen(Number(process.env.PORT0), process.env.HOST);
