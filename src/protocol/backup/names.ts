/**
 * Builds and recognizes the object names of a backup. Names contain the cluster ID, because two clusters with the same
 * name may share a bucket. Each run of a backup job writes its parts to its own folder, because two runs may overlap.
 * The manifest determines which run's parts belong to the backup.
 */

const ENDING = '.json';
const RDB_ENDING = '.rdb';

export function manifestName(cluster: string, clusterId: string, backup: string): string {
  return `${cluster}/${clusterId}/${backup}${ENDING}`;
}

/** Returns the manifest name for a copy of a backup. The copy belongs to the same cluster. */
export function copyName(manifest: string, backup: string): string {
  return `${clusterFolder(manifest)}${backup}${ENDING}`;
}

/** Returns the folder that contains all backups of the manifest's cluster. */
export function clusterFolder(manifest: string): string {
  return manifest.slice(0, manifest.lastIndexOf('/') + 1);
}

/** `<cluster>/<clusterId>/<backup>.json`. */
export function isManifestName(name: string): boolean {
  return name.endsWith(ENDING) && name.split('/').length === 3;
}

/** Returns the folder that contains all parts of the backup. */
export function folderOf(manifest: string): string {
  return `${manifest.slice(0, -ENDING.length)}/`;
}

export function partName(manifest: string, runId: string, shard: string): string {
  return `${folderOf(manifest)}${runId}/${shard}.snapshot`;
}

const PART_NAME = /^[^/]+\/[^/]+\/[^/]+\/[0-9a-f]{12}\/\d{4,}\.snapshot$/;

/** True for exactly the names that backup jobs give to parts. Cleanup relies on this to spare other files. */
export function isPartName(name: string): boolean {
  return PART_NAME.test(name);
}

/** True for the names that backup jobs write: manifests, parts and exports. */
export function isBackupObjectName(name: string): boolean {
  return (
    isManifestName(name) || isPartName(name) || (isRdbName(name) && name.split('/').length === 3)
  );
}

/** Returns the name of the backup's RDB export. */
export function rdbNameOf(manifest: string): string {
  return `${manifest.slice(0, -ENDING.length)}${RDB_ENDING}`;
}

/** True if a restore source is named like a manifest. Any other source may be an RDB file or a folder of them. */
export function hasManifestEnding(name: string): boolean {
  return name.endsWith(ENDING);
}

export function isRdbName(name: string): boolean {
  return name.endsWith(RDB_ENDING);
}

/** Returns the ID of the cluster that a restore source belongs to; '' for RDB files. */
export function clusterIdIn(source: string): string {
  return isManifestName(source) ? source.split('/')[1] : '';
}

/** Returns the token of the switchover that began with this epoch of the demoted cluster. */
export function switchoverToken(clusterId: string, epoch: number): string {
  return `${clusterId}/${epoch}`;
}
