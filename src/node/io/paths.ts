/** Chooses between the native and the portable I/O path, and provides the transport of a path for this thread. */
import { loadNativeModule, nativeModule } from './native/module.ts';
import { NativeTransport } from './native/transport.ts';
import { PortableTransport } from './portable/transport.ts';
import type { IoPath, Transport } from './transport.ts';

export interface ChosenPath {
  readonly path: IoPath;
  /** Why the native module is not used although it was wanted, or ''. */
  readonly reason: string;
}

/** Throws the loader's error if `wanted` is `native` and the module cannot be loaded. */
export function choosePath(wanted: IoPath | 'auto'): ChosenPath {
  if (wanted === 'portable') return { path: 'portable', reason: '' };
  const loaded = loadNativeModule();
  if (!(loaded instanceof Error)) return { path: 'native', reason: '' };
  if (wanted === 'native') throw loaded;
  return { path: 'portable', reason: loaded.message };
}

/**
 * Returns the free pages of the C heap to the kernel. TLS state and buffers below 1 MiB come from that heap, which by
 * itself shrinks only at its end. Node has no API for this, so it does nothing on the portable path.
 */
export function trimHeap(path: IoPath): void {
  if (path === 'native') nativeModule().binding.trimHeap();
}

/** `path` must be a result of {@link choosePath}, on any thread of the process. */
export function transportOf(path: IoPath): Transport {
  return path === 'native' ? new NativeTransport(nativeModule()) : new PortableTransport();
}

/** Like `Stream.hasPeerClosed`, for the `fd` of another thread's stream. Only native streams have one. */
export function hasPeerClosed(fd: number): boolean {
  return fd >= 0 && nativeModule().binding.hasPeerClosedDescriptor(fd) === 1;
}
