export function loadEmbedded(): typeof import('#embedded')
