/** Describes the stream type to the code that handles values of any type (../declaration.ts). */
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { StreamPartWriter } from '#storage/data/stream/parts.ts';
import { ANY_CONSUMER } from '#storage/data/stream/pending-entries.ts';
import { Stream } from '#storage/data/stream/stream.ts';
import { ENCODING_LARGE } from '#storage/keyspace/record.ts';
import { LONG_KEY_BYTES } from '#storage/keyspace/transfer/part-copy.ts';
import type { CollectionDeclaration } from '#storage/keyspace/types/declaration.ts';
import { Streams } from './api.ts';
import { StreamBuilder } from './builder.ts';
import { StreamCopy, StreamRecorder } from './copy.ts';
import { STREAM_EFFECTS, type StreamApis, StreamEffects } from './effects.ts';
import { StreamGroups } from './groups.ts';
import { StreamScan } from './scan.ts';

const parts = new StreamPartWriter();

export const streamType: CollectionDeclaration<StreamApis> = {
  isIndexed: false,
  largestEncoding: ENCODING_LARGE,
  rdbForm: 'stream',
  effects: STREAM_EFFECTS,
  extraWords: [],
  createCollection: (arena) => new Stream(arena),
  createApi: (store) => ({ streams: new Streams(store), groups: new StreamGroups(store) }),
  createEffectHandler: (store, api) => new StreamEffects(store, api),
  createBuilder: (store) => new StreamBuilder(store),

  encodingName: () => 'stream',

  visitElements({ values: { stream } }, visitor) {
    visitor.addSize(stream.size);
    parts.emit(stream, (part) => visitor.addPart(part), visitor.keepsConsumerTimes);
  },

  read: (source, _index, sink) => sink.addPart(source.first()),

  /** Groups and their pending entries come last and in one step, as in a copy. */
  digestInSteps(progress) {
    const { content } = progress;
    const next = new StreamId();
    return ({ values: { stream } }) => {
      const { entries, groups } = stream;
      for (let more = entries.seek(next); more; more = entries.next()) {
        next.copyFrom(entries.id);
        const part = parts.entry(stream);
        if (!progress.affords(part.length)) return null;
        content.addPart(part);
      }
      parts.emitHead(stream, (part) => content.addPart(part));
      const { pending } = groups;
      for (let more = groups.goTo(0); more; more = groups.next()) {
        for (let is = pending.seek(LOWEST, ANY_CONSUMER); is; is = pending.next(ANY_CONSUMER)) {
          content.addPart(parts.pending(stream));
          progress.charge(0);
        }
      }
      return stream.size;
    };
  },

  open: (opening) => new StreamScan(opening),
  createRecorder: (writer) => new StreamRecorder(writer),
  isCopiedInParts: ({ isLarge, key }) => isLarge || key.length > LONG_KEY_BYTES,
  copyParts: (copying) => new StreamCopy(copying),
};
