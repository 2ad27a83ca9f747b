/** Serves DescribeEvents from Kubernetes Events, which are usually kept for one hour. */
import type * as aws from '@aws-sdk/client-memorydb';
import { invalidValue } from '#gateway/protocol/fault.ts';
import { page } from '#gateway/protocol/paging.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { type KubeObject, stringAt } from '#kube/object.ts';
import { eventView } from '#management/model/events.ts';

const SOURCE_TYPES: ReadonlyMap<string, aws.SourceType> = new Map([
  ['MemoryCluster', 'cluster'],
  ['Pod', 'node'],
  ['User', 'user'],
  ['ACL', 'acl'],
  ['ParameterGroup', 'parameter-group'],
  ['SubnetGroup', 'subnet-group'],
]);
const DATA_MEMBER_POD = /^(.+-\d{4}-\d{3})-0$/;

export const EVENT_OPERATIONS = {
  async DescribeEvents(
    input: Checked<aws.DescribeEventsRequest>,
    call: Call,
  ): Promise<aws.DescribeEventsResponse> {
    const { SourceName, SourceType, StartTime, EndTime, Duration = 60 } = input;
    const types = [...SOURCE_TYPES.values()];
    if (SourceType !== undefined && !types.includes(SourceType)) {
      throw invalidValue(`SourceType must be one of ${types.join(', ')}`);
    }
    const endMs = EndTime?.getTime() ?? call.nowMs;
    const startMs = StartTime?.getTime() ?? endMs - Duration * 60_000;
    const matching = (await call.backend.listEvents(call.caller)).flatMap((object) => {
      const event = describe(object);
      const timeMs = event.Date?.getTime() ?? Number.NaN;
      const matches =
        timeMs >= startMs &&
        timeMs <= endMs &&
        (SourceType ?? event.SourceType) === event.SourceType &&
        (SourceName?.toLowerCase() ?? event.SourceName) === event.SourceName;
      // The key sorts the newest event first.
      const key = `${Number.MAX_SAFE_INTEGER - timeMs} ${object.metadata.name}`;
      return matches ? [{ key, event }] : [];
    });
    const [items, NextToken] = page(matching, ({ key }) => key, input);
    return { Events: items.map(({ event }) => event), NextToken };
  },
};

/** Returns an empty event if the Event is not about a Holdfast resource or a data member. */
function describe(object: KubeObject): aws.Event {
  const { about, message, time } = eventView(object);
  const SourceType = SOURCE_TYPES.get(stringAt(object, 'regarding', 'kind'));
  const SourceName = SourceType === 'node' ? DATA_MEMBER_POD.exec(about)?.[1] : about;
  if (SourceType === undefined || SourceName === undefined) return {};
  return { SourceName, SourceType, Message: message, Date: new Date(time) };
}
