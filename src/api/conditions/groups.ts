/** Lists the conditions and reasons that concern groups, in the same form as conditions.ts. */

const INVALID_GROUP = [
  'The group violates a validation rule of this operator version.',
  'Fix the error in the message. If the group is correct, the CRDs are from another version: upgrade the chart.',
] as const;

export const PARAMETER_GROUP_CONDITIONS = {
  Ready: {
    meaning: 'The group is valid. While it is not, its clusters keep the last valid parameters.',
    reasons: {
      Active: 'The group is valid. The message lists the parameters that have no effect.',
      Invalid: INVALID_GROUP,
      ParameterInvalid: ['A parameter has an invalid value.', 'Correct the value in the message.'],
    },
  },
} as const;

export const SUBNET_GROUP_CONDITIONS = {
  Ready: {
    meaning: 'The group is valid. While it is not, its clusters keep the last valid zones.',
    reasons: {
      Active: 'Every subnet has a zone.',
      Invalid: INVALID_GROUP,
      SubnetUnknown: [
        'An ID that starts with `subnet-` has no zone.',
        'Add the ID to the chart value `subnets`, or use the name of a zone.',
      ],
    },
  },
} as const;

const PARAMETER_GROUP_INVALID = [
  'The ParameterGroup is invalid. Its last valid parameters stay in effect.',
  'Fix the error in the message.',
] as const;
const CREATE_GROUP =
  'Create the group or correct its name. If it exists, give the operator permission to read it.';

/** Further reasons of the MemoryCluster condition `Accepted`. */
export const GROUP_REFUSALS = {
  ParameterGroupInvalid: PARAMETER_GROUP_INVALID,
  SubnetGroupNotFound: [
    'The SubnetGroup does not exist. The last valid zones stay in effect.',
    CREATE_GROUP,
  ],
  SubnetGroupInvalid: [
    'The SubnetGroup is invalid. The last valid zones stay in effect.',
    'Fix the error in the message.',
  ],
  SecurityGroupUnknown: [
    '`securityGroupIds` has an unknown ID. The last accepted IDs stay in effect.',
    'Correct the ID, or add it to the chart value `securityGroups`.',
  ],
} as const;

export const PARAMETER_GROUP_SYNCED = {
  meaning:
    'Every member has applied the ParameterGroup. The condition exists only if `parameterGroupName` names a group that is not built in.',
  reasons: {
    Synced: 'Every member has applied the current version of the group.',
    Applying: [
      'The group is not yet applied on every member.',
      'Wait. A shard without a primary applies it after it elects one.',
    ],
    ParameterGroupNotFound: [
      'The ParameterGroup does not exist. The cluster runs with the last valid parameters of a group, if it had one.',
      CREATE_GROUP,
    ],
    ParameterGroupInvalid: PARAMETER_GROUP_INVALID,
  },
} as const;
