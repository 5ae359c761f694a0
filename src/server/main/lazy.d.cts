export function loadRegistry(): typeof import('#schema-registry')
