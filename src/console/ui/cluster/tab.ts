/** The properties that every tab of the cluster page receives. */
import type { ClusterDetail } from '#console/protocol/clusters.ts';
import type { ObjectName } from '#console/protocol/objects.ts';

export interface TabProps {
  readonly id: ObjectName;
  readonly cluster: ClusterDetail;
}
