/**
 * Exports Node's HTTP server without importing `node:http`. An import also loads the `fetch` and `WebSocket` clients,
 * which cost each thread 0.1 s of CPU time at startup and memory that is never freed.
 */
export const { createServer } = process.getBuiltinModule('node:http');
