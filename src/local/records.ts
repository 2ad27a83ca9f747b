/**
 * What the folder of a local cluster says of its shards and members: the bootstrap records, each in a file whose
 * creation decides it, with marks beside them, and whose data is there.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { BootstrapRecord } from '#admin-client/wire.ts';
import { type Member, parseMemberName } from '#operator/topology/members.ts';
import type { ShardRecords } from '#operator/topology/shards.ts';
import { type ClusterFiles, createFile, readJson, type ShardMark } from './files.ts';

/** Undefined before the shard is formed. */
export function readRecord(files: ClusterFiles, shard: string): BootstrapRecord | undefined {
  return (readJson(files.identity(shard)) as BootstrapRecord | null) ?? undefined;
}

/** Of all shards that have been formed and not been taken away, in order. */
export function readRecords(files: ClusterFiles): readonly BootstrapRecord[] {
  return readShardRecords(files, '').formed;
}

/** @param adoptClusterId as in `spec.storage` */
export function readShardRecords(files: ClusterFiles, adoptClusterId: string): ShardRecords {
  const all = namesIn(files)
    .filter((name) => name.startsWith(SHARD))
    .flatMap((name) => readRecord(files, name.slice(SHARD.length)) ?? []);
  const isMarked = (mark: ShardMark) => (record: BootstrapRecord) =>
    existsSync(files.mark(record.shard, mark));
  const retired = all.filter(isMarked('retired'));
  const formed = all.filter((record) => !retired.includes(record));
  return {
    formed,
    retiring: new Set(formed.filter(isMarked('retiring')).map(({ shard }) => shard)),
    retired,
    held: adoptClusterId === '' ? [] : heldShards(files),
    isAdopted: all.some(isMarked('adopted')),
  };
}

/** What is marked stays so: the name of a shard is never given out again. */
export function markShard(files: ClusterFiles, shard: string, mark: ShardMark): void {
  createFile(files.mark(shard, mark), '');
}

/** Members that have a data folder, whoever wants them. */
export function existingMembers(files: ClusterFiles, cluster: string): readonly Member[] {
  return namesIn(files).flatMap((name): readonly Member[] => {
    const member = parseMemberName(name);
    if (member?.cluster !== cluster || !existsSync(files.member(name).data)) return [];
    const { shard, kind, ordinal } = member;
    return [{ name, shard, kind, ordinal }];
  });
}

/** Names of the shards of which there are disks that belonged to one. */
function heldShards(files: ClusterFiles): readonly string[] {
  const shards = namesIn(files).flatMap((name) => {
    const member = parseMemberName(name);
    const isHeld = member !== undefined && wasFormed(files, name);
    return isHeld ? [member.shard] : [];
  });
  return [...new Set(shards)];
}

/** Did the disk of the member ever belong to a shard? A node keeps the record of its shard under this name. */
export function wasFormed(files: ClusterFiles, member: string): boolean {
  return existsSync(join(files.member(member).data, 'bootstrap.json'));
}

function namesIn({ root }: ClusterFiles): readonly string[] {
  return existsSync(root) ? readdirSync(root).toSorted() : [];
}

/** As `files.identity` names the folder. */
const SHARD = 'shard-';
