/**
 * redis-scripts: scripts of Redis clients, in Lua. Pure.
 *
 * Invariants
 * 1. A script runs in one go: nothing else happens on this member until it has ended. So it has a limit on time and memory.
 * 2. A script that the server ends has no effect. As in Redis, one that fails by an error keeps what it has changed before.
 * 3. Scripts share no variables: the table of global names and the libraries cannot be changed. Only the settings of `cjson`
 *    last, for each user.
 *
 * Left out: functions (FUNCTION and FCALL), and the debugger.
 *
 * Files in reading order: `scripts`, `shebang`, `script-cache`, `script-limit`, `script-run`, `environment`, `redis-library` with
 * `replies`, then the other libraries that Redis has for scripts: `json-library` with `json-decoder`, `message-pack-library`,
 * `struct-library`, `bit-library`. `sha1` names scripts.
 *
 * Source: the pages "Scripting with Lua" and "Redis Lua API reference" of the documentation of Redis, and Redis 7.0 itself.
 */
export type { Caller } from './script-run.ts'
export { Scripts, type ScriptsOptions } from './scripts.ts'
