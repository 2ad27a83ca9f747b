/** `holdfast report`: writes a support archive for a cluster, with secrets redacted. */
import { writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { NO_STYLES } from '#cli/format/styles.ts';
import { treeOf } from '#cli/format/tree.ts';
import { KUBE_OPTIONS, oneCluster, wantsJson, withKube, writeJson } from '#cli/kube.ts';
import type { Subcommand } from '#cli/subcommand.ts';
import { findCluster } from '#management/kube.ts';
import { size } from '#management/model/units.ts';
import { collectReport } from '#management/report.ts';

export const report: Subcommand = {
  group: 'inspect',
  summary: 'Write a support archive with secrets redacted',
  synopsis: 'report CLUSTER [--file FILE]',
  description: [
    'Write the objects, events, logs and metrics of a cluster to one archive for troubleshooting.',
    'The values of Secrets and environment variables, passwords and private keys are redacted. Names, addresses and other log content are not, so review the archive before you share it.',
  ],
  examples: ['report shop'],
  options: {
    ...KUBE_OPTIONS,
    file: {
      type: 'string',
      value: 'FILE',
      help: 'The archive to write.',
      fallback: '`CLUSTER-report.tar.gz`',
    },
  },
  async run(options, operands) {
    const name = oneCluster('report', operands);
    const asJson = wantsJson(options);
    await withKube(options, async (kube) => {
      const cluster = await findCluster(kube, name);
      const { files, hidden } = await collectReport(kube, cluster, (view) => {
        const tree = treeOf(view, { styles: NO_STYLES, nowMs: Date.now(), withNamespace: true });
        return `${tree.join('\n')}\n`;
      });
      const file = String(options['file'] ?? `${name}-report.tar.gz`);
      const archive = pack();
      for (const { path, text } of files) archive.entry({ name: path, mode: 0o600 }, text);
      archive.finalize();
      const content = gzipSync(await buffer(archive));
      writeFileSync(file, content, { mode: 0o600 });
      if (asJson) writeJson({ file, files: files.map(({ path }) => path), hidden });
      else {
        const left = hidden.map((line) => `  could not read ${line}\n`).join('');
        process.stdout.write(`${file}: ${files.length} files, ${size(content.length)}\n${left}`);
      }
    });
  },
};
