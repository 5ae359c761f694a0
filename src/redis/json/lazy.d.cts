export type { RE2JS } from '#re2js'
export function loadRe2(): typeof import('#re2js')
