/**
 * Provides a small file system for a member's data, as an image mounted on a loop device. If root or loop devices are
 * unavailable, {@link whyNoSmallDisks} returns the reason.
 */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  fsyncSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MIB = 1024 * 1024;
const CHUNK = new Uint8Array(MIB);

export class SmallDisk {
  readonly path: string;
  readonly #image: string;
  /** The file system that holds the image, if the device can stall. */
  readonly #outer: SmallDisk | null;

  /** Mounts a new ext4 file system of about `bytes` at `path`. Throws on failure. */
  constructor(path: string, bytes: number, { canStall = false } = {}) {
    this.path = path;
    this.#outer = canStall ? new SmallDisk(`${path}.outer`, 2 * bytes) : null;
    this.#image = this.#outer === null ? `${path}.img` : join(this.#outer.path, 'image');
    mkdirSync(path, { recursive: true });
    writeFileSync(this.#image, '');
    truncateSync(this.#image, bytes);
    execFileSync('mkfs.ext4', ['-q', '-m', '0', this.#image]);
    execFileSync('mount', ['-o', 'loop', this.#image, path]);
    rmSync(join(path, 'lost+found'), { recursive: true, force: true });
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.path);
    return bavail * bsize;
  }

  /** Grows a ballast file until only `leaveBytes` are free. */
  fill(leaveBytes: number): void {
    const file = openSync(join(this.path, 'ballast'), 'a');
    try {
      for (;;) {
        const more = Math.min(MIB, this.freeBytes - leaveBytes);
        if (more < 4096) break;
        writeSync(file, CHUNK, 0, more);
        fsyncSync(file);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    } finally {
      closeSync(file);
    }
  }

  /** Frees the space that {@link fill} used. */
  free(): void {
    rmSync(join(this.path, 'ballast'), { force: true });
  }

  /** The device accepts writes but completes none, until the returned function is called. */
  stall(): () => void {
    const outer = this.#outer?.path;
    if (outer === undefined) throw new Error('this disk cannot stall');
    execFileSync('fsfreeze', ['--freeze', outer]);
    return () => void execFileSync('fsfreeze', ['--unfreeze', outer]);
  }

  unmount(): void {
    execFileSync('umount', ['-l', this.path]);
    rmSync(this.#image, { force: true });
    this.#outer?.unmount();
  }
}

/** Returns the reason why small disks cannot be mounted on this machine, or null if they can. */
export function whyNoSmallDisks(): string | null {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-mount-'));
  try {
    new SmallDisk(join(directory, 'disk'), 8 * MIB).unmount();
    return null;
  } catch (error) {
    return (error as Error).message.split('\n')[0];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
