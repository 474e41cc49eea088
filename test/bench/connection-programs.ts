/** An echo server, and a client that alternates between two targets, for `node -e`. */
export const SERVER = `require('net').createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(80, () => console.log())`;
/** Prints the latencies of each target in µs. A reset leaves no TIME_WAIT entries that would slow later connections. */
export const CLIENT = `
  const [count, ...targets] = JSON.parse(process.argv[1]);
  const request = (target) => new Promise((resolve, reject) => {
    const started = performance.now();
    const socket = require('net').connect(target, () => socket.write('x')).on('error', reject).on('data', () => {
      resolve((performance.now() - started) * 1000);
      socket.resetAndDestroy();
    });
  });
  (async () => {
    const samples = [[], []];
    for (let i = 0; i < count * 1.2; i++) for (const at of i % 2 ? [0, 1] : [1, 0]) samples[at].push(await request(targets[at]));
    console.log(JSON.stringify(samples.map((all) => all.slice(-count))));
  })();`;
