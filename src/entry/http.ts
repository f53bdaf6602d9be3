export type * from '../admin/http/api-types.ts';
