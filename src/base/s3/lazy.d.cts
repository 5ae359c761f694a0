export type Sdk = typeof import('#s3')
export function loadSdk(): typeof import('#s3')
