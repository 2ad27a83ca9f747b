/** Opens the newest base backup as the initial copy of a standby, and checks that the standby can hold it. */
import type { Archive } from '#backup/archive/archive.ts';
import { refuseLaterLibraries } from '#backup/job/restore.ts';
import { refuseUnfit } from '#backup/job/restore-fit.ts';
import { openContent } from '#backup/job/restore-source.ts';
import type { Coverage } from '#backup/timeline/windows.ts';
import type { ReplicatorConfig } from '#protocol/replicator/config.ts';
import type { Finding } from '#protocol/replicator/status.ts';
import type { InitialCopy } from '#replicator/target/seeding.ts';
import { isAtLeast } from '#base/engine-version.ts';
import { archiveFault } from './errors.ts';
import { basePositions, newestCoverage } from './locate.ts';
import { encodePositions } from './position.ts';

/** Twice the longest interval of an archiver. */
const STALE_MS = 600_000;

export interface CheckedCopy extends InitialCopy {
  readonly warnings: readonly Finding[];
}

export async function openNewestBase(
  archive: Archive,
  config: ReplicatorConfig,
): Promise<CheckedCopy> {
  const coverage = await newestCoverage(archive);
  const { base } = coverage;
  const { clusterMode } = base.manifest.cluster;
  if (clusterMode !== config.clusterMode) {
    throw archiveFault(
      'ClusterMode',
      `the source has clusterMode: ${clusterMode}, so its standby needs the same`,
    );
  }
  const content = await openContent(archive.store, {
    manifest: base.object,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  refuseUnfit(config, config.cluster.shards, content);
  if (!isAtLeast(config.engineVersion, '7.3')) refuseLaterLibraries(content);
  return {
    content,
    slots: base.manifest.parts.map(({ slots }) => slots),
    positions: encodePositions(await basePositions(archive, base, config.epoch)),
    warnings: warningsOf(coverage, config),
  };
}

function warningsOf({ base, fromMs, toMs }: Coverage, config: ReplicatorConfig): Finding[] {
  const warnings: Finding[] = [];
  const { engineVersion } = base.manifest.cluster;
  if (engineVersion !== config.engineVersion) {
    const message =
      `the source has engineVersion "${engineVersion}": ` +
      `set the same, so that clients keep working after a promotion`;
    warnings.push({ severity: 'warning', code: 'EngineVersion', message });
  }
  const endMs = Math.max(fromMs, toMs);
  if (Date.now() - endMs > STALE_MS) {
    const message = `the archive ends at ${new Date(endMs).toISOString()}: check the source's archiver`;
    warnings.push({ severity: 'warning', code: 'ArchiveStale', message });
  }
  return warnings;
}
