/** Names the kinds of data that a conversion to or from an RDB file omits only if the request allows it. */

export const SEARCH_INDEXES = 'search-indexes';
export const EXPORT_OMISSIONS = ['field-expiry', SEARCH_INDEXES, 'unportable-streams'] as const;
export type ExportOmission = (typeof EXPORT_OMISSIONS)[number];
