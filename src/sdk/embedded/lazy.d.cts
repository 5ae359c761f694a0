export function loadChannels(): typeof import('#channels')
export function loadMessaging(): typeof import('#messaging')
