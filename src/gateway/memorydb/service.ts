/** Assembles the MemoryDB API. A test checks that it has every operation of the SDK's model. */
import * as sdk from '@aws-sdk/client-memorydb';
import type { Service } from '#gateway/service.ts';
import { ACL_OPERATIONS } from './acls.ts';
import { CLUSTER_OPERATIONS } from './clusters.ts';
import { ENGINE_OPERATIONS } from './engines.ts';
import { EVENT_OPERATIONS } from './events.ts';
import { PARAMETER_GROUP_OPERATIONS } from './parameter-groups.ts';
import { SERVICE_UPDATE_OPERATIONS } from './service-updates.ts';
import { SNAPSHOT_OPERATIONS } from './snapshots.ts';
import { SUBNET_GROUP_OPERATIONS } from './subnet-groups.ts';
import { TAG_OPERATIONS } from './tags.ts';
import { UNSUPPORTED_OPERATIONS } from './unsupported.ts';
import { USER_OPERATIONS } from './users.ts';

export const MEMORYDB: Service = {
  signingName: 'memorydb',
  selectors: ['AmazonMemoryDB'],
  model: sdk,
  usesQueryCodes: false,
  handlers: {
    ...ACL_OPERATIONS,
    ...CLUSTER_OPERATIONS,
    ...ENGINE_OPERATIONS,
    ...EVENT_OPERATIONS,
    ...PARAMETER_GROUP_OPERATIONS,
    ...SERVICE_UPDATE_OPERATIONS,
    ...SNAPSHOT_OPERATIONS,
    ...SUBNET_GROUP_OPERATIONS,
    ...TAG_OPERATIONS,
    ...UNSUPPORTED_OPERATIONS,
    ...USER_OPERATIONS,
  },
};
