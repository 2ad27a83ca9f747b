/** Builds the console's page into static files for a checkout. `npm run build` overrides the folder. */
import { join } from 'node:path';
import { defineConfig } from 'vite';

export default defineConfig({
  root: join(import.meta.dirname, 'src/console/ui'),
  // The path of the page contains the access token, so all URLs must be relative.
  base: './',
  // The server replaces this text in each response.
  html: { cspNonce: 'CSP_NONCE' },
  logLevel: 'warn',
  build: {
    outDir: '../static',
    emptyOutDir: true,
    assetsInlineLimit: 0,
    license: { fileName: 'LICENSES.txt' },
    // A test limits the compressed size.
    chunkSizeWarningLimit: 1500,
    reportCompressedSize: false,
    rolldownOptions: {
      // The libraries' "use client" directives matter only for rendering on a server.
      onLog: (level, log, report) => {
        if (log.code !== 'MODULE_LEVEL_DIRECTIVE') report(level, log);
      },
    },
  },
});
