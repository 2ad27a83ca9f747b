/** Refuses the MemoryDB features that Holdfast lacks. Lists of such resources are empty. */
import { Fault, invalidValue } from '#gateway/protocol/fault.ts';
import { fieldAt } from '#kube/object.ts';

const NO_REGIONS =
  'Holdfast has no multi-Region clusters: for a read-only standby, use spec.follow.archive';
const NO_RESERVATIONS = 'Holdfast has no reserved nodes: members run on your Kubernetes nodes';
const NO_TOPICS = 'use Kubernetes Events and the Prometheus alerts instead';
const NO_IP_CHOICE = 'Kubernetes chooses the IP family; see spec.service.ipFamilyPolicy';

/** For each parameter, the only value that is accepted, and the alternative. */
const UNSUPPORTED_PARAMETERS = [
  [
    'KmsKeyId',
    '',
    'use an encrypted StorageClass, or spec.storage.encryption and spec.backups.encryption',
  ],
  ['SnsTopicArn', '', NO_TOPICS],
  ['SnsTopicStatus', 'inactive', NO_TOPICS],
  ['MultiRegionClusterName', '', NO_REGIONS],
  ['NetworkType', 'ipv4', NO_IP_CHOICE],
  ['IpDiscovery', 'ipv4', NO_IP_CHOICE],
] as const;

export function refuseUnsupported(input: object): void {
  for (const [name, accepted, alternative] of UNSUPPORTED_PARAMETERS) {
    const value = fieldAt(input, name) ?? accepted;
    if ((typeof value === 'string' ? value.toLowerCase() : value) === accepted) continue;
    throw invalidValue(`Holdfast does not support ${name}: ${alternative}`);
  }
}

function refuse(code: string, message: string): () => never {
  return () => {
    throw new Fault(code, message);
  };
}

/** Returns a Describe handler for a resource type that has no instances. */
function describeNone(noun: string, idMember: string, message: string): (input: object) => object {
  return (input) => {
    if (fieldAt(input, idMember)) throw new Fault(`${noun}NotFoundFault`, message);
    return { [`${noun}s`]: [] };
  };
}

export const UNSUPPORTED_OPERATIONS = {
  CreateMultiRegionCluster: refuse('InvalidParameterValueException', NO_REGIONS),
  UpdateMultiRegionCluster: refuse('MultiRegionClusterNotFoundFault', NO_REGIONS),
  DeleteMultiRegionCluster: refuse('MultiRegionClusterNotFoundFault', NO_REGIONS),
  ListAllowedMultiRegionClusterUpdates: refuse('MultiRegionClusterNotFoundFault', NO_REGIONS),
  DescribeMultiRegionParameters: refuse('MultiRegionParameterGroupNotFoundFault', NO_REGIONS),
  DescribeMultiRegionClusters: describeNone(
    'MultiRegionCluster',
    'MultiRegionClusterName',
    NO_REGIONS,
  ),
  DescribeMultiRegionParameterGroups: describeNone(
    'MultiRegionParameterGroup',
    'MultiRegionParameterGroupName',
    NO_REGIONS,
  ),
  PurchaseReservedNodesOffering: refuse('ReservedNodesOfferingNotFoundFault', NO_RESERVATIONS),
  DescribeReservedNodes: describeNone('ReservedNode', 'ReservationId', NO_RESERVATIONS),
  DescribeReservedNodesOfferings: describeNone(
    'ReservedNodesOffering',
    'ReservedNodesOfferingId',
    NO_RESERVATIONS,
  ),
};
