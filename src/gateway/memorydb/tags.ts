/** Serves the operations on tags. */
import type * as aws from '@aws-sdk/client-memorydb';
import { ANNOTATIONS } from '#api/names.ts';
import type { Call, Checked } from '#gateway/service.ts';
import { stringAt } from '#kube/object.ts';
import { resolveArn } from './arn.ts';
import { get, update } from './objects.ts';
import { encodeTags, tagsOf } from './tag-annotation.ts';

export const TAG_OPERATIONS = {
  async ListTags(input: Checked<aws.ListTagsRequest>, call: Call): Promise<aws.ListTagsResponse> {
    const object = await get(call, ...resolveArn(call, input.ResourceArn));
    return { TagList: [...tagsOf(object.metadata), ...followTags(object)] };
  },

  TagResource(
    input: Checked<aws.TagResourceRequest>,
    call: Call,
  ): Promise<aws.TagResourceResponse> {
    return changeTags(call, input.ResourceArn, (tags) => [...tags, ...input.Tags]);
  },

  UntagResource(
    { ResourceArn, TagKeys }: Checked<aws.UntagResourceRequest>,
    call: Call,
  ): Promise<aws.UntagResourceResponse> {
    return changeTags(call, ResourceArn, (tags) =>
      tags.filter(({ Key = '' }) => !TagKeys.includes(Key)),
    );
  },
};

/** MemoryDB has no field for the state of a following cluster. Terraform ignores tags with the prefix `aws:`. */
function followTags(object: object): aws.Tag[] {
  return ['phase', 'source'].flatMap((field) => {
    const Value = stringAt(object, 'status', 'follow', field);
    return Value === '' ? [] : [{ Key: `aws:holdfast:follow-${field}`, Value }];
  });
}

async function changeTags(
  call: Call,
  arn: string,
  change: (tags: aws.Tag[]) => aws.Tag[],
): Promise<aws.ListTagsResponse> {
  const changed = await update(call, ...resolveArn(call, arn), ({ metadata }) => ({
    annotations: { [ANNOTATIONS.awsTags]: encodeTags(change(tagsOf(metadata))) },
  }));
  return { TagList: tagsOf(changed.metadata) };
}
