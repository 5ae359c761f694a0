export function loadSearch(): typeof import('#redis-search')
