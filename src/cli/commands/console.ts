/** `holdfast console`: serves the web console for clusters on Kubernetes until interrupted. */
import { KUBE_OPTIONS, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import { readPort } from '#cli/port-flag.ts';
import { type Subcommand, UsageError } from '#cli/subcommand.ts';
import { untilInterrupted } from '#cli/terminal.ts';

export const webConsole: Subcommand = {
  group: 'inspect',
  summary: 'Serve the web console',
  synopsis: 'console [--port N]',
  description: [
    'Serve the web console on 127.0.0.1 until you press Ctrl-C, and print its URL. The console uses your kubeconfig and has your permissions, so keep the URL private. For local clusters, use `local --console`.',
  ],
  examples: ['console', 'console -n shop --port 8080'],
  options: {
    ...KUBE_OPTIONS,
    port: { type: 'string', value: 'N', help: 'The port to listen on.', fallback: 'any free port' },
  },
  async run(options, operands) {
    if (operands.length > 0) throw new UsageError('console accepts no arguments');
    const port = readPort(options, 'port', 0);
    const asJson = wantsJson(options);
    await withKube(options, async (kube, { config }) => {
      // Loaded on demand, so that other subcommands start faster.
      const { startConsole } = await import('#console/server/server.ts');
      const { KubernetesPlatform } = await import('#management/kubernetes/platform.ts');
      const server = await startConsole({ platform: new KubernetesPlatform(kube, config), port });
      const interrupted = untilInterrupted();
      if (asJson) writeJson({ url: server.url });
      else process.stdout.write(`Console: ${server.url}\n\nRunning until Ctrl-C.\n`);
      await interrupted;
      await server.close();
    });
  },
};
