/** Encodes a frame of Docker's multiplexed output. Stream 1 is stdout, 2 is stderr, and 3 is an error of the daemon. */
export function encodeDockerFrame(stream: number, text: string): Buffer {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(Buffer.byteLength(text), 4);
  return Buffer.concat([header, Buffer.from(text)]);
}
