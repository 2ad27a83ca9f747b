/**
 * Names of objects. A cluster's id stands in them, since two clusters of one name may share a bucket; and each run of a
 * courier writes parts in a folder of its own ("line"), since two may overlap. Which of them counts, the manifest says.
 */

const ENDING = '.json';
const RDB_ENDING = '.rdb';

export function manifestName(cluster: string, clusterId: string, backup: string): string {
  return `${cluster}/${clusterId}/${backup}${ENDING}`;
}

/** Of a copy of that backup: it stays one of the same cluster. */
export function copyName(manifest: string, backup: string): string {
  return `${clusterFolder(manifest)}${backup}${ENDING}`;
}

/** Below it lies all that is of the same cluster. */
export function clusterFolder(manifest: string): string {
  return manifest.slice(0, manifest.lastIndexOf('/') + 1);
}

/** `<cluster>/<clusterId>/<backup>.json`. */
export function isManifestName(name: string): boolean {
  return name.endsWith(ENDING) && name.split('/').length === 3;
}

/** Below it lie all parts of the backup. */
export function folderOf(manifest: string): string {
  return `${manifest.slice(0, -ENDING.length)}/`;
}

export function partName(manifest: string, line: string, shard: string): string {
  return `${folderOf(manifest)}${line}/${shard}.snapshot`;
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

/** The backup as one RDB file. */
export function rdbNameOf(manifest: string): string {
  return `${manifest.slice(0, -ENDING.length)}${RDB_ENDING}`;
}

/** A restore begins with RDB files when it is told one of them, or a folder, which ends with a slash. */
export function isRdbSource(name: string): boolean {
  return name.endsWith(RDB_ENDING) || name.endsWith('/');
}

export function isRdbName(name: string): boolean {
  return name.endsWith(RDB_ENDING);
}
