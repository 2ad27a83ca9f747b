/**
 * A member's volume, which can fill up, stall and lose power. It is an ext4 file system on a loop device, whose backing
 * file lies in a second ext4 file system. The page cache of that outer file system acts as the volatile write cache of
 * the device: only a flush request writes it out. Call one method at a time.
 */
import { mkdir, rm, statfs, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { run } from './run.ts';

const VOLUME_BYTES = 2 * 1024 ** 3;
const OUTER_BYTES = VOLUME_BYTES * 1.25;
/** A shell thaws the file system even if this process is killed. A frozen one would block its writers forever. */
const FREEZE = 'trap "" INT TERM HUP; fsfreeze -f "$1" && sleep "$2" && fsfreeze -u "$1"';

export class Disk {
  readonly #folder: string;
  readonly #outer: string;
  readonly #volume: string;
  readonly #powerOff: string;
  #fullUntilMs = -Infinity;

  /** @param powerOff the program in `go/poweroff` */
  constructor(folder: string, powerOff: string) {
    this.#folder = folder;
    this.#outer = join(folder, 'outer');
    this.#volume = join(folder, 'volume');
    this.#powerOff = powerOff;
  }

  /** An empty folder after {@link create}. */
  get data(): string {
    return join(this.#volume, 'data');
  }

  async create(): Promise<void> {
    await format(`${this.#outer}.img`, OUTER_BYTES, this.#outer);
    await format(join(this.#outer, 'volume.img'), VOLUME_BYTES, this.#volume);
    await mkdir(this.data);
    await run('sync', '--file-system', this.data);
  }

  /** Discards everything that was not flushed, in the page cache and in the device's cache. No file may be open. */
  async losePower(): Promise<void> {
    await run(this.#powerOff, this.#outer);
    await this.unmount();
    await mount(`${this.#outer}.img`, this.#outer);
    await mount(join(this.#outer, 'volume.img'), this.#volume);
  }

  /** Takes all free space except `leaveBytes`. */
  async fill(leaveBytes: number): Promise<void> {
    this.#fullUntilMs = Infinity;
    const { bavail, bsize } = await statfs(this.#volume);
    const bytes = Math.max(bsize, bavail * bsize - leaveBytes);
    // If the member has taken some of the space meanwhile, fallocate takes the rest and fails.
    await run('fallocate', '--length', `${bytes}`, this.#ballast).catch((error: Error) => {
      if (!error.message.includes('No space left')) throw error;
    });
  }

  /** Syncs the deletion, which a power loss would otherwise undo. */
  async free(): Promise<void> {
    await rm(this.#ballast);
    await run('sync', this.#volume);
    this.#fullUntilMs = performance.now();
  }

  /** @param timeMs a value of `performance.now()` */
  wasFullSince(timeMs: number): boolean {
    return this.#fullUntilMs >= timeMs;
  }

  /** The device completes no write for this time. */
  async stall(durationMs: number): Promise<void> {
    await run('sh', '-c', FREEZE, 'stall', this.#outer, `${durationMs / 1000}`);
  }

  async unmount(): Promise<void> {
    await unmount(this.#volume);
    await unmount(this.#outer);
  }

  async destroy(): Promise<void> {
    await this.unmount();
    await rm(this.#folder, { recursive: true });
  }

  get #ballast(): string {
    return join(this.#volume, 'ballast');
  }
}

async function format(image: string, bytes: number, path: string): Promise<void> {
  await mkdir(path, { recursive: true });
  await writeFile(image, '');
  await truncate(image, bytes);
  await run('mkfs.ext4', '-q', '-m', '0', '-N', '4096', '-J', 'size=16', image);
  await mount(image, path);
}

function mount(image: string, path: string): Promise<string> {
  return run('mount', '-o', 'loop', image, path);
}

/** The kernel releases a loop device's backing file a moment after the device's last use. */
function unmount(path: string): Promise<string> {
  const script =
    'for i in $(seq 300); do umount "$1" 2>/dev/null && exit; sleep 0.1; done; umount "$1"';
  return run('sh', '-c', script, 'unmount', path);
}
