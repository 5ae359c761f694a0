export function loadJson(): typeof import('#redis-json')
