export function loadJwtVerify(): typeof import('#aws-jwt-verify')
