/** Declares the parts of the target cluster that the streams of an archive use. */
import type { StreamWriter } from '#replicator/target/stream-writer.ts';
import type { Target } from '#replicator/target/target.ts';

export type EffectsWriter = Pick<StreamWriter, 'isFull' | 'begin' | 'effects' | 'drop' | 'commit'>;

export interface StandbyTarget
  extends Pick<Target, 'clusterId' | 'epoch' | 'shards' | 'formatLevel' | 'digest'> {
  open(stream: string): EffectsWriter;
}
