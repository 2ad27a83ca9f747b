/** Declares the schema fragments that several kinds or fields share. */
import { QUANTITY_PATTERN } from './quantity.ts';
import {
  choice,
  defaulted,
  integer,
  list,
  listByKey,
  map,
  object,
  present,
  quantity,
  required,
  text,
} from './schema.ts';
import type { ValueOf } from './schema.ts';

export { QUANTITY_PATTERN };

/** The maximum length of a Kubernetes object name. */
const NAME_LENGTH = 253;
/** The maximum length of a label value or name. A label key adds a prefix of up to 253 characters and a slash. */
const LABEL_VALUE_LENGTH = 63;
const LABEL_KEY_LENGTH = 317;

/** The name of another object in the same namespace; '' when unset. */
export function objectName(description: string) {
  return defaulted(
    text(description, {
      maxLength: NAME_LENGTH,
      pattern: '^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$',
    }),
    '',
  );
}

/** Like {@link objectName}, but required. */
export function requiredName(description: string) {
  return required(
    text(description, {
      minLength: 1,
      maxLength: NAME_LENGTH,
      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$',
    }),
  );
}

/** The name of a User or an ACL: the rules N1, U1 and A1 as a pattern. */
export const USER_NAME = { minLength: 1, maxLength: 40, pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$' };

export function labels(description: string) {
  const value = text('The value of the label.', {
    maxLength: LABEL_VALUE_LENGTH,
    pattern: '^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$',
  });
  return present(map(description, value, 50));
}

export function annotations(description: string) {
  return present(map(description, text('The value of the annotation.', { maxLength: 4096 }), 50));
}

export const computeAmounts = {
  cpu: quantity('CPU cores as a Kubernetes quantity, such as 500m.'),
  memory: quantity('Memory as a Kubernetes quantity, such as 2Gi.'),
};

/** Requests and limits of one container; `{}` when unset. */
export function resources(description: string) {
  return present(
    object(description, {
      requests: present(object('The resources reserved for the container.', computeAmounts)),
      limits: present(
        object(
          'The resource limits of the container. The memory request always equals the memory limit. A ' +
            'CPU limit is not recommended, because a throttled member can lose its lease.',
          computeAmounts,
        ),
      ),
    }),
  );
}

export type ResourceAmounts = ValueOf<ReturnType<typeof resources>>;

const selectorExpression = object('A requirement on the value of one label.', {
  key: required(text('The label key.', { maxLength: LABEL_KEY_LENGTH })),
  operator: required(
    choice('The relationship between the label and the values.', [
      'In',
      'NotIn',
      'Exists',
      'DoesNotExist',
    ]),
  ),
  values: present(
    list(
      'The values to compare with; empty for Exists and DoesNotExist.',
      text('A value of the label.', { maxLength: LABEL_VALUE_LENGTH }),
      50,
    ),
  ),
});

/** A Kubernetes label selector; absent when unset, because an empty one selects everything. */
function labelSelector(description: string) {
  return object(description, {
    matchLabels: labels('Labels that must all have these values.'),
    matchExpressions: present(list('Requirements that must all hold.', selectorExpression, 50)),
  });
}

const CIDR = { maxLength: 64, pattern: '^[0-9a-fA-F:.]+/[0-9]{1,3}$' };

/** As in networking.k8s.io/v1. */
export const networkPeer = object(
  'A source that can connect: pods, namespaces or an IP address range.',
  {
    podSelector: labelSelector(
      'Selects pods by label, within the namespaces that namespaceSelector selects.',
    ),
    namespaceSelector: labelSelector(
      'Selects namespaces by label. Defaults to the namespace of the cluster.',
    ),
    ipBlock: object('An IP address range. Cannot be combined with selectors.', {
      cidr: required(text('The range in CIDR notation, such as 10.0.0.0/8.', CIDR)),
      except: present(list('Ranges within cidr that cannot connect.', text('A range.', CIDR), 50)),
    }),
  },
);

/** As in core/v1. */
export const toleration = object('A taint that the pods tolerate.', {
  key: defaulted(
    text('The taint key. An empty key with operator Exists tolerates every taint.', {
      maxLength: LABEL_KEY_LENGTH,
    }),
    '',
  ),
  operator: defaulted(choice('How the taint is matched.', ['Equal', 'Exists']), 'Equal'),
  value: defaulted(text('The value of the taint.', { maxLength: LABEL_VALUE_LENGTH }), ''),
  effect: choice('The taint effect to tolerate. If unset, all effects are tolerated.', [
    'NoSchedule',
    'PreferNoSchedule',
    'NoExecute',
  ]),
  tolerationSeconds: integer(
    'How long a pod stays on a node with a NoExecute taint, in seconds. If unset, it stays indefinitely.',
    { minimum: 0, maximum: 1_000_000_000 },
  ),
});

export const secretKey = object('One key of a Secret in the same namespace.', {
  name: requiredName('The name of the Secret.'),
  key: required(
    text('The key inside the Secret.', {
      minLength: 1,
      maxLength: 253,
      pattern: '^[-._a-zA-Z0-9]+$',
    }),
  ),
});

/** A timestamp in RFC 3339 format. */
export function timestamp(description: string) {
  return text(description, { maxLength: 64, format: 'date-time' });
}

/** metav1.Condition. */
const condition = object('One aspect of the state of the object.', {
  type: required(text('The type of the condition.', { maxLength: 64 })),
  status: required(choice('Whether the condition is true.', ['True', 'False', 'Unknown'])),
  observedGeneration: integer('The spec generation that the condition is based on.', {
    minimum: 0,
  }),
  lastTransitionTime: required(timestamp('The time when the status last changed.')),
  reason: required(text('A machine-readable reason for the status.', { maxLength: 128 })),
  message: required(text('A human-readable explanation of the status.', { maxLength: 4096 })),
});

export type ConditionValue = ValueOf<typeof condition>;

export const conditions = present(
  listByKey('The current conditions of the object.', condition, {
    mapKey: 'type',
    maxItems: 32,
  }),
);

export const observedGeneration = integer('The spec generation that this status is based on.', {
  minimum: 0,
});

/** The ID of a cluster, or ''. */
export const CLUSTER_ID = {
  maxLength: 36,
  pattern: '^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})?$',
};

/** The ID of a subnet or a security group. */
export const NETWORK_ID = { minLength: 1, maxLength: 63, pattern: '^[a-zA-Z0-9][-._a-zA-Z0-9]*$' };

/** Fits the output of `truncatedList`, with a margin. */
export const DISPLAY_TEXT = { maxLength: 1024 };

/** Engine parameters by name. */
export function parameterMap(description: string) {
  const value = text('The value of the parameter, as a string or an integer.', {
    maxLength: 256,
    acceptsInteger: true,
  });
  return map(description, value, 100);
}
