/**
 * Returns the free pages of the C heap to the kernel.
 *
 * TLS state and buffers below 1 MiB come from glibc's heap, which shrinks only at its end. After hundreds of
 * connections have closed, about 100 MiB of it are free but resident. Only `malloc_trim` releases such pages.
 *
 * Node has no binding for `malloc_trim`, and Holdfast has no native module. SQLite's extension loader, which is part of
 * Node, calls a named function of a shared library, so it serves as the binding. The loader passes a pointer, which
 * `malloc_trim` reads as `pad`, the number of bytes to keep free at the end of the heap. That huge value is harmless:
 * free pages inside the heap are still released, and glibc shrinks the end by itself (MALLOC_TRIM_THRESHOLD_).
 */

/** The part of `DatabaseSync` that is used. Node's type declarations omit the entry point. */
interface ExtensionLoader {
  loadExtension(path: string, entryPoint: string): void;
}

/** Takes about 10 ms for each 100 MiB that it releases. Does nothing without glibc. */
export function mallocTrim(): void {
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const database = new DatabaseSync(':memory:', { allowExtension: true });
  const loader: ExtensionLoader = database;
  try {
    loader.loadExtension('libc.so.6', 'malloc_trim');
  } catch {
    // malloc_trim returns 1 if it has released memory, which SQLite reports as an error
  } finally {
    database.close();
  }
}
