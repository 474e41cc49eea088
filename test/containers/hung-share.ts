/** A FUSE mount without a server, which blocks every access as NFS does while its server is down. */

/** Only the agent's mount namespace has the mount, and it ends when the agent's copy of the descriptor is closed. */
const MOUNT =
  'exec 9<>/dev/fuse && mount -n -i -c -t fuse -o fd=9,rootmode=40755,user_id=0,group_id=0,allow_other share "$0" && exec "$@"';

/** Returns the launcher of an agent that has such a mount on `directory`. */
export function withHungShare(directory: string): readonly string[] {
  return ['unshare', '--mount', 'sh', '-c', MOUNT, directory];
}
