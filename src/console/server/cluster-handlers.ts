/** Handles the procedures that observe and operate clusters. */
import * as v from 'valibot';
import { type Kind, KINDS } from '#api/kinds.ts';
import type { ClusterProcedures, ClusterSummary } from '#console/protocol/clusters.ts';
import type { ObjectProcedures } from '#console/protocol/objects.ts';
import { describeConnection } from '#management/connection/guide.ts';
import { Observer } from '#management/live/observer.ts';
import type { LiveView } from '#management/model/live/view.ts';
import { failOver, requestRestart } from '#management/operations.ts';
import { objectsIn, type Platform } from '#management/platform.ts';
import { type Handlers, NAME, OBJECT_NAME, requireConfirmation, SCOPE } from './handler.ts';
import { historyHandler } from './history-handler.ts';

const CLUSTER = v.object(OBJECT_NAME);
const CONFIRMED = { ...OBJECT_NAME, confirmation: v.string() };
const NAMED_OBJECT = v.object({ kind: v.picklist(Object.keys(KINDS) as Kind[]), name: NAME });

export function clusterHandlers(
  platform: Platform,
  closed: AbortSignal,
): Handlers<ClusterProcedures & Pick<ObjectProcedures, 'denials'>> {
  const { kind, context, defaultNamespace } = platform;
  const observer = new Observer(platform, closed);
  return {
    environment: {
      input: v.object({}),
      run: () => ({ platform: kind, context, defaultNamespace, namespaces: platform.namespaces() }),
    },
    denials: {
      input: v.object({ ...SCOPE, object: v.exactOptional(NAMED_OBJECT) }),
      run: ({ namespace, object }) => platform.denials(namespace, object),
    },
    clusters: {
      input: v.object(SCOPE),
      run: async ({ namespace }) => (await observer.list(namespace)).map(summaryOf),
    },
    cluster: { input: CLUSTER, run: async (id) => observer.view(await observer.find(id)) },
    charts: { input: CLUSTER, run: async (id) => observer.charts(await observer.find(id)) },
    events: { input: CLUSTER, run: async (id) => observer.events(await observer.find(id)) },
    logs: {
      input: v.object({ ...OBJECT_NAME, source: NAME }),
      run: async (input) => observer.logs(await observer.find(input), input.source),
    },
    history: historyHandler(platform, closed),
    connection: {
      input: CLUSTER,
      run: async (id) => describeConnection(platform, await observer.find(id)),
    },
    failover: {
      input: v.object({ ...CONFIRMED, target: NAME }),
      async run({ target, confirmation, ...id }) {
        requireConfirmation(id.name, confirmation);
        const objects = objectsIn(platform, id.namespace);
        const previous = await failOver(objects, await observer.find(id), target, closed);
        return { message: `A replica has taken over from ${previous}.` };
      },
    },
    restart: {
      input: v.object(CONFIRMED),
      async run({ confirmation, ...id }) {
        requireConfirmation(id.name, confirmation);
        await requestRestart(objectsIn(platform, id.namespace), await observer.find(id), []);
        return { message: `The members of ${id.name} will restart one at a time.` };
      },
    },
  };
}

function summaryOf({ shards, ...view }: LiveView): ClusterSummary {
  const memberCount = shards.flatMap(({ members }) => members).length;
  return { ...view, shardCount: shards.length, memberCount };
}
