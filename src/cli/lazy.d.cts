export function loadClientCommands(): typeof import('#quorate-client')
