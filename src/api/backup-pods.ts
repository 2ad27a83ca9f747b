/** Declares the settings for the pods of backup jobs. They have the same shape as those of members. */
import {
  annotations,
  computeAmounts,
  labels,
  objectName,
  requiredName,
  secretKey,
  toleration,
} from './schema/blocks.ts';
import { defaulted, list, listByKey, object, present, required, text } from './schema/schema.ts';
import type { ValueOf } from './schema/schema.ts';

const variable = object('An environment variable. Set either value or valueFrom.', {
  name: required(
    text('The name of the variable.', {
      minLength: 1,
      maxLength: 253,
      pattern: '^[_a-zA-Z][_a-zA-Z0-9]*$',
    }),
  ),
  value: defaulted(text('The value of the variable.', { maxLength: 4096 }), ''),
  valueFrom: object('The source of the value. Set one of its fields.', {
    secretKeyRef: secretKey,
    configMapKeyRef: object('One key of a ConfigMap in the same namespace.', {
      name: requiredName('The name of the ConfigMap.'),
      key: required(
        text('The key inside the ConfigMap.', {
          minLength: 1,
          maxLength: 253,
          pattern: '^[-._a-zA-Z0-9]+$',
        }),
      ),
    }),
  }),
});

const fields = {
  podMetadata: present(
    object('Metadata to add to the pods.', {
      labels: labels('Pod labels. The prefixes holdfast.dev/ and app.kubernetes.io/ are reserved.'),
      annotations: annotations(
        'Pod annotations. The prefixes holdfast.dev/ and app.kubernetes.io/ are reserved.',
      ),
    }),
  ),
  resources: present(
    object('Requests and limits. Each value that is set replaces the default.', {
      requests: present(
        object(
          'The reserved resources. Defaults to 50m of CPU and 128Mi of memory.',
          computeAmounts,
        ),
      ),
      limits: present(
        object(
          'The resource limits. Defaults to no CPU limit and at least 384Mi of memory, depending on the task.',
          computeAmounts,
        ),
      ),
    }),
  ),
  scheduling: present(
    object('Constraints on the nodes that run the pods.', {
      nodeSelector: labels('Labels that the node must have. Defaults to those of the members.'),
      tolerations: present(
        list('Taints that the pods tolerate. Defaults to those of the members.', toleration, 20),
      ),
      priorityClassName: objectName('The PriorityClass of the pods.'),
    }),
  ),
  imagePullSecrets: present(
    list(
      'Secrets for pulling the image. Defaults to those of the members.',
      object('A Secret in the same namespace.', { name: objectName('The name of the Secret.') }),
      10,
    ),
  ),
  env: present(
    listByKey(
      'Environment variables, such as HTTPS_PROXY. The credentials of a backup location take precedence.',
      variable,
      { mapKey: 'name', maxItems: 50 },
    ),
  ),
};

export function backupPods(description: string) {
  return object(description, fields);
}

export type BackupPods = ValueOf<ReturnType<typeof backupPods>>;
